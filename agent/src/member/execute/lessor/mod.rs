//! Tracks lease deadlines while this member is the leader.

mod checkpoints;
mod clock;
mod revocations;

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use api::Error;
use parking_lot::Mutex;
use store::{Change, CheckpointChange, LeaseId, SharedStore};
use tokio::sync::Notify;

pub use self::checkpoints::CheckpointSettings;
use self::checkpoints::ClockReading;
use self::clock::Clock;
use self::revocations::Revocations;

/// [`store::Lessor`] with a clock, a lock and wake-ups.
pub struct Lessor {
    /// Every promotion continues from the store's checkpoints, also from those that were read from disk.
    pub restores_all_checkpoints: bool,
    /// Held for map operations only, never across a wait.
    state: Mutex<State>,
    /// Notified when the earliest deadline may have moved forward, or when the role changes.
    changed: Notify,
    /// Held from deciding on a checkpoint entry until it is applied, so that the log has them in that order.
    writing: tokio::sync::Mutex<()>,
    /// Taken while `state` is held. Outlives a demotion, because the same term may continue.
    revocations: Mutex<Revocations>,
    /// The newest lease clock applied by this process, also as a follower.
    applied_clock: Mutex<Option<ClockReading>>,
    clock: Clock,
    granted_total: AtomicU64,
    revoked_total: AtomicU64,
    renewed_total: AtomicU64,
    expired_total: AtomicU64,
}

#[derive(Default)]
struct State {
    lessor: store::Lessor,
    /// The term in which this member leads and keeps the deadlines.
    leads_in: Option<u64>,
    /// No lease is revoked until the next promotion.
    is_paused: bool,
    /// Leases with a deadline here.
    count: usize,
    /// No lease expires before this time.
    wake_ms: Option<u64>,
    /// The lease clock when this member took over.
    clock: ClockReading,
}

/// The result of [`Lessor::renew`].
#[derive(Debug, PartialEq, Eq)]
pub struct Renewed {
    /// The TTL of each lease; 0 for one that does not exist or has expired.
    pub ttls_s: Vec<i64>,
    /// The current term, if a lease has a checkpoint. The renewal must then wait for [`Lessor::clear_checkpoints`].
    pub uncleared_in: Option<u64>,
}

impl Renewed {
    /// Whether a lease was not found. It may have been granted by an entry that this member has not applied yet.
    pub fn has_unknown(&self) -> bool {
        self.ttls_s.contains(&0)
    }
}

/// With more leases than this, expiry is polled instead of searching for the next deadline.
const LOOKED_UP_MAX: usize = 1000;

/// The polling interval, and the delay before a lost revocation is retried.
const LOOK_EVERY_MS: u64 = 500;

impl State {
    fn note(&mut self, deadline_ms: u64) {
        self.wake_ms = Some(self.wake_ms.map_or(deadline_ms, |wake| wake.min(deadline_ms)));
    }

    /// Computes the next wake-up time when no lease is due now.
    fn look_ahead(&mut self, now_ms: u64) {
        self.wake_ms = match self.count {
            0 => None,
            1..=LOOKED_UP_MAX => {
                let first = self.lessor.sorted_by_expiry().first().copied();
                first
                    .and_then(|id| self.lessor.remaining_ms(id, now_ms))
                    .map(|left_ms| now_ms + if left_ms == 0 { LOOK_EVERY_MS } else { left_ms })
            }
            _ => Some(now_ms + LOOK_EVERY_MS),
        };
    }
}

/// What the lessor has counted since the process started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LeaseCounts {
    /// Leases granted.
    pub granted: u64,
    /// Leases revoked, expired ones included.
    pub revoked: u64,
    /// Keep-alives answered.
    pub renewed: u64,
    /// Leases this member found expired.
    pub expired: u64,
}

impl Default for Lessor {
    fn default() -> Self {
        Self::new(None)
    }
}

impl Lessor {
    /// `settings` must be those of every later promotion.
    pub fn new(settings: Option<CheckpointSettings>) -> Self {
        Self {
            restores_all_checkpoints: settings.is_some_and(|it| it.persists),
            state: Mutex::default(),
            changed: Notify::new(),
            writing: tokio::sync::Mutex::default(),
            revocations: Mutex::default(),
            applied_clock: Mutex::default(),
            clock: Clock::new(),
            granted_total: AtomicU64::new(0),
            revoked_total: AtomicU64::new(0),
            renewed_total: AtomicU64::new(0),
            expired_total: AtomicU64::new(0),
        }
    }

