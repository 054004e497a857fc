//! Streams for web pages, which cannot read an answer while they still send: the same lines, each
//! as a message, over a WebSocket (RFC 6455).
//!
//! As with etcd's proxy, a request is a message and its method is POST whatever the handshake says.
//! A page cannot set headers, so a token may come as a second sub-protocol after `Bearer`.

use std::sync::Arc;

use api::schema::Call;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use http::header::{
    AUTHORIZATION, CONNECTION, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_PROTOCOL,
    SEC_WEBSOCKET_VERSION, UPGRADE,
};
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode};
use http_body::Frame as BodyFrame;
use http_body_util::StreamBody;
use hyper::body::Incoming;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use sha1::{Digest, Sha1};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tonic::Code;

use super::errors;
use super::stream::{self, Lines, Refused};
use super::value_stream::{self, Requests};
use super::websocket_keepalive::{self, Reader, Writer};
use crate::member::Member;
use crate::member::identify::http_rules::WEBSOCKETS_MAX;
use transport::listener::DRAIN_MAX;
use transport::rpc::caller::Connection;
use transport::rpc::method::Method;
use transport::rpc::response_body::Answer;
use transport::rpc::status::Failure;

/// Messages read before the call takes them.
const MESSAGES_AHEAD: usize = 4;

/// What the key is hashed with (RFC 6455, section 1.3).
const GUID: &[u8] = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

type Io = TokioIo<Upgraded>;

/// Whether the client asks for a WebSocket.
pub fn is_asked_for<B>(request: &Request<B>) -> bool {
    let has = |name: HeaderName, word: &str| {
        let words = request.headers().get_all(name).into_iter().filter_map(|it| it.to_str().ok());
        words.flat_map(|it| it.split(',')).any(|it| it.trim().eq_ignore_ascii_case(word))
    };
    has(UPGRADE, "websocket") && has(CONNECTION, "upgrade")
}

/// Accepts the WebSocket handshake and serves the stream after the upgrade.
pub fn serve(
    member: &Arc<Member>,
    connection: &Connection,
    method: Method,
    call: &'static Call,
    mut request: Request<Incoming>,
) -> Response<Answer> {
    let mut response = match handshake(request.headers()) {
        Ok(response) => response,
        Err(failure) => return errors::answer(&failure),
    };
    let Ok(permit) = member.web.sockets.clone().try_acquire_owned() else {
        let text = format!("more than {WEBSOCKETS_MAX} WebSockets are open: close some");
        return errors::answer(&Failure::new(Code::Unavailable, text));
    };
    let mut headers = request.headers().clone();
    if let Some((protocol, token)) = token(&headers) {
        headers.insert(AUTHORIZATION, token);
        response.headers_mut().insert(SEC_WEBSOCKET_PROTOCOL, protocol);
    }
    let upgrade = hyper::upgrade::on(&mut request);
    let stream =
        Stream { member: member.clone(), connection: connection.clone(), method, call, headers };
    host::task::spawn(async move {
        if let Ok(upgraded) = upgrade.await {
            stream.run(upgraded, permit).await;
        }
    });
    response
}

fn handshake(headers: &HeaderMap) -> Result<Response<Answer>, Failure> {
    if headers.get(SEC_WEBSOCKET_VERSION).is_none_or(|version| version != "13") {
        return Err(errors::invalid("expected version 13 of the WebSocket protocol"));
    }
    let Some(key) = headers.get(SEC_WEBSOCKET_KEY) else {
        return Err(errors::invalid("the WebSocket handshake has no Sec-WebSocket-Key"));
    };
    let mut response = Response::new(Answer::Empty);
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    let answered = response.headers_mut();
    answered.insert(UPGRADE, HeaderValue::from_static("websocket"));
    answered.insert(CONNECTION, HeaderValue::from_static("Upgrade"));
    answered.insert(SEC_WEBSOCKET_ACCEPT, accept(key.as_bytes()));
    Ok(response)
}

fn accept(key: &[u8]) -> HeaderValue {
    let digest = Sha1::new().chain_update(key).chain_update(GUID).finalize();
    let text = BASE64_STANDARD.encode(digest);
    HeaderValue::try_from(text).expect("base64 is a header value")
}

/// `Bearer, <token>`: the protocol to agree to, and the token as a header.
fn token(headers: &HeaderMap) -> Option<(HeaderValue, HeaderValue)> {
    let asked = headers.get(SEC_WEBSOCKET_PROTOCOL)?.to_str().ok()?;
    let (scheme, token) = asked.split_once(',')?;
    let scheme = Some(scheme.trim()).filter(|scheme| *scheme == "Bearer")?;
    let token = HeaderValue::try_from(format!("{scheme} {}", token.trim())).ok()?;
    Some((HeaderValue::from_static("Bearer"), token))
}

/// The streaming call to serve over a WebSocket.
struct Stream {
    member: Arc<Member>,
    connection: Connection,
    method: Method,
    call: &'static Call,
    headers: HeaderMap,
}

