//! Read-only access to a raft log. Nothing is written, not even an `Opened` record.

use std::fs;
use std::path::PathBuf;
use std::time::SystemTime;

use host::files::Disk;

use super::recovery::{End, recover};
use super::view::View;
use super::{LogError, LogOptions, LogRecord, LogState, existing_segments, read};

/// The log of a member that does not run.
pub struct StoredLog {
    directory: PathBuf,
    view: View,
    state: LogState,
}

impl StoredLog {
    /// Reads the log that stands in a directory; it must be there.
    ///
    /// # Errors
    /// As [`super::Log::open`].
    pub fn open(directory: PathBuf) -> Result<Self, LogError> {
        let options = LogOptions { must_exist: true, ..LogOptions::new(&directory) };
        let files = existing_segments(&Disk, &options)?;
        let recovered = recover(&Disk, &files, 0)?;
        if recovered.end == End::Empty && files.len() == 1 {
            return Err(LogError::Missing { directory });
        }
        let state = LogState::from(&recovered.summary);
        Ok(Self { directory, view: recovered.view, state })
    }

    /// The log's vote and positions.
    pub fn state(&self) -> &LogState {
        &self.state
    }

    /// As [`super::Log::read`].
    ///
    /// # Errors
    /// When the disk cannot be read or what it returns is damaged.
    pub fn read(
        &self,
        from: u64,
        to_exclusive: u64,
        bytes_max: u64,
    ) -> Result<Vec<LogRecord>, LogError> {
        let to = to_exclusive.min(self.state.last.map_or(0, |last| last.index + 1));
        let mut next = from.max(self.view.first_index());
        let (mut records, mut bytes_left) = (Vec::new(), bytes_max);
        while next < to && (bytes_left > 0 || records.is_empty()) {
            let span = self.view.span(next).ok_or_else(|| self.without(next))?;
            let before = records.len();
            read::read_span(&span, next, to, &mut bytes_left, &mut records)?;
            if let Some(last) = records.last()
                && records.len() > before
            {
                next = last.position.index + 1;
            } else if bytes_left == 0 {
                break;
            } else {
                return Err(self.without(next));
            }
        }
        Ok(records)
    }

    fn without(&self, index: u64) -> LogError {
        LogError::Corrupt {
            path: self.directory.clone(),
            offset: 0,
            reason: format!("entry {index} is not in any segment"),
        }
    }

    /// The last modification time of the log's files; `None` if it is unavailable.
    pub fn written_at(&self) -> Option<SystemTime> {
        let segments = self.view.segments.values();
        segments.filter_map(|segment| fs::metadata(&segment.path).ok()?.modified().ok()).max()
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Log, LogRecord};
    use super::*;
    use crate::position::LogPosition;

    #[test]
    fn a_stored_log_is_read_as_it_is_and_not_changed() {
        let directory = tempfile::tempdir().unwrap();
        let (log, _) = Log::open(LogOptions::new(directory.path())).unwrap();
        let record = |index, text: &'static str| LogRecord {
            position: LogPosition::new(1, index),
            kind: 7,
            payload: text.into(),
        };
        let written: Vec<_> =
            (0..2_000).map(|index| record(index, "an entry like others")).collect();
        log.append(written.clone(), Box::new(|done| done.unwrap()));
        // The truncated entries are still in the file.
        log.truncate_after(Some(LogPosition::new(1, 1_989)), Box::new(|done| done.unwrap()));
        let newer: Vec<_> = (1_990..1_995).map(|index| record(index, "another one")).collect();
        log.append(newer.clone(), Box::new(|done| done.unwrap()));
        log.purge(LogPosition::new(1, 9), Box::new(|done| done.unwrap()));
        log.close();
        drop(log);

        let files = || {
            let names = fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().path());
            let mut found: Vec<_> =
                names.map(|path| (path.clone(), fs::read(path).unwrap())).collect();
            found.sort();
            found
        };
        let before = files();
        let stored = StoredLog::open(directory.path().to_owned()).unwrap();
        let expected: Vec<_> = written[10..1_990].iter().chain(&newer).cloned().collect();
        assert!(stored.read(0, u64::MAX, u64::MAX).unwrap() == expected);
        assert_eq!(stored.read(1_993, u64::MAX, 0).unwrap(), newer[3..4], "one at least");
        assert_eq!(stored.read(1_995, u64::MAX, 9).unwrap(), []);
        assert_eq!(stored.state().last, Some(LogPosition::new(1, 1_994)));
        assert!(stored.written_at().is_some());
        assert!(files() == before);
    }
}
