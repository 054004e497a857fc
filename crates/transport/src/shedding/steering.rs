//! The rules by which a shedding server treats one connection and its calls.

use std::sync::Arc;
use std::time::Duration;

use http::HeaderMap;
use http::header::USER_AGENT;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until};

use super::refusals::{CallSummary, ClientAddress, Recognition, Refusals};
use super::{HTTP1_DRAIN_MAX, HTTP2_DRAIN_MAX, REFUSED_BYTES_MAX, Shedding, Turn};
use super::{all_calls_lasts, declared_alternative, never, next, until};

/// The wait for SETTINGS after a refusal. By then a client with another server has sent its repetition there, and a
/// client whose other servers shed too has not yet found one of them ready.
const QUICK_SETTINGS_DELAY: Duration = Duration::from_millis(100);

/// How long a connection on trial stays ready without a call. Shorter than a [`Turn`] among five servers.
const READY_FOR: Duration = Duration::from_millis(150);

/// How long the first calls on trial wait for a repetition that the client has sent together with them.
const BURST_WAIT: Duration = Duration::from_millis(20);

/// gRPC libraries repeat no call with a longer message: grpc-go keeps 256 KiB for that.
const REPEATED_BYTES_MAX: usize = 250 << 10;

/// The longest that a refusal after a wait is put off, so that the repetition still has time at another server.
const REFUSAL_DELAY_MAX: Duration = Duration::from_millis(500);

/// The part of a shedding server that concerns one connection. The default never steers.
#[derive(Debug)]
pub struct Steering {
    shedding: watch::Receiver<Shedding>,
    refusals: Arc<Mutex<Refusals>>,
    client: ClientAddress,
    /// Shared by the connection's task and its calls. Locked before `refusals`.
    phase: Mutex<Phase>,
    /// Tells the connection's task that a call is being refused, which a GOAWAY must precede.
    refusing: Notify,
}

#[derive(Clone, Copy, Debug)]
enum Phase {
    /// The connection is older than the shedding, if there is any. Its calls are served.
    Ordinary,
    /// HTTP/2: the client has waited for the SETTINGS, so it repeats a refused call.
    OnTrial(Trial),
    /// HTTP/2: the client has no other server, or cannot be steered, as found in the given state. The connection is
    /// left alone until the shedding ends or rises to [`Shedding::AllCalls`], when another server may have recovered.
    Staying(Shedding),
    /// HTTP/1: the connection has carried a request.
    Used,
    /// HTTP/1: it did so before the current [`Shedding::AllCalls`], and has begun no request since.
    Draining,
    /// HTTP/1: as `Draining`, but it has begun another request.
    Outdated,
}

#[derive(Clone, Copy, Debug)]
struct Trial {
    /// When the SETTINGS were sent.
    ready_at: Instant,
    /// When the calls are refused unless a repetition has arrived; `None` before the first call.
    verdict_at: Option<Instant>,
    /// A refusal shortens the client's next wait for SETTINGS. Never twice in a row, or the server would stay in use.
    grants_quick_settings: bool,
}

impl Default for Steering {
    fn default() -> Self {
        Self::new(never(), Arc::default(), None)
    }
}

/// The decisions about requests. After a refusal, the service responds with `status::unprocessed`.
impl Steering {
    /// Whether a gRPC call is refused on arrival. May wait for a few milliseconds.
    pub async fn refuses(&self, call: CallSummary, headers: &HeaderMap) -> bool {
        if self.state() == Shedding::Off {
            return false;
        }
        if let Some(has_alternative) = declared_alternative(headers) {
            return self.follow_declaration(has_alternative, &call);
        }
        // tonic repeats no call. It only seems to wait for the SETTINGS if it connects long before its first call.
        if has_user_agent(headers, "tonic/") {
            self.end_trial();
            return false;
        }
        let Some(verdict_at) = self.put_on_trial(&call) else { return false };
        sleep_until(verdict_at).await;
        let mut phase = self.phase.lock();
        matches!(*phase, Phase::OnTrial(_)) && self.refuse_and_remember(&mut phase, call)
    }

