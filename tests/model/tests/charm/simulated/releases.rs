//! Which release a unit runs.

use std::fs;
use std::time::Duration;

use quorate_tests::cases;
use serde_json::json;

use super::{UNIT, healthy};
use crate::common::{APP, Etcd, Suite};
use crate::fake::{
    CONVERTS_BUT_NEVER_READY, CONVERTS_SLOWLY, CRASHING, NEVER_READY, OUTDATED, PREVIOUS,
    WRITES_BUT_NEVER_READY, database, failure,
};

const HEALTHY: &str = "active: Healthy with 1 known peer";
const WORKING: &str = "works";
/// The ID of the release that [`offer`] makes available.
const OFFERED: &str = "555555555555";

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.simulated(),
        release_that_fails_is_rolled_back_and_not_tried_again,
        release_that_a_failed_hook_left_half_installed_is_rolled_back,
        outdated_release_is_never_started,
        no_member_is_upgraded_beside_an_outdated_member,
        outdated_member_that_is_down_starts_with_its_own_release,
        rollback_to_an_outdated_release_is_refused,
        slow_conversion_is_not_rolled_back,
        failed_upgrade_is_rolled_back_only_before_its_first_write,
        interrupted_upgrade_never_falls_back_to_a_release_that_cannot_read_the_data,
        previous_release_runs_only_on_new_units_after_a_conversion,
        rollback_to_a_release_that_cannot_read_the_data_is_refused,
        member_is_not_stopped_without_disk_space_for_the_conversion,
        source_that_fails_blocks_and_is_retried_later,
        release_of_etcd_is_named_with_what_to_reset,
        attached_release_runs_only_with_its_checksum_and_is_rarely_fetched,
        unverified_release_of_an_earlier_charm_keeps_running_with_a_hint,
        rolled_back_release_is_held_back_until_another_is_configured,
        rollback_never_returns_to_a_rejected_release,
        rollback_that_cannot_switch_leaves_the_member_running,
        release_that_failed_on_one_unit_is_tried_on_no_other
    );
}

/// Makes a release available, and returns its checksum.
fn offer(etcd: &Etcd, content: &'static str) -> String {
    let sum = "5".repeat(64);
    etcd.world().releases.insert(sum.clone(), content);
    sum
}

fn choose(etcd: &Etcd, content: &'static str) {
    etcd.set(&[
        ("bin-source", "http://releases/quorate.tar.gz"),
        ("source-sum", &offer(etcd, content)),
    ]);
}

fn choose_bundled(etcd: &Etcd) {
    etcd.set(&[("bin-source", ""), ("source-sum", "")]);
}

fn attach(etcd: &Etcd) {
    let file = etcd.path("tmp/release.tar.gz");
    fs::write(&file, "an archive").unwrap();
    etcd.model.attach_resource(APP, "release", &file).unwrap();
    etcd.model.drain().unwrap();
}

fn running(etcd: &Etcd) -> String {
    fs::read_link(etcd.path("opt/quorate/etcd-0/current"))
        .unwrap()
        .file_name()
        .unwrap()
        .to_str()
        .unwrap()
        .to_owned()
}

fn release_that_fails_is_rolled_back_and_not_tried_again() {
    for (content, seconds_max) in [(NEVER_READY, 80), (CRASHING, 30)] {
        let etcd = healthy(1);
        let began = etcd.model.elapsed();
        choose(&etcd, content);
        assert!(etcd.model.elapsed() - began < Duration::from_secs(seconds_max), "{content}");
        etcd.update();
        etcd.assert_shows(UNIT, &format!("{OFFERED} did not become ready and was rolled back"));
        assert_eq!((etcd.calls("systemctl start"), etcd.calls("release fetch")), (2, 1));
        choose_bundled(&etcd);
        etcd.assert_shows(UNIT, HEALTHY);
    }
}

fn release_that_a_failed_hook_left_half_installed_is_rolled_back() {
    let etcd = healthy(1);
    etcd.answer("systemctl start", Some(failure(1, "Failed to start")));
    etcd.model
        .set_config(APP, &[("bin-source", "http://x/y"), ("source-sum", &offer(&etcd, CRASHING))])
        .unwrap();
    etcd.next_failure();
    assert_eq!(running(&etcd), OFFERED);
    etcd.answer("systemctl start", None);
    etcd.model.drain().unwrap();
    etcd.assert_shows(UNIT, "was rolled back");
    etcd.store().put("key", "value");
}

