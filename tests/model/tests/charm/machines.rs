//! Reused machines, and storage that is mounted late.

use std::time::Duration;

use model::Options;

use crate::common::{APP, Etcd};

/// How long after the services start a slow disk appears.
const SLOW: Duration = Duration::from_secs(5);

/// A new application on the machine of a removed one is a cluster of its own.
pub fn machines_of_a_removed_unit_serve_none_of_its_data() {
    redeployed(71, 1);
}

/// Three units are redeployed on the same machines. None may resume its old membership.
pub fn machines_of_three_removed_units_become_a_new_cluster() {
    redeployed(72, 3);
}

fn redeployed(seed: u64, count: u32) {
    let etcd = Etcd::healthy(seed, count);
    etcd.store().put("old", "value");
    let before = etcd.peer_bag(APP)["cluster-id"].clone();
    etcd.model.remove_app(APP).unwrap();
    etcd.settle("the application has gone", |etcd| etcd.model.status().apps.is_empty());

    let machines: Vec<u32> = (0..count).collect();
    etcd.model.deploy_to(&etcd.charm(), APP, &machines, &[], &[]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("old"), vec![None; count as usize]);
    assert_ne!(etcd.peer_bag(APP)["cluster-id"], before, "it is another cluster");
}

/// A force-removed unit's member restarts with its machine and holds the ports that the next unit needs.
pub fn machines_of_a_force_removed_unit_can_be_reused() {
    let options = Options { seed: 79, is_parallel: true, ..Options::default() };
    let etcd = Etcd::deployed_as(options, 3, &[], &[]);
    etcd.becomes_healthy();
    etcd.store().put("before", "kept");
    let gone = etcd.others(&etcd.juju_leader()).remove(0);
    let machine = etcd.model.machine(&gone).unwrap();
    etcd.model.kill_machine(&gone).unwrap();
    etcd.model.force_remove_unit(&gone).unwrap();
    etcd.model.start_machine(&machine.to_string()).unwrap();
    etcd.model.add_units_to(APP, &[machine], &[]).unwrap();
    etcd.allow_update_status();
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("before"), vec![Some("kept".to_owned()); 3]);
}

/// A single member keeps its data when its disk is mounted after its service starts. The disk has a systemd mount unit.
pub fn machines_disk_after_the_service_one_unit() {
    late_disk(73, 1, "data");
}

/// Like [`machines_disk_after_the_service_one_unit`], with a bind mount, which has no mount unit to wait for.
pub fn machines_bind_mount_after_the_service_one_unit() {
    late_disk(74, 1, "data=rootfs");
}

/// One of three members keeps its membership when its disk is mounted late.
pub fn machines_disk_after_the_service_one_of_three() {
    late_disk(75, 3, "data");
}

/// Like [`machines_disk_after_the_service_one_of_three`], with a bind mount.
pub fn machines_bind_mount_after_the_service_one_of_three() {
    late_disk(76, 3, "data=rootfs");
}

fn late_disk(seed: u64, count: u32, storage: &str) {
    let options = Options { seed, is_parallel: true, ..Options::default() };
    let etcd = Etcd::deployed_as(options, count, &[], &[storage]);
    etcd.becomes_healthy();
    etcd.store().put("before", "kept");
    let away = etcd.raft_leader();
    let member = etcd.agent(&away).unwrap()["member_id"].clone();
    let cluster = etcd.peer_bag(APP)["cluster-id"].clone();
    let disk = etcd.model.storages().into_iter().find(|(_, unit)| unit.as_ref() == Some(&away));
    let disk = disk.unwrap().0;

    etcd.model.kill_machine(&away).unwrap();
    etcd.model.show_disk(&disk, false).unwrap();
    etcd.model.start_machine(&away).unwrap();
    let comes = etcd.model.elapsed() + SLOW;
    etcd.settle("the disk takes its time", |etcd| etcd.model.elapsed() > comes);
    etcd.model.show_disk(&disk, true).unwrap();
    etcd.allow_update_status();

    etcd.becomes_healthy();
    assert_eq!(etcd.agent(&away).unwrap()["member_id"], member, "it has its place");
    assert_eq!(etcd.peer_bag(APP)["cluster-id"], cluster, "it is the same cluster");
    let kept = vec![Some("kept".to_owned()); count as usize];
    assert_eq!(etcd.store().get_everywhere("before"), kept);
}

/// Storage that is being attached while hooks run makes none of them fail.
pub fn added_storage_is_reported_as_unused(juju: model::Version) {
    let etcd = Etcd::deployed_on(juju, 77, 1, &[]);
    etcd.becomes_healthy();
    etcd.store().put("before", "kept");
    etcd.model.add_storage("etcd/0", "data").unwrap();
    etcd.model.set_config(APP, &[("heartbeat-interval", "150")]).unwrap();
    etcd.settle("the unit reports the unused storage", |etcd| {
        let shown = &etcd.model.status().units["etcd/0"].status;
        shown.status == "active" && shown.message.contains("storage data/0 is unused")
    });
    etcd.hooks_never_failed();
    assert_eq!(etcd.store().get("before").as_deref(), Some("kept"));
}
