//! What a cluster does between `quorate admin restore` and its normal service.

use std::time::{Duration, Instant};

use quorate_tests::{Member, Process, Server, eventually_within, pb};

use crate::admin::ask::{admin, cluster_of};

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Saves a snapshot of `member`, runs `meanwhile`, and restores the snapshot.
async fn go_back(server: &Server, member: &Member, meanwhile: impl Future<Output = ()>) {
    let file = member.data_dir().with_extension("db").display().to_string();
    assert_eq!(admin(server, member, &format!("snapshot {file}")).await.code, Some(0));
    meanwhile.await;
    let plan = admin(server, member, &format!("restore {file}")).await.json;
    let token = plan["confirmation"].as_str().unwrap();
    let restored = admin(server, member, &format!("restore {file} --confirm {token}")).await;
    assert_eq!(restored.code, Some(0), "{restored:?}");
}

async fn grant(member: &Member, ttl: i64) {
    let request =
        async || member.client().lease_grant(pb::LeaseGrantRequest { ttl, id: 0 }).await.ok();
    eventually_within(WAIT_TIMEOUT, "the member grants a lease", request).await;
}

pub async fn no_member_grants_a_lease_while_an_ended_one_would_last(server: Server) {
    const TTL: Duration = Duration::from_secs(15);
    let mut cluster = cluster_of(&server, 3).await;
    let began = Instant::now();
    go_back(&server, &cluster.members[0], grant(&cluster.members[0], TTL.as_secs().cast_signed()))
        .await;
    for other in &mut cluster.members[1..] {
        other.exits_within(WAIT_TIMEOUT).await;
        other.start();
        other.ready_within(WAIT_TIMEOUT).await;
    }
    for restarted in &mut cluster.members[..2] {
        restarted.kill();
        restarted.start();
    }
    let is_late = async |member: &Member| {
        grant(member, 60).await;
        assert!(began.elapsed() >= TTL, "{} after {:?}", member.name(), began.elapsed());
    };
    futures::future::join_all(cluster.members.iter().map(is_late)).await;
}

pub async fn root_gets_the_present_password(server: Server) {
    let mut cluster = cluster_of(&server, 1).await;
    let member = &mut cluster.members[0];
    member.flags_mut().extra.push("--bcrypt-cost=4".to_owned());
    let url = member.client_url();
    let logs_in = |password: &str| {
        let mut get = Process::command(server.path.with_file_name("quoratectl"));
        get.args(["--endpoints", &url, "--user", &format!("root:{password}"), "get", "k"]);
        get.output().unwrap().status.success()
    };
    // The second start finds authentication on, and keeps the password.
    for password in ["retired", "present"] {
        member.kill();
        member.set_env("ETCD_ROOT_PASSWORD", password);
        member.start();
        eventually_within(WAIT_TIMEOUT, "root logs in", async || logs_in("retired").then_some(()))
            .await;
    }
    go_back(&server, member, async {}).await;
    assert!(!logs_in("retired"));
    eventually_within(WAIT_TIMEOUT, "root logs in", async || logs_in("present").then_some(()))
        .await;
}
