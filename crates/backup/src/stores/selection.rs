//! Which backup a restore is to take.

use chrono::DateTime;
use clap::Args;

use super::catalog::Catalog;
use super::entry::Entry;
use super::error::Error;

/// Selects the backup to restore; the newest by default.
#[derive(Args, Debug)]
pub struct Selection {
    /// Restore the backup with this ID
    #[arg(long, value_name = "id", conflicts_with_all = ["revision", "time"])]
    id: Option<String>,
    /// Restore the state at exactly this revision
    #[arg(long, value_name = "number", conflicts_with = "time",
        value_parser = clap::value_parser!(i64).range(1..))]
    pub revision: Option<i64>,
    /// Restore the last backup taken at or before this time, such as 2026-01-31T12:00:00Z
    #[arg(long, value_name = "time", value_parser = time_ms)]
    time: Option<i64>,
    /// Restore from this timeline (LINE in backup list) instead of the newest
    #[arg(long, value_name = "number")]
    line: Option<u64>,
}

impl Selection {
    /// The matching backups, best first: at least one, and all from one timeline.
    pub fn candidates(&self, catalog: &Catalog) -> Result<Vec<Entry>, Error> {
        let none = |what: &str| Error::Other(format!("{what} (see backup list)"));
        let newest = catalog.entries.iter().rfind(|entry| self.admits(entry));
        let newest = newest.ok_or_else(|| match (&self.id, self.time, self.line) {
            (Some(id), ..) => none(&format!("the backup store has no backup {id}")),
            (_, Some(_), _) => none("the backup store has no backup from before that time"),
            (.., Some(line)) => none(&format!("the backup store has no timeline {line}")),
            _ => none("the backup store has no backups"),
        })?;
        if let Some(next) = self.expired_before(catalog, newest) {
            let (line, since) = (next.line.number, next.time());
            let (earlier, end) = (newest.line.number, newest.time());
            return Err(none(&format!(
                "timeline {line} has no backups left from before {since}; --line {earlier} selects the \
                 earlier timeline, which ended at {end}"
            )));
        }
        let line = catalog.of(newest.line).filter(|entry| self.admits(entry)).copied();
        let Some(revision) = self.revision else { return Ok(line.rev().collect()) };
        if revision > newest.revision {
            let (line, last) = (newest.line.number, newest.revision);
            return Err(none(&format!(
                "timeline {line} ends at revision {last}; select another timeline with --line"
            )));
        }
        Ok(line.filter(|entry| entry.revision >= revision).collect())
    }

    /// The oldest backup of the timeline after `found`, if the requested time may fall in the part of that timeline
    /// that retention has deleted.
    fn expired_before<'a>(&self, catalog: &'a Catalog, found: &Entry) -> Option<&'a Entry> {
        let is_later = self.line.is_none() && self.time? > found.time_ms;
        let next = catalog.entries.iter().skip_while(|entry| *entry != found).nth(1)?;
        (is_later && next.line != found.line && next.sequence > 1).then_some(next)
    }

    fn admits(&self, entry: &Entry) -> bool {
        self.id.as_ref().is_none_or(|id| u64::from_str_radix(id, 16) == Ok(entry.id))
            && self.time.is_none_or(|time_ms| entry.time_ms <= time_ms)
            && self.line.is_none_or(|line| entry.line.number == line)
    }
}

fn time_ms(text: &str) -> Result<i64, &'static str> {
    let time = DateTime::parse_from_rfc3339(text).map(|time| time.timestamp_millis());
    time.map_err(|_| "expected a time with its zone, such as 2026-01-31T12:00:00Z")
}
