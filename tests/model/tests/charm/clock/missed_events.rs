//! Units whose agent was down when the operator attached a resource or refreshed the charm.

use std::fs;
use std::time::Duration;

use model::Version;
use quorate_tests::cases;

use super::{assert_within, healthy, run_for, time_until};
use crate::common::{APP, Etcd, Suite};

const UNIT: &str = "etcd/0";
const ADVICE: &str = "run juju refresh again";

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.scenario(),
        resource_attached_while_the_machine_was_off_is_run,
        resource_attached_while_the_agent_was_stopped_is_run,
        unit_that_was_off_during_a_refresh_follows_or_says_so,
        stopped_agent_during_a_refresh_is_reported_only_where_juju_misses_it
    );
}

/// A unit that has the checksum of a release, but not the resource yet.
fn awaiting_resource(juju: Version) -> Etcd {
    let (etcd, sum) = (healthy(juju, 1, &[]), "5".repeat(64));
    etcd.fake.as_ref().unwrap().world().releases.insert(sum.clone(), "works");
    etcd.model.set_config(APP, &[("source-sum", &sum)]).unwrap();
    run_for(&etcd, Duration::from_secs(20));
    etcd
}

fn attach(etcd: &Etcd) {
    let file = etcd.model.root(UNIT).unwrap().join("tmp/release.tar.gz");
    fs::write(&file, "an archive").unwrap();
    etcd.model.attach_resource(APP, "release", &file).unwrap();
}

fn time_until_resource_runs(etcd: &Etcd) -> Duration {
    let current = etcd.model.root(UNIT).unwrap().join("opt/quorate/etcd-0/current");
    time_until(etcd, "the attached release runs", || {
        fs::read_link(&current).unwrap().ends_with("555555555555") && etcd.what_is_wrong().is_none()
    })
}

fn resource_attached_while_the_machine_was_off_is_run(juju: Version) {
    let etcd = awaiting_resource(juju);
    etcd.model.kill_machine(UNIT).unwrap();
    attach(&etcd);
    etcd.model.start_machine(UNIT).unwrap();
    assert_within(time_until_resource_runs(&etcd), 30);
}

fn resource_attached_while_the_agent_was_stopped_is_run(juju: Version) {
    let etcd = awaiting_resource(juju);
    etcd.model.stop_agent(UNIT).unwrap();
    attach(&etcd);
    etcd.model.start_agent(UNIT).unwrap();
    assert_within(time_until_resource_runs(&etcd), 330);
}

fn stopped_agent_during_a_refresh_is_reported_only_where_juju_misses_it(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    etcd.model.stop_agent(UNIT).unwrap();
    etcd.model.refresh(APP, &etcd.charm()).unwrap();
    run_for(&etcd, Duration::from_secs(200));
    let is_advised = etcd.model.status().units["etcd/1"].status.message.contains(ADVICE);
    assert_eq!(is_advised, juju == Version::V4_0);
}

/// Juju 3.6 upgrades the unit when it returns. Juju 4.0 does so only at the next refresh.
fn unit_that_was_off_during_a_refresh_follows_or_says_so(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    let run_without_advice = |time_s: u64| {
        let until = etcd.model.elapsed() + Duration::from_secs(time_s);
        time_until(&etcd, "the time has passed", || {
            let status = etcd.model.status();
            assert!(status.units.values().all(|unit| !unit.status.message.contains(ADVICE)));
            etcd.model.elapsed() >= until
        });
    };
    etcd.model.kill_machine(UNIT).unwrap();
    etcd.model.refresh(APP, &etcd.charm()).unwrap();
    run_without_advice(300);
    etcd.model.start_machine(UNIT).unwrap();
    if juju == Version::V4_0 {
        let took = time_until(&etcd, "the unit and the application advise a refresh", || {
            let status = etcd.model.status();
            let shown = [&status.units[UNIT].status, &status.apps[APP].status];
            shown.iter().all(|one| one.status == "blocked" && one.message.contains(ADVICE))
        });
        assert_within(took, 120);
        etcd.model.refresh(APP, &etcd.charm()).unwrap();
    }
    assert_within(
        time_until(&etcd, "all units are healthy", || etcd.what_is_wrong().is_none()),
        60,
    );
    run_without_advice(300);
}
