//! Machines and disks that hold earlier data, and what a removed unit leaves.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use model::{Options, Version};
use quorate_tests::cases;
use serde_json::json;

use super::{UNIT, healthy};
use crate::common::{APP, Etcd, Suite};

const ARCHIVE: &str = "home/ubuntu/etcd_credentials.tar.gz";

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.simulated(),
        data_of_a_removed_application_is_archived_before_the_member_starts,
        refreshed_charm_knows_the_data_of_its_running_unit,
        storage_of_another_application_is_archived_and_named_in_the_status,
        unit_waits_for_its_storage_and_takes_no_other_disk,
        start_hook_waits_for_a_late_mount,
        removal_leaves_nothing_but_data,
        removal_keeps_the_account_of_another_unit_and_no_empty_data_directory,
        new_unit_cleans_up_after_a_force_removed_unit_of_the_same_name
    );
}

fn leave_data(data_dir: &Path) {
    fs::create_dir_all(data_dir.join("member")).unwrap();
    fs::write(data_dir.join("member/identity"), "quorate identity 1\ncluster ff\nmember ee\n")
        .unwrap();
}

/// The archives beside a data directory.
fn archives(data_dir: &Path) -> Vec<PathBuf> {
    let beside =
        fs::read_dir(data_dir.parent().unwrap()).unwrap().map(|entry| entry.unwrap().path());
    beside
        .filter(|path| path.to_str().unwrap().starts_with(&format!("{}.old-", data_dir.display())))
        .collect()
}

fn is_logged(etcd: &Etcd, text: &str) -> bool {
    etcd.model.log().iter().any(|line| line.contains(text))
}

fn data_of_a_removed_application_is_archived_before_the_member_starts() {
    let etcd = Etcd::deployed(7, 1);
    leave_data(&etcd.data_dir(UNIT));
    etcd.becomes_healthy();
    etcd.update();
    let [archive] = &archives(&etcd.data_dir(UNIT))[..] else { panic!("expected one archive") };
    assert!(
        archive.join("member/identity").exists() && is_logged(&etcd, archive.to_str().unwrap())
    );
}

