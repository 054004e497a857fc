//! Counters of v2 key request outcomes, under etcd's names (`/v2/stats/store`).

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use serde::Serialize;
use store::v2::Write;
use store::{Op, Outcome, Reply};

/// Success and failure counters.
#[derive(Debug, Default)]
struct Outcomes {
    success: AtomicU64,
    fail: AtomicU64,
}

impl Outcomes {
    fn count(&self, is_good: bool) {
        if is_good { &self.success } else { &self.fail }.fetch_add(1, Relaxed);
    }
}

/// Reads are counted where they are answered, everything else where it is applied: on every member.
#[derive(Debug, Default)]
pub struct V2Metrics {
    gets: Outcomes,
    sets: Outcomes,
    deletes: Outcomes,
    updates: Outcomes,
    creates: Outcomes,
    swaps: Outcomes,
    compared_deletes: Outcomes,
    expired: AtomicU64,
}

/// The numbers so far, in etcd's order.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct V2Counts {
    gets_success: u64,
    gets_fail: u64,
    sets_success: u64,
    sets_fail: u64,
    delete_success: u64,
    delete_fail: u64,
    update_success: u64,
    update_fail: u64,
    create_success: u64,
    create_fail: u64,
    compare_and_swap_success: u64,
    compare_and_swap_fail: u64,
    compare_and_delete_success: u64,
    compare_and_delete_fail: u64,
    expire_count: u64,
    watchers: u64,
}

impl V2Metrics {
    /// A read was answered.
    pub fn read(&self, is_good: bool) {
        self.gets.count(is_good);
    }

    /// Counts an expired key.
    pub fn expired(&self) {
        self.expired.fetch_add(1, Relaxed);
    }

    /// A command was applied.
    pub fn applied(&self, op: &Op, outcome: &Outcome) {
        let Op::V2(request) = op else { return };
        let outcomes = match request.write {
            Write::Set(..) => &self.sets,
            Write::Create(..) | Write::CreateInOrder(..) => &self.creates,
            Write::Update(..) => &self.updates,
            Write::CompareAndSwap(..) => &self.swaps,
            Write::Delete(..) => &self.deletes,
            Write::CompareAndDelete(..) => &self.compared_deletes,
            Write::Expire(_) => return,
        };
        outcomes.count(matches!(outcome, Ok(Reply::V2(Ok(_)))));
    }

    /// The current counters; `watchers` is the number of active v2 watches.
    pub fn counts(&self, watchers: usize) -> V2Counts {
        let both =
            |outcomes: &Outcomes| (outcomes.success.load(Relaxed), outcomes.fail.load(Relaxed));
        let (gets_success, gets_fail) = both(&self.gets);
        let (sets_success, sets_fail) = both(&self.sets);
        let (delete_success, delete_fail) = both(&self.deletes);
        let (update_success, update_fail) = both(&self.updates);
        let (create_success, create_fail) = both(&self.creates);
        let (compare_and_swap_success, compare_and_swap_fail) = both(&self.swaps);
        let (compare_and_delete_success, compare_and_delete_fail) = both(&self.compared_deletes);
        V2Counts {
            gets_success,
            gets_fail,
            sets_success,
            sets_fail,
            delete_success,
            delete_fail,
            update_success,
            update_fail,
            create_success,
            create_fail,
            compare_and_swap_success,
            compare_and_swap_fail,
            compare_and_delete_success,
            compare_and_delete_fail,
            expire_count: self.expired.load(Relaxed),
            watchers: watchers as u64,
        }
    }
}
