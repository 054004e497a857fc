//! When a shedding server sends the SETTINGS that it withholds.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The shortest wait. A client that sends no request in this time is taken to wait for the SETTINGS.
const SETTINGS_DELAY_MIN: Duration = Duration::from_millis(200);

/// Each server has one turn in this period. The longest wait is thus 1 s, the default timeout of a kubelet's probe.
const PERIOD_MS: u64 = 800;

/// A server's position among the servers of its cluster.
///
/// A call fails if a second server refuses its repetition, so shedding servers must not be ready at the same time. They
/// divide each period of the wall clock among themselves. Skewed clocks make that no worse than a random delay.
#[derive(Clone, Copy, Debug, Default)]
pub struct Turn {
    /// From 0, in an order that all servers share.
    pub rank: usize,
    /// The number of servers; 0 counts as 1.
    pub servers: usize,
}

impl Turn {
    /// How long a connection that opens at `now` waits for its SETTINGS.
    pub(super) fn settings_delay(self, now: SystemTime) -> Duration {
        let turn_ms = PERIOD_MS * self.rank as u64 / self.servers.max(1) as u64;
        let earliest = now.duration_since(UNIX_EPOCH).unwrap_or_default() + SETTINGS_DELAY_MIN;
        let earliest_ms = earliest.as_millis() as u64 % PERIOD_MS;
        SETTINGS_DELAY_MIN + Duration::from_millis((turn_ms + PERIOD_MS - earliest_ms) % PERIOD_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_become_ready_in_turns_whenever_a_connection_opens() {
        for opened_ms in (5000..7000).step_by(7) {
            let opened = Duration::from_millis(opened_ms);
            let delays =
                [0, 1, 2].map(|rank| Turn { rank, servers: 3 }.settings_delay(UNIX_EPOCH + opened));
            assert_eq!(delays.map(|delay| (opened + delay).as_millis() % 800), [0, 266, 533]);
            assert!(delays.iter().all(|delay| (200..1000).contains(&delay.as_millis())));
        }
    }
}
