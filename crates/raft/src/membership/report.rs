//! The state that the leader collects from each voter before it takes an automatic action.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures::future::join_all;

use super::Controller;
use crate::model::codec::wire_struct;
use crate::peer::REPORT;

/// A member's own settings and state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct VoterReport {
    /// After a removal, the member rejoins automatically.
    pub(super) rejoins: bool,
    pub(super) is_paused: bool,
    /// Always false. The byte holds its place in the message.
    pub(super) reserved: bool,
    pub(super) desired_size: Option<u64>,
}

wire_struct!(VoterReport { rejoins, is_paused, reserved, desired_size });

impl Controller {
    pub(crate) fn report(&self) -> VoterReport {
        VoterReport {
            rejoins: self.is_self_healing,
            is_paused: self.config.is_paused,
            reserved: false,
            desired_size: self.config.platform.borrow().desired_size.map(|size| size as u64),
        }
    }

    /// Collects the reports of the voters and of `subject`, as far as they respond, by member ID.
    pub(super) async fn reports(&self, subject: u64) -> BTreeMap<u64, VoterReport> {
        let own = self.shared.local.member;
        let membership = self.shared.membership();
        let others: BTreeSet<u64> =
            membership.voter_ids().chain([subject]).filter(|id| *id != own).collect();
        let ask = |id| async move { Some((id, self.ask(id, REPORT, Bytes::new()).await?)) };
        let given = join_all(others.into_iter().map(ask)).await;
        given.into_iter().flatten().chain([(own, self.report())]).collect()
    }
}
