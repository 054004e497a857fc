//! One client's watch stream: handles its requests and merges the responses of its watchers.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{ResponseHeader, WatchCreateRequest, WatchRequest, WatchResponse};
use bytes::Buf;
use futures::stream::{self, AbortHandle, BoxStream, SelectAll, StreamExt, abortable};
use http::{Request, Response};
use prost::Message;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tonic::Code;
use transport::rpc::frame::Frame;
use transport::rpc::metadata;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::{self, Answer};
use transport::rpc::status::{self, Failure};

use super::Watches;
use super::feed::PROGRESS_WATCH_ID;
use super::follower::{Follower, NO_WATCHER, WatcherOutput};
use crate::roles::proxy::grpc::credentials::Credentials;
use crate::roles::proxy::grpc::messages::Messages;

/// Maximum responses queued for a client; beyond that its watchers block.
const RESPONSES_MAX: usize = 16;

/// Watchers of one client.
const WATCHERS_MAX: usize = 100_000;

/// Bytes of the responses that wait for a client. A larger response waits alone.
const RESPONSE_BYTES_MAX: u32 = 1 << 20;

/// A response and its share of [`RESPONSE_BYTES_MAX`], or the error that ends the stream.
type Queued = Result<(Frame, OwnedSemaphorePermit), Failure>;

/// Serves a stream until the client ends it.
pub fn open(watches: Arc<Watches>, request: Request<RequestBody>) -> Response<Answer> {
    let credentials = Credentials::of(request.headers());
    let requires_leader = metadata::requires_leader(request.headers());
    let messages = Messages::requests(request.into_body(), watches.request_bytes_max);
    let (answers, told) = mpsc::channel(RESPONSES_MAX);
    let client = Client {
        watches,
        credentials,
        requires_leader,
        answers,
        space: Arc::new(Semaphore::new(RESPONSE_BYTES_MAX as usize)),
        creating: None,
        told: SelectAll::new(),
        watchers: HashMap::new(),
        next_id: 0,
        asked: None,
        revision: 0,
    };
    host::task::spawn(client.run(messages));
    let frames =
        stream::unfold(told, async |mut told| told.recv().await.map(|answer| (answer, told)));
    let frames = frames.map(|queued| queued.map(|(frame, _space)| frame));
    status::with_body(Answer::Frames(response_body::frames(frames)))
}

struct Client {
    watches: Arc<Watches>,
    credentials: Credentials,
    requires_leader: bool,
    answers: mpsc::Sender<Queued>,
    space: Arc<Semaphore>,
    /// The watcher whose `created` response is due. Further requests wait, because clients match these
    /// responses to their requests by order.
    creating: Option<i64>,
    told: SelectAll<BoxStream<'static, WatcherOutput>>,
    watchers: HashMap<i64, Watcher>,
    next_id: i64,
    asked: Option<PendingProgress>,
    /// The store's revision, as far as this stream knows it.
    revision: i64,
}

/// A handle to cancel a watcher or request its progress.
struct Watcher {
    end: AbortHandle,
    asks: mpsc::Sender<()>,
    /// The client has been sent all events up to this revision.
    delivered: i64,
}

/// A pending progress request.
struct PendingProgress {
    /// The watchers that have not reported their progress yet.
    waiting: HashSet<i64>,
    revision: i64,
}

impl Client {
    async fn run(mut self, mut messages: Messages<RequestBody>) {
        let (answers, watches) = (self.answers.clone(), self.watches.clone());
        let mut has_requests = true;
        loop {
            let outcome = tokio::select! {
                message = messages.next(), if has_requests && self.creating.is_none() => {
                    match message {
                        Ok(Some(message)) => self.asked_for(&message).await,
                        // Watchers outlive the client's last request, as on a member.
                        Ok(None) => {
                            has_requests = false;
                            Ok(())
                        }
                        Err(failure) => Err(failure),
                    }
                }
                Some(told) = self.told.next() => self.tell(told).await,
                () = watches.leaderless.notified(), if self.requires_leader => {
                    Err(api::Error::NoLeader.into())
                }
                () = answers.closed() => return,
            };
            if let Err(failure) = outcome {
                // The send fails only if the client has disconnected.
                let _ = answers.send(Err(failure)).await;
                return;
            }
        }
    }

    async fn asked_for(&mut self, message: &[u8]) -> Result<(), Failure> {
        let request = WatchRequest::decode(message)
            .map_err(|error| Failure::new(Code::Internal, format!("grpc: {error}")))?;
        match request.request_union {
            Some(RequestUnion::CreateRequest(request)) => self.create(request).await,
            Some(RequestUnion::CancelRequest(request)) => {
                if let Some(watcher) = self.watchers.remove(&request.watch_id) {
                    watcher.end.abort();
                    let header =
                        Some(ResponseHeader { revision: watcher.delivered, ..Default::default() });
                    let response = WatchResponse { header, canceled: true, ..Default::default() };
                    self.say(request.watch_id, response).await;
                    self.answered(request.watch_id, None).await;
                }
            }
            Some(RequestUnion::ProgressRequest(_)) => self.ask().await,
            None => {}
        }
        Ok(())
    }

