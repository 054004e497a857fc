//! The judge: whether this member is well, and what it should do about it. It has no I/O and no clock.
//!
//! [`Judge::step`] applies the rules in the order of this file: the member's disks, its place in the cluster, its
//! leadership, and its clients. A member blames itself only on evidence that another one does better.
//! Before a transfer, the guard also measures the successor's links.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use transport::shedding::Shedding;

use super::history::{DelayedIndex, PeerHistory, SlowRun, Standstill, Streak, Uncommitted};
use super::preference::Preference;
use super::sample::{Peer, PeerState, Sample};
use super::thresholds::Thresholds;
use super::verdict::{Handover, HandoverCause, Verdict};
use super::{Condition, LogSpeed};

/// Judges one member from a sequence of samples.
#[derive(Debug)]
pub(crate) struct Judge {
    limits: Thresholds,
    /// False with `--shed-clients=false`.
    may_shed: bool,
    sampled_at: Option<Instant>,

    log: Standstill,
    database: Standstill,
    slow_run: Option<SlowRun>,
    latest_sync: Duration,

    peers: BTreeMap<u64, PeerHistory>,
    applied_by_peers: DelayedIndex,
    last_index: DelayedIndex,
    knows_leader: Streak,
    /// The latest leader, also after it has fallen silent.
    last_leader: Option<u64>,
    leader_changed_at: Option<Instant>,
    /// How long this member has run without a responsive leader.
    leaderless_for: Duration,

    uncommitted: Uncommitted,
    /// How long entries have waited for this leader's links. Shrinks slowly while they do not.
    blocking_for: Duration,
    /// A follower keeps up with this leader, and yet the writes through it wait.
    forwarded_writes_wait: Streak,
    reach_asked_at: Option<Instant>,
    handover: Option<StartedHandover>,
    preference: Preference,

    episode: Option<Episode>,
    resumed_at: Option<Instant>,
}

/// The latest decision to transfer leadership.
#[derive(Debug)]
struct StartedHandover {
    at: Instant,
    cause: HandoverCause,
    /// The leader steers its clients away first.
    drains: bool,
    /// Until the guard has got the order.
    order: Option<Handover>,
}

/// A period in which this member steers its clients to the others.
#[derive(Debug)]
struct Episode {
    /// How long the member must be well before the episode ends.
    hold: Duration,
    sick_at: Instant,
    others_served_at: Instant,
    is_behind: Streak,
    ends_streams: bool,
    probes_passed: u32,
}

/// Whether clients would be better off at the other voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Others {
    /// At least one serves.
    Serve,
    /// The silent voters are enough to have a leader of their own.
    MayServe,
    CannotServe,
}

impl Judge {
    pub(crate) fn new(limits: Thresholds, may_shed: bool) -> Self {
        Self {
            limits,
            may_shed,
            sampled_at: None,
            log: Standstill::default(),
            database: Standstill::default(),
            slow_run: None,
            latest_sync: Duration::ZERO,
            peers: BTreeMap::new(),
            applied_by_peers: DelayedIndex::default(),
            last_index: DelayedIndex::default(),
            knows_leader: Streak::default(),
            last_leader: None,
            leader_changed_at: None,
            leaderless_for: Duration::ZERO,
            uncommitted: Uncommitted::default(),
            blocking_for: Duration::ZERO,
            forwarded_writes_wait: Streak::default(),
            reach_asked_at: None,
            handover: None,
            preference: Preference::default(),
            episode: None,
            resumed_at: None,
        }
    }

