//! A status gives the cause and then a remedy in Juju's terms.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use model::{Answer, Version};
use quorate_tests::cases;
use serde_json::json;

use super::{UNIT, healthy};
use crate::actions::confirmed;
use crate::common::{APP, Etcd, Generation, Provider, Suite};
use crate::fake::{failure, refusal};

/// Long enough for members to miss one that is silent.
const SILENCE: Duration = Duration::from_secs(10);

/// Long enough for a fault that may pass by itself to get its remedy.
const LASTING: Duration = Duration::from_secs(130);

/// A clause that begins with one of these words tells the operator to do something.
const ADVICE: &str =
    "afterwards, check delete finish if juju remove repair run see set sign start wait";

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.scenario(),
        status_gives_no_advice_during_normal_operations,
        status_gives_advice_once_a_fault_has_lasted,
        status_of_the_application_follows_a_failed_hook,
        status_of_the_application_follows_the_remedy_of_a_blocked_unit,
        status_warns_that_an_archive_may_hold_lost_writes
    );
    cases!(
        suite.simulated(),
        status_of_a_new_unit_names_no_flag_of_the_server,
        status_says_that_a_disk_is_full,
        status_of_a_cut_off_juju_leader_says_no_quorum,
        status_shows_a_ca_rotation_until_credentials_are_packaged_again,
        status_ignores_the_archive_of_a_member_that_has_rejoined,
        status_shows_a_request_without_a_certificate,
        status_shows_a_request_that_the_provider_has_not_signed,
        status_shows_a_live_voter_whose_unit_is_gone,
        status_counts_voters_and_shows_one_without_a_unit,
        status_keeps_its_remedy_and_logs_the_full_text
    );
}

impl Etcd {
    fn message(&self, unit: &str) -> String {
        self.model.status().units[unit].status.message.clone()
    }

    fn app_message(&self) -> String {
        self.model.status().apps[APP].status.message.clone()
    }

    /// Lets the members notice a fault, and runs update-status.
    fn notice(&self) {
        self.model.wait(SILENCE);
        self.update();
    }

    /// Lets a fault last that the units have noticed.
    fn let_last(&self) {
        self.model.pass(LASTING);
        self.model.drain().unwrap();
    }

    /// Waits until all units are healthy, and asserts that no status since the last call has advised anything.
    #[track_caller]
    fn assert_no_advice(&self, operation: &str) {
        // Juju may run a hook at any moment of the operation.
        for _ in 0..100 {
            self.model.update_status();
            self.model.step();
            self.model.wait(Duration::from_millis(300));
        }
        self.becomes_healthy();
        let is_advice = |call: &&String| {
            let mut first_words =
                call.split([':', ';']).skip(1).filter_map(|clause| clause.split(' ').nth(1));
            first_words.any(|word| ADVICE.split(' ').any(|verb| verb == word))
        };
        let calls = std::mem::take(&mut self.world().calls);
        let statuses = calls.iter().filter(|call| call.contains(" status-set "));
        let advice: BTreeSet<_> = statuses.filter(is_advice).collect();
        assert!(advice.is_empty(), "{operation}: {advice:#?}");
    }
}

fn member_name(unit: &str) -> String {
    unit.replace('/', "-")
}

