//! Watching from within the member, for calls that wait for a key to change.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;

use api::Error;
use api::etcdserverpb::{WatchCreateRequest, WatchResponse};
use bytes::{Buf, Bytes};
use prost::Message;
use store::watch::{Delivery, StreamId};

use super::hub::Hub;
use super::source::WatchSource;

/// Bytes of answers taken out of the hub at once.
const CHUNK_BYTES: usize = 16 << 10;
/// gRPC's prefix before every answer: one byte "not compressed", four bytes length.
const PREFIX_BYTES: usize = 5;

/// An internal watch stream without a client. It checks no permissions, and cancels its watchers when
/// dropped.
pub struct Follower {
    hub: Arc<Hub>,
    source: Arc<dyn WatchSource>,
    id: StreamId,
    delivery: Delivery,
    answers: VecDeque<WatchResponse>,
}

impl Follower {
    pub(super) fn new(hub: Arc<Hub>, source: Arc<dyn WatchSource>) -> Self {
        let (id, delivery) = hub.open();
        Self { hub, source, id, delivery, answers: VecDeque::new() }
    }

    /// Watches the keys of a range from a revision on, in addition to what is watched already.
    pub fn watch(&mut self, key: Bytes, range_end: Bytes, start_revision: i64) {
        let request = WatchCreateRequest { key, range_end, start_revision, ..Default::default() };
        self.hub.create(self.id, &request, self.source.as_ref());
    }

    /// Returns the next response with events, or the cancellation of a compacted watcher.
    ///
    /// # Errors
    /// `Stopped` when the member stops.
    pub async fn next(&mut self) -> Result<WatchResponse, Error> {
        loop {
            while let Some(answer) = self.answers.pop_front() {
                if answer.canceled || !answer.events.is_empty() {
                    return Ok(answer);
                }
            }
            self.take().await?;
        }
    }

    async fn take(&mut self) -> Result<(), Error> {
        poll_fn(|context| self.delivery.poll_ready(context)).await?;
        let mut chunk = Vec::new();
        if self.delivery.encode(&self.source.header(), CHUNK_BYTES, &mut chunk).made_room {
            self.hub.resume(self.id);
        }
        let mut chunk = Bytes::from(chunk);
        while chunk.len() > PREFIX_BYTES {
            chunk.advance(1);
            let length = chunk.get_u32() as usize;
            let answer = WatchResponse::decode(chunk.split_to(length));
            self.answers.push_back(answer.expect("encoded a few lines above"));
        }
        Ok(())
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        self.hub.close(self.id);
    }
}
