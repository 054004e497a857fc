//! Enforces the limits on users and addresses: calls and bytes per second, watches and leases.
//!
//! Each member counts for itself. A request is subject to the [`Account`] of its user and to that of its address.
//! Only a target with a limit has an account, so `api::limits::LIMITS_MAX` bounds their number.
//!
//! The locks of this module are taken before those of the store and the watch hub, so nothing here may be called
//! from within `SharedStore::read`.

mod account;
mod bucket;
mod exemptions;
mod leases;
mod paced_body;
mod rates;
mod recent;
mod recount;
mod watches;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use api::limits::{LimitTarget, LimitValues};
use host::Instant;
use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};

use self::account::Account;
pub use self::exemptions::is_exempt;
pub use self::leases::{LeaseSlot, reserve_lease, with_lease_owner};
pub use self::paced_body::PacedBody;
pub use self::rates::{Charge, admit};
pub use self::watches::{WatchSlot, reserve_watch};
use crate::member::Member;
use crate::member::request::ClientIdentity;

/// What a user or address uses on this member. A report-only limit counts what it would have slowed or refused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallerUsage {
    /// Admitted calls, averaged over the last 10 to 20 seconds.
    pub calls_per_s: u64,
    /// Bytes of requests and responses, averaged likewise.
    pub bytes_per_s: u64,
    /// Open v3 watchers and v2 waits, including those that are older than the limit.
    pub watches: u64,
    /// Existing leases that were granted through this process while the target had a limit on leases.
    pub leases: u64,
    /// Requests and stream messages that were delayed in about the last minute.
    pub slowed_recently: u64,
    /// Requests that were refused in about the last minute.
    pub refused_recently: u64,
}

/// How often limits on callers have acted since the member started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallerTotals {
    /// Delays of a request or stream message, one for each limit that demanded a delay.
    pub slowed: u64,
    /// Refused requests, watches and leases.
    pub refused: u64,
    /// Delays and refusals that report-only limits would have caused.
    pub reported: u64,
}

/// The accounts of all limited users and addresses.
#[derive(Default)]
pub struct CallerLimits {
    /// Write-locked only by the first request after a change of the limits.
    table: RwLock<AccountTable>,
    counters: Arc<Counters>,
}

/// Whether the cluster has any limit. One atomic load.
pub fn exist(member: &Member) -> bool {
    member.store.limits_version() != 0
}

/// The usage of `target`; zero if it has no limit. Takes time in proportion to the target's streams and leases.
pub fn usage(member: &Member, target: &LimitTarget) -> CallerUsage {
    let account = current_table(member).accounts.get(target).cloned();
    let Some(account) = account else { return CallerUsage::default() };
    let recent = account.rates.lock().recent.usage(Instant::now());
    let (watches, _) = member.recorder.watches.count(&member.watchers, target);
    CallerUsage { watches, leases: leases::count(member, &account), ..recent }
}

/// The counters for the metrics page.
pub fn totals(member: &Member) -> CallerTotals {
    // Frees the account of the last limit that was removed, which no request looks at any more.
    drop(current_table(member));
    let Counters { slowed, refused, reported } = &*member.recorder.caller_limits.counters;
    CallerTotals {
        slowed: slowed.load(Ordering::Relaxed),
        refused: refused.load(Ordering::Relaxed),
        reported: reported.load(Ordering::Relaxed),
    }
}

#[derive(Default)]
struct Counters {
    slowed: AtomicU64,
    refused: AtomicU64,
    reported: AtomicU64,
}

#[derive(Default)]
struct AccountTable {
    /// The store's `limits_version` from before the limits were read.
    version: u64,
    accounts: BTreeMap<LimitTarget, Arc<Account>>,
}

/// The accounts that `client` is subject to. The user's comes first, which is also the order of locking.
fn accounts_of(member: &Member, client: &ClientIdentity) -> Vec<Arc<Account>> {
    if !exist(member) {
        return Vec::new();
    }
    let table = current_table(member);
    client.limit_targets().filter_map(|target| table.accounts.get(&target).cloned()).collect()
}

fn current_table(member: &Member) -> RwLockReadGuard<'_, AccountTable> {
    let limits = &member.recorder.caller_limits;
    let table = limits.table.read();
    if table.version == member.store.limits_version() {
        return table;
    }
    drop(table);
    let mut table = limits.table.write();
    let version = member.store.limits_version();
    // Another thread may have been first.
    if table.version != version {
        table.version = version;
        let mut former = std::mem::take(&mut table.accounts);
        for (target, values) in stored_limits(member) {
            let account = former
                .remove(&target)
                .unwrap_or_else(|| Account::new(target.clone(), limits.counters.clone()));
            account.configure(values);
            table.accounts.insert(target, account);
        }
    }
    RwLockWriteGuard::downgrade(table)
}

fn stored_limits(member: &Member) -> Vec<(LimitTarget, LimitValues)> {
    member.store.read(|store| {
        let limits = store.limits().iter();
        let of_callers = limits.filter(|(target, _)| !matches!(target, LimitTarget::Prefix(_)));
        of_callers.map(|(target, values)| (target.clone(), values)).collect()
    })
}
