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
/// Each poll is an ssh login.
const POLL: Duration = Duration::from_secs(1);
const WAIT_MAX: Duration = Duration::from_secs(180);

/// Takes the simulated root directory and system tools away from the hooks.
const DISPATCH: &str = r#"#!/bin/sh
unset QUORATE_CHARM_ROOT
PATH=${PATH%%:*}:/usr/sbin:/usr/bin
[ ! -x "$JUJU_DISPATCH_PATH" ] || exec "$JUJU_CHARM_DIR/$JUJU_DISPATCH_PATH"
"#;

/// Hands the command of the charm's timer to the stand-in, with the same change as in [`DISPATCH`].
const JUJU_EXEC: &str = r#"#!/bin/sh
exec /opt/model/quorate-model --dir /var/lib/model juju-exec "$1" \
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
    client("put key kept");
    let backup = action(&lab, "create-backup", "backup-id");
    client("del key");
    until(&lab, "grep DeleteRange /var/log/quorate-etcd-0/audit.log").await;
    assert_eq!(action(&lab, &format!("restore backup-id={backup}"), "backup-id"), backup);
    becomes_active(&lab).await;
    assert_eq!(client("get key"), "key\nkept\n");
    until(&lab, "systemctl is-active quorate-etcd-0-backup").await;

    // A blocked unit looks again and again, so each of these hooks has set the timer of the next.
    lab.run_on(HOST, &format!("{MODEL} config etcd port=0"));
    let timer_hooks = format!("{MODEL} log 10000 | grep -c \"etcd/0 juju-exec$\"");
    let before: u32 = lab.run_on(HOST, &format!("{timer_hooks} || true")).trim().parse().unwrap();
    until(&lab, &format!("test $({timer_hooks}) -ge {}", before + 3)).await;

    lab.run_on(HOST, &format!("{MODEL} remove-application etcd"));
    until(&lab, &format!("{MODEL} status >status && ! grep etcd/0 status")).await;
    let left = "find /etc/systemd/system -name 'quorate*'; systemctl list-units --no-legend 'quorate-etcd*'";
    assert_eq!(lab.run_on(HOST, left), "");
    let log = lab.run_on(HOST, &format!("{MODEL} log 10000"));
    assert!(!log.contains("systemd-run") && !log.contains("-timer-"), "{log}");
    assert!(!log.contains(" FAILED: ") && !log.contains(" REFUSED: "), "{log}");
}

/// Copies with scp: tar fails if another test makes a hard link to a program meanwhile.
fn deploy(lab: &Lab) {
    lab.run(&format!(
        "ssh {HOST} mkdir -p /opt/model /opt/charm /srv/backups /home/ubuntu\n\
         scp \"$LAB_PROGRAMS\"/{{quorate-model,hook-tool,system-tool,machine-init}} {HOST}:/opt/model\n\
         scp -r '{}'/* {HOST}:/opt/charm\n\
         ssh {HOST} 'cat >/opt/charm/dispatch; chmod 755 /opt/charm/dispatch' <<'END'\n{DISPATCH}END\n\
         ssh {HOST} 'cat >/usr/bin/juju-exec; chmod 755 /usr/bin/juju-exec' <<'END'\n{JUJU_EXEC}END\n\
         ssh {HOST} systemd-run --unit quorate-model {MODEL} up --charm /opt/charm -n 1 --update-status-hook-interval 10 \
         --config={{tls=true,auth=true,audit-log=true,backup-directory=/srv/backups,extra-args=--bcrypt-cost=4}}",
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
