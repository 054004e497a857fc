//! Creating and parsing keys, CSRs, certificates and CAs.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use tls::make::{
    Authority, CLOCK_SKEW_S, Request, Usage, Validity, auto, inspect, matches, new_key, requested,
    signing_request, verify_chain,
};
use tls::{Client, ClientAuth, ClientFiles, Policy, Server, ServerFiles};

use crate::site::{Site, authority, now, pair, shake_as};

/// An arbitrary time: this code never reads a clock.
const NOW: i64 = 1_000_000_000;
const YEAR_S: i64 = 365 * 24 * 3600;

fn request(name: &str, sans: &[&str]) -> Request {
    Request {
        common_name: name.to_owned(),
        sans: sans.iter().map(|&san| san.to_owned()).collect(),
        usage: Usage::Both,
        validity: Validity::years(NOW, 1),
    }
}

#[test]
fn issued_certificate_has_the_requested_fields() {
    let authority = Authority::new("house", Validity::years(NOW, 10)).unwrap();
    let pair = authority.issue(&request("etcd-0", &["etcd-0.local", "10.0.0.1", "::1"])).unwrap();
    let read = inspect(&pair.cert_pem).unwrap();
    assert_eq!(read.common_name.as_deref(), Some("etcd-0"));
    assert_eq!(read.sans, ["etcd-0.local", "10.0.0.1", "::1"]);
    assert_eq!((read.not_before, read.not_after), (NOW - CLOCK_SKEW_S, NOW + YEAR_S));
    assert_eq!(read.issuer, "CN=house");
    assert!(!read.is_ca);
    assert!(inspect(authority.cert_pem()).unwrap().is_ca);
    assert_eq!(read.public_key_sha256.len(), 64);
    assert!(matches(&pair.cert_pem, &pair.key_pem));
    assert!(!matches(&pair.cert_pem, authority.key_pem()));
    assert!(!matches("", &pair.key_pem));
    assert!(!format!("{pair:?} {authority:?}").contains("PRIVATE"), "a key is never shown");
}

#[test]
fn ca_can_be_reloaded_from_its_files() {
    let first = Authority::new("house", Validity::years(NOW, 10)).unwrap();
    let again = Authority::from_pem(first.cert_pem(), first.key_pem()).unwrap();
    let pair = again.issue(&request("a", &["a"])).unwrap();
    verify_chain(&pair.cert_pem, first.cert_pem(), Usage::Both, NOW).unwrap();
    let other = Authority::new("house", Validity::years(NOW, 10)).unwrap();
    let why = Authority::from_pem(first.cert_pem(), other.key_pem()).unwrap_err().to_string();
    assert!(why.contains("does not match"), "{why}");
    let why = Authority::from_pem(&pair.cert_pem, &pair.key_pem).unwrap_err().to_string();
    assert!(why.contains("not a CA certificate"), "{why}");
}

#[test]
fn chain_verifies_only_for_its_validity_usage_and_ca() {
    let house = Authority::new("house", Validity::years(NOW, 10)).unwrap();
    // A CA with the same name but a different key must not verify.
    let forger = Authority::new("house", Validity::years(NOW, 10)).unwrap();
    let mut asked = request("a", &["a"]);
    asked.usage = Usage::Client;
    let cert = house.issue(&asked).unwrap().cert_pem;
    let both = format!("{}{}", forger.cert_pem(), house.cert_pem());
    verify_chain(&cert, house.cert_pem(), Usage::Client, NOW).unwrap();
    verify_chain(&cert, &both, Usage::Client, NOW).unwrap();
    let refused =
        |bundle: &str, usage, now| verify_chain(&cert, bundle, usage, now).unwrap_err().to_string();
    for usage in [Usage::Server, Usage::Both] {
        assert!(refused(house.cert_pem(), usage, NOW).contains("not valid for servers"));
    }
    assert!(refused(house.cert_pem(), Usage::Client, NOW + 2 * YEAR_S).contains("expired"));
    assert!(refused(house.cert_pem(), Usage::Client, NOW - 3600).contains("not valid yet"));
    let why = refused(forger.cert_pem(), Usage::Client, NOW);
    assert!(why.starts_with("the certificate does not verify: "), "{why}");
    assert!(refused("", Usage::Client, NOW).starts_with("CA bundle: "));
}

