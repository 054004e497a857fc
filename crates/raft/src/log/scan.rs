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
    while let Some(end) = next
        && terms.len() < TERMS_MAX
    {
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

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use storage::{LogOptions, LogRecord};
    use store::{CommandId, MemberId, Op};

    use super::*;
    use crate::model::codec::ENTRY_BLANK;

    /// The history of a committed log of one term: a blank entry, then this entry.
    fn scanned(kind: u8, payload: Bytes) -> LogHistory {
        let directory = tempfile::tempdir().unwrap();
        let (log, _) = Log::open(LogOptions::new(directory.path())).unwrap();
        let [first, last] = [0, 1].map(|index| LogPosition { term: 1, index });
        let records = vec![
            LogRecord { position: first, kind: ENTRY_BLANK, payload: Bytes::new() },
            LogRecord { position: last, kind, payload },
        ];
        let (done, written) = std::sync::mpsc::channel();
        log.append(records, Box::new(move |result| done.send(result).unwrap()));
        written.recv().unwrap().unwrap();
        let mut history = scan_history(&log, LogHistory::default()).unwrap();
        history.commit(last);
        history
    }

    fn with_command(sequence: u64) -> LogHistory {
        let id = CommandId { member: MemberId(1), sequence };
        scanned(ENTRY_COMMAND, Command::new(id, Op::LeaseRevoke(Vec::new())).encoded().clone())
    }

    /// A member cannot decode a command that a later release has added.
    #[test]
    fn first_command_that_cannot_be_decoded_is_no_evidence_of_a_fork() {
        let peer = with_command(1);
        assert_eq!(with_command(1).fork_index(&peer), None);
        assert_eq!(with_command(2).fork_index(&peer), Some(1));
        assert_eq!(scanned(ENTRY_BLANK, Bytes::new()).fork_index(&peer), Some(1));
        assert_eq!(scanned(ENTRY_COMMAND, Bytes::from_static(b"\xff")).fork_index(&peer), None);
    }
}