    async fn create(&mut self, request: WatchCreateRequest) {
        let refusal = match request.watch_id {
            _ if self.watchers.len() >= WATCHERS_MAX => {
                "grpc-proxy: too many watchers in one stream"
            }
            id if id != 0 && self.watchers.contains_key(&id) => {
                "mvcc: duplicate watch ID provided on the WatchStream"
            }
            _ => "",
        };
        if !refusal.is_empty() {
            let cancel_reason = refusal.to_owned();
            let response = WatchResponse {
                created: true,
                canceled: true,
                cancel_reason,
                ..Default::default()
            };
            self.say(NO_WATCHER, response).await;
            return;
        }
        let id = match request.watch_id {
            0 => self.free_id(),
            id => id,
        };
        let (asks, asked) = mpsc::channel(1);
        self.creating = Some(id);
        if let Some(pending) = &mut self.asked {
            // The client applies the response to every watcher that exists when it arrives.
            pending.waiting.insert(id);
            let _ = asks.try_send(());
        }
        let follower =
            Follower::new(self.watches.clone(), self.credentials.clone(), request, id, asked);
        let told = stream::unfold(follower, async |mut follower| {
            follower.next().await.map(|told| (told, follower))
        });
        let (told, end) = abortable(told);
        self.told.push(told.boxed());
        self.watchers.insert(id, Watcher { end, asks, delivered: 0 });
    }

    fn free_id(&mut self) -> i64 {
        while self.watchers.contains_key(&self.next_id) {
            self.next_id += 1;
        }
        self.next_id += 1;
        self.next_id - 1
    }

    async fn tell(&mut self, told: WatcherOutput) -> Result<(), Failure> {
        if let Some(failure) = told.failure {
            return Err(failure);
        }
        self.revision = self.revision.max(told.revision);
        if let Some(watcher) = self.watchers.get_mut(&told.id) {
            watcher.delivered = watcher.delivered.max(told.delivered);
        }
        if let Some(frame) = told.frame {
            self.creating.take_if(|id| *id == told.id);
            self.send(frame).await;
        }
        if told.is_last {
            self.watchers.remove(&told.id);
        }
        if told.is_last || told.progress.is_some() {
            self.answered(told.id, told.progress).await;
        }
        Ok(())
    }

    /// Requests progress from all watchers. The response carries the lowest revision that they report.
    async fn ask(&mut self) {
        for watcher in self.watchers.values() {
            // If a request is already queued, that one is enough.
            let _ = watcher.asks.try_send(());
        }
        let waiting: HashSet<i64> = self.watchers.keys().copied().collect();
        let is_answered = waiting.is_empty();
        self.asked = Some(PendingProgress { waiting, revision: i64::MAX });
        if is_answered {
            self.answered(NO_WATCHER, Some(self.revision)).await;
        }
    }

    /// Records a watcher's progress, or with `None` that the watcher has ended.
    async fn answered(&mut self, id: i64, revision: Option<i64>) {
        let Some(asked) = &mut self.asked else { return };
        let was_waited_for = asked.waiting.remove(&id) || id == NO_WATCHER;
        if let Some(revision) = revision
            && was_waited_for
        {
            asked.revision = asked.revision.min(revision);
        }
        if !asked.waiting.is_empty() {
            return;
        }
        let revision = asked.revision;
        self.asked = None;
        if revision != i64::MAX {
            let header = Some(ResponseHeader { revision, ..Default::default() });
            self.say(PROGRESS_WATCH_ID, WatchResponse { header, ..Default::default() }).await;
        }
    }

    async fn say(&mut self, id: i64, response: WatchResponse) {
        let header = response
            .header
            .unwrap_or(ResponseHeader { revision: self.revision, ..Default::default() });
        let response = WatchResponse { header: Some(header), watch_id: id, ..response };
        self.send(Frame::encode(&response)).await;
    }

    /// Waits while the client is behind. The main loop notices when the client has gone.
    async fn send(&mut self, frame: Frame) {
        let bytes = u32::try_from(frame.remaining()).unwrap_or(u32::MAX).min(RESPONSE_BYTES_MAX);
        if let Ok(space) = self.space.clone().acquire_many_owned(bytes).await {
            let _ = self.answers.send(Ok((frame, space))).await;
        }
    }
}
