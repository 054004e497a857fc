//! The contents of backups taken from Quorate and from etcd.

use quorate_tests::Server;

use crate::backup::fixture::Fixture;

pub fn grant(fixture: &Fixture, ttl_s: u32) -> String {
    fixture.run(&format!("lease grant {ttl_s}")).split(' ').nth(1).unwrap().to_owned()
}

pub fn assert_lease(fixture: &Fixture, lease: &str, ttl_s: u32, key: &str) {
    let told = fixture.run(&format!("lease timetolive {lease} --keys"));
    assert!(told.contains(&format!("TTL({ttl_s}s)")) && told.contains(key), "{told}");
}

pub async fn wipe(fixture: &mut Fixture) {
    let member = &mut fixture.cluster.members[0];
    member.kill();
    std::fs::remove_dir_all(member.data_dir()).unwrap();
    member.start();
    member.ready().await;
}

pub async fn a_revision_or_time_is_restored_with_its_leases(server: Server) {
    let fixture = Fixture::start(&server).await;
    fixture.put("a 1");
    let inside_full = fixture.state();
    let old = grant(&fixture, 5000);
    fixture.put(&format!("old 1 --lease {old}"));
    fixture.back_up("full");

    let (brief, new) = (grant(&fixture, 6000), grant(&fixture, 7000));
    fixture.feed("txn", &format!("\nput b 1\ndel a\nput brief 1 --lease {brief}\n\n\n"));
    let inside_increment = fixture.state();
    fixture.run(&format!("lease revoke {brief}"));
    fixture.run(&format!("lease revoke {old}"));
    fixture.put(&format!("new 1 --lease {new}"));
    let (middle, at_middle) = (fixture.back_up("incremental"), fixture.state());
    fixture.put("a 2");
    fixture.put("b 2");
    fixture.back_up("incremental");

    let (newest, _) = fixture.restore("").await;
    assert_eq!(newest.state(), fixture.state());
    assert_eq!(newest.run("lease list"), fixture.run("lease list"));
    assert_lease(&newest, &new, 7000, "[new]");
    assert_eq!(newest.json("get ! --from-key --rev 4")["kvs"], inside_increment.1);

    let (restored, _) = fixture.restore("--revision 4").await;
    assert_eq!(restored.state(), inside_increment);
    assert_lease(&restored, &old, 5000, "[old]");
    assert_lease(&restored, &brief, 60, "[brief]");
    assert_eq!(fixture.restore("--revision 2").await.0.state(), inside_full);
    let time = middle["time"].as_str().unwrap();
    assert_eq!(fixture.restore(&format!("--time {time}")).await.0.state(), at_middle);

    let cluster = |flags: &str| {
        let members = "--initial-cluster default=http://localhost:2380,b=http://localhost:1";
        fixture.json(&format!("backup restore --from STORE {members} {flags}"))["restored_cluster_id"].clone()
    };
    let first = cluster("--revision 4 --data-dir x");
    assert_eq!(first, cluster("--revision 4 --data-dir y"));
    assert_ne!(first, cluster("--revision 5 --data-dir z"));
}

pub async fn users_and_passwords_are_in_incremental_backups(server: Server) {
    let mut fixture = Fixture::start(&server).await;
    fixture.back_up("full");
    let lines = "user add root:secret, user grant-role root root, user add ann:word, role add r, \
                 role grant-permission r read a, user grant-role ann r, put a 1, auth enable";
    lines.split(',').for_each(|line| drop(fixture.run(line)));
    fixture.variables.push(("ETCDCTL_USER", "root:secret".to_owned()));
    fixture.back_up("incremental");
    fixture.back_up("incremental");

    let (mut restored, _) = fixture.restore("").await;
    restored.variables.clear();
    assert_eq!(restored.run("get a --user ann:word"), "a\n1\n");
    restored.refuses("put a 2 --user ann:word", "permission denied");
}

pub async fn only_a_compaction_past_the_backup_makes_it_full(server: Server) {
    let fixture = Fixture::start(&server).await;
    fixture.back_up("full");
    fixture.put_megabytes();
    let revision = &fixture.back_up("incremental")["revision"];
    fixture.run(&format!("compaction --physical {revision}"));
    fixture.put("a 1");
    fixture.put("lasting 1");
    fixture.back_up("incremental");
    let (restored, _) = fixture.restore("").await;
    assert_eq!(restored.state(), fixture.state());
    restored.refuses("get large --rev 2", "compacted");

    let gone = fixture.put("b 1");
    fixture.run("del a");
    fixture.run(&format!("compaction --physical {}", gone + 1));
    assert_eq!(fixture.back_up("full")["line"], 1);
    fixture.refuses(
        &format!("backup restore --from STORE --data-dir d --revision {gone}"),
        "compacted",
    );
    fixture.put("c 1");
    fixture.back_up("incremental");
    fixture.assert_restorable().await;
}

/// Regression: with a compaction between any two backups, `--keep` left only the backups of the last minutes.
pub async fn forced_full_backups_do_not_displace_regular_ones(server: Server) {
    let fixture = Fixture::start(&server).await;
    fixture.put("lasting 1");
    let regular = fixture.back_up("full");
    let forced = [(); 3].map(|()| {
        fixture.put("a 1");
        fixture.run(&format!("compaction --physical {}", fixture.put("a 2")));
        fixture.json("backup create --to STORE --incremental --keep 1")
    });
    assert_eq!(fixture.list(), [regular.clone(), forced[2].clone()]);
    let time = forced[1]["time"].as_str().unwrap();
    let id = regular["id"].as_str().unwrap();
    fixture.refuses(
        &format!("backup restore --from STORE --data-dir d --time {time}"),
        &format!("were deleted; --id {id}"),
    );
    fixture.assert_restorable().await;

    let next = fixture.json("backup create --to STORE --keep 1");
    assert_eq!(fixture.list(), [next]);
}

