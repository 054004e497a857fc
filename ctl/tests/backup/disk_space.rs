//! Backups on a disk that fills.

use std::fs;

use base64::prelude::{BASE64_STANDARD, Engine};
use quorate_tests::{Cluster, ClusterConfig, Server, Tmpfs};
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::fixture::{Fixture, restore_command, until};

/// A quarter of the 8 MiB of [`with_small_disk`].
const RESERVE_BYTES: u64 = 2 << 20;
const SHORTENED: &str = "member m1 have a shortened retention for lack of disk space";
const STOPPED: &str = "member m1 have stopped for lack of disk space";

/// A cluster whose backup store is on the disk `small`.
async fn with_small_disk(server: &Server, members: usize) -> (Fixture, Tmpfs) {
    let mut fixture = Fixture::of(Cluster::start_steady(server, ClusterConfig::of(members)).await);
    let disk = Tmpfs::mount(&fixture.path("small"), "size=8m").unwrap();
    fixture.store = fixture.path("small/store").display().to_string();
    (fixture, disk)
}

fn free_bytes(fixture: &Fixture) -> u64 {
    ::backup::bytes_free(&fixture.path("small")).unwrap()
}

/// Overwrites a key with 256 KiB that do not compress, and returns the revision.
fn overwrite(fixture: &Fixture, round: u32) -> i64 {
    let noise = (0..8192).flat_map(|block| Sha256::digest(format!("{round} {block}")));
    let response =
        fixture.feed("put state -w json", &BASE64_STANDARD.encode(Vec::from_iter(noise)));
    let response: Value = serde_json::from_str(&response).unwrap();
    response["header"]["revision"].as_i64().unwrap()
}

async fn status_says(fixture: &Fixture, text: &str) {
    until(text, || {
        let output = fixture.command(0, "status").output().unwrap();
        String::from_utf8_lossy(&output.stdout).contains(text)
    })
    .await;
}

/// Regression: the incremental backups of one key filled the disk within a single chain.
pub async fn disk_space_outlasts_steady_writes(server: Server) {
    let (fixture, _disk) = with_small_disk(&server, 1).await;
    let runner = fixture.runner(0, "small/spool", "");
    for round in 0..36 {
        let revision = overwrite(&fixture, round);
        runner.has("stored", revision).await;
        fixture.run(&format!("compaction --physical {revision}"));
        until("the reserve is free", || free_bytes(&fixture) >= RESERVE_BYTES).await;
    }
    status_says(&fixture, SHORTENED).await;
    drop(runner);
    fixture.assert_restorable().await;
}

pub async fn disk_space_is_freed_for_other_files(server: Server) {
    let (fixture, disk) = with_small_disk(&server, 1).await;
    overwrite(&fixture, 0);
    fixture.back_up("full");
    let newest = [fixture.json("backup create --to STORE"), fixture.back_up("incremental")];
    let runner = fixture.runner(0, "small/spool", "--keep 2");
    until("a round is done", || fixture.path("small/spool/waiting/head.json").exists()).await;
    let ballast = disk.fill();
    until("the old chain is deleted", || fixture.list() == newest).await;
    fixture.assert_restorable().await;

    let revision = fixture.put("a 1");
    status_says(&fixture, STOPPED).await;
    assert_eq!(fixture.list(), newest);

    fs::remove_file(ballast).unwrap();
    runner.has("stored incremental", revision).await;
    status_says(&fixture, "Nothing to do").await;
    fixture.assert_restorable().await;
}

pub async fn disk_space_limits_the_spool(server: Server) {
    let (mut fixture, _disk) = with_small_disk(&server, 1).await;
    fixture.store = fixture.path("remote").display().to_string();
    let runner = fixture.runner(0, "small/spool", "");
    until("a round is done", || fixture.path("small/spool/waiting/head.json").exists()).await;
    fs::rename(&fixture.store, fixture.path("away")).unwrap();
    runner.has("spooled", overwrite(&fixture, 0)).await;
    fs::write(fixture.path("small/other"), vec![1; 6 << 20]).unwrap();
    let revision = overwrite(&fixture, 1);
    status_says(&fixture, STOPPED).await;
    assert_eq!(runner.log().matches("spooled incremental").count(), 1);

    fs::rename(fixture.path("away"), &fixture.store).unwrap();
    runner.has("stored incremental", revision).await;
    status_says(&fixture, "Nothing to do").await;
    fixture.assert_restorable().await;
}

