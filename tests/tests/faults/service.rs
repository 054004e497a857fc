//! Service and health answers while a disk hangs or is full.

use std::fs;
use std::process::{Command, Output};

use quorate_tests::{
    Cluster, ClusterConfig, LoopDisk, Member, Server, Suite, Tmpfs, WebRequest, cannot_hang,
    cannot_mount, cases, etcdctl, eventually, fetch, pb,
};

const SHEDS: &str = "sending clients to the other members";

/// Enough for etcdctl's round robin to choose each member several times.
const PUTS: usize = 12;

pub fn add(suite: &mut Suite) {
    let lacks_etcdctl = || etcdctl().is_none().then(|| "no etcdctl".to_owned());
    let skip = cannot_hang().or_else(lacks_etcdctl);
    cases!(
        suite.on_ours(skip.clone()),
        clients_avoid_a_follower_whose_disk_hangs,
        no_member_is_healthy_while_two_disks_hang
    );
    cases!(suite.on_ours(skip), single_member_answers_probes_while_its_disk_hangs);
    let skip = cannot_mount().or_else(lacks_etcdctl);
    cases!(suite.on_ours(skip), clients_avoid_a_full_disk_unless_all_are_full);
}

/// Runs etcdctl with these members as its endpoints.
fn run_etcdctl<'a>(members: impl IntoIterator<Item = &'a Member>, arguments: &[&str]) -> Output {
    let endpoints: Vec<_> = members.into_iter().map(Member::client_url).collect();
    let mut command = Command::new(etcdctl().unwrap());
    command.env("ETCDCTL_API", "3").args(["--endpoints", &endpoints.join(",")]);
    command.args(["--dial-timeout=10s", "--command-timeout=10s"]).args(arguments).output().unwrap()
}

fn assert_succeeds<'a>(members: impl IntoIterator<Item = &'a Member>, arguments: &[&str]) {
    let output = run_etcdctl(members, arguments);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
}

async fn status_of(member: &Member, path: &str) -> u16 {
    fetch(WebRequest::get(&member.client_address(), path)).await.unwrap().status.as_u16()
}

async fn assert_alive_and_not_ready(member: &Member) {
    for path in ["/readyz", "/health"] {
        assert_eq!(status_of(member, path).await, 503, "{path} of {}", member.name());
    }
    for path in ["/livez", "/metrics", "/status/", "/health?serializable=true"] {
        assert_eq!(status_of(member, path).await, 200, "{path} of {}", member.name());
    }
    assert_succeeds([member], &["endpoint", "status"]);
    assert_succeeds([member], &["get", "k", "--consistency=s"]);
}

async fn assert_all_serve(cluster: &Cluster) {
    for member in &cluster.members {
        eventually("it is ready", async || {
            (status_of(member, "/readyz").await == 200).then_some(())
        })
        .await;
        assert_succeeds([member], &["endpoint", "health"]);
        assert_succeeds([member], &["put", "k", "v"]);
    }
}

async fn start_on_loop_disks(server: &Server, members: usize) -> (Vec<LoopDisk>, Cluster) {
    let mut cluster = Cluster::prepare(server, ClusterConfig::of(members));
    let disks = cluster.members.iter().map(|it| LoopDisk::mount(&it.data_dir()).unwrap()).collect();
    cluster.members.iter_mut().for_each(Member::start);
    cluster.all_ready().await;
    assert_all_serve(&cluster).await;
    (disks, cluster)
}

async fn clients_avoid_a_follower_whose_disk_hangs(server: Server) {
    let (disks, cluster) = start_on_loop_disks(&server, 3).await;
    let follower = cluster.follower().await;
    let sick = &cluster.members[follower];
    let hang = disks[follower].hang();
    // Nothing but the health checks writes.
    eventually("it is not ready", async || (status_of(sick, "/readyz").await == 503).then_some(()))
        .await;
    eventually("it sheds", async || sick.log().contains(SHEDS).then_some(())).await;
    assert_alive_and_not_ready(sick).await;
    for _ in 0..PUTS {
        assert_succeeds(&cluster.members, &["put", "k", "v"]);
    }
    assert!(!run_etcdctl([sick], &["endpoint", "health"]).status.success());
    // A client that knows only this member is not refused.
    assert_succeeds([sick], &["member", "list"]);
    assert_ne!(status_of(sick, "/v2/keys/").await, 503);

    drop(hang);
    assert_all_serve(&cluster).await;
    assert_eq!(sick.log().matches(SHEDS).count(), 1);
}

async fn no_member_is_healthy_while_two_disks_hang(server: Server) {
    let (disks, cluster) = start_on_loop_disks(&server, 3).await;
    let leader = cluster.leader().await;
    let hangs = [1, 2].map(|offset| disks[(leader + offset) % 3].hang());
    let leading = &cluster.members[leader];
    let is_unhealthy = || !run_etcdctl([leading], &["endpoint", "health"]).status.success();
    eventually("the leader is unhealthy", async || is_unhealthy().then_some(())).await;
    for member in &cluster.members {
        assert_alive_and_not_ready(member).await;
    }

    drop(hangs);
    assert_all_serve(&cluster).await;
}

async fn single_member_answers_probes_while_its_disk_hangs(server: Server) {
    let (disks, cluster) = start_on_loop_disks(&server, 1).await;
    let member = &cluster.members[0];
    let hang = disks[0].hang();
    assert!(
        member
            .client()
            .put(pb::PutRequest { key: "k".into(), ..Default::default() })
            .await
            .is_err()
    );
    assert_alive_and_not_ready(member).await;

    drop(hang);
    assert_all_serve(&cluster).await;
}

async fn clients_avoid_a_full_disk_unless_all_are_full(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    let mount = |member: &Member| Tmpfs::mount(&member.data_dir(), "size=96m").unwrap();
    let disks: Vec<_> = cluster.members.iter().map(mount).collect();
    cluster.members.iter_mut().for_each(Member::start);
    cluster.all_ready().await;
    assert_all_serve(&cluster).await;
    let follower = cluster.follower().await;
    let sick = &cluster.members[follower];
    // A member frees what it can, so the disk is filled again until the member has noticed.
    let fill = async |at: usize| {
        let is_full = async || {
            disks[at].fill();
            let path = "/readyz?exclude=linearizable_read";
            status_of(&cluster.members[at], "/readyz").await;
            (status_of(&cluster.members[at], path).await == 503).then_some(())
        };
        eventually("the disk is full", is_full).await;
    };
    fill(follower).await;
    eventually("it sheds", async || sick.log().contains(SHEDS).then_some(())).await;
    assert_eq!(status_of(sick, "/readyz?exclude=disk_space").await, 503);
    assert_alive_and_not_ready(sick).await;
    for _ in 0..PUTS {
        assert_succeeds(&cluster.members, &["put", "k", "v"]);
    }

    assert_succeeds([sick], &["get", "k"]);

    for offset in [1, 2] {
        fill((follower + offset) % 3).await;
    }
    for member in &cluster.members {
        let serves =
            async || (status_of(member, "/readyz?exclude=disk_space").await == 200).then_some(());
        eventually("it serves what it can", serves).await;
    }
    assert_succeeds([sick], &["get", "k"]);

    for member in &cluster.members {
        fs::remove_file(member.data_dir().join("ballast")).unwrap();
    }
    assert_all_serve(&cluster).await;
}
