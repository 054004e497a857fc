//! Attaching, mounting at boot, and detaching storage.

use std::path::Path;
use std::time::Duration;

use model::{End, Model, Version};

use crate::tiny::{charm, deployed, model};

const LIMIT: Duration = Duration::from_secs(20);

const ATTACHED: &str = "echo kept > $JUJU_STORAGE_LOCATION/note";
/// A service that records the files that it finds on the storage, and keeps running.
const START: &str = "dir=$(storage-get -s $(storage-list) location)\n\
    cat > $QUORATE_CHARM_ROOT/etc/systemd/system/s.service <<X\n\
    [Unit]\nREQUIRES\n[Service]\nWorkingDirectory=-$dir\n\
    ExecStart=/bin/sh -c 'ls > $QUORATE_CHARM_ROOT/found; exec sleep 1000'\n\
    [Install]\nWantedBy=multi-user.target\nX\n\
    systemctl daemon-reload; systemctl enable --now s";

/// One unit with storage from this pool, whose service requires the mount or does not.
fn with_service(storage: &str, is_required: bool) -> Model {
    let requires = if is_required { "RequiresMountsFor=$dir/below" } else { "" };
    let start = START.replace("REQUIRES", requires);
    let charm = charm(&[("data-storage-attached", ATTACHED), ("start", &start)]);
    let model = model(1, Version::V4_0);
    model.deploy(charm.path(), "tiny", 1, &[], &[storage]).unwrap();
    model.drain().unwrap();
    assert_eq!(model.journal().last().unwrap().end, End::Done, "{}", model.journal_text(20));
    found(&model, "note\n");
    model
}

/// Waits until the service has recorded `files`, then deletes the record.
fn found(model: &Model, files: &str) {
    let path = model.root("tiny/0").unwrap().join("found");
    let tells = |_: &Model| std::fs::read_to_string(&path).is_ok_and(|text| text == files);
    model.settle(LIMIT, "the service finds the files", tells).unwrap();
    std::fs::remove_file(path).unwrap();
}

fn is_active(model: &Model) -> bool {
    model.systemctl("tiny/0", &["is-active", "s"]).unwrap().0 == 0
}

fn reboot_without_disk(model: &Model) {
    model.kill_machine("tiny/0").unwrap();
    model.show_disk("data/0", false).unwrap();
    model.start_machine("tiny/0").unwrap();
}

#[test]
fn at_boot_a_service_starts_before_its_storage_is_mounted() {
    // Juju's bind mounts have no mount unit to wait for.
    for (storage, is_required) in [("data", false), ("data=rootfs", true)] {
        let model = with_service(storage, is_required);
        let location = model.storage_location("data/0").unwrap();
        reboot_without_disk(&model);
        found(&model, "");
        std::fs::write(location.join("below"), "").unwrap();
        model.show_disk("data/0", true).unwrap();
        let seen = |name: &str| location.join(name).exists();
        assert!(seen("note") && !seen("below"), "the mount hides what was written before it");
        model.kill_machine("tiny/0").unwrap();
        assert!(!seen("note") && seen("below"), "a machine that is off has nothing mounted");
    }
}

#[test]
fn a_service_waits_for_the_mount_unit_it_requires() {
    let model = with_service("data", true);
    reboot_without_disk(&model);
    assert!(!is_active(&model));
    model.show_disk("data/0", true).unwrap();
    found(&model, "note\n");
    assert!(is_active(&model));
}

#[test]
fn a_service_whose_mount_never_appears_is_not_started() {
    let model = with_service("data", true);
    reboot_without_disk(&model);
    let (code, text) = model.systemctl("tiny/0", &["start", "s"]).unwrap();
    assert_eq!(code, 1);
    assert!(text.starts_with("A dependency job for s.service failed."), "{text}");
    assert_eq!(model.systemctl("tiny/0", &["is-active", "s"]).unwrap().1, "inactive\n");
}

#[test]
fn storage_get_fails_until_the_storage_is_mounted() {
    let look = "for id in $(storage-list); do storage-get -s $id location; done";
    let model = deployed(&[("config-changed", look)], 1);
    model.add_storage("tiny/0", "data").unwrap();
    model.set_config("tiny", &[("port", "8")]).unwrap();
    let seen = model.journal().len();
    model.drain().unwrap();
    let journal = model.journal().split_off(seen);
    assert!(matches!(journal[0].end, End::Failed(_)), "{}", journal[0]);
    let why =
        "ERROR mount point for storage attachment \"storage-data-0\" for unit \"tiny/0\" missing\n";
    assert_eq!(journal[0].output, why);
    let location = model.storage_location("data/0").unwrap();
    let retry = journal.iter().rfind(|entry| entry.hook == "config-changed").unwrap();
    assert_eq!(retry.output, format!("{}\n", location.display()));
    assert!(model.hooks("tiny/0").contains(&"data-storage-attached data/0".to_owned()));
}

#[test]
fn detached_storage_goes_to_another_unit_once_nobody_uses_it() {
    let model = with_service("data", false);
    model.add_units("tiny", 1, &["data"]).unwrap();
    model.drain().unwrap();
    let refused = |result: model::Result<()>| result.unwrap_err().to_string();
    assert!(refused(model.attach_storage("tiny/1", "data/0")).contains("attached to tiny/0"));
    model.detach_storage("data/0").unwrap();
    model.detach_storage("data/1").unwrap();
    model.drain().unwrap();
    assert!(model.hooks("tiny/0").contains(&"data-storage-detaching data/0".to_owned()));
    assert!(refused(model.attach_storage("tiny/1", "data/0")).contains("still in use"));
    assert!(model.log().iter().any(|line| line.contains("target is busy")));

    for unit in ["tiny/0", "tiny/1"] {
        model.systemctl(unit, &["stop", "s"]).unwrap();
    }
    model.drain().unwrap();
    model.attach_storage("tiny/1", "data/0").unwrap();
    model.drain().unwrap();
    let location = model.storage_location("data/0").unwrap();
    assert!(location.starts_with(model.root("tiny/1").unwrap()));
    assert_eq!(std::fs::read_to_string(location.join("note")).unwrap(), "kept\n");
    assert!(refused(model.attach_storage("tiny/1", "data/1")).contains("maximum count of 1"));
}

#[test]
fn rootfs_storage_is_removed_with_its_unit_but_its_files_remain() {
    let model = with_service("data=rootfs", false);
    let refused = model.detach_storage("data/0").unwrap_err().to_string();
    assert!(refused.contains("storage is not detachable"), "{refused}");
    let root = model.root("tiny/0").unwrap();
    model.systemctl("tiny/0", &["stop", "s"]).unwrap();
    model.remove_unit("tiny/0").unwrap();
    model.drain().unwrap();
    assert!(model.storages().is_empty());
    let left = |path: &str| Path::new(&root).join("var/lib/juju/storage").join(path).exists();
    assert!(left("rootfs/0/note") && left("data/0") && !left("data/0/note"));
}
