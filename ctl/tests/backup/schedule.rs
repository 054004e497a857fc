//! Scheduled backups with `backup run`.

use std::fs;

use quorate_tests::{Cluster, Server, Shape};

use crate::site::{Process, Site, until};

async fn stored_by_any(runners: &[Process], revision: i64) {
    let text = format!("(revision {revision},");
    let fits = |line: &str| line.starts_with("stored") && line.contains(&text);
    until(&text, || runners.iter().any(|runner| runner.log().lines().any(fits))).await;
}

pub async fn two_runners(server: Server) {
    let site = Site::start(&server).await;
    let first = site.back_up("full");
    let runners = ["a", "b"].map(|spool| site.runner(0, spool, "--full-every 700ms --keep 2"));
    for round in 0..10 {
        stored_by_any(&runners, site.put(&format!("k{} {round}", round % 3))).await;
    }
    until("the first backup expires", || !site.list().contains(&first)).await;
    let is_last_full = |it: &serde_json::Value| it["kind"] == "full" && it["revision"] == 11;
    until("another full backup is due", || site.list().iter().any(is_last_full)).await;
    until("a round is done", || site.path("a/waiting/head.json").exists()).await;
    site.refuses("backup run --to STORE --spool-dir a", "another backup run process");
    drop(runners);
    assert!(site.list().iter().all(|backup| backup["line"] == 1));
    site.assert_restorable().await;
}

pub async fn only_full(server: Server) {
    let site = Site::start(&server).await;
    let runner = site.runner(0, "spool", "--full-every 200ms");
    for words in ["a 1", "a 2", "a 3"] {
        runner.has("stored full", site.put(words)).await;
    }
    assert!(!runner.log().contains("incremental"));
}

pub async fn only_leader(server: Server) {
    let site = Site::of(Cluster::start_steady(&server, Shape::of(2)).await);
    site.back_up("full");
    let leader = site.cluster.leader().await;
    let other = site.runner(1 - leader, "b", "--only-leader");
    let first = site.runner(leader, "a", "--only-leader");
    other.says(&["idle"]).await;
    first.has("stored incremental", site.put("a 1")).await;
    assert!(!other.log().contains("stored"));

    let (members, name) = (site.run("member list"), site.cluster.members[1 - leader].name());
    let line = members.lines().find(|line| line.contains(name)).unwrap();
    let handover = format!("move-leader {}", line.split(',').next().unwrap());
    assert!(site.command(leader, &handover).output().unwrap().status.success());
    first.says(&["idle"]).await;
    other.has("stored incremental", site.put("a 2")).await;
    site.assert_restorable().await;
}

pub async fn full_spool(server: Server) {
    let site = Site::start(&server).await;
    let runner = site.runner(0, "spool", "--spool-max-bytes 500 --metrics-file backup.prom");
    let metrics = || fs::read_to_string(site.path("backup.prom")).unwrap_or_default();
    runner.has("stored full", 1).await;
    fs::rename(&site.store, site.path("away")).unwrap();
    until("the outage is reported", || metrics().contains("quorate_backup_store_up 0")).await;
    runner.has("spooled incremental", site.put("a 1")).await;
    site.put(&format!("b {}", "x".repeat(500)));
    runner.says(&["the spool is full"]).await;
    let revision = site.put("c 1");
    site.run(&format!("compaction {revision}"));

    fs::rename(site.path("away"), &site.store).unwrap();
    runner.has("stored incremental", 2).await;
    runner.has("stored full", revision).await;
    until("the spool is empty", || metrics().contains("quorate_backup_spool_bytes 0")).await;
    site.assert_restorable().await;
}

pub async fn refusing_store(server: Server) {
    let mut site = Site::start(&server).await;
    site.back_up("full");
    let newest = site.json("backup create --to STORE");
    // Make the upload of the spooled backup fail by creating directories with the names of its files.
    let waiting = site.path("spool/waiting").display().to_string();
    let store = std::mem::replace(&mut site.store, waiting);
    site.back_up("full");
    for file in site.files() {
        fs::create_dir(file.to_str().unwrap().replace(&site.store, &store)).unwrap();
    }
    site.store = store;
    let runner = site.runner(0, "spool", "--keep 1");
    runner.says(&["backups wait in the spool"]).await;
    runner.says(&["removed old backups"]).await;
    assert_eq!(site.list(), [newest]);
}
