//! A per-test CA that issues member certificates, and client certificates by common name.
//!
//! Uses none of Quorate's own code, so etcd and Quorate are tested with the same certificates.

use std::fs;
use std::path::PathBuf;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose,
};
use tempfile::TempDir;

/// File names of the CA certificate and of the members' certificate and key.
const CA_FILE: &str = "authority.pem";
const MEMBER: &str = "member";

const LOOPBACK: &str = "127.0.0.1";

/// Certificate files in a temporary directory, removed on drop.
pub struct Certificates {
    directory: TempDir,
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl Certificates {
    /// Creates a CA, and a certificate and key for members on loopback.
    pub fn new() -> Self {
        let mut params = CertificateParams::default();
        params.distinguished_name = named("authority");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = KeyPair::generate().expect("a key");
        let issuer = CertifiedIssuer::self_signed(params, key).expect("a certificate");
        let directory = tempfile::tempdir().expect("a directory");
        fs::write(directory.path().join(CA_FILE), issuer.pem()).expect("it is writable");
        let certificates = Self { directory, issuer };
        certificates.issue(MEMBER, "", LOOPBACK);
        certificates
    }

    /// Issues a client certificate and key with this common name, which may be empty.
    pub fn issue_client(&self, common_name: &str) {
        self.issue(&client_file(common_name), common_name, LOOPBACK);
    }

    /// Certificate and key for a server at this name or address.
    pub fn issue_server(&self, host: &str) -> (PathBuf, PathBuf) {
        self.issue(host, "", host);
        self.pair(host)
    }

    /// Path of the CA certificate.
    pub fn authority(&self) -> PathBuf {
        self.directory.path().join(CA_FILE)
    }

    /// Certificate and key of a client.
    pub fn client(&self, common_name: &str) -> (PathBuf, PathBuf) {
        self.pair(&client_file(common_name))
    }

    /// The flags that make a member serve TLS and require client certificates.
    pub fn flags(&self) -> Vec<String> {
        let (cert, key) = self.pair(MEMBER);
        vec![
            format!("--cert-file={}", cert.display()),
            format!("--key-file={}", key.display()),
            format!("--trusted-ca-file={}", self.authority().display()),
            "--client-cert-auth".to_owned(),
        ]
    }

    fn pair(&self, file: &str) -> (PathBuf, PathBuf) {
        let path = |suffix| self.directory.path().join(format!("{file}.{suffix}"));
        (path("pem"), path("key"))
    }

    /// Valid for server and client authentication: etcd's JSON gateway is a client of its own member.
    fn issue(&self, file: &str, common_name: &str, host: &str) {
        let mut params = CertificateParams::new(vec![host.to_owned()]).expect("an address");
        params.distinguished_name = named(common_name);
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let key = KeyPair::generate().expect("a key");
        let leaf = params.signed_by(&key, &self.issuer).expect("a certificate");
        let (cert_path, key_path) = self.pair(file);
        fs::write(cert_path, leaf.pem()).expect("it is writable");
        fs::write(key_path, key.serialize_pem()).expect("it is writable");
    }
}

impl Default for Certificates {
    fn default() -> Self {
        Self::new()
    }
}

/// A client's file name never collides with the members' files.
fn client_file(common_name: &str) -> String {
    format!("client-{common_name}")
}

/// The subject is never completely empty: some libraries reject such a certificate.
fn named(common_name: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationName, "tests");
    if !common_name.is_empty() {
        name.push(DnType::CommonName, common_name);
    }
    name
}
