//! Clusters and snapshot files shared by this build and the build of the newest release.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use quorate_tests::{
    Client, Cluster, ClusterConfig, Duplex, Kind, Member, Server, Suite, WebRequest, etcdctl,
    eventually, eventually_within, fetch, pb, v2,
};

use super::{output, quoratectl, restore_into};
use crate::bootstrap::join_proof::{
    self, NO_PASSWORD, PASSWORD_VARIABLE, READY, logs, seeded, start_with_password,
};
use crate::faults::load::{Load, check_consistency, hashes_agree};
use crate::faults::membership::{id_of, join, put};
use crate::operations::contents::{Contents, fill};

/// Names the `quorate` of the newest release. Its `quoratectl` is in the same directory.
const VARIABLE: &str = "QUORATE_TEST_EARLIER_BINARY";
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// Writes that must be acknowledged in each state of a rolling replacement.
const WRITES_PER_STEP: usize = 30;
/// Longer than any test, so that only a fault can make the lease expire.
const LEASE_TTL_S: i64 = 600;
const LEASED_KEY: &str = "leased";

pub fn add(suite: &mut Suite) {
    let no_release = std::env::var_os(VARIABLE).is_none().then(|| {
        format!("needs the build of the newest release in {VARIABLE}: run `cargo xtask test --all`")
    });
    let names = [
        "leader_of_the_newest_release_changes_a_mixed_membership",
        "our_leader_changes_a_mixed_membership",
    ];
    in_both_directions(suite, names, no_release.clone(), membership_changes);
    let names = [
        "rolling_upgrade_and_rollback_under_load_lose_nothing",
        "new_cluster_goes_back_to_the_newest_release_under_load",
    ];
    in_both_directions(suite, names, no_release.clone(), there_and_back);
    let names = [
        "newest_release_sets_a_limit_and_the_first_v2_key",
        "limit_and_first_v2_key_are_set_beside_the_newest_release",
    ];
    in_both_directions(suite, names, no_release.clone(), limit_and_first_v2_key);
    suite.on_ours("both_releases_join_a_mixed_cluster_with_a_password", no_release.clone(), joins);
    let name = "newest_release_starts_in_place_until_a_converted_member_writes";
    suite.on_ours(name, no_release.clone(), rollback_before_the_first_write);
    let name = "newest_release_refuses_our_database_and_takes_a_lone_member_from_a_snapshot";
    suite.on_ours(name, no_release.clone(), lone_member_goes_back);

    let skip =
        no_release.or_else(|| etcdctl().is_none().then(|| "no etcdctl installed".to_owned()));
    let names = [
        "follower_installs_a_raft_snapshot_of_the_newest_release",
        "follower_of_the_newest_release_installs_our_raft_snapshot",
    ];
    in_both_directions(suite, names, skip.clone(), raft_snapshot);
    let names = [
        "snapshot_file_of_the_newest_release_is_restored",
        "newest_release_restores_our_snapshot_file",
    ];
    in_both_directions(suite, names, skip, snapshot_file);
}

/// Adds `body(release, ours)` under the first name and `body(ours, release)` under the second.
fn in_both_directions<F, R>(suite: &mut Suite, names: [&str; 2], skip: Option<String>, body: F)
where
    F: FnOnce(Server, Server) -> R + Send + Copy + 'static,
    R: Future<Output = ()> + 'static,
{
    suite.on_ours(names[0], skip.clone(), move |ours| body(newest_release(&ours), ours));
    suite.on_ours(names[1], skip, move |ours| {
        let release = newest_release(&ours);
        body(ours, release)
    });
}

/// Panics if the variable names a build of the version under test, with which every case would pass.
fn newest_release(ours: &Server) -> Server {
    let path = std::env::var_os(VARIABLE).expect("skipped without it");
    let release =
        Server::at(path.into(), Kind::Ours).unwrap_or_else(|why| panic!("{VARIABLE}: {why}"));
    assert_ne!(version_of(&release), version_of(ours), "{VARIABLE} names a build of this version");
    release
}

