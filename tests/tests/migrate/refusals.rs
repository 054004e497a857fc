//! Targets and files that a migration cannot use.

use std::fs;

use quorate_tests::{Cluster, Server};

use crate::migrate::contents::revision;
use crate::migrate::tool::{Run, ctl, single};

pub async fn target_that_is_not_a_copy_of_the_source_is_rejected(ours: Server) {
    let start = || Cluster::start(&ours, single());
    let (source, target, other) = tokio::join!(start(), start(), start());
    ctl(&source, "put a 1; put b 2").await;
    Run::migrate(&source, &source, "").fails("are the same cluster").await;

    let mut run = Run::migrate(&source, &target, "");
    run.says("caught up").await;
    Run::migrate(&target, &source, "").fails("an unfinished migration").await;
    ctl(&target, "put c foreign").await;
    run.fails("the target is at revision 4, the source at 3").await;
    ctl(&source, "put c 3; put d 4; compaction 3").await;
    Run::migrate(&source, &target, "--finish").fails("key \"c\" differs at revision 4").await;
    assert_eq!(revision(&target).await, 4);

    Run::migrate(&source, &other, "").fails("has compacted revision 1").await;
    assert_eq!((revision(&other).await, ctl(&other, "role list").await), (1, String::new()));
}

pub async fn unusable_snapshot_files_are_refused(ours: Server) {
    let source = Cluster::start(&ours, single()).await;
    let target = Cluster::prepare(&ours, single());
    let file = |name| target.directory().join(name);
    fs::write(file("seed.db.source.tmp.part"), "what a killed run left").unwrap();
    Run::migrate(&source, &target, "--retry-timeout 0s").fails("--retry-timeout exceeded").await;
    assert!(!file("seed.db.source.tmp.part").exists());

    let mut snapshot = fs::read(file("seed.db")).unwrap();
    *snapshot.last_mut().unwrap() ^= 1;
    fs::write(file("seed.db"), snapshot).unwrap();
    Run::migrate(&source, &target, "--data-dir new").fails("remove the file").await;
    assert!(!file("new").exists());
}
