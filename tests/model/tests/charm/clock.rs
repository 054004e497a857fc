//! What must happen on time although `update-status` comes only once an hour, and hooks that must not wait for each
//! other. The scenarios run with fake members and with real ones.

mod missed_events;
mod slow_juju;
mod watcher;

use std::fs;
use std::time::Duration;

use model::{EXEC_HOOK, Fault, FaultKind, Options, Version};
use quorate_tests::cases;

use crate::common::{APP, Etcd, Generation, Provider, Suite, is_simulated};
use crate::safety::gateway::Gateway;
use crate::safety::invariants::History;

/// The longest `update-status-hook-interval` that Juju accepts.
const HOUR: Duration = Duration::from_secs(3600);

const TLS: (&str, &str) = ("tls", "true");

pub fn add_simulated(suite: &mut Suite<'_>) {
    cases!(
        suite.scenario(),
        tls_grace_ends_on_time,
        tls_grace_ends_on_time_after_a_reboot_and_a_new_juju_leader,
        tls_grace_ends_although_the_hook_of_its_watcher_fails,
        ca_rotation_ends_without_update_status,
        short_certificates_are_renewed_before_they_expire,
        writes_resume_soon_after_all_addresses_change,
        writes_resume_soon_after_all_addresses_change_with_tls,
        member_keeps_its_address_until_its_certificate_names_the_new_one,
        no_hook_waits_for_the_restart_lock,
        dead_juju_leader_is_reported_when_its_lease_ends,
        juju_leader_that_cannot_leave_says_so_until_it_can,
        other_unit_that_cannot_leave_says_so_until_it_can,
        healthy_units_run_no_hook_by_themselves
    );
    slow_juju::add(suite);
    missed_events::add(suite);
    watcher::add(suite);
    suite.simulated("tls_grace_ends_on_time_juju_2", || tls_grace_ends_on_time(Version::V2_9));
}

pub fn add_real(suite: &mut Suite<'_>) {
    suite.on_both_jujus("tls_grace_ends_on_time", tls_grace_ends_on_time);
    suite.on_both_jujus(
        "short_certificates_are_renewed_before_they_expire",
        short_certificates_are_renewed_before_they_expire,
    );
    suite.on_both_jujus(
        "writes_resume_soon_after_all_addresses_change",
        writes_resume_soon_after_all_addresses_change,
    );
    suite.on_both_jujus(
        "writes_resume_soon_after_all_addresses_change_with_tls",
        writes_resume_soon_after_all_addresses_change_with_tls,
    );
}

/// A model whose `update-status` comes later than any case ends.
fn options(juju: Version) -> Options {
    Options {
        seed: 23,
        juju,
        is_parallel: true,
        update_status_every: HOUR,
        has_fast_update_status: false,
        dead_leader_lease: Duration::from_secs(60),
        ..Options::default()
    }
}

fn deployed(juju: Version, count: u32, config: &[(&str, &str)]) -> Etcd {
    deployed_as(options(juju), count, config)
}

/// An application with a client on `db`.
fn deployed_as(options: Options, count: u32, config: &[(&str, &str)]) -> Etcd {
    let etcd = Etcd::deployed_as(options, count, config, &[]);
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd.model.relate("app:etcd", "etcd:db").unwrap();
    etcd
}

fn healthy(juju: Version, count: u32, config: &[(&str, &str)]) -> Etcd {
    let etcd = deployed(juju, count, config);
    etcd.becomes_healthy();
    etcd
}

/// Runs hooks until the condition holds, also in the middle of one, and returns how long that took.
fn time_until(etcd: &Etcd, what: &str, mut holds: impl FnMut() -> bool) -> Duration {
    let began = etcd.model.elapsed();
    etcd.eventually(what, || {
        if !etcd.model.step() {
            etcd.model.wait(Duration::from_millis(200));
        }
        holds().then_some(())
    });
    etcd.model.elapsed() - began
}

/// Lets `time` pass, and runs the hooks that become due.
fn run_for(etcd: &Etcd, time: Duration) {
    let until = etcd.model.elapsed() + time;
    time_until(etcd, "the time has passed", || etcd.model.elapsed() >= until);
}

/// Checks how long something took on simulated time. Real time depends on the machine's load.
#[track_caller]
fn assert_within(took: Duration, limit_s: u64) {
    assert!(!is_simulated() || took.as_secs() < limit_s, "it took {took:?}");
}

fn accepts_http(etcd: &Etcd) -> bool {
    etcd.client_urls().into_iter().any(|url| Gateway::anonymous(url).answers(etcd))
}

/// Turns TLS on, and returns once the grace period has begun. Returns the Unix time of its end.
fn begin_grace(etcd: &Etcd, grace_s: i64) -> i64 {
    etcd.model.set_config(APP, &[TLS, ("tls-grace", &grace_s.to_string())]).unwrap();
    let since = || etcd.peer_bag(APP).remove("tls-told-since");
    time_until(etcd, "the grace period begins", || since().is_some());
    since().unwrap().parse::<i64>().unwrap() + grace_s
}