    /// Returns when no connection is on trial, or after a short time. A call that is refused while its client has a
    /// ready connection to this server may be repeated here, and would then be served although it cannot succeed.
    pub async fn trials_end(&self) {
        let latest = Instant::now() + REFUSAL_DELAY_MAX;
        loop {
            let ready_until = self.refusals.lock().ready_until.map(|until| until.min(latest));
            match ready_until {
                Some(until) if until > Instant::now() => sleep_until(until).await,
                _ => return,
            }
        }
    }

    /// Whether a gRPC call that has just arrived may repeat a refused one. Its client would not repeat it again, so it
    /// must not be refused after a wait, whatever becomes of its connection meanwhile.
    pub fn may_be_repetition(&self, call: &CallSummary) -> bool {
        self.refusals.lock().recognize(self.client, call, call.arrived_at) != Recognition::New
    }

    /// Whether a gRPC call that has waited here without any effect is refused now.
    pub fn refuses_after_wait(&self, call: CallSummary, headers: &HeaderMap) -> bool {
        if self.state() == Shedding::Off {
            return false;
        }
        if let Some(has_alternative) = declared_alternative(headers) {
            return self.follow_declaration(has_alternative, &call);
        }
        // On an older connection, only the name of its library shows that a client repeats a refused call.
        let mut phase = self.phase.lock();
        matches!(*phase, Phase::Ordinary)
            && has_user_agent(headers, "grpc-")
            && self.refuse_and_remember(&mut phase, call)
    }

    /// Whether this HTTP/1 connection was in use before the current [`Shedding::AllCalls`].
    pub fn is_outdated(&self) -> bool {
        matches!(*self.phase.lock(), Phase::Outdated)
    }

    fn state(&self) -> Shedding {
        *self.shedding.borrow()
    }

    fn follow_declaration(&self, has_alternative: bool, call: &CallSummary) -> bool {
        let is_refused = has_alternative && call.message_bytes <= REFUSED_BYTES_MAX;
        if is_refused {
            *self.phase.lock() = Phase::Ordinary;
            self.refusing.notify_one();
        } else {
            self.end_trial();
        }
        is_refused
    }

    fn end_trial(&self) {
        let mut phase = self.phase.lock();
        if matches!(*phase, Phase::OnTrial(_)) {
            *phase = Phase::Staying(self.state());
        }
    }

    /// Returns when the call is to be refused; `None` if it is served.
    fn put_on_trial(&self, call: &CallSummary) -> Option<Instant> {
        let mut phase = self.phase.lock();
        let Phase::OnTrial(trial) = &mut *phase else { return None };
        let recognition = self.refusals.lock().recognize(self.client, call, trial.ready_at);
        match recognition {
            Recognition::New => Some(*trial.verdict_at.get_or_insert(call.arrived_at + BURST_WAIT)),
            Recognition::PossibleRepeat => {
                self.refusing.notify_one();
                None
            }
            Recognition::Repeat => {
                *phase = Phase::Staying(self.state());
                None
            }
        }
    }

    /// Ends the connection. Returns false if the call would not be repeated, or its repetition would not be recognized.
    fn refuse_and_remember(&self, phase: &mut Phase, call: CallSummary) -> bool {
        self.refusing.notify_one();
        if call.message_bytes > REPEATED_BYTES_MAX {
            return false;
        }
        let mut refusals = self.refusals.lock();
        if let Phase::OnTrial(trial) = phase
            && std::mem::take(&mut trial.grants_quick_settings)
        {
            refusals.expect_connection(self.client);
        }
        refusals.remember(self.client, call)
    }
}

/// The decisions about the connection, for the task that drives it.
impl Steering {
    pub(crate) fn new(
        shedding: watch::Receiver<Shedding>,
        refusals: Arc<Mutex<Refusals>>,
        client: ClientAddress,
    ) -> Self {
        let phase = Mutex::new(Phase::Ordinary);
        Self { shedding, refusals, client, phase, refusing: Notify::new() }
    }

    /// Whether the server sheds its clients now.
    pub(crate) fn is_shedding(&self) -> bool {
        self.state() != Shedding::Off
    }

