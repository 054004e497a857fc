//! A call with a stream of answers: one JSON object per line, `result` or, at the end, `error`.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use api::schema::{Call, Message};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use futures::future::BoxFuture;
use http::{HeaderMap, Response};
use http_body::{Body, Frame as BodyFrame};
use tokio::sync::mpsc;
use tonic::Status;

use super::encode::Encoder;
use super::unary::{unwritable, with_body};
use super::value_stream::Requests;
use super::{errors, headers};
use crate::member::Member;
use crate::routes::grpc;
use transport::rpc::caller::{Caller, Connection, Entry};
use transport::rpc::frame::{Frame, PREFIX_BYTES};
use transport::rpc::method::{Kind, Method};
use transport::rpc::read_message::announced;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::{Answer, Frames};
use transport::rpc::status::Failure;

/// Requests read before the call takes them.
const REQUESTS_AHEAD: usize = 4;

const RESULT: &[u8] = b"{\"result\":";
const RESULT_END: &[u8] = b"}\n";

/// Answers with lines.
pub async fn serve<B>(
    member: &Arc<Member>,
    connection: &Connection,
    method: Method,
    call: &'static Call,
    headers: &HeaderMap,
    body: B,
) -> Response<Answer>
where
    B: Body<Data = Bytes> + Send + Unpin + 'static,
{
    let requests = Requests::new(body, call.request, member.limits.message_bytes_max());
    let opened = open(member, connection, method, call, headers, requests).await;
    match opened {
        Ok(lines) => respond(lines).await,
        Err(Refused::Request(failure)) => errors::answer(&failure),
        Err(Refused::Call(failure)) => errors::of_stream(&failure),
    }
}

/// Why a stream could not be opened.
pub enum Refused {
    /// The first request cannot be read.
    Request(Failure),
    /// The call itself failed.
    Call(Failure),
}

/// Opens the call. The returned [`Lines`] reads the requests after the first one.
///
/// # Errors
/// The error to return to the client.
pub async fn open<B>(
    member: &Arc<Member>,
    connection: &Connection,
    method: Method,
    call: &'static Call,
    headers: &HeaderMap,
    mut requests: Requests<B>,
) -> Result<Lines, Refused>
where
    B: Body<Data = Bytes> + Send + Unpin + 'static,
{
    let (sender, receiver) = mpsc::channel(REQUESTS_AHEAD);
    let pump: Option<Pump> = if method.kind() == Kind::BidiStream {
        let first = requests.first().await.map_err(Refused::Request)?;
        first.map(|first| pump(Some(first), Some(requests), sender))
    } else {
        let only = requests.only().await.map_err(Refused::Request)?;
        Some(pump::<B>(Some(only), None, sender))
    };
    let metadata = headers::of(headers);
    let caller = Caller { connection, headers: &metadata, entry: Entry::Gateway };
    let mut lines = Lines::new(call.response, pump);
    // Some calls read their request before they open, so poll the pump concurrently.
    let opening = grpc::open(member, method, &caller, RequestBody::Made(receiver));
    let mut opening = std::pin::pin!(opening);
    let opened = std::future::poll_fn(|context| {
        lines.poll_pump(context);
        opening.as_mut().poll(context)
    });
    lines.frames = Some(opened.await.map_err(Refused::Call)?);
    Ok(lines)
}

/// Reads requests and hands them to the call; resolves at their end.
type Pump = BoxFuture<'static, ()>;

fn pump<B>(
    first: Option<Vec<u8>>,
    requests: Option<Requests<B>>,
    calls: mpsc::Sender<Bytes>,
) -> Pump
where
    B: Body<Data = Bytes> + Send + Unpin + 'static,
{
    Box::pin(async move {
        let mut message = first;
        let mut requests = requests;
        while let Some(encoded) = message {
            if calls.send(framed(&encoded)).await.is_err() {
                return;
            }
            // As in grpc-gateway, an invalid request ends the request stream but not the response stream.
            message = match &mut requests {
                Some(requests) => requests.first().await.ok().flatten(),
                None => None,
            };
        }
    })
}

/// The message with gRPC's prefix.
fn framed(message: &[u8]) -> Bytes {
    let mut frame = BytesMut::with_capacity(PREFIX_BYTES + message.len());
    frame.put_u8(0);
    frame.put_u32(u32::try_from(message.len()).expect("requests are bounded far below 4 GiB"));
    frame.put_slice(message);
    frame.freeze()
}

