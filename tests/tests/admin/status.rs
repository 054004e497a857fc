//! The status that a member reports for itself and its peers.

use quorate_tests::{Server, Suite, cases, eventually, pb};
use serde_json::{Value, json};

use crate::admin::ask::{admin, cluster_of, give_socket, status, status_when};

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        a_lone_member_is_ready_and_leads,
        operators_compact_and_defragment,
        three_members_report_live_and_unreachable_peers,
        status_shows_members_that_cannot_vote_yet
    );
}

async fn a_lone_member_is_ready_and_leads(server: Server) {
    let cluster = cluster_of(&server, 1).await;
    let status = status_when(&server, &cluster.members[0], "the member serves", |status| {
        status["state"] == "member"
    })
    .await;
    for (key, expected) in [
        ("name", json!("m1")),
        ("is_ready", json!(true)),
        ("is_leader", json!(true)),
        ("leader", status["member_id"].clone()),
        ("operation", Value::Null),
    ] {
        assert_eq!(status[key], expected, "{key} in {status}");
    }
    assert_eq!(status["members"][0]["peer_urls"], json!([cluster.members[0].peer_url()]));
    assert_eq!(status["members"][0]["is_alive"], true);
}

async fn operators_compact_and_defragment(server: Server) {
    let cluster = cluster_of(&server, 1).await;
    let client = cluster.client();
    for _ in 0..3 {
        let put = quorate_tests::pb::PutRequest { key: "k".into(), ..Default::default() };
        client.put(put).await.unwrap();
    }
    let member = &cluster.members[0];
    let compacted = admin(&server, member, "compact --physical").await;
    assert_eq!((compacted.code, &compacted.json), (Some(0), &json!({ "revision": 4 })));
    let nothing = admin(&server, member, "compact --physical").await;
    let expected = json!({ "revision": 4, "was_compacted": true });
    assert_eq!((nothing.code, &nothing.json), (Some(0), &expected), "{nothing:?}");
    let again = admin(&server, member, "compact --revision 3").await;
    assert_eq!((again.code, &again.json["code"]), (Some(1), &json!("out-of-range")));
    let line = "quorate: etcdserver: mvcc: required revision has been compacted\n";
    assert_eq!(again.stderr, line);
    let defragmented = admin(&server, member, "defragment").await;
    assert!(defragmented.json["bytes_after"].as_u64() > Some(0), "{defragmented:?}");
    assert_eq!(admin(&server, member, "disarm").await.json, json!({ "disarmed": [] }));
}

async fn three_members_report_live_and_unreachable_peers(server: Server) {
    let mut cluster = cluster_of(&server, 3).await;
    let leader = cluster.leader().await;
    let gone = (leader + 1) % 3;
    let seen = |status: &Value, name: &str| {
        let members = status["members"].as_array().cloned().unwrap_or_default();
        members.into_iter().find(|member| member["name"] == name).map(|it| it["is_alive"].clone())
    };
    let gone_name = cluster.members[gone].name().to_owned();
    status_when(&server, &cluster.members[leader], "all are alive", |status| {
        ["m1", "m2", "m3"].iter().all(|name| seen(status, name) == Some(json!(true)))
    })
    .await;
    status_when(&server, &cluster.members[gone], "a follower knows all versions", |status| {
        (0..3).all(|index: usize| status["members"][index]["version"] == env!("CARGO_PKG_VERSION"))
    })
    .await;
    cluster.members[gone].kill();
    let status_of_leader =
        status_when(&server, &cluster.members[leader], "one is gone", |status| {
            seen(status, &gone_name) == Some(json!(false))
        })
        .await;
    assert_eq!(status_of_leader["is_ready"], true);
    let other = 3 - leader - gone;
    for asked in [leader, other] {
        let told =
            status_when(&server, &cluster.members[asked], "the status is degraded", |status| {
                status["health"] == "degraded"
            })
            .await;
        assert_eq!(seen(&told, &gone_name), Some(json!(false)), "{told}");
        let advice = told["advice"].as_array().unwrap();
        assert_eq!(advice.len(), 1, "{told}");
        assert!(advice[0].as_str().unwrap().contains(&format!("member {gone_name} ")), "{told}");
    }
    cluster.members[other].kill();
    status_when(
        &server,
        &cluster.members[leader],
        "the member is unready without a quorum",
        |status| status["is_ready"] == false && status["health"] == "down",
    )
    .await;
    let refused = admin(&server, &cluster.members[leader], "compact").await;
    assert_eq!((refused.code, &refused.json["code"]), (Some(1), &json!("no-quorum")));
    assert_eq!(status(&server, &cluster.members[leader]).await["state"], "member");
}

/// A member added as a voter to a cluster of three cannot vote until it has caught up. Regression: the status showed it
/// as a voter from the start.
async fn status_shows_members_that_cannot_vote_yet(server: Server) {
    let mut cluster = cluster_of(&server, 3).await;
    let joining_member = cluster.joining_member("m4");
    let peer_urls = vec![cluster.members[joining_member].peer_url()];
    let request = pb::MemberAddRequest { peer_urls, is_learner: false };
    let client = cluster.client();
    let added =
        eventually("the member is added", async || client.member_add(request.clone()).await.ok())
            .await;
    let id = format!("{:016x}", added.member.unwrap().id);
    let is_learner = |status: &Value| {
        let members = status["members"].as_array().cloned().unwrap_or_default();
        members.into_iter().find(|member| member["id"] == id).map(|it| it["is_learner"].clone())
    };
    for member in &cluster.members[..3] {
        let status = status(&server, member).await;
        assert_eq!(is_learner(&status), Some(json!(true)), "{status}");
    }
    cluster.set_initial_cluster(joining_member, &[0, 1, 2, joining_member]);
    give_socket(&mut cluster.members[joining_member]);
    cluster.members[joining_member].start();
    for member in &cluster.members {
        status_when(&server, member, "the new member is a voter", |status| {
            is_learner(status) == Some(json!(false))
        })
        .await;
    }
    assert_eq!(status(&server, &cluster.members[joining_member]).await["is_learner"], false);
}
