//! Adds replicas, and changes roles. None of this is a recorded operation: an open one would make every other change wait
//! for a replica that is slow or absent, and each step here leaves a membership from which the next follows.

use api::Error;

use super::Controller;
use super::roles::{self, RoleChange};
use crate::model::join_request::JoinRequest;
use crate::model::types::Peer;

impl Controller {
    /// Adds the requester as a replica, and returns its ID. The caller holds `changing`.
    pub(super) async fn admit_replica(
        &self,
        replaces: Option<u64>,
        join_request: &JoinRequest,
    ) -> Result<u64, Error> {
        if let Some(old) = replaces {
            self.remove_if_safe(old).await?;
        }
        let member = self.unused_id(&join_request.peer_urls);
        let peer = Peer {
            peer_urls: join_request.peer_urls.clone(),
            becomes_voter: false,
            incarnation: Some(join_request.incarnation.0),
        };
        self.add_to_membership(member, peer).await?;
        tracing::info!(member = format!("{member:x}"), name = join_request.name, "added a replica");
        self.admitted(member)
    }

    /// Makes the change of a role that is due, if any.
    pub(super) async fn change_a_role(&self, is_steady: bool) {
        let _one_at_a_time = self.changing.lock().await;
        let Some(change) = roles::due(&self.cluster_view(), is_steady) else { return };
        let changing = tokio::time::timeout(self.shared.request_timeout, self.change_role(change));
        if let Ok(Err(error)) = changing.await {
            tracing::info!(%error, ?change, "cannot change the member's role yet");
        }
    }

    /// The caller holds `changing`.
    pub(super) async fn change_role(&self, change: RoleChange) -> Result<(), Error> {
        match change {
            RoleChange::Promote(member) => {
                self.give_vote(member).await?;
                tracing::info!(name = self.name_of(member), "a replica has become a voter");
            }
            RoleChange::Demote(member) => {
                self.check_majority_without(member).await?;
                self.withdraw_vote(member).await?;
                tracing::info!(name = self.name_of(member), "a voter has become a replica");
            }
        }
        Ok(())
    }
}
