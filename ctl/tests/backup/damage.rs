//! Damaged backups, killed processes and invalid flags.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_tests::{Server, Tmpfs};
use serde_json::Value;

use crate::backup::fixture::{Fixture, bound_to_test};

fn object(fixture: &Fixture, backup: &Value, extension: &str) -> PathBuf {
    let end = format!("{}.{extension}", backup["id"].as_str().unwrap());
    fixture.files().into_iter().find(|path| path.to_str().unwrap().ends_with(&end)).unwrap()
}

fn change(path: PathBuf, how: fn(&mut Vec<u8>)) {
    let mut bytes = fs::read(&path).unwrap();
    how(&mut bytes);
    fs::write(path, bytes).unwrap();
}

pub async fn damage_falls_back_and_reports_the_loss(server: Server) {
    let fixture = Fixture::start(&server).await;
    let backups = ["", "--incremental", "", "--incremental", "--incremental"].map(|flag| {
        fixture.put("a 1");
        (fixture.json(&format!("backup create --to STORE {flag}")), fixture.state())
    });
    fixture.run("backup verify --from STORE");
    let falls_back_to = async |place: usize| {
        let (restored, told) = fixture.restore("").await;
        assert_eq!(restored.state(), backups[place].1);
        assert_eq!(told["lost"]["after_time"], backups[place].0["time"]);
        assert_eq!(told["lost"]["to_revision"], 6);
        fixture.refuses("backup verify --from STORE", &format!("{} of 5", 4 - place));
    };
    change(object(&fixture, &backups[4].0, "inc.zst"), |bytes| bytes.truncate(7));
    falls_back_to(3).await;
    change(object(&fixture, &backups[2].0, "db.zst"), |bytes| bytes[90] ^= 1);
    falls_back_to(1).await;
    change(object(&fixture, &backups[1].0, "json"), |bytes| bytes[30] ^= 1);
    falls_back_to(0).await;

    for exact in ["--revision 5", &format!("--id {}", backups[3].0["id"].as_str().unwrap())] {
        fixture.refuses(&format!("backup restore --from STORE --data-dir d {exact}"), "SHA-256");
        assert!(!fixture.path("d").exists());
    }
    fixture.back_up("full");
    fixture.assert_restorable().await;
}

pub async fn a_damaged_backup_is_retaken_before_old_ones_go(server: Server) {
    let fixture = Fixture::start(&server).await;
    fixture.back_up("full");
    let damaged = fixture.json("backup create --to STORE");
    change(object(&fixture, &damaged, "db.zst"), |bytes| bytes[90] ^= 1);
    let runner = fixture.runner(0, "spool", "--keep 1");
    runner.wait_for_log(&["wrong SHA-256"]).await;
    runner.wait_for_log(&["removed old backups: 2"]).await;
    fixture.run("backup verify --from STORE");
}

pub async fn what_is_killed_is_finished_by_the_next_run(server: Server) {
    let fixture = Fixture::start(&server).await;
    fixture.back_up("full");
    fixture.put_megabytes();
    fixture.put("a 1");
    for flag in ["--incremental", "--keep 1"] {
        let before = fixture.files();
        fixture
            .kill_when(&format!("backup create --to STORE {flag}"), || fixture.files() != before);
        fixture.run("backup verify --from STORE");
    }
    fixture.back_up("incremental");
    fixture.assert_restorable().await;

    let restore = "backup restore --from STORE --data-dir d";
    fixture.kill_when(restore, || fixture.path("d/unfinished").exists());
    if !fixture.path("d/member").exists() {
        assert_eq!(fixture.json(restore)["revision"], fixture.state().0);
    }
}

pub async fn mistakes_get_one_line(server: Server) {
    let fixture = Fixture::start(&server).await;
    fixture.refuses("backup list --from STORE", "No such file");
    fixture.refuses("backup create --to ftp://localhost/x", "expected a path");
    fixture.refuses("backup verify --from .", "no backups");
    fixture.run("backup create --to file://STORE");
    for (flags, expected) in [
        ("--revision 9", "ends at revision 1"),
        ("--time 2001-01-01T00:00:00+02:00", "before that time"),
        ("--time yesterday", "with its zone"),
        ("--id 12", "no backup 12"),
        ("--bump-revision 5", "must be used together"),
    ] {
        fixture.refuses(&format!("backup restore --from STORE --data-dir d {flags}"), expected);
    }
    let running = fixture.cluster.members[0].data_dir().display().to_string();
    fixture.refuses(&format!("backup restore --from STORE --data-dir {running}"), &running);
}

pub async fn a_full_disk_is_told_before(server: Server) {
    let fixture = Fixture::start(&server).await;
    fixture.feed("put a", &"x".repeat(1 << 20));
    fixture.back_up("full");
    fs::create_dir(fixture.path("small")).unwrap();
    let _disk = Tmpfs::mount(&fixture.path("small"), "size=1m").unwrap();
    fixture.refuses("backup create --to small", "free some");
    fixture.refuses("backup restore --from STORE --data-dir small/d", "free some");
    assert_eq!(fs::read_dir(fixture.path("small")).unwrap().count(), 0);
}

/// With a file missing from the listing, a restore would take an older backup, and the spool would delete a complete one.
pub async fn a_failed_stat_hides_no_backup(server: Server) {
    let fixture = Fixture::start(&server).await;
    fixture.back_up("full");
    fixture.put("a 1");
    let newest = fixture.back_up("incremental");
    let whole = fixture.run("backup list --from STORE");
    let manifest = object(&fixture, &newest, "json");
    for path in [&manifest, &object(&fixture, &newest, "inc.zst"), manifest.parent().unwrap()] {
        let mut refusals = 0;
        for call in 1..=4 {
            let mut list = bound_to_test(Path::new("strace"));
            list.args(["-fqq", "-o/dev/null", "-P"]).arg(path);
            list.arg(format!("--inject=%%stat:error=EIO:when={call}"));
            list.args([
                env!("CARGO_BIN_EXE_quoratectl"),
                "backup",
                "list",
                "--from",
                &fixture.store,
            ]);
            let output = list.output().unwrap();
            if output.status.success() {
                assert_eq!(
                    String::from_utf8_lossy(&output.stdout),
                    whole,
                    "stat {call} of {path:?}"
                );
            } else {
                let error = String::from_utf8_lossy(&output.stderr);
                assert!(error.contains("Input/output error"), "{error}");
                refusals += 1;
            }
        }
        assert!(refusals > 0, "no stat of {path:?} has failed");
    }
}
