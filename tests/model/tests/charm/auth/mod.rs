//! The authentication tests, and their shared helpers.

pub mod etcd_client;
pub mod option;
pub mod requirer;

use model::{Bag, Options, Version};
use serde_json::Value;

use crate::common::{APP, Etcd, Etcdctl};

/// Keeps logins fast in a debug build.
const CHEAP_HASHES: (&str, &str) = ("extra-args", "--bcrypt-cost=4");

fn deployed(seed: u64, count: u32, juju: Version, config: &[(&str, &str)]) -> Etcd {
    let options = Options { seed, is_parallel: true, juju, ..Options::default() };
    Etcd::deployed_as(options, count, &[config, &[CHEAP_HASHES]].concat(), &[])
}

/// The users and roles according to a unit's member; null while it does not respond.
fn users(etcd: &Etcd, unit: &str) -> Value {
    etcd.admin(unit, &["auth"]).1
}

fn is_enabled(etcd: &Etcd) -> bool {
    users(etcd, &etcd.units()[0])["enabled"] == true
}

fn becomes_enabled(etcd: &Etcd) {
    etcd.settle("authentication is enabled", is_enabled);
    etcd.becomes_healthy();
}

/// Waits until the application shows `status` with `words`.
pub fn shows(etcd: &Etcd, status: &str, words: &str) {
    etcd.settle(words, |etcd| {
        let shown = &etcd.model.status().apps[APP].status;
        shown.status == status && shown.message.contains(words)
    });
}

/// `name:password` of root, if the charm has generated the password.
fn generated_root(etcd: &Etcd) -> Option<String> {
    let (_, content) =
        etcd.model.secrets_of(APP).into_iter().find(|(label, _)| label == "quorate-passwords")?;
    Some(format!("root:{}", content.get("root")?))
}

/// Runs an action that has to complete.
fn done(etcd: &Etcd, unit: &str, action: &str, params: Value) -> Bag {
    let outcome = etcd.model.run_action(unit, action, &params).unwrap();
    assert_eq!(outcome.status, "completed", "{action}: {}", outcome.message);
    outcome.results
}

#[track_caller]
pub fn assert_refused(client: &Etcdctl, words: &[&str], reason: &str) {
    let error = client.run(words).expect_err(reason);
    assert!(error.contains(reason), "{words:?}: {error}");
}

/// How often the charm has restarted members.
fn restarts(etcd: &Etcd) -> usize {
    etcd.model.log().iter().filter(|line| line.contains("restarting release")).count()
}
