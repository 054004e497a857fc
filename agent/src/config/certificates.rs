//! The TLS flags of the client and peer ports, and their consistency checks.

use std::path::{Path, PathBuf};

use ::tls::{Alpn, CipherSuite, Policy, Version};

use super::build::FlagReader;
use super::error::ConfigError;
use super::types::Urls;
use super::url::{Scheme, Url};

/// Each TLS warning about a peer URL starts with `--` and this name. The HTTP proxy omits those warnings.
pub const LISTEN_PEER_FLAG: &str = "listen-peer-urls";

/// Where auto TLS keeps its certificates within the data directory, as in etcd.
const AUTO_TLS_CLIENT_DIR: &str = "fixtures/client";
const AUTO_TLS_PEER_DIR: &str = "fixtures/peer";

/// The certificates of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificates {
    /// TLS settings for client and metrics URLs; `None` if none are configured.
    pub client: Option<Side>,
    /// TLS settings for peer URLs and for connections to peers.
    pub peer: Option<Side>,
}

/// The certificates of one port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Side {
    /// The server certificate; `None` if this port cannot use TLS.
    pub shown: Option<CertificateSource>,
    /// The client certificate for outgoing connections, if it differs from the server certificate.
    pub outgoing: Option<KeyPair>,
    /// The trusted CA file; `None` uses the system's CAs.
    pub trusted_ca: Option<PathBuf>,
    /// The CRL file.
    pub revoked: Option<PathBuf>,
    /// `--client-cert-auth`: a client certificate is required, and its common name identifies the user.
    pub names_users: bool,
    /// `--client-cert-optional`: clients may connect without a certificate. Never true for peers.
    pub is_cert_optional: bool,
    /// A certificate with address SANs is accepted only from those addresses.
    pub checks_origin: bool,
    /// Files that cannot be loaded stop the start. False only if no listen URL of this port uses TLS.
    pub is_required: bool,
    /// TLS versions, cipher suites and allowed certificate names.
    pub policy: Policy,
}

/// The source of a server certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CertificateSource {
    /// Files provided by the operator.
    Files(KeyPair),
    /// A self-signed certificate from auto TLS, which nobody can verify.
    Made {
        /// The directory that holds the certificate.
        directory: PathBuf,
        /// The host names and addresses for its SANs.
        hosts: Vec<String>,
        /// The certificate's validity period, in years.
        years: u32,
    },
}

/// A certificate file and its private key file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyPair {
    /// The certificate, followed by any intermediate CA certificates.
    pub cert: PathBuf,
    /// The private key file.
    pub key: PathBuf,
}

/// The flags of one port by their names.
struct TlsFlagNames {
    /// Connections that this member opens use the certificate and the CA too, whatever the listen URLs are.
    connects: bool,
    cert: &'static str,
    key: &'static str,
    auth: &'static str,
    optional: Option<&'static str>,
    outgoing_cert: &'static str,
    outgoing_key: &'static str,
    trusted_ca: &'static str,
    /// etcd 2's flag, which both sets the CA and requires client certificates.
    old_ca: &'static str,
    crl: &'static str,
    auto: &'static str,
    allowed_cn: Option<&'static str>,
    allowed_hostname: &'static str,
}

const CLIENT: TlsFlagNames = TlsFlagNames {
    connects: false,
    cert: "cert-file",
    key: "key-file",
    auth: "client-cert-auth",
    optional: Some("client-cert-optional"),
    outgoing_cert: "client-cert-file",
    outgoing_key: "client-key-file",
    trusted_ca: "trusted-ca-file",
    old_ca: "ca-file",
    crl: "client-crl-file",
    auto: "auto-tls",
    allowed_cn: None,
    allowed_hostname: "client-cert-allowed-hostname",
};

const PEER: TlsFlagNames = TlsFlagNames {
    connects: true,
    cert: "peer-cert-file",
    key: "peer-key-file",
    auth: "peer-client-cert-auth",
    optional: None,
    outgoing_cert: "peer-client-cert-file",
    outgoing_key: "peer-client-key-file",
    trusted_ca: "peer-trusted-ca-file",
    old_ca: "peer-ca-file",
    crl: "peer-crl-file",
    auto: "peer-auto-tls",
    allowed_cn: Some("peer-cert-allowed-cn"),
    allowed_hostname: "peer-cert-allowed-hostname",
};

/// Reads the flags of both ports; warnings go to `warnings`.
pub(super) fn certificates(
    get: &FlagReader<'_>,
    data_dir: &Path,
    urls: &Urls,
    warnings: &mut Vec<String>,
) -> Result<Certificates, ConfigError> {
    let clients = [
        ("listen-client-urls", &urls.listen_client),
        ("listen-client-http-urls", &urls.listen_client_http),
        ("listen-metrics-urls", &urls.listen_metrics),
    ];
    let peers = [(LISTEN_PEER_FLAG, &urls.listen_peer)];
    let cipher_suites = cipher_suites(get, warnings)?;
    let mut reading = TlsFlagReader { get, warnings, years: years(get)?, cipher_suites };
    let alpn = vec![Alpn::H2, Alpn::Http11];
    let client = reading.side(&CLIENT, &clients, data_dir.join(AUTO_TLS_CLIENT_DIR), alpn)?;
    let peer = reading.side(&PEER, &peers, data_dir.join(AUTO_TLS_PEER_DIR), Vec::new())?;
    Ok(Certificates { client, peer })
}

