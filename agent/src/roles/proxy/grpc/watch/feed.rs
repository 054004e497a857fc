//! One watch of a member, with all that comes of it. When the member goes, another one takes it up at the revision
//! after the last that was told.

use std::sync::Arc;
use std::time::Duration;

use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse};
use bytes::Bytes;
use http::{HeaderMap, HeaderValue};
use prost::Message;
use tokio::sync::{broadcast, mpsc, watch};
use tokio::time::sleep;
use transport::rpc::frame::Frame;
use transport::rpc::request_body::RequestBody;

use crate::roles::proxy::forward;
use crate::roles::proxy::grpc::WATCH;
use crate::roles::proxy::grpc::messages::{ANSWER_BYTES_MAX, Messages};
use crate::roles::proxy::members::Members;
use crate::roles::proxy::upstream::Upstream;

/// The pause before another member is asked.
const PAUSE: Duration = Duration::from_millis(100);

/// Requests on their way to the member.
const REQUESTS_MAX: usize = 2;

/// The number under which members answer a question for progress.
pub const ASKED: i64 = -1;

/// What a member has said of the watch.
#[derive(Debug)]
pub struct Update {
    /// All of it, without a number.
    pub response: WatchResponse,
    /// The same as it is sent.
    pub encoded: Bytes,
    /// It answers a question for progress.
    pub is_asked: bool,
}

impl Update {
    fn new(mut response: WatchResponse) -> Self {
        // A refusal has the same ID as the answer to a progress request.
        let is_asked = std::mem::take(&mut response.watch_id) == ASKED && !response.canceled;
        Self { encoded: response.encode_to_vec().into(), response, is_asked }
    }
}

/// Who is told.
pub enum Audience {
    /// Whoever follows; those that are too slow find out by themselves. `begun` says that the watch stands.
    Shared { updates: broadcast::Sender<Arc<Update>>, begun: watch::Sender<bool> },
    /// One, which is waited for.
    One(mpsc::Sender<Arc<Update>>),
}

impl Audience {
    async fn tell(&self, update: Update) {
        match self {
            // The others were there before it, and know from a read where they stand.
            Self::Shared { begun, .. } if update.response.created && !update.response.canceled => {
                begun.send_replace(true);
            }
            // Who has left needs not to be told.
            Self::Shared { updates, .. } => drop(updates.send(Arc::new(update))),
            Self::One(updates) => drop(updates.send(Arc::new(update)).await),
        }
    }
}

/// A watch and how far it has come.
pub struct Feed {
    members: Arc<Members<Upstream>>,
    identity: HeaderMap,
    request: WatchCreateRequest,
    has_begun: bool,
}

/// Why no more comes from a member.
enum Broken {
    /// The watch is over.
    Canceled,
    /// The member is gone, or does not serve it.
    Lost,
}

impl Feed {
    /// Nothing is asked yet.
    pub fn new(
        members: Arc<Members<Upstream>>,
        identity: HeaderMap,
        request: &WatchCreateRequest,
    ) -> Self {
        // In pieces a response could break off in the middle, and nobody could take it up.
        let request = WatchCreateRequest { watch_id: 0, fragment: false, ..request.clone() };
        Self { members, identity, request, has_begun: false }
    }

    /// Tells what comes until the watch is canceled. `asked` is a question for progress.
    pub async fn run(&mut self, audience: &Audience, asked: &mut mpsc::Receiver<()>) {
        while let Broken::Lost = self.follow(audience, asked).await {
            sleep(PAUSE).await;
        }
    }

    async fn follow(&mut self, audience: &Audience, asked: &mut mpsc::Receiver<()>) -> Broken {
        let (requests, body) = mpsc::channel(REQUESTS_MAX);
        let create = RequestUnion::CreateRequest(self.request.clone());
        let _ = requests.try_send(frame(create));
        let mut request = forward::request(WATCH, self.identity.clone(), RequestBody::Made(body));
        // A member that has lost its cluster is to say so: another one may have it.
        request.headers_mut().insert("hasleader", HeaderValue::from_static("true"));
        let Ok(answer) = forward::open(&self.members, request).await else { return Broken::Lost };
        let mut messages = Messages::new(answer.into_body(), ANSWER_BYTES_MAX);
        loop {
            tokio::select! {
                message = messages.next() => {
                    let Ok(Some(message)) = message else { return Broken::Lost };
                    let Ok(response) = WatchResponse::decode(message) else { return Broken::Lost };
                    let is_canceled = response.canceled;
                    if self.is_news(&response) {
                        audience.tell(Update::new(response)).await;
                    }
                    if is_canceled {
                        return Broken::Canceled;
                    }
                }
                Some(()) = asked.recv() => {
                    let progress = RequestUnion::ProgressRequest(WatchProgressRequest {});
                    // One that is under way already answers this question too.
                    let _ = requests.try_send(frame(progress));
                }
            }
        }
    }

    /// Notes how far it has come. That another member has taken it up is nobody's business.
    fn is_news(&mut self, response: &WatchResponse) -> bool {
        let revision = response.header.as_ref().map_or(0, |header| header.revision);
        if response.created && !response.canceled {
            if self.request.start_revision == 0 {
                self.request.start_revision = revision + 1;
            }
            return !std::mem::replace(&mut self.has_begun, true);
        }
        let told = match response.events.last().and_then(|event| event.kv.as_ref()) {
            Some(kv) => kv.mod_revision,
            None if response.canceled => 0,
            // Progress: all up to there was told.
            None => revision,
        };
        self.request.start_revision = self.request.start_revision.max(told + 1);
        true
    }
}

fn frame(request: RequestUnion) -> Bytes {
    Frame::encode(&WatchRequest { request_union: Some(request) }).into_bytes()
}
