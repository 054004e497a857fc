//! Handshakes that must fail, and the error that each side gets.

use std::time::Duration;

use tls::make::{Usage, Validity};
use tls::{Alpn, Client, ClientFiles, HandshakeError, Policy, Server, ServerFiles, Version};
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::time::Instant;

use crate::site::{Site, authority, joined, now, pair, pair_valid, refusal, shake, shake_as};

#[tokio::test]
async fn a_client_without_certificate_is_refused() {
    let site = Site::new();
    let files = ClientFiles { cert_and_key: None, ..site.client_files() };
    let client = Client::open(files, Policy::default()).unwrap();
    assert_eq!(
        refusal(&site.server(), &client).await,
        "certificate refused: no certificate was presented"
    );
}

#[tokio::test]
async fn client_of_another_ca_is_rejected_with_an_alert() {
    let site = Site::new();
    site.install("client", &pair(&authority("other"), "client", Usage::Client));
    let (accepted, connected) = shake(&site.server(), &site.client()).await;
    let why = accepted.unwrap_err();
    assert_eq!(
        why.to_string(),
        "certificate refused: the certificate is not signed by a trusted CA"
    );
    // With TLS 1.3 the client finishes before the server verifies it, so the client sees the alert on its first read.
    let told = connected.unwrap().read_u8().await.unwrap_err().to_string();
    assert!(told.contains("UnknownCA"), "{told}");
}

#[tokio::test]
async fn tls12_client_learns_of_rejection_during_the_handshake() {
    let site = Site::new();
    site.install("client", &pair(&authority("other"), "client", Usage::Client));
    let policy = Policy { max: Some(Version::Tls12), ..Policy::default() };
    let client = Client::open(site.client_files(), policy).unwrap();
    let why = shake(&site.server(), &client).await.1.unwrap_err();
    let expected = "the peer does not trust the CA of our certificate".to_owned();
    assert_eq!(why, HandshakeError::Refused(expected));
}

#[tokio::test]
async fn expired_and_not_yet_valid_certificates_are_rejected() {
    let site = Site::new();
    let past = Validity { not_before: now() - 2000, not_after: now() - 10 };
    site.install("client", &pair_valid(&site.authority, "client", Usage::Client, past));
    let why = refusal(&site.server(), &site.client()).await;
    assert!(why.contains("expired"), "{why}");
    let future = Validity { not_before: now() + 1000, not_after: now() + 2000 };
    site.install("client", &pair_valid(&site.authority, "client", Usage::Client, future));
    let why = refusal(&site.server(), &site.client()).await;
    assert!(why.contains("not valid yet"), "{why}");
}

/// rustls ignores the validity period of a CA. Go checks it, and so do we.
#[tokio::test]
async fn certificates_of_an_expired_ca_are_rejected() {
    let site = Site::new();
    let past = Validity { not_before: now() - 2000, not_after: now() - 10 };
    let old = tls::make::Authority::new("old", past).unwrap();
    site.write("ca.pem", format!("{}{}", site.authority.cert_pem(), old.cert_pem()));
    joined(&site.server(), &site.client()).await;
    site.install("client", &pair(&old, "client", Usage::Client));
    let why = refusal(&site.server(), &site.client()).await;
    assert!(why.contains("expired"), "{why}");
}

/// Installs a chain from a root CA through intermediates to a client, using the parameters in `above`. The root goes
/// into `ca.pem`.
fn install_chain(site: &Site, above: &[rcgen::CertificateParams]) {
    let (mut chain, mut issuer) = (String::new(), None);
    for (index, params) in above.iter().enumerate() {
        let mut params = params.clone();
        params.distinguished_name.push(rcgen::DnType::CommonName, format!("nr {index}"));
        let key = rcgen::KeyPair::generate().unwrap();
        let made = match &issuer {
            None => params.self_signed(&key).unwrap(),
            Some(issuer) => params.signed_by(&key, issuer).unwrap(),
        };
        match &issuer {
            None => drop(site.write("ca.pem", made.pem())),
            Some(_) => chain = made.pem() + &chain,
        }
        issuer = Some(rcgen::Issuer::new(params, key));
    }
    let (mut leaf, key) =
        (rcgen::CertificateParams::default(), rcgen::KeyPair::generate().unwrap());
    leaf.distinguished_name.push(rcgen::DnType::CommonName, "root");
    let leaf = leaf.signed_by(&key, &issuer.unwrap()).unwrap();
    site.write("client.pem", leaf.pem() + &chain);
    site.write("client.key", key.serialize_pem());
}

