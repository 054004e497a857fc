//! Protobuf messages of etcd's WAL and snapshot files (`walpb`, `raftpb`, `etcdserverpb`), reduced to the fields that
//! the import needs.

use api::etcdserverpb::{
    AlarmRequest, AuthDisableRequest, AuthEnableRequest, AuthRoleAddRequest, AuthRoleDeleteRequest,
    AuthRoleGrantPermissionRequest, AuthRoleRevokePermissionRequest, AuthUserAddRequest,
    AuthUserChangePasswordRequest, AuthUserDeleteRequest, AuthUserGrantRoleRequest,
    AuthUserRevokeRoleRequest, CompactionRequest, DeleteRangeRequest, LeaseGrantRequest,
    LeaseRevokeRequest, PutRequest, TxnRequest,
};
use bytes::Bytes;
use prost::Message;

/// Types of a [`Record`].
pub(crate) const METADATA: i64 = 1;
pub(crate) const ENTRY: i64 = 2;
pub(crate) const STATE: i64 = 3;
pub(crate) const CHECKSUM: i64 = 4;
pub(crate) const SNAPSHOT: i64 = 5;

/// One record of a segment.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Record {
    #[prost(int64, tag = "1")]
    pub kind: i64,
    /// CRC32C over the data of all records up to this one, across segments.
    #[prost(uint32, tag = "2")]
    pub checksum: u32,
    #[prost(bytes = "bytes", tag = "3")]
    pub data: Bytes,
}

/// The member and cluster that the WAL belongs to.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Metadata {
    #[prost(uint64, tag = "1")]
    pub member: u64,
    #[prost(uint64, tag = "2")]
    pub cluster: u64,
}

/// Raft's persistent state. etcd does not sync it when only the commit index changes, so that index may be behind.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct HardState {
    #[prost(uint64, tag = "1")]
    pub term: u64,
    #[prost(uint64, tag = "3")]
    pub commit: u64,
}

/// Types of an [`Entry`].
pub(crate) const NORMAL: i32 = 0;
pub(crate) const CONF_CHANGE: i32 = 1;

/// An entry of the raft log.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Entry {
    #[prost(int32, tag = "1")]
    pub kind: i32,
    #[prost(uint64, tag = "2")]
    pub term: u64,
    #[prost(uint64, tag = "3")]
    pub index: u64,
    #[prost(bytes = "bytes", tag = "4")]
    pub data: Bytes,
}

/// A snapshot record in the WAL. Includes the membership since etcd 3.5.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct SnapshotMark {
    #[prost(uint64, tag = "1")]
    pub index: u64,
    #[prost(uint64, tag = "2")]
    pub term: u64,
    #[prost(message, optional, tag = "3")]
    pub members: Option<ConfState>,
}

/// The IDs of the voters and learners.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct ConfState {
    #[prost(uint64, repeated, packed = "false", tag = "1")]
    pub voters: Vec<u64>,
    #[prost(uint64, repeated, packed = "false", tag = "2")]
    pub learners: Vec<u64>,
}

/// Types of a [`ConfChange`]. The others add a voter or a learner, or promote a learner.
pub(crate) const REMOVE: i32 = 1;
pub(crate) const UPDATE: i32 = 2;

/// A membership change.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct ConfChange {
    #[prost(int32, tag = "2")]
    pub kind: i32,
    #[prost(uint64, tag = "3")]
    pub member: u64,
    /// The member in JSON.
    #[prost(bytes = "bytes", tag = "4")]
    pub context: Bytes,
}

/// The contents of a `.snap` file.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct SnapshotFile {
    /// CRC32C of `snapshot`.
    #[prost(uint32, tag = "1")]
    pub checksum: u32,
    #[prost(bytes = "bytes", tag = "2")]
    pub snapshot: Bytes,
}

/// The raft snapshot in a `.snap` file.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Snapshot {
    /// The v2 store, in JSON.
    #[prost(bytes = "bytes", tag = "1")]
    pub data: Bytes,
    #[prost(message, optional, tag = "2")]
    pub metadata: Option<SnapshotMetadata>,
}

