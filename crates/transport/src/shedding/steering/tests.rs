//! The rules for one connection, on a paused clock.

use std::future::{pending, ready};
use std::pin::pin;

use tokio::time::timeout;

use super::*;
use crate::rpc::method::Method;
use crate::shedding::declare_alternative;

const LONG: Duration = Duration::from_secs(600);

struct Server {
    state: watch::Sender<Shedding>,
    refusals: Arc<Mutex<Refusals>>,
}

impl Server {
    fn new(state: Shedding) -> Self {
        Self { state: watch::Sender::new(state), refusals: Arc::default() }
    }

    fn accept(&self) -> Steering {
        Steering::new(self.state.subscribe(), self.refusals.clone(), None)
    }

    /// A connection whose client has waited for the SETTINGS, and the length of that wait.
    async fn on_trial(&self) -> (Steering, Duration) {
        let (steering, began) = (self.accept(), Instant::now());
        steering.withhold_settings(Turn::default(), pending()).await;
        (steering, began.elapsed())
    }

    /// A connection on which a refused call has come back.
    async fn staying(&self) -> Steering {
        let call = Call::new("a");
        assert!(call.is_refused(&self.on_trial().await.0).await);
        let (steering, _) = self.on_trial().await;
        assert!(!call.is_refused(&steering).await);
        steering
    }
}

struct Call {
    message: &'static str,
    deadline: Instant,
    headers: HeaderMap,
}

impl Call {
    fn new(message: &'static str) -> Self {
        let deadline = Instant::now() + Duration::from_secs(5);
        Self { message, deadline, headers: HeaderMap::new() }
    }

    fn of_library(library: &str) -> Self {
        let mut call = Self::new("a");
        call.headers.insert(USER_AGENT, library.parse().unwrap());
        call
    }

    fn summary(&self) -> CallSummary {
        let mut headers = HeaderMap::new();
        let left_ms = (self.deadline - Instant::now()).as_millis();
        headers.insert("grpc-timeout", format!("{left_ms}m").parse().unwrap());
        CallSummary::of(Method::Put, &headers, self.message.as_bytes())
    }

    async fn is_refused(&self, steering: &Steering) -> bool {
        steering.refuses(self.summary(), &self.headers).await
    }
}

/// Regression: the repetition went to the connection on trial, was served there, and timed out.
#[tokio::test(start_paused = true)]
async fn refusal_after_a_wait_is_put_off_while_a_connection_is_ready() {
    let server = Server::new(Shedding::NewCalls);
    let (older, began) = (server.accept(), Instant::now());
    older.trials_end().await;
    assert_eq!(began.elapsed(), Duration::ZERO);
    let (_on_trial, delay) = server.on_trial().await;
    older.trials_end().await;
    assert_eq!(began.elapsed(), delay + READY_FOR + BURST_WAIT);
}

async fn happens(event: impl Future) -> bool {
    timeout(LONG, event).await.is_ok()
}

#[tokio::test(start_paused = true)]
async fn an_idle_connection_on_trial_gets_goaway() {
    let server = Server::new(Shedding::NewCalls);
    let (steering, _) = server.on_trial().await;
    let began = Instant::now();
    steering.goaway_is_due().await;
    assert_eq!(began.elapsed(), READY_FOR);
}

#[tokio::test(start_paused = true)]
async fn a_client_with_other_servers_gets_only_every_second_connection_quickly() {
    let server = Server::new(Shedding::AllCalls);
    let mut were_quick = Vec::new();
    for _ in 0..4 {
        let (steering, waited) = server.on_trial().await;
        were_quick.push(waited == QUICK_SETTINGS_DELAY);
        assert!(Call::new("a").is_refused(&steering).await, "identical, but no repetition");
    }
    assert_eq!(were_quick, [false, true, false, true]);
}

#[tokio::test(start_paused = true)]
async fn a_repetition_saves_the_new_calls_that_arrive_just_before_it() {
    let server = Server::new(Shedding::AllCalls);
    let (repeated, new) = (Call::new("a"), Call::new("b"));
    assert!(repeated.is_refused(&server.on_trial().await.0).await);
    let (steering, _) = server.on_trial().await;
    let refused = tokio::join!(new.is_refused(&steering), repeated.is_refused(&steering));
    assert_eq!(refused, (false, false));
}

