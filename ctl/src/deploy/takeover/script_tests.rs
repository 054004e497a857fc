//! Runs the pod's scripts in a temporary directory. `tests/kubernetes/takeover.py` runs them with etcd.

use std::fs;
use std::path::Path;
use std::process::Command;

const RESTORE_TOOL: &str =
    "etcdutl() { mkdir -p data.restored/member/snap; : >data.restored/member/snap/db; }\n";

fn run(volume: &Path, script: &str, arguments: &[&str]) -> String {
    let script = script.replace("cd /bitnami/etcd", "").replace("exec etcd", "exec env");
    let output = Command::new("sh")
        .args(["-c", &format!("{RESTORE_TOOL}{script}"), "sh"])
        .args(arguments)
        .current_dir(volume)
        .env("ETCD_NAME", "etcd-0")
        .env("ETCD_INITIAL_ADVERTISE_PEER_URLS", "http://etcd-0.etcd:2380")
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// A forced start drops the other members, and the log entries that etcd has not recorded as committed.
#[test]
fn only_a_marked_survivor_forces_a_new_cluster() {
    let volume = tempfile::tempdir().unwrap();
    let member = volume.path().join("data/member");
    fs::create_dir_all(&member).unwrap();
    fs::write(member.join("identity"), "").unwrap();
    let in_pod = |function| run(volume.path(), include_str!("in_pod.sh"), &[function]);
    let start_is_forced =
        || run(volume.path(), include_str!("start_etcd.sh"), &[]).contains("FORCE_NEW_CLUSTER");

    assert!(!start_is_forced(), "the start that restores");
    assert!(member.join("has-served").exists());
    assert!(!start_is_forced(), "a restart");
    in_pod("mark_survivor");
    assert!(start_is_forced());
    in_pod("unmark_survivor");
    assert!(!start_is_forced());
}

#[test]
fn fallback_uses_a_restored_directory_only_if_the_data_was_archived() {
    let script = include_str!("fall_back.sh").replace("exec quorate", "echo */*");
    for (directories, served) in [
        (&["data/quorate", "data.restored/partial"][..], "data/quorate\n"),
        (&["data.restored/complete"][..], "data/complete\n"),
    ] {
        let volume = tempfile::tempdir().unwrap();
        for directory in directories {
            fs::create_dir_all(volume.path().join(directory)).unwrap();
        }
        assert_eq!(run(volume.path(), &script, &[]), served);
    }
}
