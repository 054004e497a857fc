//! Less common certificates that etcd accepts: X.509 version 1, the CA flag on a leaf, P-521 and SHA-512.

use tls::make::{Usage, verify_chain};
use tls::{Client, HandshakeError, Policy, Version};

use crate::site::{Site, authority, joined, now, refusal};

/// An X.509 version 1 certificate, which `openssl x509 -req` creates when given no extensions.
const VERSION_1: &str = "by-p521-version1";
/// A certificate with the CA flag.
const CA_FLAGGED: &str = "by-p521-authority";

fn made(name: &str) -> String {
    let folder = format!("{}/tests/tls/made_by_openssl", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(format!("{folder}/{name}")).unwrap()
}

/// A site that trusts the fixtures' P-521 CA and uses the fixture `name` as its client certificate.
fn site(name: &str) -> Site {
    let site = Site::new();
    site.write("ca.pem", site.authority.cert_pem().to_owned() + &made("authority-p521.pem"));
    site.write("client.pem", made(&format!("{name}.pem")));
    site.write("client.key", made(&format!("{name}.key")));
    site
}

#[tokio::test]
async fn version_1_and_ca_certificates_are_accepted_from_clients() {
    for name in [VERSION_1, CA_FLAGGED] {
        let site = site(name);
        for max in [Version::Tls12, Version::Tls13] {
            let policy = Policy { max: Some(max), ..Policy::default() };
            let client = Client::open(site.client_files(), policy).unwrap();
            let peer = joined(&site.server(), &client).await.0.peer.unwrap();
            assert_eq!(peer.common_name.as_deref(), Some(name));
        }
    }
}

#[tokio::test]
async fn version_1_and_ca_client_certificates_are_fully_verified() {
    for name in [VERSION_1, CA_FLAGGED] {
        let site = site(name);
        site.write("ca.pem", authority("authority").cert_pem());
        let files = tls::ClientFiles { ca: None, skip_verify: true, ..site.client_files() };
        let client = Client::open(files, Policy::default()).unwrap();
        let why = refusal(&site.server(), &client).await;
        assert!(why.starts_with("certificate refused: "), "another of that name: {why}");

        site.write("ca.pem", made("authority-p521.pem"));
        joined(&site.server(), &client).await;
        let other = changed(&made(&format!("{name}.pem")), name, &name.replace("p521", "p522"));
        site.write("client.pem", other);
        client.reload().unwrap();
        let why = refusal(&site.server(), &client).await;
        assert!(why.starts_with("certificate refused: "), "another name than was signed: {why}");
    }
}

/// Tampers with a certificate by replacing `from` with `to`, which has the same length.
fn changed(pem: &str, from: &str, to: &str) -> Vec<u8> {
    let mut der = tls::pem::blocks(pem.as_bytes()).unwrap().remove(0).der;
    let at = der.windows(from.len()).position(|part| part == from.as_bytes()).unwrap();
    der[at..at + to.len()].copy_from_slice(to.as_bytes());
    der
}

#[tokio::test]
async fn only_a_ca_certificate_can_issue_others() {
    for (name, is_let_in) in [(VERSION_1, false), (CA_FLAGGED, true)] {
        let site = site(name);
        let mut above = rcgen::CertificateParams::default();
        above.distinguished_name = rcgen::DistinguishedName::new();
        above.distinguished_name.push(rcgen::DnType::CommonName, name);
        let above_key = rcgen::KeyPair::from_pem(&made(&format!("{name}.key"))).unwrap();
        let (leaf, key) =
            (rcgen::CertificateParams::default(), rcgen::KeyPair::generate().unwrap());
        let leaf = leaf.signed_by(&key, &rcgen::Issuer::new(above, above_key)).unwrap();
        site.write("client.pem", leaf.pem() + &made(&format!("{name}.pem")));
        site.write("client.key", key.serialize_pem());
        if is_let_in {
            drop(joined(&site.server(), &site.client()).await)
        } else {
            let why = refusal(&site.server(), &site.client()).await;
            assert!(why.starts_with("certificate refused: "), "{why}");
        }
    }
}

/// Each of the three leaves is signed with a different hash.
#[test]
fn p521_ca_signatures_verify_with_every_hash() {
    for name in [VERSION_1, CA_FLAGGED, "by-p521-p521"] {
        let leaf = made(&format!("{name}.pem"));
        verify_chain(&leaf, &made("authority-p521.pem"), Usage::Client, now()).unwrap();
        verify_chain(&leaf, &made("p521.pem"), Usage::Client, now()).unwrap_err();
    }
}

/// Common Easy-RSA guides create such CAs with `set_var EASYRSA_DIGEST "sha512"`.
#[test]
fn sha512_signatures_verify_on_smaller_curves() {
    for name in ["p256", "p384"] {
        let (leaf, authority) =
            (made(&format!("by-{name}-sha512.pem")), made(&format!("{name}.pem")));
        verify_chain(&leaf, &authority, Usage::Client, now()).unwrap();
        verify_chain(&leaf, &made("authority-p521.pem"), Usage::Client, now()).unwrap_err();
    }
}

#[tokio::test]
async fn rejection_includes_the_certificate_subject() {
    let site = Site::new();
    site.write("ca.pem", authority("other").cert_pem());
    let files = tls::ClientFiles { ca: None, skip_verify: true, ..site.client_files() };
    let client = Client::open(files, Policy::default()).unwrap();
    let why = crate::site::shake(&site.server(), &client).await.0.unwrap_err();
    let HandshakeError::Certificate { subject, .. } = why else { panic!("{why}") };
    assert_eq!(subject.as_deref(), Some("CN=client"));
}
