//! The TLS server.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;
use rustls::crypto::CryptoProvider;
use rustls::server::{Acceptor, ClientHello, NoServerSessionStorage};
use rustls::{NamedGroup, ServerConfig, ServerConnection};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::LazyConfigAcceptor;

use crate::contents::{Checksum, Contents};
use crate::crl::Revoked;
use crate::facts::subject;
use crate::handshake::within;
use crate::identity::Identity;
use crate::policy::Alpn;
use crate::read_ahead::ReadAhead;
use crate::refusals::RejectionLog;
use crate::verifier::Verifier;
use crate::{
    AcceptedConnection, Error, Expiry, HandshakeError, PeerCertificate, Policy, Reloaded, Screened,
    ServerStream, TrustedCertificate, sources,
};

/// Encrypted bytes that may wait for the socket. With rustls' default of 64 KiB, four full HTTP/2 frames take a second
/// system call for their last 36 bytes.
const SEND_BYTES_MAX: usize = 68 << 10;

/// A TLS server's files and client authentication mode. The files can be reloaded at run time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerFiles {
    /// The server certificate followed by any intermediate CA certificates, PEM.
    pub cert: PathBuf,
    /// The certificate's private key, unencrypted PEM.
    pub key: PathBuf,
    /// PEM bundle of the CAs trusted to issue client certificates; it may hold several during a CA rotation. If `None`
    /// and `client_auth` requests a certificate, the system's CAs are used, as in etcd.
    pub client_ca: Option<PathBuf>,
    /// Revoked client certificates, PEM or DER.
    pub crl: Option<PathBuf>,
    /// Whether clients must present a certificate.
    pub client_auth: ClientAuth,
}

/// Whether clients must present a certificate (mTLS).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientAuth {
    /// No client certificate is requested.
    None,
    /// A client certificate is requested, and verified if presented.
    Optional,
    /// A valid client certificate is required.
    Required,
}

impl ClientAuth {
    /// Maps etcd's flags: `--client-cert-auth` or `--trusted-ca-file` alone makes client certificates mandatory
    /// (observed with etcd 3.4.23 and 3.5.1).
    pub fn from_options(client_cert_auth: bool, has_trusted_ca: bool) -> Self {
        if client_cert_auth || has_trusted_ca { Self::Required } else { Self::None }
    }
}

/// A TLS server. Cheap to clone; clones share the loaded certificates.
#[derive(Debug, Clone)]
pub struct Server(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    files: ServerFiles,
    policy: Policy,
    /// Held for as long as it takes to clone or replace an `Arc`.
    loaded: RwLock<Loaded>,
    refused: AtomicU64,
    refusals: RejectionLog,
}

/// The configuration for new handshakes.
#[derive(Debug)]
struct Loaded {
    config: Configs,
    /// For [`Server::screen`], which checks `revoked` after the handshake.
    config_without_crl: Configs,
    revoked: Arc<Revoked>,
    expiry: Expiry,
    trusted: Vec<TrustedCertificate>,
    sum: Checksum,
}

/// rustls prefers P-384 to X25519 and P-256 whatever the client's order. Most clients would need a second round trip for it,
/// and it takes several times the CPU time. So only a client that lists P-384 first is offered it.
#[derive(Debug, Clone)]
struct Configs {
    with_p384: Arc<ServerConfig>,
    without_p384: Arc<ServerConfig>,
}

impl Configs {
    fn choose(self, hello: &ClientHello<'_>) -> Arc<ServerConfig> {
        use NamedGroup::{X25519, secp256r1, secp384r1};
        let mut groups = hello.named_groups().unwrap_or_default().iter();
        match groups.find(|group| matches!(group, X25519 | secp256r1 | secp384r1)) {
            Some(X25519 | secp256r1) => self.without_p384,
            _ => self.with_p384,
        }
    }

    fn without_http2(&self) -> Self {
        let [with_p384, without_p384] = [&self.with_p384, &self.without_p384].map(|config| {
            let mut config = ServerConfig::clone(config);
            config.alpn_protocols.retain(|name| name != Alpn::H2.name());
            Arc::new(config)
        });
        Self { with_p384, without_p384 }
    }
}

