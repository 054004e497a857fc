//! Conditions that last until an operator acts. The agent shows them in every status and in a metric.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// Longer messages are cut: they may quote a peer, and they travel in status responses.
const MESSAGE_BYTES_MAX: usize = 600;

/// The remedy that a message gives, for programs that follow it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Advice {
    /// Start the other members, or check the network or the settings. Only the message has the details.
    Investigate,
    /// Run `quorate admin confirm-move` on this member, if its original no longer runs.
    ConfirmMove,
    /// Free disk space, or enlarge the disk.
    FreeDiskSpace,
    /// Give this member an empty data directory, so that it joins as a new member.
    ReplaceMember,
    /// Save this member's data, remove the member, and let it rejoin.
    RemoveMember,
    /// Choose the side of a forked history that continues.
    ResolveFork,
    /// Run `quorate admin choose` on a member of the newer of two clusters.
    ChooseCluster,
    /// Restart this member, if the other members are permanently lost.
    Restart,
    /// Recover from a survivor, if the other members are permanently lost.
    Recover,
    /// Restore a backup, if no member has the data.
    RestoreBackup,
}

/// One condition that needs an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperatorWait {
    /// A stable name in snake case, for tools.
    pub kind: &'static str,
    /// One line: the fact, the object and the remedy.
    pub message: String,
    /// The remedy in `message`.
    pub advice: Advice,
}

/// The conditions of one process, at most one of each kind. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct OperatorWaits(Arc<Mutex<BTreeMap<&'static str, OperatorWait>>>);

impl OperatorWaits {
    /// Shows `message` until [`Self::clear`]. May be called in every round of a loop: only a new message is
    /// logged, so a message must not contain a counter or an elapsed time.
    pub fn report(&self, kind: &'static str, message: impl Into<String>) {
        self.advise(kind, Advice::Investigate, message);
    }

    /// As [`Self::report`], for a message with a specific remedy.
    pub fn advise(&self, kind: &'static str, advice: Advice, message: impl Into<String>) {
        let mut message = message.into();
        message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
        let before =
            self.0.lock().insert(kind, OperatorWait { kind, message: message.clone(), advice });
        if before.is_none_or(|before| before.message != message) {
            tracing::warn!(kind, "operator needed: {message}");
        }
    }

    /// Ends the condition of this kind, if there is one.
    pub fn clear(&self, kind: &'static str) {
        if self.0.lock().remove(kind).is_some() {
            tracing::info!(kind, "operator no longer needed");
        }
    }

    /// Reports `message`, or clears the condition when there is none.
    pub fn set(&self, kind: &'static str, message: Option<String>) {
        self.set_advised(kind, Advice::Investigate, message);
    }

    /// As [`Self::set`], for a message with a specific remedy.
    pub fn set_advised(&self, kind: &'static str, advice: Advice, message: Option<String>) {
        match message {
            Some(message) => self.advise(kind, advice, message),
            None => self.clear(kind),
        }
    }

    /// The current conditions, ordered by kind.
    pub fn list(&self) -> Vec<OperatorWait> {
        self.0.lock().values().cloned().collect()
    }

    /// The messages of [`Self::list`].
    pub fn messages(&self) -> Vec<String> {
        self.0.lock().values().map(|wait| wait.message.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_has_one_bounded_message_until_it_is_cleared() {
        let waits = OperatorWaits::default();
        waits.clone().report("disk_space", "first");
        waits.advise("disk_space", Advice::FreeDiskSpace, "second");
        waits.report("join", "é".repeat(MESSAGE_BYTES_MAX));
        assert_eq!(waits.messages(), ["second".to_owned(), "é".repeat(MESSAGE_BYTES_MAX / 2)]);
        waits.set("join", None);
        let (kind, advice) = ("disk_space", Advice::FreeDiskSpace);
        assert_eq!(waits.list(), [OperatorWait { kind, message: "second".into(), advice }]);
    }
}