pub async fn a_wiped_cluster_with_the_old_id_begins_a_new_line(server: Server) {
    let mut fixture = Fixture::start(&server).await;
    fixture.put("a old");
    fixture.put("b same");
    let (first, before) = (fixture.back_up("full"), fixture.state());

    wipe(&mut fixture).await;
    for words in ["a new", "b same", "c more"] {
        fixture.put(words);
    }
    let second = fixture.json("backup create --to STORE --incremental --keep 1");
    assert_eq!(second["cluster_id"], first["cluster_id"]);
    assert_eq!(second["line"], 2);
    // Without --line, the restore refuses if both clusters had chosen their identities before their backups.
    assert_eq!(fixture.restore("--line 2").await.0.state(), fixture.state());

    let (restored, _) = fixture.restore("--line 1").await;
    assert_eq!(restored.state(), before);
    let third = restored.back_up("full");
    assert_eq!(fixture.list(), [first, second, third]);
}

pub async fn a_compaction_does_not_hide_a_wipe(server: Server) {
    let mut fixture = Fixture::start(&server).await;
    // Compared with the first history: a different value, different create revisions, no common keys, and compaction
    // exactly at the backup's revision.
    let histories = [
        "a 1,b 1",
        "a 1,b 2,c 1",
        "b 2,a 1,c 1,a 2,b 3",
        "d 1,d 2,d 3,d 4,d 5,d 6",
        "e 1,e 2,e 3,e 4,e 5,e 6",
    ];
    for (index, history) in histories.into_iter().enumerate() {
        wipe(&mut fixture).await;
        let revision = history.split(',').map(|words| fixture.put(words)).max().unwrap();
        fixture.run(&format!("compaction {revision}"));
        assert_eq!(fixture.json("backup create --to STORE --keep 1")["line"], index + 1);
    }
    fixture.run(&format!("compaction {}", fixture.put("e 7")));
    assert_eq!(fixture.json("backup create --to STORE --keep 1")["line"], histories.len());
    assert_eq!(fixture.list().len(), histories.len());
}

pub async fn an_expired_time_takes_no_earlier_line(server: Server) {
    let fixture = Fixture::start(&server).await;
    let first = fixture.back_up("full");
    let (restored, _) = fixture.restore("").await;
    let expired = restored.back_up("full");
    restored.run("backup create --to STORE --keep 1");
    let time = expired["time"].as_str().unwrap();
    let line = format!("backup restore --from STORE --data-dir d --time {time}");
    fixture.refuses(&line, "--line 1 selects");
    assert_eq!(fixture.json(&format!("{line} --line 1"))["id"], first["id"]);
}

pub async fn a_revision_before_a_restore_names_its_timeline(server: Server) {
    let fixture = Fixture::start(&server).await;
    let [early, last] = ["a 1", "a 2"].map(|words| fixture.put(words));
    let first = fixture.back_up("full");
    let bump = "--bump-revision 1000 --mark-compacted";
    let (second, _) = fixture.restore(bump).await;
    second.back_up("full");
    let middle = second.put("a 3");
    second.back_up("incremental");
    fixture.restore(&format!("{bump} --line 2")).await.0.back_up("full");

    let restore = |revision, line: u8| {
        format!("backup restore --from STORE --data-dir d --revision {revision} --line {line}")
    };
    fixture.refuses(&restore(early, 3), "with --line 1");
    fixture.refuses(&restore(middle, 3), "with --line 2");
    fixture.refuses(&restore(last + 1, 3), &format!("and timeline 1 ends at revision {last}"));
    assert_eq!(fixture.json(&restore(early, 1))["id"], first["id"]);
}

pub async fn a_revoked_lease_is_restored_with_its_ttl(server: Server) {
    let fixture = Fixture::start(&server).await;
    for kind in ["full", "incremental"] {
        let known = grant(&fixture, 5000);
        fixture.back_up(kind);
        let brief = grant(&fixture, 6000);
        fixture.put(&format!("known 1 --lease {known}"));
        let revision = fixture.put(&format!("brief 1 --lease {brief}"));
        fixture.run(&format!("lease revoke {known}"));
        fixture.run(&format!("lease revoke {brief}"));
        fixture.run("backup create --to STORE");
        let (restored, told) = fixture.restore(&format!("--revision {revision}")).await;
        assert_lease(&restored, &known, 5000, "[known]");
        assert_eq!(told["unknown_leases"], serde_json::json!([brief]));
    }
}

pub async fn a_doubtful_timeline_stops_the_restore(server: Server) {
    let mut fixture = Fixture::start(&server).await;
    fixture.put("a 1");
    let first = fixture.back_up("full");
    wipe(&mut fixture).await;
    fixture.back_up("full");
    let restore = "backup restore --from STORE --data-dir d";
    for flags in ["", "--revision 1", "--time 2999-01-01T01:00+0100"] {
        fixture.refuses(&format!("{restore} {flags}"), "choose with --line among timeline 1 (");
        assert!(!fixture.path("d").exists());
    }
    assert_eq!(fixture.json(&format!("{restore} --line 1"))["id"], first["id"]);
}
