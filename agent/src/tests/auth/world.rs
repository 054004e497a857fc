//! Test fixture: a member with users, and clients that authenticate as those users.

use std::sync::Arc;

use api::authpb::permission::Type;
use api::authpb::{Permission, UserAddOptions};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    AuthEnableRequest, AuthEnableResponse, AuthRoleAddRequest, AuthRoleAddResponse,
    AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse, AuthUserAddRequest,
    AuthUserAddResponse, AuthUserChangePasswordRequest, AuthUserChangePasswordResponse,
    AuthUserGrantRoleRequest, AuthUserGrantRoleResponse, AuthenticateRequest, AuthenticateResponse,
    LeaseGrantRequest, LeaseGrantResponse, PutRequest, PutResponse, RangeRequest, RangeResponse,
    RequestOp, TxnRequest, TxnResponse, WatchCreateRequest, WatchRequest, WatchResponse,
};
use api::v3electionpb::LeaderRequest;
use bytes::{Buf, Bytes, BytesMut};
use http::HeaderMap;
use http_body::Body;
use http_body_util::BodyExt;
use prost::Message;
use tokio::sync::mpsc;

use crate::member::Member;
use crate::routes::grpc;
use crate::routes::unary_call;
use crate::tests::client::{DEADLINE, Refusal, TestMember};
use transport::rpc::caller::{Caller, Connection, Entry};
use transport::rpc::frame::Frame;
use transport::rpc::method::Method;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::Frames;

pub const DENIED: &str = "etcdserver: permission denied";
pub const USER_EMPTY: &str = "etcdserver: user name is empty";
pub const INVALID_TOKEN: &str = "etcdserver: invalid auth token";
pub const OLD_REVISION: &str = "etcdserver: revision of auth store is old";

/// A member with users.
pub struct AuthFixture {
    pub test: TestMember,
    pub member: Arc<Member>,
}

impl AuthFixture {
    /// A member without users yet.
    pub async fn start(flags: &[&str]) -> Self {
        let flags: Vec<&str> = ["--bcrypt-cost=4"].iter().chain(flags).copied().collect();
        let test = TestMember::start(&flags).await;
        let member = test.lifecycle.member().expect("the member is serving");
        Self { test, member }
    }

    /// Starts a member with authentication enabled and three users: root; alice, who can read `a` and the prefix `r/`
    /// and write the prefix `w/`; and idle, who has no permissions. Each password equals the user name.
    pub async fn with_users(flags: &[&str]) -> Self {
        let world = Self::start(flags).await;
        let anybody = world.nobody();
        for user in ["root", "alice", "idle"] {
            anybody.add_user(user, user).await;
        }
        anybody.grant_role("root", "root").await;
        anybody.add_role("keys").await;
        anybody.grant("keys", Type::Read, "a", "").await;
        anybody.grant("keys", Type::Read, "r/", "r0").await;
        anybody.grant("keys", Type::Write, "w/", "w0").await;
        anybody.grant_role("alice", "keys").await;
        let _: AuthEnableResponse =
            anybody.call(Method::AuthEnable, &AuthEnableRequest {}).await.expect("enabled");
        world
    }

    pub fn nobody(&self) -> Client<'_> {
        Client {
            member: &self.member,
            headers: HeaderMap::new(),
            connection: Connection::default(),
            entry: Entry::Grpc,
        }
    }

    /// Logs in as `name`, with the name as the password.
    pub async fn user(&self, name: &str) -> Client<'_> {
        self.with_token(&self.login(name, name).await.expect("the right password"))
    }

    pub fn with_token(&self, token: &str) -> Client<'_> {
        let mut client = self.nobody();
        client.headers.insert("token", token.parse().expect("a header value"));
        client
    }

    pub fn with_certificate(&self, name: &str, entry: Entry) -> Client<'_> {
        let mut client = self.nobody();
        client.connection.common_name = Some(name.into());
        client.entry = entry;
        client
    }

    pub async fn login(&self, name: &str, password: &str) -> Result<String, Refusal> {
        let request = AuthenticateRequest { name: name.to_owned(), password: password.to_owned() };
        let answer: AuthenticateResponse =
            self.nobody().call(Method::Authenticate, &request).await?;
        Ok(answer.token)
    }

    pub async fn stop(self) {
        drop(self.member);
        self.test.running.stop().await;
    }
}