    /// This member leads now. A lease continues from its checkpoint, or else gets its whole TTL. Either way it
    /// lasts at least `extend_ms`, because nobody took keep-alives during the election.
    pub fn promote(
        &self,
        term: u64,
        store: &SharedStore,
        extend_ms: u64,
        settings: Option<CheckpointSettings>,
    ) {
        let now_ms = self.now_ms();
        let mut state = self.state.lock();
        // Read under our lock: a change applied meanwhile is noted after this, not lost.
        let (leases, checkpoints) =
            store.read(|store| (store.leases(), store.lease_checkpoints().clone()));
        // A leader takes over again when its quorum returns. Renewals that still wait for their checkpoints to be
        // cleared will be acknowledged, so those checkpoints must not shorten their leases.
        let renewed = state.lessor.stale_checkpoints().clone();
        state.count = leases.len();
        state.lessor.promote(now_ms, leases, extend_ms);
        state.clock = ClockReading { lease_ms: 0, local_ms: now_ms };
        if let Some(settings) = settings {
            let applied = *self.applied_clock.lock();
            state.restore(&checkpoints, applied, settings, now_ms, extend_ms);
        }
        for id in renewed {
            state.lessor.renew(id, now_ms);
        }
        for id in self.revocations.lock().in_term(term).proposed() {
            state.lessor.expire(id, now_ms);
        }
        (state.leads_in, state.is_paused) = (Some(term), false);
        state.look_ahead(now_ms);
        drop(state);
        self.changed.notify_one();
    }

    /// Revokes nothing until the next promotion, which gives clients time to renew after an outage.
    pub fn pause(&self) {
        self.state.lock().is_paused = true;
    }

    /// This member leads no longer.
    pub fn demote(&self) {
        *self.state.lock() = State::default();
    }

    /// Demotes only if this member still leads in `term`, so that a later term's state is kept.
    pub fn demote_from(&self, term: u64) {
        let mut state = self.state.lock();
        if state.leads_in == Some(term) {
            *state = State::default();
        }
    }

    /// Takes note of leases that were granted or removed by the log.
    pub fn applied(&self, changes: &[&Change]) {
        let now_ms = self.now_ms();
        let mut state = self.state.lock();
        for change in changes {
            match change {
                Change::Lease { id, ttl_s } => {
                    self.granted_total.fetch_add(1, Relaxed);
                    if state.leads_in.is_some() {
                        state.lessor.granted(*id, *ttl_s, now_ms);
                        state.count += 1;
                        state.note(end_ms(*ttl_s, now_ms));
                    }
                }
                Change::LeaseRemoved(id) => {
                    self.revoked_total.fetch_add(1, Relaxed);
                    self.revocations.lock().applied(*id);
                    if state.lessor.remaining_ms(*id, now_ms).is_some() {
                        state.lessor.removed(*id);
                        state.count -= 1;
                    }
                }
                Change::LeaseCheckpoint(CheckpointChange::Clock(clock)) if clock.is_confirmed => {
                    let reading = ClockReading { lease_ms: clock.now_ms, local_ms: now_ms };
                    *self.applied_clock.lock() = Some(reading);
                }
                _ => {}
            }
        }
        drop(state);
        self.changed.notify_one();
    }

    /// Gives leases their whole TTL again.
    ///
    /// # Errors
    /// `NotPrimaryLessor` when this member does not lead.
    pub fn renew(&self, mut ids: impl Iterator<Item = LeaseId> + Clone) -> Result<Renewed, Error> {
        let now_ms = self.now_ms();
        let mut state = self.state.lock();
        if state.leads_in.is_none() {
            return Err(Error::NotPrimaryLessor);
        }
        let ttls: Vec<i64> =
            ids.clone().map(|id| state.lessor.renew(id, now_ms).unwrap_or_default()).collect();
        self.renewed_total.fetch_add(ttls.len() as u64, Relaxed);
        let is_stale = ids.any(|id| state.lessor.stale_checkpoints().contains(&id));
        Ok(Renewed { ttls_s: ttls, uncleared_in: if is_stale { state.leads_in } else { None } })
    }

    /// Resets the TTL of leases from [`take_expired`](Self::take_expired) instead of revoking them.
    pub fn reset_ttl(&self, ids: &[LeaseId], store: &SharedStore) {
        let now_ms = self.now_ms();
        let mut state = self.state.lock();
        self.revocations.lock().withdraw(ids);
        for &id in ids {
            if let Some(lease) = store.read(|store| store.lease(id)) {
                state.lessor.granted(id, lease.ttl_s, now_ms);
            }
        }
    }

    /// Records that the revocation of leases from [`take_expired`](Self::take_expired) has certainly not entered the log.
    pub fn not_proposed(&self, ids: &[LeaseId]) {
        self.revocations.lock().withdraw(ids);
    }

    /// Whether [`take_expired`](Self::take_expired) has returned this lease, and not an earlier one with the same ID.
    pub fn is_expired(&self, id: LeaseId) -> bool {
        self.revocations.lock().contains(id)
    }

