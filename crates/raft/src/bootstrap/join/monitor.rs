//! Background checks of a running self-healing member: updating the witness and detecting quorum loss.

use std::sync::Arc;
use std::time::Duration;

use host::task::blocking;
use storage::KnownCluster;

use super::debounce::Debounce;
use super::long_wait::STUCK_AFTER;
use super::loss::{self, LeaderlessMember, LossVerdict};
use super::probe::{PROBE_TIMEOUT, SeedResponse, probe, probe_all};
use super::{BootSettings, PAUSE_MIN};
use crate::bootstrap::config::{BootstrapPolicy, Config};
use crate::consensus::Shared;
use crate::consensus::guard::stop_for_quorum_loss;
use crate::model::controller_config::ControllerConfig;
use crate::model::hooks::SeedSource;
use crate::model::marker::{self, HexId, Marker, MarkerError, ProcessIdentity, WITNESS_TIMEOUT};
use crate::model::owner::tokens_differ;
use crate::model::participation::Action;
use crate::model::waits::Advice;
use crate::model::witness::{Witness, WitnessReading};
use crate::peer::{DiskState, Presence};

/// Intervals, before scaling, between witness updates and between checks of the cluster.
const PUBLISH_EVERY: Duration = Duration::from_secs(30);
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// How long, before scaling, a follower sees no marker before it reports that, and the minimum after scaling. Longer
/// than a leader takes to rewrite the marker.
const MISSING_REPORTED_AFTER: Duration = Duration::from_secs(45);
const MISSING_REPORTED_AFTER_MIN: Duration = Duration::from_secs(3);

/// The kind of the operator wait for a missing marker.
const WITNESS_WAIT: &str = "witness";

/// The kind of the operator wait of a member that the cluster does not know.
const UNLISTED_WAIT: &str = "unlisted";

/// The marker's revision is rounded down to a multiple of this, so that the witness is rarely written. A recovery
/// skips a thousand times as many revisions.
const REVISION_STEP: i64 = 1_000_000;

/// The leader reserves its revision in the backup store each time it passes a multiple of this. A restore skips ten
/// times as many revisions.
const RESERVATION_STEP: i64 = 100_000_000;

pub(crate) struct BootMonitor {
    shared: Arc<Shared>,
    boot: BootSettings,
    seeds: SeedSource,
    controller_config: ControllerConfig,
    is_forced: bool,
}

impl BootMonitor {
    /// `None` outside self-healing mode.
    pub(crate) fn new(shared: &Arc<Shared>, config: &Config) -> Option<Self> {
        let join = config.join.as_ref()?;
        Some(Self {
            shared: shared.clone(),
            boot: join.boot.clone(),
            seeds: join.seeds.clone(),
            controller_config: config.controller_config.clone(),
            is_forced: config.bootstrap_policy == BootstrapPolicy::Force,
        })
    }

    pub(crate) async fn run(self) {
        tokio::join!(
            self.update_witness(),
            self.watch_for_loss(),
            self.watch_for_exclusion(),
            self.reserve_revisions()
        );
    }

    async fn pause(&self) {
        tokio::time::sleep(self.controller_config.timers.scaled(CHECK_INTERVAL).max(2 * PAUSE_MIN))
            .await;
    }

    fn members(&self) -> Vec<ProcessIdentity> {
        let members = self.shared.members().into_iter();
        members
            .map(|member| ProcessIdentity { name: member.name, peer_urls: member.peer_urls })
            .collect()
    }

    /// Checks the witness periodically, and whenever the members, the leadership or the quarantine change.
    async fn update_witness(&self) {
        let Some(witness) = self.boot.witness.as_deref() else { return };
        let (mut shown, mut complaint, mut missing_since) = ((None, false), None, None);
        let mut due = tokio::time::Instant::now();
        loop {
            let members = self.shared.leads_undisputed().then(|| self.members());
            let now = tokio::time::Instant::now();
            let current = (members.clone(), self.shared.local.may(Action::AcceptClients));
            if current != shown || now >= due {
                let error = self.visit(witness, members, &mut missing_since).await.err();
                let error = error.map(|error| error.to_string());
                if error != complaint
                    && let Some(error) = &error
                {
                    tracing::warn!(error, "cannot update the witness; the cluster keeps running");
                }
                (shown, complaint) = (current, error);
                due = now + self.controller_config.timers.scaled(PUBLISH_EVERY);
            }
            self.pause().await;
        }
    }

