//! gRPC calls to a member over one HTTP/2 connection, with as few tasks per call as possible.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use h2::client::{Connection, ResponseFuture, SendRequest};
use h2::{Ping, PingPong, Reason, RecvStream, SendStream};
use http::{Request, Response, Uri};
use http_body::{Body, Frame};
use http_body_util::{BodyExt, Limited};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use transport::http2::WriteCoalescer;
use transport::rpc::request_body::RequestBody;

use super::identity::{self, Masking};

/// The same window as on the members: enough for a range of 1000 keys.
const STREAM_WINDOW_BYTES: u32 = 1 << 20;
/// HTTP/2's maximum. A client that stops reading holds its stream's window, and if those windows added up
/// to this one, every client's calls would stall.
const CONNECTION_WINDOW_BYTES: u32 = (1 << 31) - 1;

/// HTTP/2 pings that detect a member that has stopped responding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeepAlive {
    /// Time between pings; `None` sends none.
    pub interval: Option<Duration>,
    /// The connection is closed when a ping has no answer in this time.
    pub timeout: Duration,
    /// Also ping while no call is open. Members disconnect clients that keep doing so.
    pub while_idle: bool,
}

impl Default for KeepAlive {
    fn default() -> Self {
        let (interval, timeout) = (Some(Duration::from_secs(10)), Duration::from_secs(5));
        Self { interval, timeout, while_idle: false }
    }
}

/// The least time between a ping and a later one that checks the connection: the default of a member's
/// `--grpc-keepalive-min-time`.
const CHECK_INTERVAL_MIN: Duration = Duration::from_secs(5);

/// Bounds on reading a member's `/version` page.
const VERSION_WAIT_MAX: Duration = Duration::from_secs(5);
const VERSION_BYTES_MAX: usize = 4 << 10;

/// An open connection.
#[derive(Clone)]
pub struct Calls {
    requests: SendRequest<Bytes>,
    state: Arc<State>,
    masking: Masking,
}

#[derive(Default)]
struct State {
    has_ended: AtomicBool,
    /// Cloned by each call, so that the reference count shows the calls in flight.
    under_way: Arc<()>,
    /// The number of calls that have received their response headers.
    responses: AtomicU64,
    /// Requests a ping ahead of the keepalive interval.
    check: Notify,
}

impl State {
    fn has_calls(&self) -> bool {
        Arc::strong_count(&self.under_way) > 1
    }
}

/// A call that awaits its response headers. A client that times out drops it.
struct PendingCall<'a> {
    state: &'a State,
    /// [`State::responses`] when the call was sent.
    responses_before: u64,
    /// `None` once the call has an outcome.
    under_way: Option<Arc<()>>,
}

impl Drop for PendingCall<'_> {
    /// Doubts a connection on which no call has had a response since this abandoned one was sent.
    fn drop(&mut self) {
        let is_abandoned = self.under_way.take().is_some();
        if !is_abandoned || self.state.responses.load(Ordering::Relaxed) != self.responses_before {
            return;
        }
        if self.state.has_calls() {
            self.state.check.notify_one();
        } else {
            // Members disconnect a client that pings with no call open, and a new connection disturbs nobody.
            self.state.has_ended.store(true, Ordering::Release);
        }
    }
}

/// Why a call got no response.
pub enum Refused {
    /// The connection takes no calls any more.
    Closed(Box<Request<RequestBody>>),
    /// The member declined the call unprocessed.
    Declined(h2::Error),
    /// The call may have been carried out.
    Lost(h2::Error),
}

