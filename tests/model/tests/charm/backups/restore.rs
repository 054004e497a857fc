//! Action `restore`.

use std::fs;
use std::path::Path;

use model::{Fault, FaultKind, Options};
use serde_json::json;

use super::{NO_SCHEDULE, all_have, create, with_directory};
use crate::actions::{confirmed, done, failed, planned};
use crate::common::{APP, CLOSED, Etcd, Etcdctl, is_extended};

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
    let plan = failed(&etcd, &unit, "restore", backup.clone());
    assert!(
        plan.results["output"].contains("the data of this cluster"),
        "{}",
        plan.results["output"]
    );
    all_have(&etcd, "later");
    let restored = confirmed(&etcd, &unit, "restore", backup.clone()).results;
    for other in etcd.others(&unit) {
        let status = etcd.agent(&other).unwrap_or_default();
        assert!(status["is_ready"] != true || status["cluster_id"] != cluster, "{other}: {status}");
    }
    all_have(&etcd, "saved");
    assert_eq!(etcd.peer_bag(APP)["cluster-id"], restored["cluster-id"]);
    assert!(Path::new(&restored["old-data"]).is_dir());
    let shown = &etcd.model.status().units[&unit].status.message;
    assert!(shown.ends_with("may hold lost writes"), "{shown}");
    for unit in etcd.units() {
        assert_eq!(archives_of(&etcd, &unit, &cluster), 1, "{unit} keeps its old data");
    }

    let seen = etcd.store().put("key", "later");
    all_have(&etcd, "later");
    for lost in etcd.others(&unit) {
        etcd.model.kill_machine(&lost).unwrap();
    }
    confirmed(&etcd, &unit, "restore", backup);
    let alone = etcd.store_of(std::slice::from_ref(&unit));
    assert_eq!(alone.get("key").as_deref(), Some("saved"));
    assert!(alone.put("key", "alone") > seen, "a revision came twice");
    for lost in etcd.others(&unit) {
        etcd.model.start_machine(&lost).unwrap();
    }
    all_have(&etcd, "alone");
}

/// The units that are down during the restore have a write that the restoring unit has never seen.
pub fn backups_restore_leaves_unseen_writes_to_the_members() {
    let directory = tempfile::tempdir().unwrap();
    let etcd = with_directory(78, 3, &directory, &[NO_SCHEDULE]);
    etcd.allow_update_status();
    etcd.store().put("key", "saved");
    let unit = etcd.others(&etcd.juju_leader()).remove(0);
    let (backup, lost) = (create(&etcd, &unit), etcd.others(&unit));
    let cluster = etcd.peer_bag(APP)["cluster-id"].clone();
    etcd.model.kill_machine(&unit).unwrap();
    etcd.store_of(&lost).put("key", "unseen");
    lost.iter().for_each(|lost| etcd.model.kill_machine(lost).unwrap());
    etcd.model.start_machine(&unit).unwrap();
    let restored = confirmed(&etcd, &unit, "restore", backup).results;
    lost.iter().for_each(|lost| etcd.model.start_machine(lost).unwrap());

    etcd.settle("the returned units report the conflict", |etcd| {
        let units = etcd.model.status().units;
        lost.iter().all(|lost| units[lost].status.message.contains("diverged"))
    });
    for lost in &lost {
        assert_eq!(archives_of(&etcd, lost, &cluster), 0, "{lost} has archived its writes");
    }
    // The application follows the choice of the old side too.
    let (code, choice) = etcd.admin(&unit, &["choose", "--keep", &cluster]);
    assert_eq!(code, Some(0), "{choice}");
    all_have(&etcd, "unseen");
    assert_ne!(etcd.peer_bag(APP)["cluster-id"], restored["cluster-id"]);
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
    confirmed(&etcd, "etcd/0", "restore", json!({ "revision": wanted, "line": 1 }));
    etcd.model.add_units(APP, 1, &[]).unwrap();
    all_have(&etcd, "saved");
}

