//! `--namespace`: clients see only the keys under a prefix, with the prefix removed.
//!
//! Keys, ranges, lock names and election names are rewritten in requests and responses. Everything else
//! passes through unchanged, so a namespace separates applications but is not a security boundary.

use std::sync::Arc;

use api::etcdserverpb::request_op::Request as Ask;
use api::etcdserverpb::response_op::Response as Reply;
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    DeleteRangeRequest, DeleteRangeResponse, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
    PutRequest, PutResponse, RangeRequest, RangeResponse, RangeStreamResponse, TxnRequest,
    TxnResponse, WatchRequest, WatchResponse,
};
use api::mvccpb::KeyValue;
use api::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest, LeaderResponse, ProclaimRequest,
    ProclaimResponse, ResignRequest, ResignResponse,
};
use api::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};
use bytes::Bytes;
use client::usage::{UsageRequest, UsageResponse};
use futures::stream;
use http::{Request, Response};
use hyper::body::Incoming;
use prost::Message;
use tokio::sync::mpsc;
use tonic::{Code, Status};
use transport::rpc::frame::Frame;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::{self, Answer};
use transport::rpc::status::{self, Failure};

use super::messages::{Messages, REQUEST_BYTES_MAX};

/// Rewritten requests that wait for the member.
const REQUESTS_MAX: usize = 2;

/// Stands in for the members' `--max-txn-ops`, which the proxy does not know.
pub const TXN_OPS_MAX: usize = 32_768;

/// As a `range_end`, this value stands for the end of the key space.
const END_OF_KEYS: &[u8] = b"\0";

/// The prefix of all keys of the clients.
#[derive(Clone, Debug)]
pub struct Namespace(Arc<[u8]>);

/// A message in which keys are named.
trait HasKeys: Message + Default {
    /// Adds the prefix to the keys of a request, or strips it from those of a response.
    fn rewrite(&mut self, namespace: &Namespace);
}

type Rewrite = fn(&Namespace, Bytes) -> Result<Bytes, Failure>;

/// The methods whose messages contain keys, with the rewrite functions for request and response.
const CALLS: [(&str, Rewrite, Rewrite); 14] = [
    ("/etcdserverpb.KV/Range", rewrite::<RangeRequest>, rewrite::<RangeResponse>),
    ("/etcdserverpb.KV/RangeStream", rewrite::<RangeRequest>, rewrite::<RangeStreamResponse>),
    ("/etcdserverpb.KV/Put", rewrite::<PutRequest>, rewrite::<PutResponse>),
    ("/etcdserverpb.KV/DeleteRange", rewrite::<DeleteRangeRequest>, rewrite::<DeleteRangeResponse>),
    ("/etcdserverpb.KV/Txn", rewrite_txn, rewrite::<TxnResponse>),
    ("/etcdserverpb.Watch/Watch", rewrite::<WatchRequest>, rewrite::<WatchResponse>),
    (
        "/etcdserverpb.Lease/LeaseTimeToLive",
        rewrite::<LeaseTimeToLiveRequest>,
        rewrite::<LeaseTimeToLiveResponse>,
    ),
    ("/v3lockpb.Lock/Lock", rewrite::<LockRequest>, rewrite::<LockResponse>),
    ("/v3lockpb.Lock/Unlock", rewrite::<UnlockRequest>, rewrite::<UnlockResponse>),
    ("/v3electionpb.Election/Campaign", rewrite::<CampaignRequest>, rewrite::<CampaignResponse>),
    ("/v3electionpb.Election/Proclaim", rewrite::<ProclaimRequest>, rewrite::<ProclaimResponse>),
    ("/v3electionpb.Election/Resign", rewrite::<ResignRequest>, rewrite::<ResignResponse>),
    ("/quoratepb.Diagnostics/Usage", rewrite::<UsageRequest>, rewrite::<UsageResponse>),
    // `Observe` has the same messages.
    ("/v3electionpb.Election/Leader", rewrite::<LeaderRequest>, rewrite::<LeaderResponse>),
];

