//! The calls that a server has just refused, so that it recognizes one that comes back.

use std::cmp::Reverse;
use std::collections::{HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::IpAddr;
use std::time::Duration;

use http::HeaderMap;
use tokio::time::Instant;

use crate::rpc::metadata;
use crate::rpc::method::Method;

/// How long a refusal is remembered: more than two of the longest waits for SETTINGS.
const REMEMBERED_FOR: Duration = Duration::from_secs(3);

/// With this many refusals in memory, further calls are served instead.
const REFUSALS_MAX: usize = 1 << 16;

/// How many refusals of identical calls are remembered, which bounds the time of a look-up.
const IDENTICAL_MAX: usize = 4096;

/// A repetition is sent at least this much later than its call, because it waits for SETTINGS.
const REPEAT_GAP_MIN: Duration = Duration::from_millis(50);

/// The same for a repetition on a connection that was ready already.
const PARALLEL_GAP_MIN: Duration = Duration::from_millis(10);

/// How far the deadlines of a call and its repetition may differ, through delays on the way.
const DEADLINE_ERROR_MAX: Duration = Duration::from_secs(1);

/// A longer timeout counts as none. gRPC's C library rounds to three digits, which would hide [`REPEAT_GAP_MIN`].
const PRECISE_TIMEOUT_MAX: Duration = Duration::from_secs(99);

/// How long after a refusal the client's next connection is expected.
const RECONNECT_WAIT_MAX: Duration = Duration::from_secs(1);

/// The most clients whose next connection is expected.
const EXPECTED_MAX: usize = 4096;

/// A client's IP address; `None` on a Unix socket.
pub(super) type ClientAddress = Option<IpAddr>;

/// What a server compares to recognize the repetition of a gRPC call.
#[derive(Clone, Copy, Debug)]
pub struct CallSummary {
    content_hash: u64,
    timeout: Option<Duration>,
    pub(super) message_bytes: usize,
    pub(super) arrived_at: Instant,
}

impl CallSummary {
    /// Summarizes a call that has just arrived. `message` is empty for a stream.
    pub fn of(method: Method, headers: &HeaderMap, message: &[u8]) -> Self {
        let mut hasher = DefaultHasher::new();
        (method as u8, message).hash(&mut hasher);
        Self {
            content_hash: hasher.finish(),
            timeout: metadata::timeout(headers),
            message_bytes: message.len(),
            arrived_at: Instant::now(),
        }
    }

    /// A deadline tells calls apart without the address, which NAT may change from one connection to the next.
    fn key(&self, client: ClientAddress) -> CallKey {
        (if self.timeout.is_some() { None } else { client }, self.content_hash)
    }
}

/// The client, for a call without a deadline, and the hash of the call's content.
type CallKey = (ClientAddress, u64);

#[derive(Clone, Copy, Debug)]
struct Refusal {
    call: CallSummary,
    refused_at: Instant,
}

impl Refusal {
    /// How far the deadline of `call` is from that of the refused call; zero unless both have one.
    fn deadline_error(&self, call: &CallSummary) -> Duration {
        let (Some(earlier), Some(left)) = (self.call.timeout, call.timeout) else {
            return Duration::ZERO;
        };
        let elapsed = call.arrived_at.saturating_duration_since(self.call.arrived_at);
        earlier.abs_diff(elapsed + left)
    }

    /// Compares the refused call with one of the same content, on a connection that became ready at `ready_at`.
    fn compare(&self, call: &CallSummary, ready_at: Instant) -> Recognition {
        // A repetition may also meet a connection that is ready by chance, although its client has other servers.
        let was_ready_later = self.refused_at + REPEAT_GAP_MIN <= ready_at;
        let precise_timeout = self.call.timeout.filter(|timeout| *timeout <= PRECISE_TIMEOUT_MAX);
        let (Some(earlier), Some(left)) = (precise_timeout, call.timeout) else {
            if self.call.arrived_at + REPEAT_GAP_MIN > ready_at {
                return Recognition::New;
            }
            // A repetition that has waited for the SETTINGS follows them at once.
            if was_ready_later && call.arrived_at <= ready_at + REPEAT_GAP_MIN {
                return Recognition::Repeat;
            }
            return Recognition::PossibleRepeat;
        };
        // A new call has its whole timeout again, and a repetition keeps its deadline.
        let waited = earlier.saturating_sub(left);
        let elapsed = call.arrived_at.saturating_duration_since(self.call.arrived_at);
        if waited < (elapsed / 2).clamp(PARALLEL_GAP_MIN, REPEAT_GAP_MIN)
            || self.deadline_error(call) > DEADLINE_ERROR_MAX
        {
            return Recognition::New;
        }
        if was_ready_later && waited >= elapsed / 2 {
            return Recognition::Repeat;
        }
        Recognition::PossibleRepeat
    }
}

/// Whether a call has been refused before, from the weakest evidence to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Recognition {
    New,
    /// It may have been, but that does not show that its client has no other server.
    PossibleRepeat,
    /// It has been, and has then waited for this server.
    Repeat,
}

