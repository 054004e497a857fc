//! What load to make: plain data, built from the command line or by `compare`.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::load::keys::Keyspace;
use crate::load::values::Content;
use client::Credentials;

/// Bytes at the beginning of a watched value that hold the time of the put.
pub const STAMP_BYTES: usize = 8;

/// The watches of [`Case::Update`] that share a stream.
pub const UPDATE_WATCHES_PER_STREAM: usize = 100;

/// The kind of load. `benches/README.md` describes each one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Case {
    /// One Put per operation.
    Put,
    /// One Txn with one put per operation.
    Txn,
    /// One key per operation.
    Get {
        /// Served from the member's local state, without contacting the leader.
        serializable: bool,
    },
    /// Several neighbouring keys per operation.
    Range {
        /// Keys per list.
        keys: u64,
        /// As in [`Case::Get`].
        serializable: bool,
    },
    /// What an API server of Kubernetes does to its etcd.
    Mixed {
        /// Watches on the whole keyspace, open during the run.
        watchers: usize,
    },
    /// Updates that compare the mod revision, mostly of a few keys per client. An operation is a successful update.
    Update {
        /// Watches that divide the keyspace between them, so that each update is delivered once.
        watchers: usize,
    },
    /// One lease and one stream per client, one renewal per operation.
    LeaseKeepalive,
    /// Watchers receive an event for every put; an operation is one delivered event.
    Watch {
        /// The number of watchers; each watches all keys.
        watchers: usize,
        /// gRPC streams they are spread over. One client process of etcd's library has one stream
        /// for all its watches, so a stream stands for a process.
        streams: usize,
    },
    /// Transactions of sequential puts until the keyspace is full; an operation is a key.
    Bulk {
        /// Puts per transaction; etcd's default limit is 128.
        keys_per_txn: u64,
    },
}

/// When the measured window ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// Stop after the given duration.
    Duration(Duration),
    /// Stop after the given total number of operations.
    Operations(u64),
}

/// Everything the generator needs to know.
#[derive(Clone, Debug)]
pub struct Workload {
    /// `host:port` addresses, assigned to connections round-robin in this order.
    pub endpoints: Vec<String>,
    /// The kind of load.
    pub case: Case,
    /// HTTP/2 connections in all, at least one per thread.
    pub connections: usize,
    /// The maximum number of calls in flight. For [`Case::Watch`], the number of writers.
    pub clients: usize,
    /// Threads with a runtime each.
    pub threads: usize,
    /// The measured window.
    pub limit: Limit,
    /// How long the load runs before measuring starts; unused when the limit is an operation count.
    pub warmup: Duration,
    /// The keys that the workload touches.
    pub keyspace: Keyspace,
    /// Length of values put, unless they are objects.
    pub value_bytes: usize,
    /// What the values consist of.
    pub content: Content,
    /// Operations per second to offer, regardless of the server's speed; `None` for as many as the server can handle.
    pub rate: Option<u64>,
    /// The clients' TLS settings and auth token.
    pub credentials: Credentials,
}

impl Workload {
    /// Checks that the numbers fit together.
    ///
    /// # Errors
    /// When an option is invalid; the message names it and its allowed values.
    pub fn check(&self) -> Result<()> {
        ensure!(!self.endpoints.is_empty(), "--endpoints needs at least one host:port");
        ensure!(self.threads > 0 && self.clients > 0, "--threads and --clients must be above 0");
        ensure!(
            self.connections >= self.threads,
            "--connections {} must be at least --threads {}",
            self.connections,
            self.threads
        );
        ensure!(self.rate != Some(0), "--rate must be above 0");
        self.keyspace.check()?;
        match self.case {
            Case::Watch { watchers, streams } => {
                ensure!(
                    self.value_bytes >= STAMP_BYTES,
                    "--value-bytes must be at least {STAMP_BYTES}: watched values carry a time stamp"
                );
                ensure!(
                    (1..=watchers).contains(&streams),
                    "--streams {streams} must be between 1 and --watchers {watchers}"
                );
            }
            Case::Range { keys, .. } => ensure!(
                keys > 0 && keys <= self.keyspace.count,
                "--keys {keys} must be between 1 and --key-count {}",
                self.keyspace.count
            ),
            Case::Update { watchers } => ensure!(
                self.keyspace.count >= watchers.max(self.clients) as u64,
                "--key-count must be at least --watchers and --clients"
            ),
            Case::Bulk { keys_per_txn } => ensure!(keys_per_txn > 0, "--keys-per-txn is 0"),
            _ => {}
        }
        Ok(())
    }
}
