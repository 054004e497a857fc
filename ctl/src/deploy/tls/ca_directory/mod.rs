//! A directory with one CA and its certificates: `ca.pem`, `ca.key`, such a pair for each name, and `crl.pem`.
//!
//! During a rotation `ca.pem` holds several CA certificates. The one that matches `ca.key` signs, so one rename
//! switches the CA.

mod rotation;

use std::fs;
use std::path::{Path, PathBuf};

use tls::ExpiryStage;
use tls::make::{
    Authority, Inspected, Pair, Request, Usage, Validity, inspect, matches, permits, verify_chain,
};

use super::files::{self, PUBLIC};
use super::ledger::{self, Ledger, Records};
use super::own_ca;
use crate::model::failure::{Failure, without_errno};
use crate::output::time_left;
pub use rotation::NewCa;

const CA_FILE_STEM: &str = "ca";
const CRL_FILE_STEM: &str = "crl";

/// The key of a CA that is trusted already and does not sign yet.
const NEXT_KEY_FILE: &str = "ca.key.next";

/// The key of a CA that signs the clients' certificates instead of `ca.key`, until the next rotation.
const CLIENT_KEY_FILE: &str = "ca.key.clients";

/// The CRLs of CAs whose keys and records were lost. `crl.pem` repeats them.
pub(super) const INHERITED_CRL_FILE: &str = "crl.inherited";

/// Holds the chain of an organisation's CA, named after the CA's public key.
pub(super) const CHAIN_DIRECTORY: &str = "chains";

const CA_VALIDITY_YEARS: u32 = 10;

