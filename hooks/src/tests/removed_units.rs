//! Removed units that Juju keeps listing in the peer relation. No departed hook names them; only `goal-state` shows the
//! removal.

use std::fs;
use std::time::Duration;

use super::machine::{MEMBER, Machine};
use crate::run::reconcile;

/// A running unit beside a removed one that is still listed, with this databag.
fn beside_a_removed_unit(last_databag: &str) -> Machine {
    let machine = Machine::running();
    machine.write("listed", r#"["etcd/1"]"#);
    machine.write("bag-other", last_databag);
    machine
}

/// If the dead member stayed a voter, the next restart could cause quorum loss.
#[test]
fn the_member_of_a_dead_machine_that_is_still_listed_is_removed() {
    let machine = beside_a_removed_unit(r#"{"state":"member","cluster-id":"aa"}"#);
    let dead = r#""members":[{"id":"02","name":"etcd-1","is_alive":false},"#;
    machine.write("agent", &MEMBER.replace(r#""members":["#, dead));
    machine.hook("update-status");
    assert_eq!(machine.count("agent remove etcd-1"), 1);
    machine.write("goal", r#"{"units":{"etcd/0":{"status":"active"},"etcd/1":{"status":"lost"}}}"#);
    machine.hook("update-status");
    assert_eq!(machine.count("agent remove etcd-1"), 1, "it is expected back");
}

#[test]
fn the_status_does_not_advise_a_removal_that_was_made() {
    let machine = beside_a_removed_unit("{}");
    let dead = r#""members":[{"id":"02","name":"etcd-1","is_alive":false},"#;
    machine.write("agent", &MEMBER.replace(r#""members":["#, dead));
    machine.hook("update-status");
    let line = "etcd/1 was removed, its member is being removed";
    assert_eq!(machine.status(), format!("active -- Degraded with 2 known peers: {line}"));
}

/// A `goal-state` that lacks even the calling unit is no reason to remove a member.
#[test]
fn no_member_is_removed_without_a_valid_goal_state() {
    for goal in ["null", r#"{"units":{}}"#, r#"{"units":{"etcd/7":{"status":"active"}}}"#] {
        let machine = beside_a_removed_unit("{}");
        let dead = r#""members":[{"id":"02","name":"etcd-1","is_alive":false},"#;
        machine.write("agent", &MEMBER.replace(r#""members":["#, dead));
        machine.write("goal", goal);
        machine.hook("update-status");
        assert_eq!(machine.count("agent remove"), 0, "{goal}");
    }
}

/// The hook triggered by the leaving unit's databag may be the only one for that event.
#[test]
fn a_unit_that_stays_alone_does_not_publish_the_address_of_the_one_that_leaves() {
    let machine = beside_a_removed_unit(r#"{"state":"member","member-id":"02"}"#);
    let goal = r#"{"units":{"etcd/0":{"status":"active"},"etcd/1":{"status":"dying"}}}"#;
    machine.write("goal", goal);
    let other = r#""members":[{"id":"02","name":"etcd-1","peer_urls":["http://10.0.0.2:2380"]},"#;
    machine.write("agent", &MEMBER.replace(r#""members":["#, other));
    machine.write("alone", MEMBER);
    let mut changed = machine.unit("cluster-relation-changed");
    changed.limits.settle_max = Duration::from_secs(60);
    std::thread::scope(|threads| {
        let hook = threads.spawn(|| reconcile(&changed));
        while machine.count("agent status") < 2 && !hook.is_finished() {
            std::thread::sleep(Duration::from_millis(5));
        }
        fs::rename(machine.path("alone"), machine.path("agent")).unwrap();
        hook.join().unwrap().unwrap();
    });
    machine.flush();
    assert_eq!(machine.bag("proxy")["cluster"], "etcd-0=http://10.0.0.1:2380");
}

#[test]
fn the_phases_of_tls_do_not_wait_for_a_unit_that_is_still_listed() {
    let machine = beside_a_removed_unit(r#"{"state":"member","tls-phase":"moved"}"#);
    machine.write("config", r#"{"tls-grace":0}"#);
    let mut app = machine.bag("app");
    app.insert("tls-phase".to_owned(), "both".to_owned());
    machine.write("bag-app", &serde_json::to_string(&app).unwrap());
    machine.hook("update-status");
    assert!(!machine.bag("app").contains_key("tls-phase"), "{:?}", machine.bag("app"));
}
