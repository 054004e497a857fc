//! What an operator sees and sets: metrics, log lines, flags. Names, kinds and buckets are compared
//! with real etcd where there is one.

mod disk;
mod flags;
mod logs;
mod metrics;
mod status;

use quorate_tests::{Cluster, Suite, pb};

pub fn add(suite: &mut Suite) {
    metrics::add(suite);
    status::add(suite);
    flags::add(suite);
    logs::add(suite);
    disk::add(suite);
}

/// Writes one key.
async fn put(cluster: &Cluster, key: &'static str, value: &'static str) {
    let request = pb::PutRequest { key: key.into(), value: value.into(), ..Default::default() };
    cluster.client().put(request).await.unwrap();
}
