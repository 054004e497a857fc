//! Action `restore`.

use std::fs;

use model::{Fault, FaultKind, Options};
use serde_json::json;

use super::{NO_SCHEDULE, all_have, create, with_directory};
use crate::actions::{done, failed};
use crate::common::{APP, CLOSED, Etcd, is_extended};

/// Restores three units. Then restores again on one unit while the other two are down. Those two come back with a
/// quorum of the replaced cluster.
pub fn backups_restore_three_units_even_after_quorum_loss() {
    let directory = tempfile::tempdir().unwrap();
    let etcd = with_directory(71, 3, &directory, &[NO_SCHEDULE, CLOSED[0], CLOSED[1]]);
    etcd.store().put("key", "saved");
    let backup = create(&etcd, "etcd/1");
    etcd.store().put("key", "later");
    let unit = etcd.others(&etcd.juju_leader()).remove(0);
    let cluster = etcd.peer_bag(APP)["cluster-id"].clone();
    done(&etcd, &unit, "restore", backup.clone());
    all_have(&etcd, "saved");
    for unit in etcd.units() {
        assert_eq!(directories_of(&etcd, &unit, &cluster), 1, "{unit} keeps its old data");
    }

    let seen = etcd.store().put("key", "later");
    for lost in etcd.others(&unit) {
        etcd.model.kill_machine(&lost).unwrap();
    }
    done(&etcd, &unit, "restore", backup);
    let alone = etcd.store_of(std::slice::from_ref(&unit));
    assert_eq!(alone.get("key").as_deref(), Some("saved"));
    assert!(alone.put("key", "alone") > seen, "a revision came twice");
    for lost in etcd.others(&unit) {
        etcd.model.start_machine(&lost).unwrap();
    }
    all_have(&etcd, "alone");
}

/// A new application with storage restores a removed application's backup, then scales up. A failed restore changes
/// nothing.
pub fn backups_restore_into_a_fresh_application() {
    let directory = tempfile::tempdir().unwrap();
    let (wanted, backup) = {
        let gone = with_directory(72, 1, &directory, &[NO_SCHEDULE]);
        (gone.store().put("key", "saved"), create(&gone, "etcd/0"))
    };
    let options = Options { seed: 73, is_parallel: true, ..Options::default() };
    let etcd = Etcd::deployed_as(options, 1, &[("backup-keep", "1")], &["data"]);
    etcd.becomes_healthy();
    let refusal = |params| failed(&etcd, "etcd/0", "restore", params).message;
    assert!(refusal(backup).contains("has no backup"));
    let revision = (0..3).map(|_| etcd.store().put("key", "fresh")).max().unwrap();
    let place = ("backup-directory", directory.path().to_str().unwrap());
    etcd.model.set_config(APP, &[place]).unwrap();
    etcd.model.drain().unwrap();
    // The new cluster's schedule must not prune the old cluster's backups.
    super::saved(&etcd, revision);
    for params in [json!({}), json!({ "backup-id": "x", "revision": 2 })] {
        assert!(refusal(params).starts_with("specify exactly one of"));
    }
    for params in
        [json!({ "backup-id": "x" }), json!({ "revision": 99 }), json!({ "time": "noon" })]
    {
        let line = refusal(params);
        assert!(line.starts_with("nothing was restored: "), "{line}");
    }
    let line = refusal(json!({ "revision": wanted }));
    assert!(line.contains("cannot tell which") && line.contains("parameter line"), "{line}");
    all_have(&etcd, "fresh");
    done(&etcd, "etcd/0", "restore", json!({ "revision": wanted, "line": 1 }));
    etcd.model.add_units(APP, 1, &[]).unwrap();
    all_have(&etcd, "saved");
}

/// Wherever the action is killed, the next hook brings back the data from before the restore.
pub fn backups_restore_that_is_killed_is_undone() {
    let directory = tempfile::tempdir().unwrap();
    let etcd = with_directory(74, 1, &directory, &[NO_SCHEDULE]);
    etcd.store().put("key", "saved");
    let backup = create(&etcd, "etcd/0");
    done(&etcd, "etcd/0", "restore", backup.clone());
    let calls = etcd
        .model
        .journal()
        .iter()
        .rfind(|entry| entry.hook == "action:restore")
        .unwrap()
        .tool_calls;
    etcd.store().put("key", "later");
    let die = |after_tool_calls, what| {
        let hook = Some("restore".to_owned());
        etcd.model.inject(Fault { unit: "etcd/0".to_owned(), hook, after_tool_calls, what });
        let outcome = etcd.model.run_action("etcd/0", "restore", &backup).unwrap();
        assert_eq!(outcome.status, "failed", "after {after_tool_calls} of {calls} calls");
    };
    let has = |value| {
        etcd.model.update_status();
        etcd.model.drain().unwrap();
        etcd.settle("the unit is well", |etcd| etcd.what_is_wrong().is_none());
        assert_eq!(etcd.store().get("key").as_deref(), Some(value));
    };
    // The action swaps the directories about halfway through its tool calls, and announces the restore before the last
    // quarter.
    let late = calls * 3 / 4;
    for place in (calls * 2 / 5..late).filter(|_| is_extended()) {
        die(place, FaultKind::KillHook);
        has("later");
    }
    die(late, FaultKind::KillMachine);
    etcd.model.start_machine("etcd/0").unwrap();
    has("later");
    die(late, FaultKind::KillHook);
    assert_eq!(etcd.store().get("key").as_deref(), Some("saved"), "it died before the exchange");
    done(&etcd, "etcd/0", "restore", backup.clone());
    has("saved");
}

/// How many folders beside the unit's data directory hold a member of `cluster`.
fn directories_of(etcd: &Etcd, unit: &str, cluster: &str) -> usize {
    let folders = fs::read_dir(etcd.data_dir(unit).parent().unwrap()).unwrap().flatten();
    let identities =
        folders.filter_map(|folder| fs::read_to_string(folder.path().join("member/identity")).ok());
    identities.filter(|identity| identity.contains(cluster)).count()
}

/// Each unit has a store of its own, as with a `backup-directory` that is not shared.
pub fn backups_restore_by_time_refuses_a_store_that_lacks_the_last_backup() {
    let options = Options { seed: 31, is_parallel: true, ..Options::default() };
    let etcd = Etcd::deployed_as(options, 2, &[NO_SCHEDULE], &[]);
    etcd.becomes_healthy();
    etcd.store().put("key", "first");
    create(&etcd, "etcd/0");
    etcd.store().put("key", "second");
    let last = done(&etcd, "etcd/1", "create-backup", json!({}));
    etcd.eventually("both members know the last backup", || {
        let known = etcd.admin("etcd/0", &["status"]).1["last_backup"]["revision"].to_string();
        (known == last.results["revision"]).then_some(())
    });
    let time = json!({ "time": last.results["time"] });
    let refusal = failed(&etcd, "etcd/0", "restore", time.clone()).message;
    assert!(refusal.contains("lacks the application's last backup"), "{refusal}");
    etcd.store().put("key", "third");
    done(&etcd, "etcd/1", "restore", time);
    all_have(&etcd, "second");
}
