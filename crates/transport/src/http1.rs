//! One HTTP/1 connection, from its first request to its end.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use futures::TryFutureExt;
use http::{Request, Response};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;

use super::activity::{Activity, CallBody};
use super::http1_timeouts::{Ended, Timeouts};
use super::listener::DRAIN_MAX;
use super::rejections::Rejections;
use super::shedding::Steering;

const BUFFER_BYTES_MAX: usize = 64 << 10;

/// Serves the connection until the client closes it or times out, or `steering` ends it, or the member stops. After a
/// stop, a request in progress may finish.
pub async fn serve<S, H, F>(
    stream: S,
    rejections: Rejections,
    handler: H,
    mut stop: watch::Receiver<bool>,
    steering: Arc<Steering>,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    H: Fn(Request<Incoming>, Arc<Activity>) -> F,
    F: Future<Output = Result<Response<CallBody>, h2::Error>>,
{
    let activity = Arc::<Activity>::default();
    let mut timeouts = Timeouts::new(activity.clone());
    let stream = TokioIo::new(timeouts.track(stream));
    // A client takes a connection that closes before the response for a refusal, and would repeat its write.
    let has_responded = AtomicBool::new(false);
    let service = service_fn(|request| {
        steering.http1_request_begins();
        has_responded.store(false, Relaxed);
        handler(request, activity.clone()).inspect_ok(|_| has_responded.store(true, Relaxed))
    });
    let is_responding = || has_responded.load(Relaxed) && activity.has_calls();
    let connection = http1::Builder::new()
        // See `http1_timeouts`.
        .header_read_timeout(None)
        // hyper reads the real clock for this header, so a simulated run could not be replayed.
        .auto_date_header(!host::simulation::is_active())
        .max_buf_size(BUFFER_BYTES_MAX)
        .serve_connection(stream, service)
        .with_upgrades();
    let mut connection = std::pin::pin!(connection);
    let mut logging = connection.as_mut().inspect_err(|error| rejections.log_violation(error));
    let logging = Pin::new(&mut logging);
    tokio::select! {
        ended = timeouts.drive(logging) => match ended {
            Ended::Over | Ended::Slow => return,
            Ended::Idle => {}
        },
        () = activity.reader.must_disconnect() => return,
        _ = stop.wait_for(|stop| *stop) => {}
        () = steering.http1_request_must_end(is_responding) => return,
    }
    connection.as_mut().graceful_shutdown();
    let _ = tokio::time::timeout(DRAIN_MAX, connection).await;
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bytes::Bytes;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
    use tokio::time::{Instant, sleep, timeout};

    use super::*;
    use crate::activity::Call;
    use crate::http1_timeouts::IDLE_MAX;
    use crate::listener::HEADERS_TIMEOUT;
    use crate::rpc::response_body::Answer;
    use crate::shedding::{HTTP1_DRAIN_MAX, Shedding};

    const SECOND: Duration = Duration::from_secs(1);
    const GET: &[u8] = b"GET / HTTP/1.1\r\nhost: a\r\n\r\n";
    const BODY: &[u8] = b"answer";

    /// A client of a test server that delays every response by a fixed time.
    struct Client {
        stream: DuplexStream,
        stop: watch::Sender<bool>,
        shedding: watch::Sender<Shedding>,
    }

    fn client(answer_takes: Duration) -> Client {
        let (stream, server) = tokio::io::duplex(64 << 10);
        let (stop, stopped) = watch::channel(false);
        let handler = move |_request: Request<Incoming>, activity: Arc<Activity>| async move {
            let call = Call::open(activity);
            // With no delay the handler must not yield, so that the whole exchange completes in one poll.
            if !answer_takes.is_zero() {
                sleep(answer_takes).await;
            }
            let answer = Response::new(Answer::Full(Bytes::from_static(BODY)));
            Ok(answer.map(|answer| call.answer(answer)))
        };
        let shedding = watch::Sender::default();
        let steering = Arc::new(Steering::new(shedding.subscribe(), Arc::default(), None));
        tokio::spawn(serve(server, Rejections::default(), handler, stopped, steering));
        Client { stream, stop, shedding }
    }

    impl Client {
        async fn send(&mut self, bytes: &[u8]) {
            self.stream.write_all(bytes).await.expect("it is open");
        }

        async fn hear(&mut self) {
            let mut heard = Vec::new();
            while !heard.ends_with(BODY) {
                let count = self.stream.read_buf(&mut heard).await.expect("readable");
                assert!(count > 0, "it ended after {:?}", String::from_utf8_lossy(&heard));
            }
        }

        async fn ask(&mut self) {
            self.send(GET).await;
            self.hear().await;
        }

        /// Time from now until the server closes the connection, without sending another byte.
        async fn lasts(&mut self) -> Duration {
            let begin = Instant::now();
            let count = timeout(10 * IDLE_MAX, self.stream.read(&mut [0])).await;
            assert_eq!(count.expect("it ends").expect("readable"), 0);
            begin.elapsed()
        }
    }

    /// Response delays: immediate and delayed.
    const PACES: [Duration; 2] = [Duration::ZERO, SECOND];

    /// Regression test: idle connections were closed after 10 s, so clients that reuse them saw occasional failures.
    #[tokio::test(start_paused = true)]
    async fn idle_timeout_runs_from_the_last_response() {
        for pace in PACES {
            let mut client = client(pace);
            for _ in 0..5 {
                client.ask().await;
                sleep(IDLE_MAX - SECOND).await;
            }
            client.ask().await;
            let lasted = client.lasts().await;
            assert!(lasted >= IDLE_MAX && lasted < IDLE_MAX + SECOND, "{pace:?}: {lasted:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn slow_headers_close_the_connection_on_any_request() {
        for (pace, before) in [(PACES[0], 0), (PACES[0], 1), (PACES[0], 3), (PACES[1], 3)] {
            let mut client = client(pace);
            for _ in 0..before {
                client.ask().await;
                sleep(IDLE_MAX / 2).await;
            }
            let begin = Instant::now();
            let mut bytes = GET.iter();
            while begin.elapsed() < HEADERS_TIMEOUT {
                client.send(&[*bytes.next().expect("more than is sent")]).await;
                sleep(SECOND).await;
            }
            client.lasts().await;
            let lasted = begin.elapsed();
            assert!(lasted < HEADERS_TIMEOUT + SECOND, "after {before}: {lasted:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn fragmented_headers_are_served_if_complete_in_time() {
        let mut client = client(Duration::ZERO);
        for _ in 0..3 {
            let (one, other) = GET.split_at(7);
            client.send(one).await;
            sleep(HEADERS_TIMEOUT - SECOND).await;
            client.send(other).await;
            client.hear().await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn pipelined_header_timeout_starts_at_the_next_byte() {
        let mut client = client(SECOND);
        client.send(&[GET, &GET[..9]].concat()).await;
        client.hear().await;
        sleep(2 * HEADERS_TIMEOUT).await;
        client.send(&GET[9..12]).await;
        let lasted = client.lasts().await;
        assert!(lasted <= HEADERS_TIMEOUT + SECOND, "{lasted:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn slow_response_and_slow_body_do_not_time_out() {
        let mut client = client(3 * IDLE_MAX);
        client.send(b"POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 3\r\n\r\n").await;
        for _ in 0..3 {
            sleep(2 * HEADERS_TIMEOUT).await;
            client.send(b"x").await;
        }
        client.hear().await;
    }

    #[tokio::test(start_paused = true)]
    async fn shedding_never_cuts_off_a_request_before_its_response() {
        let mut client = client(2 * HTTP1_DRAIN_MAX);
        client.send(GET).await;
        sleep(SECOND).await;
        client.shedding.send_replace(Shedding::AllCalls);
        client.hear().await;
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connection_closes_on_shutdown() {
        for pace in PACES {
            let mut client = client(pace);
            client.ask().await;
            client.stop.send_replace(true);
            assert!(client.lasts().await < DRAIN_MAX);
        }
    }
}