/// An action that is killed has either changed nothing, or the next hook adopts the restored cluster.
pub fn backups_restore_that_is_killed_is_followed() {
    let directory = tempfile::tempdir().unwrap();
    let etcd = with_directory(74, 1, &directory, &[NO_SCHEDULE]);
    etcd.store().put("key", "saved");
    let backup = create(&etcd, "etcd/0");
    confirmed(&etcd, "etcd/0", "restore", backup.clone());
    let journal = etcd.model.journal();
    let calls = journal.iter().rfind(|entry| entry.hook == "action:restore").unwrap().tool_calls;
    let value_after_kill = |after_tool_calls, what| {
        etcd.store().put("key", "later");
        let params = planned(&etcd, "etcd/0", "restore", backup.clone());
        let (hook, is_power_lost) = (Some("restore".to_owned()), what == FaultKind::KillMachine);
        etcd.model.inject(Fault { unit: "etcd/0".to_owned(), hook, after_tool_calls, what });
        let outcome = etcd.model.run_action("etcd/0", "restore", &params).unwrap();
        assert_eq!(outcome.status, "failed", "after {after_tool_calls} of {calls} calls");
        if is_power_lost {
            etcd.model.start_machine("etcd/0").unwrap();
        }
        etcd.allow_update_status();
        etcd.model.update_status();
        etcd.model.drain().unwrap();
        etcd.settle("the application has the member's cluster", |etcd| {
            let served = etcd.agent("etcd/0").unwrap_or_default();
            served["cluster_id"] == etcd.peer_bag(APP)["cluster-id"]
                && etcd.what_is_wrong().is_none()
        });
        assert!(!etcd.data_dir("etcd/0").with_extension("restoring").exists());
        etcd.store().get("key").unwrap()
    };
    // The member restores after about three fifths of the action's tool calls.
    let (early, late) = (calls * 2 / 5, calls * 3 / 4);
    assert_eq!(value_after_kill(early, FaultKind::KillHook), "later");
    for place in (early + 1..late).filter(|_| is_extended()) {
        value_after_kill(place, FaultKind::KillHook);
    }
    assert_eq!(value_after_kill(late, FaultKind::KillMachine), "saved");
    assert_eq!(value_after_kill(late, FaultKind::KillHook), "saved");
}

/// The operator restores over ssh while Juju is down. Later the only unit that is left loses its data, and then its
/// database is damaged.
pub fn backups_restore_without_a_controller_or_without_data() {
    let directory = tempfile::tempdir().unwrap();
    let etcd = with_directory(77, 2, &directory, &[NO_SCHEDULE]);
    etcd.store().put("key", "saved");
    let (backup, unit) = (create(&etcd, "etcd/0"), etcd.others(&etcd.juju_leader()).remove(0));
    let file = etcd.data_dir(&unit).with_file_name("saved.db").display().to_string();
    let client = Etcdctl::new(&etcd.client_url("etcd/0"), None);
    client.run(&["--command-timeout=60s", "snapshot", "save", &file]).unwrap();
    etcd.store().put("key", "later");
    etcd.model.stop_controller();
    let (_, plan) = etcd.admin(&unit, &["restore", &file]);
    let (code, restored) =
        etcd.admin(&unit, &["restore", &file, "--confirm", plan["confirmation"].as_str().unwrap()]);
    assert_eq!(code, Some(0), "{restored}");
    etcd.eventually("both members serve the restored data", || {
        let statuses = etcd.units().into_iter().map(|unit| etcd.agent(&unit).unwrap_or_default());
        let serving = statuses.filter(|status| {
            status["cluster_id"] == restored["cluster_id"] && status["is_ready"] == true
        });
        (serving.count() == 2).then_some(())
    });
    etcd.model.start_controller();
    etcd.allow_update_status();
    etcd.settle("the application follows", |etcd| {
        restored["cluster_id"] == etcd.peer_bag(APP)["cluster-id"]
    });
    all_have(&etcd, "saved");

    etcd.store().put("key", "later");
    etcd.model.force_remove_unit(&etcd.others(&unit)[0]).unwrap();
    etcd.model.kill_machine(&unit).unwrap();
    fs::remove_dir_all(etcd.data_dir(&unit).join("member")).unwrap();
    etcd.model.start_machine(&unit).unwrap();
    super::shows(&etcd, "blocked", "no unit has the data");
    confirmed(&etcd, &unit, "restore", backup.clone());
    all_have(&etcd, "saved");

    etcd.store().put("key", "later");
    etcd.model.kill_machine(&unit).unwrap();
    for file in fs::read_dir(etcd.data_dir(&unit).join("member/snap")).unwrap().flatten() {
        if file.path().is_file() {
            fs::write(file.path(), [0xff; 8192]).unwrap();
        }
    }
    etcd.model.start_machine(&unit).unwrap();
    etcd.settle("the member does not start", |etcd| {
        etcd.agent(&unit).is_some_and(|status| status["state"] != "starting")
    });
    confirmed(&etcd, &unit, "restore", backup);
    all_have(&etcd, "saved");
}

/// How many archives in the unit's data directory hold a member of `cluster`.
fn archives_of(etcd: &Etcd, unit: &str, cluster: &str) -> usize {
    let folders = fs::read_dir(etcd.data_dir(unit)).unwrap().flatten();
    let archives = folders.filter(|folder| folder.file_name() != "member");
    let identities =
        archives.filter_map(|archive| fs::read_to_string(archive.path().join("identity")).ok());
    identities.filter(|identity| identity.contains(&format!("\ncluster {cluster}"))).count()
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
    confirmed(&etcd, "etcd/1", "restore", time);
    all_have(&etcd, "second");
}
