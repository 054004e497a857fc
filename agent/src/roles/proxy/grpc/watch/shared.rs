//! Feeds that several may follow, found by what they are about.

use std::collections::HashMap;
use std::sync::Arc;

use api::etcdserverpb::WatchCreateRequest;
use parking_lot::Mutex;
use prometheus_client::metrics::gauge::Gauge;
use tokio::sync::{broadcast, mpsc, watch};

use super::Watches;
use super::backlog::{Backlog, Slot};
use super::feed::{Audience, Feed};
use crate::roles::proxy::grpc::credentials::Credentials;

/// Updates that wait for the slowest of those that follow; it goes its own way behind them.
const UPDATES_MAX: usize = 256;

/// What makes two watches the same, but for their start.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Subject {
    request: WatchCreateRequest,
    credentials: Credentials,
}

/// The feeds that somebody follows.
#[derive(Clone, Default)]
pub struct SharedFeeds(Arc<Mutex<HashMap<Subject, Subscribing>>>);

/// How to follow a feed.
struct Subscribing {
    updates: broadcast::Sender<Arc<Slot>>,
    begun: watch::Receiver<bool>,
    asks: mpsc::Sender<()>,
}

/// A part in a feed.
pub struct Subscription {
    /// What comes from now on.
    pub updates: broadcast::Receiver<Arc<Slot>>,
    /// Whether the watch stands; the other end is gone when it was refused.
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
    /// Follows the feed of these keys, which is begun when nobody follows it yet.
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
            // Who has not asked for it is not told.
            progress_notify: true,
            ..request.clone()
        };
        let subject = Subject { request, credentials: credentials.clone() };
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
        tokio::spawn(async move {
            running.await;
            coalesced.inc();
        });
        subscription
    }

    /// Runs a feed for as long as somebody follows it.
    async fn run(
        self,
        subject: Subject,
        mut feed: Feed,
        updates: broadcast::Sender<Arc<Slot>>,
        begun: watch::Sender<bool>,
        mut asked: mpsc::Receiver<()>,
    ) {
        let mut audience =
            Audience::Shared { updates: updates.clone(), begun, backlog: Backlog::default() };
        loop {
            let is_over = tokio::select! {
                () = feed.run(&mut audience, &mut asked) => true,
                () = updates.closed() => false,
            };
            let mut feeds = self.0.lock();
            // Somebody may have come a moment ago.
            if is_over || updates.receiver_count() == 0 {
                feeds.remove(&subject);
                return;
            }
        }
    }
}
