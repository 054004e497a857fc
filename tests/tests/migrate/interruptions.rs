//! kill -9 of the tool, the source and the target.

use futures::future::join_all;
use quorate_tests::{Cluster, ClusterConfig, Server, eventually, pb};

use crate::migrate::contents::{assert_same, churn, grant, put, reaches, revision, write};
use crate::migrate::tool::{Run, seeded, single, start};

/// The target is three members that are already running and empty.
pub async fn the_tool_and_either_side_are_killed(ours: Server) {
    let mut source = Cluster::start(Server::references().first().unwrap_or(&ours), single()).await;
    let mut target = Cluster::start(&ours, ClusterConfig::of(3)).await;
    let client = source.client();
    join_all((0..4).map(|_| churn(&client))).await;
    let run = Run::migrate(&source, &target, "");
    reaches(&target, 2).await;
    drop(run);

    let mut run = Run::migrate(&source, &target, "");
    run.says("replaying").await;
    churn(&client).await;
    target.members.iter_mut().for_each(|member| member.kill());
    churn(&client).await;
    run.says("waiting: the target (--to) is unreachable").await;
    source.members[0].kill();
    target.members.iter_mut().for_each(|member| member.start());
    run.says("waiting: the source (--from) is unreachable").await;
    start(&mut source).await;
    churn(&source.client()).await;
    reaches(&target, revision(&source).await).await;
    drop(run);

    Run::migrate(&source, &target, "--finish").succeeds().await;
    assert_same(&source, &target, 1).await;
}

pub async fn leases_outlive_a_dead_tool_and_expire_after_the_switch(ours: Server) {
    let source = Cluster::start(&ours, single()).await;
    let client = source.client();
    write(&client, [put("long", grant(&client, 900).await)]).await;
    let (mut target, run) = seeded(&source, &ours).await;
    drop(run);
    start(&mut target).await;

    // The tool has never connected to the target, so only the snapshot can have suspended lease expiry.
    let id = grant(&target.client(), 2).await;
    let member = &target.members[0];
    eventually("the lease's TTL has passed", async || member.log().find("leases do not expire"))
        .await;
    let lease =
        member.client().lease_time_to_live(pb::LeaseTimeToLiveRequest { id, keys: false }).await;
    assert_eq!(lease.unwrap().granted_ttl, 2);

    let run = Run::migrate(&source, &target, "");
    key_expires(&source).await;
    reaches(&target, revision(&source).await).await;
    drop(run);
    Run::migrate(&source, &target, "--finish").succeeds().await;
    assert_same(&source, &target, 1).await;
    key_expires(&target).await;
}

async fn key_expires(cluster: &Cluster) {
    let client = cluster.client();
    let written = eventually("a put before its lease ends", async || {
        let lease = grant(&client, 2).await;
        client.put(pb::PutRequest { key: "short".into(), lease, ..Default::default() }).await.ok()
    });
    reaches(cluster, written.await.header.unwrap().revision + 1).await;
}
