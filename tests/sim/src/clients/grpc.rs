//! A gRPC client over the simulated network.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use api::etcdserverpb::ResponseHeader;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use h2::client::SendRequest;
use h2::{RecvStream, SendStream};
use http::HeaderMap;
use prost::Message;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::linearizable;
use super::optional::auth;
use crate::machine::clock;
use crate::machine::network::{MachineId, Network};
use crate::state::freshness::Baseline;
use crate::{guards, restrictions, trace};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a client waits for a response by default. A member gives up later, after 7 s or more.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);

/// How often a call logs in again and repeats its request.
const LOGINS_MAX: usize = 3;

/// HTTP/2's initial flow control window.
pub const DEFAULT_WINDOW_BYTES: u32 = 65_535;

/// The length of the flag and the size that precede each message.
const PREFIX_BYTES: usize = 5;

pub struct Connection {
    /// The server at the other end.
    pub server: MachineId,
    /// How long [`Self::unary`] waits for the response.
    pub request_timeout: Duration,
    /// Requests tell the server of `request_timeout`, in `grpc-timeout`.
    pub sends_timeout: bool,
    pub user_agent: Option<&'static str>,
    /// The auth token that every request carries.
    pub token: Option<String>,
    /// The user as whom [`Self::unary`] logs in when the token is refused.
    user: Option<String>,
    /// The token of that login, which replaces `token`.
    new_token: RefCell<Option<String>>,
    requests: SendRequest<Bytes>,
    /// Dropping it closes the connection.
    task: JoinSet<Result<(), h2::Error>>,
}

/// Every response but that of `RangeStream` begins like this.
#[derive(Message)]
pub struct AnyResponse {
    #[prost(message, optional, tag = "1")]
    pub header: Option<ResponseHeader>,
}

/// A call whose requests are still open.
pub struct Call {
    requests: SendStream<Bytes>,
    responses: RecvStream,
    unread: BytesMut,
}

impl Connection {
    pub async fn open(
        network: Network,
        from: MachineId,
        server: MachineId,
        address: SocketAddr,
    ) -> Result<Self> {
        Self::open_with_window(network, from, server, address, DEFAULT_WINDOW_BYTES).await
    }

    /// The server can send `window_bytes` on each stream ahead of what the client has read.
    pub async fn open_with_window(
        network: Network,
        from: MachineId,
        server: MachineId,
        address: SocketAddr,
        window_bytes: u32,
    ) -> Result<Self> {
        auth::log_in(Self::open_anonymously(network, from, server, address, window_bytes).await?)
            .await
    }

    /// Sends no request, so it succeeds also with a member that cannot log a user in.
    pub async fn open_anonymously(
        network: Network,
        from: MachineId,
        server: MachineId,
        address: SocketAddr,
        window_bytes: u32,
    ) -> Result<Self> {
        let stream = timeout(CONNECT_TIMEOUT, network.clone().connect(from, address)).await??;
        // The checks attribute each response to `server`, but addresses can be swapped between two attempts to connect.
        if network.lock().interface(server).ip != address.ip() {
            trace::count("client connects to an address that has moved");
            bail!("the address has moved");
        }
        let mut builder = h2::client::Builder::new();
        // Announcing the default would only lengthen the handshake.
        if window_bytes != DEFAULT_WINDOW_BYTES {
            builder.initial_window_size(window_bytes);
        }
        let (requests, driver) = builder.handshake::<_, Bytes>(stream).await?;
        let mut connection = Self::new(server, requests, None);
        connection.task.spawn(driver);
        Ok(connection)
    }

    /// A connection whose I/O the caller drives.
    pub fn new(server: MachineId, requests: SendRequest<Bytes>, token: Option<String>) -> Self {
        Self {
            server,
            request_timeout: REQUEST_TIMEOUT,
            sends_timeout: false,
            user_agent: None,
            token,
            user: Some(auth::ROOT.to_owned()),
            new_token: RefCell::default(),
            requests,
            task: JoinSet::new(),
        }
    }

    /// Replaces root's token. Without a `user`, the connection keeps `token` also when it is refused.
    pub fn use_token(&mut self, token: String, user: Option<&str>) {
        (self.token, self.user) = (Some(token), user.map(str::to_owned));
        self.new_token.take();
    }

    /// Sends one request to a method such as `KV/Put` or `v3lockpb.Lock/Lock`, and returns the first response.
    ///
    /// If the token is refused, logs in and sends the request again, as etcd's Go client does. A refused write that was
    /// applied therefore shows as one that was applied twice.
    pub async fn unary<R: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<R> {
        let attempts = async {
            let mut outcome = self.unary_once(method, request).await;
            for _ in 0..LOGINS_MAX {
                let is_refused = outcome.as_ref().is_err_and(auth::is_token_refused);
                let (true, Some(user)) = (is_refused, &self.user) else { break };
                let Ok(token) = auth::authenticate(self, user).await else { break };
                self.new_token.replace(Some(token));
                trace::count("client retry with a new token");
                outcome = self.unary_once(method, request).await;
            }
            outcome
        };
        timeout(self.request_timeout, attempts).await?
    }