    /// Returns the verdict at `now`, which never goes back.
    pub(crate) fn step(&mut self, now: Instant, sample: &Sample) -> Verdict {
        let pause = self.sampled_at.replace(now).map_or(Duration::ZERO, |at| now - at);
        self.remember(now, pause, sample);
        let pause = pause.min(self.limits.pause_counted_max);

        let mut condition = self.judge_disks(sample);
        self.judge_contact(now, pause, sample, &mut condition);

        // A prompt member has applied this index.
        let due = self.last_index.note(now, sample.last_index, self.limits.prompt_commit);
        self.measure_blocking(now, pause, sample);
        let wants_reach = self.judge_forwarding(now, sample, due);
        self.preference.note(now, sample, due);
        let handover = self.judge_leadership(now, sample, due);
        let under_way =
            self.handover.as_ref().filter(|it| now - it.at < self.limits.handover_takes);
        let is_draining = under_way.is_some_and(|it| it.drains);
        let stands_aside = under_way.is_some_and(|it| it.cause == HandoverCause::BlockedCommits);
        let handover = match under_way {
            Some(_) => handover,
            None => self.preference.order(now, sample, &self.limits),
        };

        let is_sick = condition.is_impaired() || condition.is_leaderless || is_draining;
        let shedding = self.judge_shedding(now, sample, condition, is_sick);
        condition.serves = sample.has_clients
            && sample.may_write
            && !is_sick
            && self.leaderless_for.is_zero()
            && shedding == Shedding::Off
            && leader_has_write_quorum(sample, condition);
        condition.commits_promptly = sample.is_leader && condition.serves && sample.applied >= due;

        let is_not_stalled = |peer: &Peer| !peer.reports(|it| it.is_log_stalled);
        Verdict {
            condition,
            log_speed: self.log_speed(now),
            do_stalled_logs_block_commits: !sample
                .is_quorum(!condition.is_log_stalled, is_not_stalled),
            do_writes_wait: sample
                .oldest_write
                .is_some_and(|began| now >= began + self.limits.prompt_commit),
            shedding,
            wants_probe: shedding != Shedding::Off && !is_sick && has_prompt_leader(sample),
            wants_reach,
            handover,
            stands_aside,
        }
    }

    fn remember(&mut self, now: Instant, pause: Duration, sample: &Sample) {
        let was_suspended = pause > self.limits.suspended_after;
        self.log.note(now, sample.log, was_suspended);
        self.database.note(now, sample.database, was_suspended);
        if let Some(took) = sample.longest_sync {
            self.latest_sync = took;
            if took > self.limits.slow_sync {
                let run =
                    self.slow_run.filter(|run| now - run.last <= self.limits.slow_sync_gap + took);
                self.slow_run =
                    Some(SlowRun { first: run.map_or(now, |run| run.first), last: now });
            }
        }
        self.knows_leader.note(now, sample.leader.is_some());
        if sample.leader.is_some() && sample.leader != self.last_leader {
            (self.last_leader, self.leader_changed_at) = (sample.leader, Some(now));
        }
        self.peers.retain(|id, _| sample.peer(*id).is_some());
        for peer in &sample.peers {
            self.peers.entry(peer.id).or_default().note(now, peer);
        }
    }

    /// A disk is stalled if its writes are pending and none makes progress.
    fn judge_disks(&self, sample: &Sample) -> Condition {
        let copying = self.limits.copy_allowance(sample.database.step_bytes);
        Condition {
            is_log_stalled: self.log.time() >= self.limits.stalled_after,
            is_database_stalled: self.database.time() >= self.limits.stalled_after + copying,
            is_disk_full: sample.is_disk_full,
            ..Condition::default()
        }
    }

    fn log_speed(&self, now: Instant) -> LogSpeed {
        let was_slow_within = |time| self.slow_run.is_some_and(|run| now - run.last <= time);
        if self.log.time() >= self.limits.slow_sync || was_slow_within(self.limits.slow_sync_gap) {
            return LogSpeed::Slow;
        }
        if was_slow_within(self.limits.slow_sync_remembered) {
            return LogSpeed::RecentlySlow;
        }
        LogSpeed::Fast
    }

    /// Whether this member is leaderless, lags, and reaches a quorum that can store entries.
    fn judge_contact(
        &mut self,
        now: Instant,
        pause: Duration,
        sample: &Sample,
        condition: &mut Condition,
    ) {
        // This reads the previous sample's result, because every peer seems silent in the first one after a suspension.
        let is_isolated = !self.leaderless_for.is_zero() && silent_voters_are_a_quorum(sample);
        if has_responsive_leader(sample) {
            self.leaderless_for = Duration::ZERO;
        } else {
            self.leaderless_for += pause;
        }
        condition.is_leaderless = self.leaderless_for >= self.limits.leaderless_after;

        // An old report counts too, because the congestion that delays entries also delays echoes.
        let reports = sample.peers.iter().filter_map(|peer| peer.report);
        let highest = reports.map(|report| report.applied).max().unwrap_or_default();
        let due = self.applied_by_peers.note(now, highest, self.limits.lagging_after);
        // Without a leader, no member can catch up.
        let is_behind = sample.applied < due && sample.leader.is_some();
        condition.is_lagging = is_behind || self.has_slow_write(now, sample, is_isolated);

        condition.has_write_quorum =
            sample.is_quorum(!condition.is_log_stalled, Peer::stores_entries);
    }