impl Stream {
    /// Serves the stream until the call or the client ends it, or until shortly after the member stops.
    async fn run(self, upgraded: Upgraded, _permit: OwnedSemaphorePermit) {
        let mut stop = self.member.stop.subscribe();
        let stopped = async {
            let _ = stop.wait_for(|stop| *stop).await;
            tokio::time::sleep(DRAIN_MAX).await;
        };
        let message_bytes_max =
            value_stream::json_bytes_max(self.member.limits.message_bytes_max());
        let config = WebSocketConfig::default()
            .max_message_size(Some(message_bytes_max))
            .max_frame_size(Some(message_bytes_max))
            // No write buffering: each message is sent at once.
            .write_buffer_size(0);
        let io = TokioIo::new(upgraded);
        let socket = WebSocketStream::from_raw_socket(io, Role::Server, Some(config)).await;
        let (writer, reader) = websocket_keepalive::split(socket);
        let (messages, body) = mpsc::channel(MESSAGES_AHEAD);
        tokio::select! {
            () = read(reader, messages) => {}
            () = self.answer(writer, body) => {}
            () = stopped => {}
        }
    }

    async fn answer(&self, mut writer: Writer<Io>, messages: mpsc::Receiver<Bytes>) {
        let frames = futures::stream::unfold(messages, |mut messages| async {
            let message = messages.recv().await?;
            Some((Ok::<_, std::convert::Infallible>(BodyFrame::data(message)), messages))
        });
        let body = StreamBody::new(Box::pin(frames));
        let limit = self.member.limits.message_bytes_max();
        let requests = Requests::new(body, self.call.request, limit).urgent();
        let Self { member, connection, method, call, headers } = self;
        let opened = stream::open(member, connection, *method, call, headers, requests).await;
        let last = match opened {
            Ok(lines) => send_all(lines, &mut writer).await,
            Err(Refused::Request(failure) | Refused::Call(failure)) => Some(failure),
        };
        if let Some(failure) = last {
            // The socket is closed next, whether or not this send succeeds.
            let _ = writer.send(text(&errors::line(&failure))).await;
        }
        writer.close().await;
    }
}

/// Forwards the client's messages until the connection closes. The socket stays open when the call
/// accepts no more requests, because it may still respond.
async fn read(mut reader: Reader<Io>, messages: mpsc::Sender<Bytes>) {
    while let Some(message) = reader.next().await {
        let is_request = message.is_text() || message.is_binary();
        if is_request && messages.send(message.into_data()).await.is_err() {
            tracing::trace!("dropped a WebSocket request: the call accepts no more requests");
        }
    }
}

/// Sends every line as a message; a failure is the last thing to say.
async fn send_all(mut lines: Lines, writer: &mut Writer<Io>) -> Option<Failure> {
    loop {
        let next = std::future::poll_fn(|context| lines.poll_line(context));
        match writer.wait_for(next).await?? {
            // Every message is flushed before the next one is taken from the call.
            Ok(line) => writer.send(text(&line)).await?,
            Err(failure) => return Some(failure),
        }
    }
}

fn text(line: &[u8]) -> Message {
    Message::text(String::from_utf8_lossy(line.trim_ascii_end()).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(headers: &[(&str, &str)]) -> Request<()> {
        let mut builder = Request::get("/v3/watch");
        for (name, value) in headers {
            builder = builder.header(*name, *value);
        }
        builder.body(()).expect("a request")
    }

    #[test]
    fn handshake_is_distinguished_from_a_plain_request() {
        assert!(is_asked_for(&request(&[("upgrade", "WebSocket"), ("connection", "Upgrade")])));
        let firefox = [("upgrade", "websocket"), ("connection", "keep-alive, Upgrade")];
        assert!(is_asked_for(&request(&firefox)));
        assert!(!is_asked_for(&request(&[("upgrade", "h2c"), ("connection", "Upgrade")])));
        assert!(!is_asked_for(&request(&[("upgrade", "websocket")])));
    }

    #[test]
    fn accept_key_follows_rfc_6455() {
        // The example of RFC 6455, section 1.3.
        assert_eq!(accept(b"dGhlIHNhbXBsZSBub25jZQ=="), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
        let whole =
            request(&[("sec-websocket-version", "13"), ("sec-websocket-key", "x")]).into_parts().0;
        let response = handshake(&whole.headers).expect("a valid handshake");
        assert_eq!(response.status(), StatusCode::SWITCHING_PROTOCOLS);
        for broken in [("sec-websocket-version", "13"), ("sec-websocket-key", "x")] {
            assert!(handshake(request(&[broken]).headers()).is_err());
        }
    }

    #[test]
    fn token_can_be_sent_as_a_subprotocol() {
        let token = |protocols| token(request(&[("sec-websocket-protocol", protocols)]).headers());
        let (protocol, header) = token("Bearer, abc.1").expect("a token");
        assert_eq!(
            (protocol.as_bytes(), header.as_bytes()),
            (&b"Bearer"[..], &b"Bearer abc.1"[..])
        );
        assert!(token("Bearer").is_none() && token("chat, abc").is_none());
    }
}
