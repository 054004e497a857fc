//! The Top call: one member's recent load by client, key prefix and operation (docs/design/formats/diagnostics.md).

use std::ops::AddAssign;

use api::v2_backup::V2Query;
use prost::Message;
use serde::Serialize;

use crate::{Method, Request, printable};

/// Asks a member for its load in the last minute. Needs the root role.
#[derive(Clone, PartialEq, Message)]
pub struct TopRequest {
    /// The v2 root user, for v2 clients and prefixes while v2 authentication is on.
    #[prost(message, required, tag = "1")]
    pub v2_login: V2Query,
}

/// The load of one member.
#[derive(Clone, PartialEq, Message)]
pub struct TopResponse {
    /// The time that the counts cover: about a minute, or less after a start.
    #[prost(uint64, tag = "1")]
    pub window_ms: u64,
    /// All requests, including those of clients that are not listed.
    #[prost(message, required, tag = "2")]
    pub total: Load,
    /// The busiest clients, in no order.
    #[prost(message, repeated, tag = "3")]
    pub clients: Vec<ClientLoad>,
    /// The busiest prefixes, in no order.
    #[prost(message, repeated, tag = "4")]
    pub prefixes: Vec<PrefixLoad>,
    /// v2 clients and prefixes were left out, because the caller lacks the v2 root role.
    #[prost(bool, tag = "5")]
    pub is_v2_withheld: bool,
    /// The busiest combinations of operation, client and prefix, in no order.
    #[prost(message, repeated, tag = "6")]
    pub operations: Vec<OperationLoad>,
}

/// The load that one client caused with one operation on one prefix.
#[derive(Clone, PartialEq, Message, Serialize)]
pub struct OperationLoad {
    /// The operation, its client and its prefix.
    #[prost(message, required, tag = "1")]
    #[serde(flatten)]
    pub name: OperationName,
    /// The requests and watches.
    #[prost(message, required, tag = "2")]
    #[serde(flatten)]
    pub load: Load,
}

/// What a client does, and where.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message, Serialize)]
pub struct OperationName {
    /// As in the audit log: the gRPC method, such as `Range`, or a name such as `V2Put`.
    #[prost(string, tag = "1")]
    pub operation: String,
    /// The client.
    #[prost(message, required, tag = "2")]
    #[serde(flatten)]
    pub client: ClientName,
    /// `None` for a request that names no key.
    #[prost(message, optional, tag = "3")]
    #[serde(flatten)]
    pub prefix: Option<PrefixName>,
}

/// The load that one client caused.
#[derive(Clone, PartialEq, Message, Serialize)]
pub struct ClientLoad {
    /// The client.
    #[prost(message, required, tag = "1")]
    #[serde(flatten)]
    pub client: ClientName,
    /// The client's requests and watches.
    #[prost(message, required, tag = "2")]
    #[serde(flatten)]
    pub load: Load,
}

/// The load on one key prefix.
#[derive(Clone, PartialEq, Message, Serialize)]
pub struct PrefixLoad {
    /// The prefix.
    #[prost(message, required, tag = "1")]
    #[serde(flatten)]
    pub prefix: PrefixName,
    /// The requests and watches whose first key has the prefix.
    #[prost(message, required, tag = "2")]
    #[serde(flatten)]
    pub load: Load,
}

/// What tells clients apart. Connections that differ only in their port count as one client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message, Serialize)]
pub struct ClientName {
    /// `grpc`, `json`, `v2` or `admin`.
    #[prost(string, tag = "1")]
    pub api: String,
    /// Empty without authentication.
    #[prost(bytes = "vec", tag = "2")]
    #[serde(serialize_with = "printable::serialize")]
    pub user: Vec<u8>,
    /// The common name of the client certificate.
    #[prost(bytes = "vec", tag = "3")]
    #[serde(serialize_with = "printable::serialize")]
    pub certificate: Vec<u8>,
    /// The IP address; empty on a Unix socket.
    #[prost(string, tag = "4")]
    pub address: String,
    /// Chosen by the client.
    #[prost(bytes = "vec", tag = "5")]
    #[serde(serialize_with = "printable::serialize")]
    pub user_agent: Vec<u8>,
}

/// A prefix of v3 keys or of v2 paths.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message, Serialize)]
pub struct PrefixName {
    /// Up to two `/`-separated levels; empty for keys without a `/`.
    #[prost(bytes = "vec", tag = "1")]
    #[serde(serialize_with = "printable::serialize")]
    pub prefix: Vec<u8>,
    /// The prefix belongs to the v2 API.
    #[prost(bool, tag = "2")]
    pub is_v2: bool,
}

/// Counts within a window of time.
#[derive(Clone, Copy, PartialEq, Eq, Message, Serialize)]
pub struct Load {
    /// Finished requests, opened streams, created watches and lease renewals.
    #[prost(uint64, tag = "1")]
    pub requests: u64,
    /// Requests that failed or that the client canceled.
    #[prost(uint64, tag = "2")]
    pub errors: u64,
    /// Bytes of request messages.
    #[prost(uint64, tag = "3")]
    pub received_bytes: u64,
    /// Bytes of response messages.
    #[prost(uint64, tag = "4")]
    pub sent_bytes: u64,
    /// The sum of the requests' latencies.
    #[prost(uint64, tag = "5")]
    pub time_us: u64,
    /// Watches that are open now.
    #[prost(uint64, tag = "6")]
    pub watches: u64,
    /// Requests that waited in the fair queue or for a rate limit.
    #[prost(uint64, tag = "7")]
    pub slowed: u64,
}

impl Request for TopRequest {
    type Response = TopResponse;
    const METHOD: Method = Method::Top;
    const READS: bool = true;
}

impl AddAssign for Load {
    #[inline]
    fn add_assign(&mut self, other: Self) {
        self.requests = self.requests.saturating_add(other.requests);
        self.errors = self.errors.saturating_add(other.errors);
        self.received_bytes = self.received_bytes.saturating_add(other.received_bytes);
        self.sent_bytes = self.sent_bytes.saturating_add(other.sent_bytes);
        self.time_us = self.time_us.saturating_add(other.time_us);
        self.watches = self.watches.saturating_add(other.watches);
        self.slowed = self.slowed.saturating_add(other.slowed);
    }
}
