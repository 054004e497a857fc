//! Everything that an etcd member stores outside its database: the WAL, the membership and the v2 store.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use bytes::Bytes;
use prost::Message;
use store::v2::Index;

use super::error::EtcdDirError;
use super::log::{self, EtcdLog};
use super::membership::Membership;
use super::messages::{CONF_CHANGE, ConfState, REMOVE, Snapshot, SnapshotFile};
use super::replay::Replayed;
use super::restored;
use super::v2;
use super::v2_store::{self, V2Store};
use crate::format::read::BackupFile;
use crate::format::records::StoredMember;
use crate::format::v2::V2State;

/// The state of a stopped etcd member at the end of its WAL, except for the v3 store.
pub(crate) struct EtcdData {
    pub(crate) log: EtcdLog,
    pub(crate) members: BTreeMap<u64, StoredMember>,
    pub v2: V2State,
    /// The index of etcd's v2 store. That of `v2` is 0 instead if no client has written a key.
    pub(crate) v2_index: Index,
    /// What is left out, one line each.
    pub warnings: Vec<String>,
}

impl EtcdData {
    /// Reads etcd's `member` directory, whose database is `database`. `wal_dir` is searched if the WAL is not in that
    /// directory. Returns `None` if there is no WAL.
    ///
    /// # Errors
    /// When a file is damaged or missing.
    pub fn read(
        member: &Path,
        wal_dir: Option<&Path>,
        database: &BackupFile,
    ) -> Result<Option<Self>, EtcdDirError> {
        database.check_storage_version()?;
        let mut segments = log::segments(&member.join("wal"))?;
        if let Some(wal_dir) = wal_dir
            && segments.is_empty()
        {
            segments = log::segments(wal_dir)?;
        }
        if segments.is_empty() {
            return Ok(None);
        }
        let snapshots = member.join("snap");
        let log = EtcdLog::read(segments, database.applied_index()?, &snapshots)?;
        let received = snapshots.join(format!("{:016x}.snap.db", log.snapshot.index));
        if database.applied_index()? < Some(log.snapshot.index) && exists(&received)? {
            return Err(EtcdDirError::log(
                &received,
                "etcd stopped while it installed this snapshot",
            ));
        }
        let (known, mut store) = read_raft_snapshot(&snapshots, &log, database)?;
        let (members, writes) = membership(&log, &known, &store, database)?;
        for entry in log.v2_entries() {
            let entry = entry?;
            if entry.kind == CONF_CHANGE {
                let count = writes.get(&entry.index).copied().unwrap_or(0);
                (0..count).for_each(|_| store.apply(&v2_store::internal_write()));
            } else if let Some(request) = v2_store::request_of(&entry.data) {
                store.apply(&request);
            }
        }
        let v2_index = store.index();
        let (v2, warnings) = v2_state(store, &log, database)?;
        Ok(Some(Self { log, members, v2, v2_index, warnings }))
    }

    /// The number of WAL entries that are not yet in the database.
    pub fn pending(&self) -> usize {
        self.log.pending()
    }

    /// Total size of those entries, in bytes.
    pub fn pending_bytes(&self) -> u64 {
        self.log.pending_bytes()
    }

    /// The term and index of the last WAL entry.
    pub fn end(&self) -> (u64, u64) {
        self.log.end
    }

    /// Applies the pending entries to the Quorate database in `directory`, and returns the rows that they add.
    pub fn replay(&self, directory: &Path) -> Result<Replayed, EtcdDirError> {
        super::replay::replay(&self.log, directory)
    }

    /// For a member of a larger cluster: the warning that another member may have more.
    pub fn cluster_warning(&self) -> Option<String> {
        let (term, index) = self.log.end;
        let unconfirmed = index.saturating_sub(self.log.commit);
        (self.members.len() > 1).then(|| {
            format!(
                "this is one of {} etcd members, and its WAL ends at term {term}, index {index} ({unconfirmed} \
                 replayed entries are not marked as committed); acknowledged writes may be lost unless it is the \
                 member with the highest term, then index",
                self.members.len()
            )
        })
    }
}

fn exists(path: &Path) -> Result<bool, EtcdDirError> {
    path.try_exists().map_err(|error| EtcdDirError::io("examining", path, error))
}

