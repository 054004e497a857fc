//! Recovery of a cluster with peer TLS.

use quorate_tests::{Certificates, Cluster, ClusterConfig, Member, Server};

use crate::recover::program::{WAIT_TIMEOUT, lose, put, recover, values};

/// A member's peer TLS flags.
fn peer_flags(certificates: &Certificates) -> Vec<String> {
    certificates.flags().iter().map(|flag| flag.replacen("--", "--peer-", 1)).collect()
}

fn secure(member: &mut Member, certificates: &Certificates) {
    let url = member.peer_url().replace("http://", "https://");
    let flags = member.flags_mut();
    flags.initial_cluster = flags.initial_cluster.replace("http://", "https://");
    flags.extra.push(format!("--listen-peer-urls={url}"));
    flags.extra.push(format!("--initial-advertise-peer-urls={url}"));
    flags.extra.extend(peer_flags(certificates));
}

pub async fn peers_are_queried_over_tls(server: Server) {
    let certificates = Certificates::new();
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    for member in &mut cluster.members {
        secure(member, &certificates);
        member.start();
    }
    cluster.all_ready().await;
    cluster.client().put(put("k/a", "1")).await.unwrap();
    lose(&mut cluster, 0, false);
    let mut flags = peer_flags(&certificates);
    flags.push("--yes".to_owned());
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    let (went_well, text) = recover(&server, &cluster.members[0], &flags);
    assert!(!went_well && text.contains("the other members have a quorum"), "{text}");
    // Without certificates the peer ports cannot be queried, but the client ports can.
    let endpoint = format!("--endpoints={}", cluster.members[1].client_address());
    let (went_well, text) = recover(&server, &cluster.members[0], &["--yes", &endpoint]);
    assert!(!went_well && text.contains("has a quorum, so nothing is lost"), "{text}");
    assert!(text.contains("--peer-cert-file"), "{text}");

    for member in [1, 2] {
        lose(&mut cluster, member, true);
    }
    let (went_well, text) = recover(&server, &cluster.members[0], &flags);
    assert!(went_well, "{text}");
    cluster.members[0].start();
    cluster.members[0].ready().await;
    cluster.members[1].start();
    cluster.members[1].ready_within(WAIT_TIMEOUT).await;
    assert_eq!(values(&cluster.members[1].client()).await, ["1"]);
}
