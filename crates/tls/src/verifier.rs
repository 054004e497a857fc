//! Verification of the peer's certificate, shared by clients and servers.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error as TlsError, OtherError,
    SignatureScheme,
};
use webpki::EndEntityCert;

use crate::crl::Revoked;
use crate::facts::{CertificateFields, ParseError};
use crate::handshake::note_refused;
use crate::leaf::Leaf;
use crate::make::Usage;
use crate::provider::{KEY_TYPES, provider};
use crate::trust::{Trust, Untrusted};
use crate::{Policy, TrustedCertificate};

/// Verifies either client certificates or server certificates.
#[derive(Clone, Debug)]
pub(crate) struct Verifier {
    /// `None` accepts any certificate (`skip_verify`).
    trust: Option<Arc<Trust>>,
    revoked: Arc<Revoked>,
    allowed: Allowed,
    is_mandatory: bool,
    hints: Vec<DistinguishedName>,
}

/// The names that the policy allows in a verified certificate.
#[derive(Clone, Debug)]
enum Allowed {
    Everybody,
    CommonNames(Vec<String>),
    Hosts(Vec<ServerName<'static>>),
}

/// Why the names in a trusted certificate are rejected.
#[derive(Debug, thiserror::Error)]
enum NameError {
    #[error(transparent)]
    Unreadable(#[from] ParseError),
    #[error("{0}")]
    BadEncoding(webpki::Error),
    #[error("common name {name:?} is not allowed")]
    CommonNameNotAllowed { name: String },
    #[error("no SAN matches an allowed host name")]
    NoAllowedSan,
    #[error("the certificate is not valid for {host:?}; it has {}", list_sans(.sans))]
    WrongHost { host: String, sans: Vec<String> },
}

/// A rejection message, wrapped as an error so that it can pass through rustls.
#[derive(Debug)]
struct Refused(String);

impl std::fmt::Display for Refused {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Refused {}

impl Verifier {
    pub(crate) fn new(
        trust: Option<Trust>,
        revoked: Revoked,
        policy: &Policy,
        is_mandatory: bool,
    ) -> Result<Self, crate::Error> {
        let (trust, revoked) = (trust.map(Arc::new), Arc::new(revoked));
        Ok(Self { trust, revoked, allowed: Allowed::new(policy)?, is_mandatory, hints: Vec::new() })
    }

    /// A verifier with every check but the CRL, and the CRL that its caller must then check.
    pub(crate) fn split_off_crl(&self) -> (Self, Arc<Revoked>) {
        (Self { revoked: Arc::default(), ..self.clone() }, self.revoked.clone())
    }

    /// Sends clients the names of the trusted CAs, so that a client with several certificates can choose.
    pub(crate) fn with_hints(mut self) -> Self {
        let subjects = self.trust.iter().flat_map(|trust| trust.subjects());
        self.hints = subjects.map(DistinguishedName::in_sequence).collect();
        self
    }

    pub(crate) fn trusted(&self) -> Vec<TrustedCertificate> {
        self.trust.as_deref().map(Trust::list).unwrap_or_default()
    }

    pub(crate) fn not_after(&self) -> Option<i64> {
        self.trust.as_deref().and_then(Trust::not_after)
    }

    fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        usage: Usage,
        now: UnixTime,
    ) -> Result<(), TlsError> {
        self.check(leaf, intermediates, usage, now).inspect_err(|_| note_refused(leaf))
    }

    fn check(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        usage: Usage,
        now: UnixTime,
    ) -> Result<(), TlsError> {
        let Some(trust) = &self.trust else { return Ok(()) };
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        trust.verify(leaf, intermediates, usage, now).map_err(untrusted)?;
        let shown = std::iter::once(leaf).chain(intermediates).map(AsRef::as_ref);
        self.revoked.check(shown).map_err(refused)?;
        self.allowed.check(leaf).map_err(refused)
    }
}

impl Allowed {
    fn new(policy: &Policy) -> Result<Self, crate::Error> {
        if !policy.allowed_cn.is_empty() {
            return Ok(Self::CommonNames(policy.allowed_cn.clone()));
        }
        if policy.allowed_hostnames.is_empty() {
            return Ok(Self::Everybody);
        }
        let names = policy.allowed_hostnames.iter().map(|name| server_name(name));
        Ok(Self::Hosts(names.collect::<Result<_, _>>()?))
    }

