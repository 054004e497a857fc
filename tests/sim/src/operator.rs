//! The operator's commands. Each makes the calls of the admin socket's handler.

pub mod restore;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use agent::member::Member;
use agent::member::lifecycle::State;
use raft::{
    Advice, MemberCondition, REVISIONS_SKIPPED, RecoveryVerdict, RemovalReason, RemoveError,
    VotingStatus,
};
use store::MemberId;
use tokio::time::sleep;

use crate::cluster::Cluster;
use crate::damage::{Damage, LossKind};
use crate::events::{self, Event};
use crate::machine::clock::TICK;
use crate::machine::image::Image;
use crate::machine::network::MachineId;
use crate::server::{Role, Server};
use crate::setup::Platform;
use crate::{health, trace};

/// How long a member that knows of its own removal may take to respond. It exits soon afterwards, so the operator
/// cannot ask again.
const CONFIRMATION_MAX: Duration = Duration::from_millis(500);

/// Asks the leader to hand over to `to`.
pub fn move_leader(leader: &Server, to: &Server) {
    let Some(id) = to.with_member(|member| member.node.member_id()) else { return };
    leader.command(move |lifecycle| async move {
        if let Some(member) = lifecycle.member() {
            report("move-leader", member.node.move_leader(id).await);
        }
    });
}

/// Asks `at` to remove the member of `whom`, as `quorate admin remove` or as `etcdctl member remove` does.
pub fn remove(at: &Server, whom: &Server) {
    let Some(id) = whom.with_member(|member| member.node.member_id()) else { return };
    at.command(move |lifecycle| async move {
        let Some(member) = lifecycle.member() else { return };
        let node = &member.node;
        let removing = async {
            match rand::random() {
                true => {
                    node.remove_member(id, RemovalReason::Operator).await.map_err(|it| Rejection {
                        is_timeout: matches!(it, RemoveError::NoQuorum(_)),
                        text: it.to_string(),
                    })
                }
                false => node
                    .member_remove(id)
                    .await
                    .map_err(|it| Rejection { is_timeout: is_timeout(&it), text: it.to_string() }),
            }
        };
        if id != node.member_id() {
            let outcome = removing.await;
            // The leader hangs up on a member that it has removed meanwhile, and the notice may arrive later.
            sleep(CONFIRMATION_MAX).await;
            if node.was_removed(node.member_id()) {
                return report("remove-at-removed", outcome.map_err(|it| it.text));
            }
            return report_removal(outcome);
        }
        let overdue = async {
            while !node.was_removed(id) {
                sleep(TICK).await;
            }
            sleep(CONFIRMATION_MAX).await;
            Err(Rejection { is_timeout: false, text: "no response".to_owned() })
        };
        let outcome = tokio::select! { biased; it = removing => it, it = overdue => it };
        if node.was_removed(id) {
            events::add(Event::OwnRemoval { is_confirmed: outcome.is_ok() });
        }
        report_removal(outcome);
    });
}

/// Why a removal has failed.
struct Rejection {
    is_timeout: bool,
    text: String,
}

fn is_timeout(error: &api::Error) -> bool {
    use api::Error::{Timeout, TimeoutDueToConnectionLost, TimeoutDueToLeaderFail};
    matches!(error, Timeout | TimeoutDueToLeaderFail | TimeoutDueToConnectionLost)
}

fn report_removal<T>(outcome: Result<T, Rejection>) {
    let timeout = outcome.as_ref().err().filter(|it| it.is_timeout).map(|it| it.text.clone());
    events::add(Event::Removal { timeout });
    report("remove", outcome.map_err(|it| it.text));
}

/// Begins to take a server out of the cluster; [`continue_scale_in`] completes that.
pub fn scale_in(cluster: &mut Cluster, ids: &[MachineId]) {
    ids.iter().for_each(|id| cluster.servers[*id].role = Role::Leaving);
    for id in
        ids.iter().filter(|_| cluster.setup.platform == Platform::Pods).copied().collect::<Vec<_>>()
    {
        cluster.poll_orchestrator(id);
        cluster.servers[id].outages += 1;
        cluster.servers[id].terminate();
    }
}

