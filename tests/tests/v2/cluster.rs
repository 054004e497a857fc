//! v2 keys in a cluster of three, and across restarts.

use http::StatusCode;
use quorate_tests::{Cluster, ClusterConfig, Member, Server, Suite, cases, eventually};

use crate::v2::ask::{answer, ask, index};

/// Writes sent around the time that a member is killed.
const WRITES: usize = 60;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        every_member_accepts_writes,
        no_write_is_lost_when_the_leader_dies,
        restart_keeps_keys_ttls_and_index,
        local_read_needs_a_leader_since_the_start
    );
}

async fn every_member_accepts_writes(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let addresses: Vec<String> = cluster.members.iter().map(|m| m.client_address()).collect();
    for (number, address) in addresses.iter().enumerate() {
        let written = answer(address, &format!("PUT /k{number} value={number}")).await;
        assert_eq!((written.status, index(&written)), (StatusCode::CREATED, number as u64 + 2));
        for other in &addresses {
            let read = answer(other, &format!("GET /k{number}?quorum=true")).await;
            assert!(read.body.contains(&format!(r#""value":"{number}""#)), "{}", read.body);
        }
    }
    // The leader deletes expired keys, whichever member received the write.
    for address in &addresses {
        answer(address, "PUT /short value=1&ttl=1").await;
        eventually("the key has expired on all members", async || {
            let mut found = Vec::new();
            for other in &addresses {
                found.push(answer(other, "GET /short").await.status);
            }
            found.iter().all(|status| *status == StatusCode::NOT_FOUND).then_some(())
        })
        .await;
    }
}

async fn no_write_is_lost_when_the_leader_dies(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let leader = cluster.leader().await;
    let follower = cluster.follower().await;
    let address = cluster.members[follower].client_address();
    let mut acknowledged = Vec::new();
    for number in 0..WRITES {
        if number == WRITES / 3 {
            cluster.members[leader].kill();
        }
        // A failed write may or may not have been applied: only acknowledged writes are checked.
        let outcome = ask(&address, &format!("PUT /k/{number} value=v{number}")).await;
        if outcome.is_ok_and(|page| page.status.is_success()) {
            acknowledged.push(number);
        }
    }
    assert!(
        acknowledged.len() > WRITES / 3,
        "too few writes succeeded after the leader was killed"
    );
    cluster.members[leader].start();
    cluster.all_ready().await;
    for member in &cluster.members {
        let page = answer(&member.client_address(), "GET /k?quorum=true").await;
        for number in &acknowledged {
            assert!(page.body.contains(&format!(r#""value":"v{number}""#)), "v{number} is lost");
        }
    }
}

async fn restart_keeps_keys_ttls_and_index(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let address = cluster.members[0].client_address();
    answer(&address, "PUT /d/a value=1").await;
    answer(&address, "PUT /d/t value=2&ttl=1000").await;
    let last = answer(&address, "POST /d value=3").await;
    let lasting = |body: &str| {
        let ttl = regex::Regex::new(r#""ttl":\d+"#).unwrap();
        ttl.replace_all(body, "").into_owned()
    };
    let before = answer(&address, "GET /d").await;
    cluster.members[0].kill();
    cluster.members[0].start();
    cluster.all_ready().await;
    let after = answer(&address, "GET /d").await;
    assert_eq!(lasting(&after.body), lasting(&before.body));
    assert!(before.body.contains("expiration"), "{}", before.body);
    assert_eq!(index(&after), index(&last));
    // A watch can still return events from before the restart.
    let event = answer(&address, "GET /d?wait=true&recursive=true&waitIndex=3").await;
    assert!(event.body.contains(r#""key":"/d/t""#), "{}", event.body);
}

/// A member that was down may have been removed, and nothing would ever refresh its data.
async fn local_read_needs_a_leader_since_the_start(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(2)).await;
    answer(&cluster.members[0].client_address(), "PUT /k value=old").await;
    let read = async |member: &Member, query: &str| {
        let (address, line) = (member.client_address(), format!("GET /k{query}"));
        eventually("a response", async || ask(&address, &line).await.ok()).await
    };
    for member in &cluster.members {
        assert_eq!(read(member, "?quorum=true").await.status, StatusCode::OK);
    }
    // The saved votes name the leader, on the leader too.
    for restarted in [0, 1] {
        cluster.members.iter_mut().filter(|member| member.pid().is_some()).for_each(Member::kill);
        cluster.members[restarted].start();
        let page = read(&cluster.members[restarted], "").await;
        assert!(page.status.is_server_error() && page.body.contains("no leader"), "{page:?}");
    }
    cluster.members[0].start();
    cluster.all_ready().await;
    cluster.members[1].kill();
    assert_eq!(read(&cluster.members[0], "").await.status, StatusCode::OK);
}
