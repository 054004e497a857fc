//! Entry points for the fuzz target of etcd's WAL and snapshot files (`tests/fuzz`).
//!
//! A piece is one of etcd's record types, or one of the kinds below, followed by its data.

use std::fs;
use std::path::Path;

use api::etcdserverpb::{
    AuthRoleAddRequest, AuthUserAddRequest, CompactionRequest, LeaseGrantRequest,
    LeaseRevokeRequest, TxnRequest,
};
use bytes::Bytes;
use prost::Message;
use store::{Command, CommandId, MemberId};

use super::commands::command_of;
use super::data::EtcdData;
use super::messages::{
    CHECKSUM, CONF_CHANGE, ConfChange, ConfState, ENTRY, Entry, HardState, METADATA, Metadata,
    NORMAL, Record, Request, SNAPSHOT, STATE, Snapshot, SnapshotFile, SnapshotMark,
    SnapshotMetadata, V2Request,
};
use crate::format::read::BackupFile;

/// Begins the next segment.
const CUT: u8 = 6;
/// The v2 store in the raft snapshot of term 1 and index 1, in JSON.
const V2_STORE: u8 = 7;
/// Bytes that go into the segment without framing.
const UNFRAMED: u8 = 8;

const MEMBER: u64 = 7;

/// Writes the pieces as etcd's files into the empty directory `member`, with valid lengths and checksums.
pub fn write(member: &Path, pieces: &[&[u8]]) -> std::io::Result<()> {
    fs::create_dir(member.join("wal"))?;
    fs::create_dir(member.join("snap"))?;
    let (mut segments, mut segment, mut checksum) = (Vec::new(), Vec::new(), 0);
    for (kind, data) in pieces.iter().filter_map(|piece| piece.split_first()) {
        let data = Bytes::copy_from_slice(data);
        match *kind {
            CUT => {
                let first = framed(&Record { kind: CHECKSUM, checksum, data });
                segments.push(std::mem::replace(&mut segment, first));
            }
            V2_STORE => {
                let name = format!("snap/{0:016x}-{0:016x}.snap", 1);
                fs::write(member.join(name), snapshot_file(data))?;
            }
            UNFRAMED => segment.extend(data),
            kind => {
                checksum = crc32c::crc32c_append(checksum, &data);
                segment.extend(framed(&Record { kind: kind.into(), checksum, data }));
            }
        }
    }
    segments.push(segment);
    (0..).zip(segments).try_for_each(|(number, segment): (u64, _)| {
        fs::write(member.join(format!("wal/{number:016x}-{:016x}.wal", 0)), segment)
    })
}

/// Reads the directory as an import does, and returns the commands to replay; `None` if the import would fail.
/// Commands with a plain password are left out, because hashing one takes as long as thousands of inputs.
pub fn read(member: &Path, database: &BackupFile) -> Option<Vec<Command>> {
    let data = EtcdData::read(member, None, database).ok()??;
    let has_password = |request: Request| {
        request.user_add.is_some_and(|it| !it.password.is_empty())
            || request.user_change_password.is_some_and(|it| !it.password.is_empty())
    };
    let mut commands = Vec::new();
    let visited = data.log.each_pending(|entry| {
        if entry.kind == NORMAL && !Request::decode(entry.data.clone()).is_ok_and(has_password) {
            let id = CommandId { member: MemberId(MEMBER), sequence: entry.index };
            commands.extend(command_of(id, entry.data));
        }
        Ok(())
    });
    visited.ok().map(|()| commands)
}

fn framed(record: &Record) -> Vec<u8> {
    let bytes = record.encode_to_vec();
    let padding = bytes.len().next_multiple_of(8) - bytes.len();
    let mark = if padding == 0 { 0 } else { (0x80 | padding as u64) << 56 };
    [&(bytes.len() as u64 | mark).to_le_bytes()[..], &bytes, &[0; 8][..padding]].concat()
}

fn snapshot_file(data: Bytes) -> Vec<u8> {
    let members = Some(ConfState { voters: vec![MEMBER], learners: Vec::new() });
    let snapshot = Snapshot { data, metadata: Some(SnapshotMetadata { members }) }.encode_to_vec();
    SnapshotFile { checksum: crc32c::crc32c(&snapshot), snapshot: snapshot.into() }.encode_to_vec()
}

/// The pieces of two valid directories: one with v3 requests, among them `txn`, and one with a v2 store.
pub fn samples(txn: TxnRequest) -> [Vec<Vec<u8>>; 2] {
    let none = Request::default;
    let user =
        AuthUserAddRequest { name: "u".into(), hashed_password: "aA==".into(), ..<_>::default() };
    let v3 = [
        Request { lease_grant: Some(LeaseGrantRequest { id: 9, ttl: 9 }), ..none() },
        Request { txn: Some(txn), ..none() },
        Request { compaction: Some(CompactionRequest { revision: 2, physical: false }), ..none() },
        Request { lease_revoke: Some(LeaseRevokeRequest { id: 9 }), ..none() },
        Request { user_add: Some(user), ..none() },
        Request { role_add: Some(AuthRoleAddRequest { name: "r".into() }), ..none() },
    ];
    let v2 = ["PUT", "POST", "DELETE", "SYNC"].map(|method| V2Request {
        method: method.into(),
        path: format!("/1/{method}").into(),
        value: "v".into(),
        expiration: 5,
        time: 9,
        ..V2Request::default()
    });
    let node = |path: &str, children: &str| {
        let times = r#""CreatedIndex":1,"ModifiedIndex":1,"ExpireTime":"2030-01-01T00:00:00Z""#;
        format!(r#"{{"Path":"{path}",{times},"Value":"v","Children":{children}}}"#)
    };
    let keys = node("/1", &format!(r#"{{"k":{}}}"#, node("/1/k", "null")));
    let root = node("/", &format!(r#"{{"1":{keys}}}"#));
    let store = format!(r#"{{"Root":{root},"CurrentIndex":4}}"#);
    let mut with_v2 = wal(1, v2.iter().map(Message::encode_to_vec));
    with_v2.push([&[V2_STORE], store.as_bytes()].concat());
    [wal(0, v3.iter().map(Message::encode_to_vec)), with_v2]
}

fn wal(snapshot_index: u64, requests: impl Iterator<Item = Vec<u8>>) -> Vec<Vec<u8>> {
    let piece = |kind: i64, data: Vec<u8>| [vec![kind as u8], data].concat();
    let entry = |kind, index, data: Vec<u8>| {
        piece(ENTRY, Entry { kind, term: 1, index, data: data.into() }.encode_to_vec())
    };
    let context = r#"{"id":7,"peerURLs":["http://m1:2380"],"name":"m1"}"#.into();
    let mark = SnapshotMark { index: snapshot_index, term: 1, members: None };
    let mut pieces = vec![
        piece(METADATA, Metadata { member: MEMBER, cluster: 9 }.encode_to_vec()),
        piece(SNAPSHOT, mark.encode_to_vec()),
        entry(CONF_CHANGE, 1, ConfChange { kind: 0, member: MEMBER, context }.encode_to_vec()),
        piece(STATE, HardState { term: 1, commit: 1 }.encode_to_vec()),
        vec![CUT],
    ];
    pieces.extend((2..).zip(requests).map(|(index, data)| entry(NORMAL, index, data)));
    pieces
}
