//! Handshakes that succeed, and what both ends learn from them.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{HandshakeKind, SupportedProtocolVersion};
use tls::make::{Usage, Validity};
use tls::{Alpn, Client, ClientAuth, ClientFiles, Policy, Server, ServerFiles, Stream, Version};
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;

use crate::site::{Site, joined, now, pair, shake_as, talk};

#[tokio::test]
async fn client_without_certificate_is_accepted_when_none_is_requested() {
    let site = Site::new();
    let files = ServerFiles { client_auth: ClientAuth::None, ..site.server_files() };
    let server = Server::open(files, Policy::default()).unwrap();
    let files = ClientFiles { cert_and_key: None, ..site.client_files() };
    let client = Client::open(files, Policy::default()).unwrap();
    let (mut accepted, mut connected) = joined(&server, &client).await;
    assert_eq!(accepted.peer, None);
    assert_eq!(accepted.alpn, None);
    talk(&mut accepted, &mut connected).await;
}

#[tokio::test]
async fn server_learns_the_client_identity() {
    let site = Site::new();
    let (mut accepted, mut connected) = joined(&site.server(), &site.client()).await;
    let peer = accepted.peer.clone().unwrap();
    assert_eq!(peer.common_name.as_deref(), Some("client"));
    assert_eq!(peer.dns_names, ["client.example", "localhost"]);
    assert_eq!(peer.ip_addresses, [IpAddr::V4(Ipv4Addr::LOCALHOST)]);
    assert!((9..=10).contains(&((peer.not_after - now()) / (24 * 3600))));
    assert_eq!(peer.serial.len(), 32);
    talk(&mut accepted, &mut connected).await;
}

#[tokio::test]
async fn client_certificate_can_be_optional() {
    let site = Site::new();
    let files = ServerFiles { client_auth: ClientAuth::Optional, ..site.server_files() };
    let server = Server::open(files, Policy::default()).unwrap();
    let files = ClientFiles { cert_and_key: None, ..site.client_files() };
    let nobody = Client::open(files, Policy::default()).unwrap();
    assert_eq!(joined(&server, &nobody).await.0.peer, None);
    assert!(joined(&server, &site.client()).await.0.peer.is_some());
}

#[tokio::test]
async fn either_etcd_option_requires_client_certificates() {
    assert_eq!(ClientAuth::from_options(false, false), ClientAuth::None);
    assert_eq!(ClientAuth::from_options(false, true), ClientAuth::Required);
    assert_eq!(ClientAuth::from_options(true, false), ClientAuth::Required);
}

#[tokio::test]
async fn hosts_are_accepted_in_url_syntax() {
    let site = Site::new();
    let (server, client) = (site.server(), site.client());
    for host in ["localhost", "localhost.", "server.example", "127.0.0.1"] {
        let (accepted, connected) = shake_as(&server, &client, host).await;
        accepted.unwrap();
        connected.unwrap();
    }
    let asked = tls::make::Request {
        common_name: "six".to_owned(),
        sans: vec!["[::1]".to_owned(), "*.deep.example".to_owned()],
        usage: Usage::Server,
        validity: Validity::days(now(), 1),
    };
    site.install("server", &site.authority.issue(&asked).unwrap());
    let server = site.server();
    for host in ["[::1]", "::1", "a.deep.example"] {
        let (accepted, connected) = shake_as(&server, &client, host).await;
        accepted.unwrap();
        connected.unwrap();
    }
}

#[tokio::test]
async fn configured_server_name_overrides_the_host() {
    let site = Site::new();
    let name = Some("server.example".to_owned());
    let files = ClientFiles { server_name: name, ..site.client_files() };
    let client = Client::open(files, Policy::default()).unwrap();
    let (accepted, connected) = shake_as(&site.server(), &client, "10.1.2.3").await;
    accepted.unwrap();
    connected.unwrap();
}

#[tokio::test]
async fn alpn_is_negotiated() {
    let site = Site::new();
    let both = Policy { alpn: vec![Alpn::H2, Alpn::Http11], ..Policy::default() };
    let server = Server::open(site.server_files(), both).unwrap();
    for alpn in [Alpn::H2, Alpn::Http11] {
        let policy = Policy { alpn: vec![alpn], ..Policy::default() };
        let client = Client::open(site.client_files(), policy).unwrap();
        assert_eq!(joined(&server, &client).await.0.alpn, Some(alpn));
    }
    // etcdctl and curl offer different ALPN protocols; a client that offers none is accepted.
    assert_eq!(joined(&server, &site.client()).await.0.alpn, None);
}