    /// As [`Self::unary`], without a login.
    pub async fn unary_once<R: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<R> {
        let (sent_at, baseline) = (clock::now(), Baseline::now());
        let call = async { self.begin(method, request, true, false).await?.only_encoded().await };
        let response = timeout(self.request_timeout, call).await??;
        restrictions::note_success(self.server, method, sent_at);
        if let Some(header) = linearizable::header(method, request, &response) {
            baseline.check(method, &header);
        }
        Ok(decode(response))
    }

    /// Opens a stream. Half of them require a leader.
    pub async fn stream(&self, method: &str, request: &impl Message) -> Result<Call> {
        timeout(REQUEST_TIMEOUT, self.begin(method, request, false, rand::random())).await?
    }

    /// Sends the first request, and waits for the response headers without a timeout.
    pub async fn begin(
        &self,
        method: &str,
        request: &impl Message,
        is_last: bool,
        requires_leader: bool,
    ) -> Result<Call> {
        let package = if method.contains('.') { "" } else { "etcdserverpb." };
        let mut head = http::Request::post(format!("http://member/{package}{method}"));
        if let Some(token) = self.new_token.borrow().as_ref().or(self.token.as_ref()) {
            head = head.header("token", token.as_str());
        } else if method == "Auth/AuthEnable" {
            // v2 authentication may be on already.
            head = head.header("authorization", super::optional::V2_ROOT.authorization());
        }
        if let Some(user_agent) = self.user_agent {
            head = head.header("user-agent", user_agent);
        }
        if self.sends_timeout {
            head = head.header("grpc-timeout", format!("{}u", self.request_timeout.as_micros()));
        }
        if requires_leader {
            head = head.header("hasleader", "true");
        }
        let head =
            head.header("content-type", "application/grpc").header("te", "trailers").body(())?;
        let (response, mut requests) =
            self.requests.clone().ready().await?.send_request(head, false)?;
        requests.send_data(encode(request), is_last)?;
        let (head, responses) = response.await?.into_parts();
        if head.headers.contains_key("grpc-status") {
            bail!("{}", message_of(&head.headers));
        }
        Ok(Call { requests, responses, unread: BytesMut::new() })
    }
}

impl Call {
    pub fn send(&mut self, request: &impl Message) -> Result<()> {
        Ok(self.requests.send_data(encode(request), false)?)
    }

    /// Sends all `requests` in one HTTP/2 DATA frame.
    pub fn send_together(&mut self, requests: &[impl Message]) -> Result<()> {
        let frames: Vec<Bytes> = requests.iter().map(encode).collect();
        Ok(self.requests.send_data(frames.concat().into(), false)?)
    }

    /// Whether a part of the next response has arrived.
    pub fn is_within_response(&self) -> bool {
        !self.unread.is_empty()
    }

    /// The next response. Cancel safe. The end of the stream is an error.
    pub async fn next<R: Message + Default>(&mut self) -> Result<R> {
        self.next_encoded().await.map(decode)
    }

    /// The response of a unary call. A long one that fails midway is a whole message too, so the status decides.
    async fn only_encoded(mut self) -> Result<Bytes> {
        let response = self.next_encoded().await?;
        while self.responses.data().await.transpose()?.is_some() {}
        let trailers = self.responses.trailers().await?.context("no status")?;
        if trailers.get("grpc-status").is_none_or(|status| status != "0") {
            bail!("{}", message_of(&trailers));
        }
        Ok(response)
    }

    async fn next_encoded(&mut self) -> Result<Bytes> {
        loop {
            let length = self.unread.get(1..PREFIX_BYTES).map(|mut size| size.get_u32() as usize);
            if let Some(length) = length.filter(|length| self.unread.len() >= PREFIX_BYTES + length)
            {
                self.unread.advance(PREFIX_BYTES);
                return Ok(self.unread.split_to(length).freeze());
            }
            let Some(chunk) = self.responses.data().await.transpose()? else {
                bail!("{}", message_of(&self.responses.trailers().await?.context("no status")?));
            };
            self.responses.flow_control().release_capacity(chunk.len())?;
            self.unread.extend_from_slice(&chunk);
        }
    }
}

/// Whether HTTP/2 guarantees that the server has not processed a failed call: it has refused the stream, or its GOAWAY
/// names an earlier stream as the last (RFC 9113, section 8.7).
pub fn is_unprocessed(error: &anyhow::Error) -> bool {
    let Some(error) = error.downcast_ref::<h2::Error>() else { return false };
    error.is_remote() && (error.is_go_away() || error.reason() == Some(h2::Reason::REFUSED_STREAM))
}

fn decode<R: Message + Default>(bytes: Bytes) -> R {
    R::decode(bytes).expect("members send valid messages")
}

fn encode(message: &impl Message) -> Bytes {
    let mut frame = BytesMut::new();
    frame.put_u8(0);
    frame.put_u32(message.encoded_len() as u32);
    message.encode(&mut frame).expect("the buffer grows");
    frame.freeze()
}

fn message_of(status: &HeaderMap) -> String {
    let text = status.get("grpc-message").map(|text| String::from_utf8_lossy(text.as_bytes()));
    let text = text.unwrap_or_default().into_owned();
    guards::observe(&text.replace("%20", " ").replace("%3A", ":"));
    text
}