/// A CA and the directory that holds its files.
pub struct CaDirectory {
    directory: PathBuf,
    authority: Authority,
    /// The CA of [`CLIENT_KEY_FILE`].
    client_authority: Option<Authority>,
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
        let bundle = read(&cert)?;
        let load = |key: String| {
            let cert = certificate_of(&bundle, &key).unwrap_or(&bundle);
            Authority::from_pem(cert, &key).map_err(other)
        };
        let authority = load(read(&key)?)?;
        let client_key = files::read_if_present(&directory.join(CLIENT_KEY_FILE))?;
        let client_authority = client_key.map(load).transpose()?;
        Ok(Self { directory: directory.to_owned(), authority, client_authority, now_s })
    }

    /// Opens the CA, or creates it with this common name.
    ///
    /// # Errors
    /// When the CA cannot be written, or only one of its two files exists.
    pub fn open_or_make(directory: &Path, common_name: &str, now_s: i64) -> Result<Self, Failure> {
        if Self::exists(directory) {
            return Self::open(directory, now_s);
        }
        Self::create(directory, &NewCa::generate(common_name, now_s)?, now_s)
    }

    /// Makes `ca` the CA of a directory that has none.
    ///
    /// # Errors
    /// When the CA cannot be written.
    pub fn create(directory: &Path, ca: &NewCa, now_s: i64) -> Result<Self, Failure> {
        let (cert, key) = paths(directory, CA_FILE_STEM);
        files::create_directory(directory).map_err(|error| at(directory, &error))?;
        ca.write_chain(directory)?;
        ca.pair.write(&cert, &key).map_err(other)?;
        Self::open(directory, now_s)
    }

    /// Issues a certificate as `name`.pem, replacing any of that name. With `hosts` it is a member's, else a client's.
    ///
    /// # Errors
    /// When `name` is not usable as a file name, or the CA cannot issue a certificate for a host.
    pub fn issue(
        &self,
        name: &str,
        common_name: &str,
        hosts: &[String],
        days: u32,
    ) -> Result<Files, Failure> {
        let signer = self.signer(hosts);
        let chain = self.chain(signer)?;
        let mut request = Request {
            common_name: common_name.to_owned(),
            sans: hosts.to_vec(),
            usage: if hosts.is_empty() { Usage::Client } else { Usage::Both },
            validity: Validity::days(self.now_s, days),
        };
        own_ca::fit_constraints(&mut request, chain.as_deref().unwrap_or(signer.cert_pem()));
        let cannot =
            |error| Failure::Other(format!("cannot issue a certificate for {name}: {error}"));
        let mut pair = signer.issue(&request).map_err(cannot)?;
        pair.cert_pem.extend(chain);
        self.store(name, &pair)
    }

    /// Records a certificate, and makes it the one of `name`.
    ///
    /// # Errors
    /// When `name` is not usable as a file name, or a file cannot be written.
    pub fn store(&self, name: &str, pair: &Pair) -> Result<Files, Failure> {
        let (cert, key) = self.record_present(name)?;
        self.ledger().record(name, &pair.cert_pem)?;
        pair.write(&cert, &key).map_err(other)?;
        self.files(name)
    }

    /// The absolute paths of an issued certificate's files.
    ///
    /// # Errors
    /// When a file is missing.
    pub fn files(&self, name: &str) -> Result<Files, Failure> {
        let whole = |path: &Path| {
            let path = fs::canonicalize(path).map_err(|error| at(path, &error))?;
            Ok::<_, Failure>(path.display().to_string())
        };
        let (cert, key) = paths(&self.directory, name);
        let ca = whole(&paths(&self.directory, CA_FILE_STEM).0)?;
        Ok(Files { cert: whole(&cert)?, key: whole(&key)?, ca })
    }

    /// Whether `name` has a certificate for `hosts` and of `days` that is trusted and not due for renewal.
    pub fn is_current(&self, name: &str, hosts: &[String], days: u32) -> bool {
        let Some(found) = self.trusted(name) else { return false };
        let (validity, wanted) = (validity(&found), Validity::days(0, days));
        covers(&found.sans, hosts)
            && validity.not_after - validity.not_before == wanted.not_after - wanted.not_before
            && !is_due(validity, self.now_s)
    }

    /// The certificate of `name`, if it has its key, is signed by a CA in `ca.pem`, and is not revoked.
    pub fn trusted(&self, name: &str) -> Option<Inspected> {
        let (cert, key) = paths(&self.directory, name);
        let (cert, key) = (read(&cert).ok()?, read(&key).ok()?);
        if matches(&cert, &key) && self.accepts(&cert) { inspect(&cert).ok() } else { None }
    }

    /// Whether a CA in `ca.pem` signed this certificate, and it is not revoked.
    pub fn accepts(&self, cert_pem: &str) -> bool {
        self.has_issued(cert_pem) && !self.ledger().is_revoked(cert_pem)
    }

    /// The certificate of the CA that signs the members' certificates.
    pub fn signing_cert(&self) -> &str {
        self.authority.cert_pem()
    }

    /// Whether the name constraints of the signing CA and of its issuers permit this SAN.
    ///
    /// # Errors
    /// When the CA's chain cannot be read.
    pub fn permits(&self, san: &str) -> Result<bool, Failure> {
        let chain = self.chain(&self.authority)?;
        Ok(permits(chain.as_deref().unwrap_or(self.signing_cert()), san))
    }

    /// The certificates of an organisation's CA and of its issuers.
    fn chain(&self, ca: &Authority) -> Result<Option<String>, Failure> {
        files::read_if_present(&chain_path(&self.directory, ca.cert_pem())?)
    }

    /// The CA that signs a certificate with these SANs.
    fn signer(&self, sans: &[String]) -> &Authority {
        match &self.client_authority {
            Some(authority) if sans.is_empty() => authority,
            _ => &self.authority,
        }
    }

    /// Whether a CA in `ca.pem` signed this certificate, which may have expired since.
    pub fn has_issued(&self, cert_pem: &str) -> bool {
        self.bundle().is_ok_and(|bundle| is_signed_by(cert_pem, &bundle))
    }

    /// The text of `ca.pem`.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn bundle(&self) -> Result<String, Failure> {
        read(&paths(&self.directory, CA_FILE_STEM).0)
    }

    /// The record of issued and revoked certificates.
    pub fn ledger(&self) -> Ledger<'_> {
        Ledger { directory: &self.directory, now_s: self.now_s }
    }

    /// Revokes every unexpired certificate of `name`, and deletes its pair. Returns the number of certificates.
    ///
    /// # Errors
    /// When `name` is invalid, or a file cannot be written.
    pub fn revoke(&self, name: &str) -> Result<usize, Failure> {
        let (cert, key) = self.record_present(name)?;
        let count = self.ledger().revoke(name)?;
        self.write_crl()?;
        files::remove(&key)?;
        files::remove(&cert).map(|()| count)
    }

    /// The path of the CRL, which [`Self::write_crl`] creates.
    pub fn crl_path(&self) -> PathBuf {
        paths(&self.directory, CRL_FILE_STEM).0
    }

    /// Writes the CRL from the record.
    ///
    /// # Errors
    /// When the record cannot be read, or the CRL cannot be written.
    pub fn write_crl(&self) -> Result<(), Failure> {
        files::replace(&self.crl_path(), &self.new_crl()?, PUBLIC)
    }

    /// Keeps or takes `crl` if it matches the record, and else writes a new CRL. No two CRLs have the same text, so
    /// copies of the directory would otherwise replace each other's on the hosts forever.
    ///
    /// # Errors
    /// As [`Self::write_crl`].
    pub fn prefer_crl(&self, crl: &str) -> Result<(), Failure> {
        let (new, present) = (self.new_crl()?, files::read_if_present(&self.crl_path())?);
        let mut candidates = std::iter::once(crl).chain(present.as_deref());
        let chosen = candidates.find(|text| tls::revoke_the_same(text, &new)).unwrap_or(&new);
        if present.as_deref() == Some(chosen) {
            return Ok(());
        }
        files::replace(&self.crl_path(), chosen, PUBLIC)
    }

    fn new_crl(&self) -> Result<String, Failure> {
        let revoked = self.ledger().revoked()?;
        let serials = Vec::from_iter(revoked.keys().map(String::as_str));
        let validity = Validity::years(self.now_s, CA_VALIDITY_YEARS);
        let mut list = self.authority.revocation_list(&serials, validity).map_err(other)?;
        list.extend(files::read_if_present(&self.directory.join(INHERITED_CRL_FILE))?);
        Ok(list)
    }

    /// Runs [`Ledger::merge`], and deletes the revoked pairs, which a renewal would revive. Leaves the CRL to the caller.
    ///
    /// # Errors
    /// As [`Ledger::merge`].
    pub fn merge(&self, records: &Records) -> Result<Vec<String>, Failure> {
        let missed = self.ledger().merge(records)?;
        for name in self.names()? {
            let (cert, key) = paths(&self.directory, &name);
            if self.ledger().is_revoked(&read(&cert)?) {
                files::remove(&key)?;
                files::remove(&cert)?;
            }
        }
        Ok(missed)
    }

    /// Renews the certificates that are due, or all if `all` is set. Returns their names.
    ///
    /// # Errors
    /// When a certificate cannot be read or written.
    pub fn renew(&self, days: u32, all: bool) -> Result<Vec<String>, Failure> {
        self.issue_again(days, |_, found| all || is_due(validity(found), self.now_s))
    }

    /// Whether the directory has used an organisation's CA, whose certificates outlive the directory's keys.
    pub fn has_own_ca(&self) -> bool {
        self.directory.join(CHAIN_DIRECTORY).exists()
    }

    /// Deletes the CAs, and the certificates and keys that they have issued. Also deletes the records, unless
    /// [`Self::has_own_ca`]. Other files stay.
    ///
    /// # Errors
    /// When a file cannot be deleted.
    pub fn erase(&self) -> Result<(), Failure> {
        for name in self.names()? {
            let (cert, key) = paths(&self.directory, &name);
            if self.has_issued(&read(&cert)?) {
                files::remove(&key)?;
                files::remove(&cert)?;
            }
        }
        if !self.has_own_ca() {
            self.ledger().erase()?;
            files::remove(&self.directory.join(INHERITED_CRL_FILE))?;
        }
        for file in [NEXT_KEY_FILE, CLIENT_KEY_FILE] {
            files::remove(&self.directory.join(file))?;
        }
        let (cert, key) = paths(&self.directory, CA_FILE_STEM);
        [self.crl_path(), key, cert].iter().try_for_each(|path| files::remove(path))
    }

    /// One line per certificate, starting with the CA's.
    ///
    /// # Errors
    /// When a certificate cannot be read.
    pub fn list(&self) -> Result<Vec<String>, Failure> {
        let names = std::iter::once(CA_FILE_STEM.to_owned()).chain(self.names()?);
        let lines = names.map(|name| {
            let found = inspect(&read(&paths(&self.directory, &name).0)?).map_err(other)?;
            let mut left = time_left(found.not_after, self.now_s);
            if found.not_after >= self.now_s {
                left += " left";
            }
            let hosts = found.sans.join(", ");
            let hosts = if hosts.is_empty() { hosts } else { format!(", for {hosts}") };
            Ok(format!("{name}: {left}{hosts}"))
        });
        lines.collect()
    }

    fn issue_again(
        &self,
        days: u32,
        is_chosen: impl Fn(&str, &Inspected) -> bool,
    ) -> Result<Vec<String>, Failure> {
        let mut issued = Vec::new();
        for name in self.names()? {
            let cert = read(&paths(&self.directory, &name).0)?;
            let found = inspect(&cert).map_err(other)?;
            if is_chosen(&cert, &found) {
                let issued_s = self.ledger().issued_s(&name, &found)?;
                let new = self.issue(
                    &name,
                    found.common_name.as_ref().unwrap_or(&name),
                    &found.sans,
                    days,
                )?;
                let renewed = inspect(&read(Path::new(&new.cert))?).map_err(other)?;
                self.ledger().record_renewal(&name, &renewed, issued_s)?;
                issued.push(name);
            }
        }
        Ok(issued)
    }

    /// Checks `name`, and records its present certificate, which an earlier release may have issued. Returns its paths.
    fn record_present(&self, name: &str) -> Result<(PathBuf, PathBuf), Failure> {
        if [CA_FILE_STEM, CRL_FILE_STEM].contains(&name) || !ledger::is_file_name(name) {
            let text = format!("{name:?} is not a valid certificate name: choose another");
            return Err(Failure::Arguments(text));
        }
        let (cert, key) = paths(&self.directory, name);
        if let Some(present) = files::read_if_present(&cert)? {
            self.ledger().record(name, &present)?;
        }
        Ok((cert, key))
    }

    /// The names of the issued certificates, sorted.
    pub fn names(&self) -> Result<Vec<String>, Failure> {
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

/// The certificates of a bundle.
pub fn certificates(bundle: &str) -> impl Iterator<Item = &str> {
    const END: &str = "-----END CERTIFICATE-----";
    bundle.split_inclusive(END).filter(|part| part.ends_with(END)).map(str::trim)
}

/// Whether a bundle has this certificate, in any spelling.
pub fn contains(bundle: &str, cert_pem: &str) -> bool {
    let Ok(wanted) = inspect(cert_pem) else { return false };
    certificates(bundle).any(|cert| inspect(cert).is_ok_and(|found| found == wanted))
}

/// Whether each host is among the SANs.
pub fn covers(sans: &[String], hosts: &[String]) -> bool {
    hosts.iter().all(|host| sans.iter().any(|san| is_same_host(san, host)))
}

/// The newest certificate in `bundle` that belongs to the key. A renewed CA may have kept its key.
fn certificate_of<'a>(bundle: &'a str, key_pem: &str) -> Option<&'a str> {
    certificates(bundle).filter(|cert| matches(cert, key_pem)).last()
}

