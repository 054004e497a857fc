//! Masks the parts of responses that differ between any two servers: cluster and member IDs, terms, server-chosen lease
//! IDs and elapsed seconds.

use std::fmt::Debug;

use quorate_tests::{RpcResult, pb};

use crate::differential::leases::Leases;

/// A lease that has aged fewer seconds than this counts as having its full TTL. Runs are shorter.
const TTL_PASSED_S_MAX: i64 = 90;

/// A response that can be normalised for comparison.
pub trait Normalise {
    /// Masks the fields that differ between servers.
    fn plain(&mut self, leases: &Leases);
}

/// The normalised response, or the error's code and message, as text for comparison.
pub fn said<T: Normalise + Debug>(answer: RpcResult<T>, leases: &Leases) -> String {
    match answer {
        Ok(mut answer) => {
            answer.plain(leases);
            format!("{answer:?}")
        }
        Err(status) => format!("{:?}: {}", status.code(), status.message()),
    }
}

/// Keeps only whether each ID and the term are set.
fn header(header: &mut Option<pb::Header>) {
    if let Some(header) = header {
        header.cluster_id = header.cluster_id.min(1);
        header.member_id = header.member_id.min(1);
        header.raft_term = header.raft_term.min(1);
    }
}

impl Normalise for pb::KeyValue {
    fn plain(&mut self, leases: &Leases) {
        self.lease = leases.name(self.lease);
    }
}

impl Normalise for pb::Event {
    fn plain(&mut self, leases: &Leases) {
        self.kv.iter_mut().chain(&mut self.prev_kv).for_each(|kv| kv.plain(leases));
    }
}

impl Normalise for pb::RangeResponse {
    fn plain(&mut self, leases: &Leases) {
        header(&mut self.header);
        self.kvs.iter_mut().for_each(|kv| kv.plain(leases));
    }
}

impl Normalise for pb::PutResponse {
    fn plain(&mut self, leases: &Leases) {
        header(&mut self.header);
        self.prev_kv.iter_mut().for_each(|kv| kv.plain(leases));
    }
}

impl Normalise for pb::DeleteRangeResponse {
    fn plain(&mut self, leases: &Leases) {
        header(&mut self.header);
        self.prev_kvs.iter_mut().for_each(|kv| kv.plain(leases));
    }
}

impl Normalise for pb::TxnResponse {
    fn plain(&mut self, leases: &Leases) {
        header(&mut self.header);
        for op in &mut self.responses {
            match &mut op.response {
                Some(pb::Response::Range(range)) => range.plain(leases),
                Some(pb::Response::Put(put)) => put.plain(leases),
                Some(pb::Response::DeleteRange(delete)) => delete.plain(leases),
                Some(pb::Response::Txn(nested)) => nested.plain(leases),
                None => {}
            }
        }
    }
}

impl Normalise for pb::HeaderOnly {
    fn plain(&mut self, _: &Leases) {
        header(&mut self.header);
    }
}

impl Normalise for pb::LeaseGrantResponse {
    fn plain(&mut self, leases: &Leases) {
        header(&mut self.header);
        self.id = leases.name(self.id);
    }
}

impl Normalise for pb::LeaseKeepAliveResponse {
    fn plain(&mut self, leases: &Leases) {
        header(&mut self.header);
        self.id = leases.name(self.id);
    }
}

impl Normalise for pb::LeaseTimeToLiveResponse {
    fn plain(&mut self, leases: &Leases) {
        header(&mut self.header);
        self.id = leases.name(self.id);
        if self.ttl > 0 && (0..TTL_PASSED_S_MAX).contains(&(self.granted_ttl - self.ttl)) {
            self.ttl = self.granted_ttl;
        }
        // etcd gives them in the order of a hash map.
        self.keys.sort();
    }
}

impl Normalise for pb::LeaseLeasesResponse {
    fn plain(&mut self, leases: &Leases) {
        header(&mut self.header);
        for lease in &mut self.leases {
            lease.id = leases.name(lease.id);
        }
    }
}

impl Normalise for pb::WatchResponse {
    fn plain(&mut self, leases: &Leases) {
        header(&mut self.header);
        self.events.iter_mut().for_each(|event| event.plain(leases));
        // Releases before 3.6 give no reason for this one.
        if self.cancel_reason == "mvcc: watcher range is empty" {
            self.cancel_reason.clear();
        }
        // Quorate reports how far a canceled watcher has got, and etcd the store's revision or, up to 3.5 after a
        // compaction, nothing.
        if self.canceled && !self.created {
            self.header = None;
        }
    }
}
