//! What happens to the cluster while the programs run.

use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Member, STABLE_ELECTION_TIMEOUT, Server, pb};

use super::operation::retry;
use super::workload::Workload;

const MEMBER_COUNT: usize = 3;
/// Each restart raises etcd's raft term, so that a term that begins again at the import is lower.
const ETCD_RESTARTS: usize = 3;
const EXIT_TIMEOUT: Duration = Duration::from_secs(60);

/// The other case starts the programs on etcd, so only this one shows their first requests to Quorate.
pub async fn programs_start_on_a_new_cluster(ours: Server) {
    let cluster = Cluster::start_steady(&ours, ClusterConfig::of(MEMBER_COUNT)).await;
    let mut workload = Workload::start(&cluster).await;
    workload.operate(&cluster, "the start").await;
    workload.patroni.switch_over().await;
    workload.operate(&cluster, "Patroni's switchover").await;
}

pub async fn programs_survive_migration_rolling_restart_and_killed_leaders(ours: Server) {
    let mut cluster = single_etcd().await;
    let mut workload = Workload::start(&cluster).await;
    workload.operate(&cluster, "the start on etcd").await;

    // Patroni may demote its primary at once if the only member stops in the middle of a cycle.
    workload.patroni.set_paused(true).await;
    migrate_in_place(&mut cluster, &ours).await;
    workload.patroni.set_paused(false).await;
    workload.operate(&cluster, "the migration").await;
    workload.wait_for_renewals(&cluster).await;

    for index in 1..MEMBER_COUNT {
        join(&mut cluster, index, &ours).await;
    }
    workload.operate(&cluster, "the growth to three members").await;

    for index in 0..MEMBER_COUNT {
        stop(&mut cluster.members[index]).await;
        start(&mut cluster.members[index]).await;
        workload.operate(&cluster, &format!("the restart of m{}", index + 1)).await;
    }
    workload.wait_for_renewals(&cluster).await;

    // Each member in turn, so that every program loses a leader to which it is connected.
    for index in 0..MEMBER_COUNT {
        make_leader(&cluster, index).await;
        cluster.members[index].kill();
        workload.operate(&cluster, &format!("the kill of leader m{}", index + 1)).await;
        start(&mut cluster.members[index]).await;
    }
    workload.wait_for_renewals(&cluster).await;
    workload.operate(&cluster, "the return of the last killed leader").await;
}

/// One running etcd, which is what can be migrated in place, and the addresses of two members that join later.
async fn single_etcd() -> Cluster {
    let mut cluster = Cluster::start(&Server::references()[0], ClusterConfig::of(1)).await;
    for _ in 0..ETCD_RESTARTS {
        stop(&mut cluster.members[0]).await;
        start(&mut cluster.members[0]).await;
    }
    for number in 2..=MEMBER_COUNT {
        cluster.joining_member(&format!("m{number}"));
    }
    cluster
}

async fn migrate_in_place(cluster: &mut Cluster, ours: &Server) {
    let cluster_id = header(&cluster.members[0]).await.cluster_id;
    let member = &mut cluster.members[0];
    stop(member).await;
    run_as_ours(member, ours);
    start(member).await;
    assert_eq!(header(member).await.cluster_id, cluster_id, "Patroni compares terms under one ID");
}

/// Adds a member, and waits until it votes.
async fn join(cluster: &mut Cluster, index: usize, ours: &Server) {
    let (store, peer_urls) = (cluster.client(), vec![cluster.members[index].peer_url()]);
    let request = pb::MemberAddRequest { peer_urls, is_learner: false };
    retry("the member is added", async || {
        store.member_add(request.clone()).await.map_err(|error| error.to_string())
    })
    .await;
    cluster.set_initial_cluster(index, &Vec::from_iter(0..=index));
    run_as_ours(&mut cluster.members[index], ours);
    start(&mut cluster.members[index]).await;
    retry("the new member votes", async || {
        let listed = store.member_list(pb::MemberListRequest { linearizable: true }).await;
        let members = listed.map_err(|error| error.to_string())?.members;
        if members.iter().any(|member| member.is_learner) {
            return Err("it is a learner".to_owned());
        }
        Ok(())
    })
    .await;
}

async fn make_leader(cluster: &Cluster, index: usize) {
    let target_id = header(&cluster.members[index]).await.member_id;
    retry("the leadership is transferred", async || {
        let leader = cluster.members[cluster.leader().await].client();
        let moved = leader.move_leader(pb::MoveLeaderRequest { target_id }).await;
        moved.map_err(|error| error.to_string())
    })
    .await;
}

/// The long election timeout keeps a busy machine from causing elections of its own.
fn run_as_ours(member: &mut Member, ours: &Server) {
    member.run_as(ours);
    let flag = format!("--election-timeout={}", STABLE_ELECTION_TIMEOUT.as_millis());
    member.flags_mut().extra.push(flag);
}

async fn start(member: &mut Member) {
    member.start();
    member.ready().await;
}

async fn stop(member: &mut Member) {
    member.terminate();
    member.exits_within(EXIT_TIMEOUT).await;
}

async fn header(member: &Member) -> pb::Header {
    member.client().status(pb::Empty {}).await.unwrap().header.unwrap()
}
