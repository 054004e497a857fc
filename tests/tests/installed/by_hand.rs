//! The guide's commands for members that no tool manages.

use quorate_tests::{Recipes, Suite, cases, eventually, eventually_within};
use serde_json::Value;

use crate::installed::guides::{GREETING, HOSTS, REJOIN_TIMEOUT, assert_has, voters};
use crate::installed::lab::{Lab, missing_hosts, missing_workstation};

const STOP: &str = "sudo systemctl stop quorate";
const START: &str = "sudo systemctl start --no-block quorate";

pub fn add(suite: &mut Suite) {
    cases!(suite.case(missing_hosts()), guide_for_one_host_runs_as_printed);
    cases!(suite.case(missing_workstation()), guide_for_securing_by_hand_runs_as_printed);
}

async fn guide_for_one_host_runs_as_printed() {
    let (mut guide, lab) = (Recipes::of("one host"), Lab::start(&HOSTS[..2]).await);
    let on_host = |script: &str| lab.run_on(HOSTS[0], script);
    lab.run(&guide.take("Build a release"));
    lab.run("scp target/release-archive/*.deb 10.0.0.1:");
    assert_has(
        &on_host(&guide.take("Install the package").replace("health", "health 2>&1")),
        &["is healthy"],
    );
    on_host("quoratectl put app/greeting hello");
    assert_has(&on_host(&guide.take("Manage the service")), &["active (running)"]);
    on_host(&guide.take("upgrade.md"));
    assert_eq!(on_host("quoratectl get app/greeting"), GREETING);

    let archive = concat!("quorate-", env!("CARGO_PKG_VERSION"), "-linux-*.tar.gz");
    lab.run(&format!(r#"scp "$(dirname "$QUORATE_TEST_PACKAGE")"/{archive} 10.0.0.2:"#));
    lab.run_on(HOSTS[1], &guide.take("Install the archive"));
    assert_has(
        &lab.run_on(HOSTS[1], "quoratectl status || true"),
        &["1 of 1 members reachable", "has no backup"],
    );
}

async fn guide_for_securing_by_hand_runs_as_printed() {
    let (mut guide, lab) = (Recipes::of("secured by hand"), Lab::start(&[]).await);
    lab.run("cargo install --locked --path agent; cargo install --locked --path ctl");
    lab.run("ip address add 10.0.0.1 dev lo");
    lab.spawn(&guide.take("Start with TLS"), "member.log");
    lab.until("grep 'ready to serve client requests' member.log").await;
    lab.run(&guide.take("Enable authentication"));
    let put = r#"eval "$(quoratectl tls client x)"; quoratectl --endpoints https://10.0.0.1:2379 put a b"#;
    assert_has(&lab.try_run(put).unwrap_err(), &["permission denied"]);
    let reset: Value = serde_json::from_str(&lab.run(&guide.take("Reset a lost"))).unwrap();
    assert_eq!(lab.run(&format!("{put} --user root --password {}", reset["password"])), "OK\n");
}

/// Restores a running cluster of [`HOSTS`], replaces a member, and recovers twice from quorum loss.
pub async fn repair(lab: &Lab, guide: &mut Recipes) {
    restore(lab, guide).await;

    lab.run_on(HOSTS[2], STOP);
    assert_has(&lab.run_on(HOSTS[0], &guide.take("Remove a member")), &["removed"]);
    assert_has(&lab.run_on(HOSTS[2], &guide.take("Reuse the directory")), &["member.old-"]);
    run_on_last_two(lab, START);
    await_all_voters(lab).await;

    run_on_last_two(lab, STOP);
    let compare = guide.take("Compare the survivors");
    let token = eventually("the survivor offers a recovery", async || {
        let plan: Value = serde_json::from_str(&lab.run_on(HOSTS[0], &compare)).unwrap();
        plan["confirmation"].as_str().map(str::to_owned)
    });
    let confirm = guide.take("Recover a running").replace("TOKEN", &token.await);
    assert_has(&lab.run_on(HOSTS[0], &confirm), &["recovered_from"]);
    lab.until(r#"ssh root@10.0.0.1 quorate admin status | grep '"is_ready":true'"#).await;
    run_on_last_two(lab, START);
    await_all_voters(lab).await;

    run_on_last_two(lab, STOP);
    assert_has(&lab.run_on(HOSTS[0], &guide.take("Recover a stopped")), &["now the only member"]);
    assert_eq!(lab.run_as_root("quoratectl get app/greeting"), GREETING);
    keep_recovered_cluster(lab, guide).await;
}

/// The lost hosts return while the recovered one is down, so that both clusters have a write.
async fn keep_recovered_cluster(lab: &Lab, guide: &mut Recipes) {
    lab.run_as_root("quoratectl put app/new x");
    lab.run_on(HOSTS[0], STOP);
    run_on_last_two(lab, START);
    lab.until("source tls/root.env; quoratectl put app/old x").await;
    lab.run_on(HOSTS[0], START);
    let conflict = |host| format!("ssh root@{host} quorate admin status | grep diverged");
    lab.until(&conflict(HOSTS[1])).await;
    let status: Value = serde_json::from_str(&lab.until(&conflict(HOSTS[0])).await).unwrap();
    let script = guide
        .take("If the lost members")
        .replace("CLUSTER", status["cluster_id"].as_str().unwrap());
    let (list, choose) = script.split_once('\n').unwrap();
    assert_has(&lab.run_on(HOSTS[1], list), &["app/old"]);
    assert_has(&lab.run_on(HOSTS[0], choose), &["discarded_writes"]);
    await_all_voters(lab).await;
    assert_eq!(lab.run_as_root("quoratectl get app/new app/p --keys-only").trim(), "app/new");
}

async fn restore(lab: &Lab, guide: &mut Recipes) {
    lab.run_as_root(&guide.take("Take a backup"));
    lab.run_as_root("quoratectl put app/greeting wrong");
    for host in HOSTS {
        lab.run(&format!("scp backup.db {host}:; ssh {host} {STOP}"));
    }
    let script = guide.take("Restore by hand");
    for host in HOSTS {
        // The member's name and its peer URL.
        lab.run_on(host, &script.replacen(HOSTS[0], host, 2));
    }
    await_all_voters(lab).await;
}

fn run_on_last_two(lab: &Lab, script: &str) {
    for host in &HOSTS[1..] {
        lab.run_on(host, script);
    }
}

async fn await_all_voters(lab: &Lab) {
    let has_all = async || {
        lab.try_run("source tls/root.env; quoratectl status").ok()?;
        voters(lab).filter(|voters| voters.len() == HOSTS.len())
    };
    eventually_within(REJOIN_TIMEOUT, "all hosts vote in one cluster", has_all).await;
    assert_eq!(lab.run_as_root("quoratectl get app/greeting"), GREETING);
}