/// As a cron job would run, each time through any member.
pub async fn disk_space_limits_single_backups(server: Server) {
    let (fixture, _disk) = with_small_disk(&server, 2).await;
    overwrite(&fixture, 0);
    fixture.back_up("full");
    fixture.run("backup create --to STORE");
    fs::write(fixture.path("small/other"), vec![1; 6 << 20]).unwrap();
    fixture.refuses("backup create --to STORE", "--min-free-bytes");
    fixture.run("backup create --to STORE --keep 3 --min-free-bytes 0");
    assert_eq!(fixture.list().len(), 3);

    let newest = fixture.json("backup create --to STORE --keep 3");
    status_says(&fixture, SHORTENED).await;
    // The temporary file of these writes alone would fill the disk.
    for round in 1..8 {
        overwrite(&fixture, round);
    }
    fixture.refuses("backup create --to STORE --keep 3 --incremental", "must keep 524 kB");
    status_says(&fixture, STOPPED).await;
    assert_eq!(fixture.list(), [newest]);

    fs::remove_file(fixture.path("small/other")).unwrap();
    let mut elsewhere = fixture.command(1, "backup create --to STORE --keep 3 --incremental");
    assert!(elsewhere.output().unwrap().status.success());
    status_says(&fixture, "Nothing to do").await;
    fixture.assert_restorable().await;
}

/// Fills the store's disk and runs a backup. Whether or not that backup fits, it frees all the space that it may.
fn backups_left_on_full_disk(fixture: &Fixture) -> Vec<Value> {
    fs::write(fixture.path("small/other"), vec![1; 6 << 20]).unwrap();
    fixture.command(0, "backup create --to STORE --keep 3").output().unwrap();
    fixture.list()
}

fn full(fixture: &Fixture) -> Value {
    fixture.json("backup create --to STORE")
}

/// A new cluster serves a moment before its leader has assigned the identity.
async fn wait_for_identity(fixture: &Fixture) {
    until("backups record the cluster's identity", || {
        fixture.run("backup create --to scratch");
        let listed = fixture.json("backup list --from scratch");
        listed.as_array().unwrap().last().unwrap()["lineage"]["identity"].is_string()
    })
    .await;
}

fn lose_data(fixture: &mut Fixture) {
    let member = &mut fixture.cluster.members[0];
    member.kill();
    fs::remove_dir_all(member.data_dir()).unwrap();
}

async fn start_again(fixture: &mut Fixture) {
    fixture.cluster.members[0].start();
    fixture.cluster.members[0].ready().await;
    wait_for_identity(fixture).await;
}

pub async fn disk_space_costs_no_timeline_its_last_chain(server: Server) {
    let (mut fixture, _disk) = with_small_disk(&server, 1).await;
    let mut stranger = Fixture::start(&server).await;
    stranger.store.clone_from(&fixture.store);
    let mut kept = vec![full(&stranger), full(&stranger)];
    wait_for_identity(&fixture).await;
    overwrite(&fixture, 0);
    full(&fixture);
    kept.push(full(&fixture));

    lose_data(&mut fixture);
    let selection = format!("--cluster-id {}", kept[2]["cluster_id"].as_str().unwrap());
    let restore = restore_command(&mut fixture.cluster.members[0], &selection);
    fixture.run(&restore);
    start_again(&mut fixture).await;
    full(&fixture);
    let before = fixture.list();
    fixture.refuses(
        "backup create --to STORE --incremental --keep 3 --min-free-bytes 8300000",
        "must keep 8.3 MB",
    );
    assert_eq!(fixture.list(), before, "a second restore may need the earlier timeline");

    let left = backups_left_on_full_disk(&fixture);
    assert_eq!(left[..3], kept);
    assert_eq!(left.len(), 4);
}

/// A member that restarts empty has the cluster ID of the lost data, but another identity.
pub async fn disk_space_costs_lost_data_no_chain(server: Server) {
    let (mut fixture, _disk) = with_small_disk(&server, 1).await;
    wait_for_identity(&fixture).await;
    overwrite(&fixture, 0);
    let kept = [full(&fixture), full(&fixture)];

    lose_data(&mut fixture);
    start_again(&mut fixture).await;
    assert_eq!(full(&fixture)["cluster_id"], kept[0]["cluster_id"]);

    let left = backups_left_on_full_disk(&fixture);
    assert_eq!(left[..2], kept);
    assert_eq!(left.len(), 3);
}