fn chain_path(directory: &Path, ca_pem: &str) -> Result<PathBuf, Failure> {
    let key = inspect(ca_pem).map_err(other)?.public_key_sha256;
    Ok(directory.join(CHAIN_DIRECTORY).join(format!("{key}.pem")))
}

fn is_signed_by(cert_pem: &str, bundle: &str) -> bool {
    let issued_s = |found: Inspected| found.not_before + tls::make::CLOCK_SKEW_S;
    inspect(cert_pem)
        .is_ok_and(|found| verify_chain(cert_pem, bundle, Usage::Client, issued_s(found)).is_ok())
}

fn is_same_host(one: &str, other: &str) -> bool {
    let address = |text: &str| text.parse::<std::net::IpAddr>().ok();
    one.eq_ignore_ascii_case(other) || address(one).is_some_and(|one| Some(one) == address(other))
}

fn validity(found: &Inspected) -> Validity {
    Validity { not_before: found.not_before, not_after: found.not_after }
}

fn paths(directory: &Path, name: &str) -> (PathBuf, PathBuf) {
    (directory.join(format!("{name}.pem")), directory.join(format!("{name}.key")))
}

fn read(path: &Path) -> Result<String, Failure> {
    /// A certificate or key has a few KiB.
    const BYTES_MAX: u64 = 4 << 20;
    bounded::text::read(path, BYTES_MAX).map_err(|error| at(path, &error))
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
    const DAY_S: i64 = 24 * 3600;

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
        let files = ca.issue("m1", "m1", &hosts, 10).unwrap();
        ca.issue("root", "root", &[], 100).unwrap();
        assert!(ca.issue("ca", "ca", &[], 100).is_err());
        let before = fs::read_to_string(&files.cert).unwrap();
        let ca = CaDirectory::open_or_make(&path, "test", NOW_S).unwrap();
        assert_eq!(ca.renew(365, false).unwrap(), ["m1"]);
        assert_ne!(fs::read_to_string(&files.cert).unwrap(), before);
        let list = ca.list().unwrap();
        assert_eq!(list[1], "m1: 365 days left, for localhost, 10.0.0.1");
        assert_eq!(list[2], "root: 100 days left");
        let later = CaDirectory::open(&path, NOW_S + 1).unwrap();
        assert_eq!(later.list().unwrap()[2], "root: 99 days left");
        let too_late = CaDirectory::open(&path, NOW_S + 101 * DAY_S).unwrap();
        assert_eq!(too_late.list().unwrap()[2], "root: expired");
    }

    #[test]
    fn revocation_covers_replaced_certificates_until_they_expire() {
        let directory = tempfile::tempdir().unwrap();
        let ca = CaDirectory::open_or_make(directory.path(), "test", NOW_S).unwrap();
        let issue = |name, days| read(Path::new(&ca.issue(name, name, &[], days).unwrap().cert));
        let [first, second, other] = [("app", 40), ("app", 100), ("other", 100)]
            .map(|(name, days)| issue(name, days).unwrap());
        assert_eq!(ca.revoke("app").unwrap(), 2);
        assert_eq!(
            [&first, &second, &other].map(|it| ca.ledger().is_revoked(it)),
            [true, true, false]
        );
        assert!(!ca.is_current("app", &[], 100) && ca.is_current("other", &[], 100));
        let later = CaDirectory::open(directory.path(), NOW_S + 41 * DAY_S).unwrap();
        let revoked = Vec::from_iter(later.ledger().revoked().unwrap().into_keys());
        assert_eq!(revoked, [inspect(&second).unwrap().serial]);
        assert!(ca.revoke("../other").is_err());
    }

    #[test]
    fn rotation_trusts_the_new_ca_before_it_signs_and_the_old_one_until_the_end() {
        let directory = tempfile::tempdir().unwrap();
        let open = || CaDirectory::open_or_make(directory.path(), "test", NOW_S).unwrap();
        let app = || read(&directory.path().join("app.pem")).unwrap();
        open().issue("app", "user", &[], 100).unwrap();
        let old = app();
        open().add_next_ca(&NewCa::generate("next", NOW_S).unwrap()).unwrap();
        let both = open().bundle().unwrap();
        open().add_next_ca(&NewCa::generate("again", NOW_S).unwrap()).unwrap();
        assert_eq!(open().bundle().unwrap(), both);
        assert!(open().reissue(100, |_| true).unwrap().is_empty(), "the old CA still signs");

        open().switch_to_next_ca().unwrap();
        assert_eq!(open().reissue(100, |_| true).unwrap(), ["app"]);
        assert_eq!(inspect(&app()).unwrap().common_name.unwrap(), "user");
        assert!(open().has_issued(&old) && open().has_issued(&app()));
        open().drop_other_cas().unwrap();
        assert!(!open().has_issued(&old) && open().has_issued(&app()));
    }

    #[test]
    fn ca_for_clients_is_unknown_to_old_members_and_locks_no_client_out() {
        let directory = tempfile::tempdir().unwrap();
        let open = || CaDirectory::open_or_make(directory.path(), "test", NOW_S).unwrap();
        let cert = |name: &str| read(&paths(directory.path(), name).0).unwrap();
        open().issue("app", "app", &[], 100).unwrap();
        let (old_bundle, old_app) = (open().bundle().unwrap(), cert("app"));
        open().add_ca_for_clients(&NewCa::generate("clients", NOW_S).unwrap()).unwrap();
        open().issue("m1", "m1", &["a".to_owned()], 100).unwrap();
        assert_eq!(open().reissue(100, |_| true).unwrap(), ["app"]);
        assert!(!is_signed_by(&cert("app"), &old_bundle) && is_signed_by(&cert("m1"), &old_bundle));
        open().drop_other_cas().unwrap();
        assert!(open().accepts(&old_app) && open().accepts(&cert("app")));

        open().add_next_ca(&NewCa::generate("next", NOW_S).unwrap()).unwrap();
        open().switch_to_next_ca().unwrap();
        assert_eq!(open().reissue(100, |_| true).unwrap(), ["app", "m1"]);
        open().drop_other_cas().unwrap();
        assert_eq!(certificates(&open().bundle().unwrap()).count(), 1);

        fs::write(directory.path().join("age.key"), "the operator's").unwrap();
        open().erase().unwrap();
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}