/// A connection whose handshake succeeded.
#[derive(Debug)]
pub struct Accepted<S> {
    /// The connection.
    pub stream: ServerStream<S>,
    /// The client's verified certificate, if it presented one.
    pub peer: Option<PeerCertificate>,
    /// The protocol agreed on, when the client asked for any.
    pub alpn: Option<Alpn>,
}

impl Server {
    /// Reads the files. Blocks. As in etcd, an expired certificate is accepted, so clients that skip verification keep
    /// working; [`crate::Reloader`] logs a warning.
    ///
    /// # Errors
    ///
    /// [`Error::File`] for an unusable file, [`Error::Options`] for an invalid policy.
    pub fn open(files: ServerFiles, policy: Policy) -> Result<Self, Error> {
        policy.check()?;
        if files.client_ca.is_none() && files.client_auth != ClientAuth::None {
            let cert = files.cert.display();
            tracing::warn!(%cert, "no trusted CA file is set, so client certificates from any system CA are accepted; set a \
             trusted CA file");
        }
        let loaded = RwLock::new(load(&files, &policy)?);
        let (refused, refusals) = (AtomicU64::new(0), RejectionLog::default());
        Ok(Self(Arc::new(Shared { files, policy, loaded, refused, refusals })))
    }

    /// Performs a handshake, within the policy's time limit. It waits for the client: call it in the
    /// connection's own task, not in the loop that accepts.
    ///
    /// # Errors
    ///
    /// When the handshake fails or times out; the connection is closed. Failures are counted ([`Server::refused`]), and
    /// [`crate::Door`] logs them.
    pub async fn accept<S>(&self, stream: S) -> Result<Accepted<S>, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let config = self.0.loaded.read().config.clone();
        self.accept_with(config, stream).await
    }

    /// As [`Server::accept`], but never agrees on HTTP/2.
    pub(crate) async fn accept_http1<S>(&self, stream: S) -> Result<Accepted<S>, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let config = self.0.loaded.read().config.without_http2();
        self.accept_with(config, stream).await
    }

    /// As [`Server::accept`], but completes the handshake with a client whose only fault is a revoked certificate.
    pub(crate) async fn screen<S>(&self, stream: S) -> Result<Screened<S>, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let (config, revoked) = {
            let loaded = self.0.loaded.read();
            (loaded.config_without_crl.clone(), loaded.revoked.clone())
        };
        let Accepted { stream, peer, .. } = self.accept_with(config, stream).await?;
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
        if let Err(why) = revoked.check(chain.iter().map(AsRef::as_ref)) {
            self.0.refused.fetch_add(1, Ordering::Relaxed);
            let subject = chain.first().and_then(|leaf| subject(leaf));
            let reason = HandshakeError::Certificate { why: why.to_string(), subject };
            return Ok(Screened::Revoked { stream: stream.into(), reason });
        }
        Ok(Screened::Accepted(AcceptedConnection { stream: stream.into(), peer }))
    }

    async fn accept_with<S>(
        &self,
        configs: Configs,
        stream: S,
    ) -> Result<Accepted<S>, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let set_limit =
            |session: &mut ServerConnection| session.set_buffer_limit(Some(SEND_BYTES_MAX));
        let handshake = async {
            let begun =
                LazyConfigAcceptor::new(Acceptor::default(), ReadAhead::new(stream)).await?;
            let config = configs.choose(&begun.client_hello());
            begun.into_stream_with(config, set_limit).await
        };
        let handshake = within(self.0.policy.handshake_timeout, handshake).await;
        handshake.and_then(accepted).inspect_err(|_| {
            self.0.refused.fetch_add(1, Ordering::Relaxed);
        })
    }

    /// Reads the files again; the next handshakes use them, open connections stay. Blocks.
    ///
    /// # Errors
    ///
    /// As [`Server::open`]. The previous configuration then stays in use.
    pub fn reload(&self) -> Result<Reloaded, Error> {
        let new = load(&self.0.files, &self.0.policy)?;
        let mut loaded = self.0.loaded.write();
        if loaded.sum == new.sum {
            return Ok(Reloaded::Unchanged);
        }
        *loaded = new;
        Ok(Reloaded::Changed)
    }

    /// When the loaded certificates expire.
    pub fn expiry(&self) -> Expiry {
        self.0.loaded.read().expiry
    }

    /// The certificates of the CA file as last loaded; empty without a CA file.
    pub fn trusted(&self) -> Vec<TrustedCertificate> {
        self.0.loaded.read().trusted.clone()
    }

    /// Handshakes that failed since the start.
    pub fn refused(&self) -> u64 {
        self.0.refused.load(Ordering::Relaxed)
    }

    /// The rate-limited log of rejected connections.
    pub(crate) fn refusals(&self) -> &RejectionLog {
        &self.0.refusals
    }

    pub(crate) fn watched(&self) -> Vec<PathBuf> {
        let files = &self.0.files;
        let pair = [&files.cert, &files.key].into_iter();
        pair.chain(&files.client_ca).chain(&files.crl).cloned().collect()
    }
}

