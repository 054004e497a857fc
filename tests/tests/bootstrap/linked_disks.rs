//! A self-healing member whose `member/wal` and `member/snap` link to a second disk, which is then replaced.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Member, Server, Suite, cases, eventually, pb};

use crate::bootstrap::disks::put;

/// Long enough to replace a member on a busy machine.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

const EXIT_IO: i32 = 74;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        member_rejoins_when_its_linked_log_disk_is_empty,
        dangling_links_cause_one_exit_and_a_wait_for_the_disk,
        only_member_waits_for_its_linked_log_disk
    );
}

async fn member_rejoins_when_its_linked_log_disk_is_empty(server: Server) {
    let (mut cluster, disk) = with_lost_disk(&server, 3, &["wal"]).await;
    fs::create_dir_all(disk.join("wal/lost+found")).unwrap();
    cluster.members[0].start();
    serves_the_key(&mut cluster.members[0]).await;
}

async fn dangling_links_cause_one_exit_and_a_wait_for_the_disk(server: Server) {
    let (mut cluster, disk) = with_lost_disk(&server, 3, &["wal", "snap"]).await;
    let member = &mut cluster.members[0];
    member.start();
    assert_eq!(member.exits_within(WAIT_TIMEOUT).await.code(), Some(EXIT_IO));
    member.clear_log();
    member.start();
    logs(member, "operator needed").await;
    for part in ["wal", "snap"] {
        fs::create_dir_all(disk.join(part)).unwrap();
    }
    serves_the_key(member).await;
}

async fn only_member_waits_for_its_linked_log_disk(server: Server) {
    let (mut cluster, disk) = with_lost_disk(&server, 1, &["wal"]).await;
    fs::create_dir_all(disk.join("wal")).unwrap();
    let member = &mut cluster.members[0];
    member.start();
    logs(member, "mount that disk").await;
    fs::rename(unmounted(&disk).join("wal"), disk.join("wal")).unwrap();
    serves_the_key(member).await;
}

/// Starts a cluster whose first member has `parts` on a second disk, and writes a key. Then kills that member and takes
/// the disk away. Returns where the disk was.
async fn with_lost_disk(server: &Server, size: usize, parts: &[&str]) -> (Cluster, PathBuf) {
    let shape = ClusterConfig::of(size).flag("--self-healing").flag("--agent-time-scale=0.1");
    let mut cluster = Cluster::prepare(server, shape);
    let (disk, links) = (cluster.directory().join("disk"), cluster.members[0].data_dir());
    fs::create_dir_all(links.join("member")).unwrap();
    for part in parts {
        fs::create_dir_all(disk.join(part)).unwrap();
        symlink(disk.join(part), links.join("member").join(part)).unwrap();
    }
    cluster.members.iter_mut().for_each(Member::start);
    cluster.all_ready().await;
    cluster.members[0].client().put(put("a")).await.unwrap();
    cluster.members[0].kill();
    fs::rename(&disk, unmounted(&disk)).unwrap();
    (cluster, disk)
}

fn unmounted(disk: &Path) -> PathBuf {
    disk.with_extension("unmounted")
}

async fn logs(member: &mut Member, text: &str) {
    eventually(&format!("the member logs {text:?}"), async || {
        assert!(member.exited().is_none(), "{}", member.log());
        member.log().contains(text).then_some(())
    })
    .await;
}

async fn serves_the_key(member: &mut Member) {
    member.ready_within(WAIT_TIMEOUT).await;
    let read = pb::RangeRequest { key: "a".into(), ..Default::default() };
    assert_eq!(member.client().range(read).await.unwrap().count, 1);
}
