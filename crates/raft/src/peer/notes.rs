//! Keeps high-water marks, resolved names and peer URLs on disk, off the path of any request.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use storage::Note;
use tokio::sync::Notify;

use super::pool::LocalMember;
use super::resolver::Resolver;
use crate::machine::blocking;
use crate::node::Shared;

/// Loads the saved high-water marks and addresses immediately. The returned future saves each when it changes, at
/// most once per `pause`, until it is dropped.
pub(crate) fn keep_notes(
    local: Arc<LocalMember>,
    pause: Duration,
) -> impl Future<Output = ()> + use<> {
    local.high_water.enforce(&read(&local, Note::Acknowledged));
    let resolver = Arc::new(Resolver::new(&read(&local, Note::Addresses)));
    local.dialer.resolve_with(resolver.clone());
    async move {
        let marks = &local.high_water;
        tokio::join!(
            keep(&local, Note::Acknowledged, &marks.changed, || marks.lines(), pause),
            keep(&local, Note::Addresses, &resolver.changed, || resolver.lines(), pause),
        );
    }
}

/// Saves the other members' peer URLs, so that this member can rejoin later without seeds.
pub(crate) async fn note_peers(shared: Arc<Shared>) {
    let (local, changed) = (&shared.local, Notify::new());
    let membership = || shared.raft.server_metrics().borrow_watched().membership_config.clone();
    let lines = || {
        let members = membership();
        let others = members.nodes().filter(|(id, _)| **id != local.member);
        others
            .flat_map(|(_, peer)| &peer.peer_urls)
            .map(|url| url.clone() + "\n")
            .collect::<String>()
    };
    let follow = async {
        let (mut metrics, mut noted) = (shared.raft.server_metrics(), read(local, Note::Peers));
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

pub(super) fn read(local: &LocalMember, note: Note) -> String {
    blocking(|| local.data_dir.note(note)).unwrap_or_else(|error| {
        tracing::warn!(?note, %error, "cannot read cached peer state; it will be learned again from the peers");
        String::new()
    })
}

async fn keep(
    local: &LocalMember,
    note: Note,
    changed: &Notify,
    lines: impl Fn() -> String,
    pause: Duration,
) {
    loop {
        changed.notified().await;
        if let Err(error) = blocking(|| local.data_dir.write_note(note, &lines())) {
            // A disk that is full or fails is reported by the log and the database.
            tracing::debug!(%error, "cannot save cached peer state; will retry");
            changed.notify_one();
        }
        tokio::time::sleep(pause).await;
    }
}
