//! One upstream watch. If its member fails, the watch resumes on another member after the last delivered
//! revision.

use std::sync::Arc;
use std::time::Duration;

use api::etcdserverpb::{WatchCreateRequest, WatchResponse};
use bytes::Bytes;
use client::watch::{advance, create_frame, progress_frame};
use prost::Message;
use tokio::sync::{broadcast, mpsc, watch};
use tokio::time::sleep;
use tonic::{Code, Status};
use transport::rpc::request_body::RequestBody;
use transport::rpc::status::Failure;

use super::Watches;
use super::backlog::{Backlog, Slot};
use crate::roles::proxy::forward;
use crate::roles::proxy::grpc::WATCH;
use crate::roles::proxy::grpc::credentials::Credentials;
use crate::roles::proxy::grpc::messages::Messages;

/// The pause before another member is asked.
const PAUSE: Duration = Duration::from_millis(100);

/// The pause once every member has failed the watch. Each attempt at a member that sheds its clients takes a new
/// connection.
const LONG_PAUSE: Duration = Duration::from_millis(500);

/// Requests on their way to the member.
const REQUESTS_MAX: usize = 2;

/// The watch ID of a response to a progress request.
pub const PROGRESS_WATCH_ID: i64 = -1;

/// Errors of a stream that another member would return too.
const PERMANENT: [Code; 6] = [
    Code::InvalidArgument,
    Code::PermissionDenied,
    Code::Unauthenticated,
    Code::ResourceExhausted,
    Code::OutOfRange,
    Code::Unimplemented,
];

/// One response of a member to the watch.
#[derive(Debug, Default)]
pub struct Update {
    /// The response, without its watch ID.
    pub response: WatchResponse,
    /// `response`, encoded.
    pub encoded: Bytes,
    /// Whether this update responds to a progress request.
    pub is_asked: bool,
    /// Instead of a response: the member ended the stream with a permanent error.
    pub failure: Option<Failure>,
}

impl Update {
    fn new(mut response: WatchResponse) -> Self {
        // A refusal has the same ID as the answer to a progress request.
        let is_asked =
            std::mem::take(&mut response.watch_id) == PROGRESS_WATCH_ID && !response.canceled;
        Self { encoded: response.encode_to_vec().into(), response, is_asked, failure: None }
    }
}

/// The receivers of a feed.
pub enum FeedReceivers {
    /// Any number of receivers, without backpressure. `begun` turns true once the member has created the
    /// watch.
    Shared { updates: broadcast::Sender<Arc<Slot>>, begun: watch::Sender<bool>, backlog: Backlog },
    /// A single receiver, which applies backpressure.
    One(mpsc::Sender<Arc<Update>>),
}

impl FeedReceivers {
    /// Returns the number of receivers.
    async fn tell(&mut self, update: Update) -> usize {
        match self {
            // Each watcher makes its own `created` response, from a read.
            Self::Shared { begun, .. } if update.response.created && !update.response.canceled => {
                begun.send_replace(true);
                0
            }
            Self::Shared { updates, backlog, .. } => {
                updates.send(backlog.push(update)).unwrap_or(0)
            }
            Self::One(updates) => updates.send(Arc::new(update)).await.is_ok().into(),
        }
    }
}

/// An upstream watch and its position.
pub struct Feed {
    watches: Arc<Watches>,
    credentials: Credentials,
    request: WatchCreateRequest,
    has_begun: bool,
    /// Attempts since a member last responded.
    attempts: usize,
}

impl Feed {
    /// Sends nothing yet.
    pub fn new(
        watches: Arc<Watches>,
        credentials: Credentials,
        request: &WatchCreateRequest,
    ) -> Self {
        // A fragmented response could break off within a revision, where no watch can resume.
        let request = WatchCreateRequest { watch_id: 0, fragment: false, ..request.clone() };
        Self { watches, credentials, request, has_begun: false, attempts: 0 }
    }

    /// Delivers updates until the watch is canceled or fails permanently. `asked` carries progress requests.
    pub async fn run(&mut self, audience: &mut FeedReceivers, asked: &mut mpsc::Receiver<()>) {
        while let Err(failure) = self.follow(audience, asked).await {
            if PERMANENT.contains(&failure.code) {
                audience.tell(Update { failure: Some(failure), ..Update::default() }).await;
                return;
            }
            self.attempts += 1;
            let has_tried_all = self.attempts > self.watches.members.all().len();
            if has_tried_all && failure.text == api::Error::NoLeader.text() {
                self.watches.leaderless.notify_waiters();
            }
            sleep(if has_tried_all { LONG_PAUSE } else { PAUSE }).await;
        }
    }

    /// Follows one member. Returns `Ok` when that member cancels the watch.
    async fn follow(
        &mut self,
        audience: &mut FeedReceivers,
        asked: &mut mpsc::Receiver<()>,
    ) -> Result<(), Failure> {
        let lost = |reason: String| Failure::new(Code::Unavailable, reason);
        let (requests, body) = mpsc::channel(REQUESTS_MAX);
        let _ = requests.try_send(create_frame(self.request.clone()));
        let request = forward::request(WATCH, self.credentials.headers(), RequestBody::Made(body));
        let answer = forward::open(&self.watches.members, request).await;
        let answer = answer.map_err(|error| lost(error.to_string()))?;
        let (head, body) = answer.into_parts();
        let mut messages = Messages::responses(body);
        loop {
            tokio::select! {
                message = messages.next() => {
                    let Some(message) = message? else { break };
                    let response =
                        WatchResponse::decode(message).map_err(|error| lost(error.to_string()))?;
                    self.attempts = 0;
                    let (is_canceled, events) = (response.canceled, response.events.len());
                    if self.should_forward(&response) {
                        let mut update = Update::new(response);
                        update.encoded = messages.charge(update.encoded);
                        let saved = events * audience.tell(update).await.saturating_sub(1);
                        self.watches.metrics.events_coalesced.inc_by(saved as u64);
                    }
                    if is_canceled {
                        return Ok(());
                    }
                }
                Some(()) = asked.recv() => {
                    // A request that is already queued answers this one too.
                    let _ = requests.try_send(progress_frame());
                }
            }
        }
        let status =
            [&messages.trailers, &head.headers].into_iter().find_map(Status::from_header_map);
        Err(match status {
            Some(status) => Failure::new(status.code(), status.message().to_owned()),
            None => lost("the watch stream was interrupted".to_owned()),
        })
    }

    /// Advances the resume revision, and returns whether to forward the response. The `created` response of
    /// a resumed watch is not forwarded.
    fn should_forward(&mut self, response: &WatchResponse) -> bool {
        advance(&mut self.request, response);
        let is_creation = response.created && !response.canceled;
        !is_creation || !std::mem::replace(&mut self.has_begun, true)
    }
}