/// Switches off the servers that have left. A pod is deleted whether or not it could leave.
pub fn continue_scale_in(cluster: &mut Cluster, damage: &mut Damage) {
    for id in cluster.with_role(Role::Leaving) {
        let server = &cluster.servers[id];
        match (cluster.setup.platform, server.state()) {
            (Platform::Pods, Some(_)) => {}
            (Platform::Pods, None) => {
                let is_voter = |other: &Server| {
                    let listed =
                        other.with_member(|member| member.node.members()).unwrap_or_default();
                    listed.iter().any(|member| member.name == server.name)
                };
                if cluster.leader().is_none_or(|leader| is_voter(&cluster.servers[leader])) {
                    damage.lose(id, LossKind::Destroyed);
                }
                cluster.retire(id);
            }
            (_, Some(State::Left)) => cluster.retire(id),
            (_, Some(State::Member)) => {
                server.command(|lifecycle| async move { report("leave", lifecycle.leave().await) });
            }
            _ => {}
        }
    }
}

/// Follows the advice that changes disks. `holders` are the servers with an intact copy.
///
/// # Errors
/// If the advice would destroy the last copy.
pub fn repair_disks(
    cluster: &mut Cluster,
    damage: &mut Damage,
    holders: &[MachineId],
) -> Result<(), String> {
    let is_self_healing = cluster.setup.is_self_healing;
    for id in cluster.members() {
        let server = &mut cluster.servers[id];
        for (advice, message) in server.advice() {
            match advice {
                Advice::FreeDiskSpace => {
                    server.hardware.disk.enlarge();
                    report::<_, String>("enlarge-disk", Ok(()));
                }
                // A plain member would also need `member remove` and `member add`.
                Advice::ReplaceMember if is_self_healing => {
                    let is_last = holders.iter().all(|it| *it == id || damage.has_lost(*it));
                    if holders.contains(&id) && is_last && !damage.may_fork {
                        let label = &server.label;
                        return Err(format!(
                            "{label} has the last intact copy, and advises to replace it: {message}"
                        ));
                    }
                    damage.lose(id, LossKind::Destroyed);
                    server.replace_disk(&Image::default());
                    server.exit_error = None;
                    report::<_, String>("replace-member", Ok(()));
                }
                _ => {}
            }
        }
    }
    Ok(())
}

/// Restores the snapshot if a member advises that, or advises a recovery although no intact copy is left.
pub fn restore_if_advised(cluster: &mut Cluster, damage: &mut Damage) {
    let is_advised = cluster.members().into_iter().any(|id| {
        let server = &cluster.servers[id];
        server.advises(Advice::RestoreBackup) || server.advises(Advice::Recover)
    });
    if is_advised && !health::has_serving_leader(cluster) {
        restore::discard_cluster(cluster, damage);
        restore::place_restore_file(&cluster.servers[cluster.members()[0]]);
    }
}

/// Does what the members' messages advise, once every server is back: removes members that are gone, confirms
/// moves, and recovers from quorum loss on the member that the recovery plan names.
pub fn follow_advice(cluster: &mut Cluster, is_retry: bool) {
    // A wanted member that stays idle comes back with an empty directory.
    let is_idle = |it: &&mut Server| it.role == Role::Member && it.state() == Some(State::Left);
    cluster.servers.iter_mut().filter(is_idle).for_each(|it| it.replace_disk(&Image::default()));
    remove_retired(cluster);
    let is_held = cluster.servers.iter().any(|server| server.advises(Advice::ConfirmMove));
    if cluster.leader().is_some_and(|id| health::serves(&cluster.servers[id])) && !is_held {
        return;
    }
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
                return report::<_, String>("confirm-move", Ok(()));
            }
            // The plan is confirmed only if the members that it could not reach are really lost.
            let plan = member.node.recovery_plan().await;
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
                    report::<_, String>("enlarge-disk", Ok(()));
                }
                report("recover", lifecycle.recover(REVISIONS_SKIPPED).await);
            }
        });
    }
}

/// Removes the members whose servers were switched off for good, because they keep others from leaving.
fn remove_retired(cluster: &Cluster) {
    let Some(leader) = cluster.leader().filter(|_| !cluster.with_role(Role::Leaving).is_empty())
    else {
        return;
    };
    let present = cluster.servers.iter().filter(|server| server.role != Role::Retired);
    let names: Vec<String> = present.map(|server| server.name.clone()).collect();
    cluster.servers[leader].command(|lifecycle| async move {
        let Some(member) = lifecycle.member() else { return };
        let is_gone = |it: &raft::MemberInfo| !it.name.is_empty() && !names.contains(&it.name);
        for gone in member.node.members().into_iter().filter(is_gone) {
            report("remove", member.node.remove_member(gone.id, RemovalReason::Operator).await);
        }
    });
}

fn report<T, E: ToString>(command: &str, outcome: Result<T, E>) {
    match outcome {
        Ok(_) => {
            trace::count(format!("operator {command}"));
            trace::note(format!("operator: {command} succeeded"));
        }
        Err(error) => trace::note(format!("operator: {command} failed: {}", error.to_string())),
    }
}
