//! A directory with one CA and its certificates: `ca.pem`, `ca.key`, and such a pair for each name.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use tls::ExpiryStage;
use tls::make::{Authority, Pair, Request, Usage, Validity, inspect};

use crate::model::failure::{Failure, without_errno};

const CA_FILE_STEM: &str = "ca";

const CA_VALIDITY_YEARS: u32 = 10;

const DAY_S: i64 = 24 * 3600;

/// A CA and the directory that holds its files.
pub struct CaDirectory {
    directory: PathBuf,
    authority: Authority,
    /// The time, in seconds since 1970, from which certificates are issued and judged.
    now_s: i64,
}

/// The paths of an issued certificate, its key and its CA.
pub struct Files {
    /// The certificate.
    pub cert: String,
    /// The certificate's private key.
    pub key: String,
    /// The CA certificate.
    pub ca: String,
}

impl CaDirectory {
    /// Whether the directory holds a CA's certificate or key.
    pub fn exists(directory: &Path) -> bool {
        let (cert, key) = paths(directory, CA_FILE_STEM);
        cert.exists() || key.exists()
    }

    /// Opens an existing CA.
    ///
    /// # Errors
    /// When the CA's files are missing or invalid.
    pub fn open(directory: &Path, now_s: i64) -> Result<Self, Failure> {
        let (cert, key) = paths(directory, CA_FILE_STEM);
        let authority = Authority::from_pem(&read(&cert)?, &read(&key)?);
        Ok(Self { directory: directory.to_owned(), authority: authority.map_err(other)?, now_s })
    }

    /// Opens the CA, or creates it with this common name.
    ///
    /// # Errors
    /// When the CA cannot be written, or only one of its two files exists.
    pub fn open_or_make(directory: &Path, common_name: &str, now_s: i64) -> Result<Self, Failure> {
        if Self::exists(directory) {
            return Self::open(directory, now_s);
        }
        let (cert, key) = paths(directory, CA_FILE_STEM);
        let made = DirBuilder::new().recursive(true).mode(0o700).create(directory);
        made.map_err(|error| at(directory, &error))?;
        let validity = Validity::years(now_s, CA_VALIDITY_YEARS);
        let authority = Authority::new(common_name, validity).map_err(other)?;
        let pair = Pair {
            cert_pem: authority.cert_pem().to_owned(),
            key_pem: authority.key_pem().to_owned(),
        };
        pair.write(&cert, &key).map_err(other)?;
        Ok(Self { directory: directory.to_owned(), authority, now_s })
    }

    /// Issues a certificate, replacing any of the same name.
    ///
    /// # Errors
    /// When `name` is not usable as a file name, or a host is not a valid SAN.
    pub fn issue(
        &self,
        name: &str,
        hosts: &[String],
        usage: Usage,
        days: u32,
    ) -> Result<Files, Failure> {
        if name == CA_FILE_STEM || name.is_empty() || name.starts_with('.') || name.contains('/') {
            let text = format!("{name:?} is not a valid certificate name: choose another");
            return Err(Failure::Arguments(text));
        }
        let request = Request {
            common_name: name.to_owned(),
            sans: hosts.to_vec(),
            usage,
            validity: Validity::days(self.now_s, days),
        };
        let (cert, key) = paths(&self.directory, name);
        self.authority.issue(&request).and_then(|pair| pair.write(&cert, &key)).map_err(other)?;
        let whole = |path: &Path| {
            let path = fs::canonicalize(path).map_err(|error| at(path, &error))?;
            Ok::<_, Failure>(path.display().to_string())
        };
        let ca = whole(&paths(&self.directory, CA_FILE_STEM).0)?;
        Ok(Files { cert: whole(&cert)?, key: whole(&key)?, ca })
    }

    /// Renews the certificates that are due, or all if `all` is set. Returns their names.
    ///
    /// # Errors
    /// When a certificate cannot be read or written.
    pub fn renew(&self, days: u32, all: bool) -> Result<Vec<String>, Failure> {
        let mut renewed = Vec::new();
        for name in self.names()? {
            let found = inspect(&read(&paths(&self.directory, &name).0)?).map_err(other)?;
            let validity = Validity { not_before: found.not_before, not_after: found.not_after };
            if all || is_due(validity, self.now_s) {
                // Only member certificates have SANs.
                let usage = if found.sans.is_empty() { Usage::Client } else { Usage::Both };
                self.issue(&name, &found.sans, usage, days)?;
                renewed.push(name);
            }
        }
        Ok(renewed)
    }