fn outdated_release_is_never_started() {
    let etcd = healthy(1);
    choose(&etcd, OUTDATED);
    etcd.assert_shows(UNIT, "blocked: Quorate 0.5.0 is older than 0.6");
    assert_eq!((etcd.calls("systemctl stop"), etcd.calls("systemctl start")), (0, 0));
    choose_bundled(&etcd);
    etcd.assert_shows(UNIT, HEALTHY);
}

fn no_member_is_upgraded_beside_an_outdated_member() {
    let etcd = healthy(3);
    etcd.world().conditions.outdated.insert("etcd-1".to_owned());
    choose(&etcd, WORKING);
    for unit in ["etcd/0", "etcd/1", "etcd/2"] {
        etcd.assert_shows(unit, "runs Quorate 0.5.0: upgrade through the charm and release 0.6");
    }
    assert_eq!((etcd.calls("systemctl stop"), etcd.calls("systemctl start")), (0, 0));
}

fn outdated_member_that_is_down_starts_with_its_own_release() {
    let etcd = healthy(1);
    let before = running(&etcd);
    replace_program(&etcd, "current", OUTDATED);
    etcd.answer("quorate admin", Some(failure(3, "no process listens on the socket")));
    choose(&etcd, WORKING);
    etcd.assert_shows(UNIT, "runs Quorate 0.5.0: upgrade through");
    assert_eq!(running(&etcd), before);
}

fn rollback_to_an_outdated_release_is_refused() {
    let etcd = healthy(1);
    choose(&etcd, WORKING);
    replace_program(&etcd, "previous", OUTDATED);
    let starts = etcd.calls("systemctl start");
    let refusal = etcd.model.run_action(UNIT, "rollback-release", &json!({})).unwrap().message;
    assert!(refusal.contains("is Quorate 0.5.0, and this charm needs 0.6"), "{refusal}");
    assert_eq!((running(&etcd).as_str(), etcd.calls("systemctl start")), (OFFERED, starts));
}

/// Replaces the program of the unpacked release behind `link`.
fn replace_program(etcd: &Etcd, link: &str, content: &str) {
    let program = etcd.path(&format!("opt/quorate/etcd-0/{link}/quorate"));
    let permissions = fs::metadata(&program).unwrap().permissions();
    fs::remove_file(&program).unwrap();
    fs::write(&program, content).unwrap();
    fs::set_permissions(&program, permissions).unwrap();
}

/// One unit, whose bundled release and database are those of 0.6.
fn on_previous_release() -> Etcd {
    let etcd = healthy(1);
    replace_program(&etcd, "current", PREVIOUS);
    database::write_old(&etcd.data_dir(UNIT));
    etcd
}

fn slow_conversion_is_not_rolled_back() {
    let etcd = on_previous_release();
    let began = etcd.model.elapsed();
    choose(&etcd, CONVERTS_SLOWLY);
    assert!(etcd.model.elapsed() - began > Duration::from_secs(100));
    etcd.assert_shows(UNIT, HEALTHY);
    assert_eq!((running(&etcd).as_str(), etcd.calls("systemctl start")), (OFFERED, 1));
}

fn failed_upgrade_is_rolled_back_only_before_its_first_write() {
    let etcd = on_previous_release();
    choose(&etcd, CONVERTS_BUT_NEVER_READY);
    etcd.assert_shows(UNIT, "did not become ready and was rolled back");

    let etcd = on_previous_release();
    choose(&etcd, WRITES_BUT_NEVER_READY);
    etcd.update();
    assert_eq!((running(&etcd).as_str(), etcd.calls("systemctl stop")), (OFFERED, 1));
}

fn interrupted_upgrade_never_falls_back_to_a_release_that_cannot_read_the_data() {
    let etcd = on_previous_release();
    etcd.answer("systemctl start", Some(failure(1, "Failed to start")));
    etcd.model
        .set_config(APP, &[("bin-source", "http://x/y"), ("source-sum", &offer(&etcd, WORKING))])
        .unwrap();
    etcd.next_failure();
    database::write_converted(&etcd.data_dir(UNIT));
    etcd.answer("systemctl start", None);
    choose_bundled(&etcd);
    etcd.assert_shows(UNIT, "Quorate 0.6.0 cannot read this member's database");
    assert_eq!(running(&etcd), OFFERED);
}

