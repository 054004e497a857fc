//! One unit of the charm on a host with the real systemd, users and paths. The stand-in for Juju supplies the hook tools.

use std::env;
use std::time::Duration;

use quorate_tests::{Suite, cases, eventually_every};
use serde_json::Value;

use crate::installed::lab::{Lab, missing_hosts};

/// The variable that names the unpacked charm.
const CHARM: &str = "QUORATE_TEST_CHARM";
const HOST: &str = "root@10.0.0.1";
const MODEL: &str = "/opt/model/quorate-model --dir /var/lib/model";
const QUORATECTL: &str =
    "/opt/charm/bin/quoratectl --cacert ca.crt --cert client.crt --key client.key";
const WATCHER: &str = "quorate-etcd-0-watcher";
/// The charm's program as the unit runs it.
const PROGRAM: &str = "/var/lib/model/m0/var/lib/juju/agents/unit-etcd-0/charm/bin/quorate-charm";
/// Each poll is an ssh login.
const POLL: Duration = Duration::from_secs(1);
const WAIT_MAX: Duration = Duration::from_secs(180);

/// Takes the simulated root directory and system tools away from the hooks.
const DISPATCH: &str = r#"#!/bin/sh
unset QUORATE_CHARM_ROOT
PATH=${PATH%%:*}:/usr/sbin:/usr/bin
[ ! -x "$JUJU_DISPATCH_PATH" ] || exec "$JUJU_CHARM_DIR/$JUJU_DISPATCH_PATH"
"#;

/// Hands the command of the charm's watcher to the stand-in, with the same change as in [`DISPATCH`].
const JUJU_EXEC: &str = r#"#!/bin/sh
JUJU_AGENT_SOCKET_ADDRESS=/var/lib/model/agent.sock exec /var/lib/model/bin/juju-exec "$1" \
    "unset QUORATE_CHARM_ROOT; PATH=\${PATH%%:*}:/usr/sbin:/usr/bin; $2"
"#;

pub fn add(suite: &mut Suite) {
    let no_charm = || {
        env::var(CHARM).is_err().then(|| format!("no charm in {CHARM}; run cargo xtask test --all"))
    };
    cases!(suite.case(missing_hosts().or_else(no_charm)), hosts_run_a_unit_of_the_charm);
}

async fn hosts_run_a_unit_of_the_charm() {
    let lab = Lab::start(&["10.0.0.1"]).await;
    deploy(&lab);
    becomes_active(&lab).await;
    until(&lab, "find /srv/backups -type f -size +0 | grep .").await;
    let process = "cd /proc/$(systemctl show --value --property MainPID quorate-etcd-0)\n\
                   stat --format %U .; grep -E '^(NoNewPrivs|Seccomp):' status";
    assert_eq!(lab.run_on(HOST, process), "quorate\nNoNewPrivs:\t1\nSeccomp:\t2\n");

    let endpoints = action(&lab, "package-client-credentials", "endpoints");
    lab.run_on(HOST, "tar xzf /home/ubuntu/etcd_credentials.tar.gz --touch --strip-components 1");
    let client = |command: &str| {
        lab.run_on(HOST, &format!("{QUORATECTL} --endpoints {endpoints} {command}"))
    };
    assert_eq!(
        lab.run_on(HOST, "JUJU_UNIT_NAME=etcd/0 /usr/local/bin/quoratectl put key kept"),
        "OK\n"
    );
    let backup = action(&lab, "create-backup", "backup-id");
    client("del key");
    until(&lab, "grep DeleteRange /var/log/quorate-etcd-0/audit.log").await;
    let restore = format!("restore backup-id={backup}");
    let plan = lab.run_on(HOST, &format!("{MODEL} run etcd/0 {restore}"));
    let plan: Value = serde_json::from_str(&plan).unwrap();
    let token = plan["results"]["confirm"].as_str().unwrap();
    assert_eq!(action(&lab, &format!("{restore} confirm={token}"), "backup-id"), backup);
    becomes_active(&lab).await;
    assert_eq!(client("get key"), "key\nkept\n");
    until(&lab, "systemctl is-active quorate-etcd-0-backup").await;

    watcher_follows_the_program(&lab).await;

    lab.run_on(HOST, &format!("{MODEL} remove-application etcd"));
    until(&lab, &format!("{MODEL} status >status && ! grep etcd/0 status")).await;
    let left = "find /etc/systemd/system -name 'quorate*'; systemctl list-units --no-legend 'quorate-etcd*'";
    assert_eq!(lab.run_on(HOST, left), "");
    let log = lab.run_on(HOST, &format!("{MODEL} log 10000"));
    assert!(!log.contains("systemd-run") && !log.contains("-watcher"), "{log}");
    assert!(!log.contains(" FAILED: ") && !log.contains(" REFUSED: "), "{log}");
}