/// The member IDs and the v2 store as of the WAL's newest snapshot record.
fn read_raft_snapshot(
    snapshots: &Path,
    log: &EtcdLog,
    database: &BackupFile,
) -> Result<(ConfState, V2Store), EtcdDirError> {
    let mark = &log.snapshot;
    let path = snapshots.join(format!("{:016x}-{:016x}.snap", mark.term, mark.index));
    // etcd 3.6, the first with a storage version, has no v2 keys and does not need the file. etcdutl 3.7 writes none,
    // even when it restores a snapshot without a storage version.
    let is_unneeded = mark.members.is_some()
        && (database.storage_version()?.is_some() || restored::members(log).is_some());
    let has_snapshot = mark.index > 0;
    let is_omitted = has_snapshot && is_unneeded && !exists(&path)?;
    if !has_snapshot || is_omitted {
        return Ok((mark.members.clone().unwrap_or_default(), V2Store::default()));
    }
    let bytes = v2::read_snapshot(&path).map_err(|it| EtcdDirError::io("reading", &path, it))?;
    let file = SnapshotFile::decode(Bytes::from(bytes)).ok();
    let file = file.filter(|file| crc32c::crc32c(&file.snapshot) == file.checksum);
    let snapshot = file.and_then(|file| Snapshot::decode(file.snapshot).ok());
    let Some((Some(known), data)) = snapshot.and_then(|it| Some((it.metadata?.members, it.data)))
    else {
        return Err(EtcdDirError::log(&path, "cannot decode the raft snapshot"));
    };
    let store =
        V2Store::from_json(&data).map_err(|error| EtcdDirError::log(&path, error.to_string()))?;
    Ok((known, store))
}

type Members = BTreeMap<u64, StoredMember>;

/// The final members, and for each accepted change, by index, the number of writes that it made to the v2 store.
fn membership(
    log: &EtcdLog,
    known: &ConfState,
    store: &V2Store,
    database: &BackupFile,
) -> Result<(Members, BTreeMap<u64, usize>), EtcdDirError> {
    let stored = database.members()?;
    let mut in_database: BTreeSet<u64> = database.removed_members()?.into_iter().collect();
    in_database.extend(stored.iter().map(|member| member.id));
    let mut membership = Membership::default();
    for id in known.voters.iter().chain(&known.learners).copied() {
        let member = store.member(id).or_else(|| stored.iter().find(|it| it.id == id).cloned());
        let is_learner = known.learners.contains(&id);
        membership.members.insert(id, StoredMember { is_learner, ..member.unwrap_or_default() });
    }
    let mut writes = BTreeMap::new();
    for (index, change) in &log.changes {
        if *index <= log.snapshot.index {
            // The snapshot has the result. Only the name is missing from it, if the member never started.
            let added = serde_json::from_slice::<StoredMember>(&change.context).unwrap_or_default();
            let member = membership.members.get_mut(&change.member);
            member
                .filter(|it| it.name.is_empty())
                .into_iter()
                .for_each(|it| it.name = added.name.clone());
        } else if membership.apply(change, in_database.contains(&change.member)) {
            writes.insert(*index, if change.kind == REMOVE { 2 } else { 1 });
        }
    }
    Ok((membership.members, writes))
}

/// Chooses between etcd's own v2 store and the v2 data of a Quorate snapshot that etcd was restored from.
fn v2_state(
    store: V2Store,
    log: &EtcdLog,
    database: &BackupFile,
) -> Result<(V2State, Vec<String>), EtcdDirError> {
    let inherited = database.inherited_v2()?;
    if !log.has_run {
        return Ok((V2State::of(database, inherited)?, Vec::new()));
    }
    let ((tree, skipped), mut warnings) = (store.convert(), Vec::new());
    if skipped > 0 {
        warnings.push(format!(
            "{skipped} v2 keys are left out: their paths have more than 255 segments, or are reserved for v2 users"
        ));
    }
    if inherited.is_some_and(|it| it.is_withheld || it.position.index > 0) {
        warnings.push(
            "the v2 keys and v2 users of the Quorate snapshot that this etcd was restored from are left out, because \
             etcd has run without them"
                .to_owned(),
        );
    }
    Ok((V2State { tree, gap: None }, warnings))
}
