//! Compaction and quota defaults, and the options of the earlier etcd charms.

use model::Version;

use super::common::{APP, Etcd};
use super::config::variable;

/// Quota and retention that all members run with.
fn settings(etcd: &Etcd) -> [String; 2] {
    let of = |unit: &String| {
        ["ETCD_QUOTA_BACKEND_BYTES", "ETCD_AUTO_COMPACTION_RETENTION"]
            .map(|name| variable(etcd, unit, name))
    };
    let all: Vec<_> = etcd.units().iter().map(of).collect();
    assert!(all.iter().all(|one| *one == all[0]), "{all:?}");
    all[0].clone()
}

/// A new application has the new defaults, also on a unit that joins later.
pub fn defaults_of_a_new_application(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 93, 1, &[]);
    let [quota, retention] = settings(&etcd);
    assert!((64 << 20..=8 << 30).contains(&quota.parse::<u64>().unwrap()), "{quota}");
    assert_eq!(retention, "1h");
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(settings(&etcd), [quota.clone(), retention]);
    assert_eq!(etcd.agent("etcd/1").unwrap()["quota_bytes"].to_string(), quota);
}

/// An application with the databag and the settings that an earlier charm left keeps them, also on a unit that joins
/// later, and warns before its quota is full.
pub fn defaults_of_a_refreshed_application(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 94, 1, &[]);
    let peers = etcd.model.peer_relation(APP).unwrap();
    etcd.model.write_databag(peers, APP, &[("default-quota-bytes", "")]).unwrap();
    etcd.model.refresh(APP, &super::common::tree().unwrap()).unwrap();
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(settings(&etcd), ["0", "0"]);

    etcd.model.set_config(APP, &[("quota-backend-bytes", "1048576")]).unwrap();
    etcd.becomes_healthy();
    let (store, value) = (etcd.store(), "x".repeat(32 << 10));
    etcd.eventually("85% of the quota is in use", || {
        store.put("key", &value);
        (etcd.agent("etcd/0")?["in_use_bytes"].as_u64()? > 890_000).then_some(())
    });
    etcd.allow_update_status();
    etcd.settle("the status warns", |etcd| {
        let shown = &etcd.model.status().apps[APP].status;
        shown.status == "active"
            && shown.message.contains("% of its 1 MiB quota: set auto-compaction-retention")
    });
}

/// A bundle of the earlier etcd charm deploys. An option without an equivalent names its replacement.
pub fn config_of_the_earlier_etcd_charm(juju: Version) {
    let config =
        [("management_port", "7001"), ("snapshot_count", "auto"), ("channel", "3.4/stable")];
    let etcd = Etcd::healthy_on(juju, 95, 1, &config);
    let peer_url = || variable(&etcd, "etcd/0", "ETCD_INITIAL_ADVERTISE_PEER_URLS");
    assert!(peer_url().ends_with(":7001"), "{}", peer_url());
    etcd.model.set_config(APP, &[("snapshot_count", "5"), ("management_port", "7002")]).unwrap();
    etcd.model.drain().unwrap();
    let shown = etcd.model.status().units["etcd/0"].status.clone();
    assert_eq!(shown.status, "blocked");
    assert!(shown.message.ends_with("extra-args=--snapshot-count=NUMBER"), "{}", shown.message);
    assert!(peer_url().ends_with(":7001"), "{}", peer_url());
}