impl Calls {
    /// Performs the HTTP/2 handshake. The connection lasts until the member closes it or it has no more
    /// users.
    ///
    /// # Errors
    /// When the other end does not speak HTTP/2.
    pub async fn open<S>(stream: S, keepalive: KeepAlive) -> Result<Self, h2::Error>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let stream = WriteCoalescer::new(stream);
        let (requests, mut connection) = h2::client::Builder::new()
            .enable_push(false)
            .initial_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .handshake(stream.clone())
            .await?;
        let state = Arc::<State>::default();
        let pings = connection.ping_pong().expect("the ping handle is taken only once");
        host::task::spawn(drive(stream, connection, pings, keepalive, state.clone()));
        Ok(Self { requests, state, masking: Masking::Unneeded })
    }

    /// Hides the proxy's common name in all later calls, in the way that suits the server on this
    /// connection. `version` is the URL of its `/version` page.
    ///
    /// # Errors
    /// When the page does not arrive in time.
    pub async fn masked(self, version: Uri) -> std::io::Result<Self> {
        let mut request = Request::new(RequestBody::Whole(Bytes::new()));
        *request.uri_mut() = version;
        let read = async {
            let body = self.clone().call(request).await.ok()?.into_body();
            Some(Limited::new(body, VERSION_BYTES_MAX).collect().await.ok()?.to_bytes())
        };
        let page = timeout(VERSION_WAIT_MAX, read).await?;
        Ok(Self { masking: Masking::for_version_page(&page.unwrap_or_default()), ..self })
    }

    /// Whether the connection has closed, or must take no further calls.
    pub fn is_closed(&self) -> bool {
        self.state.has_ended.load(Ordering::Acquire)
    }

    /// Makes a call.
    ///
    /// # Errors
    /// If no response headers arrive.
    pub async fn call(
        self,
        request: Request<RequestBody>,
    ) -> Result<Response<CallAnswer>, Refused> {
        let Self { requests, state, masking } = self;
        let Ok(mut requests) = requests.ready().await else {
            state.has_ended.store(true, Ordering::Release);
            return Err(Refused::Closed(Box::new(request)));
        };
        let (mut head, mut body) = request.into_parts();
        let is_anonymous = masking.apply(&mut head);
        let has_no_body = body.is_end_stream();
        let sent = requests.send_request(Request::from_parts(head, ()), has_no_body);
        let (answer, mut rest) = sent.map_err(Refused::Lost)?;
        // Most requests have already arrived completely, and can be sent without a task.
        let first = if has_no_body { None } else { body.frame().now_or_never().flatten() };
        let mut is_over = has_no_body;
        match first.map(|frame| frame.map(Frame::into_data)) {
            Some(Ok(Ok(data))) => {
                is_over = body.is_end_stream();
                rest.send_data(data, is_over).map_err(Refused::Lost)?;
            }
            Some(Err(_)) => {
                is_over = true;
                rest.send_reset(Reason::CANCEL);
            }
            Some(Ok(Err(_))) | None => {}
        }
        // The member waits for the end of the stream, even if the body is empty.
        if !is_over {
            host::task::spawn(pass_on(body, rest));
        }
        let mut answer = response(answer, &state).await?;
        if is_anonymous {
            identity::explain_call(answer.headers_mut());
        }
        Ok(answer)
    }
}

/// Waits for the response headers of a call.
async fn response(answer: ResponseFuture, state: &State) -> Result<Response<CallAnswer>, Refused> {
    let responses_before = state.responses.load(Ordering::Relaxed);
    let under_way = Some(state.under_way.clone());
    let mut pending = PendingCall { state, responses_before, under_way };
    let outcome = answer.await;
    let under_way = pending.under_way.take().expect("set above");
    match outcome {
        Ok(answer) => {
            state.responses.fetch_add(1, Ordering::Relaxed);
            Ok(answer.map(|body| CallAnswer { body, _under_way: under_way }))
        }
        Err(error) if client::is_unprocessed(&error) => Err(Refused::Declined(error)),
        Err(error) => Err(Refused::Lost(error)),
    }
}

/// Runs the connection until it ends, or the member does not answer a ping.
async fn drive<S>(
    stream: WriteCoalescer<S>,
    connection: Connection<WriteCoalescer<S>, Bytes>,
    pings: PingPong,
    keepalive: KeepAlive,
    state: Arc<State>,
) where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let connection = std::pin::pin!(connection);
    // Connection errors surface through the calls.
    tokio::select! {
        () = stream.drive(connection) => {}
        () = keepalive_timeout(pings, keepalive, &state) => {}
    }
    state.has_ended.store(true, Ordering::Release);
}

/// Returns when a ping goes unanswered: a keepalive ping, or one that checks the connection after an abandoned call.
async fn keepalive_timeout(mut pings: PingPong, keepalive: KeepAlive, state: &State) {
    let mut next_check = Instant::now();
    loop {
        let interval = async {
            match keepalive.interval {
                Some(interval) => sleep(interval).await,
                None => std::future::pending().await,
            }
        };
        let check = async {
            sleep_until(next_check).await;
            state.check.notified().await;
        };
        tokio::select! {
            biased;
            () = interval => {}
            () = check => {}
        }
        if !keepalive.while_idle && !state.has_calls() {
            continue;
        }
        next_check = Instant::now() + CHECK_INTERVAL_MIN;
        if !matches!(timeout(keepalive.timeout, pings.ping(Ping::opaque())).await, Ok(Ok(_))) {
            return;
        }
    }
}

