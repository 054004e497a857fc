//! What the package asks of systemd on a machine that runs etcd. Scripts that record their arguments
//! stand in for systemd's programs, and a file for the kernel's table of sockets.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};

use quorate_tests::{Suite, cases};

use crate::installed::system::{System, missing};

const STARTED: &str = "--quiet was-enabled, enable, start";
const RESTARTED: &str = "--quiet was-enabled, enable, restart";
const HELD_BACK: &str = "disable, update-state, stop";

pub fn add(suite: &mut Suite) {
    cases!(
        suite.case(missing()),
        beside_etcd_a_new_service_is_neither_enabled_nor_started,
        upgrade_disables_only_a_service_whose_port_is_taken
    );
}

async fn beside_etcd_a_new_service_is_neither_enabled_nor_started() {
    let listening = socket("0100007F:094B 00000000:0000 0A", 107);
    let everywhere = socket(&format!("{0}:094C {0}:0000 0A", "0".repeat(32)), 0);
    let client = socket("0100007F:D431 0100007F:094B 01", 0);
    let closed = socket("0100007F:094B 0100007F:D431 06", 0);
    for (table, sockets, etcd_unit, expected) in [
        ("tcp", listening, "none", HELD_BACK),
        ("tcp6", everywhere, "none", HELD_BACK),
        ("tcp", String::new(), "is-enabled", HELD_BACK),
        ("tcp", String::new(), "is-active", HELD_BACK),
        ("tcp", client + &closed, "none", STARTED),
    ] {
        let system = with_systemd(etcd_unit);
        fs::write(system.path("proc/net").join(table), &sockets).unwrap();
        assert_eq!(install(&system), expected, "{sockets} {etcd_unit}");
    }
}

async fn upgrade_disables_only_a_service_whose_port_is_taken() {
    let system = with_systemd("none");
    assert_eq!(install(&system), STARTED);
    let listens = |uid| {
        let sockets = socket("0100007F:094B 00000000:0000 0A", uid);
        fs::write(system.path("proc/net/tcp"), sockets).unwrap();
    };
    listens(fs::metadata(system.path("var/lib/quorate")).unwrap().uid());
    assert_eq!(install(&system), RESTARTED);
    listens(107);
    assert_eq!(install(&system), HELD_BACK);
    // As with a drop-in that sets another user or other ports.
    fs::write(system.path("serving"), "").unwrap();
    assert_eq!(install(&system), RESTARTED);
    fs::remove_file(system.path("serving")).unwrap();
    let settings = system.path("etc/quorate/quorate.yaml");
    let other_ports = fs::read_to_string(&settings).unwrap().replace(":23", ":123");
    fs::write(settings, other_ports).unwrap();
    assert_eq!(install(&system), RESTARTED);
}

/// A line of /proc/net/tcp, from the local address, the remote address and the state.
fn socket(connection: &str, uid: u32) -> String {
    format!("   0: {connection} 00000000:00000000 00:00000000 00000000 {uid:5}        0 4711 1\n")
}

/// A system whose `systemctl` succeeds for this one query about etcd.service, and calls our unit
/// active while the file /serving exists.
fn with_systemd(etcd_unit: &str) -> System {
    let system = System::new();
    for folder in ["dev", "proc/net", "run/systemd/system"] {
        fs::create_dir_all(system.path(folder)).unwrap();
    }
    let record = r#"echo "$*" >>/calls"#;
    let serving = r#"[ "$2 $3" = "is-active quorate.service" ] && [ -e /serving ]"#;
    let answer = format!(r#"{serving} || [ "$2 $3" = "{etcd_unit} etcd.service" ]"#);
    for (name, line) in
        [("deb-systemd-helper", record), ("deb-systemd-invoke", record), ("systemctl", &answer)]
    {
        let path = system.path("usr/bin").join(name);
        fs::write(&path, format!("#!/bin/sh\n{line}\n")).unwrap();
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }
    system
}

/// Installs the package and returns what it did with its unit.
fn install(system: &System) -> String {
    fs::write(system.path("calls"), "").unwrap();
    let said = system.install();
    let calls = fs::read_to_string(system.path("calls")).unwrap().replace(" quorate.service", "");
    let calls = calls.lines().collect::<Vec<_>>().join(", ");
    assert_eq!(said.contains("systemctl enable --now quorate"), calls == HELD_BACK, "{said}");
    calls
}