fn assert_http_ends_at(etcd: &Etcd, end_s: i64) {
    time_until(etcd, "HTTP is refused", || !accepts_http(etcd));
    let late_s = u64::try_from(etcd.unix_s() - end_s).expect("HTTP ends after the grace period");
    assert_within(Duration::from_secs(late_s), 45);
    time_until(etcd, "the units are healthy", || etcd.what_is_wrong().is_none());
    History::default().extend(etcd).unwrap();
}

fn tls_grace_ends_on_time(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    let end_s = begin_grace(&etcd, if is_simulated() { 90 } else { 15 });
    assert_http_ends_at(&etcd, end_s);
    etcd.hooks_never_failed();
}

fn tls_grace_ends_on_time_after_a_reboot_and_a_new_juju_leader(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    let end_s = begin_grace(&etcd, 900);
    etcd.model.drain().unwrap();
    let leader = etcd.others(&etcd.juju_leader()).remove(0);
    etcd.model.move_leader(&leader).unwrap();
    etcd.model.drain().unwrap();
    etcd.model.kill_machine(&leader).unwrap();
    etcd.model.start_machine(&leader).unwrap();
    assert_http_ends_at(&etcd, end_s);
}

fn tls_grace_ends_although_the_hook_of_its_watcher_fails(juju: Version) {
    let etcd = healthy(juju, 1, &[]);
    let end_s = begin_grace(&etcd, 90);
    etcd.model.drain().unwrap();
    let (unit, hook) = (etcd.juju_leader(), Some(EXEC_HOOK.to_owned()));
    etcd.model.inject(Fault { unit, hook, after_tool_calls: 3, what: FaultKind::KillHook });
    assert_http_ends_at(&etcd, end_s);
    assert!(etcd.model.journal_text(usize::MAX).contains("juju-exec FAILED"));
}

fn ca_rotation_ends_without_update_status(juju: Version) {
    let etcd = healthy(juju, 3, &[TLS, ("tls-grace", "120")]);
    let trust = || etcd.peer_bag(APP)["tls-trust"].clone();
    let old = trust();
    let params = serde_json::json!({"authority": true});
    crate::actions::confirmed(&etcd, &etcd.juju_leader(), "renew-certificates", params);
    let took = time_until(&etcd, "the old CA is dropped", || !trust().contains(&old));
    assert!(took.as_secs() >= 240, "{took:?}");
    assert_within(took, 300);
    etcd.model.drain().unwrap();
    History::default().extend(&etcd).unwrap();
}

fn short_certificates_are_renewed_before_they_expire(juju: Version) {
    let etcd = deployed(juju, 1, &[]);
    let provider = Provider::related(&etcd, Generation::One);
    provider.sign_for(if is_simulated() { 240 } else { 60 });
    etcd.settle("the unit has a certificate", |etcd| {
        provider.answer(etcd);
        etcd.what_is_wrong().is_none()
    });
    let file = etcd.model.root("etcd/0").unwrap().join("etc/quorate/etcd-0/tls/member.pem");
    let expiry_s = || tls::make::inspect(&fs::read_to_string(&file).unwrap()).unwrap().not_after;
    for _ in 0..if is_simulated() { 4 } else { 1 } {
        let expires_s = expiry_s();
        time_until(&etcd, "the certificate is renewed", || {
            provider.answer(&etcd);
            assert!(etcd.unix_s() < expiry_s(), "the certificate has expired");
            expiry_s() > expires_s
        });
    }
    etcd.settle("the unit is healthy", |etcd| {
        provider.answer(etcd);
        etcd.what_is_wrong().is_none()
    });
    History::default().extend(&etcd).unwrap();
}

fn writes_resume_soon_after_all_addresses_change(juju: Version) {
    all_addresses_change(&healthy(juju, 3, &[]));
}

fn writes_resume_soon_after_all_addresses_change_with_tls(juju: Version) {
    all_addresses_change(&healthy(juju, 3, &[TLS]));
}

fn all_addresses_change(etcd: &Etcd) {
    let mut history = History::default();
    history.extend(etcd).unwrap();
    for unit in etcd.units() {
        etcd.model.kill_machine(&unit).unwrap();
        etcd.model.change_address(&unit).unwrap();
    }
    let hooks_before = etcd.model.hook_count();
    etcd.units().iter().for_each(|unit| etcd.model.start_machine(unit).unwrap());

    // No member can be ready before the first hook has published its address.
    let first = time_until(etcd, "a hook ends", || etcd.model.hook_count() > hooks_before);
    assert_within(first, 5);
    let journal = etcd.model.journal();
    let shown = &etcd.model.status().units[&journal[hooks_before].unit].status;
    assert!(!is_simulated() || shown.status != "active", "{shown:?}");

    let took = time_until(etcd, "all units are healthy", || etcd.what_is_wrong().is_none());
    assert_within(took, 40);
    etcd.model.drain().unwrap();
    history.extend(etcd).unwrap();
    history.check_everywhere(etcd).unwrap();
}

