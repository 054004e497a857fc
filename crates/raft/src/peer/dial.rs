//! Opening connections to peers, plain or with TLS as their URLs say.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use transport::socket::Socket;

use super::resolver::Resolver;
use super::socket;
use super::socket::Stream;
use crate::model::controller_config::Platform;
use crate::model::join_guard::JoinGuard;
use crate::model::url::PeerAddress;

/// Maximum addresses whose last failure is remembered. Beyond that all are forgotten and logged again.
const WARNINGS_MAX: usize = 64;

/// How long a connection to the platform's address may take before DNS is tried too. Well below the connect timeout.
const PLATFORM_HEAD_START: Duration = Duration::from_millis(100);

/// The cause of a failed dial if the peer's certificate has expired.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
struct PeerCertificateExpired(tls::HandshakeError);

/// Opens connections. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Dialer {
    tls: Option<tls::Client>,
    /// The source address of connections; `None` lets the kernel choose.
    local: Option<IpAddr>,
    /// The last TLS error per address, so that a persistent failure is logged only once.
    complaints: Arc<Mutex<HashMap<PeerAddress, String>>>,
    /// Without a resolver, host names are resolved again for every connection.
    resolver: OnceLock<Arc<Resolver>>,
    /// Supplies addresses that are newer than those of DNS.
    platform: Option<watch::Receiver<Platform>>,
    /// Responds to a peer's challenge.
    pub(super) join_guard: Option<Arc<dyn JoinGuard>>,
}

impl Dialer {
    /// Creates a dialer that uses these TLS certificates, if any.
    pub(crate) fn new(tls: Option<tls::Client>, local: Option<IpAddr>) -> Self {
        Self { tls, local, ..Self::default() }
    }

    /// Prefers the addresses that the platform reports. A cluster's DNS caches a pod's former address, or that it
    /// has none, for 30 s.
    pub(crate) fn with_platform(self, platform: watch::Receiver<Platform>) -> Self {
        Self { platform: Some(platform), ..self }
    }

    /// Proves this process's passwords to the peers that demand it.
    pub(crate) fn with_join_guard(self, join_guard: Option<Arc<dyn JoinGuard>>) -> Self {
        Self { join_guard, ..self }
    }

    /// Enables cached DNS results. Only for an existing member: a process without a cluster could join an unrelated
    /// cluster at a stale address.
    pub(super) fn resolve_with(&self, resolver: Arc<Resolver>) {
        self.resolver.get_or_init(|| resolver);
    }

    /// Opens a connection, TLS included. The caller bounds the time.
    ///
    /// # Errors
    /// If the address is unreachable or does not speak the URL's protocol. TLS never falls back to plaintext.
    pub(crate) async fn connect(&self, address: &PeerAddress) -> io::Result<Stream> {
        let stream = match self.platform_address(address) {
            Some(reported) => self.connect_to_either(reported, address).await?,
            None => self.connect_by_name(address).await?,
        };
        socket::prepare(&stream)?;
        if !address.is_tls {
            return Ok(Stream::Plain(stream));
        }
        let refused = io::ErrorKind::ConnectionRefused;
        let opened = match &self.tls {
            Some(tls) => tls.connect(address.host(), stream).await.map_err(|error| {
                if error.is_expired() {
                    return io::Error::new(refused, PeerCertificateExpired(error));
                }
                io::Error::new(refused, error)
            }),
            None => Err(io::Error::new(
                refused,
                "this member has no --peer-cert-file and --peer-key-file",
            )),
        };
        let stream = opened.inspect_err(|error| self.warn_once(address, &error.to_string()))?;
        self.complaints.lock().remove(address);
        Ok(stream.into())
    }

    /// Whether an expired certificate, the peer's or this member's, explains why a connection could not be opened. The
    /// error does not show the second case: in TLS 1.3 the peer's rejection follows the handshake, and may be a reset.
    pub(super) fn is_due_to_expiry(&self, error: &io::Error) -> bool {
        let own_expiry = self.tls.as_ref().and_then(|tls| tls.expiry().leaf);
        own_expiry.is_some_and(|not_after| not_after < host::unix_time_s().cast_signed())
            || error.get_ref().is_some_and(|cause| cause.is::<PeerCertificateExpired>())
    }

    fn platform_address(&self, address: &PeerAddress) -> Option<SocketAddr> {
        if address.is_file {
            return None;
        }
        let (host, port) = address.authority.rsplit_once(':')?;
        let ip = *self.platform.as_ref()?.borrow().addresses.get(host)?;
        Some(SocketAddr::new(ip, port.parse().ok()?))
    }

    /// The platform is polled, so its address may be the outdated one, and may drop packets.
    async fn connect_to_either(
        &self,
        reported: SocketAddr,
        address: &PeerAddress,
    ) -> io::Result<Socket> {
        let mut direct = pin!(socket::connect_from(self.local, vec![reported]));
        let mut by_name = pin!(self.connect_by_name(address));
        match tokio::time::timeout(PLATFORM_HEAD_START, &mut direct).await {
            Ok(Ok(stream)) => return Ok(stream),
            Ok(Err(_)) => return by_name.await,
            Err(_) => {}
        }
        tokio::select! {
            first = &mut direct => if first.is_ok() { first } else { by_name.await },
            first = &mut by_name => if first.is_ok() { first } else { direct.await },
        }
    }

    async fn connect_by_name(&self, address: &PeerAddress) -> io::Result<Socket> {
        if !address.is_file
            && let Some(resolver) = self.resolver.get()
        {
            socket::connect_from(self.local, resolver.resolve(&address.authority).await?).await
        } else {
            socket::connect(address, self.local).await
        }
    }

    fn warn_once(&self, address: &PeerAddress, reason: &str) {
        let mut complaints = self.complaints.lock();
        if complaints.get(address).is_some_and(|known| known == reason) {
            return;
        }
        if complaints.len() >= WARNINGS_MAX {
            complaints.clear();
        }
        complaints.insert(address.clone(), reason.to_owned());
        tracing::warn!(%address, reason, "cannot open a TLS connection to a peer; will retry");
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Connects to a listener on 127.0.0.1 by the name `host`, which the platform places at `reported`.
    async fn connects(host: &str, reported: [u8; 4]) -> bool {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let port = listener.local_addr().expect("bound").port();
        let addresses = [(host.to_owned(), IpAddr::from(reported))].into();
        let (_, platform) = watch::channel(Platform { addresses, ..Platform::default() });
        let address = PeerAddress::parse(&format!("http://{host}:{port}")).expect("valid");
        Dialer::default().with_platform(platform).connect(&address).await.is_ok()
    }

    #[tokio::test]
    async fn platform_address_is_used_and_the_name_is_the_fallback() {
        assert!(connects("127.0.0.9", [127, 0, 0, 1]).await);
        assert!(connects("localhost", [127, 0, 0, 9]).await);
    }
}
