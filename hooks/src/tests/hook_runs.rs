//! Complete hooks, run against a machine simulated by scripts.

use std::fs;
use std::time::Duration;

use super::machine::{LEFT, MEMBER, Machine};
use crate::rollback::{RollbackOutcome, roll_back_release};
use crate::run::reconcile;

#[test]
fn cluster_is_bootstrapped_in_the_hook_after_the_bootstrap_unit_is_chosen() {
    let machine = Machine::new();
    machine.hook("cluster-relation-created");
    assert_eq!(machine.bag("app")["founder"], "etcd/0");
    assert_eq!(machine.bag("app")["token"].len(), 16);
    assert_eq!(machine.count("systemctl start"), 0);
    assert!(machine.status().starts_with("waiting"), "{}", machine.status());

    machine.hook("leader-elected");
    assert_eq!(machine.count("systemctl start --no-block quorate-etcd-0.service"), 1);
    assert!(machine.read("etc/quorate/etcd-0/bootstrap.env").contains("STATE=\"new\""));
    assert_eq!(machine.bag("app")["cluster-id"], "aa");
    assert_eq!(machine.bag("app")["cluster-state"], "existing");
    assert_eq!(machine.bag("cluster")["peer-url"], "http://10.0.0.1:2380");
    assert_eq!(machine.bag("proxy")["cluster"], "etcd-0=http://10.0.0.1:2380");
    assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
    assert_eq!((machine.count("open-port 2379/tcp"), machine.count("close-port 9/tcp")), (1, 1));

    machine.write("calls", "");
    machine.hook("config-changed");
    assert!(machine.read("etc/quorate/etcd-0/bootstrap.env").contains("STATE=\"existing\""));
    machine.hook("update-status");
    assert_eq!(machine.count("systemctl st"), 0, "the member's settings are unchanged");
    assert_eq!(machine.count("relation-set"), 0, "the published values are unchanged");
}

