//! A CA's record of the certificates that it has issued and revoked.
//!
//! A renewal replaces `NAME.pem`, but a host may keep the earlier certificate. So `issued/NAME/` has a file for each
//! certificate until it expires, and a revocation moves the files to `revoked/`. One file per certificate lets several
//! commands issue at once. The file is `SERIAL.pem`, or `SERIAL.json` for a certificate of another copy of the directory.
//! A renewed certificate has both.
//!
//! `revoked/names/NAME.time` has the time of that name's last revocation. It covers the certificates that other copies had
//! issued by then, and their renewals, as soon as [`Ledger::merge`] learns of them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tls::make::{CLOCK_SKEW_S, Inspected, inspect};

use super::files::{self, PUBLIC, failed};
use crate::model::failure::Failure;

pub(super) const ISSUED_DIRECTORY: &str = "issued";
pub(super) const REVOKED_DIRECTORY: &str = "revoked";
const NAMES_DIRECTORY: &str = "revoked/names";

/// The record in one CA's directory.
pub struct Ledger<'a> {
    /// The CA's directory.
    pub directory: &'a Path,
    /// Certificates that expired before this time, in seconds since 1970, are deleted.
    pub now_s: i64,
}

/// Certificates by their serial number.
pub type Certificates = BTreeMap<String, Lifetime>;

/// The times of a certificate, in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Lifetime {
    /// When the certificate was issued. A renewal inherits this time, so it does not escape a revocation that its copy of
    /// the directory has not seen yet.
    pub issued_s: i64,
    pub expiry_s: i64,
}

/// The content of a ledger, as the copies of a directory exchange it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Records {
    /// The valid certificates of each name.
    issued: BTreeMap<String, Certificates>,
    pub revoked: Certificates,
    /// When each name was last revoked, in seconds since 1970.
    revoked_names: BTreeMap<String, i64>,
}

