//! A member that is only slow makes its unit `waiting`, never `blocked`.

use model::{Answer, Version};
use quorate_tests::cases;
use serde_json::json;

use super::{UNIT, healthy};
use crate::common::{Etcd, Suite};
use crate::fake::{failure, refusal};

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.simulated(),
        slow_member_is_awaited_at_every_request,
        slow_member_postpones_the_restart_of_another
    );
}

fn slow_member_is_awaited_at_every_request() {
    let backups = tempfile::tempdir().unwrap();
    let config = [("auth", "true"), ("backup-directory", backups.path().to_str().unwrap())];
    let etcd = Etcd::healthy_on(Version::V3_6, 7, 1, &config);
    let late = || failure(1, "no response in time");
    let denied = json!({ "error": { "kind": "denied", "cause": "no", "message": "no" } });
    let denied = Answer { stdout: denied.to_string(), ..late() };
    for (call, answer, status, text) in [
        ("quorate admin", late(), "waiting: ", "the member does not respond"),
        ("auth --changes", late(), "waiting: ", "cannot update users"),
        ("auth --changes", refusal("no-quorum"), "waiting: ", "cannot update users"),
        ("auth --changes", refusal("failed-precondition"), "blocked: ", "cannot update users"),
        ("role list", late(), "waiting: ", "backups are failing"),
        ("role list", denied, "blocked: ", "set option backup-user"),
    ] {
        etcd.answer(call, Some(answer));
        etcd.update();
        etcd.assert_shows(UNIT, status);
        etcd.assert_shows(UNIT, text);
        etcd.answer(call, None);
        etcd.becomes_healthy();
    }
    etcd.answer("role list", Some(late()));
    etcd.settle("a lasting failure of backups needs the operator", |etcd| {
        etcd.model.status().units[UNIT].status.status == "blocked"
    });
}

fn slow_member_postpones_the_restart_of_another() {
    let etcd = healthy(3);
    let mut status = etcd.agent(UNIT).unwrap();
    let members = status["members"].as_array_mut().unwrap();
    let lagging = members.iter_mut().find(|member| member["name"] == "etcd-1").unwrap();
    lagging["impairments"] = json!(["lagging"]);
    let call = "quorate-etcd-0/admin.sock --timeout-s 15 status";
    etcd.answer(call, Some(Answer { stdout: status.to_string(), ..Answer::default() }));
    etcd.set(&[("heartbeat-interval", "150")]);
    etcd.model.wait(std::time::Duration::from_secs(15));
    etcd.model.drain().unwrap();
    etcd.assert_shows(UNIT, "waiting: ");
    etcd.assert_shows(UNIT, "restart postponed, etcd/1");
    etcd.answer(call, None);
    etcd.becomes_healthy();
}