/// Waits for the first line, which determines the HTTP status.
async fn respond(mut lines: Lines) -> Response<Answer> {
    match std::future::poll_fn(|context| lines.poll_line(context)).await {
        Some(Ok(first)) => {
            lines.first = Some(first);
            with_body(Answer::Frames(Box::pin(lines)))
        }
        None => with_body(Answer::Empty),
        Some(Err(failure)) => errors::of_stream(&failure),
    }
}

/// A call's responses as JSON lines; polling it also reads the client's requests. It applies backpressure:
/// the next response is read only after the client has taken the previous one.
pub struct Lines {
    schema: &'static Message,
    /// `None` at the end of the requests.
    pump: Option<Pump>,
    /// `None` at the end of the answers.
    frames: Option<Frames>,
    /// Answers that are not written yet, with gRPC's prefix.
    unwritten: Bytes,
    /// A line that was produced before the body was first polled.
    first: Option<Vec<u8>>,
}

impl Lines {
    fn new(schema: &'static Message, pump: Option<Pump>) -> Self {
        let unwritten = Bytes::new();
        Self { schema, pump, frames: None, unwritten, first: None }
    }

    /// The next line, whole; a failure is the last item.
    ///
    /// Some clients treat each body chunk or WebSocket message as one response. Each returned item becomes
    /// one chunk or message, so it is always exactly one line.
    pub fn poll_line(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Vec<u8>, Failure>>> {
        self.poll_pump(context);
        loop {
            match self.line() {
                Ok(Some(line)) => return Poll::Ready(Some(Ok(line))),
                Ok(None) => {}
                Err(failure) => return Poll::Ready(Some(Err(self.end(failure)))),
            }
            let Some(frames) = &mut self.frames else { return Poll::Ready(None) };
            match ready!(frames.as_mut().poll_frame(context)) {
                None => self.frames = None,
                Some(Err(status)) => {
                    let failure = failure_of(&status);
                    return Poll::Ready(Some(Err(self.end(failure))));
                }
                Some(Ok(frame)) => {
                    if let Err(failure) = self.take(frame) {
                        return Poll::Ready(Some(Err(self.end(failure))));
                    }
                }
            }
        }
    }

    fn poll_pump(&mut self, context: &mut Context<'_>) {
        if self.pump.as_mut().is_some_and(|pump| pump.as_mut().poll(context).is_ready()) {
            self.pump = None;
        }
    }

    /// Takes a frame of the call: answers, or how it ended.
    fn take(&mut self, frame: BodyFrame<Frame>) -> Result<(), Failure> {
        match frame.into_data() {
            Ok(data) => self.unwritten = data.into_bytes(),
            Err(frame) => {
                self.frames = None;
                let trailers = frame.into_trailers().unwrap_or_default();
                if let Some(status) = Status::from_header_map(&trailers)
                    && status.code() != tonic::Code::Ok
                {
                    return Err(failure_of(&status));
                }
            }
        }
        Ok(())
    }

    /// Writes the next of the answers that were taken.
    fn line(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        let Some(message) = self.next_message()? else { return Ok(None) };
        let mut line = RESULT.to_vec();
        let mut encoder = Encoder::new(self.schema, message);
        while encoder.piece(&mut line).map_err(|error| unwritable(&error))? {}
        line.extend_from_slice(RESULT_END);
        Ok(Some(line))
    }

    fn next_message(&mut self) -> Result<Option<Bytes>, Failure> {
        let Some(length) = announced(&self.unwritten, usize::MAX)? else { return Ok(None) };
        assert!(
            self.unwritten.len() >= PREFIX_BYTES + length,
            "every response frame ends at a message boundary"
        );
        self.unwritten.advance(PREFIX_BYTES);
        Ok(Some(self.unwritten.split_to(length)))
    }

    /// Nothing follows a failure.
    fn end(&mut self, failure: Failure) -> Failure {
        self.frames = None;
        self.pump = None;
        self.unwritten = Bytes::new();
        failure
    }
}

fn failure_of(status: &Status) -> Failure {
    Failure::new(status.code(), status.message().to_owned())
}

impl Body for Lines {
    type Data = Frame;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<BodyFrame<Frame>, Status>>> {
        let line = match self.first.take() {
            Some(first) => Some(Ok(first)),
            None => ready!(self.poll_line(context)),
        };
        Poll::Ready(line.map(|line| {
            let line = line.unwrap_or_else(|failure| errors::line(&failure));
            Ok(BodyFrame::data(Frame::plain(line.into())))
        }))
    }
}
