//! The unit's own runs of `juju-exec` in a Juju whose hooks are slow, fail or cannot run.

use std::time::Duration;

use model::{EXEC_HOOK, Options, Version};
use quorate_tests::cases;

use super::{
    TLS, accepts_http, assert_http_ends_at, assert_within, begin_grace, deployed_as, healthy,
    options, run_for, time_until,
};
use crate::common::{APP, Etcd, Suite};

const UNIT: &str = "etcd/0";

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.scenario(),
        change_to_tls_runs_one_own_hook_for_two_of_juju_at_most,
        one_own_hook_at_most_runs_before_a_pending_hook,
        waiting_runs_no_hook,
        writes_resume_after_all_addresses_change_with_slow_hooks,
        tls_grace_ends_after_the_controller_was_away,
        tls_grace_ends_after_the_agent_was_stopped,
        tls_grace_ends_after_a_failed_hook_was_skipped
    );
}

fn healthy_with_hooks_of(hook_s: u64, juju: Version, count: u32) -> Etcd {
    let hook_time = Duration::from_secs(hook_s);
    let etcd =
        deployed_as(Options { hook_time: hook_time..=hook_time, ..options(juju) }, count, &[]);
    etcd.becomes_healthy();
    etcd.model.drain().unwrap();
    etcd
}

/// The numbers of the units' own runs and of Juju's hooks, from entry `first` of the journal on.
fn hooks_since(etcd: &Etcd, first: usize) -> (usize, usize) {
    let journal = etcd.model.journal();
    let own = journal[first..].iter().filter(|entry| entry.hook == EXEC_HOOK).count();
    (own, journal.len() - first - own)
}

fn change_to_tls_runs_one_own_hook_for_two_of_juju_at_most(juju: Version) {
    let etcd = healthy_with_hooks_of(3, juju, 3);
    let first = etcd.model.hook_count();
    etcd.model.set_config(APP, &[TLS, ("tls-grace", "60")]).unwrap();
    let took = time_until(&etcd, "all units are healthy with TLS", || {
        let has_tls = etcd.peer_bag(APP).get("tls-phase").is_some_and(|phase| phase == "tls");
        has_tls && !accepts_http(&etcd) && etcd.what_is_wrong().is_none()
    });
    run_for(&etcd, Duration::from_secs(60));
    let (own, of_juju) = hooks_since(&etcd, first);
    println!("{own} own hooks and {of_juju} of Juju {juju} in {} s", took.as_secs());
    assert!(2 * own <= of_juju, "{own} own hooks for {of_juju} of Juju");
}

/// The member restarts again and again, so there is always news.
fn one_own_hook_at_most_runs_before_a_pending_hook(juju: Version) {
    let etcd = healthy_with_hooks_of(10, juju, 1);
    begin_grace(&etcd, 3600);
    for keep in 8..20 {
        for verb in ["stop", "start"] {
            etcd.model.systemctl(UNIT, &[verb, "quorate-etcd-0.service"]).unwrap();
        }
        run_for(&etcd, Duration::from_secs(keep - 8));
        time_until(&etcd, "no hook runs", || etcd.model.status().units[UNIT].running.is_empty());
        let first = etcd.model.hook_count();
        etcd.model.set_config(APP, &[("backup-keep", &keep.to_string())]).unwrap();
        time_until(&etcd, "config-changed has run", || {
            let (own, of_juju) = hooks_since(&etcd, first);
            assert!(own <= 1, "{own} own hooks ran before config-changed");
            of_juju > 0
        });
    }
}

fn waiting_runs_no_hook(juju: Version) {
    let etcd = healthy(juju, 3, &[]);
    let assert_no_hook_runs = |what: &str| {
        // Long enough for the status to advise on a fault that lasts.
        run_for(&etcd, Duration::from_secs(180));
        let first = etcd.model.hook_count();
        run_for(&etcd, Duration::from_secs(400));
        assert_eq!(hooks_since(&etcd, first), (0, 0), "{what}");
    };
    begin_grace(&etcd, 3600);
    assert_no_hook_runs("during tls-grace");
    etcd.model.set_config(APP, &[("port", "0")]).unwrap();
    assert_no_hook_runs("with an invalid option");
    etcd.model.kill_machine(&etcd.others(&etcd.juju_leader())[0]).unwrap();
    assert_no_hook_runs("while a member is down");
}

fn writes_resume_after_all_addresses_change_with_slow_hooks(juju: Version) {
    let etcd = healthy_with_hooks_of(10, juju, 3);
    for unit in etcd.units() {
        etcd.model.kill_machine(&unit).unwrap();
        etcd.model.change_address(&unit).unwrap();
        etcd.model.start_machine(&unit).unwrap();
    }
    let is_ready = |unit: &String| etcd.agent(unit).is_some_and(|told| told["is_ready"] == true);
    let took = time_until(&etcd, "a member has a quorum", || etcd.units().iter().any(is_ready));
    println!("writes resumed after {} s", took.as_secs());
    assert_within(took, 110);
    time_until(&etcd, "all units are healthy", || etcd.what_is_wrong().is_none());
}

/// A unit in a grace period of 200 s, with no hook pending. Also returns the Unix time of the period's end.
fn in_grace(juju: Version) -> (Etcd, i64) {
    let etcd = healthy(juju, 1, &[]);
    let end_s = begin_grace(&etcd, 200);
    etcd.model.drain().unwrap();
    (etcd, end_s)
}

fn tls_grace_ends_after_the_controller_was_away(juju: Version) {
    let (etcd, _) = in_grace(juju);
    etcd.model.stop_controller();
    run_for(&etcd, Duration::from_secs(900));
    assert!(accepts_http(&etcd));
    etcd.model.start_controller();
    assert_http_ends_at(&etcd, etcd.unix_s());
}

fn tls_grace_ends_after_the_agent_was_stopped(juju: Version) {
    let (etcd, _) = in_grace(juju);
    etcd.model.stop_agent(UNIT).unwrap();
    run_for(&etcd, Duration::from_secs(900));
    assert!(accepts_http(&etcd));
    etcd.model.start_agent(UNIT).unwrap();
    assert_http_ends_at(&etcd, etcd.unix_s());
}

/// `juju resolved --no-retry`, after which Juju runs no hook.
fn tls_grace_ends_after_a_failed_hook_was_skipped(juju: Version) {
    let (etcd, end_s) = in_grace(juju);
    etcd.model.break_tool("config-get", Some("no answer"));
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    etcd.model.break_tool("config-get", None);
    etcd.model.resolve(UNIT, false).unwrap();
    assert_http_ends_at(&etcd, end_s);
}
