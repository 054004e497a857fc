//! How much of the log each member has acknowledged, so that a disk that was rolled back never votes.
//!
//! An older copy of a data directory has the right incarnation but has lost entries that it acknowledged. The
//! leader records how much of the committed log each member has, which a log never loses, and all members exchange
//! these high-water marks in every handshake and echo. Each member checks its own log after it receives its mark,
//! because a log position that it sent to a peer earlier could be older than that peer's mark.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use host::task::blocking;
use parking_lot::Mutex;
use storage::{BootRecord, Incarnation, LogPosition, MembershipStatus};
use tokio::sync::Notify;

use super::forks::HistoryReport;
use super::message::HandshakeRejection;
use super::pool::LocalMember;
use crate::log::to_position;
use crate::model::codec::wire_struct;
use crate::model::participation::{Action, Restriction};

/// Marks kept: far more than a cluster has members.
const MARKS_MAX: usize = 64;

/// A data directory had the committed log up to `index`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct HighWaterMark {
    pub(crate) member: u64,
    pub(crate) incarnation: Incarnation,
    pub(crate) index: u64,
}

wire_struct!(HighWaterMark { member, incarnation, index });

impl HighWaterMark {
    /// Whether a log that ends at `last` lacks the marked entry. `term` is that entry's term, if the peer knows
    /// it: an old copy may be long enough only because of uncommitted entries of an earlier term.
    fn is_beyond(&self, last: LogPosition, term: Option<u64>) -> bool {
        last.index < self.index || Some(last.term) < term
    }

    fn of_line(line: &str) -> Option<Self> {
        let mut words = line.split(' ');
        let member = u64::from_str_radix(words.next()?, 16).ok()?;
        let incarnation = words.next()?.parse().ok()?;
        Some(Self { member, incarnation, index: words.next()?.parse().ok()? })
    }
}

/// What a member tells a peer about the log, in a handshake and in an echo.
pub(crate) struct LogSummary {
    marks: Vec<HighWaterMark>,
    report: HistoryReport,
}

wire_struct!(LogSummary { marks, report });

impl LogSummary {
    /// Whether a mark names this data directory.
    pub(super) fn names(&self, incarnation: Incarnation) -> bool {
        self.marks.iter().any(|mark| mark.incarnation == incarnation)
    }
}

/// The highest marks that this member has heard of.
#[derive(Default)]
pub(crate) struct HighWaterMarks {
    indexes: Mutex<BTreeMap<(u64, [u8; 16]), u64>>,
    pub(crate) changed: Notify,
    /// Set in a self-healing member, which rejoins after a rollback. Any other member catches up in place.
    is_enforced: AtomicBool,
    /// A rollback that is not enforced has been logged.
    is_loss_logged: AtomicBool,
}

impl HighWaterMarks {
    /// Restores the marks that [`Self::lines`] saved. From now on a rollback stops this member.
    pub(crate) fn enforce(&self, lines: &str) {
        self.raise(lines.lines().filter_map(HighWaterMark::of_line));
        self.is_enforced.store(true, Ordering::Release);
    }

    pub(crate) fn lines(&self) -> String {
        let line = |mark: &HighWaterMark| {
            format!("{:016x} {} {}\n", mark.member, mark.incarnation, mark.index)
        };
        self.marks().iter().map(line).collect()
    }

    pub(crate) fn retain(&self, keep: impl Fn(u64) -> bool) {
        self.indexes.lock().retain(|(member, _), _| keep(*member));
    }

    fn marks(&self) -> Vec<HighWaterMark> {
        let mark = |(&(member, disk), &index)| HighWaterMark {
            member,
            incarnation: Incarnation(disk),
            index,
        };
        self.indexes.lock().iter().map(mark).collect()
    }

    pub(crate) fn raise(&self, marks: impl IntoIterator<Item = HighWaterMark>) {
        let mut indexes = self.indexes.lock();
        for mark in marks {
            let key = (mark.member, mark.incarnation.0);
            if indexes.get(&key).map_or(indexes.len() < MARKS_MAX, |known| *known < mark.index) {
                indexes.insert(key, mark.index);
                self.changed.notify_one();
            }
        }
    }
}

impl LocalMember {
    /// The high-water marks and the log history, as every handshake carries them.
    pub(crate) fn log_summary(&self) -> LogSummary {
        LogSummary { marks: self.high_water.marks(), report: self.forks.report() }
    }

