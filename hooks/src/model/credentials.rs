//! This unit's keys, CSRs, certificates, trusted CAs and TLS phase.
//!
//! They are stored in one root-only file, written atomically before any step relies on it. The member reads other
//! files, which are generated from this one.

use std::collections::BTreeMap;

pub use json_types::auth::RedactedString;
use juju::RelationId;
use serde::{Deserialize, Serialize};
use tls::make::Validity;

use super::pem::fingerprint;
use super::phase::Phase;

/// Purpose of the member's own certificate, used for serving and for peer connections.
pub const MEMBER: &str = "member";

/// The credential that an operator gets from action `package-client-credentials`.
pub const OPERATOR: &str = "operator";

/// The common name and SANs requested for a certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubjectNames {
    /// Common name.
    pub common_name: String,
    /// Addresses and DNS names, sorted.
    pub sans: Vec<String>,
}

/// A CSR and its private key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The issuer that the CSR is sent to.
    #[serde(rename = "maker")]
    pub issuer: Issuer,
    /// The requested common name and SANs.
    pub names: SubjectNames,
    /// The private key, which stays on this unit.
    pub key: RedactedString,
    /// The CSR, PEM.
    pub text: String,
    /// The key's algorithm.
    #[serde(default)]
    pub kind: KeyKind,
    /// For a renewal by a provider, the fingerprint of the certificate that was in use when the CSR was made; empty if
    /// there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<String>,
}

/// A certificate in use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveCertificate {
    /// The issuer of the certificate.
    #[serde(rename = "maker")]
    pub issuer: Issuer,
    /// The common name and SANs that were requested.
    pub names: SubjectNames,
    /// The certificate, PEM.
    pub certificate: String,
    /// Intermediate certificates, PEM, without the root CA.
    pub intermediates: Vec<String>,
    /// The root CA certificate, PEM.
    pub authority: String,
    /// The certificate's private key.
    pub key: RedactedString,
    /// True if the certificate has the requested common name.
    pub has_asked_name: bool,
    /// Start of validity, in Unix seconds.
    pub not_before_s: i64,
    /// Expiry time, in Unix seconds.
    pub not_after_s: i64,
}

/// The CSRs and the active certificate for one purpose.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Credential {
    /// The published CSR.
    pub request: Option<Request>,
    /// The certificate in use.
    #[serde(rename = "held")]
    pub active: Option<ActiveCertificate>,
    /// The CSR sent to a provider that has issued nothing yet, while the built-in CA is still the issuer.
    #[serde(rename = "asked")]
    pub provider_request: Option<Request>,
}

/// All TLS state that this unit stores.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CredentialStore {
    /// Credentials by purpose: [`MEMBER`], [`OPERATOR`], `relation-7`.
    pub credentials: BTreeMap<String, Credential>,
    /// CA certificates that this unit trusts, PEM.
    pub trust: Vec<String>,
    /// Certificates of `etcd-client` that this unit trusts on the client port, PEM.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub client_trust: Vec<String>,
    /// True once the member has read `trust` and `client_trust`.
    pub is_trust_read: bool,
    /// The phase the member was last ready in.
    pub phase: Phase,
    /// Set by action `renew-certificates` until the new CSRs are created.
    pub is_renewal_asked: bool,
    /// Set on the Juju leader when action `renew-certificates` asks for a new CA.
    pub is_new_authority_asked: bool,
    /// Fingerprint of the CA of the certificate that action `package-client-credentials` last handed out on this unit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub packaged_authority: Option<String>,
    /// The certificates and CAs of the client port, from relation `client-certificates`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_port: Option<Box<CredentialStore>>,
}

impl Request {
    /// True if `active` is the response to this request. A reactive provider ignores the CSR and generates a key, so its
    /// response is known only by being another certificate than before.
    pub fn is_answered_by(&self, active: &ActiveCertificate) -> bool {
        if active.key == self.key {
            return true;
        }
        let is_of_provider = self.issuer == Issuer::Provider && active.issuer == Issuer::Provider;
        let is_replaced = self.replaces == Some(fingerprint(&active.certificate));
        is_of_provider && active.names == self.names && !is_replaced
    }
}

