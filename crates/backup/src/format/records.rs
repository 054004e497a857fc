//! Keys and values of the file, byte by byte as etcd 3.4 and 3.5 write them.

use api::Version;
use prost::Message;
use raft::MemberInfo;
use serde::{Deserialize, Serialize};
use storage::ExportedRow;
use store::{MemberId, Record, RecordView, Revision, RowKind, RowLength};

/// Quorate's key in the bucket `meta`. etcd ignores it.
pub(crate) const LINEAGE_KEY: &[u8] = b"quorateLineage";

/// Main revision, `_`, sub revision. Both numbers are eight bytes, big endian.
pub(crate) const REVISION_BYTES: usize = 8 + 1 + 8;

/// What follows the revision of a deletion.
const TOMBSTONE: u8 = b't';

/// Encodes a revision as etcd stores it, in keys and in values.
pub(crate) fn revision(revision: Revision) -> [u8; REVISION_BYTES] {
    let mut bytes = [b'_'; REVISION_BYTES];
    bytes[..8].copy_from_slice(&revision.main.to_be_bytes());
    bytes[9..].copy_from_slice(&revision.sub.to_be_bytes());
    bytes
}

/// The inverse of [`revision`]. Also returns whether the tombstone marker is present; `None` if malformed.
pub(crate) fn parse_revision(key: &[u8]) -> Option<(Revision, bool)> {
    let (bytes, mark) = key.split_first_chunk::<REVISION_BYTES>()?;
    let number = |at: usize| {
        let number = u64::from_be_bytes(bytes[at..at + 8].try_into().expect("eight bytes"));
        i64::try_from(number).ok()
    };
    let is_deletion = match mark {
        [] => false,
        [TOMBSTONE] => true,
        _ => return None,
    };
    (bytes[8] == b'_').then_some((Revision::new(number(0)?, number(9)?), is_deletion))
}

/// Hands the key and the value of a row to `put`. A deletion has `t` behind its revision and a
/// `KeyValue` with nothing but the key.
pub(crate) fn row<R>(row: &ExportedRow<'_>, put: impl FnOnce(&[u8], &[u8]) -> R) -> R {
    let revision = revision(row.revision);
    match row.kind {
        RowKind::Put => put(&revision, row.record),
        RowKind::Delete => {
            let bare = Record::encode(&RecordView { key: row.key, ..RecordView::default() });
            put(&marked(revision), bare.as_bytes())
        }
    }
}

/// As [`row`], with only the length of the value.
pub(crate) fn row_length<R>(row: RowLength, put: impl FnOnce(&[u8], usize) -> R) -> R {
    let revision = revision(row.revision());
    match row.kind() {
        RowKind::Put => put(&revision, row.bytes()),
        RowKind::Delete => {
            let tag_and_length_bytes = 1 + prost::length_delimiter_len(row.bytes());
            put(&marked(revision), tag_and_length_bytes + row.bytes())
        }
    }
}

/// The key of a deletion.
fn marked(revision: [u8; REVISION_BYTES]) -> [u8; REVISION_BYTES + 1] {
    let mut marked = [TOMBSTONE; REVISION_BYTES + 1];
    marked[..REVISION_BYTES].copy_from_slice(&revision);
    marked
}

/// etcd's `leasepb.Lease`.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Lease {
    /// The lease ID.
    #[prost(int64, tag = "1")]
    pub id: i64,
    /// The granted TTL in seconds.
    #[prost(int64, tag = "2")]
    pub ttl_s: i64,
    /// The checkpointed remaining TTL in seconds; 0 means the full TTL.
    #[prost(int64, tag = "3")]
    pub remaining_ttl_s: i64,
}

/// A member's key: its ID in hex without leading zeros.
pub(crate) fn member_key(id: MemberId) -> String {
    format!("{:x}", id.0)
}

/// The fields of etcd's member record that the import needs.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub(crate) struct StoredMember {
    pub id: u64,
    #[serde(rename = "peerURLs")]
    pub peer_urls: Vec<String>,
    pub name: String,
    #[serde(rename = "isLearner")]
    pub is_learner: bool,
}

/// The value of a member, in JSON.
#[derive(Serialize)]
struct MemberValue<'a> {
    id: u64,
    #[serde(rename = "peerURLs")]
    peer_urls: &'a [String],
    #[serde(rename = "isLearner", skip_serializing_if = "is_false")]
    is_learner: bool,
    #[serde(skip_serializing_if = "str::is_empty")]
    name: &'a str,
    #[serde(rename = "clientURLs", skip_serializing_if = "<[String]>::is_empty")]
    client_urls: &'a [String],
}

fn is_false(value: &bool) -> bool {
    !value
}

/// Encodes a member as the JSON value of the `members` bucket.
pub(crate) fn member_value(member: &MemberInfo) -> Vec<u8> {
    json(&MemberValue {
        id: member.id.0,
        peer_urls: &member.peer_urls,
        is_learner: member.is_learner,
        name: &member.name,
        client_urls: &member.client_urls,
    })
}

/// The JSON form of raft's `ConfState`.
#[derive(Serialize)]
struct ConfState {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    voters: Vec<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    learners: Vec<u64>,
    auto_leave: bool,
}

