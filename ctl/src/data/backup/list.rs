//! `backup list` and `backup verify`

use std::collections::HashSet;

use backup::progress;
use backup::stores::{Entry, Error, Store, note, races};
use json_types::quoratectl::{Backup, CheckedBackup};
use serde_json::json;

use super::flags::Origin;
use crate::model::failure::Failure;
use crate::output::{Format, size, table};
use crate::session::context::Context;

const FORMATS: &[Format] = &[Format::Simple, Format::Json, Format::Table];
const TITLES: [&str; 8] = ["ID", "KIND", "CLUSTER", "LINE", "REVISION", "TIME", "SIZE", "STATUS"];

/// Prints the backups, oldest first.
pub async fn list(origin: &Origin, context: &mut Context) -> Result<(), Failure> {
    context.printer.takes(FORMATS)?;
    let store = origin.open()?;
    let catalog = store.catalog().await?;
    if context.printer.format != Format::Json {
        return print(context, &catalog.entries, &[]);
    }
    let mut backups = Vec::new();
    for entries in catalog.entries.chunk_by(|one, next| one.line == next.line) {
        // The names alone are a valid list, even if no manifest can be read.
        let lineage = store.lineage_of(&catalog, entries[0].line).await.ok();
        let describe = |entry: &Entry| Backup { lineage: lineage.clone(), ..entry.description() };
        backups.extend(entries.iter().map(describe));
    }
    context.printer.line(&json!(backups).to_string())?;
    Ok(context.printer.flush()?)
}

/// Reads every backup. Fails if the store is empty or any backup cannot be restored.
pub async fn verify(
    origin: &Origin,
    context: &mut Context,
    attempts_left: usize,
) -> Result<(), Failure> {
    context.printer.takes(FORMATS)?;
    let store = origin.open()?;
    let catalog = store.catalog().await?;
    let entries = catalog.entries.clone();
    if entries.is_empty() {
        return Err(Failure::Other("the backup store has no backups (see --from)".to_owned()));
    }
    let bar = progress::bytes(entries.iter().map(|entry| entry.bytes).sum());
    let (mut good, mut statuses) = (HashSet::new(), Vec::new());
    let mut undecrypted = Vec::new();
    for entry in &entries {
        let lacking = entry.parent.filter(|parent| !good.contains(parent));
        statuses.push(match (store.verify_content(entry, &bar).await, lacking) {
            (Err(Error::Damaged { reason, .. }), _) => format!("damaged: {reason}"),
            (Err(error), _) => return Err(error.into()),
            (Ok(_), Some(parent)) => format!("unusable: depends on backup {parent:016x}"),
            (Ok(is_decoded), None) => {
                good.insert(entry.id);
                if !is_decoded {
                    undecrypted.push(*entry);
                }
                "ok".to_owned()
            }
        });
    }
    bar.finish_and_clear();
    let suspects = entries.iter().filter(|entry| !good.contains(&entry.id)).copied().collect();
    let damaged = races::confirm_damage(&store, &catalog, suspects).await?;
    let is_shown = |entry: &Entry| good.contains(&entry.id) || damaged.contains(entry);
    let (entries, statuses): (Vec<_>, Vec<_>) =
        entries.into_iter().zip(statuses).filter(|(entry, _)| is_shown(entry)).unzip();
    if entries.is_empty() && attempts_left > 0 {
        // Retention has replaced every backup that was listed.
        return Box::pin(verify(origin, context, attempts_left - 1)).await;
    }
    print(context, &entries, &statuses)?;
    report_undecrypted(&store, &entries, &undecrypted).await?;
    match (entries.len() - good.len(), entries.len()) {
        (0, _) => Ok(()),
        (bad, all) => Err(Failure::Other(format!(
            "{bad} of {all} backups cannot be restored; take a full backup with backup create"
        ))),
    }
}

/// Says what was not verified for lack of a private key. Keys that were given must fit the newest backup; older ones may
/// be from before a change of keys.
async fn report_undecrypted(
    store: &Store,
    entries: &[Entry],
    undecrypted: &[Entry],
) -> Result<(), Error> {
    let Some(newest) = undecrypted.last() else { return Ok(()) };
    if store.has_identities() && entries.last() == Some(newest) {
        store.manifest_to_decode(newest).await?;
    }
    note(format!(
        "{} of {} backups were not decrypted: only their size, SHA-256 and chain were verified; pass their private \
         key with --identity-file to verify their content",
        undecrypted.len(),
        entries.len()
    ));
    Ok(())
}

/// `statuses` is empty or has one element per backup.
fn print(context: &mut Context, entries: &[Entry], statuses: &[String]) -> Result<(), Failure> {
    let printer = &mut context.printer;
    let all = entries.iter().enumerate().map(|(place, entry)| (entry, statuses.get(place)));
    match printer.format {
        Format::Json => {
            let backups: Vec<CheckedBackup> = all.map(description).collect();
            printer.line(&json!(backups).to_string())?;
        }
        Format::Table => {
            let titles = &TITLES[..TITLES.len() - usize::from(statuses.is_empty())];
            table(printer.out(), titles, &all.map(row).collect::<Vec<_>>())?;
        }
        _ => all.map(row).try_for_each(|row| printer.line(&row.join(", ")))?,
    }
    Ok(printer.flush()?)
}

fn description((entry, status): (&Entry, Option<&String>)) -> CheckedBackup {
    CheckedBackup { backup: entry.description(), status: status.cloned() }
}

fn row((entry, status): (&Entry, Option<&String>)) -> Vec<String> {
    let cells = [
        format!("{:016x}", entry.id),
        entry.kind().to_owned(),
        format!("{:x}", entry.line.cluster),
        entry.line.number.to_string(),
        entry.revision.to_string(),
        entry.time(),
        size(entry.bytes),
    ];
    cells.into_iter().chain(status.cloned()).collect()
}