    /// As [`Self::log_summary`], with only the newest terms, as every echo carries them.
    pub(crate) fn recent_log_summary(&self) -> LogSummary {
        LogSummary { marks: self.high_water.marks(), report: self.forks.recent_report() }
    }

    /// Processes a peer's [`Self::log_summary`].
    ///
    /// # Errors
    /// When the histories have forked, or this member's disk was rolled back. In the second case the member is
    /// about to stop, and refuses every peer until then.
    pub(crate) fn hear_log_summary(
        &self,
        peer: u64,
        summary: LogSummary,
    ) -> Result<(), HandshakeRejection> {
        let LogSummary { mut marks, report } = summary;
        // First, because the marks of another history say nothing about this one.
        self.check_history(peer, &report)?;
        // A member does not store its own mark: no peer needs to receive it from this member.
        for own in marks.extract_if(.., |mark| mark.member == self.member) {
            let term = report.history.committed_term_at(own.index);
            self.compare_log_with(own, term);
        }
        marks.retain(|mark| !self.machine.is_removed(mark.member));
        self.high_water.raise(marks);
        let rejection = |error: std::io::Error| {
            HandshakeRejection::new(format!("member {:x}: {error}", self.member))
        };
        self.check(Action::Connect).map_err(rejection)
    }

    fn compare_log_with(&self, mark: HighWaterMark, term: Option<u64>) {
        let logged = self.forks.history.lock().last();
        // A snapshot is acknowledged before the log is purged up to it.
        let last = logged.max(self.machine.applied().map(to_position)).unwrap_or_default();
        if mark.incarnation != self.incarnation || !mark.is_beyond(last, term) {
            return;
        }
        let (marks, held, acknowledged) = (&self.high_water, last.index, mark.index);
        if !marks.is_enforced.load(Ordering::Acquire) {
            if !marks.is_loss_logged.swap(true, Ordering::AcqRel) {
                tracing::error!(
                    held,
                    acknowledged,
                    "this member has lost log entries that it had acknowledged, and fetches them again; \
                     check that its disk honours fsync and was not rolled back"
                );
            }
            return;
        }
        if !self.restrict(Restriction::RolledBack, true) {
            return;
        }
        tracing::error!(held, acknowledged, "this member's disk was rolled back");
        let last = format!("{} {held}", last.term);
        let noted = blocking(|| {
            self.data_dir.set_boot_record(BootRecord::RolledBack, Some(&last))?;
            // For a start without self-healing, which does not read the record.
            self.data_dir.retire(MembershipStatus::Removed)
        });
        if let Err(error) = noted {
            tracing::warn!(%error, "cannot record the disk rollback; the peers will report it again");
        }
        self.machine.waiters.give_up();
        self.hooks.fatal(crate::model::stop_reason::StopReason::RolledBack);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::codec::Wire;

    fn mark(member: u64, disk: u8, index: u64) -> HighWaterMark {
        HighWaterMark { member, incarnation: Incarnation([disk; 16]), index }
    }

    #[test]
    fn a_mark_only_rises_and_belongs_to_one_disk() {
        let water = HighWaterMarks::default();
        water.raise([mark(1, 1, 5), mark(1, 1, 9), mark(1, 1, 7), mark(1, 2, 3)]);
        assert_eq!(water.marks(), [mark(1, 1, 9), mark(1, 2, 3)]);
    }

    #[test]
    fn a_long_log_of_an_older_term_does_not_reach_a_mark() {
        let is_beyond = |term, index| mark(1, 1, 9).is_beyond(LogPosition { term, index }, Some(3));
        assert!(is_beyond(3, 8) && is_beyond(2, 20));
        assert!(!is_beyond(3, 9) && !is_beyond(4, 20));
    }

    #[test]
    fn marks_are_bounded_and_round_trip_on_wire_and_disk() {
        let water = HighWaterMarks::default();
        water.raise((0..1000).map(|member| mark(member, 7, member)));
        assert_eq!(water.marks().len(), MARKS_MAX);
        assert_eq!(Vec::parse(&mut water.marks().to_bytes()), Ok(water.marks()));
        assert!(water.lines().lines().filter_map(HighWaterMark::of_line).eq(water.marks()));
    }
}