/// The metadata of a raft snapshot, of which only the membership is needed.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct SnapshotMetadata {
    #[prost(message, optional, tag = "1")]
    pub members: Option<ConfState>,
}

/// The user that issued a request.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct RequestHeader {
    #[prost(string, tag = "2")]
    pub user: String,
    #[prost(uint64, tag = "3")]
    pub auth_revision: u64,
}

/// etcd's `InternalRaftRequest`, without read-only and cluster-internal requests.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Request {
    #[prost(message, optional, tag = "100")]
    pub header: Option<RequestHeader>,
    /// Present in commands of the v2 API.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub v2: Option<Bytes>,
    #[prost(message, optional, tag = "4")]
    pub put: Option<PutRequest>,
    #[prost(message, optional, tag = "5")]
    pub delete_range: Option<DeleteRangeRequest>,
    #[prost(message, optional, tag = "6")]
    pub txn: Option<TxnRequest>,
    #[prost(message, optional, tag = "7")]
    pub compaction: Option<CompactionRequest>,
    #[prost(message, optional, tag = "8")]
    pub lease_grant: Option<LeaseGrantRequest>,
    #[prost(message, optional, tag = "9")]
    pub lease_revoke: Option<LeaseRevokeRequest>,
    #[prost(message, optional, tag = "10")]
    pub alarm: Option<AlarmRequest>,
    #[prost(message, optional, tag = "1000")]
    pub auth_enable: Option<AuthEnableRequest>,
    #[prost(message, optional, tag = "1011")]
    pub auth_disable: Option<AuthDisableRequest>,
    #[prost(message, optional, tag = "1100")]
    pub user_add: Option<AuthUserAddRequest>,
    #[prost(message, optional, tag = "1101")]
    pub user_delete: Option<AuthUserDeleteRequest>,
    #[prost(message, optional, tag = "1103")]
    pub user_change_password: Option<AuthUserChangePasswordRequest>,
    #[prost(message, optional, tag = "1104")]
    pub user_grant_role: Option<AuthUserGrantRoleRequest>,
    #[prost(message, optional, tag = "1105")]
    pub user_revoke_role: Option<AuthUserRevokeRoleRequest>,
    #[prost(message, optional, tag = "1200")]
    pub role_add: Option<AuthRoleAddRequest>,
    #[prost(message, optional, tag = "1201")]
    pub role_delete: Option<AuthRoleDeleteRequest>,
    #[prost(message, optional, tag = "1203")]
    pub role_grant_permission: Option<AuthRoleGrantPermissionRequest>,
    #[prost(message, optional, tag = "1204")]
    pub role_revoke_permission: Option<AuthRoleRevokePermissionRequest>,
}

/// A request of the v2 API, alone in an entry or inside a [`Request`]. etcd does not require its strings to be UTF-8.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct V2Request {
    #[prost(bytes = "bytes", tag = "2")]
    pub method: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    pub path: Bytes,
    #[prost(bytes = "bytes", tag = "4")]
    pub value: Bytes,
    #[prost(bool, tag = "5")]
    pub dir: bool,
    #[prost(bytes = "bytes", tag = "6")]
    pub prev_value: Bytes,
    #[prost(uint64, tag = "7")]
    pub prev_index: u64,
    #[prost(bool, optional, tag = "8")]
    pub prev_exist: Option<bool>,
    /// Nanoseconds since 1970; 0 without a TTL.
    #[prost(int64, tag = "9")]
    pub expiration: i64,
    #[prost(bool, tag = "12")]
    pub recursive: bool,
    /// For `SYNC`: keys that expire up to this time are deleted.
    #[prost(int64, tag = "15")]
    pub time: i64,
    #[prost(bool, tag = "17")]
    pub refresh: bool,
}

/// The fields of etcd's `InternalRaftRequest` that write to the v2 store.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct V2Envelope {
    #[prost(message, optional, tag = "2")]
    pub v2: Option<V2Request>,
    #[prost(bytes = "bytes", optional, tag = "1300")]
    pub cluster_version_set: Option<Bytes>,
    #[prost(bytes = "bytes", optional, tag = "1301")]
    pub member_attributes_set: Option<Bytes>,
}
