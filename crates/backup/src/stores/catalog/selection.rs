//! Which backup a restore is to take.

use clap::Args;

use super::entry::Entry;
use super::time;
use crate::stores::catalog::Catalog;
use crate::stores::error::Error;

/// How far the clocks of two backup runners may differ, including the time that a full backup takes.
const CLOCK_SKEW_MAX_MS: i64 = 10 * 60 * 1000;

/// Selects the backup to restore; the newest by default.
#[derive(Args, Debug, Default)]
pub struct Selection {
    /// Restore the backup with this ID
    #[arg(long, value_name = "id", conflicts_with_all = ["revision", "time"])]
    id: Option<String>,
    /// Restore the state at exactly this revision
    #[arg(long, value_name = "number", conflicts_with = "time",
        value_parser = clap::value_parser!(i64).range(1..))]
    pub revision: Option<i64>,
    /// Restore the last backup taken at or before this time, such as 2026-01-31T12:00:00Z
    #[arg(long, value_name = "time", value_parser = time::parse_ms)]
    time: Option<i64>,
    /// Restore from this timeline (LINE in backup list) instead of the newest
    #[arg(long, value_name = "number")]
    pub(crate) line: Option<u64>,
    /// Restore only a backup of this cluster (CLUSTER in backup list)
    #[arg(long, value_name = "id", value_parser = cluster_id)]
    cluster_id: Option<u64>,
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
        if let Some(next) = self.deleted_after(catalog, newest) {
            let (from, until, id) = (newest.time(), next.time(), newest.id);
            return Err(none(&format!(
                "the backups between {from} and {until} were deleted; --id {id:016x} selects the last one before them"
            )));
        }
        if let Some(later) = self.misdated_before(catalog, newest) {
            return Err(none(&format!(
                "a clock was wrong: {newest} was taken after {later}; choose a backup by its ID or revision"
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

    /// A warning if `found` is well before the requested time. A store does not record that nothing has changed, so it
    /// cannot tell an idle cluster from one that was not backed up.
    pub fn age_warning(&self, found: &Entry) -> Option<String> {
        let age_ms = self.time?.saturating_sub(found.time_ms);
        (age_ms > CLOCK_SKEW_MAX_MS).then(|| {
            format!(
                "the last backup before that time is {} older, from {}: whatever was written between them is not \
                 restored",
                duration::span(age_ms / 1000),
                found.time()
            )
        })
    }

    /// Whether any flag other than `--revision` is given.
    pub fn names_a_backup(&self) -> bool {
        self.id.is_some() || self.time.is_some() || self.line.is_some() || self.cluster_id.is_some()
    }

    /// The oldest backup of the timeline after `found`, if the requested time may fall in the part of that timeline
    /// that retention has deleted.
    fn expired_before<'a>(&self, catalog: &'a Catalog, found: &Entry) -> Option<&'a Entry> {
        let is_later = self.line.is_none() && self.time? > found.time_ms;
        let next = catalog.entries.iter().skip_while(|entry| *entry != found).nth(1)?;
        (is_later && next.line != found.line && next.sequence > 1).then_some(next)
    }

    /// The backup after `found`, if the requested time falls between the two and retention has deleted the chains there.
    fn deleted_after<'a>(&self, catalog: &'a Catalog, found: &Entry) -> Option<&'a Entry> {
        let is_later = self.time? > found.time_ms;
        let next = catalog.of(found.line).skip_while(|entry| *entry != found).nth(1)?;
        (is_later && next.is_full() && next.sequence > found.sequence + 1).then_some(next)
    }

    /// A backup that precedes `found` although it is dated well after the requested time.
    fn misdated_before<'a>(&self, catalog: &'a Catalog, found: &Entry) -> Option<&'a Entry> {
        let limit_ms = self.time?.saturating_add(CLOCK_SKEW_MAX_MS);
        let earlier = catalog.entries.iter().take_while(|entry| *entry != found);
        earlier.filter(|entry| self.is_in_scope(entry)).find(|entry| entry.time_ms > limit_ms)
    }

    pub(crate) fn admits(&self, entry: &Entry) -> bool {
        self.id.as_ref().is_none_or(|id| u64::from_str_radix(id, 16) == Ok(entry.id))
            && self.time.is_none_or(|time_ms| entry.time_ms <= time_ms)
            && self.is_in_scope(entry)
    }

    fn is_in_scope(&self, entry: &Entry) -> bool {
        self.line.is_none_or(|line| entry.line.number == line)
            && self.cluster_id.is_none_or(|cluster| entry.line.cluster == cluster)
    }
}

fn cluster_id(text: &str) -> Result<u64, &'static str> {
    u64::from_str_radix(text, 16).map_err(|_| "expected up to 16 hex digits")
}
