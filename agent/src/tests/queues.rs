//! Lock and election cases that cannot be compared with etcd: cancellation at any moment, deleted keys, short-lived
//! leaders and permissions.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use api::authpb::{Permission, permission::Type};
use api::etcdserverpb::{
    AuthEnableRequest, AuthEnableResponse, AuthRoleAddRequest, AuthRoleGrantPermissionRequest,
    AuthRoleRevokePermissionRequest, AuthUserAddRequest, AuthUserGrantRoleRequest,
    AuthenticateRequest, AuthenticateResponse, CompactionRequest, CompactionResponse,
    LeaseGrantRequest, LeaseGrantResponse, LeaseLeasesRequest, LeaseLeasesResponse,
    LeaseRevokeRequest, LeaseRevokeResponse, RangeRequest, RangeResponse,
};
use api::v3electionpb::{CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest};
use api::v3electionpb::{LeaderResponse, ResignRequest, ResignResponse};
use api::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};
use bytes::{Buf, Bytes, BytesMut};
use http::Request;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http2::SendRequest;
use hyper_util::rt::{TokioExecutor, TokioIo};
use prost::Message;
use tokio::net::TcpStream;

use super::client::{DEADLINE, Refusal, TestMember, eventually, refusal};
use transport::rpc::frame::Frame;

const LOCK: &str = "v3lockpb.Lock/Lock";
const UNLOCK: &str = "v3lockpb.Lock/Unlock";
const CAMPAIGN: &str = "v3electionpb.Election/Campaign";
const RESIGN: &str = "v3electionpb.Election/Resign";
const OBSERVE: &str = "v3electionpb.Election/Observe";

/// The gRPC status code `Unknown`.
const UNKNOWN: i32 = 2;

/// One connection, with metadata for every call.
#[derive(Clone)]
struct Connection {
    sender: SendRequest<Full<Bytes>>,
    address: Arc<str>,
    metadata: Vec<(&'static str, String)>,
}

impl Connection {
    async fn to(member: &TestMember) -> Self {
        Self::at(member.address).await
    }

    async fn at(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).await.expect("connected");
        let handshake =
            hyper::client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(stream));
        let (sender, connection) = handshake.await.expect("HTTP/2");
        host::task::spawn(connection);
        let address = address.to_string().into();
        Self { sender, address, metadata: Vec::new() }
    }

    fn with(mut self, name: &'static str, value: &str) -> Self {
        self.metadata.push((name, value.to_owned()));
        self
    }

    async fn post(&self, path: &str, request: &impl Message) -> http::Response<Incoming> {
        let mut head = Request::post(format!("http://{}/{path}", self.address))
            .header("content-type", "application/grpc")
            .header("te", "trailers");
        for (name, value) in &self.metadata {
            head = head.header(*name, value);
        }
        let body = Full::new(Frame::encode(request).into_bytes());
        let answer = self.sender.clone().send_request(head.body(body).expect("a request"));
        tokio::time::timeout(DEADLINE, answer).await.expect("in time").expect("an answer")
    }

    async fn call<A: Message + Default>(
        &self,
        path: &str,
        request: &impl Message,
    ) -> Result<A, Refusal> {
        let (head, body) = self.post(path, request).await.into_parts();
        let collected = body.collect().await.expect("a body");
        let trailers = collected.trailers().cloned().unwrap_or_default();
        refusal(&head.headers, &trailers)?;
        Ok(A::decode(&collected.to_bytes()[5..]).expect("an answer"))
    }

    async fn lock(&self, name: &str, lease: i64) -> Result<LockResponse, Refusal> {
        self.call(LOCK, &LockRequest { name: bytes(name), lease }).await
    }

    async fn unlock(&self, key: &Bytes) {
        let request = UnlockRequest { key: key.clone() };
        let _: UnlockResponse = self.call(UNLOCK, &request).await.expect("unlocked");
    }

    async fn campaign(&self, lease: i64, value: &str) -> Result<LeaderKey, Refusal> {
        let request = CampaignRequest { name: "e".into(), lease, value: bytes(value) };
        let won: CampaignResponse = self.call(CAMPAIGN, &request).await?;
        Ok(won.leader.expect("a leader"))
    }

    async fn resign(&self, leader: LeaderKey) {
        let request = ResignRequest { leader: Some(leader) };
        let _: ResignResponse = self.call(RESIGN, &request).await.expect("resigned");
    }

    async fn grant(&self, id: i64) {
        let request = LeaseGrantRequest { ttl: 100, id };
        let granted: Result<LeaseGrantResponse, _> =
            self.call("etcdserverpb.Lease/LeaseGrant", &request).await;
        granted.expect("granted");
    }

    async fn revoke(&self, id: i64) {
        let request = LeaseRevokeRequest { id };
        let revoked: Result<LeaseRevokeResponse, _> =
            self.call("etcdserverpb.Lease/LeaseRevoke", &request).await;
        revoked.expect("revoked");
    }

    async fn leases(&self) -> usize {
        let listed: Result<LeaseLeasesResponse, _> =
            self.call("etcdserverpb.Lease/LeaseLeases", &LeaseLeasesRequest {}).await;
        listed.expect("listed").leases.len()
    }

    /// The keys of a queue, in order of creation.
    async fn queue(&self, name: &str) -> Vec<Bytes> {
        let (key, range_end) = (bytes(&format!("{name}/")), bytes(&format!("{name}0")));
        let request =
            RangeRequest { key, range_end, sort_order: 1, sort_target: 2, ..Default::default() };
        let range: Result<RangeResponse, _> = self.call("etcdserverpb.KV/Range", &request).await;
        range.expect("readable").kvs.into_iter().map(|kv| kv.key).collect()
    }

    async fn until_queue_is(&self, name: &str, keys: &[&str]) {
        eventually("the queue", async || (self.queue(name).await == keys).then_some(())).await;
    }

    async fn observe(&self) -> Observer {
        let response = self.post(OBSERVE, &LeaderRequest { name: "e".into() }).await;
        Observer { body: response.into_body(), left: BytesMut::new() }
    }
}

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

