//! A client's gRPC connection while the member is down.

use std::time::Duration;

use api::etcdserverpb::{AuthenticateRequest, AuthenticateResponse, LeaseKeepAliveRequest};
use bytes::Bytes;
use client::{Frames, encode};
use futures::StreamExt;
use futures::future::poll_fn;
use futures::stream::FuturesUnordered;
use h2::server::SendResponse;
use h2::{Reason, RecvStream};
use http::{HeaderMap, HeaderValue, Request, Response};
use prost::Message;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;

use super::credentials::{Credentials, LoginVerdict};
use super::member::{Member, State};

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a client may take to close its connection once the member serves.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Calls of one connection. The client queues further ones.
const STREAMS_MAX: u32 = 4096;
const HEADER_BYTES_MAX: u32 = 64 << 10;
/// Of a login or a renewal.
const MESSAGE_BYTES_MAX: usize = 16 << 10;

/// gRPC's status codes.
const OK: u16 = 0;
const FAILED_PRECONDITION: u16 = 9;
const UNAVAILABLE: u16 = 14;

/// etcd's Go client logs in before it opens any stream. The member rejects this token, and the client logs in again.
const INVALID_TOKEN: &str = "takeover";

/// Returns when the client disconnects, or has been sent to the member.
pub async fn serve<S>(stream: S, member: &Member, credentials: &Credentials)
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let handshake = h2::server::Builder::new()
        .max_concurrent_streams(STREAMS_MAX)
        .max_header_list_size(HEADER_BYTES_MAX)
        .handshake::<_, Bytes>(transport::http2::compatible(stream));
    let Ok(Ok(mut connection)) = timeout(HANDSHAKE_TIMEOUT, handshake).await else { return };
    let mut calls = FuturesUnordered::new();
    loop {
        tokio::select! {
            // GOAWAY must precede the end of the held calls, or their retries would use this connection.
            biased;
            () = member.until(State::Serving) => break,
            Some(()) = calls.next() => {}
            accepted = connection.accept() => {
                let Some(Ok((request, response))) = accepted else { return };
                calls.push(call(request, response, member, credentials));
            }
        }
    }
    connection.graceful_shutdown();
    let close = async {
        while calls.next().await.is_some() {}
        while let Some(Ok((request, response))) = connection.accept().await {
            call(request, response, member, credentials).await;
        }
    };
    let _ = timeout(CLOSE_TIMEOUT, close).await;
}

async fn call(
    request: Request<RecvStream>,
    mut response: SendResponse<Bytes>,
    member: &Member,
    credentials: &Credentials,
) {
    let (head, body) = request.into_parts();
    let mut requests = Requests { body, frames: Frames::default() };
    let work = async {
        let outcome = match head.uri.path() {
            "/etcdserverpb.Lease/LeaseKeepAlive" => {
                confirm_renewals(&mut requests, &mut response, member).await
            }
            "/etcdserverpb.Auth/Authenticate" => {
                log_in(&mut requests, &mut response, member, credentials).await
            }
            _ => Ok(Progress::Held),
        };
        if matches!(outcome, Ok(Progress::Held)) {
            // An unread request would take the connection's flow-control window from the renewals.
            while requests.next_chunk().await.is_some() {}
            let _ = poll_fn(|context| response.poll_reset(context)).await;
        }
    };
    tokio::select! {
        biased;
        () = member.until(State::Serving) => {}
        () = work => return,
    }
    if head.uri.path() == "/etcdserverpb.Watch/Watch" {
        // gRPC would repeat a refused watch with the invalid token, and the member would cancel it permanently.
        let _ =
            response.send_response(headers(status(UNAVAILABLE, "the member has restarted")), true);
    } else {
        // Tells the client that the call had no effect, so gRPC repeats even a write.
        response.send_reset(Reason::REFUSED_STREAM);
    }
}

/// How far the bridge can serve a call.
enum Progress {
    Complete,
    /// The call waits for the member.
    Held,
}

async fn confirm_renewals(
    requests: &mut Requests,
    response: &mut SendResponse<Bytes>,
    member: &Member,
) -> Result<Progress, h2::Error> {
    let mut responses = response.send_response(headers(HeaderMap::new()), false)?;
    let mut end = status(OK, "");
    while let Some(LeaseKeepAliveRequest { id }) = requests.next().await {
        let Some(renewal) = member.confirm_renewal(id) else {
            end = status(UNAVAILABLE, "the member is restarting");
            continue;
        };
        let message = encode(&renewal);
        // Bounds the responses to a client that does not read.
        responses.reserve_capacity(message.len());
        while responses.capacity() < message.len() {
            poll_fn(|context| responses.poll_capacity(context)).await.ok_or(Reason::CANCEL)??;
        }
        responses.send_data(message, false)?;
    }
    responses.send_trailers(end)?;
    Ok(Progress::Complete)
}

async fn log_in(
    requests: &mut Requests,
    response: &mut SendResponse<Bytes>,
    member: &Member,
    credentials: &Credentials,
) -> Result<Progress, h2::Error> {
    let Some(AuthenticateRequest { name, password }) = requests.next().await else {
        return Ok(Progress::Held);
    };
    while requests.next_chunk().await.is_some() {}
    match credentials.verify(&name, password).await {
        LoginVerdict::Unverified => return Ok(Progress::Held),
        LoginVerdict::AuthDisabled => {
            let error = status(FAILED_PRECONDITION, api::Error::AuthNotEnabled.text());
            response.send_response(headers(error), true)?;
        }
        LoginVerdict::Verified => {
            let login =
                AuthenticateResponse { header: member.header(), token: INVALID_TOKEN.to_owned() };
            let mut responses = response.send_response(headers(HeaderMap::new()), false)?;
            responses.send_data(encode(&login), false)?;
            responses.send_trailers(status(OK, ""))?;
        }
    }
    Ok(Progress::Complete)
}

fn headers(mut fields: HeaderMap) -> Response<()> {
    fields.insert("content-type", HeaderValue::from_static("application/grpc"));
    let mut response = Response::new(());
    *response.headers_mut() = fields;
    response
}

fn status(code: u16, message: &str) -> HeaderMap {
    let mut fields = HeaderMap::new();
    fields.insert("grpc-status", HeaderValue::from(code));
    fields.insert("grpc-message", HeaderValue::from_str(message).expect("the texts are ASCII"));
    fields
}

/// The request messages of one call.
struct Requests {
    body: RecvStream,
    frames: Frames,
}

impl Requests {
    /// Returns `None` after the last message, and for an invalid or oversized one.
    async fn next<M: Message + Default>(&mut self) -> Option<M> {
        let mut received_bytes = 0;
        loop {
            if let Some(message) = self.frames.take().ok()? {
                return M::decode(message).ok();
            }
            if received_bytes > MESSAGE_BYTES_MAX {
                return None;
            }
            let chunk = self.next_chunk().await?;
            received_bytes += chunk.len();
            self.frames.push(chunk);
        }
    }

    async fn next_chunk(&mut self) -> Option<Bytes> {
        let chunk = self.body.data().await?.ok()?;
        self.body.flow_control().release_capacity(chunk.len()).ok()?;
        Some(chunk)
    }
}