/// Quorate's `X.Y.Z`, without the commit that may follow.
fn version_of(server: &Server) -> String {
    let text = output(Command::new(&server.path).arg("--version"));
    let version = text.lines().find_map(|line| line.strip_prefix("quorate Version: ")).unwrap();
    version.chars().take_while(|it| it.is_ascii_digit() || *it == '.').collect()
}

/// The newest release proves no password, so it joins only through a member of its own release.
async fn joins(ours: Server) {
    let release = newest_release(&ours);
    let mut cluster = Cluster::prepare(&release, join_proof::shape(1));
    start_with_password(&mut cluster).await;
    let mut upgraded = seeded(&mut cluster, "m2");
    upgraded.run_as(&ours);
    upgraded.set_env(PASSWORD_VARIABLE, "first");
    upgraded.start();
    logs(&upgraded, READY).await;

    let seeds = cluster.directory().join("seeds");
    fs::write(&seeds, upgraded.peer_url()).unwrap();
    let third = cluster.joining_member("m3");
    let both = format!("{}\n{}", upgraded.peer_url(), cluster.members[0].peer_url());
    let old = &mut cluster.members[third];
    old.flags_mut().extra.push(format!("--join-seeds-file={}", seeds.display()));
    old.start();
    logs(old, NO_PASSWORD).await;
    fs::write(&seeds, both).unwrap();
    logs(old, READY).await;
}

/// The upgraded member has no quorum, so it applies no entry.
async fn rollback_before_the_first_write(ours: Server) {
    let release = newest_release(&ours);
    let mut cluster = Cluster::start(&release, ClusterConfig::of(3)).await;
    cluster.client().put(put("key", "1")).await.unwrap();
    hashes_agree(&cluster.clients()).await;
    let index = cluster.follower().await;
    let id = id_of(&cluster.members[index].client()).await;
    stop(&mut cluster.members[index]).await;
    cluster.members.iter_mut().filter(|member| member.pid().is_some()).for_each(Member::kill);

    let member = &mut cluster.members[index];
    let converted = member.data_dir().join("member/snap/state-00000000.db");
    member.run_as(&ours);
    member.start();
    eventually("the database is converted", async || converted.exists().then_some(())).await;
    member.kill();
    member.run_as(&release);
    cluster.members.iter_mut().for_each(Member::start);
    cluster.all_ready().await;
    assert_eq!(id_of(&cluster.members[index].client()).await, id);
    assert!(!converted.exists(), "the next upgrade would find an outdated conversion");

    cluster.client().put(put("key", "2")).await.unwrap();
    restart_as(&mut cluster.members[index], &ours).await;
    hashes_agree(&cluster.clients()).await;
}

async fn lone_member_goes_back(ours: Server) {
    let release = newest_release(&ours);
    let mut cluster = Cluster::start(&release, ClusterConfig::of(1)).await;
    let snapshot = cluster.directory().join("snapshot.db");
    let member = &mut cluster.members[0];
    restart_as(member, &ours).await;
    member.client().put(put("key", "after the upgrade")).await.unwrap();
    stop(member).await;

    let database = member.data_dir().join("member/snap");
    let files = files_below(&database);
    member.run_as(&release);
    member.start();
    assert!(!member.exits_within(WAIT_TIMEOUT).await.success());
    logs(member, "has database format 5, which this release cannot read").await;
    assert!(files_below(&database) == files, "the refused start has changed the database");

    member.run_as(&ours);
    member.start();
    member.ready().await;
    let mut save = quoratectl(&ours);
    output(save.args(["--endpoints", &member.client_url(), "snapshot", "save"]).arg(&snapshot));
    stop(member).await;
    fs::remove_dir_all(member.data_dir()).unwrap();
    member.run_as(&release);
    restore_into(member, quoratectl(&release).args(["snapshot", "restore"]).arg(&snapshot)).await;
    let read = pb::RangeRequest { key: "key".into(), ..Default::default() };
    assert_eq!(member.client().range(read).await.unwrap().kvs[0].value, "after the upgrade");
}

/// The content of every file, except SQLite's write-ahead file, which any reader may create.
fn files_below(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(files_below(&path));
        } else if path.extension().is_none_or(|extension| extension != "db-wal") {
            files.insert(path.clone(), fs::read(&path).unwrap());
        }
    }
    files
}

