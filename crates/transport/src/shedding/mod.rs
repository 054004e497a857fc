//! How a sick server steers its clients to the other servers that they know, and still serves a client that knows none.
//!
//! etcd's Go client sends each call over the next connection that is ready, and repeats no write that got an error.
//! It counts a connection as ready from the server's SETTINGS frame until its GOAWAY, and it repeats a call once if
//! the server resets the stream with REFUSED_STREAM. A shedding server therefore sends GOAWAY, withholds its SETTINGS
//! on the next connection, and refuses the calls that still arrive. A refused call that comes back shows that its
//! client has no other server, and that client's connection is then left alone.
//!
//! [`Steering`] holds these rules for one connection. A client that does its own failover uses [`HAS_ALTERNATIVE`].

mod refusals;
mod steering;
#[cfg(test)]
mod tests;
mod turn;

use std::time::Duration;

use http::{HeaderMap, HeaderName, HeaderValue};
use tokio::sync::watch;

pub use self::refusals::CallSummary;
pub(crate) use self::refusals::Refusals;
pub use self::steering::Steering;
pub use self::turn::Turn;

/// The request header in which a client says whether it would send a refused request to another server. With `true`,
/// a shedding server refuses the request; with `false`, it never does.
pub const HAS_ALTERNATIVE: HeaderName = HeaderName::from_static("quorate-has-alternative");

/// Marks the HTTP response with which a server refuses a request that has [`HAS_ALTERNATIVE`]. The request had no effect.
pub const REFUSED: HeaderName = HeaderName::from_static("quorate-refused");

/// A longer message is not refused even with [`HAS_ALTERNATIVE`], so a proxy need not keep more for a repetition. Above
/// a member's default request limit.
pub const REFUSED_BYTES_MAX: usize = 2 << 20;

/// How long [`Shedding::AllCalls`] lasts before the open calls of an HTTP/2 connection end. A write through a
/// lagging server may still succeed, and streams should move soon.
pub(crate) const HTTP2_DRAIN_MAX: Duration = Duration::from_secs(5);

/// The same for a response over HTTP/1 that has begun, such as a watch.
pub(crate) const HTTP1_DRAIN_MAX: Duration = Duration::from_secs(10);

/// Which calls a server steers to the other servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Shedding {
    /// None.
    #[default]
    Off,
    /// New calls. The server may well still serve, so calls in progress continue.
    NewCalls,
    /// Also the calls in progress, such as watches. This server cannot keep up, and another is known to serve.
    AllCalls,
}

/// The state of a server that never sheds its clients.
pub fn never() -> watch::Receiver<Shedding> {
    watch::channel(Shedding::Off).1
}

/// Sets [`HAS_ALTERNATIVE`], replacing any earlier value.
pub fn declare_alternative(headers: &mut HeaderMap, has_alternative: bool) {
    let value = if has_alternative { "true" } else { "false" };
    headers.insert(HAS_ALTERNATIVE, HeaderValue::from_static(value));
}

/// The value of [`HAS_ALTERNATIVE`]; `None` without the header.
pub fn declared_alternative(headers: &HeaderMap) -> Option<bool> {
    headers.get(HAS_ALTERNATIVE).map(|value| value == "true")
}

/// Returns the next state after a change; never returns if the state can no longer change.
pub(crate) async fn next(shedding: &mut watch::Receiver<Shedding>) -> Shedding {
    if shedding.changed().await.is_err() {
        return std::future::pending().await;
    }
    *shedding.borrow_and_update()
}

/// Returns once `holds` is true of the state, which may be at once.
pub(crate) async fn until(
    shedding: &mut watch::Receiver<Shedding>,
    holds: impl Fn(Shedding) -> bool,
) {
    let mut state = *shedding.borrow_and_update();
    while !holds(state) {
        state = next(shedding).await;
    }
}

/// Waits for `limit`, or until the state is not [`Shedding::AllCalls`]. Returns whether that state has lasted.
pub(crate) async fn all_calls_lasts(
    shedding: &mut watch::Receiver<Shedding>,
    limit: Duration,
) -> bool {
    let ended = until(shedding, |state| state != Shedding::AllCalls);
    tokio::time::timeout(limit, ended).await.is_err()
}
