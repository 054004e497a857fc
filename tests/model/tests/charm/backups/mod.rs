//! Backup and restore tests, and their shared helpers.

pub mod clouds;
pub mod encryption;
pub mod restore;
pub mod s3;
pub mod schedule;
pub mod snapshot;

use model::Options;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::actions::done;
use crate::common::Etcd;

/// Backups on request only.
const NO_SCHEDULE: (&str, &str) = ("backup-full-every", "0");
/// A schedule short enough for a test to wait for.
const EVERY_SECOND: (&str, &str) = ("backup-incremental-every", "1s");

/// A healthy application whose machines share `directory` for backups.
fn with_directory(seed: u64, count: u32, directory: &TempDir, config: &[(&str, &str)]) -> Etcd {
    let options = Options { seed, is_parallel: true, ..Options::default() };
    let config = [config, &[("backup-directory", directory.path().to_str().unwrap())]].concat();
    let etcd = Etcd::deployed_as(options, count, &config, &[]);
    etcd.becomes_healthy();
    etcd
}

/// Makes a backup; returns the parameters that restore it.
fn create(etcd: &Etcd, unit: &str) -> Value {
    json!({ "backup-id": done(etcd, unit, "create-backup", json!({})).results["backup-id"] })
}

/// Waits until the schedule has saved `revision`; returns that backup.
fn saved(etcd: &Etcd, revision: i64) -> Value {
    etcd.eventually("a backup has the revision", || {
        let listed = done(etcd, &etcd.units()[0], "list-backups", json!({}));
        let backups: Vec<Value> = serde_json::from_str(&listed.results["backups"]).unwrap();
        backups.into_iter().find(|backup| backup["revision"].as_i64() >= Some(revision))
    })
}

/// Waits until the application is healthy, then asserts that every member has `value` at `key`.
fn all_have(etcd: &Etcd, value: &str) {
    etcd.becomes_healthy();
    assert_eq!(
        etcd.store().get_everywhere("key"),
        vec![Some(value.to_owned()); etcd.units().len()]
    );
}

/// Waits until the application shows `status` with `words`.
fn shows(etcd: &Etcd, status: &str, words: &str) {
    etcd.settle(words, |etcd| {
        let shown = &etcd.model.status().apps[crate::common::APP].status;
        shown.status == status && shown.message.contains(words)
    });
}
