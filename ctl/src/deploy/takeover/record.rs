//! The progress of a takeover, kept in an annotation of the StatefulSet. The chart reads `step` too.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::objects::stateful_set::StatefulSet;
use super::template::Image;
use crate::model::failure::Failure;

const ANNOTATION: &str = "quorate/takeover";

/// The program that a pod runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Server {
    Etcd,
    Quorate,
}

/// The steps of both directions, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Step {
    Snapshot,
    Hold,
    Apply,
    Shrink,
    Archive,
    Switch,
    Grow,
    Release,
    /// Replaces all other steps when a takeover turns back before `Shrink`.
    Cancel,
}

/// A takeover that has not finished.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Record {
    pub target: Server,
    /// The step that may have begun. All earlier ones are complete.
    pub step: Step,
    /// `Shrink` has never begun, so applying the former chart is enough to turn back.
    can_cancel: bool,
    /// `Hold` has never begun. False in a record that lacks the field.
    #[serde(default)]
    is_untouched: bool,
    /// Pod 0 is the only member. It may be unable to start, so no step before `Switch` needs its response.
    pub is_alone: bool,
    /// Quorate's image, which exports the data after etcd's chart has replaced the template.
    pub image: Image,
    /// The size before the takeover, which `Cancel` restores.
    pub replicas: u64,
    /// Random for each run of the command, so that an earlier run sees that it was replaced.
    run: u32,
}

impl Record {
    pub fn new(target: Server, replicas: u64) -> Self {
        let (step, image, run) = (Step::Snapshot, Image::default(), rand::random());
        Self {
            target,
            step,
            can_cancel: true,
            is_untouched: true,
            is_alone: false,
            image,
            replicas,
            run,
        }
    }

    /// The text of the annotation.
    pub fn stored(set: &StatefulSet) -> Option<&str> {
        set.metadata.annotations.get(ANNOTATION).map(String::as_str)
    }

    pub fn read(set: &StatefulSet) -> Result<Option<Self>, Failure> {
        let text = Self::stored(set);
        text.map(serde_json::from_str).transpose().map_err(|error| {
            Failure::Other(format!(
                "cannot read the annotation {ANNOTATION}: {error}; use the quoratectl that began the takeover"
            ))
        })
    }

    pub fn write(&self, set: &mut StatefulSet) {
        set.metadata.annotations.insert(ANNOTATION.to_owned(), json!(self).to_string());
    }

    pub fn erase(set: &mut StatefulSet) {
        set.metadata.annotations.remove(ANNOTATION);
    }

    /// Where to continue, or to turn back if `target` is the other server.
    pub fn towards(self, target: Server) -> Self {
        let step = match self.step {
            step if target == self.target => step,
            Step::Cancel => Step::Snapshot,
            _ if self.can_cancel => Step::Cancel,
            _ if self.is_alone => Step::Hold,
            _ => Step::Snapshot,
        };
        Self { target, step, run: rand::random(), ..self }
    }

    /// The record once the current step is complete; `None` after the last.
    pub fn advanced(self) -> Option<Self> {
        Some(match self.step {
            Step::Snapshot => Self { step: Step::Hold, is_untouched: false, ..self },
            Step::Hold => Self { step: Step::Apply, ..self },
            Step::Apply => Self { step: Step::Shrink, can_cancel: false, ..self },
            Step::Shrink => Self { step: Step::Archive, is_alone: true, ..self },
            Step::Archive => Self { step: Step::Switch, ..self },
            Step::Switch => Self { step: Step::Grow, is_alone: false, ..self },
            Step::Grow => Self { step: Step::Release, ..self },
            Step::Release | Step::Cancel => return None,
        })
    }

    /// Whether erasing the record is enough to abandon the takeover.
    pub fn has_changed_nothing(&self) -> bool {
        self.is_untouched && self.step == Step::Snapshot
    }

    /// The progress line of the current step.
    pub fn title(&self) -> String {
        let text = match self.step {
            Step::Snapshot => "saving a snapshot",
            Step::Hold => "holding the rollout",
            Step::Apply => "applying and testing the chart",
            Step::Shrink => "shrinking the cluster to one member",
            Step::Archive => "archiving the other members' data on their claims",
            Step::Switch => "converting the remaining member",
            Step::Grow => "adding the other members",
            Step::Release => "releasing the rollout",
            Step::Cancel => return format!("cancelling; the members still run {}", self.target),
        };
        format!("[{}/{}] {text}", self.step as u8 + 1, Step::Release as u8 + 1)
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Etcd { "etcd" } else { "Quorate" })
    }
}

#[cfg(test)]
mod tests {
    use super::Step::*;
    use super::*;

    fn from(record: Record) -> impl Iterator<Item = Record> {
        std::iter::successors(Some(record), |record| record.clone().advanced())
    }

    #[test]
    fn stored_record_resumes_at_its_step() {
        for record in from(Record::new(Server::Quorate, 3)) {
            let mut set = StatefulSet::default();
            record.write(&mut set);
            let read = Record::read(&set).unwrap().unwrap();
            assert_eq!(read.towards(Server::Quorate).step, record.step);
            Record::erase(&mut set);
            assert!(Record::read(&set).unwrap().is_none());
        }
    }

    #[test]
    fn turning_back_takes_no_snapshot_of_a_member_that_may_be_down() {
        let steps = from(Record::new(Server::Quorate, 3)).map(|it| it.towards(Server::Etcd).step);
        let expected = [Cancel, Cancel, Cancel, Snapshot, Hold, Hold, Snapshot, Snapshot];
        assert_eq!(Vec::from_iter(steps), expected);
    }

    #[test]
    fn only_a_takeover_that_never_held_the_rollout_has_changed_nothing() {
        assert!(Record::new(Server::Quorate, 3).has_changed_nothing());
        for record in from(Record::new(Server::Quorate, 3)).skip(1) {
            assert!(!record.towards(Server::Etcd).towards(Server::Quorate).has_changed_nothing());
        }
    }

    #[test]
    fn turning_back_twice_never_skips_the_conversion() {
        for first in from(Record::new(Server::Quorate, 3)) {
            for second in from(first.towards(Server::Etcd)) {
                assert!(from(second.towards(Server::Quorate)).any(|it| it.step == Switch));
            }
        }
    }
}
