//! How long a TCP connection may be silent. `transport::tcp` applies these values to a socket, and the crates that use
//! reqwest pass them to its builder.

use std::time::Duration;

/// Idle time before the first keepalive probe, as in Go. The probes also keep firewalls from forgetting the connection.
pub const KEEPALIVE_IDLE: Duration = Duration::from_secs(15);

/// Time between keepalive probes that get no response.
pub const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);

/// Unanswered keepalive probes that fit into [`USER_TIMEOUT`]. On a socket with that timeout, Linux ignores this count.
pub const KEEPALIVE_PROBES: u32 = 3;

/// `TCP_USER_TIMEOUT`: the connection fails when data or probes stay unacknowledged for this long. Without it, Linux
/// retransmits for about 15 minutes, and sends no keepalive probes meanwhile.
///
/// Since Linux 5.11 it also closes the connection of a live peer whose receive window stays closed for this long. A slow
/// reader reopens its window only after draining much of its buffer, so sockets that serve clients have no such timeout.
pub const USER_TIMEOUT: Duration = Duration::from_secs(30);

const _: () = assert!(
    KEEPALIVE_IDLE.as_secs() + KEEPALIVE_INTERVAL.as_secs() * KEEPALIVE_PROBES as u64
        == USER_TIMEOUT.as_secs()
);
