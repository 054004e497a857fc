//! One HTTP/2 connection to one endpoint, re-established when it breaks or a call on it times out.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use h2::RecvStream;
use h2::client::SendRequest;
use http::header::{CONTENT_TYPE, HeaderValue, TE};
use http::{HeaderMap, Request, Response, Uri};
use tokio::sync::Mutex;
use tokio::task::LocalSet;
use tokio::time::timeout;
use transport::shedding;

use crate::cause::{Cause, CauseKind, REFUSED};
use crate::connect::open;
use crate::credentials::Address;
use crate::error::{AttemptError, is_unprocessed};
use crate::reply::receive;
use crate::shared_connection::{ConnectionState, ResponseWait, SharedConnection};
use crate::status::{check_head, check_trailers};
use crate::{CallError, Credentials, Keep, KeepAlive, Method, Reply, SetupError, Stream};

/// The default connect timeout.
const CONNECT_MAX: Duration = Duration::from_secs(2);

/// A connection, shared by the clients of one thread. Lives on a `LocalSet`.
pub struct Channel {
    address: Address,
    credentials: Credentials,
    /// Metadata sent with every call: the auth token and anything set by `add_metadata`.
    metadata: RefCell<HeaderMap>,
    connect_max: Duration,
    keepalive: Option<KeepAlive>,
    /// Prepared once: the parts of every request's pseudo-headers.
    uris: Vec<Uri>,
    connection: RefCell<Option<SharedConnection>>,
    /// Held while connecting, so that many waiting clients make one new connection.
    connecting: Mutex<()>,
}

impl Channel {
    /// A channel to `host:port`, also with the scheme before it, or to `unix://` and a path; not connected yet.
    ///
    /// # Errors
    /// When the endpoint is no such address, or its scheme is not that of the credentials.
    pub fn new(endpoint: &str, credentials: &Credentials) -> Result<Self, SetupError> {
        let (scheme, address) = credentials.address(endpoint)?;
        let uris = Method::ALL.iter().map(|method| {
            Uri::builder()
                .scheme(scheme)
                .authority(address.authority())
                .path_and_query(method.path())
                .build()
        });
        let uris = uris
            .collect::<Result<_, _>>()
            .map_err(|_| SetupError::Given(format!("endpoint {endpoint:?} is not host:port")))?;
        let channel = Self {
            address,
            credentials: credentials.clone(),
            metadata: RefCell::default(),
            connect_max: CONNECT_MAX,
            keepalive: None,
            uris,
            connection: RefCell::new(None),
            connecting: Mutex::new(()),
        };
        if let Some(token) = &credentials.token {
            channel.add_metadata("token", token.clone());
        }
        Ok(channel)
    }

    /// Gives up connecting after this time instead of 2 s.
    #[must_use]
    pub fn with_connect_timeout(mut self, limit: Duration) -> Self {
        self.connect_max = limit;
        self
    }

    /// Enables keepalive pings on future connections.
    #[must_use]
    pub fn with_keepalive(mut self, keepalive: KeepAlive) -> Self {
        self.keepalive = Some(keepalive);
        self
    }

    /// Sends this metadata with every later call, replacing any value of the same name.
    pub fn add_metadata(&self, name: &'static str, value: HeaderValue) {
        self.metadata.borrow_mut().insert(name, value);
    }

    /// Stops sending the metadata of this name.
    pub fn remove_metadata(&self, name: &'static str) {
        self.metadata.borrow_mut().remove(name);
    }

    /// Connects if not connected.
    ///
    /// # Errors
    /// [`CallError::Transport`] when nobody listens or the handshake fails.
    pub async fn connect(&self) -> Result<(), CallError> {
        self.ready().await.map(drop)
    }

    /// One request, one reply; the reply is returned only with grpc-status 0 and a revision.
    ///
    /// # Errors
    /// As [`CallError`] says; after a transport error the next call connects anew.
    pub async fn call(&self, method: Method, frame: Bytes, keep: Keep) -> Result<Reply, CallError> {
        let reply = self.ask(method, frame, keep).await?;
        reply.revision()?;
        Ok(reply)
    }

    /// Like [`call`](Self::call), but also accepts responses without a revision. If the future is dropped before the
    /// response arrives, as on a timeout, later calls use a new connection.
    ///
    /// # Errors
    /// As [`CallError`] says; after a transport error the next call connects anew.
    pub async fn ask(&self, method: Method, frame: Bytes, keep: Keep) -> Result<Reply, CallError> {
        Ok(self.attempt(method, frame, keep, false).await?)
    }

    /// Opens a stream.
    ///
    /// # Errors
    /// As [`CallError`] says; after a transport error the next call connects anew.
    pub async fn stream(&self, method: Method) -> Result<Stream, CallError> {
        self.attempt_stream(method, false).await
    }

