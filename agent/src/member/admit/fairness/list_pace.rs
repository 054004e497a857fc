//! Throttles large range responses in favour of writes.
//!
//! The threads that send these responses also run raft and deliver watch events. Without a limit, a fast
//! client could take almost all of their time.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// Combined rate of all large responses while writes are pending: about what etcd reaches on two cores.
const BYTES_PER_S: f64 = 256e6;

/// The earliest time at which the next chunk may be produced.
pub struct ListPace(Mutex<Instant>);

impl Default for ListPace {
    fn default() -> Self {
        Self(Mutex::new(Instant::now()))
    }
}

impl ListPace {
    /// Waits until a chunk of `bytes` may be sent. Callers hold a turn to send, so only a few wait here.
    pub async fn wait(&self, bytes: usize) {
        let now = Instant::now();
        let due = {
            let mut next = self.0.lock();
            let due = now.max(*next);
            *next = due + Duration::from_secs_f64(bytes as f64 / BYTES_PER_S);
            due
        };
        if due > now {
            sleep_until(due).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn responses_share_the_rate_limit_and_idle_time_earns_no_burst() {
        let pace = ListPace::default();
        tokio::time::advance(Duration::from_secs(60)).await;
        let begin = Instant::now();
        futures::future::join_all((0..4).map(|_| pace.wait(BYTES_PER_S as usize))).await;
        assert_eq!(begin.elapsed().as_secs(), 3);
    }
}