    /// Reads the witness, updates it on the leader, and reports a marker that stays missing. `members` is `Some` only
    /// on the leader.
    async fn visit(
        &self,
        witness: &dyn Witness,
        members: Option<Vec<ProcessIdentity>>,
        missing_since: &mut Option<tokio::time::Instant>,
    ) -> Result<(), MarkerError> {
        let (reading, known) = marker::read(witness, WITNESS_TIMEOUT).await?;
        let (was_missing, is_leader) = (known.is_none(), members.is_some());
        let updated = self.update(witness, &reading, known, members).await;
        let ControllerConfig { waits, timers, .. } = &self.controller_config;
        if !was_missing || (is_leader && updated.is_ok()) {
            *missing_since = None;
            waits.clear(WITNESS_WAIT);
            return updated;
        }
        let missing_for = missing_since.get_or_insert_with(tokio::time::Instant::now).elapsed();
        let limit = timers.scaled(MISSING_REPORTED_AFTER).max(MISSING_REPORTED_AFTER_MIN);
        if is_leader || missing_for >= limit {
            let message = format!(
                "the witness {} was deleted or emptied and has not been rewritten, so members that lose \
                 their disks could bootstrap an empty cluster; create the witness again, empty and writable",
                witness.place()
            );
            waits.report(WITNESS_WAIT, message);
        }
        updated
    }

    /// Records a successor that the witness names; otherwise, on the leader, renews the marker.
    async fn update(
        &self,
        witness: &dyn Witness,
        reading: &WitnessReading,
        known: Option<Marker>,
        members: Option<Vec<ProcessIdentity>>,
    ) -> Result<(), MarkerError> {
        let local = &self.shared.local;
        if let Some(successor_cluster) = &known
            && successor_cluster.supersedes(local.cluster)
        {
            local.record_successor(KnownCluster {
                cluster: successor_cluster.cluster.0,
                peer_urls: successor_cluster.peer_urls().collect(),
            });
            return Ok(());
        }
        let Some(members) = members else { return Ok(()) };
        let record = local.machine.membership.read().lineage.record.clone();
        let own = Marker {
            cluster: HexId(local.cluster),
            members,
            initial_members: Vec::new(),
            revision: local.machine.store.current_revision() / REVISION_STEP * REVISION_STEP,
            superseded: record.predecessors().into_iter().map(HexId).collect(),
            is_forced: self.is_forced,
            is_quarantined: self.shared.voters_needed().is_some(),
            lineage: Some(record.ancestry(local.cluster)),
        };
        let next = renewed(own, known.as_ref())?;
        if known.as_ref() != Some(&next) {
            marker::swap(witness, reading, &next).await?;
        }
        Ok(())
    }

    /// Covers the revisions that no automatic restore has reserved: those after a manual recovery or restore, and
    /// those of a cluster that runs for long without backups.
    async fn reserve_revisions(&self) {
        let mut reserved = 0;
        while self.boot.backups.is_some() {
            let revision = self.shared.local.machine.store.current_revision();
            let revision = revision / RESERVATION_STEP * RESERVATION_STEP;
            if revision > reserved && self.shared.leads_undisputed() {
                match self.boot.reserve(revision, 0).await {
                    Ok(_) => reserved = revision,
                    Err(error) => {
                        tracing::debug!(
                            error = error.to_string(),
                            "cannot reserve revisions in the backup store; will retry"
                        );
                        tokio::time::sleep(self.controller_config.timers.scaled(PUBLISH_EVERY))
                            .await;
                    }
                }
            }
            self.pause().await;
        }
    }