fn load(files: &ServerFiles, policy: &Policy) -> Result<Loaded, Error> {
    let mut contents = Contents::default();
    let identity = Identity::read(&files.cert, &files.key, &mut contents)?;
    let verifier = verifier(files, policy, &mut contents)?;
    let ca = verifier.as_ref().and_then(|verifier| verifier.not_after());
    let trusted = files.client_ca.as_ref().and(verifier.as_ref()).map(Verifier::trusted);
    let trusted = trusted.unwrap_or_default();
    let (verifier_without_crl, revoked) = verifier.as_ref().map(Verifier::split_off_crl).unzip();
    Ok(Loaded {
        config: configure(&identity, verifier, policy)?,
        config_without_crl: configure(&identity, verifier_without_crl, policy)?,
        revoked: revoked.unwrap_or_default(),
        expiry: Expiry { leaf: Some(identity.not_after), ca },
        trusted,
        sum: contents.sum(),
    })
}

fn configure(
    identity: &Identity,
    verifier: Option<Verifier>,
    policy: &Policy,
) -> Result<Configs, Error> {
    let verifier = verifier.map(Arc::new);
    let mut provider = CryptoProvider::clone(&policy.provider());
    provider.kx_groups.retain(|group| group.name() != NamedGroup::secp384r1);
    Ok(Configs {
        with_p384: configure_with(policy.provider(), identity, verifier.clone(), policy)?,
        without_p384: configure_with(Arc::new(provider), identity, verifier, policy)?,
    })
}

fn configure_with(
    provider: Arc<CryptoProvider>,
    identity: &Identity,
    verifier: Option<Arc<Verifier>>,
    policy: &Policy,
) -> Result<Arc<ServerConfig>, Error> {
    let is_asking = verifier.is_some();
    let builder = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&policy.versions())
        .map_err(|error| {
            Error::Options(format!(
                "invalid combination of TLS versions and cipher suites: {error}"
            ))
        })?;
    let builder = match verifier {
        Some(verifier) => builder.with_client_cert_verifier(verifier),
        None => builder.with_no_client_auth(),
    };
    let mut config = builder.with_cert_resolver(identity.shown.clone());
    config.alpn_protocols = policy.alpn_names();
    if is_asking {
        // A resumed session reuses the original client certificate without verifying it again, which would admit a
        // certificate that has since been revoked or has expired.
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
    }
    Ok(Arc::new(config))
}

fn verifier(
    files: &ServerFiles,
    policy: &Policy,
    contents: &mut Contents,
) -> Result<Option<Verifier>, Error> {
    if files.client_auth == ClientAuth::None {
        return Ok(None);
    }
    let trust = sources::trust(files.client_ca.as_deref(), contents)?;
    let revoked = sources::revoked(files.crl.as_deref(), contents)?;
    let is_mandatory = files.client_auth == ClientAuth::Required;
    let verifier = Verifier::new(Some(trust), revoked, policy, is_mandatory)?;
    // The system's CAs are too many to list in every handshake.
    Ok(Some(if files.client_ca.is_some() { verifier.with_hints() } else { verifier }))
}

fn accepted<S>(stream: ServerStream<S>) -> Result<Accepted<S>, HandshakeError> {
    let session = stream.get_ref().1;
    let alpn = session.alpn_protocol().and_then(Alpn::from_name);
    let leaf = session.peer_certificates().and_then(<[_]>::first);
    let peer = leaf.map(|leaf| PeerCertificate::read(leaf)).transpose();
    let peer =
        peer.map_err(|why| HandshakeError::Certificate { why: why.to_string(), subject: None })?;
    Ok(Accepted { stream, peer, alpn })
}