async fn watcher_follows_the_program(lab: &Lab) {
    let pid = format!("systemctl show --value --property MainPID {WATCHER}");
    let replace_program = |source: &str| {
        lab.run_on(HOST, &format!("cp {source} /tmp/program && mv /tmp/program {PROGRAM}"))
    };

    // A refresh makes systemd start the new program.
    let old_pid = lab.run_on(HOST, &pid);
    replace_program("/opt/charm/bin/quorate-charm");
    until(lab, &format!("{pid} | grep -vxe 0 -e {}", old_pid.trim())).await;

    // The watcher runs a hook for a member that is down, and that hook starts it.
    lab.run_on(HOST, "systemctl stop quorate-etcd-0");
    until(lab, "systemctl is-active quorate-etcd-0").await;
    assert!(lab.run_on(HOST, &format!("{MODEL} log 10")).contains("etcd/0 juju-exec"));
    becomes_active(lab).await;

    // The program of the previous release has no command `watch`, and exits with 1. The service must vanish.
    replace_program("/usr/bin/false");
    until(lab, &format!("systemctl show --value --property LoadState {WATCHER} | grep not-found"))
        .await;
    replace_program("/opt/charm/bin/quorate-charm");
    lab.run_on(HOST, &format!("{MODEL} update-status"));
    until(lab, &format!("systemctl is-active {WATCHER}")).await;
}

/// Copies with scp: tar fails if another test makes a hard link to a program meanwhile.
fn deploy(lab: &Lab) {
    lab.run(&format!(
        "ssh {HOST} mkdir -p /opt/model /opt/charm /srv/backups /home/ubuntu\n\
         scp \"$LAB_PROGRAMS\"/{{quorate-model,hook-tool,system-tool,machine-init}} {HOST}:/opt/model\n\
         scp -r '{}'/* {HOST}:/opt/charm\n\
         ssh {HOST} 'cat >/opt/charm/dispatch; chmod 755 /opt/charm/dispatch' <<'END'\n{DISPATCH}END\n\
         ssh {HOST} 'cat >/usr/bin/juju-exec; chmod 755 /usr/bin/juju-exec' <<'END'\n{JUJU_EXEC}END\n\
         ssh {HOST} systemd-run --unit quorate-model {MODEL} up --charm /opt/charm -n 1 --update-status-hook-interval 3600 \
         --config={{auth=true,audit-log=true,backup-directory=/srv/backups,extra-args=--bcrypt-cost=4}}",
        env::var(CHARM).unwrap()
    ));
}

/// Runs an action, which must succeed, and returns one of its results.
fn action(lab: &Lab, words: &str, result: &str) -> String {
    let text = lab.run_on(HOST, &format!("{MODEL} run etcd/0 {words}"));
    let outcome: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(outcome["status"], "completed", "{text}");
    outcome["results"][result].as_str().unwrap().to_owned()
}

async fn becomes_active(lab: &Lab) {
    until(lab, &format!("{MODEL} status | grep etcd/0.*active.*idle.*Healthy")).await;
}

/// Repeats a command without single quotes on the host until it succeeds.
async fn until(lab: &Lab, command: &str) {
    let script = format!("ssh {HOST} '{command}'");
    eventually_every(POLL, WAIT_MAX, command, async || lab.try_run(&script).ok()).await;
}
