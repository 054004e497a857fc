//! Several backup commands at once on one store.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use quorate_tests::Server;

use crate::backup::fixture::Fixture;

/// Runs a command that must succeed without a warning.
fn quietly(fixture: &Fixture, line: &str) {
    let output = fixture.command(0, line).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && !said.contains("warning"), "{line}: {said}");
}

pub async fn commands_at_once_raise_no_false_alarm(server: Server) {
    let rounds = if quorate_tests::extended().is_none() { 200 } else { 6 };
    let fixture = Fixture::start(&server).await;
    fixture.put("k 0");
    fixture.back_up("full");
    let runner = fixture.runner(0, "spool", "--full-every 700ms --keep 1");
    let (fixture, is_done) = (&fixture, &AtomicBool::new(false));
    thread::scope(|scope| {
        let writers = ["--keep 1", "--incremental --keep 1", "--incremental"].map(|flags| {
            scope.spawn(move || {
                for round in 0..rounds {
                    fixture.put(&format!("k{round} 1"));
                    quietly(fixture, &format!("backup create --to STORE {flags}"));
                }
            })
        });
        for reader in ["verify", "list", "restore --data-dir d"] {
            scope.spawn(move || {
                while !is_done.load(Ordering::Relaxed) {
                    quietly(fixture, &format!("backup {reader} --from STORE"));
                    if reader.starts_with("restore") {
                        std::fs::remove_dir_all(fixture.path("d")).unwrap();
                    }
                }
            });
        }
        let outcomes = writers.map(|writer| writer.join());
        is_done.store(true, Ordering::Relaxed);
        assert!(outcomes.iter().all(Result::is_ok));
    });
    quietly(fixture, "backup create --to STORE --incremental");
    assert!(!runner.log().contains("warning"), "{}", runner.log());
    drop(runner);
    quietly(fixture, "backup create --to STORE --incremental");
    quietly(fixture, "backup verify --from STORE");
    assert!(fixture.list().iter().all(|backup| backup["line"] == 1));
    fixture.assert_restorable().await;
}