    /// See [`store::Lessor::find_unscheduled`].
    pub fn find_unscheduled(&self) -> Option<LeaseId> {
        self.state.lock().lessor.find_unscheduled()
    }

    /// Whether this member leads and keeps the deadlines.
    pub fn leads(&self) -> bool {
        self.state.lock().leads_in.is_some()
    }

    /// What a lease has left, milliseconds; `None` for a lease that is not known.
    ///
    /// # Errors
    /// `NotPrimaryLessor` when this member does not lead.
    pub fn remaining_ms(&self, id: LeaseId) -> Result<Option<u64>, Error> {
        let now_ms = self.now_ms();
        let state = self.state.lock();
        if state.leads_in.is_none() {
            return Err(Error::NotPrimaryLessor);
        }
        Ok(state.lessor.remaining_ms(id, now_ms))
    }

    /// All leases, earliest expiry first.
    ///
    /// # Errors
    /// `NotPrimaryLessor` when this member does not lead.
    pub fn by_expiry(&self) -> Result<Vec<LeaseId>, Error> {
        let state = self.state.lock();
        if state.leads_in.is_none() {
            return Err(Error::NotPrimaryLessor);
        }
        Ok(state.lessor.sorted_by_expiry())
    }

    /// Returns at most `max` expired leases, and the leader term in which they may be revoked.
    pub fn take_expired(&self, max: usize) -> Option<(u64, Vec<LeaseId>)> {
        let now_ms = self.now_ms();
        let mut state = self.state.lock();
        if state.is_paused {
            return None;
        }
        let term = state.leads_in?;
        let expired = state.lessor.expired(now_ms, max);
        if expired.is_empty() {
            state.look_ahead(now_ms);
        }
        self.revocations.lock().in_term(term).propose(&expired);
        self.expired_total.fetch_add(expired.len() as u64, Relaxed);
        (!expired.is_empty()).then_some((term, expired))
    }

    /// Waits until the next deadline. If there is none, first waits for a lease to be granted.
    pub async fn next_deadline(&self) {
        loop {
            let changed = self.changed.notified();
            let deadline_ms = {
                let state = self.state.lock();
                if state.leads_in.is_some() && !state.is_paused { state.wake_ms } else { None }
            };
            let Some(deadline_ms) = deadline_ms else {
                changed.await;
                continue;
            };
            tokio::select! {
                is_due = self.clock.sleep(deadline_ms) => if is_due { return },
                () = changed => {}
            }
        }
    }

    /// The counters.
    pub fn counts(&self) -> LeaseCounts {
        LeaseCounts {
            granted: self.granted_total.load(Relaxed),
            revoked: self.revoked_total.load(Relaxed),
            renewed: self.renewed_total.load(Relaxed),
            expired: self.expired_total.load(Relaxed),
        }
    }

    fn now_ms(&self) -> u64 {
        self.clock.now_ms()
    }
}

