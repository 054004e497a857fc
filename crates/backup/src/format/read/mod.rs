//! Reads an etcd database file, or a backup, which is a database followed by its SHA-256. Supports files from etcd 3.4
//! to 3.7 and from Quorate.
//!
//! - [`BackupFile`]: the file, its checksum, and all state other than keys
//! - [`Rows`]: every version of every key, in order of revision

mod archive;
mod error;
mod file_type;
mod rows;
#[cfg(test)]
mod tests;

use std::fs::File;
use std::io::{Read, Seek};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::etcdserverpb::AlarmMember;
use api::{Version, authpb};
use aws_lc_rs::digest::{Context, SHA256, SHA256_OUTPUT_LEN};
use bolt::{Cipher, Reader};
use prost::Message;
use raft::SnapshotLineage;
use store::{LeaseId, Role, User};

pub use error::ReadError;
pub use rows::{Row, Rows};

use crate::format::records::{self, Lease, StoredMember};

/// A backup is this much longer than a multiple of [`SECTOR_BYTES`]; etcd's rule.
const CHECKSUM_BYTES: u64 = SHA256_OUTPUT_LEN as u64;
const SECTOR_BYTES: u64 = 512;

/// The most that an error quotes of a storage version.
const VERSION_BYTES_MAX: usize = 32;

/// Read buffer size for computing the checksum.
const BLOCK_BYTES: usize = 256 << 10;

/// SHA-256 of a database.
pub(crate) type Sum = [u8; SHA256_OUTPUT_LEN];

/// A database file or backup, which must not change while it is open. Holds only a few pages and one pair in memory.
#[derive(Debug)]
pub struct BackupFile {
    path: PathBuf,
    file: File,
    reader: Reader,
    /// File size without the trailing checksum.
    database_bytes: u64,
    sum: Option<Sum>,
    /// A compressed tar held it under the name `db`, as the earlier etcd charm packs a database without a checksum.
    is_charm_archive: bool,
    cipher: Option<Arc<dyn Cipher>>,
}

/// Whether authentication is enabled, and the auth revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuthSummary {
    /// Authentication is enabled.
    pub is_enabled: bool,
    /// Goes up with every change of users and roles.
    pub revision: u64,
}

impl BackupFile {
    /// Opens a file.
    ///
    /// # Errors
    /// When it cannot be read, is no database, or not one of etcd.
    pub fn open(path: &Path) -> Result<Self, ReadError> {
        Self::open_with(path, None)
    }

    /// As [`Self::open`], for a temporary file that may be encrypted with `cipher`.
    pub(crate) fn open_with(
        path: &Path,
        cipher: Option<Arc<dyn Cipher>>,
    ) -> Result<Self, ReadError> {
        Self::from_file(Self::open_regular(path)?, path, cipher)
    }

    /// As [`Self::open`], but first unpacks a gzip, zip or tar archive into an unnamed file in `scratch`.
    ///
    /// # Errors
    /// Also when the archive is damaged, does not hold exactly one database, or does not fit.
    pub fn open_or_unpack(path: &Path, scratch: &Path) -> Result<Self, ReadError> {
        let file = Self::open_regular(path)?;
        let Some(unpacked) = archive::unpack(&file, path, scratch)? else {
            return Self::from_file(file, path, None);
        };
        let is_charm_archive = unpacked.is_charm_archive;
        Ok(Self { is_charm_archive, ..Self::from_file(unpacked.file, path, None)? })
    }

    fn open_regular(path: &Path) -> Result<File, ReadError> {
        let at = |doing| move |error| ReadError::io(doing, path, error);
        if path.is_dir() {
            let file_type =
                "a directory; pass the file inside it (member/snap/db in a data directory)";
            return Err(ReadError::Other { path: path.to_owned(), file_type });
        }
        // Before opening it: a pipe without a writer would block.
        bounded::check_regular_file(path, u64::MAX).map_err(at("opening"))?;
        File::open(path).map_err(at("opening"))
    }

    fn from_file(
        mut file: File,
        path: &Path,
        cipher: Option<Arc<dyn Cipher>>,
    ) -> Result<Self, ReadError> {
        let decrypt =
            |at, bytes: &mut [u8]| cipher.iter().for_each(|cipher| cipher.apply(at, bytes));
        let at = |doing| move |error| ReadError::io(doing, path, error);
        file.rewind().map_err(at("reading"))?;
        let found = file.metadata().map_err(at("reading the metadata of"))?;
        let mut start = Vec::new();
        (&file)
            .take(file_type::START_BYTES as u64)
            .read_to_end(&mut start)
            .map_err(at("reading"))?;
        decrypt(0, &mut start);
        if let Some(file_type) = file_type::detect(&start) {
            return Err(ReadError::Other { path: path.to_owned(), file_type });
        }
        let has_sum = found.len() % SECTOR_BYTES == CHECKSUM_BYTES;
        let database_bytes = found.len() - if has_sum { CHECKSUM_BYTES } else { 0 };
        let mut sum = Sum::default();
        if has_sum {
            file.read_exact_at(&mut sum, database_bytes).map_err(at("reading"))?;
            decrypt(database_bytes, &mut sum);
        }
        let reader =
            Reader::from_file(file.try_clone().map_err(at("opening"))?, path, cipher.clone())?;
        if reader.bucket(b"key")?.is_none() {
            let file_type = "a bolt database of another program: it has no bucket \"key\"";
            return Err(ReadError::Other { path: path.to_owned(), file_type });
        }
        let (path, sum) = (path.to_owned(), has_sum.then_some(sum));
        Ok(Self { path, file, reader, database_bytes, sum, is_charm_archive: false, cipher })
    }

