//! This member's TLS certificates: loading at startup, reloading when files change, and expiry.
//!
//! The tls crate implements TLS itself. This module maps flags to listeners and outgoing connections.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use anyhow::Context;
use parking_lot::Mutex;
use tls::make::{self, Usage, Validity};
use tls::{
    AcceptPolicy, Client, ClientAuth, ClientFiles, Expiry, ExpiryStage, RELOAD_INTERVAL, Reloader,
    Server, ServerFiles, TrustedCertificate,
};

use crate::config::{self, CertificateSource, KeyPair, Url};

/// The certificates that this member presents and the CAs it trusts. Empty without TLS.
#[derive(Debug, Default)]
pub struct Certificates {
    clients: Option<Server>,
    peers: Option<Server>,
    outgoing: Option<Client>,
    /// The purpose and path of every certificate or CA bundle in use.
    files: Vec<(FileUse, PathBuf)>,
    /// Each listener's accept policy by port name, kept to count rejected connections.
    doors: Mutex<Vec<(&'static str, AcceptPolicy)>>,
    reloader: Option<Reloader>,
}

/// The purpose of a certificate file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileUse {
    /// `clients`, `peers`, or `outgoing` for connections to peers.
    pub by: &'static str,
    /// `certificate` or `authority`.
    pub as_what: &'static str,
}

/// The expiry of a certificate file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileExpiry {
    /// The purpose of the file.
    pub used: FileUse,
    /// The file.
    pub file: PathBuf,
    /// Seconds since the Unix epoch; for a bundle, the earliest expiry in it.
    pub not_after_s: i64,
}

impl FileExpiry {
    /// Classifies the validity left at `now`: `fine`, `month`, `week` or `expired`.
    pub fn standing(&self, now: i64) -> &'static str {
        match ExpiryStage::at(self.not_after_s, now) {
            ExpiryStage::Fine => "fine",
            ExpiryStage::Month => "month",
            ExpiryStage::Week => "week",
            ExpiryStage::Expired => "expired",
        }
    }
}

impl Certificates {
    /// Loads the configured files and generates self-signed certificates for auto TLS. Blocks.
    ///
    /// # Errors
    /// One line that names the flags and the file.
    pub fn open(config: &config::Certificates) -> anyhow::Result<Arc<Self>> {
        let mut this = Self::default();
        if let Some(side) = &config.client
            && let Some(pair) = shown(side)?
            && let Some(server) = if_loaded(side, server(side, &pair, CLIENT_FLAGS))?
        {
            this.note("clients", Some(&pair.cert), side.trusted_ca.as_ref());
            this.clients = Some(server);
        }
        if let Some(side) = &config.peer {
            let pair = shown(side)?;
            if let Some(pair) = &pair {
                this.peers = Some(server(side, pair, PEER_FLAGS)?);
                this.note("peers", Some(&pair.cert), side.trusted_ca.as_ref());
            }
            let showing = side.outgoing.clone().or(pair);
            this.outgoing = if_loaded(side, outgoing(side, showing.as_ref()))?;
            this.note(
                "outgoing",
                showing.as_ref().map(|pair| &pair.cert),
                side.trusted_ca.as_ref(),
            );
        }
        this.watch()?;
        Ok(Arc::new(this))
    }

    /// Checks that a member could start with the configured files, without generating any. Blocks.
    ///
    /// # Errors
    /// As [`Certificates::open`].
    pub fn check(config: &config::Certificates) -> anyhow::Result<()> {
        for (side, flags) in [(&config.client, CLIENT_FLAGS), (&config.peer, PEER_FLAGS)] {
            if let Some(side) = side
                && side.is_required
                && let Some(CertificateSource::Files(pair)) = &side.shown
            {
                server(side, pair, flags)?;
            }
        }
        if let Some(side) = config.peer.as_ref().filter(|side| side.is_required) {
            let pair = match &side.shown {
                Some(CertificateSource::Files(pair)) => Some(pair),
                _ => None,
            };
            outgoing(side, side.outgoing.as_ref().or(pair))?;
        }
        Ok(())
    }