impl Ledger<'_> {
    /// Records that `name` has this certificate. Text that is no certificate is ignored.
    ///
    /// # Errors
    /// When the copy cannot be written.
    pub fn record(&self, name: &str, cert_pem: &str) -> Result<(), Failure> {
        let Ok(found) = inspect(cert_pem) else { return Ok(()) };
        let issued = self.issued_directory(name);
        if self.is_revoked(cert_pem) || self.unexpired(&issued)?.contains_key(&found.serial) {
            return Ok(());
        }
        let [copy, _] = paths(&issued, &found.serial);
        files::replace(&copy, cert_pem, PUBLIC)
    }

    /// When this certificate of `name` was issued, or the first one that it renews.
    ///
    /// # Errors
    /// When the record cannot be read.
    pub fn issued_s(&self, name: &str, cert: &Inspected) -> Result<i64, Failure> {
        let recorded = self.unexpired(&self.issued_directory(name))?.remove(&cert.serial);
        Ok(recorded.unwrap_or(Lifetime::of(cert)).issued_s)
    }

    /// Records that this certificate of `name` renews one of `issued_s`.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn record_renewal(
        &self,
        name: &str,
        cert: &Inspected,
        issued_s: i64,
    ) -> Result<(), Failure> {
        let [_, note] = paths(&self.issued_directory(name), &cert.serial);
        Lifetime { issued_s, ..Lifetime::of(cert) }.write(&note)
    }

    /// Marks all certificates of `name` as revoked, and returns their number.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn revoke(&self, name: &str) -> Result<usize, Failure> {
        let all = self.unexpired(&self.issued_directory(name))?;
        if all.is_empty() {
            return Ok(0);
        }
        // Other copies recognise a new revocation by its later time, whatever the clocks say.
        let earliest_s =
            self.revoked_names()?.get(name).map_or(0, |last_s| last_s.saturating_add(1));
        self.note_revocation(name, self.now_s.max(earliest_s))?;
        for serial in all.keys() {
            self.move_to_revoked(name, serial)?;
        }
        Ok(all.len())
    }

    /// Whether this certificate has been revoked.
    pub fn is_revoked(&self, cert_pem: &str) -> bool {
        let Ok(found) = inspect(cert_pem) else { return false };
        paths(&self.revoked_directory(), &found.serial).iter().any(|path| path.exists())
    }

    /// The certificates for the CRL.
    ///
    /// # Errors
    /// When the record cannot be read.
    pub fn revoked(&self) -> Result<Certificates, Failure> {
        self.unexpired(&self.revoked_directory())
    }

    /// The names that have an unexpired certificate which is not revoked.
    ///
    /// # Errors
    /// When the record cannot be read.
    pub fn issued_names(&self) -> Result<Vec<String>, Failure> {
        Ok(self.records()?.issued.into_keys().collect())
    }

    /// The whole record.
    ///
    /// # Errors
    /// When the record cannot be read.
    pub fn records(&self) -> Result<Records, Failure> {
        let mut issued = BTreeMap::new();
        for (name, directory) in entries(&self.directory.join(ISSUED_DIRECTORY))? {
            issued.insert(name, self.unexpired(&directory)?);
        }
        issued.retain(|_, certificates| !certificates.is_empty());
        Ok(Records { issued, revoked: self.revoked()?, revoked_names: self.revoked_names()? })
    }

    /// Adds the records of another copy, and revokes the certificates that a revocation on either side has missed.
    /// Returns the name of each such certificate.
    ///
    /// # Errors
    /// When `other` is invalid, or a file cannot be written.
    pub fn merge(&self, other: &Records) -> Result<Vec<String>, Failure> {
        other.check()?;
        let (own, mut missed) = (self.records()?, Vec::new());
        for (name, serial, _) in own.all_issued() {
            if other.revoked.contains_key(serial) {
                self.move_to_revoked(name, serial)?;
            } else if other.has_missed(&own, name, serial) {
                self.move_to_revoked(name, serial)?;
                missed.push(name.clone());
            }
        }
        for (name, serial, lifetime) in other.all_issued() {
            if own.has_missed(other, name, serial) && lifetime.expiry_s >= self.now_s {
                self.add(&self.revoked_directory(), serial, lifetime)?;
                missed.push(name.clone());
            } else if !own.revoked.contains_key(serial) {
                self.add(&self.issued_directory(name), serial, lifetime)?;
            }
        }
        for (serial, lifetime) in &other.revoked {
            self.add(&self.revoked_directory(), serial, *lifetime)?;
        }
        // Last, so that an interrupted merge comes to the same result when it is repeated.
        for (name, revoked_s) in &other.revoked_names {
            if own.revoked_names.get(name) < Some(revoked_s) {
                self.note_revocation(name, *revoked_s)?;
            }
        }
        Ok(missed)
    }

    /// Deletes the record.
    ///
    /// # Errors
    /// When a file cannot be deleted.
    pub fn erase(&self) -> Result<(), Failure> {
        files::remove_directory(&self.directory.join(ISSUED_DIRECTORY))?;
        files::remove_directory(&self.revoked_directory())
    }

    fn add(&self, directory: &Path, serial: &str, lifetime: Lifetime) -> Result<(), Failure> {
        let [copy, note] = paths(directory, serial);
        if copy.exists() || note.exists() || lifetime.expiry_s < self.now_s {
            return Ok(());
        }
        lifetime.write(&note)
    }

    fn move_to_revoked(&self, name: &str, serial: &str) -> Result<(), Failure> {
        let sources = paths(&self.issued_directory(name), serial);
        for (from, to) in sources.iter().zip(paths(&self.revoked_directory(), serial)) {
            if let Some(text) = files::read_if_present(from)? {
                files::replace(&to, &text, PUBLIC)?;
                files::remove(from)?;
            }
        }
        Ok(())
    }

    fn note_revocation(&self, name: &str, revoked_s: i64) -> Result<(), Failure> {
        let path = self.directory.join(NAMES_DIRECTORY).join(format!("{name}.time"));
        files::replace(&path, &format!("{revoked_s}\n"), PUBLIC)
    }

    fn revoked_names(&self) -> Result<BTreeMap<String, i64>, Failure> {
        let mut all = BTreeMap::new();
        for (file, path) in entries(&self.directory.join(NAMES_DIRECTORY))? {
            let Some(name) = file.strip_suffix(".time") else { continue };
            let revoked_s = files::read(&path)?.trim().parse::<i64>();
            all.insert(name.to_owned(), revoked_s.map_err(|error| damaged(&path, error))?);
        }
        Ok(all)
    }

    fn issued_directory(&self, name: &str) -> PathBuf {
        self.directory.join(ISSUED_DIRECTORY).join(name)
    }

    fn revoked_directory(&self) -> PathBuf {
        self.directory.join(REVOKED_DIRECTORY)
    }

    /// The unexpired certificates in `directory`. Deletes the others.
    fn unexpired(&self, directory: &Path) -> Result<Certificates, Failure> {
        let mut all = Certificates::new();
        for (file, path) in entries(directory)? {
            let (serial, lifetime) = match file.rsplit_once('.') {
                Some((_, "pem")) => {
                    let found =
                        inspect(&files::read(&path)?).map_err(|error| damaged(&path, error))?;
                    (found.serial.clone(), Lifetime::of(&found))
                }
                Some((serial, "json")) => {
                    let lifetime = serde_json::from_str(&files::read(&path)?);
                    (serial.to_owned(), lifetime.map_err(|error| damaged(&path, error))?)
                }
                _ => continue,
            };
            if lifetime.expiry_s < self.now_s {
                files::remove(&path)?;
            } else {
                let known = all.entry(serial).or_insert(lifetime);
                known.issued_s = known.issued_s.min(lifetime.issued_s);
            }
        }
        Ok(all)
    }
}