    /// Whether a write through this follower has waited too long under a light load, through no fault of the leader.
    fn has_slow_write(&self, now: Instant, sample: &Sample, is_isolated: bool) -> bool {
        let limits = &self.limits;
        let is_light = sample.writes <= limits.light_writes_max
            && sample.write_bytes <= limits.light_bytes_max;
        if !sample.has_clients || !is_light {
            return false;
        }
        let (Some(began), Some(leader)) = (sample.oldest_write, sample.leading_peer()) else {
            return false;
        };
        let history = self.peers[&leader.id];
        let (Some(prompt_since), Some(report)) = (history.is_prompt.since(), leader.report) else {
            return false;
        };
        // The write may be queued at the leader, where it does not count as an uncommitted entry yet.
        if report.log_speed == LogSpeed::Slow {
            return false;
        }
        if is_isolated {
            // The leader's appends have kept trickling in, so this member's own link is congested, and not cut.
            return now >= began + limits.slow_write
                && self.knows_leader.has_lasted(now, limits.slow_write);
        }
        let waiting_since = began.max(prompt_since);
        let leader_has_worked = history.advanced_at.is_some_and(|at| at >= began);
        let leader_has_stayed_prompt = report.received >= waiting_since + limits.prompt_write;
        leader_has_worked && leader_has_stayed_prompt && now >= waiting_since + limits.slow_write
    }

    /// A leader blocks commits while an entry is overdue, and followers that are a quorum without the leader have
    /// reported sound disks since then. Large entries get the time that a slow link needs.
    fn measure_blocking(&mut self, now: Instant, pause: Duration, sample: &Sample) {
        if !sample.is_leader {
            self.uncommitted.clear(sample.appended_bytes);
            self.blocking_for = Duration::ZERO;
            return;
        }
        let oldest =
            self.uncommitted.note(now, sample.last_index, sample.appended_bytes, sample.committed);
        let blocks_entries = oldest.is_some_and(|batch| {
            let reported_from = batch.seen + self.limits.prompt_commit;
            let is_overdue = now >= reported_from + self.limits.link_allowance(batch.bytes);
            is_overdue
                && sample.is_quorum(false, |peer| has_reported_sound_disks(peer, reported_from))
        });
        if blocks_entries {
            self.blocking_for = self.limits.blocking_leader_after.min(self.blocking_for + pause);
        } else {
            let forgotten = pause / self.limits.blocking_forgotten_slower;
            self.blocking_for = self.blocking_for.saturating_sub(forgotten);
        }
    }

    /// Writes that do not reach a leader leave its commits prompt. Returns whether it should measure its own links.
    fn judge_forwarding(&mut self, now: Instant, sample: &Sample, due: u64) -> bool {
        let limits = &self.limits;
        let mut reports = sample.peers.iter().filter_map(|peer| peer.report);
        let do_writes_wait = reports.any(|report| {
            let is_recent = now < report.received + limits.prompt_commit;
            is_recent && report.do_writes_wait && report.applied >= due
        });
        // Such a leader may fail the measurement too, and its load would follow it to any successor.
        let is_overloaded = sample.backlog_since.is_some_and(|at| now >= at + limits.prompt_commit);
        let is_suspect = sample.is_leader && do_writes_wait && !is_overloaded;
        self.forwarded_writes_wait.note(now, is_suspect);
        let is_due = is_suspect
            && sample.backoff.links_ms == 0
            && self.reach_asked_at.is_none_or(|at| now - at >= limits.reach_pause);
        if is_due {
            self.reach_asked_at = Some(now);
        }
        is_due
    }

    /// Returns the order to transfer leadership, at most one in each `handover_pause`. A leader with very slow fsyncs
    /// first steers its clients away, because it will be slow to follow its successor.
    fn judge_leadership(&mut self, now: Instant, sample: &Sample, due: u64) -> Option<Handover> {
        let may_begin = sample.is_leader
            && !sample.peers.is_empty()
            && self.handover.as_ref().is_none_or(|it| now - it.at >= self.limits.handover_pause);
        if may_begin && let Some(order) = self.reason_to_hand_over(now, sample, due) {
            let drains = self.may_shed && self.latest_sync >= self.limits.drain_above_sync;
            let cause = order.cause;
            self.handover = Some(StartedHandover { at: now, cause, drains, order: Some(order) });
        }
        let started = self.handover.as_mut()?;
        if started.drains && now - started.at < self.limits.drain {
            return None;
        }
        started.order.take()
    }

