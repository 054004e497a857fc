//! Switches a running cluster from plaintext to TLS and back, one member at a time, without a failed write.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use quorate_tests::{Client, Cluster, ClusterConfig, Server, Suite, cases, eventually, pb};

use crate::tls::secure::{ListenMode, certificates, client, issue_all, serves, ways};
use crate::tls::site::{CertificateDir, authority};
use crate::tls::writers::Writers;

pub fn add(suite: &mut Suite) {
    cases!(suite.on_ours(None), cluster_switches_to_tls_and_back_without_failed_writes);
}

async fn cluster_switches_to_tls_and_back_without_failed_writes(server: Server) {
    let site = CertificateDir::new();
    issue_all(&site, &authority("only"));
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let tls = site.client(Some("client"), "trust.pem");
    let members = cluster.members.iter();
    let plain: Vec<Client> = members.map(|member| member.client()).collect();
    let members = cluster.members.iter();
    let secure: Vec<Client> = members.map(|m| client(&m.client_address(), &tls)).collect();
    let speaks_tls = Arc::new(AtomicBool::new(false));
    let mut writers = Writers::new();
    for first in 0..3 {
        let (plain, secure, speaks_tls) = (plain.clone(), secure.clone(), speaks_tls.clone());
        writers.add_with_failover(Arc::new(move || {
            let now = if speaks_tls.load(Ordering::Relaxed) { &secure } else { &plain };
            let mut now = now.clone();
            now.rotate_left(first);
            now
        }));
    }
    writers.more(30).await;

    for (to, by) in [
        (ListenMode::Both, &plain),
        (ListenMode::BothAdvertiseTls, &secure),
        (ListenMode::Tls, &secure),
    ] {
        if to == ListenMode::BothAdvertiseTls {
            tell(&cluster, &plain[0], "https").await;
            speaks_tls.store(true, Ordering::Relaxed);
        }
        roll(&mut cluster, &site, to, by).await;
        writers.more(30).await;
    }
    assert!(plain[0].with_timeout(Duration::from_secs(2)).status(pb::Empty {}).await.is_err());

    for (to, by) in [
        (ListenMode::BothAdvertiseTls, &secure),
        (ListenMode::Both, &plain),
        (ListenMode::Plain, &plain),
    ] {
        if to == ListenMode::Both {
            tell(&cluster, &secure[0], "http").await;
            speaks_tls.store(false, Ordering::Relaxed);
        }
        roll(&mut cluster, &site, to, by).await;
        writers.more(30).await;
    }
    let count = writers.none_failed().await;
    assert!(count >= 200, "{count}");
}

/// Restarts the members one at a time with new listen and advertise URLs.
async fn roll(cluster: &mut Cluster, site: &CertificateDir, to: ListenMode, by: &[Client]) {
    for (index, client) in by.iter().enumerate() {
        let member = &mut cluster.members[index];
        let mut flags = ways(member, to);
        if to != ListenMode::Plain {
            flags.extend(certificates(site, member.name()));
        }
        member.terminate();
        assert!(member.exits_within(Duration::from_secs(20)).await.success());
        member.flags_mut().extra = flags;
        member.start();
        serves(client).await;
        caught_up(by).await;
    }
}

/// Waits until every member knows the leader and has applied what the others have.
async fn caught_up(clients: &[Client]) {
    eventually("all members have caught up", async || {
        let mut applied = Vec::new();
        for client in clients {
            let client = client.with_timeout(Duration::from_secs(1));
            let status = client.status(pb::Empty {}).await.ok()?;
            applied.push((status.leader != 0).then_some(status.raft_applied_index)?);
        }
        let (least, most) = (applied.iter().min()?, applied.iter().max()?);
        (most - least < 100).then_some(())
    })
    .await;
}

/// What `etcdctl member update` does for each member.
async fn tell(cluster: &Cluster, by: &Client, scheme: &str) {
    let members = by.member_list(pb::MemberListRequest { linearizable: true }).await.unwrap();
    for info in members.members {
        let member = cluster.members.iter().find(|member| member.name() == info.name).unwrap();
        let peer_urls = vec![format!("{scheme}://{}", member.peer_address())];
        let update = pb::MemberUpdateRequest { id: info.id, peer_urls };
        eventually("the address is changed", async || by.member_update(update.clone()).await.ok())
            .await;
    }
}
