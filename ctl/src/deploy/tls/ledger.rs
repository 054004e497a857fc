//! A CA's record of the certificates that it has issued and revoked.
//!
//! A renewal replaces `NAME.pem`, but a host may keep the earlier certificate. So `issued/NAME/` has a copy of each
//! certificate until it expires, and a revocation moves the copies to `revoked/`. One file per certificate lets several
//! commands issue at once.

use std::fs;
use std::path::{Path, PathBuf};

use tls::make::{Inspected, inspect};

use super::files::{self, PUBLIC, failed};
use crate::model::failure::Failure;

/// The record in one CA's directory.
pub struct Ledger<'a> {
    /// The CA's directory.
    pub directory: &'a Path,
    /// Certificates that expired before this time, in seconds since 1970, are deleted.
    pub now_s: i64,
}

impl Ledger<'_> {
    /// Records that `name` has this certificate. Text that is no certificate is ignored.
    ///
    /// # Errors
    /// When the copy cannot be written.
    pub fn record(&self, name: &str, cert_pem: &str) -> Result<(), Failure> {
        let Ok(found) = inspect(cert_pem) else { return Ok(()) };
        let issued = self.directory.join("issued").join(name);
        if self.is_revoked(cert_pem) || self.unexpired(&issued)?.contains(&found) {
            return Ok(());
        }
        files::replace(&copy(&issued, &found.serial), cert_pem, PUBLIC)
    }

    /// Marks all certificates of `name` as revoked, and returns their number.
    ///
    /// # Errors
    /// When a copy cannot be moved.
    pub fn revoke(&self, name: &str) -> Result<usize, Failure> {
        let issued = self.directory.join("issued").join(name);
        let all = self.unexpired(&issued)?;
        for Inspected { serial, .. } in &all {
            let (from, to) = (copy(&issued, serial), copy(&self.revoked_directory(), serial));
            files::replace(&to, &files::read(&from)?, PUBLIC)?;
            files::remove(&from)?;
        }
        Ok(all.len())
    }

    /// Whether this certificate has been revoked.
    pub fn is_revoked(&self, cert_pem: &str) -> bool {
        inspect(cert_pem).is_ok_and(|found| copy(&self.revoked_directory(), &found.serial).exists())
    }

    /// The certificates for the CRL, sorted by serial number.
    ///
    /// # Errors
    /// When the record cannot be read.
    pub fn revoked(&self) -> Result<Vec<Inspected>, Failure> {
        self.unexpired(&self.revoked_directory())
    }

    /// Deletes the record.
    ///
    /// # Errors
    /// When a file cannot be deleted.
    pub fn erase(&self) -> Result<(), Failure> {
        files::remove_directory(&self.directory.join("issued"))?;
        files::remove_directory(&self.revoked_directory())
    }

    fn revoked_directory(&self) -> PathBuf {
        self.directory.join("revoked")
    }

    /// The unexpired certificates in `directory`. Deletes the others.
    fn unexpired(&self, directory: &Path) -> Result<Vec<Inspected>, Failure> {
        if !directory.exists() {
            return Ok(Vec::new());
        }
        let unreadable = |error| failed("read", directory, &error);
        let mut all = Vec::new();
        for entry in fs::read_dir(directory).map_err(unreadable)? {
            let path = entry.map_err(unreadable)?.path();
            if path.extension().is_none_or(|extension| extension != "pem") {
                continue;
            }
            let found = inspect(&files::read(&path)?);
            let found =
                found.map_err(|error| Failure::Other(format!("{}: {error}", path.display())))?;
            if found.not_after < self.now_s { files::remove(&path)? } else { all.push(found) }
        }
        all.sort_by(|one, other| one.serial.cmp(&other.serial));
        Ok(all)
    }
}

fn copy(directory: &Path, serial: &str) -> PathBuf {
    directory.join(format!("{serial}.pem"))
}
