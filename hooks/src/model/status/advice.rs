//! Withholds the remedy for a fault that normal operations also cause, until that fault has lasted.
//!
//! A member that restarts or joins looks like one that is lost. The texts of such faults introduce their remedy with
//! [`CONDITION`].

use serde::{Deserialize, Serialize};

/// Introduces a remedy that applies only to a lasting fault. That remedy ends at the next `; `.
const CONDITION: &str = "if this lasts, ";

/// How long a fault must last before the operator is told to act. A restart or a join takes less, also with slow hooks.
const LASTING_S: u64 = 120;

/// The fault in the unit's status whose remedy depends on how long it lasts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedFault {
    /// The status message up to that remedy.
    cause: String,
    /// The Unix time of the first of the consecutive hooks that have shown `cause`.
    since_s: u64,
}

impl ObservedFault {
    /// The fault in `message`, if any. `previous` is that of the unit's previous status.
    pub(crate) fn find(message: &str, previous: Option<&Self>, now_s: u64) -> Option<Self> {
        let (cause, _) = message.split_once(CONDITION)?;
        match previous {
            Some(previous) if previous.cause == cause => Some(previous.clone()),
            _ => Some(Self { cause: cause.to_owned(), since_s: now_s }),
        }
    }

    /// The Unix time from which the status has the remedy; `None` once it has.
    pub(crate) fn advice_due_s(&self, now_s: u64) -> Option<u64> {
        let due_s = self.since_s.saturating_add(LASTING_S);
        (due_s > now_s).then_some(due_s)
    }

    /// `message` as the unit shows it at `now_s`.
    pub(crate) fn shown(&self, message: &str, now_s: u64) -> String {
        match self.advice_due_s(now_s) {
            Some(_) => without_advice(message),
            None => with_advice(message),
        }
    }
}

/// `message` for a fault that has lasted.
pub(crate) fn with_advice(message: &str) -> String {
    message.replace(CONDITION, "")
}

fn without_advice(message: &str) -> String {
    let mut clauses = Vec::new();
    for clause in message.split("; ") {
        let cause = clause.split_once(CONDITION).map_or(clause, |(cause, _)| cause);
        if !cause.is_empty() {
            clauses.push(cause.trim_end_matches(": "));
        }
    }
    clauses.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remedy_appears_once_the_same_fault_has_lasted() {
        let message = "b is down: if this lasts, start it; slow; if this lasts, look; note: act";
        let fault = ObservedFault::find(message, None, 1000).unwrap();
        assert_eq!(fault.shown(message, 1119), "b is down; slow; note: act");
        let fault = ObservedFault::find(message, Some(&fault), 1120).unwrap();
        assert_eq!(fault.shown(message, 1120), "b is down: start it; slow; look; note: act");
        assert_eq!(fault.advice_due_s(1120), None);

        let other = ObservedFault::find("c is down: if this lasts, start it", Some(&fault), 1130);
        assert_eq!(other.unwrap().advice_due_s(1130), Some(1250));
        assert_eq!(ObservedFault::find("Healthy", Some(&fault), 1130), None);
    }
}
