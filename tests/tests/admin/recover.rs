//! Recovery from quorum loss without stopping the survivors.

use std::fs;
use std::time::Duration;

use quorate_tests::{Server, eventually_within, pb};

use crate::admin::ask::{admin, cluster_of};

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Two of four members survive, which is no quorum.
pub async fn running_survivors_are_compared_and_recovered(server: Server) {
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
        for (survivor, member) in cluster.members[..2].iter().enumerate() {
            let plan = admin(&server, member, "recover").await.json;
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

/// With authentication, nobody can log in to a member without a quorum.
pub async fn a_snapshot_is_saved_without_quorum_or_login(server: Server) {
    let mut cluster = cluster_of(&server, 2).await;
    let url = cluster.members[0].client_url();
    let tool = |line: &str| {
        let mut tool = std::process::Command::new(server.path.with_file_name("quoratectl"));
        tool.args(["--command-timeout=60s", "--endpoints", &url]).args(line.split(' '));
        tool.output().unwrap()
    };
    for line in ["put k v", "user add root:pw", "auth enable"] {
        assert!(tool(line).status.success(), "{line}");
    }
    cluster.members[1].kill();
    let file = cluster.directory().join("saved.db").display().to_string();
    let refused = tool(&format!("--user root:pw snapshot save {file}"));
    assert!(
        String::from_utf8_lossy(&refused.stderr).contains("quorate admin snapshot"),
        "{refused:?}"
    );

    let saved = admin(&server, &cluster.members[0], &format!("snapshot {file}")).await;
    assert_eq!(saved.json["bytes"], fs::metadata(&file).unwrap().len(), "{saved:?}");
    let restored =
        tool(&format!("snapshot restore {file} --bump-revision 0 --data-dir {file}.restored"));
    assert!(String::from_utf8_lossy(&restored.stdout).contains("revision 2"), "{restored:?}");
    let refused = admin(&server, &cluster.members[0], &format!("snapshot {file}/below")).await;
    assert!(refused.code == Some(1) && refused.stderr.contains("cannot save"), "{refused:?}");
}
