//! Runs `quorate recover`, and helpers shared by all cases.

use std::fs;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use quorate_tests::{Client, Cluster, Member, Process, Server, eventually_within, pb};

/// Long enough for an election and a snapshot on a busy machine.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// The command for a member's data directory, without a terminal to prompt on.
pub fn command(server: &Server, member: &Member, flags: &[&str]) -> Command {
    let mut command = Process::command(&server.path);
    command.arg("recover").arg(format!("--data-dir={}", member.data_dir().display())).args(flags);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Runs the command. Returns whether it succeeded, and its output.
pub fn recover(server: &Server, member: &Member, flags: &[&str]) -> (bool, String) {
    let output = command(server, member, flags).output().unwrap();
    (output.status.success(), said(&output))
}

pub fn said(output: &Output) -> String {
    let (out, error) = (&output.stdout, &output.stderr);
    String::from_utf8_lossy(out).into_owned() + &String::from_utf8_lossy(error)
}

pub fn put(key: &str, value: &str) -> pb::PutRequest {
    let (key, value) = (key.to_owned().into(), value.to_owned().into());
    pb::PutRequest { key, value, ..Default::default() }
}

/// The values below `k/`, in order of key.
pub async fn values(client: &Client) -> Vec<String> {
    let (key, range_end) = ("k/".into(), "k0".into());
    let all = pb::RangeRequest { key, range_end, ..Default::default() };
    let found = client.range(all).await.unwrap().kvs;
    found.iter().map(|kv| String::from_utf8(kv.value.to_vec()).unwrap()).collect()
}

/// Waits until a write through this member succeeds.
pub async fn writes(member: &Member, key: &str) {
    let client = member.client().with_timeout(Duration::from_secs(5));
    let what = format!("{} accepts a write", member.name());
    eventually_within(WAIT_TIMEOUT, &what, async || client.put(put(key, "1")).await.ok()).await;
}

/// Waits until the member list consists of exactly `count` voters.
pub async fn vote(client: &Client, count: usize) {
    eventually_within(WAIT_TIMEOUT, "all members are voters", async || {
        let listed = client.member_list(pb::MemberListRequest { linearizable: true }).await.ok()?;
        let voters = listed.members.iter().filter(|it| !it.is_learner && !it.name.is_empty());
        (voters.count() == count && listed.members.len() == count).then_some(())
    })
    .await;
}

/// Gives a stopped member an admin socket in the cluster's directory, and returns that flag.
pub fn add_admin_socket(cluster: &mut Cluster, member: usize) -> String {
    let flag = format!("--admin-socket={}/admin.sock", cluster.directory().display());
    cluster.members[member].flags_mut().extra.push(flag.clone());
    flag
}

/// Keeps the cluster of `member`, once a member of the older cluster has reported writes to it.
pub async fn keep_cluster_of(server: &Server, member: &Member, socket_flag: &str) {
    let own = member.client().status(pb::Empty {}).await.unwrap().header.unwrap().cluster_id;
    let socket = socket_flag.replace("--admin-socket=", "--socket=");
    let choose = ["admin", &socket, "choose", "--keep", &format!("{own:x}")];
    eventually_within(WAIT_TIMEOUT, "the conflict is reported", async || {
        Process::command(&server.path).args(choose).output().unwrap().status.success().then_some(())
    })
    .await;
}

/// Kills a member. `is_destroyed` also deletes its data directory.
pub fn lose(cluster: &mut Cluster, member: usize, is_destroyed: bool) {
    let member = &mut cluster.members[member];
    member.kill();
    if is_destroyed {
        fs::remove_dir_all(member.data_dir()).unwrap();
    }
    member.clear_log();
}
