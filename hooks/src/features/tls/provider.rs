//! The databags of relation `certificates`, in both versions of interface `tls-certificates`.
//!
//! - Version 1: a unit publishes CSRs, and the provider's application responds with certificates, matched by CSR text.
//!   Private keys stay on the unit.
//! - Version 0 (reactive charms: easyrsa, the earlier vault): a unit publishes names, and a provider unit responds with
//!   certificates and the keys it generated.
//!
//! A provider's version is known only when it responds, so requests are published in both formats. Each version reads
//! its own databag keys and ignores the others.
//!
//! A provider of version 0 signs again only if the requested SANs change, so each renewal adds a SAN of its own
//! ([`renewal_san`]). easyrsa never signs a client certificate again, so that is renewed as a further server certificate, which
//! clients can use too.
//!
//! A provider that refuses to sign gives a reason for each CSR in `request_errors`.

use std::collections::BTreeMap;

use juju::{RelationId, UnitName};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::issuer::ProviderState;
use crate::model::credentials::{Credential, MEMBER, RedactedString, SubjectNames};
use crate::model::databag::Entries;
use crate::model::pem::{blocks, fingerprint, tidy};

/// Maximum displayed length of a provider's error message.
const REASON_CHARS_MAX: usize = 200;

/// Error codes for transient failures of the provider, such as a sealed Vault.
const SERVER_ERRORS: std::ops::Range<u32> = 200..300;

/// Number of hex digits that tell one renewal from another.
const RENEWAL_DIGITS: usize = 12;

/// Name of the endpoint in metadata.yaml.
pub const ENDPOINT: &str = "certificates";

/// The endpoint whose provider replaces the members' issuer on the client port.
pub const CLIENT_ENDPOINT: &str = "client-certificates";

/// The related certificate provider, as read by this hook.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Provider {
    /// The relation ID.
    pub relation: RelationId,
    /// The remote application.
    pub app: String,
    /// The provider's application databag, which holds version 1 responses.
    pub app_bag: BTreeMap<String, String>,
    /// The provider's unit databags, which hold version 0 responses.
    pub unit_bags: Vec<BTreeMap<String, String>>,
    /// This unit's databag.
    pub own: BTreeMap<String, String>,
}

/// A certificate issued for this unit and not yet verified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Offer {
    /// The certificate, PEM.
    pub certificate: String,
    /// Intermediate certificates, PEM, without the root CA.
    pub intermediates: Vec<String>,
    /// The root CA certificate, PEM.
    pub authority: String,
    /// The private key, if the provider generated it. Otherwise the CSR's key applies.
    pub key: Option<RedactedString>,
}

/// Why there is no certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    /// The provider's error message, or what is wrong with its response.
    pub why: String,
    /// True if the provider reports the error as transient.
    pub is_transient: bool,
}

/// The provider's response to each request, by purpose. Pending requests are absent.
pub type Responses = BTreeMap<String, Result<Offer, Refusal>>;

/// The entries that this unit publishes to a provider: CSRs for version 1 and names for version 0.
pub fn requests(
    unit: &UnitName,
    credentials: &BTreeMap<String, Credential>,
    names: &BTreeMap<String, SubjectNames>,
) -> Entries {
    let requested = credentials.values().filter_map(Credential::to_provider);
    let signing: Vec<Value> = requested
        .map(|request| json!({"certificate_signing_request": request.text, "ca": false}))
        .collect();
    let mut entries = Entries::from([
        ("certificate_signing_requests", some(!signing.is_empty(), &json!(signing))),
        ("unit_name", underscored(unit)),
    ]);
    let member = names.get(MEMBER);
    let of_member = |text: &dyn Fn(&SubjectNames) -> String| member.map(text).unwrap_or_default();
    entries.insert("common_name", of_member(&|names| names.common_name.clone()));
    let sans = |purpose: &str, names: &SubjectNames| -> Vec<String> {
        names.sans.iter().cloned().chain(renewal_san(credentials, purpose)).collect()
    };
    entries.insert("sans", of_member(&|names| json!(sans(MEMBER, names)).to_string()));
    entries.insert("certificate_name", of_member(&|_| underscored(unit)));
    let (mut first, mut renewed) = (BTreeMap::new(), BTreeMap::new());
    for (purpose, names) in names.iter().filter(|(purpose, _)| *purpose != MEMBER) {
        let is_renewal = renewal_san(credentials, purpose).is_some();
        let requests = if is_renewal { &mut renewed } else { &mut first };
        requests.insert(&names.common_name, json!({"sans": sans(purpose, names)}));
    }
    // The provider remembers one request for each common name, and two relations of one application have the same.
    first.retain(|name, _| !renewed.contains_key(name));
    entries.insert("client_cert_requests", some(!first.is_empty(), &json!(first)));
    entries.insert("cert_requests", some(!renewed.is_empty(), &json!(renewed)));
    entries
}