fn status_gives_no_advice_during_normal_operations(juju: Version) {
    let etcd = Etcd::deployed_on(juju, 7, 3, &[("tls-grace", "20")]);
    etcd.assert_no_advice("deployment");
    etcd.model.add_units(APP, 2, &[]).unwrap();
    etcd.assert_no_advice("scale-out");
    for unit in ["etcd/0", "etcd/3", "etcd/4"] {
        etcd.model.remove_unit(unit).unwrap();
    }
    etcd.assert_no_advice("scale-in");
    for config in [("heartbeat-interval", "150"), ("tls", "true"), ("auth", "true")] {
        etcd.model.set_config(APP, &[config]).unwrap();
        etcd.assert_no_advice(config.0);
    }
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.assert_no_advice("scale-out under TLS");
    let authority = json!({ "authority": true });
    confirmed(&etcd, &etcd.juju_leader(), "renew-certificates", authority);
    etcd.assert_no_advice("new CA");
    let checksum = "7".repeat(64);
    etcd.world().releases.insert(checksum.clone(), "another release");
    etcd.model.refresh(APP, &etcd.charm()).unwrap();
    etcd.model.set_config(APP, &[("bin-source", "http://x/y"), ("source-sum", &checksum)]).unwrap();
    etcd.assert_no_advice("refresh");
    etcd.model.set_config(APP, &[("auth", "false"), ("tls", "false")]).unwrap();
    etcd.assert_no_advice("TLS off");
}

/// No unit can tell a member that restarts from one that is lost, except by waiting.
fn status_gives_advice_once_a_fault_has_lasted(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 3, &[]);
    let cause = "Degraded with 3 known peers: etcd/2 is unreachable";
    for _ in 0..2 {
        etcd.model.kill_machine("etcd/2").unwrap();
        etcd.notice();
        assert_eq!(etcd.message(UNIT), cause);
        etcd.let_last();
        assert_eq!(etcd.message(UNIT), format!("{cause}: check machines and network"));
        etcd.model.start_machine("etcd/2").unwrap();
        etcd.becomes_healthy();
    }
}

/// Juju keeps the status that the leader has set, and tells the leader nothing of a hook that succeeds at last.
fn status_of_the_application_follows_a_failed_hook(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 2, &[]);
    let unit = etcd.others(&etcd.juju_leader()).remove(0);
    let call = format!("{unit} config-get");
    for (keep, is_retried) in [("8", true), ("9", false), ("10", true)] {
        etcd.answer(&call, Some(failure(1, "connection is shut down")));
        etcd.model.set_config(APP, &[("backup-keep", keep)]).unwrap();
        let _ = etcd.model.drain();
        etcd.model.update_status();
        let _ = etcd.model.drain();
        assert_eq!(etcd.app_message(), format!("{unit}: hook failed: \"config-changed\""));
        etcd.answer(&call, None);
        etcd.model.resolve(&unit, is_retried).unwrap();
        etcd.model.drain().unwrap();
        assert_eq!(etcd.app_message(), "Healthy with 2 known peers");
    }
}

fn status_of_the_application_follows_the_remedy_of_a_blocked_unit(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 7, 3, &[]);
    let unit = etcd.others(&etcd.juju_leader()).remove(0);
    let call = format!("{unit} config-get");
    for (config, option) in [(r#"{"port":0}"#, "port"), (r#"{"tls-grace":-1}"#, "tls-grace")] {
        etcd.answer(&call, Some(Answer { stdout: config.into(), ..Answer::default() }));
        // The leader may run its hook first.
        etcd.update();
        etcd.assert_shows(&unit, &format!("blocked: option {option}"));
        assert_eq!(etcd.app_message(), format!("{unit}: {}", etcd.message(&unit)));
    }
}

/// The writes since the backup are nowhere else.
fn status_warns_that_an_archive_may_hold_lost_writes(juju: Version) {
    let backups = tempfile::tempdir().unwrap();
    let etcd =
        Etcd::healthy_on(juju, 7, 1, &[("backup-directory", backups.path().to_str().unwrap())]);
    let backup = etcd.model.run_action(UNIT, "create-backup", &json!({})).unwrap();
    etcd.store().put("key", "newer than the backup");
    let parameters = json!({ "backup-id": backup.results["backup-id"] });
    confirmed(&etcd, UNIT, "restore", parameters);
    etcd.becomes_healthy();
    assert!(etcd.message(UNIT).ends_with(" may hold lost writes"), "{}", etcd.message(UNIT));
    let archive = archive_in(&etcd.data_dir(UNIT));
    etcd.assert_shows(UNIT, archive.extension().unwrap().to_str().unwrap());
    std::fs::remove_dir_all(archive).unwrap();
    etcd.update();
    assert_eq!(etcd.message(UNIT), "Healthy with 1 known peer");
}

