//! Scheduled backups with `backup run`.

use std::fs;

use quorate_tests::{Cluster, ClusterConfig, Server};

use crate::backup::fixture::{Fixture, Runner, until};

async fn stored_by_any(runners: &[Runner], revision: i64) {
    let text = format!("(revision {revision},");
    let fits = |line: &str| line.starts_with("stored") && line.contains(&text);
    until(&text, || runners.iter().any(|runner| runner.log().lines().any(fits))).await;
}

pub async fn two_runners_do_no_harm(server: Server) {
    let fixture = Fixture::start(&server).await;
    let first = fixture.back_up("full");
    let runners = ["a", "b"].map(|spool| fixture.runner(0, spool, "--full-every 700ms --keep 2"));
    for round in 0..10 {
        stored_by_any(&runners, fixture.put(&format!("k{} {round}", round % 3))).await;
    }
    until("the first backup expires", || !fixture.list().contains(&first)).await;
    let is_last_full = |it: &serde_json::Value| it["kind"] == "full" && it["revision"] == 11;
    until("another full backup is due", || fixture.list().iter().any(is_last_full)).await;
    until("a round is done", || fixture.path("a/waiting/head.json").exists()).await;
    fixture.refuses("backup run --to STORE --spool-dir a", "another backup run process");
    drop(runners);
    assert!(fixture.list().iter().all(|backup| backup["line"] == 1));
    fixture.assert_restorable().await;
}

pub async fn equal_periods_give_only_full_backups(server: Server) {
    let fixture = Fixture::start(&server).await;
    let runner = fixture.runner(0, "spool", "--full-every 200ms");
    for words in ["a 1", "a 2", "a 3"] {
        runner.has("stored full", fixture.put(words)).await;
    }
    assert!(!runner.log().contains("incremental"));
}

pub async fn backups_follow_the_leader(server: Server) {
    let fixture = Fixture::of(Cluster::start_steady(&server, ClusterConfig::of(2)).await);
    fixture.back_up("full");
    let leader = fixture.cluster.leader().await;
    let other = fixture.runner(1 - leader, "b", "--only-leader");
    let first = fixture.runner(leader, "a", "--only-leader");
    other.wait_for_log(&["idle"]).await;
    first.has("stored incremental", fixture.put("a 1")).await;
    assert!(!other.log().contains("stored"));

    let (members, name) = (fixture.run("member list"), fixture.cluster.members[1 - leader].name());
    let line = members.lines().find(|line| line.contains(name)).unwrap();
    let handover = format!("move-leader {}", line.split(',').next().unwrap());
    assert!(fixture.command(leader, &handover).output().unwrap().status.success());
    first.wait_for_log(&["idle"]).await;
    other.has("stored incremental", fixture.put("a 2")).await;
    fixture.assert_restorable().await;
}

pub async fn a_directory_that_is_not_shared_gets_its_own_backups(server: Server) {
    let mut fixture = Fixture::of(Cluster::start_steady(&server, ClusterConfig::of(2)).await);
    let leader = fixture.cluster.leader().await;
    let _first = fixture.runner(leader, "a", "--only-leader");
    fixture.store = fixture.path("another host").display().to_string();
    let other = fixture.runner(1 - leader, "b", "--only-leader");
    for words in ["a 1", "a 2"] {
        other.has("stored", fixture.put(words)).await;
    }
    fixture.assert_restorable().await;
    let late = fixture.json("backup export late.db --from STORE --time 2100-01-01T00:00:00Z");
    assert!(late["warnings"][0].as_str().unwrap().contains("older"), "{late}");
}

/// No password is given to the runner, and a killed member leaves no runner that holds the spool.
pub async fn a_member_takes_its_own_backups(server: Server) {
    let mut fixture = Fixture::of(Cluster::prepare(&server, ClusterConfig::of(1)));
    let (socket, spool) = (fixture.path("admin"), fixture.path("spool"));
    fixture.cluster.members[0].flags_mut().extra.extend([
        format!("--admin-socket={}", socket.display()),
        format!("--backup-to={}", fixture.store),
        format!("--backup-flags=--spool-dir={} --incremental-every=200ms", spool.display()),
        "--bcrypt-cost=4".to_owned(),
    ]);
    fixture.cluster.members[0].start();
    fixture.cluster.all_ready().await;
    for line in ["user add root:one", "user grant-role root root", "auth enable"] {
        fixture.run(line);
    }
    fixture.variables.push(("ETCDCTL_USER", "root:one".to_owned()));
    let shows = |fixture: &Fixture, text: &str| {
        let status = fixture.command(0, "status").output().unwrap().stdout;
        String::from_utf8_lossy(&status).contains(text)
    };
    for words in ["a 1", "a 2"] {
        let revision = format!("at revision {}\nNothing to do", fixture.put(words));
        until("the write is backed up", || shows(&fixture, &revision)).await;
        fixture.cluster.members[0].kill();
        fixture.cluster.members[0].start();
        until("the member serves", || shows(&fixture, "leader: m1")).await;
    }
    fixture.assert_restorable().await;
}

pub async fn a_full_spool_loses_nothing(server: Server) {
    let fixture = Fixture::start(&server).await;
    let runner = fixture.runner(
        0,
        "spool",
        "--spool-max-bytes 500 --metrics-file backup.prom --compression none",
    );
    let metrics = || fs::read_to_string(fixture.path("backup.prom")).unwrap_or_default();
    runner.has("stored full", 1).await;
    fs::rename(&fixture.store, fixture.path("away")).unwrap();
    until("the outage is reported", || metrics().contains("quorate_backup_store_up 0")).await;
    runner.has("spooled incremental", fixture.put("a 1")).await;
    fixture.put(&format!("b {}", "x".repeat(500)));
    runner.wait_for_log(&["the spool is full"]).await;
    let revision = fixture.put("c 1");
    fixture.run(&format!("compaction {revision}"));

    fs::rename(fixture.path("away"), &fixture.store).unwrap();
    runner.has("stored incremental", 2).await;
    runner.has("stored full", revision).await;
    until("the spool is empty", || metrics().contains("quorate_backup_spool_bytes 0")).await;
    fixture.assert_restorable().await;
}

pub async fn retention_runs_when_the_store_takes_nothing(server: Server) {
    let mut fixture = Fixture::start(&server).await;
    fixture.back_up("full");
    let newest = fixture.json("backup create --to STORE");
    // Make the upload of the spooled backup fail by creating directories with the names of its files.
    let waiting = fixture.path("spool/waiting").display().to_string();
    let store = std::mem::replace(&mut fixture.store, waiting);
    fixture.back_up("full");
    for file in fixture.files() {
        fs::create_dir(file.to_str().unwrap().replace(&fixture.store, &store)).unwrap();
    }
    fixture.store = store;
    let runner = fixture.runner(0, "spool", "--keep 1");
    runner.wait_for_log(&["backups wait in the spool"]).await;
    runner.wait_for_log(&["removed old backups"]).await;
    assert_eq!(fixture.list(), [newest]);
}
