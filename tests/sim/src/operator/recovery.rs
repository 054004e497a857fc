//! Recovers from quorum loss in the two ways of docs/guide/recovery.md.

use std::cell::Cell;
use std::cmp::Reverse;
use std::rc::Rc;

use agent::member::Member;
use agent::roles::member::settings;
use raft::{
    Advice, MemberCondition, Observers, REVISIONS_SKIPPED, RecoverError, Recovered,
    RecoveryVerdict, Survivor, VotingStatus,
};
use store::MemberId;

use super::{record_success, report};
use crate::cluster::Cluster;
use crate::events::{self, Event};
use crate::machine::network::MachineId;
use crate::server::{Role, Server};

/// `quorate admin confirm-move` where a member advises it, and `quorate admin recover` on the member that the plan names.
pub fn recover_running(cluster: &Cluster, is_retry: bool) {
    let present = || cluster.servers.iter().filter(|server| server.role != Role::Retired);
    let running: Vec<MemberId> =
        present().filter_map(|it| it.with_member(|member| member.node.member_id())).collect();
    let position = |member: &Member| {
        let is_voter = member.voting_status() == VotingStatus::Voter;
        let node = &member.node;
        is_voter.then(|| (node.member_id(), node.cluster_id(), member.store.current_revision()))
    };
    let voters: Vec<(MemberId, u64, i64)> = present()
        .filter(|server| server.role == Role::Member)
        .filter_map(|server| server.with_member(position)?)
        .collect();
    let has_chosen_side = Rc::new(Cell::new(false));
    for server in present() {
        let (running, has_chosen_side) = (running.clone(), has_chosen_side.clone());
        let (disk, voters) = (server.hardware.disk.clone(), voters.clone());
        server.command(move |lifecycle| async move {
            let Some(member) = lifecycle.member() else { return };
            if lifecycle.waits().list().iter().any(|wait| wait.advice == Advice::ConfirmMove)
                && member.node.confirm_move().await.is_ok_and(|was_held| was_held)
            {
                return record_success("confirm-move");
            }
            // The plan is confirmed only if the members that it could not reach are really lost.
            let plan = member.node.recovery_plan().await;
            events::add(Event::RecoveryPlan(plan.clone()));
            let is_missed = |(member, it): &(raft::MemberInfo, _)| {
                matches!(it, MemberCondition::Unreachable(_)) && running.contains(&member.id)
            };
            // A survivor that has missed a join does not know of the member with the newest data.
            let is_newer = |(id, cluster, revision): &(MemberId, u64, i64)| {
                *cluster == plan.cluster
                    && *revision > member.store.current_revision()
                    && plan.members.iter().all(|(listed, _)| listed.id != *id)
            };
            if plan.verdict() == RecoveryVerdict::RecoverHere
                && !plan.members.iter().any(is_missed)
                && !voters.iter().any(is_newer)
            {
                // Every side of a fork offers a recovery, and the operator keeps one.
                let is_forked = plan.members.iter().any(|(_, it)| *it == MemberCondition::Forked);
                if is_forked && has_chosen_side.replace(true) {
                    return;
                }
                let lacks_space = member.node.data_dir().missing_space_bytes(0) > 0;
                drop(member);
                // The first attempt fails for lack of disk space, and must leave the data as it is.
                if lacks_space && is_retry {
                    disk.enlarge();
                    record_success("enlarge-disk");
                }
                report("recover", lifecycle.recover(REVISIONS_SKIPPED).await);
            }
        });
    }
}

/// `quorate admin recover` without a confirmation, which only shows the plan.
pub fn show_plan(server: &Server) {
    server.command(|lifecycle| async move {
        let Some(member) = lifecycle.member() else { return };
        events::add(Event::RecoveryPlan(member.node.recovery_plan().await));
    });
}

/// Stops all members, and runs `quorate recover` on the newest log that is readable. The command's query of the other
/// members is left out, because none runs.
pub fn recover_stopped(cluster: &mut Cluster) {
    cluster.servers.iter_mut().for_each(Server::kill);
    let rank = |id: MachineId| {
        let found = with_survivor(cluster, id, async |it, _| Ok(it.findings())).ok()?;
        // Terms and indexes are comparable only within one cluster ID.
        Some((Reverse((found.revision / REVISIONS_SKIPPED, found.last)), id))
    };
    let present = cluster.members().into_iter().chain(cluster.with_role(Role::Leaving));
    let mut survivors: Vec<_> = present.filter_map(rank).collect();
    survivors.sort();
    for (_, id) in survivors {
        let mut outcome = recover_offline(cluster, id);
        if let Err(RecoverError::NoDiskSpace { .. }) = outcome {
            cluster.servers[id].hardware.disk.enlarge();
            record_success("enlarge-disk");
            outcome = recover_offline(cluster, id);
        }
        let is_recovered = outcome.is_ok();
        report("recover-stopped", outcome);
        if is_recovered {
            return;
        }
    }
}

/// `quorate recover` on a stopped server.
pub fn recover_offline(cluster: &Cluster, id: MachineId) -> Result<Recovered, RecoverError> {
    with_survivor(cluster, id, async |survivor, options| {
        survivor.recover(options, REVISIONS_SKIPPED, host::unix_time_s()).await
    })
}

fn with_survivor<T: 'static>(
    cluster: &Cluster,
    id: MachineId,
    work: impl AsyncFnOnce(Survivor, store::Options) -> Result<T, RecoverError> + 'static,
) -> Result<T, RecoverError> {
    let config = cluster.config(id);
    cluster.servers[id].run_offline(async move {
        let config = settings::raft(&config, Vec::new(), None, Observers::default());
        work(Survivor::open(&config)?, config.store).await
    })
}
