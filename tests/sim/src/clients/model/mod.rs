//! Clients that use the whole key-value and watch APIs on the keys under [`PREFIX`], and a model that checks their responses.
//!
//! The clients only write a [`Journal`]. At the end of a run, the events that watchers have seen give the state of the keys
//! at each revision of each cluster ID, and every response must match the state at its revision. Where no watcher saw a
//! revision before its compaction, the state is unknown until the next read of all keys, and nothing is checked against it.

mod causes;
mod fragments;
mod history;
mod journal;
pub mod kv_client;
mod requests;
mod responses;
pub mod resuming_watch_client;
mod state;
mod stream_order;
pub mod watch_client;
mod watches;

use self::history::History;
pub use self::journal::Journal;

/// No other client may write a key with this prefix.
const PREFIX: &str = "model/";

/// The first key after those with [`PREFIX`].
const PREFIX_END: &str = "model0";

/// Checks the journal. Each cluster ID must have had a single history.
pub fn check(journal: &Journal) -> Result<(), String> {
    journal.clusters.iter().try_for_each(|(cluster, facts)| {
        check_cluster(journal, &History::new(journal, *cluster, facts)).map_err(|cause| {
            // Leaves out the filler of values.
            let cause = cause.split_whitespace().collect::<Vec<_>>().join(" ");
            format!("cluster {cluster:x} differs from the model: {cause}")
        })
    })
}

fn check_cluster(journal: &Journal, history: &History<'_>) -> Result<(), String> {
    history.facts.conflicts.values().next().cloned().map_or(Ok(()), Err)?;
    causes::check(journal, history)?;
    watches::check(journal, history)?;
    responses::check(journal, history)
}