async fn there_and_back(first: Server, second: Server) {
    let shape = ClusterConfig::of(3).flag("--snapshot-count=100");
    let mut cluster = Cluster::start(&first, shape).await;
    let load = Load::start(&cluster, 1);
    rolling_replacement(&mut cluster, &load, &second).await;
    rolling_replacement(&mut cluster, &load, &first).await;
    check_consistency(&cluster, &load.stop().await).await;
}

/// Replaces three members one at a time while clients write, watch and hold a lease. After each replacement, the
/// first and the last member lead in turn: while the cluster is mixed, that is one leader of each version.
async fn rolling_replacement(cluster: &mut Cluster, load: &Load, to: &Server) {
    let grant = pb::LeaseGrantRequest { ttl: LEASE_TTL_S, id: 0 };
    let lease = cluster.client().lease_grant(grant).await.unwrap().id;
    let leased = cluster.client().put(pb::PutRequest { lease, ..put(LEASED_KEY, "1") }).await;
    let mut watched_revision = leased.unwrap().header.unwrap().revision;
    for index in 0..3 {
        // As etcd's clients do, the watcher resumes on a member that stays up.
        let watched = cluster.members[(index + 1) % 3].client();
        let mut watch = watch_load(&watched, watched_revision + 1).await;
        load.more_acknowledged(WRITES_PER_STEP, WAIT_TIMEOUT).await;
        if version_of(to) == env!("CARGO_PKG_VERSION") {
            restart_as(&mut cluster.members[index], to).await;
        } else {
            rejoin_as(cluster, index, to).await;
        }
        for leader in [0, 2] {
            make_leader(cluster, leader).await;
            load.more_acknowledged(WRITES_PER_STEP, WAIT_TIMEOUT).await;
            for client in cluster.clients() {
                renew(&client, lease).await;
            }
        }
        let revision = read_leased_key(&watched).await.header.unwrap().revision;
        while watched_revision < revision {
            let response = watch.expect().await;
            assert!(!response.canceled, "{response:?}");
            for event in response.events {
                // Every revision is one put of the load.
                watched_revision += 1;
                assert_eq!(event.kv.unwrap().mod_revision, watched_revision);
            }
        }
    }

    assert_eq!(read_leased_key(&cluster.client()).await.kvs[0].lease, lease);
    cluster.client().lease_revoke(pb::LeaseIdRequest { id: lease }).await.unwrap();
    for client in cluster.clients() {
        assert!(read_leased_key(&client).await.kvs.is_empty(), "the key outlives its lease");
    }
}

/// The leader replaces a follower of the other version under load, and
/// then removes itself, which leaves the other version to go on alone.
async fn membership_changes(leader: Server, followers: Server) {
    let mut cluster = Cluster::prepare(&followers, ClusterConfig::of(3));
    cluster.members[0].run_as(&leader);
    cluster.members.iter_mut().for_each(Member::start);
    cluster.all_ready().await;
    let load = Load::on(vec![cluster.members[1].client()], 2);
    make_leader(&cluster, 0).await;
    remove(&mut cluster, 2).await;
    load.more_acknowledged(WRITES_PER_STEP, WAIT_TIMEOUT).await;
    make_leader(&cluster, 0).await;
    let (joined, _) = join(&mut cluster, 0, "m4", false).await;
    cluster.members[joined].ready().await;
    load.more_acknowledged(WRITES_PER_STEP, WAIT_TIMEOUT).await;
    make_leader(&cluster, 0).await;
    remove(&mut cluster, 0).await;
    load.more_acknowledged(WRITES_PER_STEP, WAIT_TIMEOUT).await;
    check_consistency(&cluster, &load.stop().await).await;
}

/// Removes a running member through the second one, and waits until it has exited.
async fn remove(cluster: &mut Cluster, index: usize) {
    let (client, id) = (cluster.members[1].client(), id_of(&cluster.members[index].client()).await);
    eventually("the member is removed", async || {
        // A request whose response was lost may have succeeded.
        let _ = client.member_remove(pb::MemberIdRequest { id }).await;
        let listed = client.member_list(Default::default()).await.ok()?.members;
        listed.iter().all(|member| member.id != id).then_some(())
    })
    .await;
    cluster.members[index].exits_within(WAIT_TIMEOUT).await;
}