    /// One line per certificate, starting with the CA's.
    ///
    /// # Errors
    /// When a certificate cannot be read.
    pub fn list(&self) -> Result<Vec<String>, Failure> {
        let names = std::iter::once(CA_FILE_STEM.to_owned()).chain(self.names()?);
        let lines = names.map(|name| {
            let found = inspect(&read(&paths(&self.directory, &name).0)?).map_err(other)?;
            let left = (found.not_after - self.now_s).div_euclid(DAY_S);
            let hosts = found.sans.join(", ");
            let hosts = if hosts.is_empty() { hosts } else { format!(", for {hosts}") };
            Ok(format!("{name}: {left} days left{hosts}"))
        });
        lines.collect()
    }

    /// The names of the issued certificates, sorted.
    fn names(&self) -> Result<Vec<String>, Failure> {
        let entries = fs::read_dir(&self.directory).map_err(|error| at(&self.directory, &error))?;
        let files = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let names = files.filter_map(|file| file.strip_suffix(".pem").map(str::to_owned));
        let is_pair = |name: &String| paths(&self.directory, name).1.exists();
        let mut names: Vec<String> =
            names.filter(|name| name != CA_FILE_STEM).filter(is_pair).collect();
        names.sort_unstable();
        Ok(names)
    }
}

fn paths(directory: &Path, name: &str) -> (PathBuf, PathBuf) {
    (directory.join(format!("{name}.pem")), directory.join(format!("{name}.key")))
}

fn read(path: &Path) -> Result<String, Failure> {
    /// A certificate or key has a few KiB.
    const BYTES_MAX: u64 = 4 << 20;
    bounded::read_text(path, BYTES_MAX).map_err(|error| at(path, &error))
}

fn at(path: &Path, error: &std::io::Error) -> Failure {
    let why = without_errno(&error.to_string());
    Failure::Other(format!(
        "{}: {why} (see --dir; tls member creates a new CA directory)",
        path.display()
    ))
}

fn other(error: tls::Error) -> Failure {
    Failure::Other(error.to_string())
}

/// A short-lived certificate is also due as soon as members warn about its expiry, so that renewing clears the warning.
fn is_due(validity: Validity, now_s: i64) -> bool {
    now_s >= validity.renew_at() || ExpiryStage::at(validity.not_after, now_s) != ExpiryStage::Fine
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_S: i64 = 1_800_000_000;

    #[test]
    fn a_certificate_is_due_with_a_third_of_its_validity_or_30_days_left() {
        let first_due_day = |days| (0..).find(|day| is_due(Validity::days(0, days), day * DAY_S));
        assert_eq!((first_due_day(300), first_due_day(60)), (Some(200), Some(30)));
    }

    #[test]
    fn renewal_keeps_the_common_name_and_sans() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("tls");
        assert!(CaDirectory::open(&path, NOW_S).is_err());
        let ca = CaDirectory::open_or_make(&path, "test", NOW_S).unwrap();
        let hosts = ["localhost".to_owned(), "10.0.0.1".to_owned()];
        let files = ca.issue("m1", &hosts, Usage::Both, 10).unwrap();
        ca.issue("root", &[], Usage::Client, 100).unwrap();
        assert!(ca.issue("ca", &[], Usage::Client, 100).is_err());
        let before = fs::read_to_string(&files.cert).unwrap();
        let ca = CaDirectory::open_or_make(&path, "test", NOW_S).unwrap();
        assert_eq!(ca.renew(365, false).unwrap(), ["m1"]);
        assert_ne!(fs::read_to_string(&files.cert).unwrap(), before);
        let list = ca.list().unwrap();
        assert_eq!(list[1], "m1: 365 days left, for localhost, 10.0.0.1");
        assert_eq!(list[2], "root: 100 days left");
        let later = CaDirectory::open(&path, NOW_S + 1).unwrap();
        assert_eq!(later.list().unwrap()[2], "root: 99 days left");
    }
}
