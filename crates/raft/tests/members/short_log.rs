//! A survivor whose log ends before its database, as after a power cut on a member with a slow log disk.

use std::fs;
use std::path::Path;
use std::sync::mpsc;

use quorate_raft::{Config, Survivor};
use storage::{DataDir, Done, Log, LogOptions, LogPosition, LogRecord};
use tempfile::TempDir;

use crate::common::{
    Member, Plan, cluster, config, get, listen_at, listeners, publish, put, settled, start,
    start_with,
};

/// The most entries that the database has and the log lacks in these tests.
const LOST_ENTRIES_MAX: u64 = 3;

/// The only member that is left of three, stopped.
struct Stopped {
    plan: Plan,
    directory: TempDir,
    url: String,
}

impl Stopped {
    async fn after_writes() -> Self {
        let (plan, mut members) = cluster(3, 100_000, 100_000).await;
        let survivor = members.remove(0);
        for number in 0..=LOST_ENTRIES_MAX {
            put(&survivor.node, &format!("k{number}"), "old").await;
        }
        put(&survivor.node, "last", "old").await;
        let stopped = Self::stop(plan, survivor).await;
        for member in members {
            member.node.shutdown().await;
        }
        stopped
    }

    async fn stop(plan: Plan, member: Member) -> Self {
        member.node.shutdown().await;
        Self { plan, directory: member.directory, url: member.url }
    }

    async fn config(&self) -> Config {
        config(&self.plan, self.directory.path(), listen_at(&self.url).await, &self.url)
    }

    /// Calls `act` with the log and the position of the database's last entry.
    async fn with_log<T>(&self, act: impl FnOnce(&Log, LogPosition) -> T) -> T {
        let directory =
            DataDir::open(self.config().await.data_dir).expect("the member's directory");
        let database = storage::Backend::look(&directory.database_directory());
        let database_end = database.expect("readable").and_then(|database| database.position);
        let options = LogOptions::new(directory.log_directory());
        let (log, _) = directory.open_log(None, options).expect("the member's log");
        let result = act(&log, database_end.expect("the database has the writes"));
        log.close();
        result
    }

    /// The entry that `--force-new-cluster` appends, taken from a copy of the directory.
    async fn forced_membership(&self) -> LogRecord {
        let last = self.with_log(|log, _| log.state().1).await.expect("the log has the writes");
        let directory = tempfile::tempdir().expect("a temporary directory");
        copy_files(self.directory.path(), directory.path());
        let copy = Self { plan: self.plan.clone(), directory, url: self.url.clone() };
        let copy = Self::stop(self.plan.clone(), copy.force().await).await;
        copy.with_log(|log, _| entry(log, last.index + 1)).await
    }

    async fn force(self) -> Member {
        let forced = Config { force_new_cluster: true, ..self.config().await };
        let member = start_with(forced, self.directory, self.url).await;
        settled(&member.node, 1).await;
        member
    }

    /// Starts with `--force-new-cluster`, writes, restarts without the flag, and adds a member.
    async fn continues_alone(self) {
        let plan = self.plan.clone();
        let member = self.force().await;
        put(&member.node, "first", "new").await;

        let stopped = Self::stop(plan, member).await;
        let member = start_with(stopped.config().await, stopped.directory, stopped.url).await;
        publish(&member.node, "m0").await;
        let (listener, url) = listeners(1).await.remove(0);
        member.node.member_add(vec![url.clone()], false).await.expect("a new member");
        let added = start(&Plan { join: true, ..stopped.plan }, listener, url).await;
        settled(&added.node, 2).await;
        for node in [&member.node, &added.node] {
            assert_eq!(get(node, "last").await.as_deref(), Some("old"));
            assert_eq!(get(node, "first").await.as_deref(), Some("new"));
        }
        added.node.shutdown().await;
        member.node.shutdown().await;
    }
}

fn copy_files(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a writable directory");
    for entry in fs::read_dir(from).expect("a directory") {
        let entry = entry.expect("a readable directory");
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        if source.is_dir() {
            copy_files(&source, &target);
        } else {
            fs::copy(source, target).expect("a readable file");
        }
    }
}

fn durably(write: impl FnOnce(Done)) {
    let (sender, receiver) = mpsc::channel();
    write(Box::new(move |outcome| sender.send(outcome).expect("the test waits")));
    receiver.recv().expect("the log thread runs").expect("the log is writable");
}

fn entry(log: &Log, index: u64) -> LogRecord {
    log.read(index, index + 1, u64::MAX).expect("the log is readable").remove(0)
}

/// Drops the last `count` entries that the database has from the log, and returns the log's new end.
fn lose_entries(log: &Log, database_end: LogPosition, count: u64) -> LogPosition {
    let kept = entry(log, database_end.index - count).position;
    durably(|done| log.truncate_after(Some(kept), done));
    kept
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn force_new_cluster_continues_after_the_database() {
    let survivor = Stopped::after_writes().await;
    survivor.with_log(|log, end| lose_entries(log, end, LOST_ENTRIES_MAX)).await;
    survivor.continues_alone().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn force_new_cluster_continues_after_the_database_with_an_empty_log() {
    let survivor = Stopped::after_writes().await;
    survivor.with_log(|log, _| durably(|done| log.truncate_after(None, done))).await;
    survivor.continues_alone().await;
}

/// `--force-new-cluster` of releases before 0.5 appends its membership to the short log, where it is never applied.
async fn ignores_failed_attempt(lost_entries: u64) {
    let survivor = Stopped::after_writes().await;
    let mut record = survivor.forced_membership().await;
    let append_to_short_log = |log: &Log, database_end: LogPosition| {
        record.position.index = lose_entries(log, database_end, lost_entries).index + 1;
        durably(|done| log.append(vec![record], done));
        database_end
    };
    let database_end = survivor.with_log(append_to_short_log).await;

    let found = Survivor::open(&survivor.config().await).expect("a survivor").findings();
    survivor.continues_alone().await;
    assert_eq!(found.last, database_end);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_attempt_before_the_end_of_the_database_is_ignored() {
    ignores_failed_attempt(LOST_ENTRIES_MAX).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_attempt_at_the_end_of_the_database_is_ignored() {
    ignores_failed_attempt(1).await;
}
