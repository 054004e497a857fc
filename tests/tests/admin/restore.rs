//! `quorate admin restore` on members with etcd's flags.

use std::fs;
use std::time::Duration;

use quorate_tests::{Member, Server, eventually_within, pb};
use serde_json::json;

use crate::admin::ask::{admin, cluster_of, status};

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

async fn put(member: &Member, value: &'static str) {
    let put = pb::PutRequest { key: "k".into(), value: value.into(), ..Default::default() };
    let write = async || member.client().put(put.clone()).await.ok();
    eventually_within(WAIT_TIMEOUT, "the member accepts a write", write).await;
}

/// The value of the key, and the revision.
async fn get(member: &Member) -> (String, i64) {
    let range = pb::RangeRequest { key: "k".into(), ..Default::default() };
    let read = async || member.client().range(range.clone()).await.ok();
    let found = eventually_within(WAIT_TIMEOUT, "the member serves reads", read).await;
    (String::from_utf8(found.kvs[0].value.to_vec()).unwrap(), found.header.unwrap().revision)
}

pub async fn a_restore_is_planned_and_stops_the_other_members(server: Server) {
    let mut cluster = cluster_of(&server, 3).await;
    let file = cluster.directory().join("saved.db").display().to_string();
    let ask = async |member: &Member, words: &str| {
        admin(&server, member, &format!("restore {words}")).await
    };
    put(&cluster.members[0], "saved").await;
    assert_eq!(
        admin(&server, &cluster.members[0], &format!("snapshot {file}")).await.code,
        Some(0)
    );
    put(&cluster.members[0], "later").await;

    let plan = ask(&cluster.members[0], &file).await.json;
    let old_id = status(&server, &cluster.members[0]).await["cluster_id"].clone();
    assert_eq!((&plan["cluster_id"], &plan["source"]["cluster_id"]), (&old_id, &old_id), "{plan}");
    assert_eq!(
        (&plan["source"]["owner"], &plan["fits_quota"]),
        (&json!("this-cluster"), &json!(true))
    );
    assert_eq!(plan["reached"].as_array().unwrap().len(), 2, "{plan}");
    let token = plan["confirmation"].as_str().unwrap();

    let mut bytes = fs::read(&file).unwrap();
    let value_at = bytes.windows(5).position(|window| window == b"saved").unwrap();
    bytes[value_at] ^= 1;
    fs::write(format!("{file}.flipped"), bytes).unwrap();
    for (words, code) in [
        (format!("{file}.flipped --confirm {token}"), "invalid-argument"),
        (format!("{file}.missing --confirm {token}"), "invalid-argument"),
        (format!("{file} --confirm 1-0"), "plan-changed"),
    ] {
        let refused = ask(&cluster.members[0], &words).await;
        assert_eq!((refused.code, &refused.json["code"]), (Some(1), &code.into()), "{refused:?}");
    }
    assert_eq!(get(&cluster.members[1]).await.0, "later");

    let confirmed = format!("{file} --confirm {token}");
    let restored = ask(&cluster.members[0], &confirmed).await;
    assert_eq!(
        (&restored.json["replaced_cluster_id"], &restored.json["warnings"]),
        (&old_id, &json!([])),
        "{restored:?}"
    );
    assert!(fs::exists(restored.json["archive"].as_str().unwrap()).unwrap());
    // Without self-healing, the others exit once, as their service manager would see, and join at the next start.
    for other in &mut cluster.members[1..] {
        other.exits_within(WAIT_TIMEOUT).await;
        other.start();
        other.ready_within(WAIT_TIMEOUT).await;
    }
    for member in &cluster.members {
        let (value, revision) = get(member).await;
        assert!(value == "saved" && revision > 1_000_000_000, "{value} at {revision}");
    }

    // The command is repeated, as by a queue.
    put(&cluster.members[1], "after").await;
    assert_eq!(ask(&cluster.members[0], &confirmed).await.json["code"], "plan-changed");
    assert_eq!(get(&cluster.members[2]).await.0, "after");
}

pub async fn a_plan_names_a_foreign_snapshot_and_the_quota(server: Server) {
    let (other, mut own) = (cluster_of(&server, 1).await, cluster_of(&server, 1).await);
    let large = pb::PutRequest {
        key: "large".into(),
        value: vec![7; 1 << 20].into(),
        ..Default::default()
    };
    for _ in 0..3 {
        other.client().put(large.clone()).await.unwrap();
    }
    put(&other.members[0], "foreign").await;
    let file = other.directory().join("saved.db").display().to_string();
    assert_eq!(admin(&server, &other.members[0], &format!("snapshot {file}")).await.code, Some(0));
    let member = &mut own.members[0];
    member.kill();
    member.flags_mut().extra.push("--quota-backend-bytes=2000000".to_owned());
    member.start();
    put(member, "own").await;

    let plan = admin(&server, member, &format!("restore {file}")).await.json;
    let advice = plan["advice"].as_str().unwrap();
    assert!(advice.contains("not related") && advice.contains("exceed the quota"), "{plan}");
    let token = plan["confirmation"].as_str().unwrap();
    let restored =
        admin(&server, member, &format!("restore {file} --confirm {token} --bump-revision 0"))
            .await;
    assert_eq!(restored.code, Some(0), "{restored:?}");
    assert_eq!(get(member).await, ("foreign".to_owned(), 5));
}