    /// The checksum that follows the database, not verified. Without one, the file is a copy from a data directory.
    pub(crate) fn stored_sum(&self) -> Option<Sum> {
        self.sum
    }

    /// The path that the file was opened with.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Size of the database in bytes, without the trailing checksum.
    pub fn database_bytes(&self) -> u64 {
        self.database_bytes
    }

    /// Computes the database's SHA-256 and, unless `may_be_wrong` is set, verifies it against the trailing checksum.
    /// Reads the whole file.
    ///
    /// # Errors
    /// When the checksum is missing or wrong, or the file cannot be read.
    pub fn sum(&self, may_be_wrong: bool) -> Result<Sum, ReadError> {
        if self.sum.is_none() && self.is_charm_archive && !may_be_wrong {
            // gzip's checksum covers the transport. The page check covers a copy that was torn while etcd wrote.
            self.reader.check()?;
        } else if self.sum.is_none() && !may_be_wrong {
            return Err(ReadError::MissingChecksum { path: self.path.clone() });
        }
        let found = self.digest().map_err(|error| ReadError::io("reading", &self.path, error))?;
        match self.sum {
            Some(expected) if expected != found && !may_be_wrong => {
                Err(ReadError::ChecksumMismatch {
                    path: self.path.clone(),
                    expected: base16ct::lower::encode_string(&expected),
                    found: base16ct::lower::encode_string(&found),
                })
            }
            _ => Ok(found),
        }
    }

    fn digest(&self) -> std::io::Result<Sum> {
        let mut digest = Context::new(&SHA256);
        let mut buffer = vec![0; BLOCK_BYTES];
        for at in (0..self.database_bytes).step_by(BLOCK_BYTES) {
            let block = &mut buffer[..(self.database_bytes - at).min(BLOCK_BYTES as u64) as usize];
            self.file.read_exact_at(block, at)?;
            self.cipher.iter().for_each(|cipher| cipher.apply(at, block));
            digest.update(block);
        }
        Ok(digest.finish().as_ref().try_into().expect("a SHA-256 has 32 bytes"))
    }

