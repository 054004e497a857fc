//! `backup restore --into-cluster`

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use quorate_tests::{Cluster, ClusterConfig, Server, pb};
use serde_json::json;

use crate::backup::encoding::new_key;
use crate::backup::fixture::{Fixture, bound_to_test, until};
use crate::backup::history::{assert_lease, grant};

const RESTORE: &str = "backup restore --from STORE --into-cluster --prefix app/";

pub fn missing_script() -> Option<String> {
    let error = Command::new("script").arg("--version").output().err();
    error.map(|_| "no script; install Debian's bsdutils".to_owned())
}

/// The keys and values under the prefix, separated by spaces.
fn contents(fixture: &Fixture) -> String {
    fixture.run("get app/ --prefix").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Runs a command that must fail with `error`, and returns its stdout.
fn fails(fixture: &Fixture, line: &str, error: &str) -> String {
    let output = fixture.command(0, line).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{line}");
    assert_has(&String::from_utf8_lossy(&output.stderr), error);
    String::from_utf8(output.stdout).unwrap()
}

#[track_caller]
fn assert_has(text: &str, expected: &str) {
    assert!(text.contains(expected), "expected {expected:?} in:\n{text}");
}

/// Runs a command on a terminal, calls `meanwhile` at its prompt, and types `answer`. Returns whether the command
/// succeeded, and what it printed.
async fn answer_prompt(
    fixture: &Fixture,
    line: &str,
    meanwhile: impl FnOnce(),
    answer: &str,
) -> (bool, String) {
    let tool = fixture.command(0, line);
    let words = std::iter::once(tool.get_program()).chain(tool.get_args());
    let words: Vec<String> = words.map(|word| format!("'{}'", word.display())).collect();
    let log = fixture.path("terminal.log");
    let mut script = bound_to_test(Path::new("script"));
    script.args(["--quiet", "--return", "--command", &words.join(" "), "/dev/null"]);
    let mut child =
        script.stdin(Stdio::piped()).stdout(File::create(&log).unwrap()).spawn().unwrap();
    let screen = || String::from_utf8_lossy(&fs::read(&log).unwrap()).replace('\r', "");
    until("the prompt", || screen().contains("Type yes: ")).await;
    meanwhile();
    writeln!(child.stdin.as_mut().unwrap(), "{answer}").unwrap();
    until("the exit", || child.try_wait().unwrap().is_some()).await;
    (child.wait().unwrap().success(), screen())
}

pub async fn into_cluster_undoes_a_deletion_after_showing_it(server: Server) {
    let fixture = Fixture::start(&server).await;
    for words in ["app/a 0", "app/b 1", "app/c 1", "app/gone 1", "app0 1"] {
        fixture.put(words);
    }
    let full = fixture.back_up("full");
    fixture.run("del app/gone");
    fixture.put("app/a 1");
    let before = fixture.put("app/\x1b[2J 1");
    fixture.run("del app --prefix");
    fixture.back_up("incremental");
    fixture.refuses(RESTORE, &format!("deleted 4 keys: to undo that, pass --revision {before}"));
    for words in ["app/b 2", "app/c 1", "app/new 1"] {
        fixture.put(words);
    }

    let (restore, untouched) = (format!("{RESTORE} --revision {before}"), fixture.state());
    let plan = "\nmissing: 2 (to create)\n  \"app/\\x1b[2J\"\n  \"app/a\"\n\
                changed: 1 (kept; --overwrite restores the backup's values)\n  \"app/b\"\n\
                same: 1\nonly in the cluster: 1 (kept)\n";
    assert_has(&fixture.run(&format!("{restore} --dry-run --yes")), plan);
    assert_has(&fails(&fixture, &restore, "confirm with --yes"), plan);
    assert_eq!(fixture.state(), untouched);

    assert_has(&fixture.run(&format!("{restore} --yes")), "wrote 2 of 2 keys");
    assert_eq!(contents(&fixture), "app/\x1b[2J 1 app/a 1 app/b 2 app/c 1 app/new 1");
    assert_eq!(fixture.run("get app0"), "");
    assert_has(&fixture.run(&restore), "nothing to write");

    let time = full["time"].as_str().unwrap();
    let report = fixture.json(&format!("{RESTORE} --time {time} --overwrite --yes --list-limit 1"));
    assert_eq!(report["plan"]["changed"], json!({ "count": 2, "keys": ["YXBwL2E="] }));
    assert_eq!(report["written"], 3);
    assert_eq!(contents(&fixture), "app/\x1b[2J 1 app/a 0 app/b 1 app/c 1 app/gone 1 app/new 1");
    let all = fixture
        .json(&format!("backup restore --from STORE --into-cluster --prefix= --time {time} --yes"));
    assert_eq!((all["written"].as_u64(), &*fixture.run("get app0")), (Some(1), "app0\n1\n"));
}

pub async fn into_cluster_keeps_writes_made_after_the_plan(server: Server) {
    let fixture = Fixture::start(&server).await;
    let lease = grant(&fixture, 5000);
    ["a", "b", "c", "d", "e"].iter().for_each(|key| drop(fixture.run(&format!("put app/{key} 1"))));
    fixture.put(&format!("app/f 1 --lease {lease}"));
    fixture.put(&format!("app/g 1 --lease {lease}"));
    fixture.back_up("full");
    fixture.run("del app/ --prefix");
    for words in ["app/c 2", "app/d 2", "app/e 2"] {
        fixture.put(words);
    }
    let (restore, untouched) = (format!("{RESTORE} --overwrite"), fixture.state());
    let (is_success, screen) = answer_prompt(&fixture, &restore, || (), "no").await;
    assert!(!is_success && fixture.state() == untouched, "{screen}");

    let meanwhile = || {
        for line in ["put app/b 3", "put app/d 3", "del app/e", &format!("lease revoke {lease}")] {
            fixture.run(line);
        }
    };
    let (is_success, screen) = answer_prompt(&fixture, &restore, meanwhile, "yes").await;
    assert!(!is_success, "{screen}");
    assert_has(&screen, "changed after the plan: 3 (kept)");
    assert_has(&screen, "lease expired after the plan: 2 (not written)");
    assert_eq!(contents(&fixture), "app/a 1 app/b 3 app/c 1 app/d 3");
}

pub async fn into_cluster_revives_no_expired_lease_unasked(server: Server) {
    let fixture = Fixture::start(&server).await;
    let (alive, revoked) = (grant(&fixture, 5000), grant(&fixture, 6000));
    fixture.put(&format!("app/alive 1 --lease {alive}"));
    fixture.put(&format!("app/revoked 1 --lease {revoked}"));
    fixture.back_up("full");
    fixture.run("del app/ --prefix");
    fixture.run(&format!("lease revoke {revoked}"));

    assert_has(&fixture.run(&format!("{RESTORE} --yes")), "lease expired: 1 (skipped");
    assert_eq!(contents(&fixture), "app/alive 1");
    assert_lease(&fixture, &alive, 5000, "[app/alive]");

    let recreate = format!("{RESTORE} --yes --expired-leases recreate");
    fixture.run(&format!("{recreate} --dry-run"));
    assert!(!fixture.run("lease list").contains(&revoked));
    fixture.run(&recreate);
    assert_lease(&fixture, &revoked, 6000, "[app/revoked]");

    fixture.run("del app/ --prefix");
    fixture.run(&format!("lease revoke {revoked}"));
    let detach = format!("{RESTORE} --yes --expired-leases detach");
    assert_has(&fixture.run(&detach), "1 key whose lease expired will be written without a lease");
    assert!(fixture.json("get app/revoked")["kvs"][0]["lease"].is_null());
    assert_lease(&fixture, &alive, 5000, "[app/alive]");
    assert_eq!(fixture.json(&detach)["plan"]["same"], 2);
}

pub async fn into_cluster_adapts_to_the_request_limits(server: Server) {
    let config = ClusterConfig::of(1).flag("--max-txn-ops=10").flag("--max-request-bytes=20000");
    let fixture = Fixture::of(Cluster::start(&server, config).await);
    let client = fixture.cluster.client();
    let put = async |key: String, value_bytes: usize| {
        let (key, value) = (key.into(), vec![b'v'; value_bytes].into());
        client.put(pb::PutRequest { key, value, ..Default::default() }).await.unwrap();
    };
    for number in 0..150 {
        put(format!("app/{number}"), if number < 130 { 1 } else { 9000 }).await;
    }
    let expected = contents(&fixture);
    // This key fits into a put, but not twice into a transaction.
    put(format!("app/{}", "k".repeat(15_000)), 1).await;
    fixture.back_up("full");
    fixture.run("del app/ --prefix");

    let report = fails(&fixture, &format!("{RESTORE} --yes"), "1 key of the plan could not");
    for text in ["and 131 more", "too large: 1", "(15004 bytes)", "wrote 150 of 151 keys"] {
        assert_has(&report, text);
    }
    assert_eq!(contents(&fixture), expected);
}

pub async fn into_cluster_continues_after_a_denied_write(server: Server) {
    let config = ClusterConfig::of(1).flag("--max-txn-ops=1");
    let mut fixture = Fixture::of(Cluster::start(&server, config).await);
    let lines = "put app/a 1, put app/b 1, backup create --to STORE, del app/ --prefix, \
                 user add root:secret, user grant-role root root, user add ann:word, role add r, \
                 user grant-role ann r, auth enable";
    lines.split(',').for_each(|line| drop(fixture.run(line)));
    fixture.refuses(RESTORE, "pass --user");
    fixture.variables.push(("ETCDCTL_USER", "root:secret".to_owned()));
    let restore = format!("{RESTORE} --yes --user ann:word");
    fixture.refuses(&restore, "\"app/\" in the cluster: etcdserver: permission denied");

    fixture.run("role grant-permission r read app/ --prefix");
    assert_has(&fixture.run(&format!("{restore} --dry-run")), "would write 2 keys");
    fixture.run("role grant-permission r write app/a");
    assert_has(&fails(&fixture, &restore, "permission denied"), "1 of 2 keys confirmed");

    fixture.run("role grant-permission r readwrite app/ --prefix");
    assert_has(&fixture.run(&restore), "wrote 1 of 1 key");
    assert_eq!(contents(&fixture), "app/a 1 app/b 1");
}

pub async fn into_cluster_refuses_wrong_clusters_and_flags(server: Server) {
    let (origin, mut other) = (Fixture::start(&server).await, Fixture::start(&server).await);
    origin.put("app/a 1");
    origin.back_up("full");
    other.store.clone_from(&origin.store);
    other.refuses(&format!("{RESTORE} --yes"), "--allow-other-cluster");
    assert_has(&other.run(&format!("{RESTORE} --dry-run")), "would write 1 key");
    assert_eq!(contents(&other), "");
    other.run(&format!("{RESTORE} --yes --allow-other-cluster"));
    assert_eq!(contents(&other), "app/a 1");

    for (flags, error) in [
        ("--prefix app/", "--prefix requires --into-cluster"),
        ("--dry-run --into-cluster=false", "--dry-run requires --into-cluster"),
        ("--into-cluster", "--into-cluster requires --prefix"),
        ("--into-cluster --prefix app/ --data-dir d --name m", "creates no data directory"),
        ("--into-cluster --prefix typo/", "no key with the prefix \"typo/\" at revision 2"),
    ] {
        origin.refuses(&format!("backup restore --from STORE {flags}"), error);
    }
    assert!(!origin.path("default.etcd").exists());
}

pub async fn into_cluster_reads_encrypted_backups(server: Server) {
    let fixture = Fixture::start(&server).await;
    let public_key = new_key(&fixture, "key");
    for words in ["app/a 1", "app/b 1"] {
        fixture.put(words);
        fixture.run(&format!("backup create --to STORE --incremental --encrypt-to {public_key}"));
    }
    fixture.run("del app/ --prefix");
    fixture.refuses(&format!("{RESTORE} --yes"), "--identity-file");
    fixture.run(&format!("{RESTORE} --yes --identity-file key"));
    assert_eq!(contents(&fixture), "app/a 1 app/b 1");
}

pub async fn undo_finds_the_last_deletion_in_the_cluster_or_in_an_older_chain(server: Server) {
    const UNDO: &str = "backup restore --from STORE --undo --prefix app/ --yes";
    let fixture = Fixture::start(&server).await;
    fixture.put("app/a 1");
    fixture.back_up("full");
    fails(&fixture, UNDO, "have a deletion under the prefix");

    // No backup has these keys or their deletion.
    fixture.put("app/b 2");
    let complete = fixture.put("app/c 3");
    fixture.run("del app/c");
    fixture.run("del app/ --prefix");
    assert_has(&fixture.run(UNDO), "wrote 2 of 2");
    assert_eq!(contents(&fixture), "app/a 1 app/b 2");
    assert_has(&fixture.run(UNDO), "nothing to write");
    fixture.run(&format!("{UNDO} --revision {complete}"));
    assert_eq!(contents(&fixture), "app/a 1 app/b 2 app/c 3");

    // The newest chain begins after the deletion.
    fixture.run("del app/b");
    let saved = fixture.put("other 1");
    fixture.back_up("incremental");
    fixture.run(&format!("compaction {saved} --physical"));
    fixture.run("backup create --to STORE");
    assert_has(&fixture.run(UNDO), "wrote 1 of 1");

    // No backup has this deletion, and the one before it must not be undone in its place.
    let saved = fixture.back_up("incremental")["revision"].clone();
    fixture.run("del app/a");
    fixture.run(&format!("compaction {} --physical", fixture.put("other 2")));
    fails(&fixture, UNDO, "is compacted");
    fixture.back_up("full");
    fails(&fixture, UNDO, &format!("--revision {saved} restores"));
    fixture.run(&format!("{UNDO} --revision {saved}"));
    assert_eq!(contents(&fixture), "app/a 1 app/b 2 app/c 3");
    fixture.refuses(&format!("{UNDO} --line 1"), "--undo chooses the backup itself");
}
