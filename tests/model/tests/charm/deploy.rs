//! From `juju deploy` to a healthy cluster.

use crate::common::Etcd;

/// A single unit bootstraps the cluster and reports it in its status.
pub fn one_unit_becomes_a_cluster() {
    let etcd = Etcd::closed(1, 1);
    etcd.store().put("greeting", "hello");
    assert_eq!(etcd.store().get("greeting").as_deref(), Some("hello"));
    let status = etcd.model.status();
    assert_eq!(status.units["etcd/0"].ports, ["2379/tcp"]);
    assert!(!status.apps["etcd"].version.is_empty(), "no workload version");
    assert_eq!(etcd.member_names("etcd/0"), ["etcd-0"]);
}

/// All units of a deploy find each other.
pub fn three_units_at_deploy_become_one_cluster() {
    let etcd = Etcd::closed(2, 3);
    etcd.store().put("greeting", "hello");
    assert_eq!(etcd.store().get_everywhere("greeting"), vec![Some("hello".to_owned()); 3]);
}

/// Units that come later get what was written before them.
pub fn two_units_added_at_once_join() {
    let etcd = Etcd::closed(3, 1);
    etcd.store().put("before", "kept");
    etcd.model.add_units("etcd", 2, &[]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("before"), vec![Some("kept".to_owned()); 3]);
}