struct Observer {
    body: Incoming,
    left: BytesMut,
}

impl Observer {
    /// The next leader's key and value, or how the stream ended.
    async fn next(&mut self) -> Result<(Bytes, Bytes), Refusal> {
        loop {
            if self.left.len() >= 5 {
                let length = u32::from_be_bytes(self.left[1..5].try_into().expect("four bytes"));
                self.left.advance(5);
                let message = self.left.split_to(length as usize).freeze();
                let kv = LeaderResponse::decode(message).expect("a leader").kv.expect("a key");
                return Ok((kv.key, kv.value));
            }
            let frame = tokio::time::timeout(DEADLINE, self.body.frame()).await.expect("in time");
            match frame.expect("trailers come before the end").expect("a frame").into_data() {
                Ok(data) => self.left.extend_from_slice(&data),
                Err(trailers) => {
                    let trailers = trailers.into_trailers().expect("trailers");
                    refusal(&http::HeaderMap::new(), &trailers)?;
                    return Err((0, String::new()));
                }
            }
        }
    }
}

fn told(key: &'static str, value: &'static str) -> Result<(Bytes, Bytes), Refusal> {
    Ok((key.into(), value.into()))
}

/// Cancels before the key is proposed, while the proposal is pending, and while waiting. Once the response has been
/// sent the lock is held, whether or not the client receives the response.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn request_cancelled_at_any_moment_leaves_no_key() {
    let member = TestMember::start(&[]).await;
    let client = Connection::to(&member).await;
    client.grant(7).await;
    client.lock("l", 7).await.expect("held");
    for lease in 100..104 {
        client.grant(lease).await;
    }
    let mut calls = tokio::task::JoinSet::new();
    for number in 0..100_u64 {
        let address = member.address;
        calls.spawn(async move {
            // A connection that resets many calls is closed.
            let client = Connection::at(address).await;
            // Half of the requests supply a lease; the member grants one for the others.
            let lease = if number % 2 == 0 { 0 } else { 100 + (number as i64 % 4) };
            let patience = Duration::from_micros(number * 150);
            let answer = tokio::time::timeout(patience, client.lock("l", lease)).await;
            // A waiter that shares a lease with a cancelled one may have lost its key too.
            answer.is_err() || answer.is_ok_and(|answer| answer.is_err())
        });
    }
    while let Some(call) = calls.join_next().await {
        assert!(call.expect("no call panics"), "another client holds the lock");
    }
    client.until_queue_is("l", &["l/7"]).await;
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timed_out_request_leaves_the_queue() {
    let member = TestMember::start(&[]).await;
    let client = Connection::to(&member).await;
    client.grant(7).await;
    client.lock("l", 7).await.expect("held");
    let hurried = client.clone().with("grpc-timeout", "200m");
    let (code, _) = hurried.lock("l", 0).await.expect_err("another client holds the lock");
    assert_eq!(code, 4, "deadline exceeded");
    client.until_queue_is("l", &["l/7"]).await;
    eventually("the request's lease to be revoked", async || {
        (client.leases().await == 1).then_some(())
    })
    .await;
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiter_whose_key_is_deleted_fails_immediately() {
    let member = TestMember::start(&[]).await;
    let client = Connection::to(&member).await;
    for lease in [7, 8, 9] {
        client.grant(lease).await;
    }
    client.lock("l", 7).await.expect("held");
    client.campaign(7, "v").await.expect("led");
    let waiting = (client.clone(), client.clone());
    let locking = host::task::spawn(async move { waiting.0.lock("l", 8).await });
    let campaigning = host::task::spawn(async move { waiting.1.campaign(9, "w").await });
    client.until_queue_is("l", &["l/7", "l/8"]).await;
    client.until_queue_is("e", &["e/7", "e/9"]).await;
    client.revoke(8).await;
    client.revoke(9).await;
    // Nobody has unlocked or resigned.
    let lost = locking.await.expect("no panic").expect_err("the waiter's key was deleted");
    assert_eq!(lost, (UNKNOWN, "mutex: session is expired".to_owned()));
    let lost = campaigning.await.expect("no panic").expect_err("the waiter's key was deleted");
    assert_eq!(lost, (UNKNOWN, "election: not leader".to_owned()));
    member.running.stop().await;
}

/// A waiter rereads its queue when its watch is compacted.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compaction_does_not_affect_waiters() {
    let member = TestMember::start(&[]).await;
    let client = Connection::to(&member).await;
    client.grant(7).await;
    client.grant(8).await;
    let held = client.lock("l", 7).await.expect("held");
    let waiting = client.clone();
    let waiting = host::task::spawn(async move { waiting.lock("l", 8).await });
    for _ in 0..20 {
        let revision = member.put("k", b"").await.expect("put").header.expect("a header").revision;
        let request = CompactionRequest { revision, physical: false };
        let _: CompactionResponse = member.unary("KV/Compact", &request).await.expect("compacted");
    }
    client.until_queue_is("l", &["l/7", "l/8"]).await;
    client.unlock(&held.key).await;
    assert_eq!(waiting.await.expect("no panic").expect("held").key, "l/8");
    member.running.stop().await;
}

