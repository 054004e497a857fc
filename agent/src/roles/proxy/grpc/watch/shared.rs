//! Shared feeds, indexed by watch request and credentials.

use std::collections::HashMap;
use std::sync::Arc;

use api::etcdserverpb::WatchCreateRequest;
use parking_lot::Mutex;
use prometheus_client::metrics::gauge::Gauge;
use tokio::sync::{broadcast, mpsc, watch};

use super::Watches;
use super::backlog::{Backlog, Slot};
use super::feed::{Feed, FeedReceivers};
use crate::roles::proxy::grpc::credentials::Credentials;

/// Maximum updates queued for the slowest subscriber. One that falls further behind switches to a private
/// feed.
const UPDATES_MAX: usize = 256;

/// The key of a shared feed: the request without its start revision, and the credentials.
#[derive(Clone, PartialEq, Eq, Hash)]
struct FeedKey {
    request: WatchCreateRequest,
    credentials: Credentials,
}

/// The feeds that have subscribers.
#[derive(Clone, Default)]
pub struct SharedFeeds(Arc<Mutex<HashMap<FeedKey, Subscribing>>>);

/// The channels for subscribing to a feed.
struct Subscribing {
    updates: broadcast::Sender<Arc<Slot>>,
    begun: watch::Receiver<bool>,
    asks: mpsc::Sender<()>,
}

/// One watcher's subscription to a shared feed.
pub struct Subscription {
    /// Updates since the subscription began.
    pub updates: broadcast::Receiver<Arc<Slot>>,
    /// Turns true once the member has created the watch. The sender is dropped if the member rejects it.
    pub begun: watch::Receiver<bool>,
    /// Asks for progress.
    pub asks: mpsc::Sender<()>,
    coalesced: Gauge,
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.coalesced.dec();
    }
}

impl Subscribing {
    fn subscribe(&self, coalesced: &Gauge) -> Subscription {
        coalesced.inc();
        let (begun, asks, coalesced) = (self.begun.clone(), self.asks.clone(), coalesced.clone());
        Subscription { updates: self.updates.subscribe(), begun, asks, coalesced }
    }
}

impl SharedFeeds {
    /// Subscribes to the feed for `request`, starting the feed if it has no subscriber yet.
    pub fn join(
        &self,
        watches: &Arc<Watches>,
        credentials: &Credentials,
        request: &WatchCreateRequest,
    ) -> Subscription {
        let request = WatchCreateRequest {
            watch_id: 0,
            start_revision: 0,
            fragment: false,
            // Always requested upstream, and forwarded only to watchers that asked for it.
            progress_notify: true,
            ..request.clone()
        };
        let subject = FeedKey { request, credentials: credentials.clone() };
        let coalesced = watches.metrics.watchers_coalesced.clone();
        let mut feeds = self.0.lock();
        if let Some(feed) = feeds.get(&subject) {
            return feed.subscribe(&coalesced);
        }
        let updates = broadcast::Sender::new(UPDATES_MAX);
        let (begins, begun) = watch::channel(false);
        let (asks, asked) = mpsc::channel(1);
        let feed = Subscribing { updates: updates.clone(), begun, asks };
        let subscription = feed.subscribe(&coalesced);
        feeds.insert(subject.clone(), feed);
        let feed = Feed::new(watches.clone(), credentials.clone(), &subject.request);
        let running = self.clone().run(subject, feed, updates, begins, asked);
        // The first subscriber of a feed saves nothing.
        coalesced.dec();
        host::task::spawn(async move {
            running.await;
            coalesced.inc();
        });
        subscription
    }

    /// Runs a feed for as long as it has subscribers.
    async fn run(
        self,
        subject: FeedKey,
        mut feed: Feed,
        updates: broadcast::Sender<Arc<Slot>>,
        begun: watch::Sender<bool>,
        mut asked: mpsc::Receiver<()>,
    ) {
        let mut audience =
            FeedReceivers::Shared { updates: updates.clone(), begun, backlog: Backlog::default() };
        loop {
            let is_over = tokio::select! {
                () = feed.run(&mut audience, &mut asked) => true,
                () = updates.closed() => false,
            };
            let mut feeds = self.0.lock();
            // A new subscriber may have joined just before the lock was taken.
            if is_over || updates.receiver_count() == 0 {
                feeds.remove(&subject);
                return;
            }
        }
    }
}