    fn reason_to_hand_over(&self, now: Instant, sample: &Sample, due: u64) -> Option<Handover> {
        let waiting_bytes = self.uncommitted.bytes();
        if self.log.time() >= self.limits.stalled_leader_after {
            // Any other voter does better, unless it has the same fault.
            let unfit = sample.peers_that(|peer| peer.reports(|it| it.is_log_stalled));
            return Some(Handover { cause: HandoverCause::StalledLog, unfit, waiting_bytes });
        }
        // The follower's reports have kept coming, so the measurement has not failed for an outage.
        let blocks_writes = sample.reach == Some(false)
            && self.forwarded_writes_wait.has_lasted(now, self.limits.prompt_write);
        let blocks_entries = self.blocking_for >= self.limits.blocking_leader_after;
        if (blocks_entries || blocks_writes) && sample.backoff.links_ms == 0 {
            let unfit = sample.peers_that(|peer| {
                peer.reports(Condition::is_impaired) && !only_its_writes_wait(peer, due)
            });
            return Some(Handover { cause: HandoverCause::BlockedCommits, unfit, waiting_bytes });
        }
        let (run, limit) = self.slow_run.zip(self.limits.slow_leader_after)?;
        if run.last - run.first < limit || now - run.last > self.limits.slow_sync_gap {
            return None;
        }
        let unfit = sample.peers_that(|peer| !peer.keeps_up(due));
        if unfit.len() == sample.peers.len() {
            return None;
        }
        Some(Handover { cause: HandoverCause::SlowLog, unfit, waiting_bytes })
    }

    /// A sick member steers new calls to the others. It also ends its streams once it has been behind or leaderless for
    /// a while, and another voter is known to serve. A stalled or full disk ends no stream while entries are applied.
    fn judge_shedding(
        &mut self,
        now: Instant,
        sample: &Sample,
        condition: Condition,
        is_sick: bool,
    ) -> Shedding {
        let others = others(sample, condition);
        if self.episode.is_none() && is_sick && self.has_evidence(now, sample, condition, others) {
            self.episode = Some(self.begin_episode(now));
        }
        let Some(episode) = &mut self.episode else { return Shedding::Off };
        if is_sick {
            episode.sick_at = now;
        }
        if others != Others::CannotServe {
            episode.others_served_at = now;
        }
        if is_sick || sample.probe == Some(false) {
            episode.probes_passed = 0;
        } else if sample.probe == Some(true) {
            episode.probes_passed = self.limits.probes_needed.min(episode.probes_passed + 1);
        }
        if episode.is_over(now, sample, is_sick, others, &self.limits) {
            (self.episode, self.resumed_at) = (None, Some(now));
            return Shedding::Off;
        }
        episode.is_behind.note(now, condition.is_lagging || condition.is_leaderless);
        episode.ends_streams = episode.is_behind.has_lasted(now, self.limits.streams_end_after)
            && (episode.ends_streams || others == Others::Serve);
        if episode.ends_streams { Shedding::AllCalls } else { Shedding::NewCalls }
    }

    /// Whether a sick member has reason to think that its clients would do better elsewhere.
    fn has_evidence(
        &self,
        now: Instant,
        sample: &Sample,
        condition: Condition,
        others: Others,
    ) -> bool {
        if !self.may_shed {
            return false;
        }
        match others {
            Others::CannotServe => false,
            // The whole network may be down for a moment. After that, only the clients can find out who serves.
            Others::MayServe => {
                // When the network returns, raft's messages may arrive before the first echo response.
                let has_just_found_leader = sample.leader.is_some()
                    && !self.knows_leader.has_lasted(now, self.limits.steady_after);
                let is_cut_off = self.leaderless_for >= self.limits.cut_off_after;
                // Raft's messages have kept trickling in, so the network is up, and this member's link is congested.
                let without_echoes = self.limits.silent_after + self.leaderless_for;
                let is_congested =
                    condition.is_leaderless && self.knows_leader.has_lasted(now, without_echoes);
                condition.is_lagging || is_congested || (is_cut_off && !has_just_found_leader)
            }
            Others::Serve if may_be_the_links_fault(condition) => {
                self.is_own_link_at_fault(now, sample)
            }
            Others::Serve => true,
        }
    }

    /// A bad link has two ends. It is this member's if another follower has served steadily, or if the leader has, and no
    /// other follower has the same trouble.
    fn is_own_link_at_fault(&self, now: Instant, sample: &Sample) -> bool {
        // The previous leader's link may be why this member is behind.
        if self.leader_changed_at.is_some_and(|at| now - at < self.limits.steady_after) {
            return false;
        }
        let is_steady =
            |peer: &Peer| self.peers[&peer.id].serves.has_lasted(now, self.limits.steady_after);
        let mut followers = sample.peers.iter().filter(|peer| Some(peer.id) != self.last_leader);
        if followers.clone().any(is_steady) {
            return true;
        }
        self.last_leader.and_then(|id| sample.peer(id)).is_some_and(is_steady)
            && !followers.any(|peer| peer.reports(may_be_the_links_fault))
    }