#[test]
fn a_request_is_signed_for_its_names_and_nothing_more() {
    let house = Authority::new("house", Validity::years(NOW, 10)).unwrap();
    let key = new_key().unwrap();
    let sans = vec!["etcd-1.local".to_owned(), "10.0.0.2".to_owned()];
    let asked = signing_request(&key, "etcd-1", &sans).unwrap();
    let read = requested(&asked).unwrap();
    assert_eq!((read.common_name.as_str(), &read.sans), ("etcd-1", &sans));
    let cert = house.sign(&asked, Usage::Server, Validity::days(NOW, 30)).unwrap();
    let read = inspect(&cert).unwrap();
    assert_eq!((read.common_name.as_deref(), &read.sans), (Some("etcd-1"), &sans));
    assert!(matches(&cert, &key));
    verify_chain(&cert, house.cert_pem(), Usage::Server, NOW).unwrap();
    verify_chain(&cert, house.cert_pem(), Usage::Client, NOW).unwrap_err();
    let renewed = house.sign(&asked, Usage::Server, Validity::days(NOW, 30)).unwrap();
    assert_ne!(inspect(&renewed).unwrap().serial, read.serial, "one key, two certificates");
    requested("nonsense").unwrap_err();
}

#[test]
fn csr_cannot_obtain_a_ca_certificate() {
    let house = Authority::new("house", Validity::years(NOW, 10)).unwrap();
    let key = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::new(["a".to_owned()]).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    params.key_usages = vec![rcgen::KeyUsagePurpose::KeyCertSign];
    let asked = params.serialize_request(&key).unwrap().pem().unwrap();
    let cert = house.sign(&asked, Usage::Server, Validity::days(NOW, 1)).unwrap();
    assert!(!inspect(&cert).unwrap().is_ca);
    verify_chain(&cert, house.cert_pem(), Usage::Server, NOW).unwrap();
}

#[test]
fn tampered_csr_is_not_signed() {
    let house = Authority::new("house", Validity::years(NOW, 10)).unwrap();
    let asked = signing_request(&new_key().unwrap(), "etcd-1", &[]).unwrap();
    // Pick a character in the last full line, which is part of the signature.
    let at = asked.rfind("\n-----END").unwrap() - 20;
    let other = if asked.as_bytes()[at] == b'A' { "B" } else { "A" };
    let changed = format!("{}{other}{}", &asked[..at], &asked[at + 1..]);
    house.sign(&asked, Usage::Server, Validity::days(NOW, 1)).unwrap();
    let why = house.sign(&changed, Usage::Server, Validity::days(NOW, 1)).unwrap_err().to_string();
    assert!(why.starts_with("the signing request cannot be used"), "{why}");
}

#[test]
fn invalid_names_and_times_are_rejected() {
    let house = Authority::new("house", Validity::years(NOW, 10)).unwrap();
    let why = |asked: &Request| house.issue(asked).unwrap_err().to_string();
    for san in ["not a host", "", "a_b c", "https://a", "*.", "a.*.b", "ä.example"] {
        assert!(
            why(&request("a", &[san])).contains("neither an IP address nor a DNS name"),
            "{san}"
        );
    }
    assert!(why(&request(&"a".repeat(65), &[])).contains("longer than 64"));
    let mut backwards = request("a", &[]);
    backwards.validity = Validity { not_before: NOW, not_after: NOW };
    assert!(why(&backwards).contains("before it becomes valid"));
    let mut far = request("a", &[]);
    far.validity = Validity { not_before: NOW, not_after: i64::MAX };
    assert!(why(&far).contains("out of range"));
    Authority::new("", Validity::years(NOW, 1)).unwrap_err();
}

