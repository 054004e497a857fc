//! Starting, restarting and stopping the member, and what it publishes.

use std::fs;
use std::time::Duration;

use model::Version;
use quorate_tests::cases;
use serde_json::Value;

use super::{UNIT, healthy};
use crate::common::{APP, Etcd, Suite};
use crate::fake::{failure, refusal};

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.scenario(),
        cluster_is_bootstrapped_only_after_juju_has_committed_the_bootstrap_unit
    );
    cases!(
        suite.simulated(),
        changed_option_restarts_once_and_a_bad_one_never,
        alarm_that_blocks_the_restart_lock_restarts_no_member
    );
    cases!(
        suite.scenario(),
        invalid_option_does_not_turn_tls_off,
        removed_unit_whose_member_restarts_without_a_quorum_keeps_its_vote,
        option_is_not_blamed_for_the_power_loss_of_another_unit
    );
    cases!(
        suite.simulated(),
        failed_start_is_finished_by_the_retry,
        member_that_left_by_hand_is_archived_and_rejoins
    );
    cases!(
        suite.scenario(),
        unit_without_a_cluster_is_not_waited_for,
        unit_that_stays_alone_publishes_only_its_own_address,
        status_does_not_advise_a_removal_that_was_made
    );
    cases!(suite.simulated(), scrape_job_is_published_once_and_prefers_a_metrics_url);
}

fn cluster_is_bootstrapped_only_after_juju_has_committed_the_bootstrap_unit(juju: Version) {
    let etcd = Etcd::deployed_on(juju, 7, 1, &[]);
    etcd.eventually("the bootstrap unit is chosen", || {
        etcd.model.step();
        etcd.peer_bag(APP).remove("founder")
    });
    assert_eq!(etcd.calls("systemctl start"), 0);
    etcd.becomes_healthy();
    assert_eq!(etcd.calls("systemctl start"), 1);
    etcd.forget_calls();
    etcd.update();
    let bootstrap = fs::read_to_string(etcd.path("etc/quorate/etcd-0/bootstrap.env")).unwrap();
    assert!(bootstrap.contains("STATE=\"existing\""), "{bootstrap}");
    assert_eq!(
        (etcd.calls("systemctl st"), etcd.calls("relation-set")),
        (0, 0),
        "nothing has changed"
    );
}

fn changed_option_restarts_once_and_a_bad_one_never() {
    let etcd = healthy(1);
    etcd.set(&[("port", "4001")]);
    etcd.update();
    assert_eq!(etcd.model.status().units[UNIT].ports, ["4001/tcp"]);
    etcd.set(&[("port", "70000")]);
    etcd.assert_shows(UNIT, "blocked: option port is 70000");
    etcd.answer("quorate check", Some(failure(1, "--max-wals: no use")));
    etcd.set(&[("port", "4002"), ("extra-args", "--max-wals=3")]);
    etcd.assert_shows(UNIT, "--max-wals");
    assert_eq!(etcd.calls("systemctl start"), 1);
    assert!(etcd.peer_bag(UNIT)["client-url"].ends_with(":4001"));
}

fn alarm_that_blocks_the_restart_lock_restarts_no_member() {
    let etcd = healthy(2);
    etcd.answer("lock take", Some(refusal("no-space")));
    etcd.set(&[("quota-backend-bytes", "4000000")]);
    etcd.model.wait(Duration::from_secs(35));
    etcd.model.drain().unwrap();
    etcd.assert_shows(UNIT, "blocked: cannot restart");
    assert!(etcd.calls("disarm") > 0 && etcd.calls("systemctl stop") == 0);
    etcd.answer("lock take", None);
    etcd.becomes_healthy();
    assert_eq!(etcd.calls("systemctl stop"), 2);
}

/// The new Juju leader has no last good options.
fn invalid_option_does_not_turn_tls_off(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 1, &[("tls", "true"), ("tls-grace", "0")]);
    etcd.set(&[("port", "0")]);
    etcd.model.move_leader(&etcd.model.add_units(APP, 1, &[]).unwrap()[0]).unwrap();
    etcd.model.drain().unwrap();
    etcd.update();
    assert_eq!(etcd.peer_bag(APP)["tls-phase"], "tls");
}

/// Both machines lost power, and only that of the removed unit is back.
fn removed_unit_whose_member_restarts_without_a_quorum_keeps_its_vote(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 2, &[]);
    etcd.units().iter().for_each(|unit| etcd.model.kill_machine(unit).unwrap());
    etcd.model.remove_unit(UNIT).unwrap();
    etcd.model.start_machine(UNIT).unwrap();
    assert!(etcd.next_failure().contains("cannot leave without losing quorum"));
    etcd.model.start_machine("etcd/1").unwrap();
    etcd.settle("one member is left", |etcd| {
        etcd.units().len() == 1 && etcd.what_is_wrong().is_none()
    });
}

