//! How a server that cannot serve makes its clients use the other servers that they know.
//!
//! etcd's Go client sends each call over the next connection that is ready, and repeats no write that got an error.
//! It counts a connection as ready from the server's SETTINGS frame until its GOAWAY, and it repeats a call once if
//! the server resets the stream with REFUSED_STREAM. A shedding server therefore withholds its SETTINGS for
//! [`SETTINGS_DELAY`], and sends GOAWAY before it refuses a call, so that the repetition goes elsewhere.
//!
//! The server still accepts connections, so a client that asks this very server for its status gets a response.

#[cfg(test)]
mod tests;

use std::time::Duration;

use tokio::sync::watch;

/// How long a new HTTP/2 connection waits for the server's SETTINGS. Less than etcdctl's dial timeout of 2 s.
pub(crate) const SETTINGS_DELAY: Duration = Duration::from_secs(1);

/// How long such a connection is then ready for calls. Short, because a call that meets two shedding servers in a row
/// fails.
pub(crate) const READY_FOR: Duration = Duration::from_millis(250);

/// How long the open calls of an HTTP/2 connection may continue under [`Shedding::AllCalls`]. A write through a
/// lagging server may still succeed, and streams should move soon.
pub(crate) const HTTP2_DRAIN_MAX: Duration = Duration::from_secs(5);

/// The same for HTTP/1, whose clients take a closed connection for a refusal and repeat the request. It is longer than
/// a write's default timeout, so a write that may have had an effect gets its error instead.
pub(crate) const HTTP1_DRAIN_MAX: Duration = Duration::from_secs(10);

/// Which calls a server sends to the other servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Shedding {
    /// None.
    #[default]
    Off,
    /// New calls that need a quorum. The other servers may be no better off, so calls in progress continue.
    NewCalls,
    /// Also the calls in progress, such as watches. Another server is known to serve.
    AllCalls,
}

/// The state of a server that never sheds its clients.
pub fn never() -> watch::Receiver<Shedding> {
    watch::channel(Shedding::Off).1
}

/// Returns the next state after a change; never returns if the state can no longer change.
pub(crate) async fn next(shedding: &mut watch::Receiver<Shedding>) -> Shedding {
    if shedding.changed().await.is_err() {
        return std::future::pending().await;
    }
    *shedding.borrow_and_update()
}

/// Returns when the state changes to [`Shedding::AllCalls`].
pub(crate) async fn calls_must_end(shedding: &mut watch::Receiver<Shedding>) {
    while next(shedding).await != Shedding::AllCalls {}
}