    /// Every version of every key, in order of revision.
    ///
    /// # Errors
    /// When the list of buckets is damaged.
    pub fn rows(&self) -> Result<Rows<'_>, ReadError> {
        Ok(Rows::new(&self.path, self.reader.bucket(b"key")?))
    }

    /// The revision below which reads are refused; `None` before the first compaction. A compaction that
    /// had only begun counts: etcd goes on with it when it starts.
    ///
    /// # Errors
    /// When it is damaged.
    pub fn compacted_revision(&self) -> Result<Option<i64>, ReadError> {
        let mut compacted = None;
        for name in ["finishedCompactRev", "scheduledCompactRev"] {
            let Some(value) = self.value("meta", name.as_bytes())? else { continue };
            let damaged =
                || ReadError::content(&self.path, format!("{name} is not a valid revision"));
            let (revision, _) = records::parse_revision(&value).ok_or_else(damaged)?;
            compacted = compacted.max(Some(revision.main));
        }
        Ok(compacted.filter(|revision| *revision > 0))
    }

    /// The index of the last raft entry applied to the database (`consistent_index`); `None` in a new database.
    ///
    /// # Errors
    /// When it is damaged.
    pub fn applied_index(&self) -> Result<Option<u64>, ReadError> {
        self.number("meta", "consistent_index")
    }

    /// The cluster that has written the file; `None` for etcd and for releases before 0.6.
    ///
    /// # Errors
    /// When it is damaged.
    pub fn lineage(&self) -> Result<Option<SnapshotLineage>, ReadError> {
        // An etcd that was restored from the file keeps the key, and never updates it.
        if self.reader().has_commits() {
            return Ok(None);
        }
        let text = self.value("meta", crate::format::records::LINEAGE_KEY)?;
        let parsed = text.map(|text| serde_json::from_slice(&text)).transpose();
        parsed.map_err(|_| ReadError::content(&self.path, "the cluster's lineage is damaged"))
    }

    /// Every lease with its time to live in seconds.
    ///
    /// # Errors
    /// When one is damaged.
    pub fn leases(&self) -> Result<Vec<(LeaseId, i64)>, ReadError> {
        self.messages("lease", |lease: Lease| Some((LeaseId(lease.id), lease.ttl_s)))
    }

    /// Reads whether authentication is enabled, and the auth revision.
    ///
    /// # Errors
    /// When it is damaged.
    pub fn auth(&self) -> Result<AuthSummary, ReadError> {
        let is_enabled = self.value("auth", b"authEnabled")?.is_some_and(|value| value == [1]);
        let revision = self.number("auth", "authRevision")?.unwrap_or(1);
        if i64::try_from(revision).is_err() {
            return Err(ReadError::content(&self.path, "authRevision is out of range"));
        }
        Ok(AuthSummary { is_enabled, revision })
    }

    /// Every user with its password's hash.
    ///
    /// # Errors
    /// When one is damaged.
    pub fn users(&self) -> Result<Vec<User>, ReadError> {
        self.messages("authUsers", |user: authpb::User| User::from_message(user))
    }

    /// Every role.
    ///
    /// # Errors
    /// When one is damaged.
    pub fn roles(&self) -> Result<Vec<Role>, ReadError> {
        self.messages("authRoles", |role: authpb::Role| Role::from_message(role))
    }

    /// The alarms that were active. A restore omits them, because they refer to members of the old cluster.
    ///
    /// # Errors
    /// When one is damaged.
    pub(crate) fn alarms(&self) -> Result<Vec<AlarmMember>, ReadError> {
        let mut alarms = Vec::new();
        for pair in self.reader.bucket(b"alarm")?.into_iter().flatten() {
            let alarm = AlarmMember::decode(&pair?.0[..]);
            alarms
                .push(alarm.map_err(|_| ReadError::content(&self.path, "cannot decode an alarm"))?);
        }
        Ok(alarms)
    }

    /// The members recorded in the database. With etcd 3.4 the list may be incomplete.
    pub(crate) fn members(&self) -> Result<Vec<StoredMember>, ReadError> {
        let mut members = Vec::new();
        for pair in self.reader.bucket(b"members")?.into_iter().flatten() {
            let member = serde_json::from_slice(&pair?.1);
            members.push(
                member.map_err(|_| ReadError::content(&self.path, "cannot decode a member"))?,
            );
        }
        Ok(members)
    }

    /// The IDs of the removed members that the database records.
    pub(crate) fn removed_members(&self) -> Result<Vec<u64>, ReadError> {
        let mut ids = Vec::new();
        for pair in self.reader.bucket(b"members_removed")?.into_iter().flatten() {
            ids.extend(u64::from_str_radix(&String::from_utf8_lossy(&pair?.0), 16));
        }
        Ok(ids)
    }

    /// The cluster version, for display; `None` if it is not recorded.
    pub(crate) fn cluster_version(&self) -> Result<Option<String>, ReadError> {
        let version = self.value("cluster", b"clusterVersion")?;
        Ok(version.and_then(|version| String::from_utf8(version).ok()))
    }

    /// The storage version, since 3.6.
    pub(crate) fn storage_version(&self) -> Result<Option<String>, ReadError> {
        let version = self.value("meta", b"storageVersion")?;
        Ok(version.and_then(|version| String::from_utf8(version).ok()))
    }

    /// Rejects a file of a later etcd release, which may hold data that a restore would silently drop.
    pub(crate) fn check_storage_version(&self) -> Result<(), ReadError> {
        let Some(found) = self.value("meta", b"storageVersion")? else { return Ok(()) };
        let found = found[..found.len().min(VERSION_BYTES_MAX)].escape_ascii().to_string();
        if Version::parse(&found).is_some_and(|version| version <= Version::own()) {
            Ok(())
        } else {
            Err(ReadError::StorageVersion { path: self.path.clone(), found })
        }
    }

    pub(crate) fn reader(&self) -> &Reader {
        &self.reader
    }

    fn messages<M: Message + Default, T>(
        &self,
        bucket: &str,
        take: impl Fn(M) -> Option<T>,
    ) -> Result<Vec<T>, ReadError> {
        let mut taken = Vec::new();
        for pair in self.reader.bucket(bucket.as_bytes())?.into_iter().flatten() {
            let (key, value) = pair?;
            let found = M::decode(&value[..]).ok().and_then(&take);
            taken.push(found.ok_or_else(|| {
                let key = key.escape_ascii();
                ReadError::content(&self.path, format!("cannot decode {key} in bucket {bucket}"))
            })?);
        }
        Ok(taken)
    }

    fn number(&self, bucket: &str, name: &str) -> Result<Option<u64>, ReadError> {
        let Some(value) = self.value(bucket, name.as_bytes())? else { return Ok(None) };
        let bytes = value.try_into();
        let damaged = |_| ReadError::content(&self.path, format!("{name} is not a valid number"));
        bytes.map(|bytes| Some(u64::from_be_bytes(bytes))).map_err(damaged)
    }

    /// Looks up a key by linear scan, which is acceptable because these buckets are small.
    fn value(&self, bucket: &str, key: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        for pair in self.reader.bucket(bucket.as_bytes())?.into_iter().flatten() {
            let (found, value) = pair?;
            if found == key {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }
}
