//! The Election service.

use quorate_tests::{Server, eventually, pb};
use tonic::Code;

use crate::wire::ask::{one, put, refused};
use crate::wire::lines::{
    LeaderKey, campaign, grant, leader, line, observe, proclaim, resign, waiting_campaign,
};

const NOT_LEADER: &str = "election: not leader";
const NO_LEADER: &str = "election: no leader";

async fn led_by(client: &quorate_tests::Client) -> (String, String) {
    let kv = leader(client, "e").await.unwrap().kv.unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (text(&kv.key), text(&kv.value))
}

fn is(key: &str, value: &str) -> (String, String) {
    (key.to_owned(), value.to_owned())
}

pub async fn a_leader_campaigns_proclaims_and_resigns(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 77, 100).await;
    refused(leader(&client, "e").await, Code::Unknown, NO_LEADER);
    let won = campaign(&client, "e", 77, "one").await.unwrap();
    let place = won.leader.unwrap();
    let expected = LeaderKey { name: "e".into(), key: "e/4d".into(), rev: 2, lease: 77 };
    assert_eq!((&place, won.header.unwrap().revision), (&expected, 2));
    assert_eq!(led_by(&client).await, is("e/4d", "one"));
    let proclaimed = proclaim(&client, Some(place.clone()), "two").await.unwrap();
    assert_eq!(proclaimed.header.unwrap().revision, 3);
    assert_eq!(led_by(&client).await, is("e/4d", "two"));
    let resigned = resign(&client, Some(place)).await.unwrap();
    assert_eq!(resigned.header.unwrap().revision, 4);
    refused(leader(&client, "e").await, Code::Unknown, NO_LEADER);
}

/// The header comes from the request that found the candidate's key, even if the value is then rewritten.
pub async fn campaigning_again_changes_the_value_only(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 77, 100).await;
    campaign(&client, "e", 77, "one").await.unwrap();
    client.put(put("other", "")).await.unwrap();
    for (value, revision) in [("one", 3), ("two", 3), ("three", 4)] {
        let again = campaign(&client, "e", 77, value).await.unwrap();
        assert_eq!((again.leader.unwrap().rev, again.header.unwrap().revision), (2, revision));
        assert_eq!(led_by(&client).await, is("e/4d", value));
    }
}

pub async fn stale_or_missing_leader_key_is_rejected(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 77, 100).await;
    let missing = "\"leader\" field must be provided";
    refused(proclaim(&client, None, "v").await, Code::Unknown, missing);
    refused(resign(&client, None).await, Code::Unknown, missing);
    let no_key = "etcdserver: key is not provided";
    let nobody = || Some(LeaderKey::default());
    refused(proclaim(&client, nobody(), "v").await, Code::Unknown, no_key);
    refused(resign(&client, nobody()).await, Code::Unknown, no_key);
    let no_lease = "etcdserver: requested lease not found";
    refused(campaign(&client, "e", 999, "v").await, Code::Unknown, no_lease);
    let place = campaign(&client, "e", 77, "v").await.unwrap().leader.unwrap();
    let stale = LeaderKey { rev: place.rev - 1, ..place.clone() };
    refused(proclaim(&client, Some(stale.clone()), "w").await, Code::Unknown, NOT_LEADER);
    let untouched = resign(&client, Some(stale)).await.unwrap();
    assert_eq!(untouched.header.unwrap().revision, place.rev);
    let elsewhere = LeaderKey { lease: 999, ..place.clone() };
    refused(proclaim(&client, Some(elsewhere), "w").await, Code::Unknown, no_lease);
    assert_eq!(led_by(&client).await, is("e/4d", "v"));
    resign(&client, Some(place.clone())).await.unwrap();
    refused(proclaim(&client, Some(place), "w").await, Code::Unknown, NOT_LEADER);
}

pub async fn a_proclamation_without_a_lease_moves_the_key_to_a_new_one(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 77, 100).await;
    let place = campaign(&client, "e", 77, "v").await.unwrap().leader.unwrap();
    proclaim(&client, Some(LeaderKey { lease: 0, ..place }), "w").await.unwrap();
    let kv = leader(&client, "e").await.unwrap().kv.unwrap();
    assert!(kv.lease != 77 && kv.lease != 0);
    let ask = pb::LeaseTimeToLiveRequest { id: kv.lease, keys: false };
    assert_eq!(client.lease_time_to_live(ask).await.unwrap().granted_ttl, 60);
}

pub async fn candidates_lead_in_the_order_in_which_they_came(server: Server) {
    let (_cluster, client) = one(&server).await;
    for lease in [9, 7, 8] {
        grant(&client, lease, 100).await;
    }
    let first = campaign(&client, "e", 9, "first").await.unwrap().leader.unwrap();
    let second = waiting_campaign(&client, "e", 7, "second").await;
    let third = waiting_campaign(&client, "e", 8, "third").await;
    assert_eq!(led_by(&client).await, is("e/9", "first"));
    resign(&client, Some(first)).await.unwrap();
    let second = second.await.unwrap().unwrap();
    // The header is that of the beginning of the campaign.
    assert_eq!(second.header.unwrap().revision, second.leader.as_ref().unwrap().rev);
    assert_eq!(led_by(&client).await, is("e/7", "second"));
    client.lease_revoke(pb::LeaseIdRequest { id: 7 }).await.unwrap();
    assert_eq!(third.await.unwrap().unwrap().leader.unwrap().key, "e/8");
}

pub async fn a_candidate_that_gives_up_leaves_no_key(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 7, 100).await;
    grant(&client, 8, 100).await;
    campaign(&client, "e", 7, "v").await.unwrap();
    let waiting = waiting_campaign(&client, "e", 8, "w").await;
    waiting.abort();
    eventually("the key is deleted", async || (line(&client, "e").await == ["e/7"]).then_some(()))
        .await;
}

pub async fn observers_see_each_value_and_each_leader(server: Server) {
    let (_cluster, client) = one(&server).await;
    grant(&client, 7, 100).await;
    grant(&client, 8, 100).await;
    // etcd answers nothing, not even headers, before there is a leader.
    let early = tokio::spawn({
        let client = client.clone();
        async move { observe(&client, "e").await }
    });
    let place = campaign(&client, "e", 7, "a").await.unwrap().leader.unwrap();
    let mut early = early.await.unwrap();
    let told = |kv: Option<pb::KeyValue>| {
        let kv = kv.unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        (text(&kv.key), text(&kv.value), kv.create_revision, kv.mod_revision)
    };
    let first = early.message().await.unwrap().unwrap();
    assert_eq!(told(first.kv), ("e/7".into(), "a".into(), 2, 2));
    assert_eq!(first.header.unwrap().revision, 2);
    let mut late = observe(&client, "e").await;
    let seen = late.message().await.unwrap().unwrap();
    assert_eq!(told(seen.kv), ("e/7".into(), "a".into(), 2, 2));
    let waiting = waiting_campaign(&client, "e", 8, "c").await;
    proclaim(&client, Some(place.clone()), "b").await.unwrap();
    for stream in [&mut early, &mut late] {
        let seen = stream.message().await.unwrap().unwrap();
        assert_eq!(told(seen.kv), ("e/7".into(), "b".into(), 2, 4));
    }
    resign(&client, Some(place)).await.unwrap();
    waiting.await.unwrap().unwrap();
    for stream in [&mut early, &mut late] {
        let seen = stream.message().await.unwrap().unwrap();
        assert_eq!(told(seen.kv), ("e/8".into(), "c".into(), 3, 3));
    }
}