/// One member writes both while another is down, and the members of the other version apply them.
async fn limit_and_first_v2_key(writer: Server, others: Server) {
    let mut cluster = Cluster::prepare(&others, ClusterConfig::of(3));
    cluster.members[0].run_as(&writer);
    cluster.members.iter_mut().for_each(Member::start);
    cluster.all_ready().await;
    make_leader(&cluster, 1).await;
    cluster.members[2].kill();
    cluster.members[0].client().put(put("/app/a", "1")).await.unwrap();
    output(&mut set_limit(&writer, &cluster.members[0]));
    v2::write(&cluster.members[0], "PUT keys/dir/first?value=1").await;
    cluster.members[2].start();
    cluster.all_ready().await;
    check_limit_is_enforced(&cluster).await;
    assert_eq!(v2_keys(&cluster.members[0]).await, v2_keys(&cluster.members[2]).await);
}

/// The command that limits `/app/` to one key.
fn set_limit(server: &Server, member: &Member) -> Command {
    let mut set = quoratectl(server);
    set.args(["--endpoints", &member.client_url()]);
    set.args(["limit", "set", "prefix", "/app/", "--keys", "1"]);
    set
}

/// Every member refuses a new key under `/app/`, and accepts another key.
async fn check_limit_is_enforced(cluster: &Cluster) {
    for client in cluster.clients() {
        // After a linearizable read, the member has applied the limit.
        client
            .range(pb::RangeRequest { key: "/app/a".into(), ..Default::default() })
            .await
            .unwrap();
        let full = client.put(put("/app/c", "1")).await.unwrap_err();
        assert!(full.message().contains("limit exceeded"), "{full}");
        client.put(put("other", "1")).await.unwrap();
    }
}

/// A follower is down while the others purge their logs, so that only a snapshot can bring it up to date.
async fn raft_snapshot(sender: Server, receiver: Server) {
    const SNAPSHOT_COUNT: usize = 50;
    let shape = ClusterConfig::of(3)
        .flag(format!("--snapshot-count={SNAPSHOT_COUNT}"))
        .flag("--snapshot-catchup-entries=10");
    let mut cluster = Cluster::prepare(&sender, shape);
    cluster.members[2].run_as(&receiver);
    cluster.members.iter_mut().for_each(Member::start);
    cluster.all_ready().await;
    make_leader(&cluster, 0).await;
    v2::write(&cluster.members[0], "PUT keys/dir/early?value=1").await;
    cluster.members[2].kill();
    v2::write(&cluster.members[0], "PUT keys/dir/late?value=2").await;
    let oldest = fill(&cluster.client(), &cluster.members[0].client_url()).await;

    // A purge waits for a commit of the database, and no member reports it. A follower that is back sooner gets the log.
    eventually_within(WAIT_TIMEOUT, "the follower has installed a snapshot", async || {
        cluster.members[2].start();
        cluster.members[2].ready().await;
        if has_installed_a_snapshot(&cluster.members[2]).await {
            return Some(());
        }
        cluster.members[2].kill();
        for _ in 0..2 * SNAPSHOT_COUNT {
            cluster.members[0].client().put(put("filler", "1")).await.unwrap();
        }
        None
    })
    .await;
    // The installed database must also open at the next start. Only a leader answers from its own leases.
    restart_as(&mut cluster.members[2], &receiver).await;
    let (original, copy) = (&cluster.members[0], &cluster.members[2]);
    let expected = contents(original, oldest).await;
    make_leader(&cluster, 2).await;
    expected.assert_same(&contents(copy, oldest).await);
    assert_eq!(v2_keys(original).await, v2_keys(copy).await);
    hashes_agree(&cluster.clients()).await;
}

