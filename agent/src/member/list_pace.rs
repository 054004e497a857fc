//! Long answers give way to writes.
//!
//! They are sent by the threads that also run raft and deliver watch events. As fast as a client on a good network
//! takes them, they would be nearly all that these threads do.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// What all long answers together send while writes wait: about what etcd can on two cores.
const BYTES_PER_S: f64 = 256e6;

/// When the next piece may be made.
pub struct ListPace(Mutex<Instant>);

impl Default for ListPace {
    fn default() -> Self {
        Self(Mutex::new(Instant::now()))
    }
}

impl ListPace {
    /// Waits for the turn of a piece. Each answer waits for one at a time, so none is held up by more than a piece of
    /// each other one.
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
    async fn answers_share_the_rate_and_a_pause_saves_nothing_up() {
        let pace = ListPace::default();
        tokio::time::advance(Duration::from_secs(60)).await;
        let begin = Instant::now();
        futures::future::join_all((0..4).map(|_| pace.wait(BYTES_PER_S as usize))).await;
        assert_eq!(begin.elapsed().as_secs(), 3);
    }
}
