//! Rate-limited logging of rejected connections.

use std::collections::HashSet;
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tracing::field;

use crate::{HandshakeError, Refused};

/// Identical rejections are logged once per period.
const PERIOD: Duration = Duration::from_secs(60);

/// Distinct rejections logged per period; further ones are only counted.
const TOLD_MAX: usize = 10;

/// A connection's remote and local address; `None` for a Unix socket.
pub(crate) type Ends = Option<(SocketAddr, SocketAddr)>;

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
pub(crate) struct Refusals(Mutex<Period>);

#[derive(Debug, Default)]
struct Period {
    began: Option<Instant>,
    told: HashSet<Refusal>,
    left_out: u64,
}

impl Refusals {
    /// Logs a warning for a rejected connection, unless the rate limit suppresses it.
    pub(crate) fn tell(&self, ends: Ends, why: &Refused) {
        self.tell_left_out();
        let subject = match why {
            Refused::Handshake(HandshakeError::Certificate { subject, .. }) => subject.clone(),
            _ => None,
        };
        let (from, at) = ends.unzip();
        let (shown, why) = (subject.clone(), why.to_string());
        let refusal = Refusal { from: from.map(|from| from.ip()), why: why.clone(), subject };
        if self.is_told(refusal, Instant::now()) {
            let (from, at) = (from.map(field::display), at.map(field::display));
            tracing::warn!(from, at, why, subject = shown, "rejected a connection");
        }
    }

    /// Logs the number of suppressed warnings once the period has ended.
    pub(crate) fn tell_left_out(&self) {
        if let Some(count) = self.left_out(Instant::now()) {
            tracing::warn!(count, "rejected more connections; individual warnings were suppressed");
        }
    }

    fn is_told(&self, refusal: Refusal, now: Instant) -> bool {
        let mut period = self.0.lock();
        period.began.get_or_insert(now);
        let is_told = period.told.len() < TOLD_MAX && period.told.insert(refusal);
        period.left_out += u64::from(!is_told);
        is_told
    }

    /// If the period has ended, resets it and returns the number of suppressed warnings, if any.
    fn left_out(&self, now: Instant) -> Option<u64> {
        let mut period = self.0.lock();
        if period.began.is_none_or(|began| now < began + PERIOD) {
            return None;
        }
        let left_out = std::mem::take(&mut *period).left_out;
        (left_out > 0).then_some(left_out)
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
        let (refusals, now) = (Refusals::default(), Instant::now());
        let told = (0..1000).filter(|from| refusals.is_told(refusal(*from), now)).count();
        assert_eq!(told, TOLD_MAX);
        assert_eq!(refusals.left_out(now), None, "it goes on");
        assert_eq!(refusals.left_out(now + PERIOD), Some(1000 - TOLD_MAX as u64));
        assert_eq!(refusals.left_out(now + 2 * PERIOD), None, "it is said once");
        assert!(refusals.is_told(refusal(1), now + 2 * PERIOD));
    }

    #[test]
    fn repeated_rejections_of_one_client_do_not_hide_others() {
        let (refusals, now) = (Refusals::default(), Instant::now());
        let told = (0..100).filter(|_| refusals.is_told(refusal(1), now)).count();
        assert_eq!(told, 1);
        assert!(refusals.is_told(refusal(2), now));
        assert_eq!(refusals.left_out(now + PERIOD), Some(99));
    }
}
