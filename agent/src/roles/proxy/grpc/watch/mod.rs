//! Proxied watches: clients that watch the same keys from the current revision share one upstream watch.
//!
//! - [`mod@feed`]: one upstream watch, resumed on another member after a failure
//! - [`mod@shared`]: the shared feeds and their subscribers
//! - [`mod@backlog`]: the updates of a shared watch that slow watchers have not read
//! - [`mod@follower`]: one client watcher
//! - [`mod@client`]: the stream of one client, with all its watchers

mod backlog;
mod client;
mod feed;
mod follower;
mod shared;

use std::sync::Arc;

use http::{Request, Response};
use tokio::sync::Notify;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::Answer;

use self::shared::SharedFeeds;
use super::messages::REQUEST_BYTES_MAX;
use super::metrics::Metrics;
use crate::roles::proxy::members::Members;
use crate::roles::proxy::upstream::Upstream;

/// State shared by all watchers.
pub struct Watches {
    members: Arc<Members<Upstream>>,
    metrics: Arc<Metrics>,
    feeds: SharedFeeds,
    request_bytes_max: usize,
    /// Notified again and again while no member has a leader.
    leaderless: Notify,
}

impl Watches {
    /// Creates an empty set of watches.
    pub fn new(
        members: Arc<Members<Upstream>>,
        metrics: Arc<Metrics>,
        send_bytes_max: Option<usize>,
    ) -> Arc<Self> {
        let request_bytes_max = send_bytes_max.unwrap_or(usize::MAX).min(REQUEST_BYTES_MAX);
        let (feeds, leaderless) = Default::default();
        Arc::new(Self { members, metrics, feeds, request_bytes_max, leaderless })
    }

    /// Answers a client that opens a stream.
    pub fn open(self: &Arc<Self>, request: Request<RequestBody>) -> Response<Answer> {
        client::open(self.clone(), request)
    }
}
