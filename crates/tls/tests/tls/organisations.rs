//! CAs as organisations issue them.

use tls::make::{
    Authority, Request, Usage, Validity, certificates_as_pem, inspect, key_as_pem, permits,
};
use x509_parser::prelude::{CertificateRevocationList, FromDer, X509Certificate};

use crate::site::now;

/// Has the subject `DC=com, DC=example, OU=IT + OU=Platform, CN=Team`, and no `cRLSign`. It permits `example.com` without
/// `secret.example.com`, and 10.0.0.0/8.
const CERT: &[u8] = include_bytes!("made_by_openssl/organisation.der");
const KEY: &[u8] = include_bytes!("made_by_openssl/organisation-key.der");

fn organisation() -> Authority {
    let cert_pem = certificates_as_pem(CERT).unwrap().concat();
    Authority::from_pem(&cert_pem, &key_as_pem(KEY).unwrap()).unwrap()
}

fn request(san: &str) -> Request {
    let (common_name, sans) = ("m1".to_owned(), vec![san.to_owned()]);
    Request { common_name, sans, usage: Usage::Both, validity: Validity::days(now(), 1) }
}

#[test]
fn certificates_and_crls_name_the_ca_byte_for_byte() {
    let (authority, (_, ca)) = (organisation(), X509Certificate::from_der(CERT).unwrap());
    let der = |pem: &str| tls::pem::blocks(pem.as_bytes()).unwrap().remove(0).der;
    let issued = authority.issue(&request("10.0.0.1")).unwrap().cert_pem;
    let cert = der(&issued);
    let (_, cert) = X509Certificate::from_der(&cert).unwrap();
    assert_eq!(cert.issuer().as_raw(), ca.subject().as_raw());

    let list =
        |serials: &[&str]| authority.revocation_list(serials, Validity::days(now(), 1)).unwrap();
    let serial = inspect(&issued).unwrap().serial;
    let crl = der(&list(&[&serial]));
    let (_, crl) = CertificateRevocationList::from_der(&crl).unwrap();
    assert_eq!(crl.issuer().as_raw(), ca.subject().as_raw());
    assert!(tls::revoke_the_same(&list(&[&serial]), &list(&[&serial])));
    assert!(!tls::revoke_the_same(&list(&[&serial]), &list(&[])));
}

#[test]
fn only_names_within_the_constraints_are_issued() {
    let authority = organisation();
    for san in ["example.com", "DB.Example.com", "10.255.0.1"] {
        authority.issue(&request(san)).unwrap();
    }
    for san in ["localhost", "badexample.com", "a.secret.example.com", "127.0.0.1", "fd00::1"] {
        assert!(!permits(authority.cert_pem(), san), "{san}");
        let why = authority.issue(&request(san)).unwrap_err().to_string();
        assert_eq!(why, format!("the CA's name constraints do not permit {san}"));
    }
}

#[test]
fn certificate_that_would_not_verify_is_not_issued() {
    let expired = Authority::new("expired", Validity::days(0, 1)).unwrap();
    let why = expired.issue(&request("a")).unwrap_err().to_string();
    assert!(why.contains("has expired"), "{why}");
}