#[tokio::test(start_paused = true)]
async fn a_client_without_another_server_is_left_alone_until_the_next_shedding() {
    let server = Server::new(Shedding::AllCalls);
    let steering = server.staying().await;
    let mut goaway = pin!(steering.goaway_is_due());
    for state in [Shedding::AllCalls, Shedding::NewCalls, Shedding::AllCalls, Shedding::Off] {
        server.state.send_replace(state);
        assert!(!happens(&mut goaway).await && !happens(steering.http2_calls_must_end()).await);
        let call = Call::of_library("grpc-go/1.60.0");
        assert!(!call.is_refused(&steering).await);
        assert!(!steering.refuses_after_wait(call.summary(), &call.headers));
    }
    server.state.send_replace(Shedding::NewCalls);
    assert!(happens(goaway).await);
}

/// The client may have stayed only because every server was shedding.
#[tokio::test(start_paused = true)]
async fn a_client_that_stays_is_steered_once_more_when_another_server_is_known_to_serve() {
    let server = Server::new(Shedding::NewCalls);
    let steering = server.staying().await;
    assert!(!happens(steering.goaway_is_due()).await);
    server.state.send_replace(Shedding::AllCalls);
    assert!(happens(steering.goaway_is_due()).await);
}

#[tokio::test(start_paused = true)]
async fn a_client_that_may_not_repeat_a_call_is_refused_only_at_its_own_request() {
    let server = Server::new(Shedding::AllCalls);
    let mut call = Call::of_library("tonic/0.12.0");
    assert!(!call.is_refused(&server.on_trial().await.0).await);
    assert!(!server.accept().refuses_after_wait(call.summary(), &call.headers));

    let eager = server.accept();
    eager.withhold_settings(Turn::default(), ready(())).await;
    assert!(!Call::new("a").is_refused(&eager).await);
    for has_alternative in [false, true] {
        declare_alternative(&mut call.headers, has_alternative);
        assert_eq!(call.is_refused(&eager).await, has_alternative);
        assert_eq!(happens(eager.goaway_is_due()).await, has_alternative);
    }
}

#[tokio::test(start_paused = true)]
async fn a_call_that_is_too_long_to_be_repeated_is_served() {
    let server = Server::new(Shedding::AllCalls);
    let mut headers = Call::of_library("grpc-go/1.60.0").headers;
    let long = |bytes| CallSummary::of(Method::Put, &HeaderMap::new(), &vec![0; bytes]);
    let (steering, _) = server.on_trial().await;
    assert!(!steering.refuses(long(300_000), &headers).await);
    assert!(!server.accept().refuses_after_wait(long(300_000), &headers));
    declare_alternative(&mut headers, true);
    assert!(steering.refuses(long(300_000), &headers).await);
    assert!(!steering.refuses(long(REFUSED_BYTES_MAX + 1), &headers).await);
}

#[tokio::test(start_paused = true)]
async fn a_call_that_is_refused_after_a_wait_is_not_refused_again() {
    let server = Server::new(Shedding::NewCalls);
    let (older, call) = (server.accept(), Call::of_library("grpc-go/1.60.0"));
    assert!(!call.is_refused(&older).await);
    let summary = call.summary();
    let (newer, _) = server.on_trial().await;
    assert!(older.refuses_after_wait(summary, &call.headers));
    assert!(!call.is_refused(&newer).await);
}

#[tokio::test(start_paused = true)]
async fn a_repetition_is_recognized_on_a_connection_that_is_ordinary_again() {
    let server = Server::new(Shedding::NewCalls);
    let call = Call::of_library("grpc-go/1.60.0");
    assert!(call.is_refused(&server.on_trial().await.0).await);
    let (steering, _) = server.on_trial().await;
    assert!(!call.is_refused(&steering).await);
    server.state.send_replace(Shedding::AllCalls);
    assert!(happens(steering.goaway_is_due()).await);
    assert!(steering.may_be_repetition(&call.summary()));
    assert!(!steering.may_be_repetition(&Call::new("a").summary()), "identical, but new");
}

#[tokio::test(start_paused = true)]
async fn open_calls_end_only_if_all_calls_are_shed_for_the_whole_drain() {
    let server = Server::new(Shedding::NewCalls);
    let (http1, http2) = (server.accept(), server.accept());
    http1.http1_request_begins();
    let mut http1_ends = pin!(http1.http1_request_must_end(|| true));
    let mut http2_ends = pin!(http2.http2_calls_must_end());
    let short = HTTP2_DRAIN_MAX / 2;
    for (state, lasts, ends) in [
        (Shedding::NewCalls, LONG, false),
        (Shedding::AllCalls, short, false),
        (Shedding::NewCalls, LONG, false),
        (Shedding::AllCalls, LONG, true),
    ] {
        server.state.send_replace(state);
        let ended = tokio::join!(timeout(lasts, &mut http1_ends), timeout(lasts, &mut http2_ends));
        assert_eq!((ended.0.is_ok(), ended.1.is_ok()), (ends, ends), "{state:?} for {lasts:?}");
    }
}
