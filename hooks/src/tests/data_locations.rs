//! Decisions about the location and owner of data.

use std::path::Path;

use super::fixture::{CLUSTER, MODEL, disk, member, set_app, unit};
use crate::model::data::{DataDir, Disk, Owner, Storage};
use crate::model::facts::Facts;
use crate::model::plan::{MemberPlan, Run};
use crate::model::stored_state::Generation;
use crate::reconcile::decide;

fn run(facts: &Facts) -> Run {
    match decide(facts).member_plan {
        MemberPlan::Run(run) => *run,
        other => panic!("expected a Run plan: {other:?}"),
    }
}

fn owner(model: &str, application: &str, token: &str) -> Owner {
    Owner {
        model: model.to_owned(),
        model_name: "any".to_owned(),
        application: application.to_owned(),
        token: token.to_owned(),
    }
}

/// A directory with a member of `cluster_id` in it.
fn with_data(data: &DataDir, owner: Option<Owner>, cluster_id: &str) -> DataDir {
    DataDir {
        path: data.path.clone(),
        has_mark: owner.is_some(),
        owner,
        has_contents: true,
        has_member: true,
        cluster_id: Some(cluster_id.to_owned()),
    }
}

/// A member that has run with its data on storage 0.
fn on_storage() -> Facts {
    let mut facts = member(0, &[1]);
    let mut disk = disk(0);
    disk.data = with_data(&disk.data, Some(owner(MODEL, "etcd", "T")), CLUSTER);
    facts.stored.data_dir = Some(disk.data.path.clone());
    facts.stored.is_marked = true;
    facts.stored.running = Some(Generation::default());
    facts.storage = Storage::Attached(disk);
    facts
}

fn set_disk(facts: &mut Facts, change: impl FnOnce(&mut Disk)) {
    let Storage::Attached(disk) = &mut facts.storage else { panic!("no storage") };
    change(disk);
}

/// Replaces the storage with its empty mount point.
fn unmount(facts: &mut Facts) {
    set_disk(facts, |disk| {
        disk.is_mounted = false;
        disk.data = DataDir { path: disk.data.path.clone(), ..DataDir::default() };
    });
}

#[test]
fn data_is_not_moved_when_storage_is_added_later() {
    let mut facts = member(0, &[]);
    facts.stored.data_dir = Some(facts.paths.data());
    facts.local.has_member = true;
    for storage in [Storage::Attached(disk(0)), Storage::Attaching("data/0".parse().unwrap())] {
        facts.storage = storage;
        assert_eq!(run(&facts).settings.data_dir, facts.paths.data());
    }
    facts.storage = Storage::Attached(disk(0));
    facts.local.has_member = false;
    assert_eq!(run(&facts).settings.data_dir, Path::new("/data/0/quorate"));
}

#[test]
fn data_on_missing_storage_is_not_replaced_by_an_empty_directory() {
    let mut facts = member(0, &[]);
    facts.stored.data_dir = Some("/data/0/quorate".into());
    let MemberPlan::Blocked(line) = decide(&facts).member_plan else {
        panic!("expected a Blocked plan")
    };
    assert!(line.contains("juju attach-storage etcd/0"), "{line}");
}

/// Data meant for attached storage must not end up on the root disk.
#[test]
fn storage_that_juju_is_about_to_attach_is_waited_for() {
    let mut facts = member(0, &[]);
    facts.storage = Storage::Attaching("data/3".parse().unwrap());
    let MemberPlan::Wait(line) = decide(&facts).member_plan else { panic!("expected a Wait plan") };
    assert!(line.contains("attach storage data/3"), "{line}");
}

/// Started on the empty mount point, the unit would join as a new member and lose its old data.
#[test]
fn a_member_waits_for_storage_that_is_mounted_late() {
    let mut facts = on_storage();
    assert!(!run(&facts).claim.is_foreign);
    unmount(&mut facts);
    let MemberPlan::Wait(line) = decide(&facts).member_plan else { panic!("expected a Wait plan") };
    assert!(line.contains("storage data/0") && line.contains("/data/0"), "{line}");
    // Files left under the mount point by an earlier start must not be mistaken for the storage.
    set_disk(&mut facts, |disk| disk.data.has_member = true);
    assert!(matches!(decide(&facts).member_plan, MemberPlan::Wait(_)));
    // In a container that cannot mount, the owner marker is in the directory itself.
    set_disk(&mut facts, |disk| disk.data.has_mark = true);
    run(&facts);
}

#[test]
fn unit_from_before_owner_markers_recognizes_its_storage_by_the_member_directory() {
    let mut facts = on_storage();
    facts.stored.is_marked = false;
    unmount(&mut facts);
    assert!(matches!(decide(&facts).member_plan, MemberPlan::Wait(_)));
    set_disk(&mut facts, |disk| disk.data = with_data(&disk.data, None, CLUSTER));
    assert!(!run(&facts).claim.is_foreign);
}

#[test]
fn data_left_by_an_earlier_application_is_foreign() {
    let mut facts = unit(0, &[1]);
    set_app(&mut facts, &[("token", "T"), ("founder", "etcd/0")]);
    assert!(!run(&facts).claim.is_foreign, "the directory is empty");
    let local = facts.local.clone();
    for (owner, cluster_id) in [
        (None, "ff"),
        (Some(owner(MODEL, "etcd", "OLD")), "ff"),
        (Some(owner("another", "etcd", "OLD")), "ff"),
    ] {
        facts.local = with_data(&local, owner, cluster_id);
        let claim = run(&facts).claim;
        assert!(claim.is_foreign, "{:?}", facts.local);
        assert_eq!(claim.owner.token, "T");
    }
}

#[test]
fn data_directory_in_the_stored_state_is_not_foreign() {
    let mut facts = member(0, &[1]);
    facts.stored.data_dir = Some(facts.paths.data());
    let local = facts.local.clone();
    // The token changes when a bootstrap unit is removed before it has bootstrapped.
    for owner in [None, Some(owner(MODEL, "etcd", "T")), Some(owner(MODEL, "etcd", "BEFORE"))] {
        facts.local = with_data(&local, owner, "ff");
        assert!(!run(&facts).claim.is_foreign, "{:?}", facts.local);
    }
}

#[test]
fn storage_keeps_its_data_with_new_units_of_the_same_application_only() {
    let mut facts = member(7, &[1]);
    let data = disk(0).data;
    for (owner, cluster_id, is_foreign) in [
        (Some(owner(MODEL, "etcd", "T")), CLUSTER, false),
        (None, CLUSTER, false),
        (None, "ff", true),
        (Some(owner(MODEL, "etcd", "OLD")), "ff", true),
        (Some(owner(MODEL, "other", "O")), "ff", true),
    ] {
        facts.storage =
            Storage::Attached(Disk { data: with_data(&data, owner, cluster_id), ..disk(0) });
        assert_eq!(run(&facts).claim.is_foreign, is_foreign, "{:?}", facts.storage);
    }
}

#[test]
fn storage_that_another_application_had_in_between_is_foreign() {
    let mut facts = on_storage();
    let owner = Some(owner(MODEL, "other", "O"));
    set_disk(&mut facts, |disk| disk.data = with_data(&disk.data, owner, "ff"));
    assert!(run(&facts).claim.is_foreign);
}
