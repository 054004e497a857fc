//! TLS on a cluster that is in use.

use model::{Options, Version};
use serde_json::{Value, json};

use super::{
    GRACE, answers_plain, becomes_plain, becomes_tls, client, is_all_tls, phases, relate_client,
    starts,
};
use crate::common::{APP, Etcd, SteadyWrites};

/// TLS is enabled and disabled again while a client writes and follows the published settings.
pub fn running_cluster_turns_tls_on_and_off_and_refuses_no_write() {
    let etcd = Etcd::deployed(65, 3);
    etcd.model.set_config(APP, &[GRACE]).unwrap();
    relate_client(&etcd);
    etcd.becomes_healthy();
    etcd.settle("the client is told", |etcd| {
        etcd.model.databag("etcd:db", "etcd/0").contains_key("connection_string")
    });
    let writes = SteadyWrites::start(&etcd);
    etcd.model.set_config(APP, &[("tls", "true")]).unwrap();
    etcd.settle("TLS is on", |etcd| {
        neighbours_only(etcd);
        is_all_tls(etcd)
    });
    assert!(!answers_plain(&etcd, "etcd/0", 2379) && !answers_plain(&etcd, "etcd/0", 2380));
    etcd.model.set_config(APP, &[("tls", "false")]).unwrap();
    etcd.settle("TLS is off", |etcd| {
        neighbours_only(etcd);
        phases(etcd).iter().all(String::is_empty) && etcd.what_is_wrong().is_none()
    });
    becomes_plain(&etcd);
    assert!(answers_plain(&etcd, "etcd/0", 2379));
    writes.end();
    etcd.hooks_never_failed();
}

/// Juju 4.0 keeps listing removed units. The TLS rollout must not wait for their confirmation.
pub fn running_cluster_turns_tls_on_after_units_were_removed() {
    let options =
        Options { seed: 67, is_parallel: true, juju: Version::V4_0, ..Options::default() };
    let etcd = Etcd::deployed_as(options, 4, &[GRACE], &[]);
    relate_client(&etcd);
    etcd.becomes_healthy();
    etcd.model.remove_unit("etcd/2").unwrap();
    etcd.allow_update_status();
    etcd.becomes_healthy();
    etcd.model.kill_machine("etcd/3").unwrap();
    etcd.model.force_remove_unit("etcd/3").unwrap();
    etcd.becomes_healthy();
    etcd.model.set_config(APP, &[("tls", "true")]).unwrap();
    becomes_tls(&etcd);
}

/// At no moment are two units more than one phase apart.
fn neighbours_only(etcd: &Etcd) {
    let rank = |phase: &String| ["", "both", "moved", "tls"].iter().position(|name| name == phase);
    let ranks: Vec<usize> = phases(etcd).iter().map(|phase| rank(phase).unwrap()).collect();
    let (low, high) = (ranks.iter().min().unwrap(), ranks.iter().max().unwrap());
    assert!(high - low <= 1, "{:?}", phases(etcd));
}

/// Every unit gets a new key and certificate, by action.
pub fn running_cluster_renews_certificates_without_a_restart() {
    let etcd = super::deployed(66, 3, Version::V3_6);
    becomes_tls(&etcd);
    let writes = SteadyWrites::start(&etcd);
    let starts_before = starts(&etcd);
    let shown = |unit: &String| {
        std::fs::read_to_string(super::tls_folder(&etcd, unit).join("member.pem")).unwrap()
    };
    let before: Vec<String> = etcd.units().iter().map(shown).collect();
    for unit in etcd.units() {
        let outcome = etcd.model.run_action(&unit, "renew-certificates", &json!({})).unwrap();
        assert_eq!(outcome.status, "completed", "{}", outcome.message);
        assert!(["renewed", "requested"].contains(&outcome.results["state"].as_str()));
    }
    etcd.settle("everybody has a new certificate", |etcd| {
        etcd.units().iter().map(shown).zip(&before).all(|(now, before)| now != *before)
    });
    becomes_tls(&etcd);
    assert_eq!(starts(&etcd), starts_before, "certificates change without a restart");
    client(&etcd).put("after", "new");
    writes.end();
    let health = etcd.model.run_action("etcd/0", "health", &Value::Null).unwrap();
    assert_eq!(health.results["cluster"], "healthy", "{:?}", health.results);
}
