//! Runs the commands of the README and of the guide as they are printed. `tests/guide.txt` assigns the sections.

use std::time::Duration;

use quorate_tests::{
    PrintedCommands, Recipes, Suite, cases, etcdctl, eventually, eventually_within,
};
use serde_json::Value;

use crate::installed::by_hand;
use crate::installed::lab::{Lab, missing_hosts, missing_workstation};

pub const HOSTS: [&str; 3] = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];

/// [`HOSTS`], and the host that replaces the third.
const WITH_SPARE: [&str; 4] = ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"];

pub const REJOIN_TIMEOUT: Duration = Duration::from_secs(90);

/// The output of `get` for the key that the guide writes.
pub const GREETING: &str = "app/greeting\nhello\n";

pub fn add(suite: &mut Suite) {
    let no_etcdctl = || etcdctl().is_none().then(|| "no etcdctl on this machine".to_owned());
    cases!(suite.case(missing_workstation().or_else(no_etcdctl)), guide_readme_runs_as_printed);
    cases!(suite.case(missing_workstation()), guide_getting_started_runs_as_printed);
    cases!(
        suite.case(missing_hosts()),
        guide_for_three_hosts_runs_as_printed,
        guide_for_own_tools_runs_as_printed
    );
}

async fn guide_readme_runs_as_printed() {
    let lab = Lab::start(&[]).await;
    let mut output = String::new();
    for line in PrintedCommands::of("README.md").lines() {
        match line.as_str() {
            // The first runs this test, and has run the second. The charm's suite runs the `juju` commands.
            "cargo xtask test" | "cargo xtask charm" => {}
            line if line.starts_with("juju ") => {}
            // It keeps its terminal; the reader continues in another when the member is ready.
            "cargo run --release" => {
                lab.run(&format!("{line} 2>member.log &"));
                let is_ready = "grep 'ready to serve client requests' member.log";
                eventually("the member serves", async || lab.try_run(is_ready).ok()).await;
            }
            line => output += &lab.run(line),
        }
    }
    assert_has(&output, &["OK\ngreeting\nhello\n", "IS LEADER", r#""health":"true""#]);
    lab.run("test -d default.etcd; curl --fail --silent http://127.0.0.1:2379/status/");
}

async fn guide_getting_started_runs_as_printed() {
    let lab = Lab::start(&[]).await;
    let mut guide = Recipes::of("tour");
    let steps = ["Install", "Run three", "Write and read", "Lose a member", "Stop the cluster"];
    let output = lab.run(&steps.map(|step| guide.take(step)).concat());
    // Read from the new cluster, without member a, and from a after its disk was lost.
    assert_eq!(output.matches("greeting\nhello\n").count(), 3, "{output}");
    assert_eq!(lab.run("ls -d tour/*.etcd"), "tour/a.etcd\ntour/b.etcd\ntour/c.etcd\n");
}

async fn guide_for_three_hosts_runs_as_printed() {
    let (guide, lab) = (&mut Recipes::of("three hosts"), &Lab::start(&WITH_SPARE).await);
    assert_has(&lab.run(&guide.take("Set up a cluster")), &["is healthy", "Nothing to do"]);
    assert_eq!(voters(lab).unwrap().len(), 3);
    accepts_only_tls_with_a_certificate(lab);
    lab.run_as_root(&guide.take("Give an application access"));
    assert_has(&lab.run(&guide.take("Connect a JSON client")), &[r#""value":"aGVsbG8=""#]);
    requires_a_user_with_permission(lab);
    assert_has(&lab.run(&guide.take("Scrape hosts")), &["etcd_server_has_leader 1"]);
    assert_has(&lab.run_as_root(&guide.take("Check the cluster")), &["app/", "3 of 3 members"]);
    assert_has(&lab.run_as_root(&guide.take("Try a limit")), &["REFUSED", "report-only"]);
    assert_has(&lab.run_as_root(&guide.take("Enforce or change")), &["200 (enforced)"]);
    assert_has(&lab.run_as_root(&guide.take("Remove a limit")), &["removed"]);
    assert_has(&lab.run_on(HOSTS[0], &guide.take("Inspect a member")), &[r#""state":"member""#]);

    // The hosts learn of the certificates that were issued above.
    assert_has(&lab.run("quoratectl cluster up"), &["Nothing to change"]);
    let before = fingerprint(lab);
    assert_eq!(lab.run(&guide.take("Change a setting")).matches("Nothing to change").count(), 2);
    lab.run(&guide.take("Renew the certificates"));
    assert_has(&lab.run(&guide.take("recovery.md")), &["nothing to recover"]);
    assert_has(&lab.run(&guide.take("Check the hosts")), &["DISK FREE", "leader"]);
    assert_eq!(fingerprint(lab), before);
    lab.run(&guide.take("Rotate the CAs"));
    lab.run(&format!("rm -r cluster.yaml tls\n{}", guide.take("Replace a lost")));
    lab.run(&guide.take("Restart the members"));
    every_host_has_a_backup(lab).await;
    wiped_member_rejoins(lab).await;

    let time = lab.run("date -u +%FT%T.%3NZ");
    deletion_is_traced_and_undone(lab, guide).await;
    earlier_time_is_restored(lab, guide, time.trim()).await;
    package_is_upgraded(lab, guide);
    upgrade_restarts_and_removal_stops_both_services(lab);
    dead_host_is_replaced(lab, guide);
    requires_a_user_with_permission(lab);
    assert_has(&lab.run_on(HOSTS[0], &guide.take("Disk full")), &["app/", r#"{"revision":"#]);
    lab.run_as_root(&format!("cp tls/app.* .\n{}", guide.take("Revoke a certificate")));
    let as_app = "source tls/root.env; quoratectl get app/greeting --cert app.pem --key app.key";
    assert_has(&lab.try_run(as_app).unwrap_err(), &["certificate"]);
    lab.run(&guide.take("Destroy the cluster"));
    lab.run("quoratectl snapshot status last-backup-*.db");
}

async fn deletion_is_traced_and_undone(lab: &Lab, guide: &mut Recipes) {
    lab.run_as_root("quoratectl del --prefix app/ --cert tls/app.pem --key tls/app.key");
    let search = guide.take("audit.md");
    let found = lab.until(&format!("{{ {search} }} | grep DeleteRange")).await;
    assert_has(&found, &[" app ", "10.0.0.100"]);
    lab.run(&guide.take("Undo a deletion"));
    assert_eq!(lab.run_as_root("quoratectl get app/greeting"), GREETING);
}

async fn earlier_time_is_restored(lab: &Lab, guide: &mut Recipes, time: &str) {
    lab.run_as_root("quoratectl put app/greeting wrong");
    lab.run_on(HOSTS[0], "sudo systemctl restart quorate-backup");
    let list = "ssh root@10.0.0.1 quoratectl backup list --from /var/backups/quorate -w json";
    lab.until(&format!(r#"{list} | grep '"revision":5'"#)).await;
    assert_has(&lab.run(&guide.take("Schedule backups")), &["LINE"]);
    lab.run(&guide.take("Restore to a point").replace("2026-01-31T12:00:00Z", time));
    assert_eq!(lab.run_as_root("quoratectl get app/greeting"), GREETING);
}

fn package_is_upgraded(lab: &Lab, guide: &mut Recipes) {
    let pids = || HOSTS.map(|host| lab.run_on(host, "sudo systemctl show -p MainPID quorate"));
    let before = pids();
    // dpkg ignores the added member, which gives the package another checksum.
    lab.run("cp target/release-archive/*.deb new.deb; echo x >_new; ar qS new.deb _new");
    lab.run("sed -i 's/^package:.*/package: new.deb/' cluster.yaml");
    assert_has(&lab.run(&guide.take("upgrade.md")), &["QUORATE"]);
    assert!(pids().iter().zip(&before).all(|(now, then)| now != then), "{before:?}");
}

fn dead_host_is_replaced(lab: &Lab, guide: &mut Recipes) {
    lab.run("ip link set host3 down; sed -i s/10.0.0.3/10.0.0.4/ cluster.yaml");
    lab.run(&guide.take("members.md"));
    assert_eq!(voters(lab).unwrap().len(), 3);
    let members = lab.run_as_root("quoratectl member list");
    assert!(members.contains("10.0.0.4") && !members.contains("10.0.0.3"), "{members}");
}

#[track_caller]
pub fn assert_has(output: &str, expected: &[&str]) {
    for text in expected {
        assert!(output.contains(text), "no {text:?} in {output}");
    }
}

/// The files of the workstation and of the hosts with their times, and the services' process IDs.
fn fingerprint(lab: &Lab) -> String {
    let list = r"-type f -printf '%p %T@\n'";
    let on_host =
        format!("find /etc/quorate {list}; systemctl show -p MainPID quorate quorate-backup");
    let hosts = HOSTS.map(|host| format!("ssh root@{host} \"{on_host}\"\n")).concat();
    lab.run(&format!("find cluster.yaml tls {list}\n{hosts}"))
}

async fn guide_for_own_tools_runs_as_printed() {
    let (mut guide, lab) = (Recipes::of("own tools"), Lab::start(&HOSTS).await);
    lab.run(
        "cargo install --locked --path ctl; cargo xtask release; cp target/release-archive/*.deb .",
    );
    lab.run(&guide.take("Set up hosts"));
    accepts_only_tls_with_a_certificate(&lab);
    lab.run_as_root(&guide.take("Give an application access"));
    requires_a_user_with_permission(&lab);
    lab.run(
        &HOSTS.map(|host| format!("ssh root@{host} systemctl restart quorate-backup\n")).concat(),
    );
    every_host_has_a_backup(&lab).await;
    wiped_member_rejoins(&lab).await;
    by_hand::repair(&lab, &mut guide).await;
}

fn accepts_only_tls_with_a_certificate(lab: &Lab) {
    let get = |arguments: &str| lab.try_run(&format!("curl --fail --silent {arguments}/version"));
    let root = "--cert tls/root.pem --key tls/root.key";
    for host in HOSTS {
        get(&format!("--cacert tls/ca.pem {root} https://{host}:2379")).unwrap();
        get(&format!("--cacert tls/ca.pem https://{host}:2379")).unwrap_err();
        get(&format!("http://{host}:2379")).unwrap_err();
        get(&format!("http://{host}:2380")).unwrap_err();
        // From a member's host, because the peer port also checks the caller's address.
        let as_peer = |name: &str| {
            let curl = format!("curl -fs --cacert peer-ca.pem --cert {name}.pem --key {name}.key");
            let command = format!("cd /etc/quorate/tls && {curl} https://{host}:2380/version");
            lab.try_run(&format!("ssh root@{} '{command}'", HOSTS[0]))
        };
        as_peer("peer").unwrap();
        as_peer("backup").unwrap_err();
    }
}

fn requires_a_user_with_permission(lab: &Lab) {
    let as_user = |user: &str, command: &str| {
        let login = format!("source tls/root.env; eval \"$(quoratectl tls client {user})\"");
        lab.try_run(&format!("{login}; quoratectl {command}"))
    };
    assert_eq!(as_user("app", "get app/greeting").unwrap(), "app/greeting\nhello\n");
    for (user, command) in [("app", "put other x"), ("stranger", "get app/greeting")] {
        let refusal = as_user(user, command).unwrap_err();
        assert!(refusal.contains("permission denied"), "{refusal}");
    }
    // The HTTP APIs take no user from a certificate, so these requests are anonymous.
    let curl = "curl --silent --cacert tls/ca.pem --cert tls/stranger.pem --key tls/stranger.key";
    for (request, expected) in [
        (r#"v3/kv/range -d '{"key":"YQ=="}'"#, "user name is empty"),
        ("v2/keys", "requires user authentication"),
    ] {
        let refusal = lab.run(&format!("{curl} https://{}:2379/{request}", HOSTS[0]));
        assert!(refusal.contains(expected), "{refusal}");
    }
}

/// The backup services were restarted after the first write, so their newest backup has it.
async fn every_host_has_a_backup(lab: &Lab) {
    for host in HOSTS {
        let list =
            format!("ssh root@{host} quoratectl backup list --from /var/backups/quorate -w json");
        let has_write = |listed: &String| listed.contains(r#""revision":2"#);
        eventually("a backup has the write", async || lab.try_run(&list).ok().filter(has_write))
            .await;
        lab.run(&format!("ssh root@{host} quoratectl backup verify --from /var/backups/quorate"));
    }
}

async fn wiped_member_rejoins(lab: &Lab) {
    let (host, before) = (HOSTS[1], voters(lab).unwrap());
    lab.run(&format!(
        "ssh root@{host} 'systemctl stop quorate && rm -r /var/lib/quorate && systemctl start quorate'"
    ));
    let is_replaced = async || voters(lab).filter(|now| now.len() == 3 && *now != before);
    eventually_within(REJOIN_TIMEOUT, "the wiped member votes under a new ID", is_replaced).await;
    let local = format!("--endpoints https://{host}:2379 --consistency s");
    let value = lab.run(&format!("source tls/root.env; quoratectl get app/greeting {local}"));
    assert_eq!(value, "app/greeting\nhello\n");
    let status = lab.run(&format!("ssh root@{host} quorate admin status"));
    assert!(status.contains(r#""state":"member""#), "{status}");
}

fn upgrade_restarts_and_removal_stops_both_services(lab: &Lab) {
    let on_host = |command: &str| lab.run(&format!("ssh root@{} {command}", HOSTS[2]));
    let pids = || on_host("systemctl show --property=MainPID --value quorate quorate-backup");
    lab.run(&format!("scp target/release-archive/*.deb root@{}:quorate.deb", HOSTS[2]));
    let before = pids();
    on_host("QUORATE_START=false dpkg --install quorate.deb");
    let after = pids();
    let is_new = |pid: &&str| *pid != "0" && !before.split_whitespace().any(|old| old == *pid);
    assert_eq!(after.split_whitespace().filter(is_new).count(), 2, "{before} {after}");
    assert_eq!(on_host("systemctl is-enabled quorate quorate-backup"), "enabled\nenabled\n");
    on_host("dpkg --remove quorate");
    assert_eq!(pids().split_whitespace().collect::<Vec<_>>(), ["0", "0"]);
}

/// The sorted IDs of the started voters, if the cluster responds.
pub fn voters(lab: &Lab) -> Option<Vec<u64>> {
    let list = lab.try_run("source tls/root.env; quoratectl member list -w json").ok()?;
    let list: Value = serde_json::from_str(&list).unwrap();
    let members = list["members"].as_array().unwrap().iter();
    let voters = members.filter(|member| member["isLearner"] != true && member["name"].is_string());
    let mut ids: Vec<u64> = voters.map(|member| member["ID"].as_u64().unwrap()).collect();
    ids.sort_unstable();
    Some(ids)
}
