//! Until when the acknowledged renewals have promised each lease to its client.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use api::etcdserverpb::LeaseKeepAliveResponse;
use store::LeaseId;

use crate::machine::clock;

thread_local! {
    /// By lease, then by cluster ID. The clients write the promises, and the state checker reads them.
    static PROMISED_UNTIL: RefCell<BTreeMap<LeaseId, BTreeMap<u64, Duration>>> = RefCell::default();
}

/// A promise counts from when the renewal was sent.
pub fn note(sent_at: Duration, response: &LeaseKeepAliveResponse) {
    let Some(header) = &response.header else { return };
    let until = sent_at + Duration::from_secs(response.ttl.max(0).unsigned_abs());
    PROMISED_UNTIL.with_borrow_mut(|leases| {
        let clusters = leases.entry(LeaseId(response.id)).or_default();
        let promised = clusters.entry(header.cluster_id).or_default();
        *promised = until.max(*promised);
    });
}

/// Must precede a grant that uses the ID again.
pub fn forget(lease: LeaseId) {
    PROMISED_UNTIL.with_borrow_mut(|leases| leases.remove(&lease));
}

/// For a fork, whose lost side may have made the promises.
pub(super) fn forget_all() {
    PROMISED_UNTIL.take();
}

/// 0 without a promise.
pub(super) fn remaining_ms(cluster_id: u64, lease: LeaseId) -> u64 {
    let until = PROMISED_UNTIL.with_borrow(|leases| leases.get(&lease)?.get(&cluster_id).copied());
    until.unwrap_or_default().saturating_sub(clock::now()).as_millis() as u64
}