fn previous_release_runs_only_on_new_units_after_a_conversion() {
    let etcd = healthy(1);
    etcd.store().put("key", "value");
    database::write_converted(&etcd.data_dir(UNIT));
    choose(&etcd, PREVIOUS);
    etcd.assert_shows(UNIT, "blocked: Quorate 0.6.0 cannot read this member's database");
    assert_eq!(etcd.calls("systemctl stop"), 0);
    let added = etcd.model.add_units(APP, 1, &[]).unwrap().remove(0);
    etcd.settle("the new unit is a member", |etcd| etcd.member_names(UNIT).len() == 2);
    etcd.model.remove_unit(UNIT).unwrap();
    etcd.becomes_healthy();
    assert_eq!(etcd.units(), [added]);
    assert_eq!(etcd.store().get("key").as_deref(), Some("value"));
}

fn rollback_to_a_release_that_cannot_read_the_data_is_refused() {
    let etcd = on_previous_release();
    choose(&etcd, WORKING);
    database::write_converted(&etcd.data_dir(UNIT));
    etcd.forget_calls();
    let refusal = etcd.model.run_action(UNIT, "rollback-release", &json!({})).unwrap().message;
    assert!(refusal.contains("is Quorate 0.6.0, which cannot read"), "{refusal}");
    assert_eq!((running(&etcd).as_str(), etcd.calls("systemctl stop")), (OFFERED, 0));
}

fn member_is_not_stopped_without_disk_space_for_the_conversion() {
    let etcd = healthy(1);
    let line = "quorate: cannot convert the database: snap has 1 MiB of free disk space";
    etcd.answer("quorate check", Some(failure(1, line)));
    choose(&etcd, WORKING);
    etcd.assert_shows(UNIT, "lacks the disk space to convert the database");
    assert_eq!(etcd.calls("systemctl stop"), 0);
    etcd.answer("quorate check", None);
    etcd.update();
    assert_eq!(running(&etcd), OFFERED);
}

fn source_that_fails_blocks_and_is_retried_later() {
    for (code, pause_s) in [(3, 60), (4, 3600)] {
        let etcd = healthy(1);
        etcd.answer("release fetch", Some(failure(code, "the reason")));
        choose(&etcd, WORKING);
        etcd.update();
        etcd.assert_shows(UNIT, "blocked: cannot install release: the reason");
        assert_eq!((etcd.calls("release fetch"), etcd.calls("systemctl start")), (1, 0));
        etcd.model.wait(Duration::from_secs(pause_s));
        etcd.update();
        assert_eq!(etcd.calls("release fetch"), 2);
        choose_bundled(&etcd);
        choose(&etcd, WORKING);
        assert_eq!(etcd.calls("release fetch"), 3, "setting the option again retries at once");
    }
}

/// Bundles of the earlier charm name archives of etcd.
fn release_of_etcd_is_named_with_what_to_reset() {
    let (etcd, sum) = (healthy(1), "7".repeat(64));
    etcd.set(&[("bin-source", "http://x/etcd-v2.0.11-linux-amd64.tar.gz"), ("source-sum", &sum)]);
    etcd.assert_shows(UNIT, "bin-source names a release of etcd");
    etcd.answer("release fetch", Some(failure(7, "etcd")));
    etcd.set(&[("bin-source", "http://x/y")]);
    etcd.assert_shows(UNIT, "reset bin-source and source-sum");
    attach(&etcd);
    etcd.set(&[("bin-source", "")]);
    etcd.assert_shows(UNIT, "blocked: resource release is a release of etcd");
}

/// Each call of `resource-get` leaves a warning on the controller.
fn attached_release_runs_only_with_its_checksum_and_is_rarely_fetched() {
    let etcd = healthy(1);
    attach(&etcd);
    etcd.update();
    etcd.assert_shows(
        UNIT,
        "the resource release needs its checksum: juju config etcd source-sum=",
    );
    assert_eq!((etcd.calls("/0 resource-get"), etcd.calls("systemctl start")), (1, 0));
    etcd.answer(
        "resource-get",
        Some(failure(1, "ERROR could not download resource: no route to host")),
    );
    etcd.set(&[("source-sum", &offer(&etcd, WORKING))]);
    etcd.update();
    etcd.assert_shows(UNIT, "could not download");
    etcd.answer("resource-get", None);
    etcd.becomes_healthy();
    etcd.update();
    assert_eq!((running(&etcd).as_str(), etcd.calls("/0 resource-get")), (OFFERED, 3));
    choose_bundled(&etcd);
    assert!(running(&etcd).starts_with("charm-"));
}

