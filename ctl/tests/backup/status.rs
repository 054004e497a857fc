//! What the cluster tells about its backups and about a migration.

use quorate_tests::{Cluster, ClusterConfig, Server, WebRequest, eventually, fetch};

use crate::backup::fixture::Fixture;

async fn shows(fixture: &Fixture, member: usize, path: &str, text: &str) {
    let address = fixture.cluster.members[member].client_address();
    let has_text = async || {
        let page = fetch(WebRequest::get(&address, path)).await.ok()?;
        page.body.contains(text).then_some(())
    };
    eventually(&format!("{text:?} in {path} of member {member}"), has_text).await;
}

pub async fn status_shows_the_last_backup_and_a_migration(server: Server) {
    let mut fixture = Fixture::of(Cluster::start(&server, ClusterConfig::of(2)).await);
    fixture.put("a 1");
    let before = fixture.state();
    let status = fixture.command(0, "status").output().unwrap();
    let text = String::from_utf8_lossy(&status.stdout);
    assert!(
        text.contains("Last backup: none reported") && text.contains("has no backup"),
        "{text}"
    );
    assert_eq!(status.status.code(), Some(1));
    fixture.back_up("full");
    assert!(fixture.run("status").contains(" ago, at revision 2\n"));
    assert_eq!(fixture.state(), before);
    shows(&fixture, 1, "/status/", " ago, at revision 2").await;

    let runner = fixture.runner(1, "spool", "");
    fixture.put("a 2");
    shows(&fixture, 0, "/status/", " ago, at revision 3").await;
    drop(runner);
    let file = fixture.cluster.members[0].data_dir().join("member/backup");
    let is_saved =
        || std::fs::read_to_string(&file).is_ok_and(|text| text.contains("\"revision\":3"));
    crate::backup::fixture::until("the record is on disk", is_saved).await;
    fixture.cluster.members.iter_mut().for_each(|member| member.kill());
    fixture.cluster.members.iter_mut().for_each(|member| member.start());
    fixture.cluster.all_ready().await;
    shows(&fixture, 0, "/status/", " ago, at revision 3").await;

    shows(&fixture, 1, "/metrics", "quorate_migration_unfinished 0").await;
    fixture.run(&format!("role add {}", client::MIGRATION_ROLE));
    shows(&fixture, 1, "/metrics", "quorate_migration_unfinished 1").await;
    shows(&fixture, 1, "/status/", "migrate --finish").await;
    let status = fixture.command(0, "status").output().unwrap();
    assert!(
        !status.status.success()
            && String::from_utf8_lossy(&status.stdout).contains("migrate --finish")
    );
}