/// Earlier charms wrote no owner markers.
fn refreshed_charm_knows_the_data_of_its_running_unit() {
    let etcd = healthy(1);
    let marker = etcd.path("var/lib/quorate/etcd-0.owner");
    fs::remove_file(&marker).unwrap();
    etcd.edit_state(|state| drop(state.as_object_mut().unwrap().remove("is_marked").unwrap()));
    etcd.refresh();
    assert!(archives(&etcd.data_dir(UNIT)).is_empty() && etcd.calls("systemctl stop") == 0);
    assert!(fs::read_to_string(marker).unwrap().contains(r#""application": "etcd""#));
}

fn storage_of_another_application_is_archived_and_named_in_the_status() {
    let etcd = healthy(1);
    etcd.model.force_remove_unit(UNIT).unwrap();
    let unit = etcd.model.add_units(APP, 1, &["data"]).unwrap().remove(0);
    etcd.model.step();
    let data_dir = etcd.model.storage_location("data/0").unwrap().join("quorate");
    leave_data(&data_dir);
    fs::write(
        data_dir.with_extension("owner"),
        r#"{"model":"u","model_name":"m","application":"shop","token":"X"}"#,
    )
    .unwrap();
    etcd.model.drain().unwrap();
    assert!(is_logged(&etcd, "application shop of model m"));
    etcd.assert_shows(&unit, "no unit has the data of this cluster, only an archive");
}

fn unit_waits_for_its_storage_and_takes_no_other_disk() {
    let etcd = Etcd::deployed_as(Options::default(), 1, &[], &["data"]);
    etcd.answer("storage-get", Some(crate::fake::failure(1, "ERROR mount point missing")));
    etcd.model.drain().unwrap();
    etcd.assert_shows(UNIT, "waiting: waiting for Juju to attach storage data/0");
    etcd.answer("storage-get", None);
    etcd.becomes_healthy();
    assert!(!etcd.data_dir(UNIT).exists());
}

/// The start hook sees the storage appear, so the status is right without another hook.
fn start_hook_waits_for_a_late_mount() {
    let etcd = Etcd::deployed_as(Options::default(), 1, &[], &["data"]);
    etcd.becomes_healthy();
    etcd.model.kill_machine(UNIT).unwrap();
    etcd.model.show_disk("data/0", false).unwrap();
    etcd.model.start_machine(UNIT).unwrap();
    etcd.eventually("the hook waits", || {
        etcd.model.step();
        etcd.model.status().units[UNIT]
            .status
            .message
            .starts_with("waiting for storage data/0")
            .then_some(())
    });
    assert_eq!(fs::read_dir(etcd.model.storage_location("data/0").unwrap()).unwrap().count(), 0);
    etcd.model.show_disk("data/0", true).unwrap();
    etcd.model.drain().unwrap();
    etcd.assert_shows(UNIT, "active: Healthy");
}

/// A unit that has given a client's key to its operator.
fn with_client_archive() -> Etcd {
    let etcd = Etcd::healthy_on(Version::V3_6, 7, 1, &[("tls", "true")]);
    fs::create_dir_all(etcd.path("home/ubuntu")).unwrap();
    fs::write(etcd.path("etc/passwd"), "root:x:0:0\nquorate:x:999:999\n").unwrap();
    etcd.model.run_action(UNIT, "package-client-credentials", &json!({})).unwrap();
    assert!(etcd.path(ARCHIVE).exists());
    etcd
}

/// The paths below `directory` that mention the charm or its unit.
fn traces(root: &Path, directory: &Path, found: &mut BTreeSet<String>) {
    for path in fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path()) {
        let name = path.strip_prefix(root).unwrap().display().to_string();
        found.extend((name.contains("quorate") || name.contains("etcd")).then_some(name));
        traces(root, &path, found);
    }
}

fn removal_leaves_nothing_but_data() {
    let etcd = with_client_archive();
    let (root, mut found) = (etcd.path(""), BTreeSet::new());
    etcd.model.remove_unit(UNIT).unwrap();
    etcd.model.drain().unwrap();
    traces(&root, &root, &mut found);
    let data = ["", "/etcd-0", "/etcd-0.owner", "/etcd-0/member", "/etcd-0/member/identity"];
    assert!(found.remove("var/backups/quorate-etcd-0"), "the backups are data too");
    assert_eq!(found, data.map(|path| format!("var/lib/quorate{path}")).into());
    assert_eq!(fs::read_to_string(root.join("etc/passwd")).unwrap(), "root:x:0:0\n");
    assert!(is_logged(&etcd, "data is kept in"));
}

fn removal_keeps_the_account_of_another_unit_and_no_empty_data_directory() {
    let etcd = with_client_archive();
    let root = etcd.path("");
    fs::create_dir(root.join("etc/quorate/shop-3")).unwrap();
    fs::remove_dir_all(etcd.data_dir(UNIT).join("member")).unwrap();
    etcd.model.remove_unit(UNIT).unwrap();
    etcd.model.drain().unwrap();
    assert!(fs::read_to_string(root.join("etc/passwd")).unwrap().contains("quorate"));
    assert!(
        root.join("usr/lib/sysusers.d/quorate.conf").exists()
            && !root.join("var/lib/quorate").exists()
    );
}

/// No hook runs on a unit that is removed by force, and the next one may have its name.
fn new_unit_cleans_up_after_a_force_removed_unit_of_the_same_name() {
    let etcd = with_client_archive();
    etcd.model.force_remove_unit(UNIT).unwrap();
    etcd.model.remove_app(APP).unwrap();
    etcd.model.drain().unwrap();
    etcd.model.start_machine("0").unwrap();
    etcd.model.deploy_to(&etcd.charm(), APP, &[0], &[], &[]).unwrap();
    etcd.becomes_healthy();
    assert!(!etcd.path(ARCHIVE).exists() && archives(&etcd.data_dir(UNIT)).len() == 1);
}