fn archive_in(folder: &Path) -> PathBuf {
    let mut entries = std::fs::read_dir(folder).unwrap().flatten();
    entries.find(|entry| entry.file_name().to_str().unwrap().contains(".old-")).unwrap().path()
}

fn status_of_a_new_unit_names_no_flag_of_the_server() {
    let etcd = healthy(1);
    etcd.world().conditions.cut_off.insert(member_name("etcd/1"));
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.settle("the new unit tries to join", |etcd| etcd.message("etcd/1").starts_with("joining"));
    etcd.update();
    etcd.let_last();
    let expected = "joining: no member of the cluster answers at the seeds yet; check the other units and the network";
    assert_eq!(etcd.message("etcd/1"), expected);
    assert_eq!(etcd.app_message(), "waiting for etcd/1");
}

fn status_says_that_a_disk_is_full() {
    let etcd = healthy(3);
    etcd.world().conditions.full_disks.insert(member_name("etcd/2"));
    etcd.notice();
    let expected = "etcd/2 cannot write, because its disk is full: free or add space";
    etcd.assert_shows("etcd/2", "blocked: Degraded");
    for unit in etcd.units() {
        etcd.assert_shows(&unit, expected);
        let health = etcd.model.run_action(&unit, "health", &json!({})).unwrap();
        assert_eq!(health.results["advice"], expected);
    }
    assert!(etcd.app_message().ends_with(expected), "{}", etcd.app_message());
}

fn status_of_a_cut_off_juju_leader_says_no_quorum() {
    let etcd = healthy(3);
    let leader = etcd.juju_leader();
    etcd.world().conditions.cut_off.insert(member_name(&leader));
    for state in ["member", "starting"] {
        etcd.notice();
        assert_eq!(etcd.agent(&leader).unwrap()["state"], state);
        etcd.assert_shows(&leader, "waiting: Down with 3 known peers: no quorum");
        assert!(etcd.app_message().contains("no quorum"), "{}", etcd.app_message());
        let health = etcd.model.run_action(&leader, "health", &json!({})).unwrap();
        assert!(health.message.starts_with("the cluster is down: no quorum"), "{health:?}");
        assert!(health.message.ends_with("check machines and network"), "{health:?}");
        let service = format!("quorate-{}.service", member_name(&leader));
        for verb in ["stop", "start"] {
            assert_eq!(etcd.model.systemctl(&leader, &[verb, &service]).unwrap().0, 0);
        }
    }
}

fn status_shows_a_ca_rotation_until_credentials_are_packaged_again() {
    let etcd = Etcd::healthy_on(Version::V3_6, 7, 1, &[("tls", "true"), ("tls-grace", "600")]);
    let run = |action, parameters| {
        let outcome = etcd.model.run_action(UNIT, action, &parameters).unwrap();
        assert_eq!(outcome.status, "completed", "{}", outcome.message);
    };
    run("package-client-credentials", json!({}));
    confirmed(&etcd, UNIT, "renew-certificates", json!({ "authority": true }));
    etcd.assert_shows(UNIT, "rotating the CA (tls-grace)");
    etcd.settle("the rotation is over", |etcd| {
        etcd.assert_shows(UNIT, "run package-client-credentials");
        etcd.message(UNIT).contains("retired CA")
    });
    run("package-client-credentials", json!({}));
    assert_eq!(etcd.message(UNIT), "Healthy with 1 known peer");
}

/// The cluster has all of its writes, and the member deletes old archives by itself.
fn status_ignores_the_archive_of_a_member_that_has_rejoined() {
    let etcd = healthy(3);
    assert_eq!(etcd.admin(UNIT, &["leave"]).0, Some(0));
    etcd.becomes_healthy();
    assert!(archive_in(&etcd.data_dir(UNIT)).is_dir());
    assert_eq!(etcd.message(UNIT), "Healthy with 3 known peers");
}

