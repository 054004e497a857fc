//! Rebuilds the [`LogHistory`] from the log at startup, without reading every entry.

use storage::{Log, LogError, LogPosition};
use store::Command;

use super::history::{LogHistory, TERMS_MAX};
use crate::model::codec::ENTRY_COMMAND;

/// Entries at the start of a term that are searched for its first command. Only the leader's blank entry and
/// membership changes can precede that command.
const FIRST_COMMAND_ENTRIES_MAX: u64 = 64;

/// Returns the history of `log`, which nobody may write meanwhile. `checkpoint` supplies the purged terms.
///
/// # Errors
/// When the log cannot be read.
pub(crate) fn scan_history(log: &Log, checkpoint: LogHistory) -> Result<LogHistory, LogError> {
    let (purged, last) = log.state();
    let mut history = checkpoint;
    history.truncate_after(purged.map(|purged| purged.index));
    if let Some(purged) = purged {
        history.purge(purged);
    }
    let first = log.read(0, u64::MAX, 0)?.first().map(|record| record.position.index);
    let Some((first, last)) = first.zip(last) else { return Ok(history) };
    for (first, last) in terms(log, first, last)?.into_iter().rev() {
        for index in (first..=last).take(FIRST_COMMAND_ENTRIES_MAX as usize) {
            let Some(record) = log.read(index, index + 1, 0)?.pop() else { break };
            if record.kind != ENTRY_COMMAND {
                history.append(record.position, None);
                continue;
            }
            // A command that cannot be decoded is reported when it is applied.
            let command = Command::decode(record.payload).ok().map(|command| command.id());
            history.append(record.position, command);
            if command.is_none() {
                history.forget_term_start();
            }
            break;
        }
        history.extend_to(last);
    }
    Ok(history)
}

/// First and last index of each term between `first` and `last`, newest first; found by binary search.
fn terms(log: &Log, first: u64, last: LogPosition) -> Result<Vec<(u64, u64)>, LogError> {
    let (mut terms, mut next) = (Vec::new(), Some(last));
    while let Some(end) = next.filter(|_| terms.len() < TERMS_MAX) {
        let (mut low, mut high) = (first, end.index);
        while low < high {
            let middle = low + (high - low) / 2;
            match log.position_of(middle)? {
                Some(found) if found.term == end.term => high = middle,
                _ => low = middle + 1,
            }
        }
        terms.push((high, end.index));
        next = if high > first { log.position_of(high - 1)? } else { None };
    }
    Ok(terms)
}