/// A client with its credentials.
pub struct Client<'a> {
    pub member: &'a Arc<Member>,
    pub headers: HeaderMap,
    pub connection: Connection,
    pub entry: Entry,
}

impl Client<'_> {
    fn caller(&self) -> Caller<'_> {
        Caller { connection: &self.connection, headers: &self.headers, entry: self.entry }
    }

    pub async fn call<Q: Message, A: Message + Default>(
        &self,
        method: Method,
        request: &Q,
    ) -> Result<A, Refusal> {
        let raw = Bytes::from(request.encode_to_vec());
        let caller = self.caller();
        let mut context = self.member.begin_call(method, &caller);
        let answer = grpc::respond(self.member, method, &caller, &mut context, raw);
        let answer = tokio::time::timeout(DEADLINE, answer).await.expect("in time");
        unary_call::finish(self.member, &mut context, &answer, Default::default());
        let mut frame =
            answer.map_err(|failure| (failure.code as i32, failure.text.into_owned()))?;
        frame.advance(5);
        Ok(A::decode(frame.copy_to_bytes(frame.remaining())).expect("an answer"))
    }

    /// Returns the error text; panics if the request succeeds.
    pub async fn refused<Q: Message>(&self, method: Method, request: &Q) -> String {
        match self.call::<Q, Nothing>(method, request).await {
            Err((_, text)) => text,
            Ok(_) => panic!("{method:?} was not rejected"),
        }
    }

    pub async fn put(&self, key: &str) -> Result<PutResponse, Refusal> {
        self.call(Method::Put, &put(key)).await
    }

    pub async fn get(&self, key: &str) -> Result<RangeResponse, Refusal> {
        self.range(key, "").await
    }

    pub async fn range(&self, key: &str, range_end: &str) -> Result<RangeResponse, Refusal> {
        self.call(Method::Range, &range(key, range_end)).await
    }

    pub async fn txn(&self, success: Vec<Request>) -> Result<TxnResponse, Refusal> {
        self.call(Method::Txn, &txn(success)).await
    }

    pub async fn lease(&self, id: i64) -> Result<LeaseGrantResponse, Refusal> {
        self.call(Method::LeaseGrant, &LeaseGrantRequest { ttl: 600, id }).await
    }

    pub async fn add_user(&self, name: &str, password: &str) {
        let request = AuthUserAddRequest {
            name: name.to_owned(),
            password: password.to_owned(),
            options: Some(UserAddOptions { no_password: password.is_empty() }),
            ..Default::default()
        };
        let _: AuthUserAddResponse = self.call(Method::UserAdd, &request).await.expect("added");
    }

    pub async fn add_role(&self, name: &str) {
        let request = AuthRoleAddRequest { name: name.to_owned() };
        let _: AuthRoleAddResponse = self.call(Method::RoleAdd, &request).await.expect("added");
    }

    pub async fn grant_role(&self, user: &str, role: &str) {
        let request = AuthUserGrantRoleRequest { user: user.to_owned(), role: role.to_owned() };
        let _: AuthUserGrantRoleResponse =
            self.call(Method::UserGrantRole, &request).await.expect("granted");
    }

    pub async fn grant(&self, role: &str, kind: Type, key: &str, range_end: &str) {
        let perm = Permission {
            perm_type: kind.into(),
            key: Bytes::copy_from_slice(key.as_bytes()),
            range_end: Bytes::copy_from_slice(range_end.as_bytes()),
        };
        let request = AuthRoleGrantPermissionRequest { name: role.to_owned(), perm: Some(perm) };
        let _: AuthRoleGrantPermissionResponse =
            self.call(Method::RoleGrantPermission, &request).await.expect("granted");
    }

    /// Opens a bidirectional stream.
    pub async fn stream(&self, method: Method) -> Result<Stream, Refusal> {
        let (requests, receiver) = mpsc::channel(16);
        self.open(method, requests, receiver).await
    }

    async fn open(
        &self,
        method: Method,
        requests: mpsc::Sender<Bytes>,
        receiver: mpsc::Receiver<Bytes>,
    ) -> Result<Stream, Refusal> {
        let opened =
            grpc::open(self.member, method, &self.caller(), RequestBody::Made(receiver)).await;
        let body = opened.map_err(|failure| (failure.code as i32, failure.text.into_owned()))?;
        Ok(Stream { requests, body, unread: BytesMut::new() })
    }

    /// Opens an election Observe stream.
    pub async fn observe(&self, request: &LeaderRequest) -> Result<Stream, Refusal> {
        let (requests, receiver) = mpsc::channel(1);
        let mut frame = Frame::encode(request);
        let bytes = frame.copy_to_bytes(frame.remaining());
        requests.send(bytes).await.expect("the channel has capacity");
        // Dropping the sender ends the request stream.
        drop(requests);
        self.open(Method::ElectionObserve, mpsc::channel(1).0, receiver).await
    }

    pub async fn watch(&self) -> Stream {
        self.stream(Method::Watch).await.expect("opening a watch stream needs no credentials")
    }
}

