//! Opening connections to peers, plain or with TLS as their URLs say.

use std::collections::HashMap;
use std::io;
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tls::Stream;

use super::resolver::Resolver;
use super::socket;
use crate::model::url::PeerAddress;

/// Maximum addresses whose last failure is remembered. Beyond that all are forgotten and logged again.
const WARNINGS_MAX: usize = 64;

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
}

impl Dialer {
    /// Creates a dialer that uses these TLS certificates, if any.
    pub(crate) fn new(tls: Option<tls::Client>, local: Option<IpAddr>) -> Self {
        Self { tls, local, ..Self::default() }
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
        let stream = match self.resolver.get().filter(|_| !address.is_file) {
            Some(resolver) => {
                socket::connect_from(self.local, resolver.resolve(&address.authority).await?)
                    .await?
            }
            None => socket::connect(address, self.local).await?,
        };
        socket::prepare(&stream)?;
        if !address.is_tls {
            return Ok(Stream::Plain(stream));
        }
        let opened = match &self.tls {
            Some(tls) => {
                tls.connect(address.host(), stream).await.map_err(|error| error.to_string())
            }
            None => Err("this member has no --peer-cert-file and --peer-key-file".to_owned()),
        };
        match opened {
            Ok(stream) => {
                self.complaints.lock().remove(address);
                Ok(stream.into())
            }
            Err(reason) => {
                self.warn_once(address, &reason);
                Err(io::Error::new(io::ErrorKind::ConnectionRefused, reason))
            }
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