/// Each version uses its own `quoratectl`.
async fn snapshot_file(saver: Server, restorer: Server) {
    let source = Cluster::start(&saver, ClusterConfig::of(1)).await;
    let original = &source.members[0];
    let oldest = fill(&original.client(), &original.client_url()).await;
    let file = source.directory().join("snapshot.db");
    let mut save = quoratectl(&saver);
    output(save.args(["--endpoints", &original.client_url(), "snapshot", "save"]).arg(&file));

    let mut target = Cluster::prepare(&restorer, ClusterConfig::of(1));
    let copy = &mut target.members[0];
    restore_into(copy, quoratectl(&restorer).args(["snapshot", "restore"]).arg(&file)).await;
    contents(original, oldest).await.assert_same(&contents(copy, oldest).await);
    copy.client().put(put("next", "1")).await.unwrap();
}

async fn stop(member: &mut Member) {
    member.terminate();
    let status = member.exits_within(WAIT_TIMEOUT).await;
    assert!(status.success(), "{} exited with {status}", member.name());
}

async fn restart_as(member: &mut Member, server: &Server) {
    stop(member).await;
    member.run_as(server);
    member.start();
    member.ready().await;
}

/// Rolls a member back to a release that cannot read its data, as docs/guide/upgrade.md describes.
async fn rejoin_as(cluster: &mut Cluster, index: usize, server: &Server) {
    let seed = cluster.members[(index + 1) % cluster.members.len()].peer_url();
    let member = &mut cluster.members[index];
    stop(member).await;
    output(Command::new(&server.path).args(["archive", "--data-dir"]).arg(member.data_dir()));
    member.flags_mut().state = "existing";
    member.flags_mut().extra.push(format!("--join-seeds={seed}"));
    member.run_as(server);
    member.start();
    member.ready_within(WAIT_TIMEOUT).await;
    let client = member.client();
    eventually_within(WAIT_TIMEOUT, "the member votes again", async || {
        let status = client.status(pb::Empty {}).await.ok()?;
        (!status.is_learner).then_some(())
    })
    .await;
}

async fn make_leader(cluster: &Cluster, index: usize) {
    let target_id = id_of(&cluster.members[index].client()).await;
    eventually("the leadership is transferred", async || {
        let leader = cluster.leader().await;
        if leader != index {
            // The next poll repeats a transfer that has failed.
            let request = pb::MoveLeaderRequest { target_id };
            let _ = cluster.members[leader].client().move_leader(request).await;
        }
        (leader == index).then_some(())
    })
    .await;
}

async fn watch_load(
    client: &Client,
    start_revision: i64,
) -> Duplex<pb::WatchRequest, pb::WatchResponse> {
    let create = pb::WatchCreateRequest {
        key: "load/".into(),
        range_end: "load0".into(),
        start_revision,
        ..Default::default()
    };
    let mut watch = client.watch().await.unwrap();
    watch.send(pb::WatchRequest { ask: Some(pb::WatchAsk::Create(create)) }).await;
    assert!(watch.expect().await.created);
    watch
}

async fn renew(client: &Client, lease: i64) {
    let response = eventually("a keep-alive is answered", async || {
        let mut stream = client.keep_alive().await.ok()?;
        stream.send(pb::LeaseIdRequest { id: lease }).await;
        stream.next().await.ok()?
    })
    .await;
    assert_eq!(response.ttl, LEASE_TTL_S, "the lease is lost");
}

async fn read_leased_key(client: &Client) -> pb::RangeResponse {
    let request = pb::RangeRequest { key: LEASED_KEY.into(), ..Default::default() };
    eventually("a read is answered", async || client.range(request.clone()).await.ok()).await
}

async fn has_installed_a_snapshot(member: &Member) -> bool {
    let is_count = |line: &str| {
        line.starts_with("etcd_network_snapshot_receive_success{")
            && line.rsplit(' ').next().unwrap().parse::<f64>().unwrap() > 0.0
    };
    let page = fetch(WebRequest::get(&member.client_address(), "/metrics")).await;
    page.is_ok_and(|page| page.body.lines().any(is_count))
}

async fn contents(member: &Member, oldest: i64) -> Contents {
    Contents::of(&member.client(), &member.client_url(), oldest).await
}

async fn v2_keys(member: &Member) -> Vec<String> {
    v2::keys(member, "/dir", v2::ALL_FIELDS).await
}