/// The old address still works, as after `juju bind`. The Juju leader can sign only after the hook has ended.
fn member_keeps_its_address_until_its_certificate_names_the_new_one(juju: Version) {
    let etcd = healthy(juju, 3, &[TLS]);
    let unit = etcd.others(&etcd.juju_leader()).remove(0);
    let address = etcd.model.change_address(&unit).unwrap();
    let took = time_until(&etcd, "the member has moved", || {
        let is_published = etcd.peer_bag(&unit)["peer-url"].contains(&format!("//{address}:"));
        let is_listed = etcd.peer_bag(APP)["cluster"].contains(&format!("//{address}:"));
        is_published && is_listed && etcd.what_is_wrong().is_none()
    });
    assert_within(took, 30);
    etcd.model.drain().unwrap();
    History::default().extend(&etcd).unwrap();
}

fn no_hook_waits_for_the_restart_lock(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    assert_eq!(etcd.admin("etcd/0", &["lock", "take", "restart", "--ttl-s", "200"]).0, Some(0));
    etcd.model.kill_machine("etcd/0").unwrap();
    etcd.model.set_config(APP, &[("heartbeat-interval", "120")]).unwrap();
    let has_ended = || etcd.model.status().units["etcd/1"].running.is_empty();
    etcd.model.step();
    assert_within(time_until(&etcd, "the hook ends", has_ended), 5);
    etcd.model.start_machine("etcd/0").unwrap();
    let took = time_until(&etcd, "all members have the option", || {
        let has_it = |unit: &String| {
            let file = format!("etc/quorate/{}/member.env", unit.replace('/', "-"));
            fs::read_to_string(etcd.model.root(unit).unwrap().join(file))
                .unwrap()
                .contains("\"120\"")
        };
        etcd.units().iter().all(has_it) && etcd.what_is_wrong().is_none()
    });
    assert_within(took, 90);
}

fn juju_leader_that_cannot_leave_says_so_until_it_can(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    cannot_leave_stays_visible(&etcd, &etcd.juju_leader());
}

fn other_unit_that_cannot_leave_says_so_until_it_can(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    cannot_leave_stays_visible(&etcd, &etcd.others(&etcd.juju_leader())[0]);
}

/// Between the retries of its last hook, Juju shows the leaving unit only as being in error.
fn cannot_leave_stays_visible(etcd: &Etcd, leaving: &str) {
    let dead = etcd.others(leaving).into_iter().find(|unit| *unit != etcd.juju_leader()).unwrap();
    etcd.model.kill_machine(&dead).unwrap();
    etcd.model.wait(Duration::from_secs(10));
    etcd.model.remove_unit(leaving).unwrap();
    // Juju 4.0 runs no hook on the peers of a dying unit.
    etcd.model.update_status();
    let began = etcd.model.elapsed();
    time_until(etcd, "several hooks have failed", || {
        let (status, waited_s) = (etcd.model.status(), (etcd.model.elapsed() - began).as_secs());
        for shown in [&status.units[leaving].workload, &status.apps[APP].status] {
            assert!(waited_s < 20 || shown.message.contains("cannot leave"), "{shown:?}");
        }
        waited_s > 400
    });
    etcd.model.force_remove_unit(&dead).unwrap();
    etcd.model.update_status();
    assert_within(time_until(etcd, "the unit has left", || etcd.units().len() == 1), 30);
    etcd.settle("the last unit is healthy", |etcd| etcd.what_is_wrong().is_none());
    History::default().extend(etcd).unwrap();
}

fn dead_juju_leader_is_reported_when_its_lease_ends(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    etcd.model.drain().unwrap();
    let dead = etcd.juju_leader();
    etcd.model.kill_machine(&dead).unwrap();
    let took = time_until(&etcd, "the application names the unit", || {
        etcd.model.status().apps[APP].status.message.contains(&format!("{dead} is unreachable"))
    });
    assert!((60..70).contains(&took.as_secs()), "{took:?}");
    etcd.model.start_machine(&dead).unwrap();
    assert_within(time_until(&etcd, "it is back", || etcd.what_is_wrong().is_none()), 20);
    History::default().extend(&etcd).unwrap();
}

fn healthy_units_run_no_hook_by_themselves(juju: Version) {
    let etcd = healthy(juju, 3, &[TLS, ("auth", "true")]);
    etcd.model.drain().unwrap();
    let hooks = etcd.model.hook_count();
    etcd.model.pass(HOUR / 2);
    etcd.model.drain().unwrap();
    assert_eq!(etcd.model.hook_count(), hooks);
}