/// Encodes the voters and learners as the `confState` value of the `meta` bucket.
pub(crate) fn conf_state(members: &[MemberInfo]) -> Vec<u8> {
    let ids = |of_learners| {
        let chosen = members.iter().filter(move |member| member.is_learner == of_learners);
        chosen.map(|member| member.id.0).collect()
    };
    json(&ConfState { voters: ids(false), learners: ids(true), auto_leave: false })
}

fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("numbers, strings and lists serialize to JSON")
}

/// The cluster version to record in the file: `version`, capped at `form`. etcd 3.6 and later read it from the file and
/// refuse to start if they are older.
pub(crate) fn cluster_version(version: &str, form: &str) -> String {
    match (Version::parse(version), Version::parse(form)) {
        (Some(cluster), Some(form)) => cluster.min(form).to_string(),
        _ => form.to_owned(),
    }
}

/// Whether etcd of this version records a storage version, which it does since 3.6.
pub(crate) fn has_storage_version(version: &str) -> bool {
    Version::parse(version) >= Version::parse("3.6.0")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(bytes: Vec<u8>) -> String {
        String::from_utf8(bytes).expect("JSON is UTF-8")
    }

    fn member(id: u64) -> MemberInfo {
        let peer_urls = vec!["http://127.0.0.1:2380".to_owned()];
        MemberInfo { id: MemberId(id), peer_urls, ..MemberInfo::default() }
    }

    /// The expected bytes are those of a database that etcd 3.4.23 wrote.
    #[test]
    fn row_encoding_matches_etcd() {
        let record = b"\n\x01l\x10\x07\x18\x07 \x01*\x011";
        let written =
            ExportedRow { revision: Revision::new(7, 0), kind: RowKind::Put, record, key: b"l" };
        row(&written, |key, value| {
            assert_eq!(key, b"\0\0\0\0\0\0\0\x07_\0\0\0\0\0\0\0\0");
            assert_eq!(value, record);
        });
        let deleted = Record::tombstone(b"ab", 0x0102);
        let deleted = ExportedRow {
            revision: Revision::new(0x0102, 3),
            kind: RowKind::Delete,
            record: deleted.as_bytes(),
            key: b"ab",
        };
        row(&deleted, |key, value| {
            assert_eq!(key, b"\0\0\0\0\0\0\x01\x02_\0\0\0\0\0\0\0\x03t");
            assert_eq!(value, b"\n\x02ab");
        });
    }

    #[test]
    fn revision_round_trips_and_invalid_bytes_are_rejected() {
        let key = revision(Revision::new(0x0102, 3));
        assert_eq!(parse_revision(&key), Some((Revision::new(0x0102, 3), false)));
        assert_eq!(
            parse_revision(&[&key[..], b"t"].concat()),
            Some((Revision::new(0x0102, 3), true))
        );
        for wrong in [&key[..16], &[&key[..], b"x"].concat(), &[&key[..], b"tt"].concat(), b"a_b"] {
            assert_eq!(parse_revision(wrong), None, "{wrong:?}");
        }
        assert_eq!(parse_revision(&[0xff; REVISION_BYTES]), None);
    }

    #[test]
    fn member_json_matches_etcd() {
        let full = MemberInfo {
            name: "m1".to_owned(),
            client_urls: vec!["http://127.0.0.1:2379".to_owned()],
            ..member(7_398_339_279_646_326_676)
        };
        assert_eq!(member_key(full.id), "66ac2e6073237f94");
        let stored: StoredMember = serde_json::from_slice(&member_value(&full)).expect("JSON");
        assert_eq!((stored.id, &stored.name), (full.id.0, &full.name));
        assert_eq!(
            text(member_value(&full)),
            r#"{"id":7398339279646326676,"peerURLs":["http://127.0.0.1:2380"],"name":"m1","clientURLs":["http://127.0.0.1:2379"]}"#
        );
        let learner = MemberInfo { is_learner: true, ..member(9) };
        assert_eq!(
            text(member_value(&learner)),
            r#"{"id":9,"peerURLs":["http://127.0.0.1:2380"],"isLearner":true}"#
        );
        assert_eq!(
            text(conf_state(&[full, learner])),
            r#"{"voters":[7398339279646326676],"learners":[9],"auto_leave":false}"#
        );
        assert_eq!(text(conf_state(&[member(1)])), r#"{"voters":[1],"auto_leave":false}"#);
    }

    #[test]
    fn lease_encoding_matches_etcd() {
        let id = 0x7f94_a1ff_4d42_670c;
        let lease = Lease { id, ttl_s: 1_000, remaining_ttl_s: 0 };
        assert_eq!(lease.encode_to_vec(), b"\x08\x8c\xce\x89\xea\xf4\xbf\xa8\xca\x7f\x10\xe8\x07");
    }

    #[test]
    fn cluster_version_is_capped_at_the_file_format_version() {
        assert_eq!(cluster_version("3.7.0", "3.5.0"), "3.5.0");
        assert_eq!(cluster_version("3.4.0", "3.5.0"), "3.4.0");
        assert_eq!(cluster_version("garbage", "3.5.0"), "3.5.0");
    }

    #[test]
    fn storage_version_is_written_since_3_6() {
        let named = ["3.5.0", "3.6.0", "3.7.0"].map(has_storage_version);
        assert_eq!(named, [false, true, true]);
    }
}