    async fn watch_for_loss(&self) {
        let Some(after) = self.boot.recovers_after else { return };
        let mut debounce = Debounce::default();
        loop {
            self.pause().await;
            debounce.next_round();
            let limit = self.controller_config.timers.scaled(after);
            let verdict = if self.shared.sees_quorum() { None } else { self.loss_verdict().await };
            let wait = match verdict {
                Some(LossVerdict::Recover) if debounce.has_lasted("quorum loss", limit) => {
                    return stop_for_quorum_loss(&self.shared);
                }
                Some(LossVerdict::Await(member)) if debounce.has_lasted(&member, limit) => {
                    Some(format!(
                        "no quorum, and no automatic recovery because {member} does not answer and may still \
                         have data; start it, or run quorate admin recover if its disk is lost"
                    ))
                }
                Some(LossVerdict::LeaveToOperator(replica))
                    if debounce.has_lasted(&replica, limit) =>
                {
                    Some(format!(
                        "no quorum, and no automatic recovery because the replica {replica} has the newest data; \
                         run quorate admin recover there"
                    ))
                }
                _ => None,
            };
            self.controller_config.waits.set_advised("quorum_loss", Advice::Recover, wait);
        }
    }

    /// Reports that the cluster runs with a membership that has never had this member. That happens when this member
    /// joined on the other side of a fork. Peers then reject it before any histories are compared.
    async fn watch_for_exclusion(&self) {
        let local = &self.shared.local;
        let knows_this = |peer: &SeedResponse| {
            peer.found.members.iter().any(|member| member.id == local.member)
                || peer.found.removed.contains(&local.member)
        };
        let limit = self.controller_config.timers.scaled(STUCK_AFTER);
        let mut debounce = Debounce::default();
        loop {
            self.pause().await;
            debounce.next_round();
            let mut answers = Vec::new();
            if !self.shared.sees_quorum() && debounce.has_lasted("no quorum", limit) {
                let mut seeds = blocking(|| (self.seeds)());
                seeds.extend(self.members().into_iter().flat_map(|member| member.peer_urls));
                answers = probe(&local.dialer, &seeds, &[], None, PROBE_TIMEOUT).await;
            }
            answers.retain(|peer| {
                peer.found.cluster == local.cluster
                    && peer.running().is_some_and(|report| report.has_quorum)
            });
            let is_unlisted = !answers.is_empty() && !answers.iter().any(knows_this);
            let message = is_unlisted.then(|| {
                format!(
                    "cluster {:x} has a quorum and no record of this member, probably because a disk was rolled \
                     back; only this member may have some acknowledged writes, so stop it, move its data \
                     directory elsewhere, and start it again",
                    local.cluster
                )
            });
            self.controller_config.waits.set_advised(UNLISTED_WAIT, Advice::ReplaceMember, message);
        }
    }

    /// `None` when the facts cannot be gathered.
    async fn loss_verdict(&self) -> Option<LossVerdict> {
        let (shared, members, mut witnessed) = (&self.shared, self.members(), Vec::new());
        let cluster = shared.local.cluster;
        if let Some(witness) = self.boot.witness.as_deref() {
            // The witness must be reachable to fence the old cluster, and it may list members unknown to this one.
            let (_, known) = marker::read(witness, WITNESS_TIMEOUT).await.ok()?;
            witnessed.extend(
                known
                    .into_iter()
                    .filter(|marker| marker.cluster.0 == cluster)
                    .flat_map(|marker| marker.members),
            );
        }
        let mut seeds = blocking(|| (self.seeds)());
        seeds.extend(members.iter().chain(&witnessed).flat_map(|member| member.peer_urls.clone()));
        let (mut answers, silent) =
            probe_all(&shared.local.dialer, &seeds, &[], None, PROBE_TIMEOUT).await;
        let Presence { agent, token, holding: DiskState::Running(own), is_replica, .. } =
            shared.presence()
        else {
            return None;
        };
        answers.retain(|peer| {
            let peer_token = peer.presence.as_ref().and_then(|presence| presence.token.as_ref());
            peer.found.cluster == cluster || !tokens_differ(peer_token, token.as_ref())
        });
        loss::add_listed_urls(&mut answers, cluster, &shared.members());
        let (last, name) = (own.last?, agent.name.clone());
        let voters = shared.membership().get_joint_config().clone();
        let own = LeaderlessMember {
            cluster,
            member: shared.local.member,
            agent,
            last,
            voters,
            members,
            witnessed,
            silent_seed: self.boot.silent_seed(&silent),
        };
        Some(match own.verdict(&answers, &self.controller_config.platform.borrow()) {
            LossVerdict::Recover if is_replica => LossVerdict::LeaveToOperator(name),
            verdict => verdict,
        })
    }
}

