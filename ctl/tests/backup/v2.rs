//! v2 keys and users in full and incremental backups.

use std::fs;

use quorate_tests::Server;
use quorate_tests::v2::{ALL_FIELDS, is_protected, keys, protect, send, write};

use crate::backup::fixture::Fixture;

async fn state(fixture: &Fixture) -> [Vec<String>; 2] {
    let member = &fixture.cluster.members[0];
    [keys(member, "/", ALL_FIELDS).await, keys(member, "/_hidden", ALL_FIELDS).await]
}

pub async fn v2_keys_and_users_are_restored_and_stay_protected(server: Server) {
    let fixture = Fixture::start(&server).await;
    let member = &fixture.cluster.members[0];
    write(member, "PUT keys/_hidden/a?value=1; PUT keys/app/ttl?value=2&ttl=900; PUT keys/old/x")
        .await;
    let (full, first) = (fixture.back_up("full"), state(&fixture).await);
    // The runner skips a backup in which nothing has changed, and the v3 revision stays the same here.
    let runner = fixture.runner(0, "spool", "");
    write(member, "DELETE keys/old?recursive=true; POST keys/queue?value=job").await;
    runner.wait_for_log(&["stored incremental"]).await;
    drop(runner);
    protect(member).await;
    write(member, "PUT keys/app/secret?value=classified").await;

    for user in ["", "--v2-user ann:x", "--v2-user root:wrong"] {
        let output = fixture.command(0, &format!("snapshot save s.db {user}")).output().unwrap();
        assert!(String::from_utf8_lossy(&output.stderr).contains("--v2-user"), "{output:?}");
        let file = fs::read(fixture.path("s.db")).unwrap();
        assert!(!file.windows(10).any(|window| window == b"classified"));
    }
    fixture.back_up("incremental");
    let (closed, report) = fixture.restore("").await;
    assert!(report["warnings"][0].as_str().unwrap().contains("--v2-user"), "{report}");
    assert!(is_protected(&closed.cluster.members[0]).await);

    fixture.run("backup create --to STORE --incremental --v2-user root:pw");
    let (restored, report) = fixture.restore("").await;
    assert!(report["warnings"].is_null(), "{report}");
    assert_eq!(state(&restored).await, state(&fixture).await);
    let restored = &restored.cluster.members[0];
    assert!(is_protected(restored).await);
    assert_eq!(send(restored, "GET keys/app/secret", Some("Basic YW5uOng=")).await.status, 200);

    let (restored, _) = fixture.restore(&format!("--id {}", full["id"].as_str().unwrap())).await;
    assert_eq!(state(&restored).await, first);
}

/// Both histories have the same cluster ID and no v3 revision.
pub async fn a_wiped_v2_cluster_begins_a_new_line(server: Server) {
    let mut fixture = Fixture::start(&server).await;
    write(&fixture.cluster.members[0], "PUT keys/a?value=old").await;
    fixture.back_up("full");
    crate::backup::history::wipe(&mut fixture).await;
    write(&fixture.cluster.members[0], "PUT keys/a?value=new; PUT keys/b").await;
    assert_eq!(fixture.back_up("full")["line"], 2);
}
