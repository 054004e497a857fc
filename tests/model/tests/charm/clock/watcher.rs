//! The life of a unit's watcher, and its hooks on a unit that is in error.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use model::{EXEC_HOOK, Version};
use quorate_tests::cases;

use super::{
    accepts_http, assert_http_ends_at, assert_within, begin_grace, healthy, options, run_for,
    time_until,
};
use crate::common::{APP, Etcd, Suite};
use crate::fake::failure;

const UNIT: &str = "etcd/0";

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.scenario(),
        watcher_lives_as_long_as_its_unit,
        another_user_cannot_hold_the_lock_of_hooks,
        watcher_follows_a_refresh_and_ends_without_its_program,
        lost_member_is_reported_without_update_status,
        tls_grace_ends_on_a_unit_in_error,
        watcher_does_not_undo_a_failed_storage_detaching_hook
    );
}

fn is_watching(etcd: &Etcd, machine: u32, unit: &str) -> bool {
    let service = format!("quorate-{}-watcher.service", unit.replace('/', "-"));
    etcd.model.systemctl(&machine.to_string(), &["is-active", &service]).unwrap().0 == 0
}

fn watcher_lives_as_long_as_its_unit(juju: Version) {
    let etcd = healthy(juju, 1, &[]);
    let (machine, ports) =
        (etcd.model.machine(UNIT).unwrap(), [("port", "2479"), ("management-port", "2480")]);
    etcd.model.deploy_to(&etcd.charm(), "other", &[machine], &ports, &[]).unwrap();
    let watchers = || {
        etcd.model.drain().unwrap();
        [UNIT, "other/0"].map(|unit| is_watching(&etcd, machine, unit))
    };
    assert_eq!(watchers(), [true, true]);
    etcd.model.kill_machine(UNIT).unwrap();
    etcd.model.start_machine(UNIT).unwrap();
    assert_eq!(watchers(), [true, true]);
    etcd.model.remove_app("other").unwrap();
    assert_eq!(watchers(), [true, false]);
    let end_s = begin_grace(&etcd, 90);
    assert_http_ends_at(&etcd, end_s);
}

fn another_user_cannot_hold_the_lock_of_hooks(juju: Version) {
    let etcd = healthy(juju, 1, &[]);
    let charm = etcd.model.root(UNIT).unwrap().join("var/lib/juju/agents/unit-etcd-0/charm");
    assert_eq!(fs::metadata(charm.join(".hook-lock")).unwrap().permissions().mode() & 0o077, 0);
    let readable = fs::File::open(charm).unwrap();
    readable.lock_shared().unwrap();
    let end_s = begin_grace(&etcd, 90);
    assert_http_ends_at(&etcd, end_s);
}

fn watcher_follows_a_refresh_and_ends_without_its_program(juju: Version) {
    let etcd = healthy(juju, 1, &[]);
    let end_s = begin_grace(&etcd, 90);
    etcd.model.refresh(APP, &etcd.charm()).unwrap();
    assert_http_ends_at(&etcd, end_s);

    // Juju deletes the charm of a unit that is removed by force, and runs no hook.
    let charm = etcd.model.root(UNIT).unwrap().join("var/lib/juju/agents/unit-etcd-0/charm");
    fs::remove_dir_all(charm).unwrap();
    etcd.model.wait(Duration::from_secs(30));
    assert!(!is_watching(&etcd, etcd.model.machine(UNIT).unwrap(), UNIT));
}

fn lost_member_is_reported_without_update_status(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    etcd.model.drain().unwrap();
    let lost = etcd.others(&etcd.juju_leader()).remove(0);
    let service = format!("quorate-{}.service", lost.replace('/', "-"));
    etcd.model.stop_agent(&lost).unwrap();
    etcd.model.systemctl(&lost, &["stop", &service]).unwrap();
    let is_reported = || etcd.model.status().apps[APP].status.message.contains(&lost);
    assert_within(time_until(&etcd, "the application names the unit", is_reported), 30);
    etcd.model.systemctl(&lost, &["start", &service]).unwrap();
    assert_within(time_until(&etcd, "the member is back", || !is_reported()), 15);
}

/// Juju runs commands on a unit that is in error. They fail as long as the cause of the error lasts.
fn tls_grace_ends_on_a_unit_in_error(juju: Version) {
    let etcd = healthy(juju, 1, &[]);
    begin_grace(&etcd, 90);
    etcd.model.drain().unwrap();
    etcd.model.break_tool("config-get", Some("no answer"));
    etcd.model.update_status();
    run_for(&etcd, Duration::from_secs(900));
    assert!(accepts_http(&etcd));
    etcd.model.break_tool("config-get", None);
    assert_within(time_until(&etcd, "HTTP is refused", || !accepts_http(&etcd)), 45);
    assert_eq!(etcd.model.status().units[UNIT].status.status, "error");
}

/// The hook fails after the member has left. A hook that did not know why would archive the data and join again.
fn watcher_does_not_undo_a_failed_storage_detaching_hook(juju: Version) {
    let etcd = Etcd::deployed_as(options(juju), 3, &[], &["data"]);
    etcd.becomes_healthy();
    let answers =
        |edit: fn(&mut crate::fake::World)| edit(&mut etcd.fake.as_ref().unwrap().world());
    answers(|world| {
        drop(world.answers.insert("etcd/0 systemctl disable".into(), failure(1, "busy")))
    });
    let storages = etcd.model.storages();
    let (storage, _) = storages.iter().find(|(_, unit)| unit.as_deref() == Some(UNIT)).unwrap();
    etcd.model.detach_storage(storage).unwrap();
    time_until(&etcd, "the member has left", || etcd.member_names("etcd/1").len() == 2);
    run_for(&etcd, Duration::from_secs(600));
    answers(|world| world.answers.clear());
    run_for(&etcd, Duration::from_secs(120));

    assert_eq!(etcd.model.hooks(UNIT).last().unwrap(), EXEC_HOOK);
    assert_eq!(etcd.model.status().units[UNIT].status.status, "error");
    assert_eq!((etcd.agent(UNIT), etcd.member_names("etcd/1").len()), (None, 2));
}
