//! Removes every member but pod 0.
//!
//! A removed etcd exits. If its container restarts before the pod is deleted, Bitnami's scripts delete its data and add
//! it again, and deleting the pod then costs a cluster of two its quorum.

use std::time::Duration;

use serde_json::json;
use tokio::time::timeout;

use super::kubectl::{finish, manifest};
use super::members::ATTEMPTS_MAX;
use super::objects::named;
use super::objects::pod::Pod;
use super::record::{Record, Server};
use super::workload::{Workload, require};
use super::{routing, template};
use crate::model::failure::Failure;
use crate::output::{complain, warn};

/// A container that has not restarted by then ignores SIGTERM, or is delayed already.
const RESTART_TIMEOUT: Duration = Duration::from_secs(60);

pub async fn shrink(workload: &Workload, record: &Record) -> Result<(), Failure> {
    if record.is_alone {
        return Ok(());
    }
    routing::pin_service(workload).await?;
    if let Err(error) = workload.move_leader().await {
        warn(&format!("cannot transfer leadership, so clients will see an election: {error}"));
    }
    let runs_etcd = template::server(&workload.pod_spec(0).await?) == Server::Etcd;
    if runs_etcd {
        delay_restarts(workload).await?;
    }
    for ordinal in (1..workload.replicas().await?).rev() {
        if !template::is_gated(&workload.pod_spec(ordinal).await?) {
            remove_pod(workload, ordinal).await?;
        }
    }
    // If the scripts were faster, etcd has lost its quorum and may not respond. Each of two voters has every
    // acknowledged write, and the import counts the voters itself.
    let finding = match count_peers(workload).await {
        Ok(0) => return Ok(()),
        Ok(1) if runs_etcd => "a removed member has added itself again".to_owned(),
        Err(error) if runs_etcd => format!("cannot list the members: {error}"),
        _ => return is_alone(workload).await,
    };
    warn(&format!("{finding}; continuing with pod 0, which has every acknowledged write"));
    workload.in_pod(0, &["mark_survivor"]).await.map(drop)
}

async fn count_peers(workload: &Workload) -> Result<usize, Failure> {
    for _ in 1..ATTEMPTS_MAX {
        if let Ok(peers) = workload.peers().await {
            return Ok(peers.len());
        }
    }
    Ok(workload.peers().await?.len())
}

/// The kubelet restarts a container at once only the first time, and waits 10 s the next time. So each member is
/// restarted once before its removal, if the quorum can spare it.
async fn delay_restarts(workload: &Workload) -> Result<(), Failure> {
    let serves = async |ordinal| workload.in_pod(ordinal, &["ctl", "endpoint", "health"]).await;
    let restarts = async |ordinal| {
        let pod = workload.pod(ordinal).await?.unwrap_or_default();
        let status = named(&pod.status.container_statuses, template::CONTAINER);
        Ok::<_, Failure>(status.map(|status| status.restart_count))
    };
    let peers = workload.peers().await.unwrap_or_default();
    // A cluster of fewer than three members loses its quorum during a restart.
    if peers.len() < 2 {
        return Ok(());
    }
    for peer in &peers {
        if peer.is_learner || serves(peer.ordinal).await.is_err() {
            return Ok(());
        }
    }
    for ordinal in peers.iter().map(|peer| peer.ordinal) {
        let (name, before) = (workload.pod_name(ordinal), restarts(ordinal).await?);
        complain(&format!("      restarting {name}"))?;
        // The command may die with the container.
        let _ = workload.in_pod(ordinal, &["kill", "1"]).await;
        let has_restarted =
            async || require(restarts(ordinal).await? != before, "it has not restarted");
        match timeout(RESTART_TIMEOUT, workload.until(&name, has_restarted)).await {
            Ok(outcome) => outcome?,
            Err(_) => warn(&format!("{name} has not restarted in {RESTART_TIMEOUT:?}")),
        }
        workload.until(&format!("{name} to serve"), async || serves(ordinal).await).await?;
    }
    Ok(())
}

/// The kubectl processes that replace the pod with a gated one are started beforehand, and only wait for their input.
async fn remove_pod(workload: &Workload, ordinal: u64) -> Result<(), Failure> {
    let name = workload.pod_name(ordinal);
    let mut pod = Pod::default();
    pod.metadata.name.clone_from(&name);
    let pod = manifest(&pod);
    let partition =
        json!({"spec": {"updateStrategy": {"rollingUpdate": {"partition": ordinal}}}}).to_string();
    let gate = workload.kubectl.spawn_patch("statefulset", &workload.name)?;
    let delete = workload.kubectl.spawn(&[
        "delete",
        "-f=-",
        "--grace-period=1",
        "--wait=false",
        "--ignore-not-found",
    ])?;
    let remove = async || remove_members_from(workload, ordinal).await;
    workload.until(&format!("the removal of {name}"), remove).await?;
    tokio::try_join!(finish(delete, &pod), finish(gate, &partition))?;
    workload.update_pod(ordinal).await
}

/// etcd itself rejects a removal that would cost the quorum.
async fn remove_members_from(workload: &Workload, ordinal: u64) -> Result<(), Failure> {
    let mut peers = workload.peers().await?;
    peers.sort_by_key(|peer| peer.ordinal);
    for peer in peers.iter().rev().filter(|peer| peer.ordinal >= ordinal) {
        workload.in_pod(0, &["ctl", "member", "remove", &peer.id]).await?;
    }
    Ok(())
}

pub async fn is_alone(workload: &Workload) -> Result<(), Failure> {
    let members = workload.peers().await?.len() + 1;
    require(members == 1, format!("the cluster has {members} members; keep automatic syncs paused"))
}