/// The marker that the leader of `own` writes over `known`. An unrelated cluster's marker is never replaced. A
/// marker with our addresses belongs to a cluster that an operator has replaced with a backup.
fn renewed(mut own: Marker, known: Option<&Marker>) -> Result<Marker, MarkerError> {
    let Some(known) = known else { return Ok(own) };
    let urls: Vec<String> = known.peer_urls().collect();
    if known.cluster == own.cluster {
        // An incarnation proves who a member is, and more people may read a witness than the keys. So the list stays
        // only while an initial member has yet to start, which it needs the list for.
        let is_awaited = |initial: &marker::InitialMember| {
            own.members
                .iter()
                .any(|member| member.name.is_empty() && member.is_at(&initial.peer_urls))
        };
        if known.initial_members.iter().any(is_awaited) {
            own.initial_members.clone_from(&known.initial_members);
        }
    } else if !own.supersedes(known.cluster.0)
        && !own.members.iter().any(|member| member.is_at(&urls))
    {
        return Err(MarkerError::OtherCluster { cluster: known.cluster.0 });
    }
    // An initial member that has not started has not published its name.
    for member in own.members.iter_mut().filter(|member| member.name.is_empty()) {
        let named = known.members.iter().find(|listed| listed.is_at(&member.peer_urls));
        member.name = named.map(|listed| listed.name.clone()).unwrap_or_default();
    }
    for parent in std::mem::replace(&mut own.superseded, known.superseded.clone()) {
        own.supersede(parent.0);
    }
    own.revision = own.revision.max(known.revision);
    // A member other than the leader may still have the flag.
    own.is_forced |= known.is_forced;
    Ok(own)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incarnations_leave_the_witness_once_every_initial_member_has_started() {
        let peer_urls = vec!["http://a:2380".to_owned()];
        let initial = marker::InitialMember {
            id: HexId(1),
            peer_urls: peer_urls.clone(),
            incarnation: [7; 16],
        };
        let known = Marker { initial_members: vec![initial], ..Marker::default() };
        let listed = |name: &str| {
            let members =
                vec![ProcessIdentity { name: name.to_owned(), peer_urls: peer_urls.clone() }];
            renewed(Marker { members, ..Marker::default() }, Some(&known))
                .unwrap()
                .initial_members
                .len()
        };
        assert_eq!(["", "a"].map(listed), [1, 0]);
    }

    #[test]
    fn force_stays_consumed_under_a_leader_without_the_flag() {
        let known = Marker { is_forced: true, ..Marker::default() };
        assert_eq!(renewed(Marker::default(), Some(&known)).unwrap(), known);
    }

    #[test]
    fn leader_replaces_the_parent_marker_but_never_another_clusters() {
        let marker = |cluster, superseded: &[u64], revision| Marker {
            cluster: HexId(cluster),
            superseded: superseded.iter().copied().map(HexId).collect(),
            revision,
            ..Marker::default()
        };
        assert_eq!(renewed(marker(3, &[], 1), None).unwrap(), marker(3, &[], 1));
        let known = marker(2, &[1], 9);
        assert_eq!(renewed(marker(3, &[2], 1), Some(&known)).unwrap(), marker(3, &[1, 2], 9));
        assert!(renewed(marker(3, &[], 1), Some(&known)).is_err());
    }
}