    /// Returns the accept policy for the socket that serves `urls`; `port` is its name in metrics.
    ///
    /// # Errors
    /// If a URL needs TLS but no certificate is loaded, which configuration validation rules out.
    pub fn door(&self, port: &'static str, urls: &[&Url]) -> anyhow::Result<AcceptPolicy> {
        let server = if port == "peers" { &self.peers } else { &self.clients };
        let takes_plain = urls.iter().any(|url| !url.speaks_tls());
        let door = match urls.iter().find(|url| url.speaks_tls()) {
            None => AcceptPolicy::plain(),
            Some(url) => {
                let server = server.clone();
                let server = server.with_context(|| format!("no certificate for {url}"))?;
                AcceptPolicy::tls(server, takes_plain)
            }
        };
        self.doors.lock().push((port, door.clone()));
        Ok(door)
    }

    /// How this member connects to peers with https URLs.
    pub fn outgoing(&self) -> Option<Client> {
        self.outgoing.clone()
    }

    /// Reloads the files now, whether or not they changed.
    pub fn poll_now(&self) {
        if let Some(reloader) = &self.reloader {
            reloader.poll_now();
        }
    }

    /// The errors of the last reload, one line each.
    pub fn problems(&self) -> Vec<String> {
        let problems = self.reloader.as_ref().map(Reloader::problems).unwrap_or_default();
        problems.iter().map(ToString::to_string).collect()
    }

    /// When the certificates in use last matched their files: the start of the last completed reload check,
    /// in milliseconds since the Unix epoch.
    pub fn read_ms(&self) -> Option<u64> {
        let polled_at = self.reloader.as_ref()?.polled_at()?;
        let since = polled_at.duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_millis()).ok()
    }

    /// The expiry of every certificate and CA bundle in use.
    pub fn expiries(&self) -> Vec<FileExpiry> {
        let expiry = |(used, file): &(FileUse, PathBuf)| {
            let not_after_s = self.not_after(*used)?;
            Some(FileExpiry { used: *used, file: file.clone(), not_after_s })
        };
        self.files.iter().filter_map(expiry).collect()
    }

    /// The certificates that are loaded from a CA bundle; `None` for any other file.
    pub fn trusted(&self, used: FileUse) -> Option<Vec<TrustedCertificate>> {
        match used.by {
            _ if used.as_what == "certificate" => None,
            "clients" => self.clients.as_ref().map(Server::trusted),
            "peers" => self.peers.as_ref().map(Server::trusted),
            _ => self.outgoing.as_ref().map(Client::trusted),
        }
    }

    /// Connections rejected since startup, by port name.
    pub fn refused(&self) -> Vec<(&'static str, u64)> {
        let mut counts: Vec<(&'static str, u64)> = Vec::new();
        for (port, door) in self.doors.lock().iter() {
            match counts.iter_mut().find(|(name, _)| name == port) {
                Some((_, count)) => *count += door.refused(),
                None => counts.push((port, door.refused())),
            }
        }
        counts
    }

    fn not_after(&self, used: FileUse) -> Option<i64> {
        let expiry = match used.by {
            "clients" => self.clients.as_ref().map(Server::expiry),
            "peers" => self.peers.as_ref().map(Server::expiry),
            _ => self.outgoing.as_ref().map(Client::expiry),
        };
        let Expiry { leaf, ca } = expiry?;
        if used.as_what == "certificate" { leaf } else { ca }
    }

    fn note(&mut self, by: &'static str, cert: Option<&PathBuf>, ca: Option<&PathBuf>) {
        let files = [("certificate", cert), ("authority", ca)];
        let used = files
            .into_iter()
            .filter_map(|(as_what, file)| Some((FileUse { by, as_what }, file?.clone())));
        self.files.extend(used);
    }

    fn watch(&mut self) -> anyhow::Result<()> {
        let servers = self.clients.iter().chain(&self.peers).cloned().map(tls::Side::Server);
        let sides: Vec<_> =
            servers.chain(self.outgoing.iter().cloned().map(tls::Side::Client)).collect();
        if !sides.is_empty() {
            self.reloader = Some(Reloader::start(sides, RELOAD_INTERVAL)?);
        }
        Ok(())
    }
}

