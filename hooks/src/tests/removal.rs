//! What a removed unit leaves on its machine.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use super::machine::Machine;
use crate::certificates::credentials::{
    ActiveCertificate, Credential, CredentialStore, Issuer, OPERATOR, RedactedString, SubjectNames,
};

/// Top-level directories that the charm writes to.
const PLACES: [&str; 6] = ["etc", "home", "opt", "usr", "var", "run"];

/// All files and directories below `PLACES`.
fn left(machine: &Machine) -> BTreeSet<String> {
    fn walk(root: &Path, folder: &Path, found: &mut BTreeSet<String>) {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let path = entry.path();
            found.insert(path.strip_prefix(root).unwrap().display().to_string());
            if entry.file_type().unwrap().is_dir() {
                walk(root, &path, found);
            }
        }
    }
    let mut found = BTreeSet::new();
    for place in PLACES {
        walk(&machine.path(""), &machine.path(place), &mut found);
    }
    found
}

/// A unit that has given a client's key to its operator.
fn with_client_archive() -> Machine {
    let machine = Machine::running();
    for folder in ["home/ubuntu", "etc"] {
        fs::create_dir_all(machine.path(folder)).unwrap();
    }
    machine.write("home/ubuntu/etcd_credentials.tar.gz", "a key");
    machine.write("etc/passwd", "root:x:0:0\nquorate:x:999:999\n");
    let active = ActiveCertificate {
        issuer: Issuer::Own,
        names: SubjectNames { common_name: OPERATOR.to_owned(), sans: vec![] },
        certificate: String::new(),
        intermediates: vec![],
        authority: String::new(),
        key: RedactedString::default(),
        has_asked_name: true,
        not_before_s: 0,
        not_after_s: 1,
    };
    let credential = Credential { active: Some(active), ..Credential::default() };
    let store = CredentialStore {
        credentials: [(OPERATOR.to_owned(), credential)].into(),
        ..CredentialStore::default()
    };
    store.write(&machine.path("var/lib/quorate-charm/etcd-0/certificates.json")).unwrap();
    machine
}

#[test]
fn removal_leaves_nothing_but_data() {
    let machine = with_client_archive();
    fs::create_dir_all(machine.path("var/lib/quorate/etcd-0/member")).unwrap();
    machine.hook("stop");
    machine.hook("remove");
    let data = ["", "/etcd-0", "/etcd-0.owner", "/etcd-0/member"];
    let data = data.iter().map(|path| format!("var/lib/quorate{path}"));
    let machines_own =
        ["etc/passwd", "etc/systemd", "etc/systemd/system", "home/ubuntu", "usr/lib"];
    let machines_own = machines_own.into_iter().map(str::to_owned);
    let folders = ["usr/lib/sysusers.d", "usr/lib/tmpfiles.d", "var/lib"].map(str::to_owned);
    assert_eq!(left(&machine), data.chain(machines_own).chain(folders).collect());
    assert_eq!(machine.read("etc/passwd"), "root:x:0:0\n");
    let calls = machine.read("calls");
    assert!(calls.contains("data is kept in") && calls.contains(" MiB)"), "{calls}");
    machine.hook("remove");
}

#[test]
fn unit_without_data_leaves_no_data_directory() {
    let machine = with_client_archive();
    machine.hook("remove");
    assert!(!machine.path("var/lib/quorate").exists(), "{:?}", left(&machine));
}

#[test]
fn the_account_stays_while_another_unit_of_the_machine_runs_under_it() {
    let machine = with_client_archive();
    fs::create_dir_all(machine.path("etc/quorate/shop-3")).unwrap();
    machine.hook("remove");
    assert!(machine.read("etc/passwd").contains("quorate"));
    assert!(machine.path("usr/lib/sysusers.d/quorate.conf").exists());
}

/// No hook runs on a unit that is removed by force, and the next one may have its name.
#[test]
fn new_unit_cleans_up_after_a_force_removed_unit_of_the_same_name() {
    let machine = with_client_archive();
    fs::create_dir_all(machine.path("var/lib/quorate/etcd-0/member")).unwrap();
    for bag in ["bag-app", "bag-cluster"] {
        machine.write(bag, "{}");
    }
    machine.hook("install");
    assert_eq!(
        (machine.read("service").trim(), machine.count("systemctl disable")),
        ("inactive", 1)
    );
    assert!(!machine.path("home/ubuntu/etcd_credentials.tar.gz").exists());
    machine.hook("leader-elected");
    assert_eq!(machine.read("service").trim(), "active");
    assert!(!machine.path("var/lib/quorate/etcd-0/member").exists(), "its data is archived");
}
