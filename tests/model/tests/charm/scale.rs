//! Growing and shrinking.

use std::collections::BTreeSet;

use crate::common::{APP, Etcd, Load};

/// Scales from one unit to five and back while a client writes. The client sees errors only around raft leader changes,
/// and no write is lost.
pub fn scale_1_3_5_3_1_under_load() {
    let etcd = Etcd::healthy(11, 1);
    let load = Load::start(etcd.client_urls());
    let mut gone = BTreeSet::new();
    for count in [2, 2] {
        etcd.model.add_units(APP, count, &[]).unwrap();
        etcd.becomes_healthy();
        load.use_members(etcd.client_urls());
    }
    for leavers in [["etcd/4", "etcd/1"], ["etcd/0", "etcd/3"]] {
        gone.extend(leavers.map(|unit| etcd.client_url(unit)));
        remove(&etcd, &leavers);
        load.use_members(etcd.client_urls());
    }
    assert_eq!(etcd.units(), ["etcd/2"]);
    let report = load.end();
    report.must_explain_all(&gone);
    has_all(&etcd, report.acknowledged);
}

/// The Juju leader can be removed like any other unit.
pub fn the_juju_leader_is_removed() {
    let etcd = Etcd::closed(12, 3);
    etcd.store().put("before", "kept");
    remove(&etcd, &[&etcd.juju_leader()]);
    assert_eq!(etcd.store().get_everywhere("before"), vec![Some("kept".to_owned()); 2]);
}

/// The raft leader transfers leadership before it is removed.
pub fn the_raft_leader_is_removed_under_load() {
    let etcd = Etcd::healthy(13, 3);
    let load = Load::start(etcd.client_urls());
    let leader = etcd.raft_leader();
    let gone = BTreeSet::from([etcd.client_url(&leader)]);
    remove(&etcd, &[&leader]);
    let report = load.end();
    report.must_explain_all(&gone);
    has_all(&etcd, report.acknowledged);
}

/// Removes several units at once, and waits until they are gone and the others are healthy.
fn remove(etcd: &Etcd, units: &[&str]) {
    for unit in units {
        etcd.model.remove_unit(unit).unwrap();
    }
    etcd.settle("the removed units are gone", |etcd| {
        !etcd.units().iter().any(|unit| units.contains(&unit.as_str()))
    });
    etcd.becomes_healthy();
}

fn has_all(etcd: &Etcd, count: usize) {
    let store = etcd.store();
    let missing: Vec<usize> = (0..count)
        .filter(|number| store.get(&format!("load/{number}")) != Some(number.to_string()))
        .collect();
    assert!(missing.is_empty(), "acknowledged and lost: {missing:?}");
}