/// Earlier charms accepted a resource without a checksum.
fn unverified_release_of_an_earlier_charm_keeps_running_with_a_hint() {
    let etcd = healthy(1);
    attach(&etcd);
    etcd.set(&[("source-sum", &offer(&etcd, WORKING))]);
    etcd.edit_state(|state| state["fetched"]["source"] = "resource 10-1.2 any".into());
    choose_bundled(&etcd);
    etcd.refresh();
    etcd.assert_shows(UNIT, "the running resource has no checksum");
    etcd.set(&[("source-sum", &"4".repeat(64))]);
    assert_eq!((running(&etcd).as_str(), etcd.calls("systemctl start")), (OFFERED, 1));
    choose_bundled(&etcd);
    assert!(running(&etcd).starts_with("charm-"), "the operator has changed the options");
}

fn rolled_back_release_is_held_back_until_another_is_configured() {
    let etcd = healthy(1);
    let roll_back = || etcd.model.run_action(UNIT, "rollback-release", &json!({})).unwrap();
    assert!(roll_back().message.contains("no previous release"));
    choose(&etcd, WORKING);
    assert_eq!(roll_back().status, "completed");
    etcd.update();
    etcd.assert_shows(UNIT, &format!("{HEALTHY}; rollback-release holds {OFFERED} back"));
    assert_eq!(etcd.calls("systemctl start"), 2);
    choose_bundled(&etcd);
    etcd.becomes_healthy();
}

/// The operator or the charm has rejected the release, and the options may have changed since.
fn rollback_never_returns_to_a_rejected_release() {
    for content in [WORKING, NEVER_READY] {
        let etcd = healthy(1);
        let roll_back = || etcd.model.run_action(UNIT, "rollback-release", &json!({})).unwrap();
        let bundled = running(&etcd);
        choose(&etcd, content);
        if content == WORKING {
            assert_eq!(roll_back().status, "completed");
        }
        etcd.forget_calls();
        for _ in 0..2 {
            let message = roll_back().message;
            assert!(message.contains(&format!("{OFFERED} was rolled back")), "{message}");
            choose_bundled(&etcd);
        }
        assert_eq!((running(&etcd), etcd.calls("systemctl stop")), (bundled, 0));
        if content == WORKING {
            choose(&etcd, WORKING);
            choose_bundled(&etcd);
            assert_eq!(roll_back().status, "completed", "the release has run since");
        }
    }
}

fn rollback_that_cannot_switch_leaves_the_member_running() {
    let etcd = healthy(1);
    let roll_back = || etcd.model.run_action(UNIT, "rollback-release", &json!({})).unwrap();
    choose(&etcd, WORKING);
    // No new link can be created, as on a full disk.
    let obstacle = etcd.path("opt/quorate/etcd-0/.current.new");
    fs::create_dir(&obstacle).unwrap();
    let message = roll_back().message;
    assert!(message.contains(&format!("{OFFERED} is running again")), "{message}");
    assert_eq!(running(&etcd), OFFERED);
    etcd.store().put("key", "value");
    fs::remove_dir(&obstacle).unwrap();
    assert_eq!(roll_back().status, "completed");
}

/// The other units wait for the restart lock with databags that they read before the failure.
fn release_that_failed_on_one_unit_is_tried_on_no_other() {
    let etcd = healthy(3);
    choose(&etcd, NEVER_READY);
    let has_failed = |unit: &String| etcd.peer_bag(unit).contains_key(hooks::model::trial::FAILED);
    let (tried, others): (Vec<_>, Vec<_>) = etcd.units().into_iter().partition(has_failed);
    assert_eq!((tried.len(), etcd.calls("systemctl stop")), (1, 2));
    others.iter().for_each(|unit| {
        etcd.assert_shows(unit, &format!("did not become ready on {}: ", tried[0]))
    });
    let new = etcd.model.add_units(APP, 1, &[]).unwrap().remove(0);
    etcd.settle("the new unit has joined", |etcd| etcd.member_names(&new).len() == 4);
    etcd.assert_shows(&new, "did not become ready on");
    choose_bundled(&etcd);
    etcd.becomes_healthy();
    assert!(!etcd.units().iter().any(has_failed));
}
