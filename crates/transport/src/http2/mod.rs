//! One HTTP/2 connection, from its preface to its end.

mod closing;
mod compat;
#[doc(hidden)]
pub mod fuzzing;
mod inline_executor;
mod write_coalescing;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures::TryFutureExt;
use host::memory::{self, Buffer};
use http::{Request, Response};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};

pub use self::closing::Closing;
use self::compat::{CompatStream, Pings};
use self::inline_executor::InlineExecutor;
pub use self::write_coalescing::WriteCoalescer;
use super::activity::{Activity, CallBody};
use super::rejections::Rejections;
use super::scheduling::in_turn_if;

/// The part of a connection's window that is for the requests that are being read.
const CONNECTION_WINDOW_BYTES: usize = 8 << 20;
const FRAME_BYTES_MAX: u32 = 64 << 10;
/// The headers of one request, as for HTTP/1. etcd takes 1 MiB, but a stream holds its headers before it is
/// authenticated, and that many can fill a `HeaderMap`, so that a proxy panics when it adds one.
const HEADER_LIST_BYTES_MAX: u32 = 64 << 10;
// A header counts for at least 32 bytes, and a `HeaderMap` holds 24,576.
const _: () = assert!(HEADER_LIST_BYTES_MAX / 32 < 24_000);

/// HTTP/2 connection settings from the operator's flags.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Maximum concurrent streams per connection.
    pub streams_max: u32,
    /// Without TLS, a client that pings at shorter intervals is disconnected.
    pub keepalive_min_time: Duration,
    /// Idle time after which the server pings the client; `None` disables keepalive pings.
    pub keepalive_interval: Option<Duration>,
    /// The connection is closed if a keepalive ping is not acknowledged within this time.
    pub keepalive_timeout: Duration,
}

