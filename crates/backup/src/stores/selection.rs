//! Which backup a restore is to take.

use clap::Args;

use super::catalog::Catalog;
use super::entry::Entry;
use super::error::{Error, note};
use super::store::Store;
use super::time;
use super::timelines::{self, Summary};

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
    line: Option<u64>,
    /// Restore only a backup of this cluster (CLUSTER in backup list)
    #[arg(long, value_name = "id", value_parser = cluster_id)]
    cluster_id: Option<u64>,
}

impl Selection {
    /// Fails, listing the candidates, if several timelines match and the newest may be the wrong one.
    pub async fn check_timeline(&self, store: &Store, catalog: &Catalog) -> Result<(), Error> {
        let mut all = Summary::all(catalog, |entry| self.admits(entry));
        if all.len() < 2 {
            return Ok(());
        }
        for timeline in &mut all {
            timeline.read(store, catalog).await?;
        }
        let listed = timelines::list(&all);
        let doubt =
            timelines::doubt_about_owner(&all).or_else(|| timelines::doubt_about_order(&all));
        let Some(doubt) = doubt else {
            note(format!("using the last of {listed}; --line selects another"));
            return Ok(());
        };
        let flag = if self.line.is_some() { "--cluster-id" } else { "--line" };
        Err(Error::Other(format!(
            "cannot tell which backup to restore: {doubt}; choose with {flag} among {listed}"
        )))
    }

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

    /// The oldest backup of the timeline after `found`, if the requested time may fall in the part of that timeline
    /// that retention has deleted.
    fn expired_before<'a>(&self, catalog: &'a Catalog, found: &Entry) -> Option<&'a Entry> {
        let is_later = self.line.is_none() && self.time? > found.time_ms;
        let next = catalog.entries.iter().skip_while(|entry| *entry != found).nth(1)?;
        (is_later && next.line != found.line && next.sequence > 1).then_some(next)
    }

    /// A backup that precedes `found` although it is dated well after the requested time.
    fn misdated_before<'a>(&self, catalog: &'a Catalog, found: &Entry) -> Option<&'a Entry> {
        let limit_ms = self.time?.saturating_add(CLOCK_SKEW_MAX_MS);
        let earlier = catalog.entries.iter().take_while(|entry| *entry != found);
        earlier.filter(|entry| self.is_in_scope(entry)).find(|entry| entry.time_ms > limit_ms)
    }

    fn admits(&self, entry: &Entry) -> bool {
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