#[tokio::test]
async fn versions_and_suites_are_those_of_the_policy() {
    let site = Site::new();
    for (min, max) in
        [(Version::Tls12, Some(Version::Tls12)), (Version::Tls13, None), (Version::Tls12, None)]
    {
        let policy = Policy { min, max, ..Policy::default() };
        let server = Server::open(site.server_files(), policy).unwrap();
        joined(&server, &site.client()).await;
    }
    let suite = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384".parse().unwrap();
    let old = Some(Version::Tls12);
    let policy = Policy { max: old, cipher_suites: vec![suite], ..Policy::default() };
    let server = Server::open(site.server_files(), policy.clone()).unwrap();
    let (mut accepted, mut connected) = joined(&server, &site.client()).await;
    let spoken = accepted.stream.get_ref().1.negotiated_cipher_suite().unwrap().suite();
    assert_eq!(format!("{spoken:?}"), suite.to_string());
    talk(&mut accepted, &mut connected).await;
}

#[tokio::test]
async fn default_cipher_suite_is_aes_128() {
    let site = Site::new();
    let server = Server::open(site.server_files(), Policy::default()).unwrap();
    let (accepted, _connected) = joined(&server, &site.client()).await;
    let suite = accepted.stream.get_ref().1.negotiated_cipher_suite().unwrap().suite();
    assert_eq!(suite, rustls::CipherSuite::TLS13_AES_128_GCM_SHA256);
}

#[tokio::test]
async fn one_peer_certificate_works_as_client_and_server() {
    let site = Site::new();
    let (cert, key) = site.install("member", &pair(&site.authority, "member", Usage::Both));
    let files = ServerFiles { cert: cert.clone(), key: key.clone(), ..site.server_files() };
    let server = Server::open(files, Policy::default()).unwrap();
    let files = ClientFiles { cert_and_key: Some((cert, key)), ..site.client_files() };
    let client = Client::open(files, Policy::default()).unwrap();
    let peer = joined(&server, &client).await.0.peer.unwrap();
    assert_eq!(peer.common_name.as_deref(), Some("member"));
}

/// `openssl req -x509` sets the CA flag, and users pass the result as both certificate and trusted CA.
#[tokio::test]
async fn self_signed_certificate_is_its_own_ca() {
    let site = Site::new();
    let key = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let cert = params.self_signed(&key).unwrap();
    let cert = site.write("self.pem", cert.pem());
    let key = site.write("self.key", key.serialize_pem());
    let files = ServerFiles {
        cert: cert.clone(),
        key: key.clone(),
        client_ca: Some(cert.clone()),
        ..site.server_files()
    };
    let server = Server::open(files, Policy::default()).unwrap();
    let pair = Some((cert.clone(), key));
    let files = ClientFiles { ca: Some(cert), cert_and_key: pair, ..ClientFiles::default() };
    let client = Client::open(files, Policy::default()).unwrap();
    assert!(joined(&server, &client).await.0.peer.is_some());
}

/// Existing etcd clusters use such certificates, and Go accepts them for clients and servers.
#[tokio::test]
async fn a_certificate_for_any_purpose_is_good_for_clients() {
    let site = Site::new();
    let key = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
    params.extended_key_usages = vec![rcgen::ExtendedKeyUsagePurpose::Any];
    let signer = rcgen::KeyPair::from_pem(site.authority.key_pem()).unwrap();
    let issuer = rcgen::Issuer::from_ca_cert_pem(site.authority.cert_pem(), signer).unwrap();
    site.write("client.pem", params.signed_by(&key, &issuer).unwrap().pem());
    site.write("client.key", key.serialize_pem());
    joined(&site.server(), &site.client()).await;
}

#[tokio::test]
async fn intermediate_certificates_are_presented() {
    let site = Site::new();
    let key = |pem: &str| rcgen::KeyPair::from_pem(pem).unwrap();
    let mut params = rcgen::CertificateParams::new([]).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    params.distinguished_name.push(rcgen::DnType::CommonName, "root");
    let root_key = rcgen::KeyPair::generate().unwrap();
    let root = params.self_signed(&root_key).unwrap().pem();
    let issuer = rcgen::Issuer::from_ca_cert_pem(&root, root_key).unwrap();
    params.distinguished_name.push(rcgen::DnType::CommonName, "between");
    let between_key = tls::make::new_key().unwrap();
    let between = params.signed_by(&key(&between_key), &issuer).unwrap().pem();
    let authority = tls::make::Authority::from_pem(&between, &between_key).unwrap();
    let leaf = pair(&authority, "server", Usage::Server);

    site.write("server.pem", format!("{}{between}", leaf.cert_pem));
    site.write("server.key", &leaf.key_pem);
    let files = ServerFiles { client_auth: ClientAuth::None, ..site.server_files() };
    let whole = Server::open(files.clone(), Policy::default()).unwrap();
    site.write("server.pem", &leaf.cert_pem);
    let alone = Server::open(files, Policy::default()).unwrap();
    let files = ClientFiles { ca: Some(site.write("root.pem", root)), ..site.client_files() };
    let client = Client::open(files, Policy::default()).unwrap();
    joined(&whole, &client).await;
    let why = shake_as(&alone, &client, "localhost").await.1.unwrap_err().to_string();
    assert!(why.contains("not signed by a trusted CA"), "{why}");
}

