//! Compressed and encrypted backups, and their export.

use std::fs;
use std::path::Path;
use std::process::Command;

use base64::prelude::{BASE64_STANDARD, Engine};
use quorate_tests::{Cluster, ClusterConfig, Server, Tmpfs};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::backup::fixture::Fixture;

const SECRET_KEY: &str = "/secret/key";
const SECRET_VALUE: &str = "secret-value";

pub fn missing_age() -> Option<String> {
    Command::new("age")
        .arg("--version")
        .output()
        .err()
        .map(|_| "no age; install Debian's".to_owned())
}

/// Writes a private key to the file `name`, and returns its public key.
pub fn new_key(fixture: &Fixture, name: &str) -> String {
    let keygen =
        |flag| Command::new("age-keygen").arg(flag).arg(fixture.path(name)).output().unwrap();
    keygen("-o");
    String::from_utf8(keygen("-y").stdout).unwrap().trim().to_owned()
}

fn assert_has_no_plaintext(directory: &Path) {
    for path in fs::read_dir(directory).unwrap().map(|it| it.unwrap().path()) {
        if path.is_dir() {
            assert_has_no_plaintext(&path);
            continue;
        }
        let content = String::from_utf8_lossy(&fs::read(&path).unwrap()).into_owned();
        for secret in [SECRET_KEY, SECRET_VALUE, &BASE64_STANDARD.encode(SECRET_KEY)] {
            assert!(!content.contains(secret), "{path:?} contains {secret}");
        }
    }
}

/// The state of a member that is restored from the export of `flags`.
async fn exported(fixture: &Fixture, flags: &str) -> (Value, Value) {
    fixture.run(&format!("backup export out.db --from STORE {flags}"));
    fixture.refuses("backup export out.db --from STORE", "already exists");
    let mut cluster = Cluster::prepare(&Server::ours().unwrap(), ClusterConfig::of(1));
    let member = &mut cluster.members[0];
    let (directory, url) = (member.data_dir(), member.peer_url());
    fixture.run(&format!(
        "snapshot restore out.db --bump-revision 0 --data-dir {} --name m1 --initial-cluster m1={url} \
         --initial-advertise-peer-urls {url} --initial-cluster-token {}",
        directory.display(),
        member.flags_mut().token
    ));
    member.start();
    fs::remove_file(fixture.path("out.db")).unwrap();
    Fixture::of(cluster).state()
}

pub async fn any_backup_is_exported_as_a_snapshot(server: Server) {
    let fixture = Fixture::start(&server).await;
    let states = ["full", "incremental"].map(|kind| {
        fixture.put(&format!("{kind} 1"));
        let between = fixture.state();
        fixture.put(&format!("{kind} 2"));
        (between, fixture.back_up(kind), fixture.state())
    });
    for (between, backup, end) in states {
        assert_eq!(
            exported(&fixture, &format!("--id {}", backup["id"].as_str().unwrap())).await,
            end
        );
        assert_eq!(exported(&fixture, &format!("--revision {}", between.0)).await, between);
    }
}

pub async fn an_uncompressed_store_stays_so_until_told(server: Server) {
    let fixture = Fixture::start(&server).await;
    fixture.run("backup create --to STORE --compression none");
    fixture.put("a 1");
    assert_eq!(fixture.back_up("incremental")["compressed"], false);
    let switched = fixture.json("backup create --to STORE --incremental --compression zstd");
    assert!(switched["kind"] == "full" && switched["line"] == 1);
    fixture.put("a 2");
    assert_eq!(fixture.back_up("incremental")["compressed"], true);
    fixture.run("backup verify --from STORE");
    assert_eq!(fixture.restore("--revision 2").await.0.state().0, 2);
    fixture.assert_restorable().await;
}

