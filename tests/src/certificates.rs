//! An authority of one test's own, and what it issues: for members, and for clients by name.
//!
//! Made without the product's own parts, so that real etcd and ours are given the same.

use std::fs;
use std::path::PathBuf;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose,
};
use tempfile::TempDir;

/// File name of the authority's certificate, and of a member's pair.
const AUTHORITY: &str = "authority.pem";
const MEMBER: &str = "member";

const LOOPBACK: &str = "127.0.0.1";

/// Files of certificates; they go with this value.
pub struct Certificates {
    directory: TempDir,
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl Certificates {
    /// An authority, and a pair for members at loopback.
    pub fn new() -> Self {
        let mut params = CertificateParams::default();
        params.distinguished_name = named("authority");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = KeyPair::generate().expect("a key");
        let issuer = CertifiedIssuer::self_signed(params, key).expect("a certificate");
        let directory = tempfile::tempdir().expect("a directory");
        fs::write(directory.path().join(AUTHORITY), issuer.pem()).expect("it is writable");
        let certificates = Self { directory, issuer };
        certificates.issue(MEMBER, "", LOOPBACK);
        certificates
    }

    /// A pair for a client with this common name, which may be empty.
    pub fn issue_client(&self, common_name: &str) {
        self.issue(&client_file(common_name), common_name, LOOPBACK);
    }

    /// Certificate and key for a server at this name or address.
    pub fn issue_server(&self, host: &str) -> (PathBuf, PathBuf) {
        self.issue(host, "", host);
        self.pair(host)
    }

    /// The authority's certificate.
    pub fn authority(&self) -> PathBuf {
        self.directory.path().join(AUTHORITY)
    }

    /// Certificate and key of a client.
    pub fn client(&self, common_name: &str) -> (PathBuf, PathBuf) {
        self.pair(&client_file(common_name))
    }

    /// The flags with which a member shows its certificate to clients and demands theirs.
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

    /// For both directions: etcd's gateway is a client of its own member.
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

/// No client can be named as to meet a member's files.
fn client_file(common_name: &str) -> String {
    format!("client-{common_name}")
}

/// A name that is never empty as a whole: some libraries refuse a certificate without any.
fn named(common_name: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationName, "tests");
    if !common_name.is_empty() {
        name.push(DnType::CommonName, common_name);
    }
    name
}
