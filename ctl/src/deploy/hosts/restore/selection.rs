//! What a selection would restore from one host's backups. Each host takes its backups at its own times.

use backup::stores::parse_time_ms;
use clap::Args;

use crate::deploy::hosts::console::failure;
use crate::deploy::hosts::remote::backups::Backup;
use crate::model::failure::Failure;

/// Which backup to restore. By default the newest.
#[derive(Args, Debug, Default)]
pub struct Selection {
    /// Restore the backup with this ID
    #[arg(long, value_name = "id", conflicts_with_all = ["revision", "time"])]
    pub id: Option<String>,
    /// Restore the state at exactly this revision
    #[arg(long, value_name = "number", conflicts_with = "time")]
    revision: Option<u64>,
    /// Restore the last backup taken at or before this time, such as 2026-01-31T12:00:00Z
    #[arg(long, value_name = "time", value_parser = checked_time)]
    time: Option<String>,
    /// Restore from this timeline (LINE in backup list) instead of the newest
    #[arg(long, value_name = "number")]
    pub line: Option<u64>,
}

/// The best that one store has. Revisions only rise, also across restores, so the greater offer is the better one.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Offer {
    pub revision: u64,
    /// For an exact revision: a backup reaches back to it. Otherwise only a later full backup's history may have it.
    is_covered: bool,
    time_ms: i64,
    pub cluster_id: String,
    pub line: u64,
}

impl Selection {
    /// `backups` are those of one store, oldest first.
    pub fn offer(&self, backups: &[Backup]) -> Result<Option<Offer>, Failure> {
        let mut newest = None;
        for backup in backups {
            if self.admits(backup)? {
                newest = Some(backup);
            }
        }
        let Some(newest) = newest else { return Ok(None) };
        let revision = self.revision.unwrap_or(newest.revision);
        if revision > newest.revision {
            return Ok(None);
        }
        let is_covered =
            backups.iter().any(|backup| backup.line == newest.line && backup.revision <= revision);
        let (cluster_id, line) = (newest.cluster_id.clone(), newest.line);
        Ok(Some(Offer { revision, is_covered, time_ms: time_ms(&newest.time)?, cluster_id, line }))
    }

    fn admits(&self, backup: &Backup) -> Result<bool, Failure> {
        if let Some(time) = &self.time
            && time_ms(&backup.time)? > time_ms(time)?
        {
            return Ok(false);
        }
        let has_id = self.id.as_ref().is_none_or(|id| backup.id.eq_ignore_ascii_case(id));
        Ok(has_id && self.line.is_none_or(|line| backup.line == line))
    }

    /// The flags of `backup export`.
    pub fn flags(&self) -> Vec<String> {
        let flags = [
            self.id.as_ref().map(|id| format!("--id={id}")),
            self.revision.map(|revision| format!("--revision={revision}")),
            self.time.as_ref().map(|time| format!("--time={time}")),
            self.line.map(|line| format!("--line={line}")),
        ];
        flags.into_iter().flatten().collect()
    }
}

fn checked_time(text: &str) -> Result<String, &'static str> {
    parse_time_ms(text).map(|_| text.to_owned())
}

fn time_ms(text: &str) -> Result<i64, Failure> {
    parse_time_ms(text).map_err(|why| failure(format!("cannot parse the time {text:?}: {why}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each backup is a revision and the minute at which it was taken.
    fn offer(selection: &Selection, backups: &[(u64, u8)]) -> Option<Offer> {
        let backup = |&(revision, minute): &(u64, u8)| Backup {
            id: format!("{revision:016x}"),
            cluster_id: "1".to_owned(),
            line: 1,
            revision,
            time: format!("2026-01-31T12:{minute:02}:00.000Z"),
            ..Backup::default()
        };
        selection.offer(&Vec::from_iter(backups.iter().map(backup))).unwrap()
    }

    #[test]
    fn host_with_the_newest_backup_is_not_the_best_for_every_selection() {
        let (first, second) = ([(539, 1), (600, 9)], [(500, 0), (546, 4)]);
        let newest = Selection::default();
        assert!(offer(&newest, &first) > offer(&newest, &second));
        for selection in [
            Selection { time: Some("2026-01-31 13:05 +0100".into()), ..Selection::default() },
            Selection { revision: Some(510), ..Selection::default() },
            Selection { id: Some(format!("{:016X}", 500)), ..Selection::default() },
        ] {
            assert!(offer(&selection, &first) < offer(&selection, &second), "{selection:?}");
        }
        assert_eq!(offer(&Selection { revision: Some(547), ..newest }, &second), None);
    }
}
