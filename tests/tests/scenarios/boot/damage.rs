//! Corrupt raft logs and databases.

use std::fs;
use std::process::Command;

use quorate_tests::pb;

use super::refusals::refuses;
use super::{files, is_replaced, waits, with_auto, with_backup};
use crate::scenarios::kubelet::{Kubelet, Pod, SurvivingWrites, until};

const MARK: &str = "a value to find on the disk";

/// Size of a log record's header, and minimum size of a database page.
const HEAD_BYTES: usize = 40;
const PAGE_BYTES: usize = 4096;

async fn put(pod: &Pod, value: &str) -> i64 {
    let request =
        pb::PutRequest { key: "mark".into(), value: value.to_owned().into(), ..Default::default() };
    until("a put", async || pod.client().put(request.clone()).await.ok()?.header).await.revision
}

/// Starts the pods, writes [`MARK`] followed by more keys, and stops the first pod. Returns the member IDs.
async fn marked(kubelet: &Kubelet, pods: &[Pod]) -> Vec<u64> {
    let ids = kubelet.start(pods).await;
    put(&pods[0], MARK).await;
    kubelet.writes(pods).await;
    pods[0].stop().await;
    ids
}

async fn is_rebuilt(kubelet: &Kubelet, pods: &[Pod], old: u64) {
    is_replaced(kubelet, pods, &pods[0], old).await;
    assert_eq!(files::archives(&pods[0]), 1);
    hashes_agree(pods).await;
}

async fn hashes_agree(pods: &[Pod]) {
    let revision = pods[0].header().await.revision;
    let hash = async |pod: &Pod| {
        until("a hash", async || pod.client().hash_kv(pb::HashKvRequest { revision }).await.ok())
            .await
            .hash
    };
    assert_eq!(hash(&pods[0]).await, hash(&pods[1]).await);
}

/// The log ends with half a record.
pub async fn a_torn_tail_is_cut(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let ids = kubelet.start(&pods).await;
    pods[0].kill();
    let segment = files::segment(&pods[0]);
    let bytes = fs::read(&segment).unwrap();
    let (mut last, mut end) = (0, 0);
    while bytes[end..end + HEAD_BYTES] != [0; HEAD_BYTES] {
        let length = u32::from_le_bytes(bytes[end..end + 4].try_into().unwrap()) as usize;
        (last, end) = (end, end + HEAD_BYTES + length.next_multiple_of(8));
    }
    files::overwrite(&segment, end, &bytes[last..last + HEAD_BYTES / 2]);
    kubelet.start_clock();
    assert_eq!(kubelet.start(&pods).await, ids);
    kubelet.record("resumed");
    assert_eq!(files::archives(&pods[0]), 0);
}

/// The corrupt data is kept as long as there is no quorum to rebuild it from.
pub async fn a_corrupt_log_is_rebuilt(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let ids = marked(&kubelet, &pods).await;
    files::flip(&files::segment(&pods[0]), MARK);
    pods[1].kill();
    pods[2].kill();
    pods[0].start();
    waits(&pods[0], "this member's data is corrupt").await;
    assert_eq!(files::archives(&pods[0]), 0);
    pods[1..].iter().for_each(Pod::start);
    is_rebuilt(&kubelet, &pods, ids[0]).await;
}

pub async fn a_corrupt_database_is_rebuilt_with_seeds_alone(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    pods[0].configure(|spec| {
        spec.command = vec!["quorate".into(), "--join-seeds=http://m1:2380".into()]
    });
    let ids = marked(&kubelet, &pods).await;
    files::flip(&files::checkpointed(&pods[0]), "SQLite format");
    pods[0].start();
    is_rebuilt(&kubelet, &pods, ids[0]).await;
}

pub async fn corrupt_single_member_refuses_to_start(kubelet: Kubelet) {
    let pods = kubelet.initial_members(1);
    let ids = marked(&kubelet, &pods).await;
    let whole = pods[0].volume().snapshot();
    files::flip(&files::segment(&pods[0]), MARK);
    refuses(&pods[0], 65, "restore a backup").await;
    pods[0].set_volume(whole);
    assert_eq!(kubelet.start(&pods).await, ids);
}

pub async fn the_only_member_restores_its_backup(kubelet: Kubelet) {
    let pods = kubelet.cluster(1).await;
    kubelet.expect_new_cluster(SurvivingWrites::UpTo(with_backup(&pods).await));
    with_auto(&pods);
    marked(&kubelet, &pods).await;
    files::flip(&files::segment(&pods[0]), MARK);
    kubelet.start(&pods).await;
    assert_eq!(files::archives(&pods[0]), 1);
}

pub async fn a_changed_value_is_found_by_its_checksum(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    let ids = marked(&kubelet, &pods).await;
    files::flip(&files::history(&pods[0]), MARK);
    pods[0].start();
    is_rebuilt(&kubelet, &pods, ids[0]).await;
}

/// A historical read hits the damaged block.
pub async fn pages_that_break_under_a_member_are_rebuilt(kubelet: Kubelet) {
    let pods = kubelet.cluster(3).await;
    let revision = put(&pods[0], &MARK.repeat(PAGE_BYTES)).await;
    let ids = marked(&kubelet, &pods).await;
    let history = files::history(&pods[0]);
    kubelet.start(&pods).await;
    files::overwrite(&history, 0, &vec![0xff; fs::read(&history).unwrap().len()]);
    let old = pb::RangeRequest { key: "mark".into(), revision, ..Default::default() };
    pods[0].client().range(old).await.expect_err("its block is gone");
    is_rebuilt(&kubelet, &pods, ids[0]).await;
}

pub async fn an_old_database_is_caught_up_from_the_log(kubelet: Kubelet) {
    let pods = kubelet.initial_members(3);
    marked(&kubelet, &pods).await;
    let old = pods[0].volume().snapshot();
    let ids = marked(&kubelet, &pods).await;
    let [from, to] = [old, pods[0].volume()].map(|volume| volume.path().join("member/snap"));
    fs::remove_dir_all(&to).unwrap();
    assert!(Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
    assert_eq!(kubelet.start(&pods).await, ids);
    hashes_agree(&pods).await;
}
