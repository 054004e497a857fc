//! The write load of the `check` commands.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use api::etcdserverpb::PutRequest;
use bytes::Bytes;
use futures::future::join_all;
use indicatif::ProgressBar;
use tokio::time::{Instant, sleep_until};

use crate::model::failure::{Failure, plain};
use crate::session::Session;
use crate::session::target::Target;

/// The maximum number of connections. Further clients share connections, because a process may not open many more.
const CONNECTIONS_MAX: usize = 200;

/// The parameters of a write load.
pub struct Load {
    /// The prefix of all written keys.
    pub prefix: String,
    /// The length of each key after the prefix, and the length of each value.
    pub bytes: (usize, usize),
    /// The number of concurrent writes.
    pub clients: usize,
    /// The total number of writes.
    pub writes: u64,
    /// Writes started per second; `None` starts each write as soon as a client is free.
    pub per_second: Option<u64>,
}

/// The results of a write load; times are in seconds.
#[derive(Debug, Default, PartialEq)]
pub struct LoadResult {
    /// Successful writes per second.
    pub per_second: f64,
    /// The highest latency.
    pub slowest_s: f64,
    /// The standard deviation of the latency.
    pub deviation_s: f64,
    /// Failures, and how often each came.
    pub errors: BTreeMap<String, u64>,
}

impl Load {
    /// Performs all writes and measures them.
    pub async fn run(&self, target: &Target, bar: &ProgressBar) -> Result<LoadResult, Failure> {
        let connections = (0..self.clients.min(CONNECTIONS_MAX)).map(|_| target.open());
        let sessions: Vec<Session> =
            join_all(connections).await.into_iter().collect::<Result<_, _>>()?;
        let (started, next) = (Instant::now(), Cell::new(0));
        let (times, errors) = (RefCell::new(Vec::new()), RefCell::new(BTreeMap::new()));
        let clients = (0..self.clients).map(|client| {
            let session = &sessions[client % sessions.len()];
            let (next, times, errors) = (&next, &times, &errors);
            async move {
                while let Some(number) = self.take(next) {
                    if let Some(rate) = self.per_second {
                        sleep_until(started + Duration::from_secs(number) / rate as u32).await;
                    }
                    let begun = Instant::now();
                    match session.ask(&self.request()).await {
                        Ok(_) => times.borrow_mut().push(begun.elapsed().as_secs_f64()),
                        Err(error) => *errors.borrow_mut().entry(plain(&error)).or_default() += 1,
                    }
                    bar.inc(1);
                }
            }
        });
        join_all(clients).await;
        let elapsed_s = started.elapsed().as_secs_f64();
        Ok(LoadResult::of(&times.into_inner(), errors.into_inner(), elapsed_s))
    }

    fn take(&self, next: &Cell<u64>) -> Option<u64> {
        let number = next.get();
        next.set(number + 1);
        (number < self.writes).then_some(number)
    }

    fn request(&self) -> PutRequest {
        let (key_bytes, value_bytes) = self.bytes;
        let key = format!("{}{:0key_bytes$x}", self.prefix, rand::random::<u64>());
        let value = Bytes::from(vec![0; value_bytes]);
        PutRequest { key: key.into(), value, ..PutRequest::default() }
    }
}

impl LoadResult {
    fn of(times: &[f64], errors: BTreeMap<String, u64>, elapsed_s: f64) -> Self {
        let count = times.len().max(1) as f64;
        let mean = times.iter().sum::<f64>() / count;
        let spread = times.iter().map(|time| (time - mean).powi(2)).sum::<f64>() / count;
        Self {
            per_second: times.len() as f64 / elapsed_s,
            slowest_s: times.iter().copied().fold(0.0, f64::max),
            deviation_s: spread.sqrt(),
            errors,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statistics_are_computed_from_the_responses() {
        let measured = LoadResult::of(&[1.0, 3.0], BTreeMap::new(), 4.0);
        let expected = (0.5, 3.0, 1.0);
        assert_eq!((measured.per_second, measured.slowest_s, measured.deviation_s), expected);
        assert_eq!(LoadResult::of(&[], BTreeMap::new(), 1.0), LoadResult::default());
    }
}