#[tokio::test]
async fn client_that_skips_verification_accepts_any_server() {
    let site = Site::new();
    let files = ServerFiles { client_auth: ClientAuth::None, ..site.server_files() };
    let server = Server::open(files, Policy::default()).unwrap();
    let files = ClientFiles { skip_verify: true, ..ClientFiles::default() };
    let client = Client::open(files, Policy::default()).unwrap();
    let (accepted, connected) = shake_as(&server, &client, "elsewhere.example").await;
    accepted.unwrap();
    connected.unwrap();
}

/// A revoked client must not reconnect with an old session ticket. Our client never resumes, so this test uses a plain
/// rustls client.
#[tokio::test]
async fn sessions_are_resumed_only_where_no_certificate_is_asked_for() {
    let site = Site::new();
    for (client_auth, expected) in [
        (ClientAuth::Required, HandshakeKind::Full),
        (ClientAuth::Optional, HandshakeKind::Full),
        (ClientAuth::None, HandshakeKind::Resumed),
    ] {
        let files = ServerFiles { client_auth, ..site.server_files() };
        let server = Server::open(files, Policy::default()).unwrap();
        for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
            let connector = resuming(&site, version);
            let mut kind = None;
            for _ in 0..2 {
                let (near, far) = duplex(1 << 16);
                let name = "localhost".try_into().unwrap();
                let (accepted, connected) =
                    tokio::join!(server.accept(near), connector.connect(name, far));
                let (mut accepted, mut connected) = (accepted.unwrap(), connected.unwrap());
                talk(&mut accepted, &mut connected).await;
                kind = accepted.stream.get_ref().1.handshake_kind();
            }
            assert_eq!(kind, Some(expected), "{client_auth:?} {version:?}");
        }
    }
}

/// A plain rustls client that presents the site's client certificate and resumes sessions when allowed.
fn resuming(site: &Site, version: &'static SupportedProtocolVersion) -> TlsConnector {
    let certificates = |name: &str| {
        let found = CertificateDer::pem_file_iter(site.path(name)).unwrap();
        found.collect::<Result<Vec<_>, _>>().unwrap()
    };
    let mut roots = rustls::RootCertStore::empty();
    roots.add_parsable_certificates(certificates("ca.pem"));
    let key = PrivateKeyDer::from_pem_file(site.path("client.key")).unwrap();
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[version])
        .unwrap()
        .with_root_certificates(roots)
        .with_client_auth_cert(certificates("client.pem"), key)
        .unwrap();
    TlsConnector::from(Arc::new(config))
}

#[tokio::test]
async fn plain_and_tls_sockets_share_one_stream_type() {
    let site = Site::new();
    let (server, client) = (site.server(), site.client());
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let echo = async {
        for is_tls in [false, true] {
            let (socket, _) = listener.accept().await.unwrap();
            let mut stream = if is_tls {
                server.accept(socket).await.unwrap().stream.into()
            } else {
                Stream::Plain(socket)
            };
            assert_eq!(stream.is_tls(), is_tls);
            assert_eq!(stream.inner().local_addr().unwrap(), address);
            let mut bytes = [0; 4];
            stream.read_exact(&mut bytes).await.unwrap();
            let parts = [std::io::IoSlice::new(&bytes[..2]), std::io::IoSlice::new(&bytes[2..])];
            let mut written = stream.write_vectored(&parts).await.unwrap();
            while written < 4 {
                written += stream.write(&bytes[written..]).await.unwrap();
            }
            stream.shutdown().await.unwrap();
        }
    };
    let ask = async {
        for is_tls in [false, true] {
            let socket = TcpStream::connect(address).await.unwrap();
            let mut stream = if is_tls {
                client.connect("127.0.0.1", socket).await.unwrap().into()
            } else {
                Stream::Plain(socket)
            };
            stream.write_all(b"ping").await.unwrap();
            stream.flush().await.unwrap();
            let mut answer = Vec::new();
            stream.read_to_end(&mut answer).await.unwrap();
            assert_eq!(answer, b"ping");
        }
    };
    tokio::join!(echo, ask);
}
