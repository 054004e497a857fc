//! Damaged backups, killed processes and invalid flags.

use std::fs;
use std::path::PathBuf;
use std::time::Instant;

use quorate_tests::{Server, Tmpfs};
use serde_json::Value;

use crate::site::{PATIENCE, Process, Site};

fn object(site: &Site, backup: &Value, extension: &str) -> PathBuf {
    let end = format!("{}.{extension}", backup["id"].as_str().unwrap());
    site.files().into_iter().find(|path| path.to_str().unwrap().ends_with(&end)).unwrap()
}

fn change(path: PathBuf, how: fn(&mut Vec<u8>)) {
    let mut bytes = fs::read(&path).unwrap();
    how(&mut bytes);
    fs::write(path, bytes).unwrap();
}

pub async fn fallback(server: Server) {
    let site = Site::start(&server).await;
    let backups = ["", "--incremental", "", "--incremental", "--incremental"].map(|flag| {
        site.put("a 1");
        (site.json(&format!("backup create --to STORE {flag}")), site.state())
    });
    site.run("backup verify --from STORE");
    let falls_back_to = async |place: usize| {
        let (restored, told) = site.restore("").await;
        assert_eq!(restored.state(), backups[place].1);
        assert_eq!(told["lost"]["after_time"], backups[place].0["time"]);
        assert_eq!(told["lost"]["to_revision"], 6);
        site.refuses("backup verify --from STORE", &format!("{} of 5", 4 - place));
    };
    change(object(&site, &backups[4].0, "inc"), |bytes| bytes.truncate(7));
    falls_back_to(3).await;
    change(object(&site, &backups[2].0, "db"), |bytes| bytes[9000] ^= 1);
    falls_back_to(1).await;
    change(object(&site, &backups[1].0, "json"), |bytes| bytes[30] ^= 1);
    falls_back_to(0).await;

    for exact in ["--revision 5", &format!("--id {}", backups[3].0["id"].as_str().unwrap())] {
        site.refuses(&format!("backup restore --from STORE --data-dir d {exact}"), "SHA-256");
        assert!(!site.path("d").exists());
    }
    site.back_up("full");
    site.assert_restorable().await;
}

pub async fn retention(server: Server) {
    let site = Site::start(&server).await;
    site.back_up("full");
    let damaged = site.json("backup create --to STORE");
    change(object(&site, &damaged, "db"), |bytes| bytes[9000] ^= 1);
    let runner = site.runner(0, "spool", "--keep 1");
    runner.says(&["wrong SHA-256"]).await;
    runner.says(&["removed old backups: 2"]).await;
    site.run("backup verify --from STORE");
}

/// Kills a command as soon as it starts to write. Polls without sleeping, because the write takes milliseconds.
fn kill_when(site: &Site, line: &str, has_begun: impl Fn() -> bool) {
    let mut process = Process::start(&mut site.command(0, line), site.path("killed.log"));
    let start = Instant::now();
    while !has_begun() && process.child.try_wait().unwrap().is_none() {
        assert!(start.elapsed() < PATIENCE, "{line} hangs");
        std::thread::yield_now();
    }
}

pub async fn killed(server: Server) {
    let site = Site::start(&server).await;
    site.back_up("full");
    site.put_megabytes();
    site.put("a 1");
    for flag in ["--incremental", "--keep 1"] {
        let before = site.files();
        kill_when(&site, &format!("backup create --to STORE {flag}"), || site.files() != before);
        site.run("backup verify --from STORE");
    }
    site.back_up("incremental");
    site.assert_restorable().await;

    let restore = "backup restore --from STORE --data-dir d";
    kill_when(&site, restore, || site.path("d/unfinished").exists());
    if !site.path("d/member").exists() {
        assert_eq!(site.json(restore)["revision"], site.state().0);
    }
}

pub async fn mistakes(server: Server) {
    let site = Site::start(&server).await;
    site.refuses("backup list --from STORE", "No such file");
    site.refuses("backup create --to ftp://localhost/x", "expected a path");
    site.refuses("backup verify --from .", "no backups");
    site.run("backup create --to file://STORE");
    for (flags, expected) in [
        ("--revision 9", "ends at revision 1"),
        ("--time 2001-01-01T00:00:00+02:00", "before that time"),
        ("--time yesterday", "with its zone"),
        ("--id 12", "no backup 12"),
        ("--bump-revision 5", "must be used together"),
    ] {
        site.refuses(&format!("backup restore --from STORE --data-dir d {flags}"), expected);
    }
    let running = site.cluster.members[0].data_dir().display().to_string();
    site.refuses(&format!("backup restore --from STORE --data-dir {running}"), &running);
}

pub async fn full_disk(server: Server) {
    let site = Site::start(&server).await;
    site.feed("put a", &"x".repeat(1 << 20));
    site.back_up("full");
    fs::create_dir(site.path("small")).unwrap();
    let _disk = Tmpfs::mount(&site.path("small"), "size=1m").unwrap();
    site.refuses("backup create --to small", "free some");
    site.refuses("backup restore --from STORE --data-dir small/d", "free some");
    assert_eq!(fs::read_dir(site.path("small")).unwrap().count(), 0);
}
