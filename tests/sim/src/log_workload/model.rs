//! The expected content of a raft log.

use std::fmt;

use anyhow::{Result, ensure};
use bytes::Bytes;
use storage::{Log, LogPosition, LogRecord};

use crate::setup::pick;

#[derive(Clone, Default, PartialEq, Eq)]
pub struct LogModel {
    pub vote: Option<Bytes>,
    pub purged: Option<LogPosition>,
    pub entries: Vec<LogRecord>,
}

impl LogModel {
    pub fn last(&self) -> Option<LogPosition> {
        self.entries.last().map(|entry| entry.position).or(self.purged)
    }

    pub fn next_index(&self) -> u64 {
        self.last().map_or(0, |last| last.index + 1)
    }

    /// Reads must reflect every submitted write, synced or not.
    pub fn check_reads(&self, log: &Log) -> Result<()> {
        let bounds = log.state();
        ensure!(bounds == (self.purged, self.last()), "the log spans {bounds:?}; expected {self}");
        self.check_read(log, 0, u64::MAX, u64::MAX)?;
        if self.entries.is_empty() {
            return Ok(());
        }
        let position = pick(&self.entries).position;
        let found = log.position_of(position.index)?;
        ensure!(found == Some(position), "entry {position} has the position {found:?}");
        let to = position.index + pick(&[0_u64, 1, 2, 8]);
        self.check_read(log, position.index, to, pick(&[0, 1000, u64::MAX]))
    }

    fn check_read(&self, log: &Log, from: u64, to: u64, bytes_max: u64) -> Result<()> {
        let (mut expected, mut bytes) = (Vec::new(), 0);
        for entry in self.entries.iter().filter(|entry| (from..to).contains(&entry.position.index))
        {
            bytes += entry.payload.len() as u64;
            if bytes > bytes_max && !expected.is_empty() {
                break;
            }
            expected.push(entry.clone());
        }
        let found = log.read(from, to, bytes_max)?;
        ensure!(
            found == expected,
            "a read of {from}..{to} within {bytes_max} bytes returns [{}]; expected [{}] with the appended payloads",
            positions(&found),
            positions(&expected)
        );
        Ok(())
    }
}

impl fmt::Display for LogModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { vote, purged, entries } = self;
        write!(f, "vote {vote:?}, purged {purged:?}, entries [{}]", positions(entries))
    }
}

fn positions(entries: &[LogRecord]) -> String {
    let positions: Vec<String> = entries.iter().map(|entry| entry.position.to_string()).collect();
    positions.join(", ")
}