/// The flags to name in an error about a certificate file.
const CLIENT_FLAGS: &str = "--cert-file, --key-file, --trusted-ca-file, --client-crl-file";
const PEER_FLAGS: &str = "--peer-cert-file, --peer-key-file, --peer-trusted-ca-file, \
     --peer-crl-file, --peer-client-cert-file, --peer-client-key-file";

/// As in etcd, the files of a port without TLS need not exist.
fn if_loaded<T>(side: &config::Side, loaded: anyhow::Result<T>) -> anyhow::Result<Option<T>> {
    match loaded {
        Err(error) if !side.is_required => {
            let error = format!("{error:#}");
            tracing::warn!(error, "ignoring the certificates of a port that has no TLS URL");
            Ok(None)
        }
        loaded => loaded.map(Some),
    }
}

/// The certificate and key to present, generated first if auto TLS is enabled.
fn shown(side: &config::Side) -> anyhow::Result<Option<KeyPair>> {
    side.shown.as_ref().map(key_pair).transpose()
}

/// The files of a certificate; a self-signed one is created if it does not exist. Blocks.
///
/// # Errors
/// When the self-signed certificate cannot be written.
pub fn key_pair(shown: &CertificateSource) -> anyhow::Result<KeyPair> {
    let (directory, hosts, years) = match shown {
        CertificateSource::Files(pair) => return Ok(pair.clone()),
        CertificateSource::Made { directory, hosts, years } => (directory, hosts, *years),
    };
    let now = now();
    let made = make::auto(directory, hosts, Usage::Both, Validity::years(now, years), now)
        .context("cannot generate a certificate (--auto-tls, --peer-auto-tls)")?;
    if made.is_new {
        let cert = made.cert.display();
        tracing::info!(%cert, "generated a self-signed certificate; this member's identity cannot be verified");
    }
    Ok(KeyPair { cert: made.cert, key: made.key })
}

fn server(side: &config::Side, pair: &KeyPair, flags: &str) -> anyhow::Result<Server> {
    let files = ServerFiles {
        cert: pair.cert.clone(),
        key: pair.key.clone(),
        client_ca: side.trusted_ca.clone(),
        crl: side.revoked.clone(),
        client_auth: match ClientAuth::from_options(side.names_users, side.trusted_ca.is_some()) {
            ClientAuth::Required if side.is_cert_optional => ClientAuth::Optional,
            client_auth => client_auth,
        },
    };
    Server::open(files, side.policy.clone()).with_context(|| format!("certificates ({flags})"))
}

fn outgoing(side: &config::Side, showing: Option<&KeyPair>) -> anyhow::Result<Client> {
    let files = ClientFiles {
        ca: side.trusted_ca.clone(),
        cert_and_key: showing.map(|pair| (pair.cert.clone(), pair.key.clone())),
        server_name: None,
        // Self-signed certificates cannot be verified: as in etcd, auto TLS only protects against
        // eavesdropping. An explicitly configured CA is still enforced.
        skip_verify: matches!(side.shown, Some(CertificateSource::Made { .. }))
            && side.trusted_ca.is_none(),
        crl: side.revoked.clone(),
    };
    Client::open(files, side.policy.clone()).with_context(|| format!("certificates ({PEER_FLAGS})"))
}

/// Seconds since 1970; a clock before that counts as 1970.
pub fn now() -> i64 {
    let since = host::wall_clock().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}