/// Forwards the rest of the client's request body, subject to the member's flow control.
async fn pass_on(mut body: RequestBody, mut stream: SendStream<Bytes>) {
    loop {
        let next = poll_fn(|context| match stream.poll_reset(context) {
            Poll::Ready(_) => Poll::Ready(Err(())),
            Poll::Pending => Pin::new(&mut body).poll_frame(context).map(Ok),
        });
        let sent = match next.await {
            Ok(Some(Ok(frame))) => match frame.into_data() {
                Ok(data) => send(&mut stream, data).await,
                // Clients of gRPC have no trailers.
                Err(_) => continue,
            },
            Ok(None) => return drop(stream.send_data(Bytes::new(), true)),
            Ok(Some(Err(_))) => return stream.send_reset(Reason::CANCEL),
            Err(()) => return,
        };
        if sent.is_none() {
            return;
        }
    }
}

/// `None` when the member takes no more.
async fn send(stream: &mut SendStream<Bytes>, mut data: Bytes) -> Option<()> {
    while !data.is_empty() {
        stream.reserve_capacity(data.len());
        let room = poll_fn(|context| stream.poll_capacity(context)).await?.ok()?;
        stream.send_data(data.split_to(room.min(data.len())), false).ok()?;
    }
    Some(())
}

/// A member's streamed response body.
pub struct CallAnswer {
    body: RecvStream,
    _under_way: Arc<()>,
}

impl Body for CallAnswer {
    type Data = Bytes;
    type Error = h2::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        if let Some(data) = ready!(self.body.poll_data(context)) {
            let data = data.inspect(|data| {
                // Fails only when the stream is over.
                let _ = self.body.flow_control().release_capacity(data.len());
            });
            return Poll::Ready(Some(data.map(Frame::data)));
        }
        let trailers = ready!(self.body.poll_trailers(context));
        Poll::Ready(trailers.transpose().map(|trailers| trailers.map(Frame::trailers)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::DuplexStream;
    use tokio::sync::mpsc;

    use super::*;

    const LIMIT: Duration = Duration::from_secs(20);

    /// A server that echoes each request body once it is complete.
    async fn echo(stream: DuplexStream) {
        let mut connection = h2::server::handshake(stream).await.expect("HTTP/2");
        while let Some(Ok((request, mut respond))) = connection.accept().await {
            host::task::spawn(async move {
                let (mut body, mut heard) = (request.into_body(), Vec::new());
                while let Some(data) = body.data().await {
                    heard.extend_from_slice(&data.expect("request data"));
                }
                let mut answer = respond.send_response(Response::new(()), false).expect("open");
                answer.send_data(heard.into(), true).expect("open");
            });
        }
    }

    #[tokio::test]
    async fn request_body_and_its_end_are_forwarded_regardless_of_timing() {
        let (near, far) = tokio::io::duplex(64 << 10);
        host::task::spawn(echo(far));
        let calls = Calls::open(near, KeepAlive::default()).await.expect("HTTP/2");
        for (before, after) in [(0, 0), (1, 0), (2, 0), (0, 2), (1, 1)] {
            let (sender, body) = mpsc::channel(4);
            let say = |count: usize| {
                for _ in 0..count {
                    sender
                        .try_send(Bytes::from_static(b"word "))
                        .expect("the channel has capacity");
                }
            };
            say(before);
            let request = Request::post("http://a/b").body(RequestBody::Made(body)).expect("valid");
            let answer = host::task::spawn(calls.clone().call(request));
            tokio::task::yield_now().await;
            say(after);
            drop(sender);
            let answer = timeout(LIMIT, answer).await.expect("in time").expect("no panic");
            let Ok(answer) = answer else { panic!("{before} and {after}: no answer") };
            let heard = answer.into_body().collect().await.expect("the whole body").to_bytes();
            assert_eq!(heard, "word ".repeat(before + after), "{before} and {after}");
        }
    }
}
