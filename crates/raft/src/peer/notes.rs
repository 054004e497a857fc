//! Keeps high-water marks and resolved names on disk, off the path of any request.

use std::sync::Arc;
use std::time::Duration;

use storage::{Log, Note};
use tokio::sync::Notify;

use super::pool::Local;
use super::resolver::Resolver;
use crate::machine::blocking;

/// Has a member go on from its notes, at once. What is returned writes each when it has changed, `pause`
/// apart, until it is dropped.
pub(crate) fn keep_notes(
    local: Arc<Local>,
    log: &Log,
    pause: Duration,
) -> impl Future<Output = ()> + use<> {
    local.high_water.enforce(&read(&local, Note::Acknowledged), log);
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

fn read(local: &Local, note: Note) -> String {
    blocking(|| local.data_dir.note(note)).unwrap_or_else(|error| {
        tracing::warn!(?note, %error, "a note on the peers is unreadable; it is learnt again");
        String::new()
    })
}

async fn keep(
    local: &Local,
    note: Note,
    changed: &Notify,
    lines: impl Fn() -> String,
    pause: Duration,
) {
    loop {
        changed.notified().await;
        if let Err(error) = blocking(|| local.data_dir.write_note(note, &lines())) {
            // A disk that is full or fails is reported by the log and the database.
            tracing::debug!(%error, "a note on the peers is written later");
            changed.notify_one();
        }
        tokio::time::sleep(pause).await;
    }
}
