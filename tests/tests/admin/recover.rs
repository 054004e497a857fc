//! Recovery from quorum loss without stopping the survivors.

use std::fs;
use std::time::Duration;

use quorate_tests::{Server, eventually_within, pb};

use crate::ask::{admin, cluster_of};

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Two of four members survive, which is no quorum.
pub async fn running_survivors(server: Server) {
    let mut cluster = cluster_of(&server, 4).await;
    let put = pb::PutRequest { key: "k".into(), value: "kept".into(), ..Default::default() };
    cluster.members[0].client().put(put.clone()).await.unwrap();
    let refused = admin(&server, &cluster.members[0], "recover --confirm 0").await;
    assert_eq!(refused.json["code"], "quorum-available", "{refused:?}");

    for lost in &mut cluster.members[2..] {
        lost.kill();
        fs::remove_dir_all(lost.data_dir()).unwrap();
    }
    let (newest, plan) = eventually_within(WAIT_TIMEOUT, "a survivor may recover", async || {
        for survivor in 0..2 {
            let plan = admin(&server, &cluster.members[survivor], "recover").await.json;
            if plan["verdict"] == "recover-here" {
                return Some((survivor, plan));
            }
        }
        None
    })
    .await;
    assert_eq!(plan["recover_on"]["name"], cluster.members[newest].name());
    assert_eq!(plan["may_lose"]["held_by"].as_array().unwrap().len(), 2, "{plan}");
    let other = 1 - newest;
    let confirm = format!("recover --confirm {}", plan["confirmation"].as_str().unwrap());
    for (member, words, code) in
        [(other, &*confirm, "recover-elsewhere"), (newest, "recover --confirm 0", "plan-changed")]
    {
        let refused = admin(&server, &cluster.members[member], words).await;
        assert_eq!((refused.code, &refused.json["code"]), (Some(1), &code.into()), "{refused:?}");
    }

    let recovered = admin(&server, &cluster.members[newest], &confirm).await;
    assert_eq!(recovered.json["recovered_from"], plan["cluster_id"], "{recovered:?}");
    assert!(fs::exists(recovered.json["archive"].as_str().unwrap()).unwrap());
    // The other survivor exits once, as its service manager would see, and joins at the next start.
    cluster.members[other].exits_within(WAIT_TIMEOUT).await;
    cluster.members[other].start();
    cluster.members[other].ready_within(WAIT_TIMEOUT).await;
    let range = pb::RangeRequest { key: "k".into(), ..Default::default() };
    for member in &cluster.members[..2] {
        let read = async || member.client().range(range.clone()).await.ok();
        let found = eventually_within(WAIT_TIMEOUT, "a survivor serves reads", read).await;
        assert_eq!(found.kvs[0].value, put.value);
        assert!(found.header.unwrap().revision > 1_000_000_000);
    }
    assert!(cluster.members[newest].exited().is_none());
}
