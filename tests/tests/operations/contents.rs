//! Captures a store's whole contents for comparison with another store.

use std::path::Path;

use bytes::Bytes;
use quorate_tests::{Client, etcdctl, pb};
use tokio::task::JoinSet;

use super::snapshot::{BIG_BYTES, all, delete, put, revision, said};

/// Revisions of one key.
const REWRITES: usize = 1000;
/// Concurrent clients that write those revisions.
const WRITERS: usize = 50;

/// Everything that clients can observe in a store.
#[derive(PartialEq)]
pub struct Contents {
    /// The current revision.
    pub revision: i64,
    /// All keys at some revisions.
    keys: Vec<(i64, Vec<pb::KeyValue>)>,
    /// Time to live and keys.
    leases: Vec<(i64, i64, Vec<Bytes>)>,
    /// What etcdctl prints of users and roles.
    users: Vec<String>,
}

impl Contents {
    /// Reads the contents at revision `oldest` and at every few revisions after it.
    pub async fn of(client: &Client, url: &str, oldest: i64) -> Self {
        Self::up_to(client, url, oldest, revision(client).await).await
    }

    /// As [`Self::of`], as if `revision` were the newest.
    pub async fn up_to(client: &Client, url: &str, oldest: i64, revision: i64) -> Self {
        let mut keys = Vec::new();
        let at = (oldest..revision).step_by(101).chain(revision - 8..=revision);
        for revision in at.filter(|revision| *revision >= oldest) {
            keys.push((revision, all(client, revision).await.kvs));
        }
        let mut leases = Vec::new();
        for lease in client.lease_leases(pb::Empty {}).await.unwrap().leases {
            let request = pb::LeaseTimeToLiveRequest { id: lease.id, keys: true };
            let lease = client.lease_time_to_live(request).await.unwrap();
            leases.push((lease.id, lease.granted_ttl, lease.keys));
        }
        leases.sort();
        let mut users = Vec::new();
        for line in ["user list", "user get ann --detail", "role list", "role get reader"] {
            users.push(ctl(url, line).await);
        }
        Self { revision, keys, leases, users }
    }

    /// Panics with the first difference.
    pub fn assert_same(&self, other: &Self) {
        assert_eq!(self.revision, other.revision);
        assert_eq!(self.users, other.users);
        assert_eq!(self.leases, other.leases);
        for ((at, here), (_, there)) in self.keys.iter().zip(&other.keys) {
            assert!(here == there, "at {at}: {} keys and {}", here.len(), there.len());
        }
    }
}

async fn ctl(url: &str, line: &str) -> String {
    let endpoint = format!("--endpoints={url}");
    let args: Vec<&str> = std::iter::once(&*endpoint).chain(line.split(' ')).collect();
    said(&etcdctl().expect("skipped without it"), &args).await
}

/// Writes every kind of data, ending with a deletion. Returns the compacted revision.
pub async fn fill(client: &Client, url: &str) -> i64 {
    let mut writers = JoinSet::new();
    for number in 0..WRITERS {
        let client = client.clone();
        writers.spawn(async move {
            for round in 0..REWRITES / WRITERS {
                put(&client, "rewritten", format!("{number} {round}"), 0).await;
            }
        });
    }
    while let Some(writer) = writers.join_next().await {
        writer.unwrap();
    }
    put(client, "big", vec![7; BIG_BYTES], 0).await;
    put(client, "empty", "", 0).await;
    let mut leases = Vec::new();
    for ttl in [500, 1000] {
        let request = pb::LeaseGrantRequest { ttl, ..Default::default() };
        leases.push(client.lease_grant(request).await.unwrap().id);
        put(client, &format!("leased/{ttl}"), "v", leases[leases.len() - 1]).await;
    }
    for line in [
        "user add ann:secret",
        "user add --no-password bob",
        "role add reader",
        "role grant-permission reader readwrite a c",
        "role grant-permission reader read --prefix d",
        "user grant-role ann reader",
    ] {
        ctl(url, line).await;
    }
    let compacted = revision(client).await - 500;
    let request = pb::CompactionRequest { revision: compacted, physical: false };
    client.compact(request).await.unwrap();
    client.lease_revoke(pb::LeaseIdRequest { id: leases[0] }).await.unwrap();
    several(client).await;
    delete(client, "empty").await;
    compacted
}

/// One transaction with several changes.
async fn several(client: &Client) {
    let put = |key: &str, value: &str| {
        let (key, value) = (key.to_owned().into(), value.to_owned().into());
        pb::Request::Put(pb::PutRequest { key, value, ..Default::default() })
    };
    let gone = pb::DeleteRangeRequest { key: "rewritten".into(), ..Default::default() };
    let requests = [put("a", "1"), put("b", "2"), pb::Request::DeleteRange(gone), put("c", "3")];
    let success = requests.map(|request| pb::RequestOp { request: Some(request) }).to_vec();
    client.txn(pb::TxnRequest { success, ..Default::default() }).await.unwrap();
    put_many(client).await;
}

async fn put_many(client: &Client) {
    for number in 0..20 {
        self::put(client, &format!("k{}", number % 7), format!("{number}"), 0).await;
    }
}

/// The entries of a directory; empty if the directory does not exist.
pub fn names(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten();
    let mut names: Vec<String> =
        entries.map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}
