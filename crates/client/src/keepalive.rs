//! Keepalive pings, which detect a peer that vanished without closing the connection.

use std::sync::Weak;
use std::time::Duration;

use h2::{Ping, PingPong};
use tokio::time::{sleep, timeout};

/// Minimum ping interval. Servers close connections that ping too often: etcd's limit is 5 s, and its client's 10 s.
const INTERVAL_MIN: Duration = Duration::from_secs(10);

/// Keepalive settings for a connection with open streams.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeepAlive {
    /// Time between pings; values below 10 s are raised to 10 s.
    pub every: Duration,
    /// The connection is closed if a ping is not acknowledged within this time.
    pub answer_max: Duration,
}

impl KeepAlive {
    /// Completes when the connection is considered dead. Sends no pings while no stream is open, because servers close
    /// the connection for that.
    pub(crate) async fn lost(self, mut pings: PingPong, streams: Weak<()>) {
        loop {
            sleep(self.every.max(INTERVAL_MIN)).await;
            // The connection's state holds one reference.
            if streams.strong_count() < 2 {
                continue;
            }
            match timeout(self.answer_max, pings.ping(Ping::opaque())).await {
                Ok(Ok(_)) => {}
                Ok(Err(_)) | Err(_) => return,
            }
        }
    }
}
