//! Members that advertise another spelling of their listed peer URL: `localhost` for `127.0.0.1`.

use quorate_tests::{Cluster, ClusterConfig, Member, Server, Suite, cases, eventually, pb};

use crate::bootstrap::disks::put;

pub fn add(suite: &mut Suite) {
    cases!(suite.on_ours(None), another_spelling_bootstraps_and_is_no_move_at_a_restart);
    suite.on_ours("added_member_joins_under_another_spelling", None, |server| added(server, false));
    suite.on_ours("added_member_joins_through_seeds_under_another_spelling", None, |server| {
        added(server, true)
    });
}

fn by_name(member: &Member) -> String {
    let address = member.peer_address();
    format!("http://localhost:{}", address.rsplit_once(':').unwrap().1)
}

async fn listed_urls(cluster: &Cluster) -> Vec<String> {
    let list = cluster.client().member_list(pb::MemberListRequest::default()).await.unwrap();
    let mut urls: Vec<String> = list.members.iter().flat_map(|it| it.peer_urls.clone()).collect();
    urls.sort();
    urls
}

async fn another_spelling_bootstraps_and_is_no_move_at_a_restart(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    let mut listed: Vec<String> = cluster.members.iter().map(Member::peer_url).collect();
    listed.sort();
    for member in &mut cluster.members {
        let advertised = format!("--initial-advertise-peer-urls={}", by_name(member));
        member.flags_mut().extra.push(advertised);
        member.start();
    }
    cluster.all_ready().await;

    // With seeds, a member announces new peer URLs as soon as it starts.
    for member in &mut cluster.members {
        member.kill();
        member.flags_mut().extra.push(format!("--join-seeds={}", listed.join(",")));
        member.start();
        member.ready().await;
    }
    cluster.client().put(put("a")).await.unwrap();
    assert_eq!(listed_urls(&cluster).await, listed);
}

async fn added(server: Server, has_seeds: bool) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let second = cluster.joining_member("m2");
    let mut listed = vec![cluster.members[0].peer_url(), by_name(&cluster.members[second])];
    let request = pb::MemberAddRequest { peer_urls: vec![listed[1].clone()], is_learner: false };
    let client = cluster.client();
    eventually("the member is added", async || client.member_add(request.clone()).await.ok()).await;
    cluster.set_initial_cluster(second, &[0, second]);
    let member = &mut cluster.members[second];
    if has_seeds {
        member.flags_mut().extra.push(format!("--join-seeds={}", listed[0]));
    }
    member.start();
    member.ready().await;
    listed.sort();
    assert_eq!(listed_urls(&cluster).await, listed);
}