pub async fn only_a_private_key_reads_backups(server: Server) {
    let mut fixture = Fixture::start(&server).await;
    let [one, two, _] = ["one", "two", "other"].map(|name| new_key(&fixture, name));
    fixture.refuses("backup create --to STORE --encrypt-to one", "a private key was given");
    assert!(!Path::new(&fixture.store).exists());
    fixture.put(&format!("{SECRET_KEY} {SECRET_VALUE}"));
    let create = |fixture: &Fixture, flags: &str| {
        let backup = fixture.json(&format!("backup create --to STORE --incremental {flags}"));
        assert_eq!(backup["line"], 1, "the timeline is recognized without a private key");
        backup["kind"].as_str().unwrap().to_owned()
    };
    assert_eq!(create(&fixture, &format!("--encrypt-to {one}")), "full");
    fixture.refuses("backup create --to STORE", "the backup store is encrypted");
    let both = format!("--encrypt-to {one} --encrypt-to {two} --keep 1");
    fixture.run(&format!("compaction {}", fixture.put("a 1")));
    assert_eq!(create(&fixture, &both), "full", "a new key starts a chain");
    fixture.put(&format!("b {SECRET_VALUE}"));
    assert_eq!(create(&fixture, &both), "incremental");
    assert_eq!(fixture.list().len(), 2);
    assert_has_no_plaintext(Path::new(&fixture.store));

    let object =
        fixture.files().into_iter().find(|it| it.to_str().unwrap().ends_with(".db.zst.age"));
    let decrypted = Command::new("age")
        .args(["-d", "-i"])
        .arg(fixture.path("two"))
        .arg(object.unwrap())
        .output();
    assert!(decrypted.unwrap().stdout.starts_with(b"\x28\xb5\x2f\xfd"), "age yields a zstd frame");
    let blind = fixture.command(0, "backup verify --from STORE").output().unwrap();
    assert!(
        blind.status.success()
            && String::from_utf8_lossy(&blind.stderr).contains("2 of 2 backups were not")
    );
    assert!(
        fixture
            .command(0, "backup verify --from STORE --identity-file one")
            .output()
            .unwrap()
            .stderr
            .is_empty()
    );
    fixture.refuses("backup verify --from STORE --identity-file other", &one[..16]);
    fixture.refuses("backup restore --from STORE --data-dir d", "no private key was given");
    fixture.refuses("backup restore --from STORE --data-dir d --identity-file other", &two[..16]);
    assert!(!fixture.path("d").exists());
    assert_eq!(fixture.restore("--identity-file two").await.0.state(), fixture.state());

    let runner = fixture.runner(0, "spool", &both);
    runner.has("stored incremental", fixture.put("c 1")).await;
    fs::rename(&fixture.store, fixture.path("away")).unwrap();
    let revision = fixture.put(&format!("d {SECRET_VALUE}"));
    runner.has("spooled incremental", revision).await;
    assert_has_no_plaintext(&fixture.path("spool"));
    fs::rename(fixture.path("away"), &fixture.store).unwrap();
    runner.has("from the spool", revision).await;
    drop(runner);
    fixture
        .variables
        .push(("QUORATE_BACKUP_IDENTITY", fs::read_to_string(fixture.path("one")).unwrap()));
    fixture.assert_restorable().await;
    assert_eq!(fixture.json("backup create --to STORE --encrypt-to none")["encrypted"], false);
}

/// A store needs space for `--keep` backups and one snapshot. These compress to three quarters.
pub async fn a_store_needs_space_for_one_more(server: Server) {
    let fixture = Fixture::start(&server).await;
    for key in 0..3 {
        let noise = (0..24_576).flat_map(|block| Sha256::digest(format!("{key} {block}")));
        fixture.feed(&format!("put {key}"), &BASE64_STANDARD.encode(Vec::from_iter(noise)));
    }
    for compression in ["none", "zstd"] {
        fs::create_dir(fixture.path(compression)).unwrap();
        let size = if compression == "none" { "size=10m" } else { "size=8800k" };
        let _disk = Tmpfs::mount(&fixture.path(compression), size).unwrap();
        for _ in 0..3 {
            fixture.run(&format!(
                "backup create --to {compression} --compression {compression} --keep 2"
            ));
        }
    }
}