/// The methods whose effects or responses cannot be limited to the namespace.
const UNSUPPORTED: [&str; 5] = [
    "/quoratepb.Diagnostics/UsageV2",
    "/quoratepb.Diagnostics/Top",
    "/quoratepb.Limits/LimitSet",
    "/quoratepb.Limits/LimitRemove",
    "/quoratepb.Limits/LimitList",
];

const OBSERVE: &str = "/v3electionpb.Election/Observe";
const LEADER: &str = "/v3electionpb.Election/Leader";

fn rewrite<M: HasKeys>(namespace: &Namespace, message: Bytes) -> Result<Bytes, Failure> {
    let decoded = M::decode(message);
    let mut message =
        decoded.map_err(|error| Failure::new(Code::Internal, format!("grpc: {error}")))?;
    message.rewrite(namespace);
    Ok(message.encode_to_vec().into())
}

/// As [`rewrite`], but refuses a transaction that would take too much memory to decode.
fn rewrite_txn(namespace: &Namespace, message: Bytes) -> Result<Bytes, Failure> {
    store::check_txn_size(&message, TXN_OPS_MAX)?;
    rewrite::<TxnRequest>(namespace, message)
}

impl Namespace {
    /// `None` for no prefix.
    pub fn new(prefix: &str) -> Option<Self> {
        (!prefix.is_empty()).then(|| Self(prefix.as_bytes().into()))
    }

    /// Adds the prefix to a client's key. An empty key stays empty, so that the member rejects it.
    pub fn key(&self, key: &Bytes) -> Bytes {
        if key.is_empty() { Bytes::new() } else { [&self.0, &key[..]].concat().into() }
    }

    fn range_end(&self, end: &Bytes) -> Bytes {
        if end != END_OF_KEYS {
            return self.key(end);
        }
        let mut after = self.0.to_vec();
        while let Some(last) = after.pop() {
            if last < u8::MAX {
                after.push(last + 1);
                return after.into();
            }
        }
        Bytes::from_static(END_OF_KEYS)
    }

    fn stripped(&self, key: &Bytes) -> Bytes {
        if key.starts_with(&self.0) { key.slice(self.0.len()..) } else { key.clone() }
    }

    fn strip<'a>(&self, pairs: impl IntoIterator<Item = &'a mut KeyValue>) {
        for pair in pairs {
            pair.key = self.stripped(&pair.key);
        }
    }

    /// Passes a call on through `next`.
    pub async fn call<F>(
        &self,
        request: Request<Incoming>,
        next: impl FnOnce(Request<RequestBody>) -> F,
    ) -> Response<Answer>
    where
        F: Future<Output = Response<Answer>>,
    {
        let path = match request.uri().path() {
            OBSERVE => LEADER,
            path if UNSUPPORTED.contains(&path) => {
                let text = "grpc-proxy: this call covers keys outside the proxy's --namespace; connect to a member";
                return status::failure(Code::FailedPrecondition, text);
            }
            path => path,
        };
        let Some(&(_, outgoing, incoming)) = CALLS.iter().find(|(known, ..)| *known == path) else {
            return next(request.map(RequestBody::Network)).await;
        };
        let answer = next(request.map(|body| self.outgoing(body, outgoing))).await;
        self.incoming(answer, incoming)
    }

    fn outgoing(&self, body: Incoming, rewrite: Rewrite) -> RequestBody {
        let (requests, rewritten) = mpsc::channel(REQUESTS_MAX);
        let namespace = self.clone();
        host::task::spawn(async move {
            let mut messages = Messages::requests(body, REQUEST_BYTES_MAX);
            // An undecodable message ends the request stream; the receiver reports the error.
            while let Ok(Some(message)) = messages.next().await {
                let Ok(message) = rewrite(&namespace, message) else { return };
                if requests.send(Frame::message(message).into_bytes()).await.is_err() {
                    return;
                }
            }
        });
        RequestBody::Made(rewritten)
    }

    fn incoming(&self, answer: Response<Answer>, rewrite: Rewrite) -> Response<Answer> {
        let (head, body) = answer.into_parts();
        if matches!(body, Answer::Empty) {
            return Response::from_parts(head, body);
        }
        let namespace = self.clone();
        let messages = Some(Messages::responses(body));
        let rewritten = stream::unfold(messages, move |messages| {
            let namespace = namespace.clone();
            async move {
                let mut messages = messages?;
                match messages.next().await {
                    Ok(Some(message)) => {
                        let rewritten = rewrite(&namespace, message);
                        let frame = rewritten.map(|bytes| Frame::message(messages.charge(bytes)));
                        Some((frame, Some(messages)))
                    }
                    Ok(None) => Some((Err(end(&messages)?), None)),
                    Err(failure) => Some((Err(failure), None)),
                }
            }
        });
        Response::from_parts(head, Answer::Frames(response_body::frames(rewritten)))
    }
}

