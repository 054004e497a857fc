//! Which key exchange a handshake uses, and keys of every type on both ends.

use std::sync::Arc;

use rustls::crypto::aws_lc_rs::{default_provider, kx_group};
use rustls::crypto::{CryptoProvider, SupportedKxGroup};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::version::{TLS12, TLS13};
use rustls::{NamedGroup, SupportedProtocolVersion};
use tls::{Client, ClientAuth, ClientFiles, Policy, Server, ServerFiles, Version};
use tokio::io::duplex;
use tokio_rustls::TlsConnector;

use crate::site::{Site, joined, talk};

#[tokio::test]
async fn both_ends_prefer_ml_kem_also_with_a_list_of_cipher_suites() {
    let site = Site::new();
    let suites = vec!["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256".parse().unwrap()];
    for policy in [Policy::default(), Policy { cipher_suites: suites, ..Policy::default() }] {
        let server = Server::open(site.server_files(), policy.clone()).unwrap();
        let client = Client::open(site.client_files(), policy).unwrap();
        let (mut accepted, mut connected) = joined(&server, &client).await;
        let session = accepted.stream.get_ref().1;
        let group = session.negotiated_key_exchange_group().unwrap().name();
        assert_eq!(group, NamedGroup::X25519MLKEM768);
        assert_eq!(session.handshake_kind(), Some(rustls::HandshakeKind::Full), "one round trip");
        talk(&mut accepted, &mut connected).await;
    }
}

#[tokio::test]
async fn server_chooses_ml_kem_wherever_the_client_lists_it() {
    let offered = [kx_group::X25519, kx_group::X25519MLKEM768];
    assert_eq!(negotiated(&TLS13, &offered).await, NamedGroup::X25519MLKEM768);
    assert_eq!(negotiated(&TLS12, &offered).await, NamedGroup::X25519);
}

#[tokio::test]
async fn clients_without_ml_kem_connect() {
    for version in [&TLS12, &TLS13] {
        for group in [kx_group::X25519, kx_group::SECP256R1, kx_group::SECP384R1] {
            assert_eq!(negotiated(version, &[group]).await, group.name());
        }
    }
}

/// A client sends a key share for its first group, so any other choice would cost a round trip.
#[tokio::test]
async fn server_takes_the_first_group_of_a_client_without_ml_kem() {
    let mut groups = [kx_group::X25519, kx_group::SECP256R1, kx_group::SECP384R1];
    for _ in 0..groups.len() {
        for version in [&TLS12, &TLS13] {
            assert_eq!(negotiated(version, &groups).await, groups[0].name());
        }
        groups.rotate_left(1);
    }
}

#[tokio::test]
async fn every_key_type_signs_handshakes_on_both_ends() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/tls/made_by_openssl");
    for (cert, key) in [
        ("rsa.pem", "rsa-pkcs1.key"),
        ("rsa.pem", "rsa-pkcs8.key"),
        ("p256.pem", "p256-sec1.key"),
        ("p384.pem", "p384-pkcs8.key"),
        ("p521.pem", "p521.key"),
        ("ed25519.pem", "ed25519-pkcs8.key"),
    ] {
        let (cert, key) = (folder.join(cert), folder.join(key));
        let server = ServerFiles {
            cert: cert.clone(),
            key: key.clone(),
            client_ca: Some(cert.clone()),
            crl: None,
            client_auth: ClientAuth::Required,
        };
        // The certificates have no SANs. The client still verifies the handshake's signature.
        let client = ClientFiles {
            cert_and_key: Some((cert, key)),
            skip_verify: true,
            ..ClientFiles::default()
        };
        let server = Server::open(server, Policy::default()).unwrap();
        for max in [Version::Tls12, Version::Tls13] {
            let policy = Policy { max: Some(max), ..Policy::default() };
            let client = Client::open(client.clone(), policy).unwrap();
            let (mut accepted, mut connected) = joined(&server, &client).await;
            talk(&mut accepted, &mut connected).await;
        }
    }
}

/// The group that our server chooses for a client that offers `groups`, in that order.
async fn negotiated(
    version: &'static SupportedProtocolVersion,
    groups: &[&'static dyn SupportedKxGroup],
) -> NamedGroup {
    let site = Site::new();
    let files = ServerFiles { client_auth: ClientAuth::None, ..site.server_files() };
    let server = Server::open(files, Policy::default()).unwrap();
    let mut roots = rustls::RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(site.path("ca.pem")).unwrap()).unwrap();
    let provider = CryptoProvider { kx_groups: groups.to_vec(), ..default_provider() };
    let config = rustls::ClientConfig::builder_with_provider(Arc::new(provider))
        .with_protocol_versions(&[version])
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let (near, far) = duplex(1 << 16);
    let connecting =
        TlsConnector::from(Arc::new(config)).connect("localhost".try_into().unwrap(), far);
    let (accepted, connected) = tokio::join!(server.accept(near), connecting);
    let (mut accepted, mut connected) = (accepted.unwrap(), connected.unwrap());
    talk(&mut accepted, &mut connected).await;
    accepted.stream.get_ref().1.negotiated_key_exchange_group().unwrap().name()
}
