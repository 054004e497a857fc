//! One client watcher. It reads from a shared feed, or from a private one if it has to catch up.

use std::sync::Arc;

use api::etcdserverpb::{
    RangeRequest, RangeResponse, ResponseHeader, WatchCreateRequest, WatchResponse,
};
use bytes::{Bytes, BytesMut};
use prost::Message;
use tokio::sync::mpsc;
use tonic::Code;
use transport::rpc::frame::{self, Frame};
use transport::rpc::status::Failure;

use super::Watches;
use super::feed::{Feed, FeedReceivers, Update};
use super::shared::Subscription;
use crate::roles::proxy::forward;
use crate::roles::proxy::grpc::RANGE;
use crate::roles::proxy::grpc::credentials::Credentials;

/// Maximum updates queued on a private feed; beyond that the member gets backpressure.
const OWN_UPDATES_MAX: usize = 1;

/// The size of a fragment's events: a member's default request limit, at which members split too.
const FRAGMENT_BYTES_MAX: usize = 3 << 19;

/// The watch ID of a refusal.
pub const NO_WATCHER: i64 = -1;

/// The protobuf field number of `watch_id` in a response.
const WATCH_ID: u32 = 2;

/// One output of a watcher for its client's stream.
#[derive(Default)]
pub struct WatcherOutput {
    /// The watch ID.
    pub id: i64,
    /// The encoded response to send, if any.
    pub frame: Option<Frame>,
    /// In reply to a progress request: the revision up to which all events have been delivered.
    pub progress: Option<i64>,
    /// The revision in the response's header.
    pub revision: i64,
    /// The revision up to which the watcher's events have been delivered with this output; 0 if it does not tell.
    pub delivered: i64,
    /// The watcher has ended.
    pub is_last: bool,
    /// Ends the client's whole stream.
    pub failure: Option<Failure>,
}

/// A watcher.
pub struct Follower {
    id: i64,
    watches: Arc<Watches>,
    credentials: Credentials,
    request: WatchCreateRequest,
    source: Source,
    /// Events up to this revision have been delivered, or precede the watch's start.
    after: i64,
    /// Progress requests from the client.
    asked: mpsc::Receiver<()>,
    /// The client has received the `created` response.
    is_created: bool,
    is_over: bool,
}

enum Source {
    /// Subscribed, but the start revision is not determined yet.
    Joining(Subscription),
    Shared(Subscription),
    Own {
        updates: mpsc::Receiver<Arc<Update>>,
        asks: mpsc::Sender<()>,
    },
}

impl Follower {
    /// Starts a watcher; `asked` carries the client's progress requests.
    pub fn new(
        watches: Arc<Watches>,
        credentials: Credentials,
        request: WatchCreateRequest,
        id: i64,
        asked: mpsc::Receiver<()>,
    ) -> Self {
        let subscription = watches.feeds.join(&watches, &credentials, &request);
        let (source, after) =
            (Source::Joining(subscription), request.start_revision.saturating_sub(1));
        Self {
            id,
            watches,
            credentials,
            request,
            source,
            after,
            asked,
            is_created: false,
            is_over: false,
        }
    }

    /// Returns the watcher's next output; `None` when the watch is over.
    pub async fn next(&mut self) -> Option<WatcherOutput> {
        while !self.is_over {
            let told = match &mut self.source {
                Source::Joining(_) => self.join().await,
                Source::Shared(feed) => tokio::select! {
                    slot = feed.updates.recv() => {
                        self.handle_shared_update(slot.ok().and_then(|slot| slot.lock().clone()))
                    }
                    Some(()) = self.asked.recv() => {
                        // If a request is already queued, that one is enough.
                        let _ = feed.asks.try_send(());
                        None
                    }
                },
                Source::Own { updates, asks } => tokio::select! {
                    update = updates.recv() => self.told(&*update?),
                    Some(()) = self.asked.recv() => {
                        let _ = asks.try_send(());
                        None
                    }
                },
            };
            if told.is_some() {
                return told;
            }
        }
        None
    }

    /// Waits until the shared feed is established, then reads the current revision. The watcher takes later
    /// events from the shared feed, or uses a private one if it must start earlier.
    async fn join(&mut self) -> Option<WatcherOutput> {
        let Source::Joining(feed) = &mut self.source else { return None };
        if feed.begun.wait_for(|begun| *begun).await.is_err() {
            // The member refused the watch.
            let slot = feed.updates.recv().await;
            return self.handle_shared_update(slot.ok().and_then(|slot| slot.lock().clone()));
        }
        // When the read fails or the start is negative, a member decides on this watch itself and words the refusal.
        let header = self.current_header().await.ok();
        let start = self.request.start_revision;
        let Some(header) = header.filter(|header| start == 0 || start > header.revision) else {
            return self.handle_shared_update(None);
        };
        self.after = self.after.max(header.revision);
        let placeholder = Source::Own { updates: mpsc::channel(1).1, asks: mpsc::channel(1).0 };
        if let Source::Joining(feed) = std::mem::replace(&mut self.source, placeholder) {
            self.source = Source::Shared(feed);
        }
        self.is_created = true;
        let response = WatchResponse { header: Some(header), created: true, ..Default::default() };
        Some(self.say(&response, response.encode_to_vec().into()))
    }