    fn begin_episode(&self, now: Instant) -> Episode {
        let is_relapse = self.resumed_at.is_some_and(|at| now - at < self.limits.relapse_within);
        Episode {
            hold: if is_relapse { self.limits.hold_after_relapse } else { self.limits.hold },
            sick_at: now,
            others_served_at: now,
            is_behind: Streak::default(),
            ends_streams: false,
            probes_passed: 0,
        }
    }
}

impl Episode {
    /// A member takes its clients back if no other can serve them, or once it has been well for the hold. A follower must
    /// also have passed its probes, unless the leader does not report prompt commits: a probe then proves nothing.
    fn is_over(
        &self,
        now: Instant,
        sample: &Sample,
        is_sick: bool,
        others: Others,
        limits: &Thresholds,
    ) -> bool {
        if is_sick {
            return now - self.others_served_at >= limits.without_others_max;
        }
        if others == Others::CannotServe {
            return true;
        }
        if now - self.sick_at < self.hold || !has_responsive_leader(sample) {
            return false;
        }
        self.probes_passed == limits.probes_needed || !has_prompt_leader(sample)
    }
}

fn others(sample: &Sample, own: Condition) -> Others {
    // A learner that is no replica, and a member whose client ports are closed, have no clients to steer.
    if !sample.has_clients {
        return Others::CannotServe;
    }
    let is_quick = |peer: &Peer| peer.stores_entries() && peer.log_speed() != Some(LogSpeed::Slow);
    let is_stalled = own.is_log_stalled || own.is_database_stalled;
    let may_hold_up_the_quorum = is_stalled && !sample.is_quorum(false, is_quick);
    let serves = |peer: &Peer| match peer.state {
        // The peer may not know of the stall yet. Only a leader's prompt commits show that it is unaffected.
        PeerState::Reports(condition) if may_hold_up_the_quorum => condition.commits_promptly,
        PeerState::Reports(condition) => condition.serves,
        // A peer whose report is still on its way is taken to serve while there is a leader.
        PeerState::Responds => own.has_write_quorum && !own.is_leaderless,
        PeerState::Down | PeerState::Silent => false,
    };
    if sample.peers.iter().any(serves) {
        return Others::Serve;
    }
    if silent_voters_are_a_quorum(sample) {
        return Others::MayServe;
    }
    Others::CannotServe
}

fn may_be_the_links_fault(member: Condition) -> bool {
    let has_disk_fault = member.is_log_stalled || member.is_database_stalled || member.is_disk_full;
    (member.is_lagging || member.is_leaderless) && !has_disk_fault
}

fn silent_voters_are_a_quorum(sample: &Sample) -> bool {
    sample.is_quorum(false, |peer| peer.state == PeerState::Silent)
}

/// Whether there is a leader, and echoes between this member and the leader get through. On a congested link or a
/// starved CPU they do not, although raft's messages still trickle in.
fn has_responsive_leader(sample: &Sample) -> bool {
    if sample.leader == Some(sample.own) {
        return sample.is_quorum(true, Peer::responds);
    }
    sample.leading_peer().is_some_and(Peer::responds)
}

fn has_prompt_leader(sample: &Sample) -> bool {
    sample.leading_peer().is_some_and(|leader| leader.reports(|it| it.commits_promptly))
}

/// Whether there is a leader that can commit, as far as this member knows.
fn leader_has_write_quorum(sample: &Sample, own: Condition) -> bool {
    match sample.leading_peer().map(|leader| leader.state) {
        Some(PeerState::Reports(leader)) => leader.has_write_quorum,
        _ => sample.leader.is_some() && own.has_write_quorum,
    }
}

fn has_reported_sound_disks(peer: &Peer, since: Instant) -> bool {
    let Some(report) = peer.report else { return false };
    let is_quick = matches!(report.log_speed, LogSpeed::Fast | LogSpeed::RecentlySlow);
    let is_impaired = report.condition.is_impaired();
    report.received >= since && is_quick && !is_impaired && peer.state != PeerState::Down
}

/// Whether a follower reports that it lags, although its disks are sound and it has applied the entries up to `due`.
fn only_its_writes_wait(peer: &Peer, due: u64) -> bool {
    let has_applied = peer.report.is_some_and(|report| report.applied >= due);
    let is_quick = matches!(peer.log_speed(), Some(LogSpeed::Fast | LogSpeed::RecentlySlow));
    has_applied && is_quick && peer.reports(|it| it.is_lagging && may_be_the_links_fault(it))
}
