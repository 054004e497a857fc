//! Reading a stopped etcd's database file yields the same data that etcd served.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use bolt::Reader;
use bytes::Bytes;
use prost::Message;
use quorate_tests::{Client, Cluster, ClusterConfig, Server, Suite, cases, pb};

/// Key to version, as a range shows it.
type Versions = BTreeMap<Bytes, pb::KeyValue>;

/// etcd's limit of operations in one transaction is 128.
const PUTS_AT_ONCE: usize = 100;
/// Length of a tombstone's key: the revision plus a marker byte.
const TOMBSTONE_BYTES: usize = 18;

pub fn cases(suite: &mut Suite) {
    cases!(suite.on_references(|_| None), etcd_database_file_is_read_key_by_key);
}

async fn put(client: &Client, keys: Range<usize>, value_bytes: usize, lease: i64) {
    let put = |number| pb::PutRequest {
        key: format!("k{number:05}").into(),
        value: vec![number as u8; value_bytes].into(),
        lease,
        ..Default::default()
    };
    let op = |number| pb::RequestOp { request: Some(pb::Request::Put(put(number))) };
    let request = pb::TxnRequest { success: keys.map(op).collect(), ..Default::default() };
    client.txn(request).await.unwrap();
}

/// Fills a store so that its file has branches, overflow pages, buckets inside a page and free
/// pages. Returns the lease.
async fn fill(client: &Client) -> i64 {
    let request = pb::LeaseGrantRequest { ttl: 10_000, ..Default::default() };
    let lease = client.lease_grant(request).await.unwrap().id;
    for first in (0..4_000).step_by(PUTS_AT_ONCE) {
        put(client, first..first + PUTS_AT_ONCE, 80, 0).await;
    }
    put(client, 4_000..4_004, 200_000, lease).await;
    put(client, 4_004..4_006, 0, 0).await;
    let some = pb::DeleteRangeRequest {
        key: Bytes::from_static(b"k01000"),
        range_end: Bytes::from_static(b"k02000"),
        ..Default::default()
    };
    let revision = client.delete_range(some).await.unwrap().header.unwrap().revision;
    client.compact(pb::CompactionRequest { revision, physical: true }).await.unwrap();
    put(client, 900..1_000, 30, 0).await;
    let one = pb::DeleteRangeRequest { key: Bytes::from_static(b"k00007"), ..Default::default() };
    client.delete_range(one).await.unwrap();
    lease
}

async fn shown(client: &Client) -> Versions {
    let everything = Bytes::from_static(b"\0");
    let request =
        pb::RangeRequest { key: everything.clone(), range_end: everything, ..Default::default() };
    let found = client.range(request).await.unwrap().kvs;
    found.into_iter().map(|version| (version.key.clone(), version)).collect()
}

/// The live keys after replaying the file's whole history.
fn stored(reader: &Reader) -> Versions {
    let mut versions = Versions::new();
    for pair in reader.bucket(b"key").unwrap().expect("etcd makes it") {
        let (revision, version) = pair.unwrap();
        let version = pb::KeyValue::decode(&*version).unwrap();
        if revision.len() == TOMBSTONE_BYTES {
            versions.remove(&version.key);
        } else {
            versions.insert(version.key.clone(), version);
        }
    }
    versions
}

async fn etcd_database_file_is_read_key_by_key(reference: Server) {
    let mut cluster = Cluster::start(&reference, ClusterConfig::of(1)).await;
    let client = cluster.client();
    let lease = fill(&client).await;
    let expected = shown(&client).await;
    assert_eq!(expected.len(), 3_005);
    let member = &mut cluster.members[0];
    member.terminate();
    member.exits_within(Duration::from_secs(20)).await;

    let reader = Reader::open(member.data_dir().join("member/snap/db")).unwrap();
    assert!(stored(&reader) == expected, "the file holds something else");
    let leases: Vec<_> = reader.bucket(b"lease").unwrap().unwrap().map(Result::unwrap).collect();
    assert_eq!(leases.len(), 1);
    assert_eq!(leases[0].0, lease.to_be_bytes());
    let names: Vec<_> = reader.names().map(Result::unwrap).collect();
    assert!(names.len() >= 10 && names.is_sorted(), "{names:?}");
    let census = reader.check().unwrap();
    assert_eq!(census.buckets, names.len() as u64);
    assert!(census.free > 0 && census.keys > 3_005, "{census:?}");
    assert_eq!(census.used + census.free, census.pages);
}