    /// Handles an update of the shared feed; without one, leaves that feed.
    fn handle_shared_update(&mut self, update: Option<Arc<Update>>) -> Option<WatcherOutput> {
        let Some(update) = update else {
            self.switch_to_private_feed();
            return None;
        };
        self.told(&update)
    }

    /// Gets the current revision with a linearizable read, which also checks the client's permission for
    /// the range.
    async fn current_header(&self) -> Result<ResponseHeader, Failure> {
        let key = if self.request.key.is_empty() {
            Bytes::from_static(b"\0")
        } else {
            self.request.key.clone()
        };
        let range_end = self.request.range_end.clone();
        let request = RangeRequest { key, range_end, count_only: true, ..Default::default() };
        let identity = self.credentials.headers();
        let answer: RangeResponse =
            forward::ask(&self.watches.members, RANGE, identity, &request).await?;
        Ok(answer.header.unwrap_or_default())
    }

    /// Switches to a private feed, because the watcher starts in the past or fell behind the shared feed.
    fn switch_to_private_feed(&mut self) {
        let start_revision =
            if self.is_created { self.after + 1 } else { self.request.start_revision };
        let request = WatchCreateRequest { start_revision, ..self.request.clone() };
        let mut feed = Feed::new(self.watches.clone(), self.credentials.clone(), &request);
        let (sender, updates) = mpsc::channel(OWN_UPDATES_MAX);
        let (asks, mut asked) = mpsc::channel(1);
        let mut audience = FeedReceivers::One(sender.clone());
        host::task::spawn(async move {
            tokio::select! {
                () = feed.run(&mut audience, &mut asked) => {}
                () = sender.closed() => {}
            }
        });
        self.source = Source::Own { updates, asks };
    }

    /// Converts an update into this watcher's output, if it produces any.
    fn told(&mut self, update: &Update) -> Option<WatcherOutput> {
        let response = &update.response;
        if let Some(failure) = &update.failure {
            return Some(self.fail(failure.clone()));
        }
        if update.is_asked {
            let revision = response.header.as_ref()?.revision;
            return Some(WatcherOutput {
                id: self.id,
                progress: Some(revision),
                revision,
                ..WatcherOutput::default()
            });
        }
        if response.created && std::mem::replace(&mut self.is_created, true) {
            if !response.canceled {
                return None;
            }
            // A member refuses to resume, usually because a restart voided the token. Ending the stream
            // makes the client log in again and resume, as after a lost connection to that member.
            let text = format!("grpc-proxy: cannot resume the watch: {}", response.cancel_reason);
            return Some(self.fail(Failure::new(Code::Unavailable, text)));
        }
        if response.canceled || response.created {
            self.is_over = response.canceled;
            return Some(self.say(response, update.encoded.clone()));
        }
        let revision =
            |event: &api::mvccpb::Event| event.kv.as_ref().map_or(0, |kv| kv.mod_revision);
        let Some(last) = response.events.last().map(revision) else {
            if !self.request.progress_notify {
                return None;
            }
            return Some(self.say(response, update.encoded.clone()));
        };
        let after = self.after;
        self.after = after.max(last);
        if response.events.first().map(revision) > Some(after) {
            return Some(self.say(response, update.encoded.clone()));
        }
        let mut rest = response.clone();
        rest.events.retain(|event| revision(event) > after);
        if rest.events.is_empty() {
            return None;
        }
        Some(self.say(&rest, rest.encode_to_vec().into()))
    }

    fn fail(&mut self, failure: Failure) -> WatcherOutput {
        self.is_over = true;
        WatcherOutput { id: self.id, failure: Some(failure), ..WatcherOutput::default() }
    }

    fn say(&self, response: &WatchResponse, encoded: Bytes) -> WatcherOutput {
        let id = if response.created && response.canceled { NO_WATCHER } else { self.id };
        let frame = if self.request.fragment && encoded.len() > FRAGMENT_BYTES_MAX {
            fragments(id, response)
        } else {
            Frame::numbered(WATCH_ID, id.cast_unsigned(), encoded)
        };
        let revision = response.header.as_ref().map_or(0, |header| header.revision);
        let delivered = match self.request.start_revision {
            start @ 1.. if response.created => revision.min(start - 1),
            _ => revision,
        };
        WatcherOutput {
            id: self.id,
            frame: Some(frame),
            revision,
            delivered,
            is_last: response.canceled,
            ..WatcherOutput::default()
        }
    }
}

/// The response's events as several messages; all but the last are marked as fragments.
fn fragments(watch_id: i64, response: &WatchResponse) -> Frame {
    let mut buffer = BytesMut::new();
    let mut part =
        WatchResponse { header: response.header, watch_id, fragment: true, ..Default::default() };
    let mut bytes = 0;
    for event in &response.events {
        if bytes > 0 && bytes + event.encoded_len() > FRAGMENT_BYTES_MAX {
            frame::encode_into(&part, &mut buffer);
            part.events.clear();
            bytes = 0;
        }
        bytes += event.encoded_len();
        part.events.push(event.clone());
    }
    frame::encode_into(&WatchResponse { fragment: false, ..part }, &mut buffer);
    Frame::plain(buffer.freeze())
}
