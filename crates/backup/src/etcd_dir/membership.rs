//! etcd's membership at the end of its WAL. etcd validates a change only when it applies the entry, so the WAL also
//! holds rejected changes. This module repeats that validation.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use super::messages::{ConfChange, REMOVE, UPDATE};
use crate::format::records::StoredMember;

/// The members of an etcd cluster, and the IDs that it will not accept again.
#[derive(Debug, Default)]
pub(super) struct Membership {
    pub members: BTreeMap<u64, StoredMember>,
    pub removed: BTreeSet<u64>,
}

/// The JSON in a [`ConfChange`].
#[derive(Default, Deserialize)]
struct Context {
    #[serde(flatten)]
    member: StoredMember,
    #[serde(default, rename = "isPromote")]
    is_promotion: bool,
}

impl Membership {
    /// Applies a change and returns whether etcd accepts it. `was_member` says that etcd's database knows the ID, which
    /// shows that a second learner was within the limit: since etcd 3.6 a flag sets that limit.
    pub fn apply(&mut self, change: &ConfChange, was_member: bool) -> bool {
        let id = change.member;
        let Context { member, is_promotion } =
            serde_json::from_slice(&change.context).unwrap_or_default();
        let mut others = self.members.iter().filter(|(other, _)| **other != id);
        let has_taken_url = others
            .any(|(_, other)| other.peer_urls.iter().any(|url| member.peer_urls.contains(url)));
        let is_extra_learner =
            member.is_learner && !was_member && self.members.values().any(|it| it.is_learner);
        match (change.kind, self.members.get_mut(&id)) {
            _ if self.removed.contains(&id) => return false,
            (REMOVE, Some(_)) => {
                self.members.remove(&id);
                self.removed.insert(id);
            }
            (UPDATE, Some(known)) if !has_taken_url => known.peer_urls = member.peer_urls,
            (REMOVE | UPDATE, _) => return false,
            (_, Some(known)) if is_promotion && known.is_learner => known.is_learner = false,
            (_, None) if !(is_promotion || has_taken_url || is_extra_learner) => {
                self.members.insert(id, member);
            }
            _ => return false,
        }
        true
    }
}
