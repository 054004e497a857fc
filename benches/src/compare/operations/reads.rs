//! Reads of rows that are not in Quorate's memory, and reads so short that a change of threads would dominate them.

use anyhow::Result;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{HashKvRequest, RangeRequest, RequestOp, TxnRequest};
use client::{Method, encode};
use rand::RngExt as _;
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;

use super::Note;
use super::calls::Calls;
use crate::compare::cases::{self, VALUE_BYTES};
use crate::compare::client::{call, revision};
use crate::compare::cluster::Cluster;
use crate::compare::options::Bench;
use crate::compare::rounds::load_keys;
use crate::compare::server::Server;
use crate::load::values::ValueGenerator;
use crate::load::{Content, Keyspace, requests};

const KEYS_PER_TXN: usize = 100;
const LISTED_KEYS: u64 = 1000;
const SHORT_READ_CLIENTS: u64 = 32;

/// A member on which every key has an old version and a current one.
struct Overwritten {
    _cluster: Cluster,
    endpoint: String,
    keyspace: Keyspace,
    /// The last revision of the old versions.
    old_revision: i64,
}

impl Overwritten {
    /// The old versions are written in random order, so that neighbouring keys are far apart on disk.
    fn start(bench: &Bench, server: &Server) -> Result<Self> {
        let (cluster, _) = Cluster::start(bench, server, 1)?;
        let load = cases::bulk(cluster.endpoints()?, bench.options.keys);
        let (endpoint, keyspace) = (load.endpoints[0].clone(), load.keyspace.clone());
        let mut numbers: Vec<u64> = (0..keyspace.count).collect();
        numbers.shuffle(&mut SmallRng::seed_from_u64(1));
        let mut values = ValueGenerator::new(Content::Random, VALUE_BYTES);
        for numbers in numbers.chunks(KEYS_PER_TXN) {
            let pairs =
                numbers.iter().map(|number| (keyspace.key(*number), values.generate(*number)));
            call(&endpoint, &cluster.root, Method::Txn, requests::put_all(pairs))?;
        }
        let old_revision = revision(&endpoint, &cluster.root)?;
        load_keys(&cluster, &load)?;
        cluster.wait_until_idle()?;
        Ok(Self { _cluster: cluster, endpoint, keyspace, old_revision })
    }

    fn calls(&self, method: Method, clients: u64, response_bytes_min: usize) -> Calls<'_> {
        Calls { endpoint: &self.endpoint, method, clients, response_bytes_min }
    }
}

/// Lists at an old revision, with values and without, and the hash of all rows.
pub fn old_revisions(bench: &Bench, server: &Server, note: &mut Note<'_>) -> Result<()> {
    let (member, window) = (Overwritten::start(bench, server)?, bench.options.window());
    for (measure, keys_only, row_bytes) in [
        ("lists of 1,000 old versions/s", false, VALUE_BYTES),
        ("the same with keys_only/s", true, member.keyspace.key_bytes),
    ] {
        let (keyspace, revision) = (member.keyspace.clone(), member.old_revision);
        let list = move |rng: &mut SmallRng| {
            let first = rng.random_range(0..=keyspace.count - LISTED_KEYS);
            let (key, range_end) = (keyspace.key(first), keyspace.key(first + LISTED_KEYS));
            encode(&RangeRequest { key, range_end, revision, keys_only, ..Default::default() })
        };
        let calls = member.calls(Method::Range, 1, LISTED_KEYS as usize * row_bytes);
        note(measure, calls.rate(window, list)?);
    }
    let hash = |_: &mut SmallRng| encode(&HashKvRequest::default());
    note("HashKV, ms", 1e3 / member.calls(Method::HashKv, 1, 0).rate(window, hash)?);
    Ok(())
}

/// Gets at an old revision, and transactions of one get.
pub fn short_reads(bench: &Bench, server: &Server, note: &mut Note<'_>) -> Result<()> {
    let (member, window) = (Overwritten::start(bench, server)?, bench.options.window());
    let (keyspace, revision) = (member.keyspace.clone(), member.old_revision);
    let get = move |rng: &mut SmallRng| {
        let key = keyspace.key(keyspace.random(rng));
        encode(&RangeRequest { key, revision, ..Default::default() })
    };
    let calls = member.calls(Method::Range, SHORT_READ_CLIENTS, VALUE_BYTES);
    note("gets of an old version/s", calls.rate(window, get)?);

    let keyspace = member.keyspace.clone();
    let txn = move |rng: &mut SmallRng| {
        let get = RangeRequest { key: keyspace.key(keyspace.random(rng)), ..Default::default() };
        let success = vec![RequestOp { request: Some(Request::RequestRange(get)) }];
        encode(&TxnRequest { success, ..Default::default() })
    };
    let calls = member.calls(Method::Txn, SHORT_READ_CLIENTS, VALUE_BYTES);
    note("read-only transactions/s", calls.rate(window, txn)?);
    Ok(())
}