#[tokio::test]
async fn auto_tls_pair_is_reused_and_regenerated_when_unusable() {
    let site = Site::new();
    let folder = site.path("fixtures/client");
    let hosts = vec!["127.0.0.1".to_owned(), "[::1]".to_owned(), "here.example".to_owned()];
    let make = |hosts: &[String], now| {
        auto(&folder, hosts, Usage::Server, Validity::years(now, 1), now).unwrap()
    };
    let first = make(&hosts, now());
    assert!(first.is_new);
    assert_eq!(fs::metadata(&first.key).unwrap().permissions().mode() & 0o777, 0o600);
    let pem = fs::read_to_string(&first.cert).unwrap();
    assert_eq!(inspect(&pem).unwrap().sans, ["here.example", "127.0.0.1", "::1"]);
    assert!(!make(&hosts, now()).is_new);
    assert!(!make(&hosts[..1], now()).is_new, "fewer hosts are covered");
    assert_eq!(fs::read_to_string(&first.cert).unwrap(), pem);

    let files = ServerFiles {
        cert: first.cert.clone(),
        key: first.key.clone(),
        client_ca: None,
        crl: None,
        client_auth: ClientAuth::None,
    };
    let server = Server::open(files, Policy::default()).unwrap();
    let files = ClientFiles { ca: Some(first.cert.clone()), ..ClientFiles::default() };
    let client = Client::open(files, Policy::default()).unwrap();
    let (accepted, connected) = shake_as(&server, &client, "127.0.0.1").await;
    accepted.unwrap();
    connected.unwrap();

    assert!(make(&hosts, now() + 2 * YEAR_S).is_new, "it had expired");
    let more = [hosts, vec!["more.example".to_owned()]].concat();
    assert!(make(&more, now() + 2 * YEAR_S).is_new, "a host was missing");
    fs::write(&first.key, new_key().unwrap()).unwrap();
    assert!(make(&more, now() + 2 * YEAR_S).is_new, "the key was another's");
    fs::write(&first.cert, "half").unwrap();
    assert!(make(&more, now() + 2 * YEAR_S).is_new, "the certificate was damaged");
}

#[test]
fn writing_a_pair_replaces_files_and_leaves_no_temporaries() {
    let site = Site::new();
    fs::write(site.path("server.key.new"), "a leftover that all can read").unwrap();
    let next = pair(&authority("other"), "server", Usage::Server);
    let (cert, key) = site.install("server", &next);
    assert_eq!(fs::read_to_string(cert).unwrap(), next.cert_pem);
    assert_eq!(fs::read_to_string(&key).unwrap(), next.key_pem);
    assert_eq!(fs::metadata(&key).unwrap().permissions().mode() & 0o777, 0o600);
    let names = fs::read_dir(site.directory()).unwrap();
    let is_left = |entry: fs::DirEntry| entry.file_name().to_string_lossy().ends_with(".new");
    assert!(!names.into_iter().any(|entry| is_left(entry.unwrap())));
    let why = next.write(&site.path("none/a.pem"), &site.path("none/a.key")).unwrap_err();
    assert!(why.to_string().contains("none/a.key"), "{why}");
}

#[test]
fn openssl_keys_match_their_certificates() {
    let read = |name: &str| {
        let path = format!("{}/tests/tls/made_by_openssl/{name}", env!("CARGO_MANIFEST_DIR"));
        fs::read_to_string(path).unwrap()
    };
    for (cert, key) in [
        ("rsa.pem", "rsa-pkcs1.key"),
        ("rsa.pem", "rsa-pkcs8.key"),
        ("p256.pem", "p256-sec1.key"),
        ("p384.pem", "p384-pkcs8.key"),
        ("p521.pem", "p521.key"),
        ("ed25519.pem", "ed25519-pkcs8.key"),
    ] {
        assert!(matches(&read(cert), &read(key)), "{key}");
    }
    assert!(!matches(&read("rsa.pem"), &read("p256-sec1.key")));
    assert_eq!(inspect(&read("p521.pem")).unwrap().common_name.as_deref(), Some("p521"));
}
