//! The contents of backups taken from Quorate and from etcd.

use quorate_tests::Server;

use crate::site::Site;

fn grant(site: &Site, ttl_s: u32) -> String {
    site.run(&format!("lease grant {ttl_s}")).split(' ').nth(1).unwrap().to_owned()
}

fn assert_lease(site: &Site, lease: &str, ttl_s: u32, key: &str) {
    let told = site.run(&format!("lease timetolive {lease} --keys"));
    assert!(told.contains(&format!("TTL({ttl_s}s)")) && told.contains(key), "{told}");
}

async fn wipe(site: &mut Site) {
    let member = &mut site.cluster.members[0];
    member.kill();
    std::fs::remove_dir_all(member.data_dir()).unwrap();
    member.start();
    member.ready().await;
}

pub async fn points_in_time(server: Server) {
    let site = Site::start(&server).await;
    site.put("a 1");
    let inside_full = site.state();
    let old = grant(&site, 5000);
    site.put(&format!("old 1 --lease {old}"));
    site.back_up("full");

    let (brief, new) = (grant(&site, 6000), grant(&site, 7000));
    site.feed("txn", &format!("\nput b 1\ndel a\nput brief 1 --lease {brief}\n\n\n"));
    let inside_increment = site.state();
    site.run(&format!("lease revoke {brief}"));
    site.run(&format!("lease revoke {old}"));
    site.put(&format!("new 1 --lease {new}"));
    let (middle, at_middle) = (site.back_up("incremental"), site.state());
    site.put("a 2");
    site.put("b 2");
    site.back_up("incremental");

    let (newest, _) = site.restore("").await;
    assert_eq!(newest.state(), site.state());
    assert_eq!(newest.run("lease list"), site.run("lease list"));
    assert_lease(&newest, &new, 7000, "[new]");
    assert_eq!(newest.json("get ! --from-key --rev 4")["kvs"], inside_increment.1);

    let (restored, _) = site.restore("--revision 4").await;
    assert_eq!(restored.state(), inside_increment);
    assert_lease(&restored, &old, 5000, "[old]");
    assert_lease(&restored, &brief, 60, "[brief]");
    assert_eq!(site.restore("--revision 2").await.0.state(), inside_full);
    let time = middle["time"].as_str().unwrap();
    assert_eq!(site.restore(&format!("--time {time}")).await.0.state(), at_middle);

    let cluster = |flags: &str| {
        site.json(&format!("backup restore --from STORE {flags}"))["restored_cluster_id"].clone()
    };
    let first = cluster("--revision 4 --data-dir x");
    assert_eq!(first, cluster("--revision 4 --data-dir y"));
    assert_ne!(first, cluster("--revision 5 --data-dir z"));
}

pub async fn users(server: Server) {
    let mut site = Site::start(&server).await;
    site.back_up("full");
    let lines = "user add root:secret, user grant-role root root, user add ann:word, role add r, \
                 role grant-permission r read a, user grant-role ann r, put a 1, auth enable";
    lines.split(',').for_each(|line| drop(site.run(line)));
    site.variables.push(("ETCDCTL_USER", "root:secret".to_owned()));
    site.back_up("incremental");
    site.back_up("incremental");

    let (mut restored, _) = site.restore("").await;
    restored.variables.clear();
    assert_eq!(restored.run("get a --user ann:word"), "a\n1\n");
    restored.refuses("put a 2 --user ann:word", "permission denied");
}

pub async fn compaction(server: Server) {
    let site = Site::start(&server).await;
    site.back_up("full");
    site.put_megabytes();
    let revision = &site.back_up("incremental")["revision"];
    site.run(&format!("compaction --physical {revision}"));
    site.put("a 1");
    site.put("lasting 1");
    site.back_up("incremental");
    let (restored, _) = site.restore("").await;
    assert_eq!(restored.state(), site.state());
    restored.refuses("get large --rev 2", "compacted");

    let gone = site.put("b 1");
    site.run("del a");
    site.run(&format!("compaction --physical {}", gone + 1));
    assert_eq!(site.back_up("full")["line"], 1);
    site.refuses(
        &format!("backup restore --from STORE --data-dir d --revision {gone}"),
        "compacted",
    );
    site.put("c 1");
    site.back_up("incremental");
    site.assert_restorable().await;
}

pub async fn lines(server: Server) {
    let mut site = Site::start(&server).await;
    site.put("a old");
    site.put("b same");
    let (first, before) = (site.back_up("full"), site.state());

    wipe(&mut site).await;
    for words in ["a new", "b same", "c more"] {
        site.put(words);
    }
    let second = site.json("backup create --to STORE --incremental --keep 1");
    assert_eq!(second["cluster_id"], first["cluster_id"]);
    assert_eq!(second["line"], 2);
    site.assert_restorable().await;

    let (restored, _) = site.restore("--line 1").await;
    assert_eq!(restored.state(), before);
    let third = restored.back_up("full");
    assert_eq!(site.list(), [first, second, third]);
}

pub async fn wiped_and_compacted(server: Server) {
    let mut site = Site::start(&server).await;
    // Compared with the first history: a different value, different create revisions, no common keys, and compaction
    // exactly at the backup's revision.
    let histories = [
        "a 1,b 1",
        "a 1,b 2,c 1",
        "b 2,a 1,c 1,a 2,b 3",
        "d 1,d 2,d 3,d 4,d 5,d 6",
        "e 1,e 2,e 3,e 4,e 5,e 6",
    ];
    for (index, history) in histories.into_iter().enumerate() {
        wipe(&mut site).await;
        let revision = history.split(',').map(|words| site.put(words)).max().unwrap();
        site.run(&format!("compaction {revision}"));
        assert_eq!(site.json("backup create --to STORE --keep 1")["line"], index + 1);
    }
    site.run(&format!("compaction {}", site.put("e 7")));
    assert_eq!(site.json("backup create --to STORE --keep 1")["line"], histories.len());
    assert_eq!(site.list().len(), histories.len());
}

pub async fn expired_time(server: Server) {
    let site = Site::start(&server).await;
    let first = site.back_up("full");
    let (restored, _) = site.restore("").await;
    let expired = restored.back_up("full");
    restored.run("backup create --to STORE --keep 1");
    let time = expired["time"].as_str().unwrap();
    let line = format!("backup restore --from STORE --data-dir d --time {time}");
    site.refuses(&line, "--line 1 selects");
    assert_eq!(site.json(&format!("{line} --line 1"))["id"], first["id"]);
}

pub async fn revoked_leases(server: Server) {
    let site = Site::start(&server).await;
    for kind in ["full", "incremental"] {
        let known = grant(&site, 5000);
        site.back_up(kind);
        let brief = grant(&site, 6000);
        site.put(&format!("known 1 --lease {known}"));
        let revision = site.put(&format!("brief 1 --lease {brief}"));
        site.run(&format!("lease revoke {known}"));
        site.run(&format!("lease revoke {brief}"));
        site.run("backup create --to STORE");
        let (restored, told) = site.restore(&format!("--revision {revision}")).await;
        assert_lease(&restored, &known, 5000, "[known]");
        assert_eq!(told["unknown_leases"], serde_json::json!([brief]));
    }
}