/// Serves the connection until the client closes it, pings too often or misses a keepalive, or `closing` ends it.
/// Calls in progress may then finish.
pub(crate) async fn serve<S, H, F>(
    stream: S,
    settings: &Settings,
    is_secure: bool,
    rejections: Rejections,
    handler: H,
    mut closing: Closing,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    H: Fn(Request<Incoming>, Arc<Activity>) -> F,
    F: Future<Output = Result<Response<CallBody>, h2::Error>> + Send + 'static,
{
    let activity = Arc::<Activity>::default();
    let pings = if is_secure {
        Pings::lenient(activity.clone())
    } else {
        Pings::new(settings.keepalive_min_time, activity.clone())
    };
    let stream = CompatStream::new(stream, pings, rejections.clone());
    let coalescer = WriteCoalescer::new(stream);
    let service = service_fn(|request| handler(request, activity.clone()));
    let io = TokioIo::new(coalescer.clone());
    let mut connection = std::pin::pin!(builder(settings).serve_connection(io, service));
    let mut logging = connection.as_mut().inspect_err(|error| rejections.log_violation(error));
    let logging = Pin::new(&mut logging);
    tokio::select! {
        () = in_turn_if(|| activity.is_woken_among_others(), coalescer.drive(logging)) => return,
        () = activity.reader.must_disconnect() => return,
        () = closing.go_away() => {}
    }
    connection.as_mut().graceful_shutdown();
    activity.close();
    tokio::select! {
        () = coalescer.drive(connection) => {}
        () = activity.reader.must_disconnect() => {}
        () = Box::pin(closing.drained()) => {}
    }
}

fn builder(settings: &Settings) -> http2::Builder<InlineExecutor> {
    let mut builder = http2::Builder::new(InlineExecutor);
    builder
        .timer(TokioTimer::new())
        .auto_date_header(false)
        .max_concurrent_streams(settings.streams_max)
        .initial_stream_window_size(Buffer::StreamWindow.bytes() as u32)
        .initial_connection_window_size(connection_window_bytes())
        .max_frame_size(FRAME_BYTES_MAX)
        .max_header_list_size(HEADER_LIST_BYTES_MAX)
        .max_send_buf_size(Buffer::StreamSendBuffer.bytes())
        .keep_alive_interval(settings.keepalive_interval)
        .keep_alive_timeout(settings.keepalive_timeout);
    builder
}

/// A member leaves requests unread while they wait for memory. They must not use up the window of their connection,
/// because the requests that they wait for could then never arrive.
fn connection_window_bytes() -> u32 {
    let waiting_bytes =
        if memory::limit_bytes().is_some() { Buffer::WaitingRequests.bytes() } else { 0 };
    (CONNECTION_WINDOW_BYTES + waiting_bytes) as u32
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
    use std::task::{Context, Poll};

    use bytes::Bytes;
    use futures::future::join_all;
    use http_body_util::{BodyExt, Empty};
    use hyper::client::conn::http2::handshake;
    use hyper_util::rt::TokioExecutor;
    use tokio::io::{DuplexStream, ReadBuf};
    use tokio::sync::watch;

    use super::*;
    use crate::activity::Call;
    use crate::rpc::response_body::Answer;

    const REQUESTS: usize = 20;

    /// Too large for the HTTP/2 library to copy into the same buffer as the preceding frames.
    const BODY: [u8; 1000] = [7; 1000];

    const SETTINGS: Settings = Settings {
        streams_max: u32::MAX,
        keepalive_min_time: Duration::ZERO,
        keepalive_interval: None,
        keepalive_timeout: Duration::from_secs(20),
    };

    /// Counts what would be system calls.
    struct Counting {
        stream: DuplexStream,
        writes: Arc<AtomicUsize>,
    }

    impl AsyncRead for Counting {
        fn poll_read(
            mut self: Pin<&mut Self>,
            context: &mut Context<'_>,
            buffer: &mut ReadBuf<'_>,
        ) -> Poll<io::Result<()>> {
            Pin::new(&mut self.stream).poll_read(context, buffer)
        }
    }

    impl AsyncWrite for Counting {
        fn poll_write(
            mut self: Pin<&mut Self>,
            context: &mut Context<'_>,
            bytes: &[u8],
        ) -> Poll<io::Result<usize>> {
            self.writes.fetch_add(1, Relaxed);
            Pin::new(&mut self.stream).poll_write(context, bytes)
        }

        fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
            Pin::new(&mut self.stream).poll_flush(context)
        }

        fn poll_shutdown(
            mut self: Pin<&mut Self>,
            context: &mut Context<'_>,
        ) -> Poll<io::Result<()>> {
            Pin::new(&mut self.stream).poll_shutdown(context)
        }
    }

    #[tokio::test]
    async fn responses_to_simultaneous_requests_are_coalesced() {
        leave_together(1).await;
    }

    /// Uses the same runtime flavor as a member, whose LIFO slot runs a woken task next.
    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn responses_woken_by_the_same_event_are_coalesced() {
        leave_together(REQUESTS).await;
    }

    /// Requests are answered when `batch` of them wait.
    async fn leave_together(batch: usize) {
        let barrier = Arc::new(tokio::sync::Barrier::new(batch));
        let (client, stream) = tokio::io::duplex(1 << 20);
        let writes = Arc::<AtomicUsize>::default();
        let stream = Counting { stream, writes: writes.clone() };
        let (_stop, stopped) = watch::channel(false);
        let handler = move |_request: Request<Incoming>, activity: Arc<Activity>| {
            let barrier = barrier.clone();
            async move {
                barrier.wait().await;
                let answer = Response::new(Answer::Full(Bytes::from_static(&BODY)));
                Ok(answer.map(|answer| Call::open(activity).answer(answer)))
            }
        };
        let closing = Closing { stop: stopped, steering: Arc::default() };
        tokio::spawn(async move {
            serve(stream, &SETTINGS, false, Rejections::default(), handler, closing).await
        });
        let io = TokioIo::new(client);
        let (sender, connection) = handshake(TokioExecutor::new(), io).await.expect("HTTP/2");
        tokio::spawn(connection);
        let ask = || async {
            let request = Request::get("http://a/").body(Empty::<Bytes>::new()).expect("valid");
            let answer = sender.clone().send_request(request).await.expect("an answer");
            answer.into_body().collect().await.expect("all of it").to_bytes()
        };
        join_all((0..batch).map(|_| ask())).await;
        let before = writes.load(Relaxed);
        let answers = join_all((0..REQUESTS).map(|_| ask())).await;
        assert!(answers.iter().all(|answer| answer.as_ref() == BODY));
        let taken = writes.load(Relaxed) - before;
        assert!(taken < REQUESTS / 2, "{taken} writes for {REQUESTS} answers");
    }
}
