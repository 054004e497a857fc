//! Runs a scan of many keys in short steps, so that writes are not held up.

use std::time::Duration;

use api::Error;
use store::Store;
use tokio::sync::oneshot;

use super::tally::UsageTally;
use crate::member::Member;
use crate::member::model::caller::CallerId;

/// Rows read under one hold of the store's lock: some tens of microseconds.
pub(super) const ROWS_PER_STEP: usize = 1024;

/// The pause after a step during which keys were written. It leaves the lock and the core to the writes.
const PAUSE: Duration = Duration::from_micros(100);

/// Calls `step` under the store's lock until it returns false. The scan stops early if this future is dropped.
///
/// # Errors
/// `Stopped`.
pub(super) async fn run(
    member: &Member,
    caller: CallerId,
    mut tally: UsageTally,
    mut step: impl FnMut(&Store, &mut UsageTally) -> bool + Send + 'static,
) -> Result<UsageTally, Error> {
    let turn = member.fairness.usage_scan_turn(caller).await;
    let (store, (sender, finished)) = (member.store.clone(), oneshot::channel());
    host::task::spawn_blocking(move || {
        let _turn = turn;
        let mut position = None;
        while !sender.is_closed() {
            let (has_more, now) = store.read(|store| {
                (step(store, &mut tally), (store.current_revision(), store.v2().index()))
            });
            if !has_more {
                // The client may have given up meanwhile.
                let _ = sender.send(tally);
                return;
            }
            if position.replace(now) != Some(now) {
                host::thread::sleep(PAUSE);
            }
        }
    });
    finished.await.map_err(|_| Error::Stopped)
}
