//! Conditions that last until an operator acts. The agent shows them in every status and in a metric.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// Longer messages are cut: they may quote a peer, and they travel in status responses.
const MESSAGE_BYTES_MAX: usize = 600;

/// One condition that needs an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperatorWait {
    /// A stable name in snake case, for tools.
    pub kind: &'static str,
    /// One line: the fact, the object and the remedy.
    pub message: String,
}

/// The conditions of one process, at most one of each kind. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct OperatorWaits(Arc<Mutex<BTreeMap<&'static str, String>>>);

impl OperatorWaits {
    /// Shows `message` until [`Self::clear`]. May be called in every round of a loop: only a new message is
    /// logged, so a message must not contain a counter or an elapsed time.
    pub fn report(&self, kind: &'static str, message: impl Into<String>) {
        let mut message = message.into();
        let end = (0..=MESSAGE_BYTES_MAX).rfind(|at| message.is_char_boundary(*at));
        message.truncate(end.unwrap_or_default());
        let before = self.0.lock().insert(kind, message.clone());
        if before.as_ref() != Some(&message) {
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
        match message {
            Some(message) => self.report(kind, message),
            None => self.clear(kind),
        }
    }

    /// The current conditions, ordered by kind.
    pub fn list(&self) -> Vec<OperatorWait> {
        let all = self.0.lock();
        all.iter().map(|(kind, message)| OperatorWait { kind, message: message.clone() }).collect()
    }

    /// The messages of [`Self::list`].
    pub fn messages(&self) -> Vec<String> {
        self.0.lock().values().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_has_one_bounded_message_until_it_is_cleared() {
        let waits = OperatorWaits::default();
        waits.clone().report("disk_space", "first");
        waits.report("disk_space", "second");
        waits.report("join", "é".repeat(MESSAGE_BYTES_MAX));
        assert_eq!(waits.messages(), ["second".to_owned(), "é".repeat(MESSAGE_BYTES_MAX / 2)]);
        waits.set("join", None);
        assert_eq!(waits.list(), [OperatorWait { kind: "disk_space", message: "second".into() }]);
    }
}
