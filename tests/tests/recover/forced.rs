//! `--force-new-cluster`, compared with real etcd.

use quorate_tests::{Cluster, ClusterConfig, Kind, Server, eventually, pb};

use crate::recover::program::{WAIT_TIMEOUT, lose, put, values, writes};

const FLAG: &str = "--force-new-cluster";

/// A cluster of three with some keys on every disk, and a follower of it.
async fn three(server: &Server) -> (Cluster, usize, pb::Header) {
    let cluster = Cluster::start(server, ClusterConfig::of(3)).await;
    let survivor = cluster.follower().await;
    for number in 0..20 {
        let client = cluster.members[survivor].client();
        client.put(put(&format!("k/{number:02}"), &number.to_string())).await.unwrap();
    }
    let header = eventually("the last write is known to be committed", async || {
        let status = cluster.members[survivor].client().status(pb::Empty {}).await.ok()?;
        (status.raft_applied_index == status.raft_index).then_some(status.header?)
    })
    .await;
    (cluster, survivor, header)
}

pub async fn force_new_cluster_restarts_the_survivor_alone(server: Server) {
    let (mut cluster, survivor, before) = three(&server).await;
    for member in (0..3).filter(|member| *member != survivor) {
        lose(&mut cluster, member, true);
    }
    // If killed, etcd would not know that the last write is committed, and would drop it.
    cluster.members[survivor].terminate();
    cluster.members[survivor].exits_within(WAIT_TIMEOUT).await;
    cluster.members[survivor].flags_mut().extra.push(FLAG.to_owned());
    cluster.members[survivor].start();
    cluster.members[survivor].ready().await;
    let client = cluster.members[survivor].client();
    let now = client.status(pb::Empty {}).await.unwrap().header.unwrap();
    assert_eq!((now.cluster_id, now.member_id), (before.cluster_id, before.member_id));
    let skipped = if server.kind == Kind::Ours { 1_000_000_000 } else { 0 };
    assert_eq!(now.revision, before.revision + skipped);
    let listed = client.member_list(pb::MemberListRequest { linearizable: true }).await.unwrap();
    let [member] = &listed.members[..] else { panic!("{listed:?}") };
    let own = &cluster.members[survivor];
    assert_eq!((member.id, member.name.as_str()), (before.member_id, own.name()));
    assert_eq!((&member.peer_urls, member.is_learner), (&vec![own.peer_url()], false));
    assert_eq!(values(&client).await.len(), 20);
    writes(own, "on").await;
    // Only etcd keeps the history, although the lost members may have continued it.
    let old =
        pb::RangeRequest { key: "k/03".into(), revision: before.revision, ..Default::default() };
    let old = client.range(old).await;
    if server.kind == Kind::Etcd {
        assert_eq!(old.unwrap().kvs.len(), 1);
    } else {
        assert!(old.unwrap_err().message().contains("compacted"));
        // Later restarts keep the member's identity, with or without the flag.
        for is_forced in [true, false] {
            cluster.members[survivor].kill();
            if !is_forced {
                cluster.members[survivor].flags_mut().extra.retain(|flag| flag != FLAG);
            }
            cluster.members[survivor].start();
            cluster.members[survivor].ready().await;
        }
        assert_eq!(values(&client).await.len(), 20);
        let later = client.status(pb::Empty {}).await.unwrap().header.unwrap();
        assert!(later.revision < now.revision + skipped, "only the first start jumps");
    }
}

/// The other members elect three more leaders while the survivor is down.
pub async fn term_does_not_fall_with_force_new_cluster(server: Server) {
    let (mut cluster, survivor, _) = three(&server).await;
    let others = [(survivor + 1) % 3, (survivor + 2) % 3];
    lose(&mut cluster, survivor, false);
    for _ in 0..3 {
        for member in others {
            lose(&mut cluster, member, false);
        }
        for member in others {
            cluster.members[member].start();
        }
        writes(&cluster.members[others[0]], "elected").await;
    }
    let before = cluster.members[others[0]].client().status(pb::Empty {}).await.unwrap();
    for member in others {
        lose(&mut cluster, member, true);
    }
    cluster.members[survivor].flags_mut().extra.push(FLAG.to_owned());
    cluster.members[survivor].start();
    writes(&cluster.members[survivor], "on").await;
    let now = cluster.members[survivor].client().status(pb::Empty {}).await.unwrap();
    assert!(now.raft_term > before.raft_term, "{before:?}, then {now:?}");
}

pub async fn force_new_cluster_is_refused_while_other_members_run(server: Server) {
    let (mut cluster, survivor, _) = three(&server).await;
    let others = [(survivor + 1) % 3, (survivor + 2) % 3];
    lose(&mut cluster, survivor, false);
    cluster.members[survivor].flags_mut().extra.push(FLAG.to_owned());
    cluster.members[survivor].start();
    let ended = cluster.members[survivor].exits_within(WAIT_TIMEOUT).await;
    let log = cluster.members[survivor].log();
    assert!(!ended.success() && log.contains("would create a second cluster"), "{log}");

    for member in others {
        lose(&mut cluster, member, false);
    }
    cluster.members[survivor].start();
    cluster.members[survivor].ready().await;
    // The other two form a quorum of the old membership, but have been removed.
    for member in others {
        cluster.members[member].start();
    }
    for member in others {
        let ended = cluster.members[member].exits_within(WAIT_TIMEOUT).await;
        let log = cluster.members[member].log();
        assert!(ended.success() && log.contains("has been removed from the cluster"), "{log}");
        assert!(!log.contains("ready to serve"), "{log}");
    }
    writes(&cluster.members[survivor], "on").await;
    assert_eq!(values(&cluster.members[survivor].client()).await.len(), 20);
}
