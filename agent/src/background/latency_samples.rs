//! The latencies of the last hour, for the status page: a sample every half minute.

use std::sync::Arc;

use tokio::time::{MissedTickBehavior, interval};

use crate::member::Member;
use crate::metrics::SAMPLE_EVERY;

/// Takes samples until the node stops.
pub async fn run(member: Arc<Member>) {
    let mut ticks = interval(SAMPLE_EVERY);
    // After a suspend, take one late sample instead of a burst of empty ones.
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    // The first tick fires immediately, before there is any data.
    ticks.tick().await;
    loop {
        ticks.tick().await;
        member.metrics.sample_latencies();
    }
}