/// etcd reads the current leader, and so misses one that led only briefly.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn observer_sees_short_lived_leaders_in_order() {
    let member = TestMember::start(&[]).await;
    let client = Connection::to(&member).await;
    let mut observer = client.observe().await;
    for lease in 1..=20 {
        client.grant(lease).await;
        let leader = client.campaign(lease, "v").await.expect("led");
        client.resign(leader).await;
    }
    for lease in 1..=20 {
        let (key, _) = observer.next().await.expect("a leader");
        assert_eq!(key, format!("e/{lease:x}"));
    }
    drop(observer);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn observer_sees_a_waiting_candidate_become_leader() {
    let member = TestMember::start(&[]).await;
    let client = Connection::to(&member).await;
    client.grant(7).await;
    client.grant(8).await;
    let leader = client.campaign(7, "a").await.expect("led");
    let waiting = client.clone();
    let waiting = host::task::spawn(async move { waiting.campaign(8, "b").await });
    client.until_queue_is("e", &["e/7", "e/8"]).await;
    let mut observer = client.observe().await;
    assert_eq!(observer.next().await, told("e/7", "a"));
    client.resign(leader).await;
    assert_eq!(observer.next().await, told("e/8", "b"));
    waiting.await.expect("no panic").expect("led");
    // A stopping member ends the stream with an error.
    let stopping = host::task::spawn(async move { member.running.stop().await });
    let (code, _) = observer.next().await.expect_err("the member stops");
    assert_eq!(code, 14, "unavailable");
    stopping.await.expect("stopped");
}