/// The recent refusals of all connections of a server.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    /// Oldest first.
    calls: HashMap<CallKey, VecDeque<Refusal>>,
    /// The time of each refusal in `calls` and its key, oldest first.
    order: VecDeque<(Instant, CallKey)>,
    /// The clients that are about to reconnect after a refusal, once for each connection, oldest first.
    expected: VecDeque<(Instant, ClientAddress)>,
    /// Until when the latest connection on trial may get calls.
    pub(super) ready_until: Option<Instant>,
}

impl Refusals {
    /// Records a refusal. Returns false if the table is full; the call must then be served.
    pub(super) fn remember(&mut self, client: ClientAddress, call: CallSummary) -> bool {
        self.forget_old();
        if self.order.len() >= REFUSALS_MAX {
            return false;
        }
        let (key, refused_at) = (call.key(client), Instant::now());
        let identical = self.calls.entry(key).or_default();
        if identical.len() >= IDENTICAL_MAX {
            return false;
        }
        identical.push_back(Refusal { call, refused_at });
        self.order.push_back((refused_at, key));
        true
    }

    /// Looks up a call that has arrived on a connection that became ready at `ready_at`.
    pub(super) fn recognize(
        &mut self,
        client: ClientAddress,
        call: &CallSummary,
        ready_at: Instant,
    ) -> Recognition {
        self.forget_old();
        let identical = self.calls.get(&call.key(client)).into_iter().flatten();
        // Of identical calls, only the one with the nearest deadline can be this call.
        identical
            .map(|refusal| (refusal.deadline_error(call), refusal.compare(call, ready_at)))
            .filter(|(_, recognition)| *recognition != Recognition::New)
            .min_by_key(|(error, recognition)| (*error, Reverse(*recognition)))
            .map_or(Recognition::New, |(_, recognition)| recognition)
    }

    /// Notes that the client's next connection may carry repetitions.
    pub(super) fn expect_connection(&mut self, client: ClientAddress) {
        if self.expected.len() == EXPECTED_MAX {
            self.expected.pop_front();
        }
        self.expected.push_back((Instant::now(), client));
    }

    /// Whether a new connection is one that [`Self::expect_connection`] has announced.
    pub(super) fn take_expected(&mut self, client: ClientAddress) -> bool {
        self.forget_old();
        let position = self.expected.iter().position(|(_, expected)| *expected == client);
        position.and_then(|position| self.expected.remove(position)).is_some()
    }