impl Lifetime {
    fn of(cert: &Inspected) -> Self {
        Self { issued_s: cert.not_before + CLOCK_SKEW_S, expiry_s: cert.not_after }
    }

    fn write(self, path: &Path) -> Result<(), Failure> {
        files::replace(
            path,
            &serde_json::to_string(&self).expect("a lifetime is plain JSON"),
            PUBLIC,
        )
    }
}

impl Records {
    fn all_issued(&self) -> impl Iterator<Item = (&String, &String, Lifetime)> {
        self.issued.iter().flat_map(|(name, certificates)| {
            certificates.iter().map(move |(serial, lifetime)| (name, serial, *lifetime))
        })
    }

    /// Whether this side has revoked `name` without knowing of a certificate that `issuer` had issued by then.
    fn has_missed(&self, issuer: &Self, name: &str, serial: &str) -> bool {
        let Some(revoked_s) = self.revoked_names.get(name) else { return false };
        if issuer.revoked_names.get(name) >= Some(revoked_s) {
            // The issuer knows of the revocation, so its certificate is a replacement.
            return false;
        }
        let is_issued = self.issued.get(name).is_some_and(|known| known.contains_key(serial));
        if is_issued || self.revoked.contains_key(serial) {
            return false;
        }
        issuer.issued[name][serial].issued_s <= *revoked_s
    }

    /// The names and serial numbers become paths.
    fn check(&self) -> Result<(), Failure> {
        let invalid = |text: &str| {
            Err(Failure::Other(format!(
                "its record of certificates has the invalid entry {text:?}"
            )))
        };
        for name in self.issued.keys().chain(self.revoked_names.keys()) {
            if !is_file_name(name) {
                return invalid(name);
            }
        }
        for serial in self.all_issued().map(|(_, serial, _)| serial).chain(self.revoked.keys()) {
            let is_hexadecimal = serial.bytes().all(|digit| digit.is_ascii_hexdigit());
            if !is_hexadecimal || serial.is_empty() || !serial.len().is_multiple_of(2) {
                return invalid(serial);
            }
        }
        Ok(())
    }
}

/// Whether a certificate's name is usable as the name of a file.
pub(super) fn is_file_name(name: &str) -> bool {
    !name.is_empty() && !name.starts_with('.') && !name.contains('/')
}

/// The two files that can record a certificate: its copy, and its [`Lifetime`].
fn paths(directory: &Path, serial: &str) -> [PathBuf; 2] {
    ["pem", "json"].map(|extension| directory.join(format!("{serial}.{extension}")))
}

/// The names and paths in a directory, without hidden files. A missing directory has none.
fn entries(directory: &Path) -> Result<Vec<(String, PathBuf)>, Failure> {
    if !directory.is_dir() {
        return Ok(Vec::new());
    }
    let unreadable = |error| failed("read", directory, &error);
    let mut all = Vec::new();
    for entry in fs::read_dir(directory).map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        all.push((entry.file_name().to_string_lossy().into_owned(), entry.path()));
    }
    all.retain(|(name, _)| is_file_name(name));
    Ok(all)
}

