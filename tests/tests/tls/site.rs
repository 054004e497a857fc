//! Certificate files issued by a test CA.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use tempfile::TempDir;
use tls::make::{Authority, Request, Usage, Validity};
use tls::{Alpn, Client, ClientFiles, Policy};

/// Files of one test.
pub struct CertificateDir {
    directory: TempDir,
}

impl CertificateDir {
    pub fn new() -> Self {
        Self { directory: tempfile::tempdir().unwrap() }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// `--flag=<path of name>`.
    pub fn flag(&self, flag: &str, name: &str) -> String {
        format!("--{flag}={}", self.path(name).display())
    }

    /// Replaces a file atomically, as certificate rotation should.
    pub fn write(&self, name: &str, text: &str) {
        replace(&self.path(name), text);
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// Issues `<name>.pem` and `<name>.key` for server and client authentication on loopback.
    pub fn issue(&self, authority: &Authority, name: &str, days: u32) {
        let request = Request {
            common_name: name.to_owned(),
            sans: vec!["127.0.0.1".to_owned(), "localhost".to_owned()],
            usage: Usage::Both,
            validity: Validity::days(now(), days),
        };
        let pair = authority.issue(&request).unwrap();
        self.write(&format!("{name}.pem"), &pair.cert_pem);
        self.write(&format!("{name}.key"), &pair.key_pem);
    }

    /// TLS settings that present the certificate `name` and trust the CAs in `trust`.
    pub fn client(&self, name: Option<&str>, trust: &str) -> Client {
        let pair =
            name.map(|name| (self.path(&format!("{name}.pem")), self.path(&format!("{name}.key"))));
        let files = ClientFiles {
            ca: Some(self.path(trust)),
            cert_and_key: pair,
            ..ClientFiles::default()
        };
        Client::open(files, Policy { alpn: vec![Alpn::H2, Alpn::Http11], ..Policy::default() })
            .unwrap()
    }

    /// Creates a CRL that revokes `<name>.pem`.
    pub fn revoke(&self, authority: &Authority, name: &str, list: &str) {
        let serial = tls::make::inspect(&self.read(&format!("{name}.pem"))).unwrap().serial;
        let serial = base16ct::lower::decode_vec(serial).unwrap();
        let revoked = rcgen::RevokedCertParams {
            serial_number: rcgen::SerialNumber::from_slice(&serial),
            revocation_time: rcgen::date_time_ymd(2001, 1, 1),
            reason_code: None,
            invalidity_date: None,
        };
        let params = rcgen::CertificateRevocationListParams {
            this_update: rcgen::date_time_ymd(2001, 1, 1),
            next_update: rcgen::date_time_ymd(2100, 1, 1),
            crl_number: rcgen::SerialNumber::from(1),
            issuing_distribution_point: None,
            revoked_certs: vec![revoked],
            key_identifier_method: rcgen::KeyIdMethod::Sha256,
        };
        let key = rcgen::KeyPair::from_pem(authority.key_pem()).unwrap();
        let issuer = rcgen::Issuer::from_ca_cert_pem(authority.cert_pem(), key).unwrap();
        self.write(list, &params.signed_by(&issuer).unwrap().pem().unwrap());
    }
}

pub fn authority(name: &str) -> Authority {
    Authority::new(name, Validity::days(now(), 90)).unwrap()
}

pub fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    i64::try_from(since.as_secs()).unwrap()
}

fn replace(path: &Path, text: &str) {
    let draft = path.with_extension("draft");
    fs::write(&draft, text).unwrap();
    fs::rename(&draft, path).unwrap();
}