fn status_shows_a_request_without_a_certificate() {
    let etcd = Etcd::healthy_on(Version::V3_6, 7, 1, &[("tls", "true"), ("auth", "true")]);
    etcd.model.deploy_consumer("app", 1).unwrap();
    let relation = etcd.model.relate("app:etcd", "etcd:etcd-client").unwrap();
    etcd.model.drain().unwrap();
    assert_eq!(etcd.message(UNIT), "Healthy with 1 known peer", "nothing is requested yet");
    etcd.model.write_databag(relation, "app", &[("prefix", "/app/")]).unwrap();
    etcd.model.drain().unwrap();
    etcd.assert_shows(UNIT, "etcd-client: application app sent no certificate: set its mtls-cert");
    assert_eq!(etcd.app_message(), etcd.message(UNIT));
    crate::auth::requirer::request(&etcd, "app", relation);
    etcd.becomes_healthy();
}

/// With manual-tls-certificates, a person signs each request.
fn status_shows_a_request_that_the_provider_has_not_signed() {
    let etcd = Etcd::deployed_on(Version::V3_6, 7, 1, &[]);
    let provider = Provider::related(&etcd, Generation::One);
    let becomes_healthy = || {
        etcd.settle("every request is signed", |etcd| {
            provider.answer(etcd);
            etcd.what_is_wrong().is_none()
        });
    };
    becomes_healthy();
    etcd.model.deploy_consumer("app", 1).unwrap();
    etcd.model.relate("app:etcd", "etcd:db").unwrap();
    etcd.model.drain().unwrap();
    etcd.assert_shows(UNIT, "waiting: application ca has not signed the CSR for application app");
    becomes_healthy();
    etcd.model.run_action(UNIT, "renew-certificates", &json!({})).unwrap();
    etcd.assert_shows(UNIT, "waiting: application ca has not signed the CSR for this unit");
    becomes_healthy();
}

/// Makes the first unit's member also list this live member.
fn list_member(etcd: &Etcd, name: &str, is_learner: bool) {
    let call = "quorate-etcd-0/admin.sock --timeout-s 15 status";
    etcd.answer(call, None);
    let mut status = etcd.agent(UNIT).unwrap();
    let member = json!({ "id": "ee", "name": name, "is_learner": is_learner, "is_alive": true });
    status["members"].as_array_mut().unwrap().push(member);
    etcd.answer(call, Some(Answer { stdout: status.to_string(), ..Answer::default() }));
    etcd.update();
}

fn status_shows_a_live_voter_whose_unit_is_gone() {
    let etcd = healthy(1);
    etcd.answer("remove etcd-7", Some(refusal("failed")));
    list_member(&etcd, "etcd-7", false);
    etcd.assert_shows(UNIT, "Degraded with 2 known peers: etcd/7 was removed");
}

fn status_counts_voters_and_shows_one_without_a_unit() {
    let etcd = healthy(1);
    list_member(&etcd, "by-hand", true);
    assert_eq!(etcd.message(UNIT), "Healthy with 1 known peer");
    list_member(&etcd, "by-hand", false);
    etcd.assert_shows(UNIT, "active: Healthy with 2 known peers; voter by-hand has no unit");
}

fn status_keeps_its_remedy_and_logs_the_full_text() {
    let etcd = healthy(1);
    let reason = format!("{}to the end", "on and on ".repeat(30));
    etcd.answer("release fetch", Some(failure(4, &reason)));
    etcd.set(&[("bin-source", "http://x/y"), ("source-sum", &"7".repeat(64))]);
    for message in [etcd.message(UNIT), etcd.app_message()] {
        assert!(message.contains("cannot install release: on and on"), "{message}");
        assert!(message.ends_with("...; check the archive and source-sum"), "{message}");
    }
    assert!(etcd.model.log().iter().any(|line| line.contains(&reason)));
}
