//! A typed view of the small files in a member directory; docs/design/formats/identity.md.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::error::DataDirError;
use super::identity::Identity;
use super::incarnation::Incarnation;
use super::names::{IDENTITY, MEMBER, PINS};
use super::pins::Pins;
use super::sealed;

const INCARNATION: &str = "incarnation ";

/// Addresses that are kept; a cluster has a few.
const PEER_URLS_MAX: usize = 64;

/// The small files of the current member, an archive or a replacement. Nothing is cached, a missing file is no error to
/// a reader, and every change is atomic and durable.
pub(super) struct MemberFiles {
    directory: PathBuf,
}

impl MemberFiles {
    /// The files in the member directory `directory`.
    pub fn at(directory: &Path) -> Self {
        Self { directory: directory.to_owned() }
    }

    /// The files of the current member of a data directory.
    pub fn current(data_dir: &Path) -> Self {
        Self { directory: data_dir.join(MEMBER) }
    }

    pub fn identity(&self) -> Result<Option<Identity>, DataDirError> {
        let path = self.directory.join(IDENTITY);
        sealed::read(&path)?.map(|text| Identity::parse(&text, &path)).transpose()
    }

    pub fn write_identity(&self, identity: &Identity) -> Result<(), DataDirError> {
        sealed::write(&self.directory.join(IDENTITY), &identity.to_text())
    }

    pub fn pins(&self) -> Result<Pins, DataDirError> {
        Pins::open(&self.directory.join(PINS))
    }

    pub fn incarnation(
        &self,
        purpose: IncarnationPurpose,
    ) -> Result<Option<Incarnation>, DataDirError> {
        let path = self.directory.join(purpose.file());
        let Some(text) = sealed::read(&path)? else { return Ok(None) };
        let mut lines = text.lines();
        if lines.next() != Some(purpose.title()) {
            return Err(DataDirError::Newer { path });
        }
        let incarnation =
            lines.next().and_then(|line| line.strip_prefix(INCARNATION)?.parse().ok());
        incarnation.map(Some).ok_or_else(|| DataDirError::Damaged {
            path,
            reason: "the incarnation is missing or invalid".to_owned(),
        })
    }

    pub fn write_incarnation(
        &self,
        purpose: IncarnationPurpose,
        incarnation: Incarnation,
    ) -> Result<(), DataDirError> {
        let text = format!("{}\n{INCARNATION}{incarnation}\n", purpose.title());
        sealed::write(&self.directory.join(purpose.file()), &text)
    }

    pub fn related_cluster(
        &self,
        relation: Relation,
    ) -> Result<Option<KnownCluster>, DataDirError> {
        let path = self.directory.join(relation.file());
        let Some(text) = sealed::read(&path)? else { return Ok(None) };
        if text.lines().next() != Some(&relation.title()) {
            return Err(DataDirError::Newer { path });
        }
        let reason = "the cluster ID is missing or invalid".to_owned();
        KnownCluster::parse(&text).map(Some).ok_or(DataDirError::Damaged { path, reason })
    }

    pub fn write_related_cluster(
        &self,
        relation: Relation,
        known: &KnownCluster,
    ) -> Result<(), DataDirError> {
        let urls = known.peer_urls.iter().take(PEER_URLS_MAX).map(|url| format!("peer {url}\n"));
        let urls: String = urls.collect();
        let text = format!("{}\ncluster {:016x}\n{urls}", relation.title(), known.cluster);
        sealed::write(&self.directory.join(relation.file()), &text)
    }

    /// Succeeds if the record does not exist.
    pub fn remove_related_cluster(&self, relation: Relation) -> Result<(), DataDirError> {
        let path = self.directory.join(relation.file());
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(DataDirError::io("removing", &path, &error))
            }
            _ => sealed::sync_directory(&self.directory),
        }
    }

    pub fn boot_record(&self, record: BootRecord) -> Result<Option<String>, DataDirError> {
        let text = sealed::read(&self.directory.join(record.file()))?;
        Ok(text.map(|text| text.trim_end().to_owned()))
    }

    /// Whether the record is known to be absent. False after an I/O error.
    pub fn lacks_boot_record(&self, record: BootRecord) -> bool {
        matches!(self.directory.join(record.file()).try_exists(), Ok(false))
    }

    pub fn write_boot_record(&self, record: BootRecord, line: &str) -> Result<(), DataDirError> {
        sealed::write(&self.directory.join(record.file()), &format!("{line}\n"))
    }

    /// Fails if the record does not exist.
    pub fn remove_boot_record(&self, record: BootRecord) -> Result<(), DataDirError> {
        let path = self.directory.join(record.file());
        fs::remove_file(&path).map_err(|error| DataDirError::io("removing", &path, &error))?;
        sealed::sync_directory(&self.directory)
    }

    pub fn note(&self, note: Note) -> Result<String, DataDirError> {
        let path = self.directory.join(note.file());
        let Some(text) = sealed::read(&path)? else { return Ok(String::new()) };
        text.strip_prefix(&note.title()).map(str::to_owned).ok_or(DataDirError::Newer { path })
    }

    pub fn has_note(&self, note: Note) -> Result<bool, DataDirError> {
        let path = self.directory.join(note.file());
        path.try_exists().map_err(|error| DataDirError::io("reading", &path, &error))
    }

    pub fn write_note(&self, note: Note, lines: &str) -> Result<(), DataDirError> {
        sealed::write(&self.directory.join(note.file()), &(note.title() + lines))
    }
}

