//! Secrets of the type `kubernetes.io/tls`, as directories to mount.

use std::fs;
use std::time::UNIX_EPOCH;

use tls::make::{Authority, Request, Usage, Validity};

use super::SHARED;

/// A CA that issues the certificates in Secrets.
pub struct Issuer(Authority);

impl Issuer {
    pub fn new(name: &str) -> Self {
        Self(Authority::new(name, Validity::days(now_s(), 90)).unwrap())
    }

    /// Writes or renews `tls.crt`, `tls.key` and `ca.crt`. Returns their directory.
    pub fn issue(&self, secret: &str, host: &str, lifetime_s: i64) -> String {
        let request = Request {
            common_name: secret.to_owned(),
            sans: vec![host.to_owned()],
            usage: Usage::Both,
            validity: Validity { not_after: now_s() + lifetime_s, ..Validity::days(now_s(), 1) },
        };
        let (pair, directory) = (self.0.issue(&request).unwrap(), secret_directory(secret));
        fs::create_dir_all(&directory).unwrap();
        fs::write(format!("{directory}/tls.crt"), &pair.cert_pem).unwrap();
        fs::write(format!("{directory}/tls.key"), &pair.key_pem).unwrap();
        fs::write(format!("{directory}/ca.crt"), self.0.cert_pem()).unwrap();
        directory
    }
}

pub fn secret_directory(secret: &str) -> String {
    format!("{SHARED}/secrets/{secret}")
}

fn now_s() -> i64 {
    UNIX_EPOCH.elapsed().unwrap().as_secs().try_into().unwrap()
}
