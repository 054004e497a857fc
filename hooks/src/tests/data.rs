//! Complete hooks on machines and disks that hold earlier data.

use std::fs;
use std::path::PathBuf;

use super::machine::Machine;
use crate::run::reconcile;

const LOCAL: &str = "var/lib/quorate/etcd-0";

/// Creates a member's data below `folder`.
fn leave_data(machine: &Machine, folder: &str, cluster_id: &str) {
    fs::create_dir_all(machine.path(folder).join("member")).unwrap();
    let identity = format!("quorate identity 1\ncluster {cluster_id}\n");
    machine.write(&format!("{folder}/member/identity"), &identity);
}

/// The archives beside a data directory.
fn archives(machine: &Machine, folder: &str) -> Vec<PathBuf> {
    let folder = machine.path(folder);
    let prefix = format!("{}.old-", folder.file_name().unwrap().to_str().unwrap());
    let entries = fs::read_dir(folder.parent().unwrap()).unwrap().flatten();
    let is_one = |path: &PathBuf| path.file_name().unwrap().to_str().unwrap().starts_with(&prefix);
    entries.map(|entry| entry.path()).filter(is_one).collect()
}

/// A unit with storage `data/0` attached and present.
fn on_storage() -> Machine {
    let machine = Machine::new();
    fs::create_dir_all(machine.path("disk")).unwrap();
    machine.write("storages", r#"["data/0"]"#);
    let location = machine.path("disk").display().to_string();
    machine.write("storage", &format!(r#"{{"kind":"filesystem","location":"{location}"}}"#));
    machine
}

fn found(machine: &Machine) {
    for hook in ["cluster-relation-created", "leader-elected", "config-changed"] {
        machine.hook(hook);
    }
    assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
}

#[test]
fn data_of_a_removed_application_is_archived_before_the_member_starts() {
    let machine = Machine::new();
    leave_data(&machine, LOCAL, "ff");
    machine.hook("install");
    assert!(archives(&machine, LOCAL).is_empty(), "the owner of the data is not known yet");
    machine.hook("cluster-relation-created");
    let archives = archives(&machine, LOCAL);
    assert!(archives.len() == 1 && archives[0].join("member/identity").exists(), "{archives:?}");
    assert!(!machine.path(LOCAL).join("member").exists());
    let calls = machine.read("calls");
    let named = calls.lines().position(|call| {
        call.starts_with("juju-log") && call.contains(archives[0].to_str().unwrap())
    });
    let started = calls.lines().position(|call| call.starts_with("systemctl start"));
    assert!(named.is_some() && named < started, "{calls}");
    leave_data(&machine, LOCAL, "aa");
    machine.hook("update-status");
    assert!(machine.path(LOCAL).join("member").exists(), "the unit's own data is kept");
}

/// Earlier charms wrote no owner markers.
#[test]
fn an_upgraded_charm_knows_the_data_of_its_running_unit() {
    let machine = Machine::running();
    leave_data(&machine, LOCAL, "ff");
    fs::remove_file(machine.path("var/lib/quorate/etcd-0.owner")).unwrap();
    let state_file = "var/lib/quorate-charm/etcd-0/state.json";
    let mut old: serde_json::Value = serde_json::from_str(&machine.read(state_file)).unwrap();
    old.as_object_mut().unwrap().remove("is_marked").unwrap();
    machine.write(state_file, &old.to_string());
    machine.hook("upgrade-charm");
    assert!(machine.path(LOCAL).join("member/identity").exists());
    assert!(archives(&machine, LOCAL).is_empty());
    assert!(machine.read("var/lib/quorate/etcd-0.owner").contains(r#""application": "etcd""#));
}

#[test]
fn storage_of_another_application_is_archived_on_the_same_disk() {
    let machine = on_storage();
    leave_data(&machine, "disk/quorate", "ff");
    machine.write(
        "disk/quorate.owner",
        r#"{"model":"u","model_name":"m","application":"shop","token":"X"}"#,
    );
    found(&machine);
    let archives = archives(&machine, "disk/quorate");
    assert!(archives.len() == 1 && archives[0].join("member/identity").exists(), "{archives:?}");
    assert!(machine.read("calls").contains("application shop of model m"));
}

#[test]
fn a_unit_that_gets_storage_waits_for_it_and_takes_no_other_disk() {
    let machine = on_storage();
    let location = machine.read("storage");
    machine.write("storage", "");
    machine.hook("cluster-relation-created");
    machine.hook("leader-elected");
    assert_eq!(machine.status(), "waiting -- waiting for Juju to attach storage data/0");
    assert_eq!(machine.count("systemctl start"), 0);
    machine.write("storage", &location);
    machine.hook("data-storage-attached");
    assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
    assert!(machine.path("disk/quorate.owner").exists() && !machine.path(LOCAL).exists());
}

#[test]
fn unit_without_cluster_data_names_the_archive() {
    let machine = on_storage();
    leave_data(&machine, "disk/quorate", "ff");
    machine.write("bag-app", r#"{"token":"T","founder":"etcd/9","cluster-id":"aa"}"#);
    machine.write("agent", r#"{"state":"joining"}"#);
    machine.hook("config-changed");
    let expected = format!(
        "blocked -- no unit has the data of this cluster, {} holds archived data: juju",
        archives(&machine, "disk/quorate")[0].display()
    );
    assert!(machine.status().starts_with(&expected), "{}", machine.status());
}

/// After a boot the storage can come later than the service.
#[test]
fn a_member_is_not_started_before_its_storage_is_mounted() {
    let machine = on_storage();
    found(&machine);
    fs::rename(machine.path("disk"), machine.path("unmounted")).unwrap();
    fs::create_dir_all(machine.path("disk")).unwrap();
    machine.write("service", "inactive");
    machine.write("calls", "");
    for hook in ["start", "config-changed", "update-status"] {
        machine.hook(hook);
        let status = machine.status();
        assert!(status.starts_with("waiting -- waiting for storage data/0"), "{status}");
    }
    assert_eq!(machine.count("systemctl start"), 0);
    assert_eq!(fs::read_dir(machine.path("disk")).unwrap().count(), 0);

    // The start hook sees the storage come, so that the status is right at once.
    let mut start = machine.unit("start");
    start.limits.storage_max = std::time::Duration::from_secs(60);
    std::thread::scope(|threads| {
        let hook = threads.spawn(|| reconcile(&start));
        fs::remove_dir(machine.path("disk")).unwrap();
        fs::rename(machine.path("unmounted"), machine.path("disk")).unwrap();
        hook.join().unwrap().unwrap();
    });
    assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
}