    /// As [`stream`](Self::stream). With `has_alternative`, a member that sheds its clients may refuse the stream.
    pub(crate) async fn attempt_stream(
        &self,
        method: Method,
        has_alternative: bool,
    ) -> Result<Stream, CallError> {
        let SharedConnection { mut sender, state } = self.ready().await?;
        let opened = sender.send_request(self.request(method, has_alternative), false);
        let (head, send) = opened.inspect_err(|_| state.retire())?;
        Ok(Stream::new(send, head, state))
    }

    /// As [`ask`](Self::ask), but the error tells whether the server may have processed the request. With
    /// `has_alternative`, a member that sheds its clients refuses the call.
    pub(crate) async fn attempt(
        &self,
        method: Method,
        frame: Bytes,
        keep: Keep,
        has_alternative: bool,
    ) -> Result<Reply, AttemptError> {
        let ready = self.ready().await;
        let SharedConnection { sender, state } = ready.map_err(AttemptError::Unprocessed)?;
        let mut wait = ResponseWait::new(Arc::clone(&state));
        wait.begin();
        let outcome =
            self.exchange(sender, self.request(method, has_alternative), frame, keep).await;
        wait.end();
        if let Err(AttemptError::Unprocessed(error) | AttemptError::Failed(error)) = &outcome
            && error.is_transport()
        {
            state.retire();
        }
        outcome
    }

    async fn exchange(
        &self,
        mut sender: SendRequest<Bytes>,
        request: Request<()>,
        frame: Bytes,
        keep: Keep,
    ) -> Result<Reply, AttemptError> {
        let opened = sender.send_request(request, false);
        let (head, mut send) = opened.map_err(|error| AttemptError::Failed(error.into()))?;
        send.send_data(frame, true).map_err(|error| AttemptError::Failed(error.into()))?;
        match head.await {
            Ok(response) => read_reply(response, keep).await.map_err(AttemptError::Failed),
            Err(error) if is_unprocessed(&error) => {
                let text = format!("{} {REFUSED}: {error}", self.address);
                let cause = Cause { kind: CauseKind::Refused, text };
                Err(AttemptError::Unprocessed(CallError::Transport(cause)))
            }
            Err(error) => Err(AttemptError::Failed(error.into())),
        }
    }

    fn request(&self, method: Method, has_alternative: bool) -> Request<()> {
        let mut request = Request::new(());
        *request.method_mut() = http::Method::POST;
        *request.uri_mut() = self.uris[method as usize].clone();
        let headers = request.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
        headers.insert(TE, HeaderValue::from_static("trailers"));
        for (name, value) in &*self.metadata.borrow() {
            headers.insert(name, value.clone());
        }
        shedding::declare_alternative(headers, has_alternative);
        request
    }

    /// A connection that can take a request.
    async fn ready(&self) -> Result<SharedConnection, CallError> {
        let SharedConnection { sender, state } = match self.current() {
            Some(connection) => connection,
            None => self.reconnect().await?,
        };
        let sender = sender.ready().await.inspect_err(|_| state.retire())?;
        Ok(SharedConnection { sender, state })
    }

    /// The current connection. Drops a retired one, which then closes after its last stream.
    fn current(&self) -> Option<SharedConnection> {
        let mut connection = self.connection.borrow_mut();
        connection.take_if(|connection| connection.state.is_retired());
        connection.clone()
    }

    async fn reconnect(&self) -> Result<SharedConnection, CallError> {
        let _alone = self.connecting.lock().await;
        if let Some(connection) = self.current() {
            return Ok(connection);
        }
        let state = Arc::<ConnectionState>::default();
        let keepalive = self.keepalive.map(|keepalive| (keepalive, Arc::downgrade(&state.streams)));
        let sender = timeout(self.connect_max, open(&self.address, &self.credentials, keepalive))
            .await
            .map_err(|_| {
                CallError::Transport(format!("{}: connect timed out", self.address).into())
            })??;
        let connection = SharedConnection { sender, state };
        *self.connection.borrow_mut() = Some(connection.clone());
        Ok(connection)
    }
}

async fn read_reply(response: Response<RecvStream>, keep: Keep) -> Result<Reply, CallError> {
    check_head(&response)?;
    let mut body = response.into_body();
    let reply = receive(&mut body, keep).await?;
    let trailers = body.trailers().await?.ok_or(CallError::Reply("missing gRPC trailers"))?;
    check_trailers(&trailers)?; // first: a failed call has no message
    reply.ok_or(CallError::Reply("expected exactly one complete message"))
}

/// Runs `future` on a runtime of its own; connections made in it end with it.
///
/// # Errors
/// When the runtime cannot be made.
pub fn block_on<T>(future: impl Future<Output = T>) -> std::io::Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    Ok(LocalSet::new().block_on(&runtime, future))
}
