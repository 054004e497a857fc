//! Data on Juju storage survives unit removal and is reused by new units.

use std::path::Path;

use model::Options;

use super::common::{APP, Etcd};

/// A unit with storage is removed, and a new unit resumes with its data.
pub fn storage_of_one_unit_is_taken_over_with_its_data() {
    let etcd = on_storage(1);
    let location = etcd.model.storage_location("data/0").unwrap();
    assert!(location.join("quorate/member").is_dir(), "the data are on the storage");
    assert!(!etcd.data_dir("etcd/0").join("member").exists());
    etcd.store().put("key", "value");
    let cluster = etcd.peer_bag(APP)["cluster-id"].clone();

    etcd.model.remove_unit("etcd/0").unwrap();
    etcd.model.drain().unwrap();
    assert!(etcd.units().is_empty());
    let unit = etcd.model.add_unit_with_storage(APP, "data/0").unwrap();
    assert_eq!(unit, "etcd/1");
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get("key").as_deref(), Some("value"));
    assert_eq!(etcd.peer_bag(APP)["cluster-id"], cluster, "it is the same cluster");
    etcd.store().put("key", "and on");
}

/// Three units are removed one by one, then three new units attach their storage in any order.
pub fn storage_scale_to_zero_and_back_keeps_the_data() {
    let etcd = on_storage(3);
    etcd.store().put("key", "value");
    let cluster = etcd.peer_bag(APP)["cluster-id"].clone();
    for unit in ["etcd/0", "etcd/1", "etcd/2"] {
        etcd.model.remove_unit(unit).unwrap();
        etcd.settle("the unit has gone", |etcd| {
            !etcd.units().contains(&unit.to_owned())
                && (etcd.units().is_empty() || etcd.what_is_wrong().is_none())
        });
    }
    assert!(etcd.units().is_empty());
    comes_back(&etcd, &["data/0", "data/2", "data/1"], &cluster);
}

/// All units are removed at once.
pub fn storage_all_units_removed_at_once_come_back() {
    let etcd = on_storage(3);
    etcd.store().put("key", "value");
    let cluster = etcd.peer_bag(APP)["cluster-id"].clone();
    for unit in etcd.units() {
        etcd.model.remove_unit(&unit).unwrap();
    }
    etcd.settle("all units have gone", |etcd| etcd.units().is_empty());
    comes_back(&etcd, &["data/1", "data/0", "data/2"], &cluster);
}

/// Attaches the storage to new units. The data must survive, and the old members must be gone.
fn comes_back(etcd: &Etcd, storages: &[&str], cluster: &str) {
    let kept = etcd.model.storages();
    assert!(kept.values().all(Option::is_none), "{kept:?}");
    for storage in storages {
        etcd.model.add_unit_with_storage(APP, storage).unwrap();
    }
    etcd.becomes_healthy();
    assert_eq!(etcd.units(), ["etcd/3", "etcd/4", "etcd/5"]);
    assert_eq!(etcd.peer_bag(APP)["cluster-id"], cluster, "it is the same cluster");
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("value".to_owned()); 3]);
    for unit in etcd.units() {
        assert!(!etcd.data_dir(&unit).join("member").exists(), "{unit} has its data on storage");
    }
}

/// One of three units is removed and a new unit attaches its storage. The old data is archived, not deleted.
pub fn storage_of_a_removed_member_is_archived() {
    let etcd = on_storage(3);
    etcd.store().put("key", "value");
    etcd.model.remove_unit("etcd/1").unwrap();
    etcd.settle("the unit has gone", |etcd| {
        etcd.units().len() == 2 && etcd.what_is_wrong().is_none()
    });
    etcd.store().put("key", "newer");
    etcd.model.add_unit_with_storage(APP, "data/1").unwrap();
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("newer".to_owned()); 3]);
    let location = etcd.model.storage_location("data/1").unwrap();
    assert!(has_archive(&location.join("quorate")), "the old data are put aside");
}

/// New units without the retained storage cannot recover the data. They report this, and attaching the storage fixes
/// it.
pub fn storage_that_was_not_reattached_is_requested() {
    let etcd = on_storage(1);
    etcd.store().put("key", "value");
    etcd.model.remove_unit("etcd/0").unwrap();
    etcd.model.drain().unwrap();
    etcd.model.add_units(APP, 1, &[]).unwrap();
    etcd.settle("the unit asks for the storage", |etcd| {
        let shown = &etcd.model.status().units["etcd/1"].status;
        shown.status == "blocked" && shown.message.contains("--attach-storage")
    });
    etcd.model.add_unit_with_storage(APP, "data/0").unwrap();
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("value".to_owned()); 2]);
}

fn on_storage(count: u32) -> Etcd {
    let options = Options { seed: 51, is_parallel: true, ..Options::default() };
    let etcd = Etcd::deployed_as(options, count, &[], &["data"]);
    etcd.becomes_healthy();
    etcd
}

fn has_archive(dir: &Path) -> bool {
    let entries = std::fs::read_dir(dir).unwrap().flatten();
    entries.into_iter().any(|entry| entry.file_name().to_string_lossy().contains(".old-"))
        || dir.parent().is_some_and(|parent| {
            let beside = std::fs::read_dir(parent).unwrap().flatten();
            beside.into_iter().any(|entry| entry.file_name().to_string_lossy().contains(".old-"))
        })
}