fn option_is_not_blamed_for_the_power_loss_of_another_unit(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 2, &[]);
    etcd.model.set_config(APP, &[("quota-backend-bytes", "4000000")]).unwrap();
    etcd.world().power_loss =
        Some(("systemctl stop quorate-etcd-0", etcd.model.root("etcd/1").unwrap()));
    etcd.eventually("the power is lost", || {
        etcd.model.step();
        etcd.world().power_loss.is_none().then_some(())
    });
    etcd.model.kill_machine("etcd/1").unwrap();
    etcd.model.drain().unwrap();
    etcd.assert_shows(UNIT, "the change is retried");
    etcd.model.start_machine("etcd/1").unwrap();
    etcd.settle("the option is applied", |etcd| {
        let settings = fs::read_to_string(etcd.path("etc/quorate/etcd-0/member.env")).unwrap();
        settings.contains("4000000") && etcd.what_is_wrong().is_none()
    });
}

fn failed_start_is_finished_by_the_retry() {
    let etcd = Etcd::deployed(7, 1);
    etcd.answer("systemctl start", Some(failure(1, "Failed to start")));
    let failure = etcd.next_failure();
    assert!(
        failure.contains("systemctl start") && failure.contains("Failed to start"),
        "{failure}"
    );
    etcd.answer("systemctl start", None);
    etcd.settle("the member runs", |etcd| etcd.what_is_wrong().is_none());
}

fn member_that_left_by_hand_is_archived_and_rejoins() {
    let etcd = healthy(3);
    assert_eq!(etcd.admin(UNIT, &["leave"]).0, Some(0));
    etcd.becomes_healthy();
    let entries = fs::read_dir(etcd.data_dir(UNIT)).unwrap();
    assert!(
        entries.flatten().any(|entry| entry
            .file_name()
            .to_str()
            .unwrap()
            .starts_with("member.old-"))
    );
}

/// The addresses of the lost cluster are tried, but no hook waits for them or for a member that never joined.
fn unit_without_a_cluster_is_not_waited_for(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 1, &[]);
    let lost = etcd.model.address(UNIT).unwrap().to_string();
    etcd.model.force_remove_unit(UNIT).unwrap();
    let (began, unit) =
        (etcd.model.elapsed(), etcd.model.add_units(APP, 1, &[]).unwrap().remove(0));
    etcd.model.drain().unwrap();
    etcd.assert_shows(&unit, "blocked: no unit has the data of this cluster");
    assert!(
        fs::read_to_string(etcd.model.root(&unit).unwrap().join("etc/quorate/etcd-1/seeds"))
            .unwrap()
            .contains(&lost)
    );
    etcd.model.remove_unit(&unit).unwrap();
    etcd.model.drain().unwrap();
    assert!(
        etcd.units().is_empty() && etcd.model.elapsed() - began < Duration::from_secs(45),
        "{:?}",
        etcd.model.elapsed() - began
    );
}

/// The hook about the leaving unit may be the only one for that event.
fn unit_that_stays_alone_publishes_only_its_own_address(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 2, &[]);
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd.model.relate("app:etcd", "etcd:db").unwrap();
    etcd.model.drain().unwrap();
    etcd.model.remove_unit("etcd/1").unwrap();
    etcd.model.drain().unwrap();
    assert_eq!(etcd.model.databag("etcd:db", UNIT)["connection_string"], etcd.client_url(UNIT));
}

fn status_does_not_advise_a_removal_that_was_made(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 3, &[]);
    etcd.answer("remove etcd-2", Some(refusal("failed")));
    etcd.model.force_remove_unit("etcd/2").unwrap();
    etcd.model.wait(Duration::from_secs(10));
    etcd.update();
    etcd.assert_shows(
        UNIT,
        "active: Degraded with 3 known peers: etcd/2 was removed, its member is being removed",
    );
    etcd.answer("remove etcd-2", None);
    etcd.becomes_healthy();
}

fn scrape_job_is_published_once_and_prefers_a_metrics_url() {
    let etcd = healthy(1);
    etcd.model.deploy_consumer("collector", 1).unwrap();
    etcd.model.relate("collector:cos-agent", "etcd:cos-agent").unwrap();
    let address = etcd.model.address(UNIT).unwrap();
    for (flag, target) in [
        ("", format!("{address}:2379")),
        ("--listen-metrics-urls=http://0.0.0.0:2381", format!("{address}:2381")),
        (
            "--listen-metrics-urls http://127.0.0.1:2381,http://10.0.0.1:2381",
            "127.0.0.1:2381".to_owned(),
        ),
    ] {
        etcd.set(&[("extra-args", flag)]);
        let config: Value =
            serde_json::from_str(&etcd.model.databag("etcd:cos-agent", UNIT)["config"]).unwrap();
        let [job] = &config["metrics_scrape_jobs"].as_array().unwrap()[..] else {
            panic!("{config}")
        };
        assert_eq!(job["static_configs"][0]["targets"][0], target);
        assert!(job["scheme"] == "http" && job.get("tls_config").is_none());
        assert!(
            config["metrics_alert_rules"]["groups"][0]["rules"].is_array()
                && config["dashboards"][0].is_string()
        );
        for (key, empty) in
            [("log_alert_rules", "{}"), ("log_slots", "[]"), ("subordinate", "false")]
        {
            assert_eq!(config[key].to_string(), empty, "every collector version requires {key}");
        }
    }
    etcd.forget_calls();
    etcd.update();
    assert_eq!(etcd.calls("relation-set"), 0);
}
