//! Backups that are taken from a read replica.

use quorate_tests::Server;

use crate::backup::fixture::Fixture;

pub async fn replica_continues_the_backups_of_a_voter(server: Server) {
    let mut fixture = Fixture::start(&server).await;
    fixture.put("a 1");
    fixture.back_up("full");
    let replica = fixture.cluster.add_replica(&[]).await;
    // The fixture's commands go to the first member.
    fixture.cluster.members.swap(0, replica);
    fixture.put("b 2");
    fixture.back_up("incremental");
    fixture.assert_restorable().await;
    fixture.put("c 3");
    assert_eq!(fixture.json("backup create --to STORE")["kind"], "full");
    fixture.assert_restorable().await;
}
