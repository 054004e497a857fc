//! Rate-limited logging of requests that are rejected at the HTTP level, where the client gets no explanation.

use std::error::Error;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// The same reason is logged once per period for each client address.
const PERIOD: Duration = Duration::from_secs(60);

/// Lines per period; further rejections are only counted.
const LINES_MAX: usize = 10;

/// How much of a client's text is quoted.
const QUOTED_BYTES_MAX: usize = 128;

/// The log of rejected requests. Clones share the rate limit.
#[derive(Clone, Debug, Default)]
pub struct Rejections {
    limit: Arc<Mutex<RateLimit>>,
    /// The client's address; `None` on a Unix socket.
    from: Option<SocketAddr>,
}

impl Rejections {
    /// The log for one connection.
    pub fn of_client(&self, from: Option<SocketAddr>) -> Self {
        Self { limit: self.limit.clone(), from }
    }

    /// Logs a warning unless the rate limit suppresses it. Text of the client in `why` must be [`printable`]. The
    /// query of `path` is left out, because it can contain values.
    pub fn log(&self, why: &str, path: Option<&[u8]>) {
        let address = self.from.map(|from| from.ip());
        let Some(suppressed) = self.limit.lock().admit(address, why, Instant::now()) else {
            return;
        };
        let from = self.from.map(tracing::field::display);
        let path = path.and_then(|path| path.split(|byte| *byte == b'?').next()).map(printable);
        let suppressed = (suppressed > 0).then_some(suppressed);
        tracing::warn!(from, why, path, suppressed, "rejected a request");
    }

    /// Logs the error that ended a connection, if the client violated HTTP/1 or HTTP/2.
    pub fn log_violation(&self, error: &hyper::Error) {
        let http2 = error.source().and_then(|cause| cause.downcast_ref::<h2::Error>());
        match http2 {
            Some(cause) if cause.is_library() => {
                self.log(&format!("closing the connection: {cause}"), None)
            }
            None if error.is_parse() => self.log(&format!("closing the connection: {error}"), None),
            _ => {}
        }
    }
}

/// The start of a client's text, with everything but printable ASCII escaped.
pub fn printable(text: &[u8]) -> String {
    match text.split_at_checked(QUOTED_BYTES_MAX) {
        Some((start, [_, ..])) => format!("{}...", start.escape_ascii()),
        _ => text.escape_ascii().to_string(),
    }
}

#[derive(Debug, Default)]
struct RateLimit {
    period_began: Option<Instant>,
    /// The lines of this period.
    logged: Vec<(Option<IpAddr>, String)>,
    /// Rejections since the last line.
    suppressed: u64,
}

impl RateLimit {
    /// Returns `None` if the line must be suppressed, or else how many were suppressed since the last line.
    fn admit(&mut self, from: Option<IpAddr>, why: &str, now: Instant) -> Option<u64> {
        if self.period_began.is_none_or(|began| now >= began + PERIOD) {
            self.period_began = Some(now);
            self.logged.clear();
        }
        let is_repeated = self.logged.iter().any(|(address, text)| *address == from && text == why);
        if is_repeated || self.logged.len() == LINES_MAX {
            self.suppressed += 1;
            return None;
        }
        self.logged.push((from, why.to_owned()));
        Some(std::mem::take(&mut self.suppressed))
    }
}

#[cfg(test)]
impl Rejections {
    /// The reasons logged in this period.
    pub fn logged(&self) -> Vec<String> {
        self.limit.lock().logged.iter().map(|(_, why)| why.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flood_logs_a_few_lines_and_later_a_count() {
        let (mut limit, now) = (RateLimit::default(), Instant::now());
        let lines = (0..100).filter_map(|count| limit.admit(None, &count.to_string(), now));
        assert_eq!(lines.count(), LINES_MAX);
        assert_eq!(limit.admit(None, "0", now + PERIOD), Some(100 - LINES_MAX as u64));
    }

    #[test]
    fn one_client_that_retries_does_not_hide_another() {
        let (mut limit, now) = (RateLimit::default(), Instant::now());
        assert_eq!((0..100).filter_map(|_| limit.admit(None, "why", now)).count(), 1);
        assert_eq!(limit.admit(Some([127, 0, 0, 1].into()), "why", now), Some(99));
    }

    #[test]
    fn text_of_a_client_is_escaped_and_cut() {
        assert_eq!(printable(b"a\n\x1b[2J\xff"), r"a\n\x1b[2J\xff");
        assert_eq!(printable(&[b'a'; 1000]).len(), QUOTED_BYTES_MAX + 3);
    }
}