impl ActiveCertificate {
    /// The chain as a server sends it: the certificate first.
    pub fn chain(&self) -> String {
        self.certificate.clone() + &self.intermediates.concat()
    }

    /// Renewal time in Unix seconds: when a third of the validity is left.
    pub fn renew_at_s(&self) -> i64 {
        Validity { not_before: self.not_before_s, not_after: self.not_after_s }.renew_at()
    }
}

impl Credential {
    /// The CSR to publish to a provider.
    pub fn to_provider(&self) -> Option<&Request> {
        let request = self.request.as_ref().filter(|request| request.issuer == Issuer::Provider);
        self.provider_request.as_ref().or(request)
    }
}

impl CredentialStore {
    /// True while the client port has CAs of its own.
    pub fn has_client_ca(&self) -> bool {
        self.client_port.as_ref().is_some_and(|port| !port.trust.is_empty())
    }

    /// The certificates and CAs that are in force on the client port.
    pub fn for_clients(&self) -> &Self {
        match &self.client_port {
            Some(port) if self.has_client_ca() => port,
            _ => self,
        }
    }

    /// True if the client port no longer trusts the credentials that were last packaged on this unit.
    pub fn is_packaged_ca_retired(&self) -> bool {
        let Some(packaged) = &self.packaged_authority else { return false };
        !self.for_clients().trust.iter().any(|pem| fingerprint(pem) == *packaged)
    }

    /// The active certificate for a purpose.
    pub fn active(&self, purpose: &str) -> Option<&ActiveCertificate> {
        self.credentials.get(purpose)?.active.as_ref()
    }

    /// True if a provider issued any of the certificates. A provider that reissues everything may briefly publish
    /// nothing.
    pub fn is_provided(&self) -> bool {
        let mut active =
            self.credentials.values().filter_map(|credential| credential.active.as_ref());
        active.any(|active| active.issuer == Issuer::Provider)
    }

    /// Fingerprints of the CAs that this unit's member is known to have loaded.
    pub fn trusts(&self) -> Vec<String> {
        if self.is_trust_read {
            self.trust.iter().map(|pem| fingerprint(pem)).collect()
        } else {
            vec![]
        }
    }

    /// Parses the output of [`CredentialStore::text`]. Returns an empty store for invalid input.
    pub fn from_text(text: &str) -> Self {
        serde_json::from_str(text).unwrap_or_default()
    }

    /// Serializes the store, including private keys.
    pub fn text(&self) -> String {
        serde_json::to_string_pretty(self).expect("the credential store always serializes to JSON")
    }
}

/// The issuer of certificates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Issuer {
    /// The Juju leader, with the application's built-in CA.
    Own,
    /// The application related at endpoint `certificates`.
    Provider,
}

/// The algorithm of a key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyKind {
    /// ECDSA on the curve P-256: small and fast.
    #[default]
    Ecdsa,
    /// RSA with 2048 bits, which every provider signs. By default Vault signs nothing else.
    Rsa,
}

impl Issuer {
    /// The key algorithm used in CSRs to this issuer.
    pub fn key_kind(self) -> KeyKind {
        match self {
            Self::Own => KeyKind::Ecdsa,
            Self::Provider => KeyKind::Rsa,
        }
    }
}

/// The purpose of a relation's credential.
pub fn relation_purpose(relation: &RelationId) -> String {
    format!("relation-{}", relation.number())
}

#[cfg(test)]
mod tests {
    use super::*;

    use serde_json::json;

    #[test]
    fn the_file_keeps_its_keys() {
        let names = json!({"common_name": "etcd.member", "sans": []});
        let request = json!({"maker": "provider", "names": names, "key": "k", "text": "csr"});
        let active = json!({
            "maker": "own", "names": names, "certificate": "c", "intermediates": [],
            "authority": "a", "key": "k", "has_asked_name": true, "not_before_s": 1, "not_after_s": 2,
        });
        let text = json!({"credentials": {"member": {"held": active, "asked": request}}});
        let store = CredentialStore::from_text(&text.to_string());
        assert_eq!(store.active(MEMBER).unwrap().issuer, Issuer::Own);
        assert_eq!(store.credentials[MEMBER].to_provider().unwrap().issuer, Issuer::Provider);
    }
}