/// webpki treats every bundle entry as an unconstrained CA, so the key of a directly trusted leaf could issue
/// certificates for any name.
#[tokio::test]
async fn issuer_must_be_a_ca_and_stay_within_its_constraints() {
    use rcgen::BasicConstraints::{Constrained, Unconstrained};
    use rcgen::{CertificateParams, ExtendedKeyUsagePurpose, IsCa, KeyUsagePurpose};

    let said = |is_ca| {
        let mut params = CertificateParams::default();
        params.is_ca = is_ca;
        params
    };
    let authority = || said(IsCa::Ca(Unconstrained));
    let at_most = |between| said(IsCa::Ca(Constrained(between)));
    let (mut for_signatures, mut for_servers) = (authority(), authority());
    for_signatures.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    for_servers.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    let cases = [
        (vec![said(IsCa::ExplicitNoCa)], Some("not a CA certificate")),
        (vec![said(IsCa::NoCa)], Some("not a CA certificate")),
        (vec![for_signatures.clone()], Some("not a CA certificate")),
        (vec![authority(), for_signatures], Some("not a CA certificate")),
        (vec![at_most(0), authority()], Some("PathLenConstraintViolated")),
        (vec![at_most(1), authority(), authority()], Some("PathLenConstraintViolated")),
        (vec![for_servers], Some("not valid for clients")),
        (vec![at_most(0)], None),
        (vec![at_most(1), authority()], None),
        (vec![authority(), at_most(1), authority()], None),
    ];
    for (number, (above, refused)) in cases.into_iter().enumerate() {
        let site = Site::new();
        install_chain(&site, &above);
        let (server, own_ca) = (site.server(), site.write("own.pem", site.authority.cert_pem()));
        let files = ClientFiles { ca: Some(own_ca), ..site.client_files() };
        let client = Client::open(files, Policy::default()).unwrap();
        match (refused, shake(&server, &client).await.0) {
            (None, accepted) => assert!(accepted.is_ok(), "{number}: {accepted:?}"),
            (Some(why), Err(error)) => {
                assert!(error.to_string().contains(why), "{number}: {error}")
            }
            (Some(_), Ok(_)) => panic!("{number} was accepted"),
        }
    }
}

#[tokio::test]
async fn a_servers_certificate_is_not_good_for_clients() {
    let site = Site::new();
    site.install("client", &pair(&site.authority, "client", Usage::Server));
    let why = refusal(&site.server(), &site.client()).await;
    assert!(why.contains("not valid for clients (extended key usage clientAuth)"), "{why}");
}

#[tokio::test]
async fn server_with_the_wrong_name_is_rejected() {
    let site = Site::new();
    let (server, client) = (site.server(), site.client());
    let (accepted, connected) = shake_as(&server, &client, "elsewhere.example").await;
    let why = connected.unwrap_err().to_string();
    let names = "server.example, localhost, 127.0.0.1";
    let text = format!(
        r#"certificate refused: the certificate is not valid for "elsewhere.example"; it has {names}"#
    );
    assert_eq!(why, text);
    assert!(matches!(accepted.unwrap_err(), HandshakeError::Refused(_)));
    assert!(matches!(
        shake_as(&server, &client, "not a host").await.1.unwrap_err(),
        HandshakeError::Protocol(_)
    ));
}