/// How a recovery from quorum loss links another cluster to the member's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Relation {
    /// The other cluster supersedes the member's.
    Successor,
    /// The member was recovered from the other cluster. The record is removed at the first start.
    Parent,
}

impl Relation {
    pub(super) fn file(self) -> &'static str {
        match self {
            Self::Successor => "heir",
            Self::Parent => "parent",
        }
    }

    fn title(self) -> String {
        format!("quorate {} 1", self.file())
    }
}

/// A cluster and where its members were reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownCluster {
    /// The cluster ID.
    pub cluster: u64,
    /// Addresses of members.
    pub peer_urls: Vec<String>,
}

impl KnownCluster {
    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().skip(1);
        let cluster = u64::from_str_radix(lines.next()?.strip_prefix("cluster ")?, 16).ok()?;
        let peer_urls = lines.map(|line| line.strip_prefix("peer ").map(str::to_owned));
        Some(Self { cluster, peer_urls: peer_urls.collect::<Option<_>>()? })
    }
}

/// What a directory without an identity has generated an incarnation for.
///
/// An incarnation is durable before any peer sees it, so peers recognize the directory after a crash. A joining
/// member gets the membership that it was already granted, and an initial member is admitted to the cluster that
/// the others have started meanwhile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IncarnationPurpose {
    /// Joining an existing cluster.
    Claim,
    /// Bootstrapping a new cluster.
    Bootstrap,
}

impl IncarnationPurpose {
    /// The name of the file.
    pub(super) fn file(self) -> &'static str {
        match self {
            Self::Claim => "claim",
            Self::Bootstrap => "founder",
        }
    }

    fn title(self) -> &'static str {
        match self {
            Self::Claim => "quorate claim 1",
            Self::Bootstrap => "quorate founder 1",
        }
    }
}

/// A small file beside the identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BootRecord {
    /// The name and the token that the member ran with.
    Owner,
    /// The initial members that were agreed through a witness.
    Genesis,
    /// Release 0.3 or older was making the directory into the first member of a cluster that lost all disks.
    Reseed,
    /// How many voters a recovered or restored cluster needs before it serves clients.
    Quarantine,
    /// The member is marked as removed only because its disk is an older copy.
    RolledBack,
    /// The directory is a copy: its member was found running at another address.
    Copy,
    /// No member of the cluster that superseded this one has answered for a while.
    SuccessorSilent,
    /// The member is fenced after a fork, so its data must never be deleted for disk space.
    Forked,
    /// The revision after which the member has writes that the cluster which replaced its own lacks.
    Diverged,
    /// The number of those writes, and the Unix second at which they were first found.
    DivergedWrites,
    /// The Unix second until which a cluster that was restored in place grants no lease.
    LeasePause,
    /// The successor was announced by a restore, which may fail before that cluster exists.
    AwaitsRestore,
    /// The auth revision with which a restore began, until root has the deployer's password.
    Restored,
    /// The database's revision at `--force-new-cluster`, until the revision is raised.
    Forced,
    /// The member has run as a read replica, so it may take a vacant vote once that setting is gone.
    Replica,
}

impl BootRecord {
    /// The records that are written before the identity.
    pub(super) const EARLY: [Self; 3] = [Self::Genesis, Self::Reseed, Self::Quarantine];

    pub(super) fn file(self) -> &'static str {
        match self {
            Self::Owner => "owner",
            Self::Genesis => "genesis",
            Self::Reseed => "reseed",
            Self::Quarantine => "quarantine",
            Self::RolledBack => "rolled-back",
            Self::Copy => "copy",
            Self::SuccessorSilent => "heir-silent",
            Self::Forked => "forked",
            Self::Diverged => "diverged",
            Self::DivergedWrites => "diverged-writes",
            Self::LeasePause => "lease-pause",
            Self::AwaitsRestore => "awaits-restore",
            Self::Restored => "restored",
            Self::Forced => "forced",
            Self::Replica => "replica",
        }
    }
}

/// A line-based file whose loss a member can tolerate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Note {
    /// How much of the log each member has acknowledged.
    Acknowledged,
    /// The addresses that the host names in peer URLs resolved to.
    Addresses,
    /// The last backup that was reported to the cluster.
    Backup,
    /// The peer URLs of the other members.
    Peers,
    /// The terms of the committed log, and whether the member is fenced after a fork.
    History,
    /// Hashes of the root passwords that the member last saw in its Secret.
    RootPassword,
    /// The simple auth tokens when the member last stopped.
    Tokens,
}

impl Note {
    pub(super) fn file(self) -> &'static str {
        match self {
            Self::Acknowledged => "acknowledged",
            Self::Addresses => "addresses",
            Self::Backup => "backup",
            Self::Peers => "peers",
            Self::History => "history",
            Self::RootPassword => "root-password",
            Self::Tokens => "tokens",
        }
    }

    fn title(self) -> String {
        format!("quorate {} 1\n", self.file())
    }
}