fn end_ms(ttl_s: i64, now_ms: u64) -> u64 {
    now_ms.saturating_add(u64::try_from(ttl_s).unwrap_or(0).saturating_mul(1000))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const A: LeaseId = LeaseId(1);
    const B: LeaseId = LeaseId(2);

    fn leading() -> Lessor {
        let lessor = Lessor::default();
        let store = SharedStore::new(store::Store::new(Default::default()), NoHistory::shared());
        lessor.promote(7, &store, 1000, None);
        lessor
    }

    struct NoHistory;

    impl NoHistory {
        fn shared() -> std::sync::Arc<dyn store::History> {
            std::sync::Arc::new(Self)
        }
    }

    impl store::History for NoHistory {
        fn load(&self, revision: store::Revision) -> Result<store::Record, store::HistoryError> {
            Err(store::HistoryError::Missing(revision))
        }

        fn scan_encoded(
            &self,
            _: store::Revision,
            _: i64,
            _: &mut store::EncodedRowVisitor<'_>,
        ) -> Result<(), store::HistoryError> {
            Ok(())
        }
    }

    fn granted(id: LeaseId, ttl_s: i64) -> Change {
        Change::Lease { id, ttl_s }
    }

    /// Regression: losing and regaining leadership during a pending revocation cleared the new lessor, so
    /// leases neither expired nor renewed until the next leader change.
    #[test]
    fn late_demotion_keeps_the_lease_state_of_the_next_term() {
        let lessor = leading();
        lessor.demote_from(5);
        assert!(lessor.leads());
        lessor.demote_from(7);
        assert!(!lessor.leads());
    }

    #[tokio::test(start_paused = true)]
    async fn without_leases_nothing_wakes_the_task() {
        let lessor = leading();
        let hour = Duration::from_secs(3600);
        assert!(tokio::time::timeout(hour, lessor.next_deadline()).await.is_err());
        lessor.applied(&[&granted(A, 5), &Change::LeaseRemoved(A)]);
        // The noted deadline is looked at once more, then there is nothing.
        lessor.next_deadline().await;
        assert_eq!(lessor.take_expired(10), None);
        assert!(tokio::time::timeout(hour, lessor.next_deadline()).await.is_err());
    }

    #[test]
    fn grant_can_advance_the_next_deadline_and_revocation_clears_it() {
        let lessor = leading();
        lessor.applied(&[&granted(A, 60)]);
        let late = lessor.state.lock().wake_ms.expect("a deadline");
        lessor.applied(&[&granted(B, 5)]);
        let early = lessor.state.lock().wake_ms.expect("a deadline");
        assert!(early + 50_000 < late, "{early} {late}");
        lessor.applied(&[&Change::LeaseRemoved(A), &Change::LeaseRemoved(B)]);
        assert_eq!(lessor.take_expired(10), None);
        assert_eq!(lessor.state.lock().wake_ms, None);
    }

    #[test]
    fn second_promotion_in_one_term_keeps_a_renewal_awaiting_its_checkpoint() {
        let mut loader = store::Store::loader(Default::default());
        loader.lease(A, 3600);
        loader.lease_checkpoints(store::LeaseCheckpoints {
            clock: Some(store::LeaseClock { now_ms: 0, is_confirmed: true }),
            deadlines_ms: [(A, 600_000)].into(),
        });
        let store = SharedStore::new(loader.finish(), NoHistory::shared());
        let settings = CheckpointSettings { interval: Duration::from_secs(300), persists: true };
        let lessor = Lessor::default();
        lessor.promote(7, &store, 1000, Some(settings));
        assert!(lessor.remaining_ms(A).unwrap() <= Some(600_000));
        assert_eq!(lessor.renew([A].into_iter()).unwrap().uncleared_in, Some(7));
        lessor.promote(7, &store, 1000, Some(settings));
        assert!(lessor.remaining_ms(A).unwrap() > Some(3_000_000));
        assert!(lessor.state.lock().lessor.stale_checkpoints().contains(&A));
    }

    #[tokio::test(start_paused = true)]
    async fn overdue_checkpoint_leaves_its_client_time_to_renew() {
        let mut loader = store::Store::loader(Default::default());
        loader.lease(A, 3600);
        loader.lease_checkpoints(store::LeaseCheckpoints {
            clock: Some(store::LeaseClock { now_ms: 700_000, is_confirmed: true }),
            deadlines_ms: [(A, 600_000)].into(),
        });
        let store = SharedStore::new(loader.finish(), NoHistory::shared());
        let settings = CheckpointSettings { interval: Duration::from_secs(300), persists: true };
        let lessor = Lessor::default();
        lessor.promote(7, &store, 1000, Some(settings));
        assert_eq!(lessor.remaining_ms(A), Ok(Some(11_000)));
    }

    /// Regression test: a renewal was acknowledged, and then the earlier revocation was committed.
    #[tokio::test(start_paused = true)]
    async fn second_promotion_in_one_term_revives_no_lease_whose_revocation_may_be_in_the_log() {
        let mut loader = store::Store::loader(Default::default());
        [A, B].into_iter().for_each(|id| loader.lease(id, 5));
        let (store, lessor) =
            (SharedStore::new(loader.finish(), NoHistory::shared()), Lessor::default());
        let ttls_after_promotion = |term| {
            lessor.promote(term, &store, 1000, None);
            lessor.renew([A, B].into_iter()).expect("leads").ttls_s
        };
        assert_eq!(ttls_after_promotion(7), [5, 5]);
        lessor.next_deadline().await;
        assert_eq!(lessor.take_expired(10), Some((7, vec![A, B])));
        lessor.not_proposed(&[B]);
        assert_eq!(ttls_after_promotion(7), [0, 5]);
        lessor.pause();
        assert_eq!(lessor.take_expired(10), None);
        assert_eq!(ttls_after_promotion(8), [5, 5]);
    }

    #[test]
    fn only_the_leader_serves_lease_requests() {
        let lessor = leading();
        lessor.applied(&[&granted(A, 60)]);
        assert_eq!(lessor.renew([A, B].into_iter()).expect("leads").ttls_s, [60, 0]);
        assert!(lessor.remaining_ms(A).expect("leads").is_some());
        lessor.demote();
        assert_eq!(lessor.renew([A].into_iter()), Err(Error::NotPrimaryLessor));
        assert_eq!(lessor.remaining_ms(A), Err(Error::NotPrimaryLessor));
        assert_eq!(lessor.by_expiry(), Err(Error::NotPrimaryLessor));
        assert_eq!(lessor.take_expired(10), None);
    }
}
