//! One step of a random sequence, and how it is shown to a person.

use std::fmt;
use std::sync::LazyLock;

use quorate_tests::pb;
use regex::Regex;

/// An operation that is executed on both servers.
#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    Put(pb::PutRequest),
    Range(pb::RangeRequest),
    DeleteRange(pb::DeleteRangeRequest),
    Txn(pb::TxnRequest),
    Compact(pb::CompactionRequest),
    Grant(pb::LeaseGrantRequest),
    /// Grants a lease that would expire during the run, and revokes it at once.
    GrantAndRevoke(pb::LeaseGrantRequest),
    Revoke(i64),
    KeepAlive(i64),
    TimeToLive(pb::LeaseTimeToLiveRequest),
    Leases,
    /// A watcher on the numbered stream, which is opened when it is not open yet.
    Watch(usize, pb::WatchCreateRequest),
    CancelWatch(usize, i64),
    /// Waits until all watchers have caught up.
    Settle,
    /// Creates a revision in place of a step that shrinking removed.
    Mark,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&terse(&format!("{self:?}")))
    }
}

/// The `Debug` form of messages without fields that have default values.
pub fn terse(debug: &str) -> String {
    static DEFAULT_FIELDS: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"\b[a-z_]+: (?:0|false|b""|""|\[\]|None)(?:, | ?(\}))"#)
            .expect("a constant pattern")
    });
    let mut text = debug.to_owned();
    loop {
        let shorter = DEFAULT_FIELDS.replace_all(&text, "$1").into_owned();
        if shorter == text {
            return text.replace(", }", " }").replace("{ }", "{}");
        }
        text = shorter;
    }
}