    /// Keeps a client that waits for the server's SETTINGS from counting a new HTTP/2 connection as ready. Returns when
    /// they are due. `first_request` completes if the client does not wait.
    pub(crate) async fn withhold_settings(
        &self,
        turn: Turn,
        first_request: impl Future<Output = ()>,
    ) {
        let is_quick = self.refusals.lock().take_expected(self.client);
        let delay =
            if is_quick { QUICK_SETTINGS_DELAY } else { turn.settings_delay(host::wall_clock()) };
        let mut shedding = self.shedding.clone();
        let phase = tokio::select! {
            biased;
            () = until(&mut shedding, |state| state == Shedding::Off) => Phase::Ordinary,
            () = first_request => Phase::Staying(self.state()),
            () = sleep(delay) => Phase::OnTrial(Trial {
                ready_at: Instant::now(),
                verdict_at: None,
                grants_quick_settings: !is_quick,
            }),
        };
        if let Phase::OnTrial(trial) = phase {
            self.refusals.lock().ready_until = Some(trial.ready_at + READY_FOR + BURST_WAIT);
        }
        *self.phase.lock() = phase;
    }

    /// Returns when an HTTP/2 connection must get its GOAWAY.
    pub(crate) async fn goaway_is_due(&self) {
        let mut shedding = self.shedding.clone();
        loop {
            let state = *shedding.borrow_and_update();
            let ready_until = match self.enter(state) {
                Phase::Ordinary if state != Shedding::Off => return,
                Phase::OnTrial(trial) => {
                    Some(trial.verdict_at.unwrap_or(trial.ready_at + READY_FOR))
                }
                _ => None,
            };
            if ready_until.is_some_and(|deadline| deadline <= Instant::now()) {
                return;
            }
            let has_been_ready = async {
                let Some(deadline) = ready_until else { return std::future::pending().await };
                Box::pin(sleep_until(deadline)).await;
            };
            tokio::select! {
                biased;
                () = self.refusing.notified() => return,
                _ = next(&mut shedding) => {}
                () = has_been_ready => {}
            }
        }
    }

    /// Returns when the calls that have outlived the GOAWAY must end too.
    pub(crate) async fn http2_calls_must_end(&self) {
        let mut shedding = self.shedding.clone();
        loop {
            let state = *shedding.borrow_and_update();
            if state != Shedding::AllCalls || self.is_staying(state) {
                self.enter(state);
                next(&mut shedding).await;
            } else if all_calls_lasts(&mut shedding, HTTP2_DRAIN_MAX).await
                && !self.is_staying(state)
            {
                return;
            }
        }
    }

    /// Records that an HTTP/1 request begins.
    pub(crate) fn http1_request_begins(&self) {
        let mut phase = self.phase.lock();
        *phase = match *phase {
            Phase::Draining | Phase::Outdated => Phase::Outdated,
            _ => Phase::Used,
        };
    }

    /// Returns when an HTTP/1 response must end whose request is older than [`Shedding::AllCalls`], as a watch is. An idle
    /// connection stays open: its client would only reconnect, but moves on when a request fails.
    pub(crate) async fn http1_request_must_end(&self, is_responding: impl Fn() -> bool) {
        let mut shedding = self.shedding.clone();
        loop {
            until(&mut shedding, |state| state != Shedding::AllCalls).await;
            self.replace_http1_phase(Phase::Used);
            until(&mut shedding, |state| state == Shedding::AllCalls).await;
            self.replace_http1_phase(Phase::Draining);
            let has_lasted = Box::pin(all_calls_lasts(&mut shedding, HTTP1_DRAIN_MAX)).await;
            if has_lasted && matches!(*self.phase.lock(), Phase::Draining) && is_responding() {
                return;
            }
        }
    }

    /// Has no effect before the connection's first request.
    fn replace_http1_phase(&self, new: Phase) {
        let mut phase = self.phase.lock();
        if !matches!(*phase, Phase::Ordinary) {
            *phase = new;
        }
    }

    /// Applies the server's state to an HTTP/2 connection, and returns its phase.
    fn enter(&self, state: Shedding) -> Phase {
        let mut phase = self.phase.lock();
        let has_risen = state == Shedding::AllCalls
            && matches!(*phase, Phase::Staying(found_in) if found_in != state);
        if state == Shedding::Off || has_risen {
            *phase = Phase::Ordinary;
        }
        *phase
    }

    fn is_staying(&self, state: Shedding) -> bool {
        matches!(self.enter(state), Phase::Staying(_))
    }
}

fn has_user_agent(headers: &HeaderMap, library: &str) -> bool {
    let agent = headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok());
    agent.is_some_and(|agent| agent.contains(library))
}

#[cfg(test)]
mod tests;
