//! Keeps high-water marks, resolved names and peer URLs on disk, off the path of any request.

use std::sync::Arc;
use std::time::Duration;

use host::task::blocking;
use storage::Note;
use tokio::sync::Notify;

use super::pool::LocalMember;
use super::resolver::Resolver;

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

pub(crate) fn read(local: &LocalMember, note: Note) -> String {
    blocking(|| local.data_dir.note(note)).unwrap_or_else(|error| {
        tracing::warn!(?note, %error, "cannot read cached peer state; it will be learned again from the peers");
        String::new()
    })
}

pub(crate) async fn keep(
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
