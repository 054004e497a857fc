//! Restores by `quorate boot`.

use std::fs;

use quorate_tests::{Cluster, ClusterConfig, Server};

use crate::backup::encoding::new_key;
use crate::backup::fixture::{Fixture, until};

/// A single self-healing member that restores from its fixture's store.
async fn self_healing(server: &Server, has_witness: bool) -> Fixture {
    let mut fixture = Fixture::of(Cluster::prepare(server, ClusterConfig::of(1)));
    fs::create_dir(&fixture.store).unwrap();
    let witness = format!("--witness=file:{}", fixture.path("witness").display());
    let member = &mut fixture.cluster.members[0];
    let flags = &mut member.flags_mut().extra;
    flags.push(format!("--restore-from={}", fixture.store));
    flags.extend(has_witness.then_some(witness));
    flags.extend(
        [
            "--cluster-size=1",
            "--quorum-loss-policy=auto",
            "--quorum-loss-after=100ms",
            "--log-level=info",
        ]
        .map(String::from),
    );
    member.start_as("boot");
    member.start();
    member.ready().await;
    fixture
}

fn lose_disk(fixture: &mut Fixture) {
    let member = &mut fixture.cluster.members[0];
    member.kill();
    fs::remove_dir_all(member.data_dir()).unwrap();
    member.start();
}

pub async fn boot_restores_its_own_backups_at_new_revisions(server: Server) {
    for has_witness in [false, true] {
        let mut prod = self_healing(&server, has_witness).await;
        let mut seen = prod.put("who prod");
        prod.back_up("full");
        let mut staging = Fixture::start(&server).await;
        staging.store.clone_from(&prod.store);
        staging.put("who staging");
        staging.put("more writes");
        staging.back_up("full");
        prod.refuses("backup restore --from STORE --data-dir d", "different clusters");

        // The first two losses restore the same backup, and the third one a backup of the restored cluster.
        for (expected, backs_up) in [("prod", false), ("prod", true), ("later", false)] {
            lose_disk(&mut prod);
            prod.cluster.members[0].ready().await;
            assert_eq!(prod.run("get who --print-value-only").trim(), expected);
            let revision = prod.put("who later");
            assert!(revision > seen + 1_000_000, "revision {revision} after {seen}");
            seen = revision;
            if backs_up {
                prod.back_up("full");
            }
        }
    }
}

pub async fn boot_waits_if_all_backups_are_foreign(server: Server) {
    let mut prod = self_healing(&server, true).await;
    let mut staging = Fixture::start(&server).await;
    staging.store.clone_from(&prod.store);
    staging.put("who staging");
    staging.back_up("full");
    lose_disk(&mut prod);
    let member = &mut prod.cluster.members[0];
    until("the member asks for a choice", || member.log().contains("--restore-line")).await;

    member.kill();
    member.flags_mut().extra.push("--restore-line=1".to_owned());
    member.start();
    member.ready().await;
    assert_eq!(prod.run("get who --print-value-only").trim(), "staging");
}

pub async fn boot_restores_with_a_private_key(server: Server) {
    let mut prod = self_healing(&server, false).await;
    prod.put("who prod");
    prod.run(&format!("backup create --to STORE --encrypt-to {}", new_key(&prod, "key")));
    let flag = format!("--restore-identity-file={}", prod.path("key").display());
    lose_disk(&mut prod);
    let member = &mut prod.cluster.members[0];
    until("the member asks for the key", || member.log().contains("with --restore-identity-file"))
        .await;

    member.kill();
    member.flags_mut().extra.push(flag);
    member.start();
    member.ready().await;
    assert_eq!(prod.run("get who --print-value-only").trim(), "prod");
}