/// The SAN that makes a provider of version 0 sign again; `None` unless the request for `purpose` is a renewal. No host has
/// a name in the domain `invalid` (RFC 6761).
fn renewal_san(credentials: &BTreeMap<String, Credential>, purpose: &str) -> Option<String> {
    let request = credentials.get(purpose)?.to_provider()?;
    request.replaces.as_ref()?;
    Some(format!("renewal-{}.invalid", &fingerprint(&request.text)[..RENEWAL_DIGITS]))
}

fn some(is_some: bool, value: &Value) -> String {
    if is_some { value.to_string() } else { String::new() }
}

fn underscored(unit: &UnitName) -> String {
    unit.to_string().replace('/', "_")
}

impl Provider {
    /// The provider's responses to this unit. Version 1 takes precedence over version 0.
    pub fn answers(
        &self,
        unit: &UnitName,
        credentials: &BTreeMap<String, Credential>,
        names: &BTreeMap<String, SubjectNames>,
    ) -> Responses {
        if self.app_bag.contains_key("certificates") || self.app_bag.contains_key("request_errors")
        {
            return version_1_responses(&self.entries("certificates"), &self.errors(), credentials);
        }
        let units =
            self.unit_bags.iter().map(|bag| version_0_responses(bag, unit, credentials, names));
        units.into_iter().find(|answers| !answers.is_empty()).unwrap_or_default()
    }

    /// The provider counts as responding once it has issued a certificate to any unit.
    pub fn provider_state(&self) -> ProviderState {
        let has_signed = !self.entries::<SignedEntry>("certificates").is_empty();
        let has_made =
            |bag: &BTreeMap<String, String>| bag.keys().any(|key| key.ends_with(".server.cert"));
        if has_signed || self.unit_bags.iter().any(has_made) {
            ProviderState::Issuing
        } else {
            ProviderState::Silent
        }
    }

    /// Parses a list in the provider's application databag, skipping malformed entries.
    fn entries<T: DeserializeOwned>(&self, key: &str) -> Vec<T> {
        let text = self.app_bag.get(key).map(String::as_str).unwrap_or_default();
        let entries: Vec<Value> = serde_json::from_str(text).unwrap_or_default();
        entries.into_iter().filter_map(|entry| serde_json::from_value(entry).ok()).collect()
    }

    fn errors(&self) -> Vec<RefusedEntry> {
        self.entries("request_errors")
    }
}

/// A signed certificate in a version 1 response.
#[derive(Debug, Clone, Deserialize)]
struct SignedEntry {
    certificate_signing_request: String,
    certificate: String,
    ca: String,
    #[serde(default)]
    chain: Option<Vec<String>>,
    #[serde(default)]
    revoked: Option<bool>,
}

/// A CSR that a version 1 provider refused to sign.
#[derive(Debug, Clone, Deserialize)]
struct RefusedEntry {
    certificate_signing_request: String,
    error: Reason,
}

/// The provider's error code and message.
#[derive(Debug, Clone, Deserialize)]
struct Reason {
    #[serde(default)]
    code: u32,
    #[serde(default)]
    message: String,
    #[serde(default)]
    reason: Option<String>,
}

impl Reason {
    fn refusal(&self) -> Refusal {
        let reason = self.reason.as_deref().filter(|reason| !reason.is_empty());
        let why = match reason {
            Some(reason) => format!("{} ({reason})", self.message),
            None => self.message.clone(),
        };
        // The text goes into a one-line status.
        let why: String = why.split_whitespace().collect::<Vec<_>>().join(" ");
        let why = if why.is_empty() { format!("error {}", self.code) } else { why };
        let why = why.chars().take(REASON_CHARS_MAX).collect();
        Refusal { why, is_transient: SERVER_ERRORS.contains(&self.code) }
    }
}

