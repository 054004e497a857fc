//! The judge's rule for leader priorities: a leader hands over to a voter of higher priority that has been well for a while.

use std::collections::BTreeMap;

use tokio::time::Instant;

use super::history::Streak;
use super::sample::{Peer, Sample};
use super::thresholds::Thresholds;
use super::verdict::{Handover, HandoverCause};

/// What the rule remembers.
#[derive(Debug, Default)]
pub(super) struct Preference {
    leads: Streak,
    /// The last leader other than this member.
    predecessor: Option<u64>,
    /// Since when each other voter has served and kept up.
    is_well: BTreeMap<u64, Streak>,
    ordered_at: Option<Instant>,
}

impl Preference {
    /// Records a sample. A voter keeps up if it has applied the entries up to `due`.
    pub(super) fn note(&mut self, now: Instant, sample: &Sample, due: u64) {
        self.leads.note(now, sample.leader == Some(sample.own));
        self.predecessor = sample.leader.filter(|id| *id != sample.own).or(self.predecessor);
        self.is_well.retain(|id, _| sample.peer(*id).is_some());
        for peer in &sample.peers {
            let is_well = peer.keeps_up(due) && peer.reports(|it| it.serves && it.has_write_quorum);
            self.is_well.entry(peer.id).or_default().note(now, is_well);
        }
    }

    /// Returns the order to hand over, at most one in each `handover_pause`.
    pub(super) fn order(
        &mut self,
        now: Instant,
        sample: &Sample,
        limits: &Thresholds,
    ) -> Option<Handover> {
        let (is_tiebreaker, backoff) = (sample.priority == 0, sample.backoff);
        // A new leader would send a joining member's snapshot again.
        let can_wait = backoff.automatic_ms > 0 || sample.is_changing_members;
        let stays = if is_tiebreaker {
            backoff.operator_ms > 0 && backoff.chosen == sample.own
        } else {
            backoff.operator_ms > 0 || can_wait
        };
        let has_just_tried = self.ordered_at.is_some_and(|at| now - at < limits.handover_pause);
        let wait = if is_tiebreaker { limits.tiebreaker_leads } else { limits.preferred_after };
        if stays || has_just_tried || !self.leads.has_lasted(now, wait) {
            return None;
        }
        let is_preferred = |peer: &Peer| {
            peer.report.is_some_and(|report| report.priority > sample.priority)
                && self.is_well[&peer.id].has_lasted(now, wait)
                // A member that keeps failing must not get its leadership back from a tiebreaker each time.
                && (self.predecessor != Some(peer.id)
                    || self.leads.has_lasted(now, limits.preferred_after))
        };
        let unfit = sample.peers_that(|peer| !is_preferred(peer));
        if unfit.len() == sample.peers.len() {
            return None;
        }
        self.ordered_at = Some(now);
        Some(Handover { cause: HandoverCause::Priority, unfit, waiting_bytes: 0 })
    }
}