async fn with_users(member: &TestMember) {
    let user_add = |name: &str| AuthUserAddRequest {
        name: name.to_owned(),
        password: "pw".to_owned(),
        ..Default::default()
    };
    let grant = |user: &str, role: &str| AuthUserGrantRoleRequest {
        user: user.to_owned(),
        role: role.to_owned(),
    };
    let perm = Some(Permission {
        perm_type: Type::Readwrite as i32,
        key: "e/".into(),
        range_end: "e0".into(),
    });
    let done = "done";
    let client = Connection::to(member).await;
    let call = async |method: &str, request: Bytes| {
        let path = format!("etcdserverpb.Auth/{method}");
        let answer: Result<AuthEnableResponse, _> = client.call(&path, &Raw(request)).await;
        answer.expect(done);
    };
    call("UserAdd", user_add("root").encode_to_vec().into()).await;
    call("UserGrantRole", grant("root", "root").encode_to_vec().into()).await;
    call("UserAdd", user_add("u").encode_to_vec().into()).await;
    call("RoleAdd", AuthRoleAddRequest { name: "r".to_owned() }.encode_to_vec().into()).await;
    let permission = AuthRoleGrantPermissionRequest { name: "r".to_owned(), perm };
    call("RoleGrantPermission", permission.encode_to_vec().into()).await;
    call("UserGrantRole", grant("u", "r").encode_to_vec().into()).await;
    call("AuthEnable", AuthEnableRequest {}.encode_to_vec().into()).await;
}

/// A message that is encoded already.
#[derive(Clone, Debug, Default, PartialEq)]
struct Raw(Bytes);

impl Message for Raw {
    fn encode_raw(&self, buffer: &mut impl bytes::BufMut) {
        buffer.put(self.0.clone());
    }

    fn merge_field(
        &mut self,
        _: u32,
        _: prost::encoding::WireType,
        _: &mut impl Buf,
        _: prost::encoding::DecodeContext,
    ) -> Result<(), prost::DecodeError> {
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        self.0.len()
    }

    fn clear(&mut self) {
        self.0.clear();
    }
}

async fn as_user(member: &TestMember, name: &str) -> Connection {
    let client = Connection::to(member).await;
    let request = AuthenticateRequest { name: name.to_owned(), password: "pw".to_owned() };
    let answer: Result<AuthenticateResponse, _> =
        client.call("etcdserverpb.Auth/Authenticate", &request).await;
    client.with("token", &answer.expect("authenticated").token)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queue_requires_read_permission_and_write_permission_for_the_own_key() {
    let member = TestMember::start(&["--bcrypt-cost=4"]).await;
    with_users(&member).await;
    let (user, root) = (as_user(&member, "u").await, as_user(&member, "root").await);
    let denied = (UNKNOWN, "etcdserver: permission denied".to_owned());
    let nobody = Connection::to(&member).await;
    root.grant(7).await;
    assert_eq!(user.lock("l", 7).await, Err(denied.clone()));
    assert_eq!(user.lock("l", 0).await, Err(denied.clone()));
    let empty = (UNKNOWN, "etcdserver: user name is empty".to_owned());
    assert_eq!(nobody.lock("l", 7).await, Err(empty));
    root.until_queue_is("l", &[]).await;
    eventually("the automatically granted lease to be revoked", async || {
        (root.leases().await == 1).then_some(())
    })
    .await;
    // The user has all permissions for this queue; revoking them ends the Observe stream.
    let leader = user.campaign(7, "v").await.expect("led");
    let mut observer = user.observe().await;
    assert_eq!(observer.next().await, told("e/7", "v"));
    let request = AuthRoleRevokePermissionRequest {
        role: "r".to_owned(),
        key: "e/".into(),
        range_end: "e0".into(),
    };
    let revoked: Result<AuthEnableResponse, _> =
        root.call("etcdserverpb.Auth/RoleRevokePermission", &request).await;
    revoked.expect("revoked");
    root.resign(leader).await;
    assert_eq!(observer.next().await, Err(denied.clone()));
    assert_eq!(user.campaign(7, "v").await, Err(denied));
    member.running.stop().await;
}
