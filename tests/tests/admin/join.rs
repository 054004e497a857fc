//! A member that joins through seeds: its status, service manager notifications and shutdown.

use std::fs;
use std::time::{Duration, Instant};

use quorate_tests::{Cluster, Member, Server, Suite, cases, eventually};

use crate::admin::ask::{cluster_of, give_socket, status, status_when};
use crate::admin::manager::MockServiceManager;

/// Shutdown must be this quick even while no cluster is reachable.
const STOP_MAX: Duration = Duration::from_secs(5);

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        waiting_member_reports_why_and_stops_promptly,
        joining_member_is_ready_once_it_serves
    );
}

/// Prepares a joining member with an admin socket and a seeds file that does not exist yet.
fn seeded(cluster: &mut Cluster, name: &str) -> usize {
    let index = cluster.joining_member(name);
    let member = &mut cluster.members[index];
    give_socket(member);
    let flag = format!("--join-seeds-file={}", seeds_file(member).display());
    member.flags_mut().extra.push(flag);
    index
}

fn seeds_file(member: &Member) -> std::path::PathBuf {
    member.data_dir().parent().unwrap().join("seeds")
}

async fn waiting_member_reports_why_and_stops_promptly(server: Server) {
    let mut cluster = cluster_of(&server, 1).await;
    let index = seeded(&mut cluster, "m2");
    let joining_member = &mut cluster.members[index];
    let manager = MockServiceManager::listen(joining_member.data_dir().parent().unwrap());
    joining_member.set_env("NOTIFY_SOCKET", manager.address());
    joining_member.start();
    let waiting =
        status_when(&server, joining_member, "the joining member reports why it waits", |status| {
            status["state"] == "joining" && status["reason"] != ""
        })
        .await;
    let reason = waiting["reason"].as_str().unwrap();
    assert!(!reason.contains('\n'), "{reason}");
    assert!(waiting["member_id"].is_null() && waiting["is_ready"] == false, "{waiting}");
    let heard = manager.heard();
    assert!(heard.iter().any(|line| line.starts_with("EXTEND_TIMEOUT_USEC=")), "{heard:?}");
    assert!(heard.contains(&format!("STATUS=joining: {reason}")), "{heard:?}");
    assert!(!heard.iter().any(|line| line == "READY=1"), "{heard:?}");
    let asked = Instant::now();
    joining_member.terminate();
    let ended = joining_member.exits_within(STOP_MAX).await;
    assert!(ended.success(), "{ended} after {:?}", asked.elapsed());
}

async fn joining_member_is_ready_once_it_serves(server: Server) {
    let mut cluster = cluster_of(&server, 1).await;
    let index = seeded(&mut cluster, "m2");
    let seed = cluster.members[0].peer_url();
    let joining_member = &mut cluster.members[index];
    let manager = MockServiceManager::listen(joining_member.data_dir().parent().unwrap());
    joining_member.set_env("NOTIFY_SOCKET", manager.address());
    joining_member.start();
    status_when(&server, joining_member, "the joining member waits", |status| {
        status["state"] == "joining"
    })
    .await;
    fs::write(seeds_file(joining_member), format!("# written late\n{seed}\n")).unwrap();
    let mut heard = Vec::new();
    eventually("the service manager is notified of readiness", async || {
        heard.extend(manager.heard());
        heard.iter().any(|line| line == "READY=1").then_some(())
    })
    .await;
    let status = status(&server, &cluster.members[index]).await;
    assert_eq!((status["state"].as_str(), status["name"].as_str()), (Some("member"), Some("m2")));
    status_when(&server, &cluster.members[0], "the joining member is a voter", |status| {
        let members = status["members"].as_array().cloned().unwrap_or_default();
        members.iter().any(|member| member["name"] == "m2" && member["is_learner"] == false)
            && status["operation"].is_null()
    })
    .await;
}