    fn forget_old(&mut self) {
        let now = Instant::now();
        while self.expected.front().is_some_and(|(since, _)| *since + RECONNECT_WAIT_MAX < now) {
            self.expected.pop_front();
        }
        while let Some(&(refused_at, key)) = self.order.front()
            && refused_at + REMEMBERED_FOR < now
        {
            self.order.pop_front();
            let identical = self.calls.get_mut(&key).expect("`order` lists the entries of `calls`");
            identical.pop_front();
            if identical.is_empty() {
                self.calls.remove(&key);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use tokio::time::advance;

    use super::Recognition::{New, PossibleRepeat, Repeat};
    use super::*;

    const CLIENT: ClientAddress = Some(IpAddr::V4(Ipv4Addr::LOCALHOST));

    fn put(message: &[u8], timeout_ms: Option<u64>) -> CallSummary {
        let mut headers = HeaderMap::new();
        if let Some(timeout_ms) = timeout_ms {
            headers.insert("grpc-timeout", format!("{timeout_ms}m").parse().unwrap());
        }
        CallSummary::of(Method::Put, &headers, message)
    }

    #[tokio::test(start_paused = true)]
    async fn a_repetition_has_the_same_content_and_deadline() {
        let mut refusals = Refusals::default();
        assert!(refusals.remember(CLIENT, put(b"a", Some(5000))));
        advance(Duration::from_millis(120)).await;
        for (client, message, timeout_ms, expected) in [
            (CLIENT, b"a", Some(4880), Repeat),
            (CLIENT, b"a", Some(4500), Repeat),
            (CLIENT, b"a", Some(4999), New),
            (CLIENT, b"a", Some(2000), New),
            (CLIENT, b"a", None, New),
            (CLIENT, b"b", Some(4880), New),
            (None, b"a", Some(4880), Repeat),
        ] {
            let found = refusals.recognize(client, &put(message, timeout_ms), Instant::now());
            assert_eq!(found, expected, "{client:?} {message:?} {timeout_ms:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_repetition_without_a_deadline_follows_the_settings_of_a_later_connection() {
        let mut refusals = Refusals::default();
        refusals.remember(CLIENT, put(b"a", None));
        let mut recognize = |ready_at| refusals.recognize(CLIENT, &put(b"a", None), ready_at);
        assert_eq!(recognize(Instant::now()), New, "another client on the same host");
        advance(Duration::from_millis(120)).await;
        let ready_at = Instant::now();
        assert_eq!(recognize(ready_at), Repeat);
        advance(2 * REPEAT_GAP_MIN).await;
        assert_eq!(recognize(ready_at), PossibleRepeat);
        advance(REMEMBERED_FOR).await;
        assert_eq!(recognize(Instant::now()), New);
    }

    /// Regression: a client with all endpoints kept a member that was cut off, because round robin had sent one
    /// repetition there.
    #[tokio::test(start_paused = true)]
    async fn a_repetition_on_a_connection_that_was_ready_proves_nothing() {
        for waited_ms in [20, 4000] {
            let (mut refusals, call) = (Refusals::default(), put(b"a", Some(5000)));
            advance(Duration::from_millis(waited_ms)).await;
            refusals.remember(CLIENT, call);
            let repetition = put(b"a", Some(5000 - waited_ms));
            assert_eq!(refusals.recognize(CLIENT, &repetition, Instant::now()), PossibleRepeat);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_repetition_is_not_taken_for_that_of_an_earlier_identical_call() {
        let (mut refusals, first) = (Refusals::default(), put(b"a", Some(5000)));
        advance(Duration::from_millis(200)).await;
        let second = put(b"a", Some(5000));
        advance(Duration::from_millis(3800)).await;
        refusals.remember(CLIENT, first);
        advance(Duration::from_millis(200)).await;
        refusals.remember(CLIENT, second);
        let repetition = put(b"a", Some(1000));
        assert_eq!(refusals.recognize(CLIENT, &repetition, Instant::now()), PossibleRepeat);
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_timeout_need_not_shrink() {
        let mut refusals = Refusals::default();
        refusals.remember(CLIENT, put(b"a", Some(99_050)));
        advance(Duration::from_millis(120)).await;
        for left_ms in [99_050, 98_930] {
            let repetition = put(b"a", Some(left_ms));
            assert_eq!(refusals.recognize(CLIENT, &repetition, Instant::now()), Repeat);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_table_takes_no_refusal_until_old_ones_expire() {
        let mut refusals = Refusals::default();
        for number in 0..REFUSALS_MAX {
            assert!(refusals.remember(CLIENT, put(&number.to_le_bytes(), None)));
        }
        assert!(!refusals.remember(CLIENT, put(b"a", None)));
        advance(2 * REMEMBERED_FOR).await;
        assert!(refusals.remember(CLIENT, put(b"a", None)));
        assert_eq!(refusals.calls.len(), 1);
    }
}
