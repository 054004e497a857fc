//! A status gives the cause and then a remedy in Juju's terms.

use std::time::Duration;

use model::{Answer, Version};
use quorate_tests::cases;
use serde_json::json;

use super::{UNIT, healthy};
use crate::common::{APP, Etcd, Generation, Provider, Suite};
use crate::fake::refusal;

/// Long enough for members to miss one that is silent.
const SILENCE: Duration = Duration::from_secs(10);

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.simulated(),
        status_of_a_new_unit_names_no_flag_of_the_server,
        status_says_that_a_disk_is_full,
        status_advises_no_removal_during_a_restart,
        status_of_a_cut_off_juju_leader_says_no_quorum,
        status_shows_a_ca_rotation_until_credentials_are_packaged_again,
        status_shows_archived_data_until_it_is_deleted,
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
}

fn member_name(unit: &str) -> String {
    unit.replace('/', "-")
}

fn status_of_a_new_unit_names_no_flag_of_the_server() {
    let etcd = healthy(1);
    etcd.world().conditions.cut_off.insert(member_name("etcd/1"));
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.settle("the new unit tries to join", |etcd| etcd.message("etcd/1").starts_with("joining"));
    etcd.update();
    let expected = "joining: no member of the cluster answers at the seeds yet; check the other units and the network";
    assert_eq!(etcd.message("etcd/1"), expected);
    assert_eq!(etcd.app_message(), format!("etcd/1: {expected}"));
}

fn status_says_that_a_disk_is_full() {
    let etcd = healthy(3);
    etcd.world().conditions.full_disks.insert(member_name("etcd/2"));
    etcd.notice();
    let expected = "etcd/2 cannot write, because its disk is full: free or add disk space";
    etcd.assert_shows("etcd/2", "blocked: Degraded");
    for unit in etcd.units() {
        etcd.assert_shows(&unit, expected);
        let health = etcd.model.run_action(&unit, "health", &json!({})).unwrap();
        assert_eq!(health.results["advice"], expected);
    }
    assert!(etcd.app_message().ends_with(expected), "{}", etcd.app_message());
}

/// The other units learn nothing of a restart before the restarting unit's hook has ended.
fn status_advises_no_removal_during_a_restart() {
    let etcd = healthy(3);
    etcd.model.kill_machine("etcd/2").unwrap();
    etcd.notice();
    etcd.assert_shows(UNIT, "etcd/2 is unreachable: if this lasts, check");
    etcd.model.start_machine("etcd/2").unwrap();
    etcd.set(&[("heartbeat-interval", "150")]);
    etcd.becomes_healthy();
    assert_eq!(etcd.calls("remove-unit"), 0);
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
    run("renew-certificates", json!({ "authority": true }));
    etcd.assert_shows(UNIT, "rotating the CA (tls-grace)");
    etcd.settle("the rotation is over", |etcd| {
        etcd.assert_shows(UNIT, "action package-client-credentials");
        etcd.message(UNIT).contains("retired CA")
    });
    run("package-client-credentials", json!({}));
    assert_eq!(etcd.message(UNIT), "Healthy with 1 known peer");
}

fn status_shows_archived_data_until_it_is_deleted() {
    let etcd = healthy(3);
    assert_eq!(etcd.admin(UNIT, &["leave"]).0, Some(0));
    etcd.becomes_healthy();
    let entries = std::fs::read_dir(etcd.data_dir(UNIT)).unwrap().flatten();
    let mut names = entries.map(|entry| entry.file_name().into_string().unwrap());
    let archive = names.find(|name| name.starts_with("member.old-")).unwrap();
    etcd.assert_shows(UNIT, "active: Healthy with 3 known peers; archived data in ");
    etcd.assert_shows(UNIT, &format!("{}: delete it", archive.trim_start_matches("member.old")));
    std::fs::remove_dir_all(etcd.data_dir(UNIT).join(archive)).unwrap();
    etcd.update();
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
    etcd.answer("release fetch", Some(crate::fake::failure(4, &reason)));
    etcd.set(&[("bin-source", "http://x/y"), ("source-sum", &"7".repeat(64))]);
    for message in [etcd.message(UNIT), etcd.app_message()] {
        assert!(message.contains("cannot install release: on and on"), "{message}");
        assert!(message.ends_with("...; check the archive and source-sum"), "{message}");
    }
    assert!(etcd.model.log().iter().any(|line| line.contains(&reason)));
}
