//! SIGKILL in the middle of a recovery.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Server, eventually_within};

use crate::recover::program::{command, lose, put, recover, said, values};

/// Makes the database copy slow enough to be interrupted.
const VALUES: usize = 40;
const VALUE_BYTES: usize = 500_000;

pub async fn a_recovery_that_is_killed_is_repeated(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let client = cluster.client();
    for number in 0..VALUES {
        // Text that compression shrinks only a little.
        let printable = |byte: &u8| char::from(b' ' + byte % 95);
        let value: String = quorate_tests::noise(VALUE_BYTES).iter().map(printable).collect();
        client.put(put(&format!("k/{number:03}"), &value)).await.unwrap();
    }
    for member in 0..3 {
        lose(&mut cluster, member, member != 0);
    }
    let data_dir = cluster.members[0].data_dir();
    let identity = fs::read(data_dir.join("member/identity")).unwrap();
    let made = |name: &str| data_dir.join("member.recovering").join(name);
    // Each path appears when a different step of the recovery has begun.
    let steps: [PathBuf; 3] = [made("lock"), made("snap"), made("wal")];
    for step in steps {
        let mut recovery = command(&server, &cluster.members[0], &["--yes"]).spawn().unwrap();
        eventually_within(Duration::from_secs(30), "the step has begun", async || {
            (step.exists() || recovery.try_wait().unwrap().is_some()).then_some(())
        })
        .await;
        recovery.kill().unwrap();
        let output = recovery.wait_with_output().unwrap();
        // On a busy machine the recovery may finish, or replace the directory, before the kill.
        let is_kept = |entry: fs::DirEntry| {
            entry.file_name().to_string_lossy().starts_with("member.before-recovery-")
        };
        if output.status.success() || fs::read_dir(&data_dir).unwrap().flatten().any(is_kept) {
            eprintln!("the recovery finished before the kill: {}", said(&output));
            break;
        }
        assert_eq!(fs::read(data_dir.join("member/identity")).unwrap(), identity);
    }
    let (went_well, text) = recover(&server, &cluster.members[0], &["--yes"]);
    assert!(went_well, "{text}");
    assert!(!made("").exists());
    cluster.members[0].start();
    cluster.members[0].ready().await;
    let found = values(&cluster.members[0].client()).await;
    assert!(found.len() == VALUES && found.iter().all(|value| value.len() == VALUE_BYTES));
}
