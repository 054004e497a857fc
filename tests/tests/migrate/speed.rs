//! Prints how fast a migration is in both directions; docs/design/performance.md has the command.

use std::time::Instant;

use futures::{StreamExt, stream};
use quorate_tests::{Cluster, Server};

use crate::migrate::contents::{put, reaches, revision, write};
use crate::migrate::tool::{Run, seeded, single, start};

/// The number of puts to the source between the snapshot and the replay, and the number of clients that send them.
const BACKLOG: usize = 20_000;
const CLIENTS: usize = 100;

pub async fn speed(etcd: Server) {
    let keys = std::env::var("QUORATE_MIGRATE_KEYS").map_or(100_000, |it| it.parse().unwrap());
    let source = Cluster::start(&etcd, single()).await;
    fill(&source, keys, 100).await;
    let ours = one_way(&source, &Server::ours().unwrap(), keys).await;
    drop(source);
    one_way(&ours, &etcd, keys).await;
}

async fn one_way(source: &Cluster, server: &Server, keys: usize) -> Cluster {
    let rate =
        |count: usize, since: Instant| (count as f64 / since.elapsed().as_secs_f64()).round();
    println!("{} to {}, {keys} keys of 256 B", source.server().label(), server.label());
    let began = Instant::now();
    let (mut target, mut run) = seeded(source, server).await;
    println!("  saved and restored: {} keys/s", rate(keys, began));
    start(&mut target).await;
    run.says("replaying").await;
    println!("  with the target's start and the comparison: {} keys/s", rate(keys, began));
    drop(run);

    let began = Instant::now();
    fill(source, BACKLOG, 1).await;
    println!("  {CLIENTS} clients write: {} revisions/s", rate(BACKLOG, began));
    let mut run = Run::migrate(source, &target, "--finish");
    run.says("replaying").await;
    let began = Instant::now();
    reaches(&target, revision(source).await).await;
    println!("  replayed: {} revisions/s", rate(BACKLOG, began));
    let began = Instant::now();
    run.succeeds().await;
    println!("  finished after {:.1?}", began.elapsed());
    target
}

async fn fill(cluster: &Cluster, keys: usize, together: usize) {
    let client = cluster.client();
    let puts = |first| (first..first + together).map(|n| put(&format!("key/{n:08}"), 0));
    let firsts = stream::iter((0..keys).step_by(together));
    firsts.for_each_concurrent(CLIENTS, |first| write(&client, puts(first))).await;
}
