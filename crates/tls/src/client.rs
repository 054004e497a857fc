//! The TLS client.

use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::RwLock;
use rustls::client::Resumption;
use rustls::{ClientConfig, ClientConnection};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;

use crate::contents::{Checksum, Contents};
use crate::handshake::within;
use crate::identity::Identity;
use crate::read_ahead::ReadAhead;
use crate::verifier::{Verifier, server_name};
use crate::{
    ClientStream, Error, Expiry, HandshakeError, Policy, Reloaded, TrustedCertificate, sources,
};

/// Encrypted bytes that may wait for the socket, and so the size of one write. Higher than a server's limit, because
/// outgoing connections are few and carry the raft log.
const SEND_BYTES_MAX: usize = 256 << 10;

/// A TLS client's files and verification settings. The files can be reloaded at run time.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ClientFiles {
    /// PEM bundle of the CAs trusted to issue server certificates; `None` uses the system's CAs.
    pub ca: Option<PathBuf>,
    /// Client certificate and key, presented to servers that request one.
    pub cert_and_key: Option<(PathBuf, PathBuf)>,
    /// Name the server's certificate must carry, instead of the host connected to.
    pub server_name: Option<String>,
    /// Accept any server certificate, ignoring the CAs, the CRL and the allowed names.
    pub skip_verify: bool,
    /// Revoked server certificates, PEM or DER.
    pub crl: Option<PathBuf>,
}

/// A TLS client. Cheap to clone; clones share the loaded certificates.
#[derive(Debug, Clone)]
pub struct Client(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    files: ClientFiles,
    policy: Policy,
    /// Held for as long as it takes to clone or replace an `Arc`.
    loaded: RwLock<Loaded>,
}

/// The configuration for new handshakes.
#[derive(Debug)]
struct Loaded {
    config: Arc<ClientConfig>,
    expiry: Expiry,
    trusted: Vec<TrustedCertificate>,
    sum: Checksum,
}

impl Client {
    /// Reads the files. Blocks.
    ///
    /// # Errors
    ///
    /// [`Error::File`] for an unusable file, [`Error::Options`] for an invalid policy.
    pub fn open(files: ClientFiles, policy: Policy) -> Result<Self, Error> {
        policy.check()?;
        if let Some(name) = &files.server_name {
            server_name(name)?;
        }
        let loaded = RwLock::new(load(&files, &policy)?);
        Ok(Self(Arc::new(Shared { files, policy, loaded })))
    }

    /// Performs a handshake with `host` (a name or an address, without port), within the policy's
    /// time limit.
    ///
    /// # Errors
    ///
    /// When the handshake fails or times out. The connection is closed.
    pub async fn connect<S>(&self, host: &str, stream: S) -> Result<ClientStream<S>, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let name = self.0.files.server_name.as_deref().unwrap_or(host);
        let name = server_name(name).map_err(|why| HandshakeError::Protocol(why.to_string()))?;
        let connector = TlsConnector::from(Arc::clone(&self.0.loaded.read().config));
        let set_limit =
            |session: &mut ClientConnection| session.set_buffer_limit(Some(SEND_BYTES_MAX));
        let timeout = self.0.policy.handshake_timeout;
        within(timeout, connector.connect_with(name, ReadAhead::new(stream), set_limit)).await
    }

    /// Reads the files again; the next handshakes use them, open connections stay. Blocks.
    ///
    /// # Errors
    ///
    /// As [`Client::open`]. The previous configuration then stays in use.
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

    pub(crate) fn watched(&self) -> Vec<PathBuf> {
        let files = &self.0.files;
        let pair = files.cert_and_key.iter().flat_map(|(cert, key)| [cert, key]);
        pair.chain(&files.ca).chain(&files.crl).cloned().collect()
    }
}

fn load(files: &ClientFiles, policy: &Policy) -> Result<Loaded, Error> {
    let mut contents = Contents::default();
    let identity = match &files.cert_and_key {
        Some((cert, key)) => Some(Identity::read(cert, key, &mut contents)?),
        None => None,
    };
    let trust = if files.skip_verify {
        None
    } else {
        Some(sources::trust(files.ca.as_deref(), &mut contents)?)
    };
    let revoked = sources::revoked(files.crl.as_deref(), &mut contents)?;
    let verifier = Verifier::new(trust, revoked, policy, true)?;
    // The system's CAs are renewed by the OS, so their expiry is not tracked.
    let ca = files.ca.as_ref().and_then(|_| verifier.not_after());
    let trusted = files.ca.as_ref().map(|_| verifier.trusted()).unwrap_or_default();
    let expiry = Expiry { leaf: identity.as_ref().map(|identity| identity.not_after), ca };
    let builder = ClientConfig::builder_with_provider(policy.provider())
        .with_protocol_versions(&policy.versions())
        .map_err(|error| {
            Error::Options(format!(
                "invalid combination of TLS versions and cipher suites: {error}"
            ))
        })?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let mut config = match identity {
        Some(identity) => builder.with_client_cert_resolver(identity.shown),
        None => builder.with_no_client_auth(),
    };
    config.alpn_protocols = policy.alpn_names();
    // On a resumed session the server does not present its certificate again, so it would go unverified.
    config.resumption = Resumption::disabled();
    Ok(Loaded { config: Arc::new(config), expiry, trusted, sum: contents.sum() })
}
