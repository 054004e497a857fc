//! The method `/etcdserverpb.Watch/Watch`.

use std::sync::Arc;

use bytes::Bytes;
use http_body::Body;
use tonic::server::NamedService;

use super::follower::Follower;
use super::guard::Guard;
use super::hub::Hub;
use super::source::WatchSource;
use super::stream::WatchStream;

/// Opens streams on the hub.
#[derive(Clone)]
pub struct WatchService {
    hub: Arc<Hub>,
    source: Arc<dyn WatchSource>,
}

impl NamedService for WatchService {
    const NAME: &'static str = "etcdserverpb.Watch";
}

impl WatchService {
    /// Serves the watchers of `hub`, whose task must be running ([`Hub::run`]). Call it after the store is
    /// loaded and before the first request: earlier rows are read from history.
    pub fn new(hub: Arc<Hub>, source: Arc<dyn WatchSource>) -> Self {
        hub.replaced(source.header().revision);
        Self { hub, source }
    }

    /// The hub whose watchers are served.
    pub fn hub(&self) -> &Arc<Hub> {
        &self.hub
    }

    /// Watches from within the member.
    pub fn follow(&self) -> Follower {
        Follower::new(self.hub.clone(), self.source.clone())
    }

    /// The body of the response to a call with this body; `guard` is asked for every watcher.
    pub fn open<B>(&self, guard: Guard, body: B) -> WatchStream
    where
        B: Body<Data = Bytes> + Send + 'static,
        B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        WatchStream::new(self.hub.clone(), self.source.clone(), guard, body)
    }
}