/// The error that ended the response, if any.
fn end<B>(messages: &Messages<B>) -> Option<Failure> {
    match Status::from_header_map(&messages.trailers) {
        Some(status) if status.code() == Code::Ok => None,
        Some(status) => Some(Failure::new(status.code(), status.message().to_owned())),
        None => Some(Failure::new(
            Code::Unavailable,
            "lost the connection to the member during its response",
        )),
    }
}

impl HasKeys for UsageRequest {
    /// An empty prefix means the whole namespace, so it is prefixed too.
    fn rewrite(&mut self, namespace: &Namespace) {
        self.prefix = [&namespace.0, &self.prefix[..]].concat();
    }
}

impl HasKeys for UsageResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        let lists = [&mut self.prefixes, &mut self.largest_keys, &mut self.most_rewritten_keys];
        for usage in lists.into_iter().flatten().chain([&mut self.total]) {
            usage.name = namespace.stripped(&std::mem::take(&mut usage.name).into()).into();
        }
    }
}

impl HasKeys for RangeRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        self.key = namespace.key(&self.key);
        self.range_end = namespace.range_end(&self.range_end);
    }
}

impl HasKeys for RangeResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        namespace.strip(&mut self.kvs);
    }
}

impl HasKeys for RangeStreamResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        if let Some(part) = &mut self.range_response {
            part.rewrite(namespace);
        }
    }
}

impl HasKeys for PutRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        self.key = namespace.key(&self.key);
    }
}

impl HasKeys for PutResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        namespace.strip(&mut self.prev_kv);
    }
}

impl HasKeys for DeleteRangeRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        self.key = namespace.key(&self.key);
        self.range_end = namespace.range_end(&self.range_end);
    }
}

impl HasKeys for DeleteRangeResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        namespace.strip(&mut self.prev_kvs);
    }
}

impl HasKeys for TxnRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        for compare in &mut self.compare {
            compare.key = namespace.key(&compare.key);
            compare.range_end = namespace.range_end(&compare.range_end);
        }
        for part in self.success.iter_mut().chain(&mut self.failure) {
            match &mut part.request {
                Some(Ask::RequestRange(request)) => request.rewrite(namespace),
                Some(Ask::RequestPut(request)) => request.rewrite(namespace),
                Some(Ask::RequestDeleteRange(request)) => request.rewrite(namespace),
                Some(Ask::RequestTxn(request)) => request.rewrite(namespace),
                None => {}
            }
        }
    }
}

impl HasKeys for TxnResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        for part in &mut self.responses {
            match &mut part.response {
                Some(Reply::ResponseRange(response)) => response.rewrite(namespace),
                Some(Reply::ResponsePut(response)) => response.rewrite(namespace),
                Some(Reply::ResponseDeleteRange(response)) => response.rewrite(namespace),
                Some(Reply::ResponseTxn(response)) => response.rewrite(namespace),
                None => {}
            }
        }
    }
}