fn version_1_responses(
    signed: &[SignedEntry],
    unsigned: &[RefusedEntry],
    credentials: &BTreeMap<String, Credential>,
) -> Responses {
    let answer = |credential: &Credential| {
        let request = tidy(&credential.to_provider()?.text);
        let is_ours = |text: &str| tidy(text) == request;
        let mut valid = signed.iter().filter(|one| one.revoked != Some(true));
        let Some(one) = valid.rfind(|one| is_ours(&one.certificate_signing_request)) else {
            let one = unsigned.iter().rfind(|one| is_ours(&one.certificate_signing_request))?;
            return Some(Err(one.error.refusal()));
        };
        let chain = one.chain.clone().unwrap_or_default().join("\n");
        Some(offer(&one.certificate, &one.ca, &chain, None))
    };
    credentials
        .iter()
        .filter_map(|(purpose, credential)| Some((purpose.clone(), answer(credential)?)))
        .collect()
}

/// Parses version 0. The member's certificate has its own databag keys, and client certificates are in maps by common
/// name. A provider without those maps has one shared client certificate.
fn version_0_responses(
    bag: &BTreeMap<String, String>,
    unit: &UnitName,
    credentials: &BTreeMap<String, Credential>,
    names: &BTreeMap<String, SubjectNames>,
) -> Responses {
    let unit = underscored(unit);
    let text = |key: &str| bag.get(key).map(String::as_str).filter(|text| !text.is_empty());
    let (ca, chain) = (text("ca").unwrap_or_default(), text("chain").unwrap_or_default());
    let made = |certificate: &str, key: &str| {
        offer(certificate, ca, chain, Some(RedactedString(key.to_owned())))
    };
    let pair = |prefix: &str| {
        Some(made(text(&format!("{prefix}.cert"))?, text(&format!("{prefix}.key"))?))
    };
    let map = |key: &str| -> BTreeMap<String, Value> {
        let text = text(&format!("{unit}.{key}")).unwrap_or_default();
        serde_json::from_str(text).unwrap_or_default()
    };
    let (first, renewed) = (map("processed_client_requests"), map("processed_requests"));
    let client = |name: &String| {
        if first.is_empty() && renewed.is_empty() {
            return pair("client");
        }
        let mut of_name = names.iter().filter(|(_, names)| names.common_name == *name);
        let is_renewal = of_name.any(|(purpose, _)| renewal_san(credentials, purpose).is_some());
        let found = if is_renewal { renewed.get(name) } else { first.get(name) }?;
        Some(made(found.get("cert")?.as_str()?, found.get("key")?.as_str()?))
    };
    let found = |purpose: &str, names: &SubjectNames| match purpose {
        MEMBER => pair(&format!("{unit}.server")),
        _ => client(&names.common_name),
    };
    names
        .iter()
        .filter_map(|(purpose, names)| Some((purpose.clone(), found(purpose, names)?)))
        .collect()
}

/// Builds an offer. The certificate is the first PEM block, and `ca` is its signer. If the signer is an intermediate
/// CA, the chain continues to the root that clients trust, and servers must send the intermediates.
fn offer(
    certificate: &str,
    ca: &str,
    chain: &str,
    key: Option<RedactedString>,
) -> Result<Offer, Refusal> {
    let read = |what: &str, text: &str| {
        blocks(text).map_err(|why| unusable(format!("{what} in its response: {why}")))
    };
    let mut own = read("the certificate", certificate)?.into_iter();
    let leaf = own.next().ok_or_else(|| unusable("its response has no certificate".to_owned()))?;
    let signer = read("the CA certificate", ca)?;
    if signer.is_empty() {
        return Err(unusable("its response has no CA certificate".to_owned()));
    }
    let mut path = Vec::new();
    let mut seen = vec![fingerprint(&leaf)];
    for block in own.chain(read("the chain", chain)?).chain(signer) {
        let name = fingerprint(&block);
        if !seen.contains(&name) {
            seen.push(name);
            path.push(block);
        }
    }
    // A self-signed certificate is its own CA.
    let authority = path.pop().unwrap_or_else(|| leaf.clone());
    Ok(Offer { certificate: leaf, intermediates: path, authority, key })
}