#[test]
fn a_changed_option_restarts_once_and_a_bad_one_never() {
    let machine = Machine::running();
    machine.write("config", r#"{"port":4001}"#);
    machine.hook("config-changed");
    machine.hook("update-status");
    assert_eq!(machine.count("systemctl start"), 1);
    assert!(machine.count("open-port 4001/tcp") > 0);

    let before = machine.read("etc/quorate/etcd-0/member.env");
    machine.write("config", r#"{"port":70000}"#);
    machine.hook("config-changed");
    assert!(
        machine.status().starts_with("blocked -- option port is 70000"),
        "{}",
        machine.status()
    );
    machine.write("config", r#"{"extra-args":"--max-wals=3"}"#);
    machine.write("refuse", "");
    machine.hook("config-changed");
    let status = machine.status();
    assert!(status.starts_with("blocked") && status.contains("--max-wals"), "{status}");
    assert_eq!(machine.read("etc/quorate/etcd-0/member.env"), before);
    assert_eq!(machine.count("systemctl start"), 1);
    assert_eq!(machine.bag("cluster")["client-url"], "http://10.0.0.1:4001");
}

#[test]
fn a_release_that_never_becomes_ready_is_rolled_back_and_not_tried_again() {
    let machine = Machine::running();
    let sum = "b".repeat(64);
    let config = format!(r#"{{"bin-source":"http://x/y","source-sum":"{sum}"}}"#);
    machine.write("config", &config);
    machine.hook("config-changed");
    let status = machine.status();
    assert!(
        status.contains("abcdefabcdef did not become ready; rolled back to charm-"),
        "{status}"
    );
    let starts = machine.count("systemctl start");
    machine.hook("update-status");
    assert_eq!(machine.status(), status);
    assert_eq!((machine.count("systemctl start"), machine.count("fetch")), (starts, 1));
    assert!(!machine.path("opt/quorate/etcd-0/current/BROKEN").exists());
    machine.write("config", "{}");
    machine.hook("config-changed");
    assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
}

#[test]
fn crash_looping_release_is_not_waited_for() {
    let machine = Machine::running();
    let sum = "b".repeat(64);
    machine.write("config", &format!(r#"{{"bin-source":"http://x/y","source-sum":"{sum}"}}"#));
    machine.write("crashes", "");
    let mut unit = machine.unit("config-changed");
    unit.limits.ready_max = Duration::from_secs(300);
    let began = std::time::Instant::now();
    reconcile(&unit).unwrap();
    assert!(
        began.elapsed() < Duration::from_secs(60),
        "the hook waited for a crash-looping release"
    );
    assert!(machine.status().contains("rolled back to charm-"), "{}", machine.status());
}

#[test]
fn release_half_installed_by_a_killed_hook_is_rolled_back() {
    let machine = Machine::running();
    let sum = "b".repeat(64);
    machine.write("config", &format!(r#"{{"bin-source":"http://x/y","source-sum":"{sum}"}}"#));
    machine.write("no-start", "");
    reconcile(&machine.unit("config-changed")).unwrap_err();
    assert!(machine.path("opt/quorate/etcd-0/current/BROKEN").exists(), "it was switched");
    fs::remove_file(machine.path("no-start")).unwrap();
    machine.hook("config-changed");
    assert!(machine.status().contains("rolled back to charm-"), "{}", machine.status());
    assert_eq!(machine.read("service").trim(), "active");
}

#[test]
fn wrong_checksum_blocks_and_changes_nothing() {
    let machine = Machine::running();
    let sum = "4".repeat(40);
    machine.write("config", &format!(r#"{{"bin-source":"file:///x","source-sum":"{sum}"}}"#));
    machine.hook("config-changed");
    machine.hook("update-status");
    let status = machine.status();
    assert_eq!(status, "blocked -- cannot install release: the sum is 5, expected 4");
    assert_eq!((machine.count("fetch"), machine.count("systemctl start")), (1, 0));
}

#[test]
fn unreachable_source_does_not_delay_every_hook() {
    let machine = Machine::running();
    let sum = "3".repeat(40);
    machine.write("config", &format!(r#"{{"bin-source":"http://x/y","source-sum":"{sum}"}}"#));
    for hook in ["config-changed", "update-status", "start"] {
        machine.hook(hook);
        let expected = "blocked -- cannot install release: cannot fetch http://x/y: no route";
        assert_eq!(machine.status(), expected);
    }
    assert_eq!(machine.count("fetch"), 1);
    let state_file = "var/lib/quorate-charm/etcd-0/state.json";
    let mut aged: serde_json::Value = serde_json::from_str(&machine.read(state_file)).unwrap();
    aged["unreachable"]["at_s"] = 0.into();
    machine.write(state_file, &aged.to_string());
    machine.hook("update-status");
    assert_eq!(machine.count("fetch"), 2, "it is tried again later");
}

#[test]
fn stale_seed_addresses_are_tried_but_not_waited_for() {
    let machine = Machine::new();
    let app = r#"{"token":"T","founder":"etcd/9","cluster-id":"aa","cluster":"etcd-9=http://10.0.0.9:2380"}"#;
    machine.write("bag-app", app);
    machine.write("agent", r#"{"state":"joining","reason":"nobody answers"}"#);
    let mut unit = machine.unit("config-changed");
    unit.limits.join_max = Duration::from_secs(300);
    let began = std::time::Instant::now();
    reconcile(&unit).unwrap();
    assert!(began.elapsed() < Duration::from_secs(60), "the hook waited for stale addresses");
    assert!(machine.read("etc/quorate/etcd-0/seeds").contains("10.0.0.9"));
    assert_eq!(machine.read("service").trim(), "active");
}

#[test]
fn alarm_that_blocks_the_restart_lock_does_not_let_members_restart_together() {
    let machine = Machine::running();
    let two = MEMBER.replace(r#""members":["#, r#""members":[{"id":"02","name":"etcd-1"},"#);
    machine.write("agent", &two);
    machine.write("turn", r#"{"error":"no space","code":"no-space"}"#);
    machine.write("config", r#"{"quota-backend-bytes":4000000}"#);
    machine.hook("config-changed");
    assert!(machine.status().starts_with("blocked -- cannot restart"), "{}", machine.status());
    assert!(machine.count("agent disarm") >= 1);
    assert_eq!(machine.count("systemctl stop"), 0);
    fs::remove_file(machine.path("turn")).unwrap();
    machine.hook("update-status");
    assert_eq!(machine.count("systemctl stop"), 1);
    assert_eq!(machine.status(), "active -- Healthy with 2 known peers");
}

#[test]
fn a_unit_that_stops_leaves_first_and_stays_down() {
    for (answer, code) in [
        ("{\"state\":\"left\"}", "0"),
        ("{\"error\":\"only voter\",\"code\":\"last-voter\"}", "1"),
        ("{\"error\":\"no majority\",\"code\":\"no-quorum\"}", "1"),
    ] {
        let machine = Machine::running();
        machine.write("leave", answer);
        machine.write("leave-code", code);
        machine.hook("stop");
        assert!(machine.count("agent leave") >= 1);
        assert_eq!(machine.count("systemctl disable"), 1);
        machine.hook("update-status");
        assert_eq!(
            (machine.read("service").trim(), machine.count("systemctl start")),
            ("inactive", 0)
        );
        fs::create_dir_all(machine.path("var/lib/quorate/etcd-0/member")).unwrap();
        machine.hook("remove");
        assert!(machine.path("var/lib/quorate/etcd-0/member").exists(), "the data is kept");
        assert!(!machine.path("opt/quorate/etcd-0").exists());
        assert!(!machine.path("etc/systemd/system/quorate-etcd-0.service").exists());
    }
}

#[test]
fn last_member_waits_for_joining_members_before_it_leaves() {
    for (do_join, leave_max) in [(true, Duration::from_secs(60)), (false, Duration::ZERO)] {
        let machine = Machine::running();
        machine.write("leave", r#"{"error":"only voter","code":"last-voter"}"#);
        machine.write("leave-code", "1");
        let goal = r#"{"units":{"etcd/0":{"status":"dying"},"etcd/1":{"status":"waiting"}}}"#;
        machine.write("goal", goal);
        machine.hook("cluster-relation-departed");
        assert_eq!(machine.count("agent leave"), 1, "a later hook can still wait");
        assert_eq!(
            (machine.read("service").trim(), machine.count("systemctl stop")),
            ("active", 0)
        );
        let status = machine.status();
        assert!(status.contains("waiting for another unit to replicate the data"), "{status}");
        if do_join {
            machine.write("leave-after", "3");
        }
        let mut last = machine.unit("stop");
        last.limits.leave_max = leave_max;
        assert_eq!(reconcile(&last).is_ok(), do_join);
        if do_join {
            assert_eq!(machine.count("agent leave"), 4, "the last hook does not wait");
        }
        let expected = if do_join { "inactive" } else { "active" };
        assert_eq!(machine.read("service").trim(), expected, "the only copy keeps serving");
    }
}

#[test]
fn data_of_a_member_that_left_is_archived_when_its_unit_stays() {
    let machine = Machine::running();
    fs::create_dir_all(machine.path("var/lib/quorate/etcd-0/member")).unwrap();
    machine.write("var/lib/quorate/etcd-0/member/identity", "");
    machine.write("agent", LEFT);
    machine.hook("update-status");
    let names: Vec<String> = fs::read_dir(machine.path("var/lib/quorate/etcd-0"))
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    assert!(names.len() == 1 && names[0].starts_with("member.old-"), "{names:?}");
    assert_eq!(machine.read("service").trim(), "active");
}

#[test]
fn a_hook_that_failed_in_the_middle_is_finished_by_the_next_run() {
    let machine = Machine::new();
    machine.hook("cluster-relation-created");
    machine.write("no-start", "");
    let error = reconcile(&machine.unit("leader-elected")).unwrap_err().to_string();
    assert!(error.contains("systemctl start") && error.contains("Failed to start"), "{error}");
    fs::remove_file(machine.path("no-start")).unwrap();
    machine.hook("leader-elected");
    assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
}

#[test]
fn operator_can_roll_back_to_the_previous_release_and_stay_on_it() {
    let machine = Machine::running();
    let line = |outcome| match outcome {
        RollbackOutcome::Refused(line) => line,
        RollbackOutcome::Done { from, to } => format!("{from} to {to}"),
    };
    let refused = line(roll_back_release(&machine.unit("update-status")).unwrap());
    assert!(refused.contains("no previous release"), "{refused}");

    let agent = machine.read("charm/bin/quorate") + "# another build\n";
    machine.script("charm/bin/quorate", &agent);
    machine.hook("upgrade-charm");
    let done = roll_back_release(&machine.unit("update-status")).unwrap();
    assert!(matches!(done, RollbackOutcome::Done { .. }), "{done:?}");
    let starts = machine.count("systemctl start");
    machine.hook("update-status");
    assert_eq!(machine.count("systemctl start"), starts, "the release is not installed again");
}

#[test]
fn a_juju_without_leader_election_is_refused_by_name() {
    let machine = Machine::new();
    fs::rename(machine.path("tools/is-leader"), machine.path("tools/other")).unwrap();
    let error = reconcile(&machine.unit("install")).unwrap_err().to_string();
    assert!(error.contains("Juju 2.9"), "{error}");
}

#[test]
fn a_unit_that_never_joined_is_not_kept_for_long() {
    let machine = Machine::running();
    machine.write("leave", r#"{"error":"there is no place to leave yet","code":"no-member"}"#);
    machine.write("leave-code", "1");
    let mut last = machine.unit("stop");
    last.limits.leave_max = Duration::from_secs(40);
    let began = std::time::Instant::now();
    reconcile(&last).unwrap();
    assert!(
        began.elapsed() < Duration::from_secs(20),
        "the hook waited for a crash-looping release"
    );
    assert_eq!(machine.read("service").trim(), "inactive");
}

#[test]
fn a_unit_that_becomes_a_member_while_it_is_removed_leaves() {
    let machine = Machine::running();
    machine.write("leave", r#"{"error":"there is no place to leave yet","code":"no-member"}"#);
    machine.write("leave-code", "1");
    machine.write("leave-after", "3");
    let mut last = machine.unit("stop");
    last.limits.leave_max = Duration::from_secs(60);
    last.limits.no_member_max = Duration::from_secs(60);
    reconcile(&last).unwrap();
    assert_eq!(machine.count("agent leave"), 4);
}

/// This unit is dying, `etcd/1` is alive, and `etcd/2` is unreachable with this goal status.
fn dying_beside_a_dead_member(goal_status: &str) -> Machine {
    let machine = Machine::running();
    let others = r#""members":[{"id":"02","name":"etcd-1","is_alive":true},
        {"id":"03","name":"etcd-2","is_alive":false},"#;
    machine.write("agent", &MEMBER.replace(r#""members":["#, others));
    let goal = r#"{"units":{"etcd/0":{"status":"dying"},"etcd/1":{"status":"active"},
        "etcd/2":{"status":"@"}}}"#;
    machine.write("goal", &goal.replace('@', goal_status));
    machine
}

#[test]
fn a_unit_removes_the_dead_members_of_dying_units_before_it_leaves() {
    let machine = dying_beside_a_dead_member("dying");
    machine.hook("cluster-relation-departed");
    let calls = machine.read("calls");
    assert!(calls.find("agent remove etcd-2").unwrap() < calls.find("agent leave").unwrap());
    assert_eq!(machine.count("agent remove"), 1);
}

#[test]
fn a_member_that_the_quorum_needs_keeps_serving_and_fails_the_hook() {
    let machine = dying_beside_a_dead_member("active");
    machine.write("leave", r#"{"error":"only 1 of 2 are alive","code":"failed"}"#);
    machine.write("leave-code", "1");
    let error = reconcile(&machine.unit("stop")).unwrap_err().to_string();
    assert!(error.contains("1 of 3 voters") && error.contains("remove-unit --force"), "{error}");
    assert_eq!((machine.count("systemctl stop"), machine.count("agent remove")), (0, 0));
    machine.write("agent", &machine.read("agent").replace("false", "true"));
    machine.hook("stop");
    assert_eq!(machine.read("service").trim(), "inactive", "the other two are a quorum");
}
