//! A data directory that etcd's `snapshot restore` made, and in whose WAL no etcd has written since. Each member of
//! such a cluster can be imported on its own, because none has data that the others lack.

use aws_lc_rs::digest::{Context, SHA256};
use prost::Message;
use store::RowKind;

use super::log::EtcdLog;
use crate::format::read::{ReadError, Row};
use crate::format::records::StoredMember;
use crate::format::source::Source;

/// The term of the entries and of the raft snapshot that the restore writes.
const TERM: u64 = 1;

/// The members that the restore was given; `None` if the WAL is any other.
///
/// The tools of etcd 3.4 to 3.7 write one entry for each member, and a raft snapshot at the last one. A member that
/// etcd bootstrapped has no such snapshot, and one that received a leader's snapshot lacks the entries.
pub(crate) fn members(log: &EtcdLog) -> Option<Vec<StoredMember>> {
    let end = (TERM, log.changes.len() as u64);
    if log.has_run || log.end != end || (log.snapshot.term, log.snapshot.index) != end {
        return None;
    }
    let members = log.changes.iter().map(|(_, change)| {
        let member: StoredMember = serde_json::from_slice(&change.context).ok()?;
        (member.id == change.member && !member.peer_urls.is_empty()).then_some(member)
    });
    members.collect()
}

/// A checksum of the restored state, for the cluster ID. etcd derives that ID from the member list alone, so members
/// restored from different snapshots would form one cluster with different data. The file's own checksum is of no use:
/// the restore rewrites pages, differently in each release. Reads the whole database.
pub(crate) fn checksum(source: &Source<'_>) -> Result<Vec<u8>, ReadError> {
    let mut digest = Context::new(&SHA256);
    let mut add = |numbers: [i64; 3], bytes: &[u8]| {
        digest.update(numbers.map(i64::to_be_bytes).as_flattened());
        digest.update(&(bytes.len() as u64).to_be_bytes());
        digest.update(bytes);
    };
    let compacted = source.compacted.unwrap_or(0);
    add([compacted, source.leases.len() as i64, 0], &source.auth.encode_to_vec());
    let v2 = source.file.inherited_v2()?.map(|changes| changes.encode_to_vec());
    add([i64::from(v2.is_some()), 0, 0], &v2.unwrap_or_default());
    for (id, ttl_s) in &source.leases {
        add([*id, *ttl_s, 0], &[]);
    }
    for row in source.rows()? {
        match row? {
            Row::Mark(revision) => add([revision, 0, 0], &[]),
            Row::Version { revision, kind, record } => {
                add([revision.main, revision.sub, i64::from(kind == RowKind::Put)], &record);
            }
        }
    }
    Ok(digest.finish().as_ref().to_vec())
}
