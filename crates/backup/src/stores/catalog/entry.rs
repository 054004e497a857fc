//! One backup, as the names of its two objects describe it: listing a store reads no object.

use std::fmt;

use chrono::{DateTime, NaiveDateTime, SecondsFormat, Utc};
use json_types::quoratectl::Backup;
use serde::{Deserialize, Serialize};

use super::encoding::Encoding;
use crate::support::size::size;

const TIME_IN_NAME: &str = "%Y%m%dT%H%M%S%.3fZ";
const REVISION_DIGITS: usize = 19;

/// A timeline: one history of one cluster. Revisions are comparable only within a timeline.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timeline {
    /// Greater than the numbers of all earlier timelines.
    pub number: u64,
    /// The id of the cluster.
    pub cluster: u64,
}

/// A backup. The order of the fields is the order of backups: the clock only breaks ties.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    /// The backup's timeline.
    pub line: Timeline,
    /// The last revision in the backup.
    pub revision: i64,
    /// Orders backups of one revision, which differ in leases or users.
    pub sequence: u64,
    /// Unix time in milliseconds; the backup contains no later write.
    pub time_ms: i64,
    /// The size of the data object.
    pub bytes: u64,
    /// The ID of the backup that this one continues; `None` for a full backup.
    pub parent: Option<u64>,
    /// The first 8 bytes of the SHA-256 of the backup's name and manifest.
    pub id: u64,
    /// How the data is stored, according to the data object's name. A manifest's name does not show it.
    #[serde(default)]
    pub encoding: Encoding,
}

impl Timeline {
    /// Whether `name` has the form of a timeline's folder: `LINE-CLUSTER`.
    pub(crate) fn is_folder_name(name: &str) -> bool {
        let Some((number, cluster)) = name.split_once('-') else { return false };
        let parsed = number.parse::<u64>().ok().zip(u64::from_str_radix(cluster, 16).ok());
        parsed.is_some_and(|(number, cluster)| name == format!("{number:010}-{cluster:016x}"))
    }
}

impl Entry {
    /// Parses an object's name; `None` if the object is not part of a backup.
    pub fn parse(name: &str) -> Option<Self> {
        let encoding = Encoding::ALL.into_iter().rfind(|it| name.ends_with(it.suffix()))?;
        let plain_name = name.strip_suffix(encoding.suffix())?;
        let parts: Vec<&str> = plain_name.rsplit_once('.')?.0.split(['/', '-']).collect();
        let [number, cluster, revision, sequence, time, bytes, parent, id] = parts[..] else {
            return None;
        };
        let hex = |text| u64::from_str_radix(text, 16).ok();
        let time = NaiveDateTime::parse_from_str(time, TIME_IN_NAME).ok()?;
        let entry = Self {
            line: Timeline { number: number.parse().ok()?, cluster: hex(cluster)? },
            revision: revision.parse().ok()?,
            sequence: sequence.parse().ok()?,
            time_ms: time.and_utc().timestamp_millis(),
            bytes: bytes.parse().ok()?,
            parent: hex(parent),
            id: hex(id)?,
            encoding,
        };
        (name == entry.data_name() || name == entry.manifest_name()).then_some(entry)
    }

    /// The common prefix of the backup's object names, up to the ID.
    pub fn stem(&self) -> String {
        let Self { line: Timeline { number, cluster }, revision, sequence, bytes, .. } = self;
        let time = utc(self.time_ms).format(TIME_IN_NAME);
        let parent = self.parent.map_or("full".to_owned(), |parent| format!("{parent:016x}"));
        format!(
            "{number:010}-{cluster:016x}/{revision:019}-{sequence:010}-{time}-{bytes}-{parent}-"
        )
    }

    /// The name of the data object.
    pub fn data_name(&self) -> String {
        let kind = if self.is_full() { "db" } else { "inc" };
        format!("{}{:016x}.{kind}{}", self.stem(), self.id, self.encoding.suffix())
    }

    /// The name of the manifest, which is written last and marks the backup as finished.
    pub fn manifest_name(&self) -> String {
        format!("{}{:016x}.json", self.stem(), self.id)
    }

    /// Whether this is a full backup.
    pub fn is_full(&self) -> bool {
        self.parent.is_none()
    }

    /// `full` or `incremental`.
    pub fn kind(&self) -> &'static str {
        if self.is_full() { "full" } else { "incremental" }
    }

    /// The backup's time in RFC 3339 format.
    pub fn time(&self) -> String {
        utc(self.time_ms).to_rfc3339_opts(SecondsFormat::Millis, true)
    }

    /// The backup's description for JSON output.
    pub fn description(&self) -> Backup {
        Backup {
            id: format!("{:016x}", self.id),
            kind: self.kind().to_owned(),
            cluster_id: format!("{:x}", self.line.cluster),
            line: self.line.number,
            revision: self.revision.cast_unsigned(),
            time: self.time(),
            bytes: self.bytes,
            compressed: !self.encoding.is_plain(),
            encrypted: self.encoding.is_encrypted(),
            lineage: None,
            warnings: Vec::new(),
        }
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (kind, time, size) = (self.kind(), self.time(), size(self.bytes));
        write!(out, "{kind} backup {:016x} (revision {}, {time}, {size})", self.id, self.revision)
    }
}

/// Whether a name inside a folder begins with a revision, as those of backups and reservations do.
pub fn starts_with_revision(name: &str) -> bool {
    name.bytes().take_while(u8::is_ascii_digit).count() == REVISION_DIGITS
}

/// The current Unix time in milliseconds.
pub fn now_ms() -> i64 {
    Utc::now().timestamp_millis()
}

fn utc(time_ms: i64) -> DateTime<Utc> {
    DateTime::from_timestamp_millis(time_ms).unwrap_or_default()
}