impl HasKeys for WatchRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        if let Some(RequestUnion::CreateRequest(create)) = &mut self.request_union {
            // Only in a watch does an empty key mean the first key.
            let key = if create.key.is_empty() {
                Bytes::from_static(END_OF_KEYS)
            } else {
                create.key.clone()
            };
            create.key = namespace.key(&key);
            create.range_end = namespace.range_end(&create.range_end);
        }
    }
}

impl HasKeys for WatchResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        for event in &mut self.events {
            namespace.strip(event.kv.iter_mut().chain(&mut event.prev_kv));
        }
    }
}

impl HasKeys for LeaseTimeToLiveRequest {
    fn rewrite(&mut self, _: &Namespace) {}
}

impl HasKeys for LeaseTimeToLiveResponse {
    /// Hides keys outside the namespace.
    fn rewrite(&mut self, namespace: &Namespace) {
        self.keys.retain(|key| key.starts_with(&namespace.0));
        self.keys.iter_mut().for_each(|key| *key = namespace.stripped(key));
    }
}

impl HasKeys for LockRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        self.name = namespace.key(&self.name);
    }
}

impl HasKeys for LockResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        self.key = namespace.stripped(&self.key);
    }
}

impl HasKeys for UnlockRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        self.key = namespace.key(&self.key);
    }
}

impl HasKeys for UnlockResponse {
    fn rewrite(&mut self, _: &Namespace) {}
}

impl HasKeys for CampaignRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        self.name = namespace.key(&self.name);
    }
}

impl HasKeys for CampaignResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        if let Some(leader) = &mut self.leader {
            leader.name = namespace.stripped(&leader.name);
            leader.key = namespace.stripped(&leader.key);
        }
    }
}

/// Adds the prefix to a leader key sent by the client.
fn show(leader: &mut Option<LeaderKey>, namespace: &Namespace) {
    if let Some(leader) = leader {
        leader.name = namespace.key(&leader.name);
        leader.key = namespace.key(&leader.key);
    }
}

impl HasKeys for ProclaimRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        show(&mut self.leader, namespace);
    }
}

impl HasKeys for ProclaimResponse {
    fn rewrite(&mut self, _: &Namespace) {}
}

impl HasKeys for ResignRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        show(&mut self.leader, namespace);
    }
}

impl HasKeys for ResignResponse {
    fn rewrite(&mut self, _: &Namespace) {}
}

impl HasKeys for LeaderRequest {
    fn rewrite(&mut self, namespace: &Namespace) {
        self.name = namespace.key(&self.name);
    }
}

impl HasKeys for LeaderResponse {
    fn rewrite(&mut self, namespace: &Namespace) {
        namespace.strip(&mut self.kv);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_is_limited_to_the_namespace() {
        for (prefix, key, end, expected) in [
            ("/n/", "a", "", ("/n/a", "")),
            ("/n/", "a", "b", ("/n/a", "/n/b")),
            ("/n/", "\0", "\0", ("/n/\0", "/n0")),
            ("/n/", "", "", ("", "")),
        ] {
            let mut range =
                RangeRequest { key: key.into(), range_end: end.into(), ..RangeRequest::default() };
            range.rewrite(&Namespace::new(prefix).expect("a prefix"));
            assert_eq!(
                (&range.key[..], &range.range_end[..]),
                (expected.0.as_bytes(), expected.1.as_bytes())
            );
        }
        let last = Namespace(Arc::from([7, 0xff, 0xff]));
        assert_eq!(last.range_end(&Bytes::from_static(END_OF_KEYS)), [8].as_slice());
        let all = Namespace(Arc::from([0xff]));
        assert_eq!(all.range_end(&Bytes::from_static(END_OF_KEYS)), END_OF_KEYS);
    }

    #[test]
    fn lease_lists_only_keys_in_the_namespace() {
        let keys = ["/n/a", "/m/b", "/n/"].map(Bytes::from).to_vec();
        let mut answer = LeaseTimeToLiveResponse { keys, ..LeaseTimeToLiveResponse::default() };
        answer.rewrite(&Namespace::new("/n/").expect("a prefix"));
        assert_eq!(answer.keys, ["a", ""].map(Bytes::from));
    }
}
