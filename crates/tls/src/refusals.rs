//! Rate-limited logging of rejected connections.

use std::collections::HashSet;
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tracing::field;

use crate::{AcceptError, HandshakeError};

/// Identical rejections are logged once per period.
const PERIOD: Duration = Duration::from_secs(60);

/// Distinct rejections logged per period; further ones are only counted.
const LOGGED_MAX: usize = 10;

/// A connection's remote and local address; `None` for a Unix socket.
pub(crate) type SocketAddresses = Option<(SocketAddr, SocketAddr)>;

/// The fields by which rejections are deduplicated.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Refusal {
    /// The client's address without the port, which differs for each connection.
    from: Option<IpAddr>,
    why: String,
    /// The subject of the presented certificate.
    subject: Option<String>,
}

/// The rejection log state of one TLS server.
#[derive(Debug, Default)]
pub(crate) struct RejectionLog(Mutex<Period>);

#[derive(Debug, Default)]
struct Period {
    began: Option<Instant>,
    told: HashSet<Refusal>,
    suppressed: u64,
}

impl RejectionLog {
    /// Logs a warning for a rejected connection, unless the rate limit suppresses it.
    pub(crate) fn tell(&self, ends: SocketAddresses, why: &AcceptError) {
        self.log_suppressed();
        let subject = match why {
            AcceptError::Handshake(HandshakeError::Certificate { subject, .. }) => subject.clone(),
            _ => None,
        };
        let (from, at) = ends.unzip();
        let (shown, why) = (subject.clone(), why.to_string());
        let refusal = Refusal { from: from.map(|from| from.ip()), why: why.clone(), subject };
        if self.should_log(refusal, Instant::now()) {
            let (from, at) = (from.map(field::display), at.map(field::display));
            tracing::warn!(from, at, why, subject = shown, "rejected a connection");
        }
    }

    /// Logs the number of suppressed warnings once the period has ended.
    pub(crate) fn log_suppressed(&self) {
        if let Some(count) = self.suppressed(Instant::now()) {
            tracing::warn!(count, "rejected more connections; individual warnings were suppressed");
        }
    }

    fn should_log(&self, refusal: Refusal, now: Instant) -> bool {
        let mut period = self.0.lock();
        period.began.get_or_insert(now);
        let should_log = period.told.len() < LOGGED_MAX && period.told.insert(refusal);
        period.suppressed += u64::from(!should_log);
        should_log
    }

    /// If the period has ended, resets it and returns the number of suppressed warnings, if any.
    fn suppressed(&self, now: Instant) -> Option<u64> {
        let mut period = self.0.lock();
        if period.began.is_none_or(|began| now < began + PERIOD) {
            return None;
        }
        let suppressed = std::mem::take(&mut *period).suppressed;
        (suppressed > 0).then_some(suppressed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(from: usize) -> Refusal {
        Refusal { from: None, why: from.to_string(), subject: None }
    }

    #[test]
    fn flood_logs_a_few_lines_and_a_count() {
        let (refusals, now) = (RejectionLog::default(), Instant::now());
        let told = (0..1000).filter(|from| refusals.should_log(refusal(*from), now)).count();
        assert_eq!(told, LOGGED_MAX);
        assert_eq!(refusals.suppressed(now), None, "it goes on");
        assert_eq!(refusals.suppressed(now + PERIOD), Some(1000 - LOGGED_MAX as u64));
        assert_eq!(refusals.suppressed(now + 2 * PERIOD), None, "it is said once");
        assert!(refusals.should_log(refusal(1), now + 2 * PERIOD));
    }

    #[test]
    fn repeated_rejections_of_one_client_do_not_hide_others() {
        let (refusals, now) = (RejectionLog::default(), Instant::now());
        let verdicts = (0..100).map(|_| refusals.should_log(refusal(1), now));
        let told = verdicts.filter(|is_logged| *is_logged).count();
        assert_eq!(told, 1);
        assert!(refusals.should_log(refusal(2), now));
        assert_eq!(refusals.suppressed(now + PERIOD), Some(99));
    }
}