#[tokio::test]
async fn a_server_named_by_its_common_name_alone_is_refused() {
    let site = Site::new();
    let asked = tls::make::Request {
        common_name: "localhost".to_owned(),
        sans: Vec::new(),
        usage: Usage::Server,
        validity: Validity::days(now(), 1),
    };
    site.install("server", &site.authority.issue(&asked).unwrap());
    let why = shake(&site.server(), &site.client()).await.1.unwrap_err().to_string();
    assert!(why.contains("no subject alternative name"), "{why}");
}

#[tokio::test]
async fn only_allowed_common_names_are_accepted() {
    let site = Site::new();
    let open = |name: &str| {
        let allowed_cn = vec!["someone".to_owned(), name.to_owned()];
        Server::open(site.server_files(), Policy { allowed_cn, ..Policy::default() }).unwrap()
    };
    joined(&open("client"), &site.client()).await;
    let why = refusal(&open("clien"), &site.client()).await;
    assert_eq!(why, r#"certificate refused: common name "client" is not allowed"#);
}

#[tokio::test]
async fn only_allowed_host_names_are_accepted() {
    let site = Site::new();
    let open = |name: &str| {
        let allowed_hostnames = vec!["a.example".to_owned(), name.to_owned()];
        Server::open(site.server_files(), Policy { allowed_hostnames, ..Policy::default() })
            .unwrap()
    };
    joined(&open("client.example"), &site.client()).await;
    joined(&open("127.0.0.1"), &site.client()).await;
    let why = refusal(&open("other.example"), &site.client()).await;
    assert_eq!(why, "certificate refused: no SAN matches an allowed host name");
}

/// In etcd, the allowed peer names also apply to outgoing connections.
#[tokio::test]
async fn allowed_names_hold_for_servers_too() {
    let site = Site::new();
    let allowed_cn = vec!["member".to_owned()];
    let policy = Policy { allowed_cn, ..Policy::default() };
    let client = Client::open(site.client_files(), policy).unwrap();
    let why = shake(&site.server(), &client).await.1.unwrap_err().to_string();
    assert!(why.contains("\"server\" is not allowed"), "{why}");
}

#[tokio::test]
async fn a_revoked_certificate_is_refused_in_both_directions() {
    let site = Site::new();
    let list = revocations(&site, "client");
    for content in [list.pem().unwrap().into_bytes(), list.der().to_vec()] {
        let crl = Some(site.write("gone.crl", content));
        let server = ServerFiles { crl, ..site.server_files() };
        let server = Server::open(server, Policy::default()).unwrap();
        let why = refusal(&server, &site.client()).await;
        assert!(why.starts_with("certificate refused: serial number "), "{why}");
        assert!(why.ends_with(" is revoked"), "{why}");
        let other = pair(&site.authority, "other", Usage::Client);
        let files = ClientFiles {
            cert_and_key: Some(site.install("other", &other)),
            ..site.client_files()
        };
        joined(&server, &Client::open(files, Policy::default()).unwrap()).await;
    }
    let crl = Some(site.write("gone.crl", revocations(&site, "server").pem().unwrap()));
    let client = ClientFiles { crl, ..site.client_files() };
    let client = Client::open(client, Policy::default()).unwrap();
    let why = shake(&site.server(), &client).await.1.unwrap_err().to_string();
    assert!(why.contains("is revoked"), "{why}");
}

/// After `cat one.pem two.pem`, the second CRL must count even if the first file has no final newline.
#[tokio::test]
async fn certificate_revoked_by_the_second_crl_is_rejected() {
    let site = Site::new();
    let (one, two) = (revocations(&site, "server"), revocations(&site, "client"));
    let (one, two) = (one.pem().unwrap(), two.pem().unwrap());
    for lists in [format!("{}{two}", one.trim_end()), format!("{one}\u{feff}{two}")] {
        let files = ServerFiles { crl: Some(site.write("gone.crl", lists)), ..site.server_files() };
        let server = Server::open(files, Policy::default()).unwrap();
        let why = refusal(&server, &site.client()).await;
        assert!(why.ends_with(" is revoked"), "{why}");
    }
}

/// A long-expired CRL that revokes the certificate `<name>.pem`.
pub(crate) fn revocations(site: &Site, name: &str) -> rcgen::CertificateRevocationList {
    let pem = std::fs::read_to_string(site.path(&format!("{name}.pem"))).unwrap();
    let serial = tls::make::inspect(&pem).unwrap().serial;
    let serial = base16ct::lower::decode_vec(serial).unwrap();
    let revoked = rcgen::RevokedCertParams {
        serial_number: rcgen::SerialNumber::from_slice(&serial),
        revocation_time: rcgen::date_time_ymd(2001, 1, 1),
        reason_code: None,
        invalidity_date: None,
    };
    let params = rcgen::CertificateRevocationListParams {
        this_update: rcgen::date_time_ymd(2001, 1, 1),
        next_update: rcgen::date_time_ymd(2001, 2, 1),
        crl_number: rcgen::SerialNumber::from(1),
        issuing_distribution_point: None,
        revoked_certs: vec![revoked],
        key_identifier_method: rcgen::KeyIdMethod::Sha256,
    };
    let key = rcgen::KeyPair::from_pem(site.authority.key_pem()).unwrap();
    let issuer = rcgen::Issuer::from_ca_cert_pem(site.authority.cert_pem(), key).unwrap();
    params.signed_by(&issuer).unwrap()
}

#[tokio::test]
async fn version_below_the_minimum_is_rejected() {
    let site = Site::new();
    let policy = Policy { min: Version::Tls13, ..Policy::default() };
    let server = Server::open(site.server_files(), policy).unwrap();
    let policy = Policy { max: Some(Version::Tls12), ..Policy::default() };
    let client = Client::open(site.client_files(), policy).unwrap();
    let (accepted, connected) = shake(&server, &client).await;
    assert!(matches!(accepted.unwrap_err(), HandshakeError::Protocol(_)));
    assert!(matches!(connected.unwrap_err(), HandshakeError::Refused(_)));
}

#[tokio::test]
async fn no_common_application_protocol_is_refused() {
    let site = Site::new();
    let only = |alpn| Policy { alpn: vec![alpn], ..Policy::default() };
    let server = Server::open(site.server_files(), only(Alpn::H2)).unwrap();
    let client = Client::open(site.client_files(), only(Alpn::Http11)).unwrap();
    let why = shake(&server, &client).await.1.unwrap_err().to_string();
    assert!(why.contains("no application protocol (ALPN) in common"), "{why}");
}

#[tokio::test(start_paused = true)]
async fn silent_client_times_out() {
    let site = Site::new();
    let server = site.server();
    let (near, mut silent) = duplex(64);
    let start = Instant::now();
    let why = server.accept(near).await.unwrap_err();
    assert_eq!(why, HandshakeError::TimedOut { after: Duration::from_secs(10) });
    assert_eq!(start.elapsed().as_secs(), 10);
    assert_eq!(server.refused(), 1);
    assert_eq!(silent.read(&mut [0; 8]).await.unwrap(), 0, "the connection is closed");
}

#[tokio::test(start_paused = true)]
async fn silent_server_times_out() {
    let site = Site::new();
    let limit = Duration::from_secs(3);
    let policy = Policy { handshake_timeout: limit, ..Policy::default() };
    let client = Client::open(site.client_files(), policy).unwrap();
    let (near, _silent) = duplex(1 << 16);
    let why = client.connect("localhost", near).await.unwrap_err();
    assert_eq!(why, HandshakeError::TimedOut { after: limit });
}

#[tokio::test]
async fn non_tls_input_is_rejected() {
    let site = Site::new();
    let (near, mut far) = duplex(1 << 12);
    far.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").await.unwrap();
    let why = site.server().accept(near).await.unwrap_err();
    assert!(matches!(why, HandshakeError::Protocol(_)), "{why}");
    let (near, far) = duplex(64);
    drop(far);
    let why = site.server().accept(near).await.unwrap_err();
    assert!(matches!(why, HandshakeError::Lost(_)), "{why}");
}