/// An open streaming RPC.
pub struct Stream {
    requests: mpsc::Sender<Bytes>,
    body: Frames,
    unread: BytesMut,
}

impl Stream {
    pub async fn send(&self, message: &impl Message) {
        let mut frame = Frame::encode(message);
        let bytes = frame.copy_to_bytes(frame.remaining());
        self.requests.send(bytes).await.expect("the stream reads");
    }

    pub async fn create(&self, key: &str, range_end: &str) {
        let request = WatchCreateRequest {
            key: Bytes::copy_from_slice(key.as_bytes()),
            range_end: Bytes::copy_from_slice(range_end.as_bytes()),
            ..Default::default()
        };
        let request_union = Some(RequestUnion::CreateRequest(request));
        self.send(&WatchRequest { request_union }).await;
    }

    /// Returns the next message, or the code and text that ended the stream.
    pub async fn next<M: Message + Default>(&mut self) -> Result<M, Refusal> {
        loop {
            if let Some(message) = self.take() {
                return Ok(message);
            }
            let frame = tokio::time::timeout(DEADLINE, self.body.as_mut().frame()).await;
            let frame = frame.expect("a frame before the deadline").expect("trailers end a stream");
            match frame.expect("a frame").into_data() {
                Ok(mut data) => {
                    let bytes = data.copy_to_bytes(data.remaining());
                    self.unread.extend_from_slice(&bytes);
                }
                Err(frame) => {
                    let trailers = frame.into_trailers().expect("neither data nor trailers");
                    let end = crate::tests::client::refusal(&HeaderMap::new(), &trailers);
                    return Err(end.expect_err("a failure"));
                }
            }
        }
    }

    pub async fn watched(&mut self) -> WatchResponse {
        self.next().await.expect("a response")
    }

    fn take<M: Message + Default>(&mut self) -> Option<M> {
        let length = self.unread.get(1..5)?;
        let end = 5 + u32::from_be_bytes(length.try_into().expect("four bytes")) as usize;
        let message = M::decode(self.unread.get(5..end)?).expect("a message");
        self.unread.advance(end);
        Some(message)
    }

    pub fn is_ended(&self) -> bool {
        self.body.is_end_stream()
    }
}

/// Changes the user's password, which revokes the user's tokens.
pub async fn change_password(root: &Client<'_>, user: &str) {
    let change = AuthUserChangePasswordRequest {
        name: user.to_owned(),
        password: "other".to_owned(),
        ..Default::default()
    };
    let _: AuthUserChangePasswordResponse =
        root.call(Method::UserChangePassword, &change).await.expect("changed");
}

/// Decodes any message and ignores its fields.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Nothing {}

pub fn put(key: &str) -> PutRequest {
    PutRequest { key: Bytes::copy_from_slice(key.as_bytes()), ..Default::default() }
}

pub fn range(key: &str, range_end: &str) -> RangeRequest {
    RangeRequest {
        key: Bytes::copy_from_slice(key.as_bytes()),
        range_end: Bytes::copy_from_slice(range_end.as_bytes()),
        ..Default::default()
    }
}

pub fn txn(success: Vec<Request>) -> TxnRequest {
    let op = |request| RequestOp { request: Some(request) };
    TxnRequest { success: success.into_iter().map(op).collect(), ..Default::default() }
}

pub fn text<T: std::fmt::Debug>(outcome: Result<T, Refusal>) -> String {
    outcome.expect_err("refused").1
}
