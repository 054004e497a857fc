//! Keeps the peer URLs of the other members on disk.

use std::sync::Arc;

use storage::Note;
use tokio::sync::Notify;

use crate::consensus::Shared;
use crate::peer::notes::{keep, read};

/// Saves the other members' peer URLs, so that this member can rejoin later without seeds.
pub(crate) async fn note_peers(shared: Arc<Shared>) {
    let (local, changed) = (&shared.local, Notify::new());
    let membership = || shared.role.borrow().membership_config.clone();
    let lines = || {
        let members = membership();
        let others = members.nodes().filter(|(id, _)| **id != local.member);
        others
            .flat_map(|(_, peer)| &peer.peer_urls)
            .map(|url| url.clone() + "\n")
            .collect::<String>()
    };
    let follow = async {
        let (mut metrics, mut noted) = (shared.role.clone(), read(local, Note::Peers));
        loop {
            let knows_members = membership().nodes().next().is_some();
            if knows_members && std::mem::replace(&mut noted, lines()) != noted {
                changed.notify_one();
            }
            if metrics.changed().await.is_err() {
                return;
            }
        }
    };
    tokio::join!(follow, keep(local, Note::Peers, &changed, &lines, shared.election_timeout));
}
