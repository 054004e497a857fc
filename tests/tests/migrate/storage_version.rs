//! etcdutl's `migrate`, on the directory of a real etcd.

use quorate_tests::{Cluster, Kind, Server, eventually};

use crate::migrate::tool::{Run, ctl, single, start};

pub async fn the_storage_version_of_a_stopped_etcd_is_set(server: Server) {
    let mut cluster = Cluster::start(&server, single()).await;
    ctl(&cluster, "put a 1").await;
    let directory = cluster.members[0].data_dir();
    let set = |cluster: &Cluster, version| {
        Run::ctl(
            cluster,
            &format!("migrate --data-dir {} --target-version {version}", directory.display()),
        )
    };
    if server.kind == Kind::Ours {
        set(&cluster, "3.6.1").fails("must be X.Y").await;
        return set(&cluster, "3.6").fails("a Quorate data directory").await;
    }
    set(&cluster, "3.6").fails("in use").await;
    cluster.members[0].terminate();
    eventually("the member exits", async || cluster.members[0].exited()).await;
    if !server.at_least(3, 5) {
        return set(&cluster, "3.6").fails("cannot determine the storage version").await;
    }
    set(&cluster, "3.7").succeeds().await;
    assert!(set(&cluster, "3.7").succeeds().await.contains("already"));
    assert!(set(&cluster, "3.5 --force").succeeds().await.contains("from 3.7 to 3.5"));
    assert!(set(&cluster, "3.5").succeeds().await.contains("already"));
    start(&mut cluster).await;
    assert_eq!(ctl(&cluster, "get a").await, "a\n1\n");
}