fn damaged(path: &Path, error: impl std::fmt::Display) -> Failure {
    Failure::Other(format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;
    use crate::deploy::tls::ca_directory::{CaDirectory, NewCa};

    const START_S: i64 = 1_800_000_000;

    /// A copy of a certificate directory.
    struct Workstation(TempDir);

    impl Workstation {
        /// Two copies that both know of one certificate of `app`.
        fn pair() -> [Self; 2] {
            let ca = NewCa::generate("test", START_S).unwrap();
            let copies = [(); 2].map(|()| Self(tempfile::tempdir().unwrap()));
            for copy in &copies {
                CaDirectory::create(copy.0.path(), &ca, START_S).unwrap();
            }
            copies[0].issue(0);
            copies[1].merge(&copies[0]);
            copies
        }

        fn at(&self, second: i64) -> CaDirectory {
            CaDirectory::open(self.0.path(), START_S + second).unwrap()
        }

        fn issue(&self, second: i64) -> String {
            files::read(Path::new(&self.at(second).issue("app", "app", &[], 100).unwrap().cert))
                .unwrap()
        }

        fn merge(&self, other: &Self) -> Vec<String> {
            self.at(100).merge(&other.at(100).ledger().records().unwrap()).unwrap()
        }
    }

    /// Lets `first` merge first, and returns which certificates both copies accept afterwards.
    fn accepted<const N: usize>(
        first: &Workstation,
        second: &Workstation,
        certs: [&str; N],
    ) -> [bool; N] {
        first.merge(second);
        second.merge(first);
        assert!(first.merge(second).is_empty());
        let [one, other] = [first, second].map(|copy| copy.at(100).ledger().records().unwrap());
        assert_eq!(one, other);
        certs.map(|cert| first.at(100).accepts(cert))
    }

    #[test]
    fn revocation_covers_another_copys_renewal_whichever_copy_merges_first() {
        for is_operator_first in [true, false] {
            let [operator, job] = Workstation::pair();
            let renewed = job.issue(10);
            operator.at(10).revoke("app").unwrap();
            let replacement = operator.issue(10);
            let (first, second) =
                if is_operator_first { (&operator, &job) } else { (&job, &operator) };
            assert_eq!(accepted(first, second, [&renewed, &replacement]), [false, true]);
            assert!(job.at(100).names().unwrap().is_empty(), "the job would renew it again");
        }
    }

    #[test]
    fn certificate_that_another_copy_issues_after_the_revocation_stays_valid() {
        let [operator, colleague] = Workstation::pair();
        operator.at(10).revoke("app").unwrap();
        let replacement = colleague.issue(20);
        assert_eq!(accepted(&operator, &colleague, [&replacement]), [true]);
    }

    #[test]
    fn renewal_in_a_copy_that_lacks_the_revocation_does_not_revive_the_name() {
        let [job, operator] = Workstation::pair();
        operator.at(10).revoke("app").unwrap();
        for second in [20, 30] {
            assert_eq!(job.at(second).renew(100, true).unwrap(), ["app"]);
        }
        let renewed = files::read(&job.0.path().join("app.pem")).unwrap();
        assert_eq!(accepted(&job, &operator, [&renewed]), [false]);
    }

    #[test]
    fn second_revocation_in_an_older_copy_covers_the_first_replacement() {
        let [operator, colleague] = Workstation::pair();
        operator.at(10).revoke("app").unwrap();
        let first = operator.issue(10);
        colleague.at(20).revoke("app").unwrap();
        let second = colleague.issue(20);
        assert_eq!(accepted(&colleague, &operator, [&first, &second]), [false, true]);
    }

    #[test]
    fn records_cannot_name_a_path_outside_the_ledger() {
        let [copy, _] = Workstation::pair();
        let lifetime = Lifetime { issued_s: 0, expiry_s: i64::MAX };
        let by_name = Records { revoked_names: [("../x".into(), 1)].into(), ..Records::default() };
        let by_serial =
            Records { revoked: [("../x".into(), lifetime)].into(), ..Records::default() };
        for records in [by_name, by_serial] {
            copy.at(0).merge(&records).unwrap_err();
        }
    }
}