    fn check(&self, leaf: &CertificateDer<'_>) -> Result<(), NameError> {
        match self {
            Self::Everybody => Ok(()),
            Self::CommonNames(names) => {
                let name = CertificateFields::read(leaf)?.common_name.unwrap_or_default();
                let is_allowed = names.contains(&name);
                if is_allowed { Ok(()) } else { Err(NameError::CommonNameNotAllowed { name }) }
            }
            Self::Hosts(hosts) => {
                let leaf = Leaf::new(leaf);
                let parsed = EndEntityCert::try_from(leaf.der()).map_err(NameError::BadEncoding)?;
                let is_for =
                    |host: &ServerName<'_>| parsed.verify_is_valid_for_subject_name(host).is_ok();
                let is_allowed = hosts.iter().any(is_for);
                if is_allowed { Ok(()) } else { Err(NameError::NoAllowedSan) }
            }
        }
    }
}

/// Parses a host from a URL or flag: a DNS name, an IP address, or an IPv6 address in brackets.
pub(crate) fn server_name(host: &str) -> Result<ServerName<'static>, crate::Error> {
    let bare = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host);
    let bare = bare.strip_suffix('.').unwrap_or(bare);
    ServerName::try_from(bare.to_owned()).map_err(|_| {
        crate::Error::Options(format!("{host:?} is neither a host name nor an IP address"))
    })
}

fn refused(why: impl std::fmt::Display) -> TlsError {
    CertificateError::Other(OtherError(Arc::new(Refused(why.to_string())))).into()
}

/// Converts to a rustls error. Reasons that have a TLS alert keep their variant, so that the peer learns the reason.
fn untrusted(why: Untrusted) -> TlsError {
    match why {
        Untrusted::Expired => CertificateError::Expired.into(),
        Untrusted::NotYetValid => CertificateError::NotValidYet.into(),
        Untrusted::UnknownIssuer => CertificateError::UnknownIssuer.into(),
        Untrusted::Unreadable(_) | Untrusted::BadEncoding(_) => {
            CertificateError::BadEncoding.into()
        }
        Untrusted::WrongPurpose(_)
        | Untrusted::IntermediateNotV3
        | Untrusted::IssuerNotCa
        | Untrusted::UnsupportedSignatureAlgorithm
        | Untrusted::BadSignature
        | Untrusted::Other(_) => refused(why),
    }
}

/// A readable message for a certificate error.
pub(crate) fn words(error: &CertificateError) -> String {
    match error {
        CertificateError::Expired => Untrusted::Expired.to_string(),
        CertificateError::NotValidYet => Untrusted::NotYetValid.to_string(),
        CertificateError::UnknownIssuer => Untrusted::UnknownIssuer.to_string(),
        CertificateError::BadEncoding => "cannot parse the certificate".to_owned(),
        // These concern the handshake signature; errors in the chain's signatures already arrive as messages.
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            format!("unsupported key type: use {KEY_TYPES}")
        }
        CertificateError::BadSignature => {
            "the handshake signature does not match the certificate's key, or the key is RSA below 2048 bits".to_owned()
        }
        CertificateError::Other(OtherError(why)) => why.to_string(),
        other => other.to_string(),
    }
}

fn algorithms() -> WebPkiSupportedAlgorithms {
    provider().signature_verification_algorithms
}

impl ClientCertVerifier for Verifier {
    fn client_auth_mandatory(&self) -> bool {
        self.is_mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.hints
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, TlsError> {
        self.verify(end_entity, intermediates, Usage::Client, now)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        verify_tls12_signature(message, Leaf::new(cert).der(), dss, &algorithms())
            .inspect_err(|_| note_refused(cert))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        verify_tls13_signature(message, Leaf::new(cert).der(), dss, &algorithms())
            .inspect_err(|_| note_refused(cert))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        algorithms().supported_schemes()
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, TlsError> {
        self.verify(end_entity, intermediates, Usage::Server, now)?;
        if self.trust.is_some() {
            verify_name(end_entity, server_name).map_err(refused)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        verify_tls12_signature(message, Leaf::new(cert).der(), dss, &algorithms())
            .inspect_err(|_| note_refused(cert))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        verify_tls13_signature(message, Leaf::new(cert).der(), dss, &algorithms())
            .inspect_err(|_| note_refused(cert))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        algorithms().supported_schemes()
    }
}

fn verify_name(leaf: &CertificateDer<'_>, host: &ServerName<'_>) -> Result<(), NameError> {
    let readable = Leaf::new(leaf);
    let parsed = EndEntityCert::try_from(readable.der()).map_err(NameError::BadEncoding)?;
    if parsed.verify_is_valid_for_subject_name(host).is_ok() {
        return Ok(());
    }
    let facts = CertificateFields::read(leaf)?;
    let addresses = facts.ip_addresses.iter().map(ToString::to_string);
    let sans = facts.dns_names.iter().cloned().chain(addresses).collect();
    Err(NameError::WrongHost { host: host.to_str().into_owned(), sans })
}

fn list_sans(sans: &[String]) -> String {
    if sans.is_empty() { "no subject alternative name".to_owned() } else { sans.join(", ") }
}