fn unusable(why: String) -> Refusal {
    Refusal { why, is_transient: false }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::credentials::{Issuer, KeyKind, Request};

    fn pem(text: &str) -> String {
        ::tls::pem::encode("CERTIFICATE", text.as_bytes())
    }

    fn names() -> BTreeMap<String, SubjectNames> {
        let name = |purpose: &str, name: &str, sans: &[&str]| {
            let sans = sans.iter().map(|san| (*san).to_owned()).collect();
            (purpose.to_owned(), SubjectNames { common_name: name.to_owned(), sans })
        };
        [name(MEMBER, "etcd.member", &["10.0.0.1"]), name("relation-3", "app", &[])].into()
    }

    fn credentials() -> BTreeMap<String, Credential> {
        let request = |(purpose, names): (String, SubjectNames)| {
            let text = format!("csr of {purpose}\n");
            let key = RedactedString("key".to_owned());
            let (issuer, kind) = (Issuer::Provider, KeyKind::Rsa);
            let request = Request { issuer, names, key, text, kind, replaces: None };
            (purpose, Credential { request: Some(request), ..Credential::default() })
        };
        names().into_iter().map(request).collect()
    }

    fn provider(app: &[(&str, String)], unit: &[(&str, String)]) -> Provider {
        let bag = |pairs: &[(&str, String)]| {
            pairs.iter().map(|(key, text)| ((*key).to_owned(), text.clone())).collect()
        };
        Provider {
            relation: "certificates:4".parse().unwrap(),
            app: "ca".to_owned(),
            app_bag: bag(app),
            unit_bags: vec![BTreeMap::new(), bag(unit)],
            own: BTreeMap::new(),
        }
    }

    fn answers(provider: &Provider) -> Responses {
        provider.answers(&"etcd/1".parse().unwrap(), &credentials(), &names())
    }

    fn offers(provider: &Provider) -> BTreeMap<String, Offer> {
        let usable = |(purpose, answer): (String, Result<Offer, Refusal>)| {
            (purpose, answer.expect("the offer is usable"))
        };
        answers(provider).into_iter().map(usable).collect()
    }

    fn signed(request: &str, certificate: &str, ca: &str, chain: &[&str]) -> Value {
        let chain: Vec<String> = chain.iter().map(|text| pem(text)).collect();
        json!({
            "certificate_signing_request": request,
            "certificate": pem(certificate),
            "ca": pem(ca),
            "chain": chain,
        })
    }

    #[test]
    fn requests_are_published_for_both_interface_versions() {
        let entries = requests(&"etcd/1".parse().unwrap(), &credentials(), &names());
        let list: Value = serde_json::from_str(&entries["certificate_signing_requests"]).unwrap();
        let first = json!({"certificate_signing_request": "csr of member\n", "ca": false});
        assert_eq!((list.as_array().unwrap().len(), &list[0]), (2, &first));
        assert_eq!(entries["unit_name"], "etcd_1");
        assert_eq!(entries["common_name"], "etcd.member");
        assert_eq!(entries["sans"], r#"["10.0.0.1"]"#);
        assert_eq!(entries["client_cert_requests"], r#"{"app":{"sans":[]}}"#);
    }

    #[test]
    fn version_1_is_matched_by_the_requests_text() {
        let entries = json!([
            {"certificate": "without a request"},
            signed("csr of somebody else", "X", "CA", &[]),
            signed("csr of member", "MEMBER", "CA", &["MEMBER", "BETWEEN", "CA"]),
        ]);
        let provider = provider(&[("certificates", entries.to_string())], &[]);
        let found = offers(&provider);
        assert_eq!(found.keys().collect::<Vec<_>>(), [MEMBER]);
        assert_eq!(found[MEMBER].certificate, pem("MEMBER"));
        assert_eq!(found[MEMBER].intermediates, [pem("BETWEEN")]);
        assert_eq!((&found[MEMBER].authority, &found[MEMBER].key), (&pem("CA"), &None));
        assert_eq!(provider.provider_state(), ProviderState::Issuing);
    }

    /// Vault's charm publishes the intermediate CA as `ca`, and the root only in `chain`.
    #[test]
    fn servers_send_all_intermediates_and_clients_trust_the_root() {
        for chain in [&["BETWEEN", "ROOT"][..], &["MEMBER", "BETWEEN", "ROOT"]] {
            let entries = json!([signed("csr of member", "MEMBER", "BETWEEN", chain)]);
            let found = offers(&provider(&[("certificates", entries.to_string())], &[]));
            assert_eq!(found[MEMBER].intermediates, [pem("BETWEEN")], "{chain:?}");
            assert_eq!(found[MEMBER].authority, pem("ROOT"), "{chain:?}");
        }
    }

    #[test]
    fn provider_refusal_carries_its_reason() {
        let error = |purpose: &str, error: Value| json!({"certificate_signing_request": format!("csr of {purpose}"), "error": error});
        let errors = json!([
            error(
                "member",
                json!({
                    "code": 101, "name": "ip_not_allowed", "message": "IP addresses are not allowed",
                    "reason": "ip in\nsan", "provider": null,
                })
            ),
            error("relation-3", json!({"code": 201, "name": "x", "message": "Vault is sealed"})),
            error("somebody else", json!({"code": 102, "name": "x", "message": "no"})),
            "nonsense",
        ]);
        let bag = [("certificates", "[]".to_owned()), ("request_errors", errors.to_string())];
        let provider = provider(&bag, &[]);
        let answers = answers(&provider);
        let refusal = |purpose: &str| answers[purpose].clone().unwrap_err();
        assert_eq!(refusal(MEMBER).why, "IP addresses are not allowed (ip in san)");
        assert!(!refusal(MEMBER).is_transient && refusal("relation-3").is_transient);
        assert_eq!(answers.len(), 2);
        assert_eq!(
            provider.provider_state(),
            ProviderState::Silent,
            "the provider has issued nothing"
        );
    }

    #[test]
    fn damaged_response_is_rejected_with_the_reason() {
        let mut entry = signed("csr of member", "MEMBER", "CA", &["BETWEEN", "CA"]);
        let cut = entry["chain"][0].as_str().unwrap().replace("-----END", "");
        entry["chain"][0] = cut.into();
        let provider = provider(&[("certificates", json!([entry]).to_string())], &[]);
        let refusal = answers(&provider)[MEMBER].clone().unwrap_err();
        assert!(
            refusal.why.contains("the chain in its response: line 1: damaged PEM"),
            "{refusal:?}"
        );
    }

    #[test]
    fn revoked_certificate_is_ignored() {
        let entries = json!([{
            "certificate_signing_request": "csr of member", "certificate": pem("M"),
            "ca": pem("CA"), "chain": null, "revoked": true,
        }]);
        let provider = provider(&[("certificates", entries.to_string())], &[]);
        assert!(offers(&provider).is_empty());
        assert_eq!(provider.provider_state(), ProviderState::Issuing);
    }

    #[test]
    fn version_0_response_includes_private_keys() {
        let clients = json!({"app": {"cert": pem("CLIENT"), "key": "client key"}});
        let bag = [
            ("ca", pem("CA")),
            ("etcd_1.server.cert", pem("MEMBER")),
            ("etcd_1.server.key", "member key".to_owned()),
            ("etcd_11.server.cert", pem("OTHER")),
            ("client.cert", pem("GLOBAL")),
            ("client.key", "global key".to_owned()),
        ];
        let found = offers(&provider(&[], &bag));
        assert_eq!(found[MEMBER].certificate, pem("MEMBER"));
        assert_eq!(found[MEMBER].key, Some(RedactedString("member key".to_owned())));
        assert_eq!(found["relation-3"].certificate, pem("GLOBAL"), "the shared client certificate");

        let with_clients =
            [&bag[..], &[("etcd_1.processed_client_requests", clients.to_string())]].concat();
        let found = offers(&provider(&[], &with_clients));
        assert_eq!(found["relation-3"].certificate, pem("CLIENT"));
    }

    #[test]
    fn version_1_takes_precedence_over_version_0() {
        let bag = [
            ("ca", pem("CA")),
            ("etcd_1.server.cert", pem("MEMBER")),
            ("etcd_1.server.key", "key".to_owned()),
        ];
        assert!(offers(&provider(&[("certificates", "[]".to_owned())], &bag)).is_empty());
    }

    #[test]
    fn malformed_response_is_ignored() {
        for text in ["", "null", "{}", "[1, \"x\", {}]", "not json"] {
            let provider = provider(&[("certificates", text.to_owned())], &[]);
            assert!(offers(&provider).is_empty(), "{text}");
            assert_eq!(provider.provider_state(), ProviderState::Silent, "{text}");
        }
    }
}
