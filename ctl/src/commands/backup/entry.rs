//! One backup, as the names of its two objects describe it: listing a store reads no object.

use std::fmt;

use chrono::{DateTime, NaiveDateTime, SecondsFormat, Utc};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::output::size;

const TIME_IN_NAME: &str = "%Y%m%dT%H%M%S%.3fZ";

/// One history of one cluster. Revisions can be compared only within a line.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line {
    /// Higher than that of the lines before it.
    pub number: u64,
    /// The id of the cluster.
    pub cluster: u64,
}

/// A backup. The order of the fields is the order of backups: the clock only breaks ties.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    /// The history it belongs to.
    pub line: Line,
    /// Its last revision.
    pub revision: i64,
    /// Orders backups of one revision, which differ in leases or users.
    pub sequence: u64,
    /// It holds no write made after this; Unix time.
    pub time_ms: i64,
    /// Size of its data.
    pub bytes: u64,
    /// The backup it continues; a full one has none.
    pub parent: Option<u64>,
    /// The start of the SHA-256 of its name and manifest.
    pub id: u64,
}

impl Entry {
    /// The backup that an object belongs to; `None` for objects of others.
    pub fn parse(name: &str) -> Option<Self> {
        let parts: Vec<&str> = name.rsplit_once('.')?.0.split(['/', '-']).collect();
        let [number, cluster, revision, sequence, time, bytes, parent, id] = parts[..] else {
            return None;
        };
        let hex = |text| u64::from_str_radix(text, 16).ok();
        let time = NaiveDateTime::parse_from_str(time, TIME_IN_NAME).ok()?;
        let entry = Self {
            line: Line { number: number.parse().ok()?, cluster: hex(cluster)? },
            revision: revision.parse().ok()?,
            sequence: sequence.parse().ok()?,
            time_ms: time.and_utc().timestamp_millis(),
            bytes: bytes.parse().ok()?,
            parent: hex(parent),
            id: hex(id)?,
        };
        (name == entry.data_name() || name == entry.manifest_name()).then_some(entry)
    }

    /// The names of its objects up to the id.
    pub fn stem(&self) -> String {
        let Self { line: Line { number, cluster }, revision, sequence, bytes, .. } = self;
        let time = utc(self.time_ms).format(TIME_IN_NAME);
        let parent = self.parent.map_or("full".to_owned(), |parent| format!("{parent:016x}"));
        format!(
            "{number:010}-{cluster:016x}/{revision:019}-{sequence:010}-{time}-{bytes}-{parent}-"
        )
    }

    /// The object with the keys.
    pub fn data_name(&self) -> String {
        format!("{}{:016x}.{}", self.stem(), self.id, if self.is_full() { "db" } else { "inc" })
    }

    /// The object that is written last and makes it a backup.
    pub fn manifest_name(&self) -> String {
        format!("{}{:016x}.json", self.stem(), self.id)
    }

    /// Whether it needs no other.
    pub fn is_full(&self) -> bool {
        self.parent.is_none()
    }

    /// `full` or `incremental`.
    pub fn kind(&self) -> &'static str {
        if self.is_full() { "full" } else { "incremental" }
    }

    /// Its time, by RFC 3339.
    pub fn time(&self) -> String {
        utc(self.time_ms).to_rfc3339_opts(SecondsFormat::Millis, true)
    }

    /// For programs.
    pub fn json(&self) -> Value {
        json!({
            "id": format!("{:016x}", self.id),
            "kind": self.kind(),
            "cluster_id": format!("{:x}", self.line.cluster),
            "line": self.line.number,
            "revision": self.revision,
            "time": self.time(),
            "bytes": self.bytes,
        })
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (kind, time, size) = (self.kind(), self.time(), size(self.bytes));
        write!(out, "{kind} backup {:016x} (revision {}, {time}, {size})", self.id, self.revision)
    }
}

/// Unix time.
pub fn now_ms() -> i64 {
    Utc::now().timestamp_millis()
}

fn utc(time_ms: i64) -> DateTime<Utc> {
    DateTime::from_timestamp_millis(time_ms).unwrap_or_default()
}