fn cipher_suites(
    get: &FlagReader<'_>,
    warnings: &mut Vec<String>,
) -> Result<Vec<CipherSuite>, ConfigError> {
    let flag = "cipher-suites";
    let parsed = CipherSuite::parse_list(&get.list(flag)?);
    let (suites, skipped) =
        parsed.map_err(|error| get.settings.invalid(flag, error.to_string()))?;
    warnings.extend(skipped.map(|warning| format!("{}: {warning}", get.settings.place(flag))));
    Ok(suites)
}

fn years(get: &FlagReader<'_>) -> Result<u32, ConfigError> {
    let years = get.count("self-signed-cert-validity")?;
    Ok(u32::try_from(years).expect("substitutes.rs limits the validity period"))
}

type ListenFlag<'a> = (&'static str, &'a Vec<Url>);

struct TlsFlagReader<'a, 'b> {
    get: &'a FlagReader<'b>,
    warnings: &'a mut Vec<String>,
    years: u32,
    cipher_suites: Vec<CipherSuite>,
}

impl TlsFlagReader<'_, '_> {
    fn side(
        &mut self,
        names: &TlsFlagNames,
        listening: &[ListenFlag<'_>],
        directory: PathBuf,
        alpn: Vec<Alpn>,
    ) -> Result<Option<Side>, ConfigError> {
        let has_tls_url = urls(listening).any(Url::speaks_tls);
        let pair = self.pair(names.cert, names.key, has_tls_url || names.connects)?;
        let connects_with_pair = names.connects && pair.is_some();
        let outgoing =
            self.pair(names.outgoing_cert, names.outgoing_key, has_tls_url || connects_with_pair)?;
        let old_ca = self.get.path(names.old_ca)?;
        let names_users = self.get.bool(names.auth)? || old_ca.is_some();
        if old_ca.is_some() && !self.get.bool(names.auth)? {
            let place = self.get.settings.place(names.old_ca);
            self.warnings.push(format!(
                "{place} rejects connections without a client certificate, as in etcd 2; later etcd releases \
                 ignore it; use --{} and --{} instead",
                names.trusted_ca, names.auth
            ));
        }
        let trusted_ca = self.get.path(names.trusted_ca)?.or(old_ca);
        let revoked = self.get.path(names.crl)?;
        let shown = self.shown(names, pair, listening, directory)?;
        let is_unused = shown.is_none() && outgoing.is_none() && trusted_ca.is_none();
        let policy = self.policy(names, alpn, is_unused)?;
        self.check_urls(names, listening, shown.is_some(), names_users)?;
        if is_unused {
            self.warn_of_unused_flags(names, names_users, revoked.is_some())?;
            return Ok(None);
        }
        if shown.is_some() && trusted_ca.is_none() && !names_users {
            self.warn_of_unenforced_flags(names, revoked.is_some())?;
        }
        let checks_origin = !self.get.bool("peer-skip-client-san-verification")?;
        let is_cert_optional = names.optional.map_or(Ok(false), |flag| self.get.bool(flag))?;
        let connects_with_tls = names.connects && (shown.is_some() || trusted_ca.is_some());
        let is_required = has_tls_url || connects_with_tls;
        Ok(Some(Side {
            shown,
            outgoing,
            trusted_ca,
            revoked,
            names_users,
            is_cert_optional,
            checks_origin,
            is_required,
            policy,
        }))
    }

    /// The certificate and key flags must be given together. One alone is only a warning unless `is_required`.
    fn pair(
        &mut self,
        cert: &'static str,
        key: &'static str,
        is_required: bool,
    ) -> Result<Option<KeyPair>, ConfigError> {
        let (given, missing) = match (self.get.path(cert)?, self.get.path(key)?) {
            (Some(cert), Some(key)) => return Ok(Some(KeyPair { cert, key })),
            (None, None) => return Ok(None),
            (Some(_), None) => (cert, key),
            (None, Some(_)) => (key, cert),
        };
        let given = self.get.settings.place(given);
        if is_required {
            return Err(ConfigError::Rule(format!("{given} also requires --{missing}")));
        }
        self.warnings.push(format!("{given} has no effect without --{missing}"));
        Ok(None)
    }

    fn shown(
        &mut self,
        names: &TlsFlagNames,
        pair: Option<KeyPair>,
        listening: &[ListenFlag<'_>],
        directory: PathBuf,
    ) -> Result<Option<CertificateSource>, ConfigError> {
        let is_made = self.get.bool(names.auto)?;
        if let Some(pair) = pair {
            if is_made {
                self.warnings.push(format!(
                    "--{} has no effect because --{} and --{} are set",
                    names.auto, names.cert, names.key
                ));
            }
            return Ok(Some(CertificateSource::Files(pair)));
        }
        let mut hosts: Vec<String> = urls(listening)
            .filter(|url| matches!(url.scheme(), Scheme::Http | Scheme::Https))
            .map(|url| url.host().to_owned())
            .collect();
        hosts.sort();
        hosts.dedup();
        Ok(is_made.then_some(CertificateSource::Made { directory, hosts, years: self.years }))
    }

    fn policy(
        &self,
        names: &TlsFlagNames,
        alpn: Vec<Alpn>,
        is_unused: bool,
    ) -> Result<Policy, ConfigError> {
        let list =
            |flag: Option<&str>| flag.map_or_else(|| Ok(Vec::new()), |flag| self.get.list(flag));
        let policy = Policy {
            min: self.version("tls-min-version")?.unwrap_or(Version::Tls12),
            max: self.version("tls-max-version")?,
            cipher_suites: self.cipher_suites.clone(),
            allowed_cn: list(names.allowed_cn)?,
            // Without TLS, allowed host names do not conflict with allowed common names.
            allowed_hostnames: list((!is_unused).then_some(names.allowed_hostname))?,
            alpn,
            ..Policy::default()
        };
        policy.check().map_err(|error| {
            let places = "--tls-min-version, --tls-max-version, --cipher-suites";
            let allowed = names.allowed_cn.map(|cn| format!(", --{cn}")).unwrap_or_default();
            let hostname = names.allowed_hostname;
            ConfigError::Rule(format!("{error} (see {places}{allowed}, --{hostname})"))
        })?;
        Ok(policy)
    }

    fn version(&self, flag: &str) -> Result<Option<Version>, ConfigError> {
        let text = self.get.text(flag)?;
        let parsed = (!text.is_empty()).then(|| text.parse::<Version>()).transpose();
        parsed.map_err(|error| self.get.settings.invalid(flag, error.to_string()))
    }

    /// As in etcd, a TLS URL needs a certificate, and a certificate without a TLS URL is a warning. An
    /// address listed with both schemes accepts both, which is how TLS is enabled on a running cluster.
    fn check_urls(
        &mut self,
        names: &TlsFlagNames,
        listening: &[ListenFlag<'_>],
        has_certificate: bool,
        names_users: bool,
    ) -> Result<(), ConfigError> {
        for (flag, urls) in listening {
            for url in *urls {
                let is_tls = url.speaks_tls();
                if is_tls && !has_certificate {
                    return Err(ConfigError::Rule(format!(
                        "{} has {url}, but no TLS certificate is configured for it: set --{} and --{}, or \
                         --{}",
                        self.get.settings.place(flag),
                        names.cert,
                        names.key,
                        names.auto
                    )));
                }
                let is_both =
                    urls.iter().any(|other| other.speaks_tls() && other.shares_socket(url));
                if is_tls || is_both {
                    continue;
                }
                if has_certificate {
                    self.warnings.push(format!(
                        "--{flag} has {url}: connections to it are not encrypted, --{} is not used",
                        names.cert
                    ));
                }
                if names_users {
                    self.warnings.push(format!(
                        "--{flag} has {url}: connections to it are not encrypted, --{} does not apply to them",
                        names.auth
                    ));
                }
            }
        }
        Ok(())
    }

    /// Warns about CRL and allowed-name flags, which have no effect unless client certificates are
    /// required. etcd gives no such warning.
    fn warn_of_unenforced_flags(
        &mut self,
        names: &TlsFlagNames,
        has_revoked: bool,
    ) -> Result<(), ConfigError> {
        let mut without_effect = if has_revoked { vec![names.crl] } else { Vec::new() };
        for flag in names.allowed_cn.into_iter().chain([names.allowed_hostname]) {
            if !self.get.list(flag)?.is_empty() {
                without_effect.push(flag);
            }
        }
        let (ca, auth) = (names.trusted_ca, names.auth);
        self.warnings.extend(without_effect.iter().map(|flag| {
            format!(
                "--{flag} is not enforced because no client certificate is requested; set --{ca} or --{auth}"
            )
        }));
        Ok(())
    }

    fn warn_of_unused_flags(
        &mut self,
        names: &TlsFlagNames,
        names_users: bool,
        has_revoked: bool,
    ) -> Result<(), ConfigError> {
        let is_allowing = !self.get.list(names.allowed_hostname)?.is_empty();
        let given = [
            (names.auth, names_users),
            (names.crl, has_revoked),
            (names.allowed_hostname, is_allowing),
        ];
        for (flag, _) in given.iter().filter(|(_, is_given)| *is_given) {
            let (cert, key) = (names.cert, names.key);
            let warning = format!("--{flag} has no effect without --{cert} and --{key}");
            self.warnings.push(warning);
        }
        Ok(())
    }
}

fn urls<'a>(listening: &'a [ListenFlag<'_>]) -> impl Iterator<Item = &'a Url> {
    listening.iter().flat_map(|(_, urls)| urls.iter())
}
