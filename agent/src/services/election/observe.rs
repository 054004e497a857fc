//! Observe: the leader, each of its values, and every leader after it.
//!
//! When a leader's key is deleted, the successor is looked up at that exact revision, so even a brief
//! leader is reported. etcd looks at the current revision instead.

use std::collections::VecDeque;
use std::sync::Arc;

use api::Error;
use api::etcdserverpb::ResponseHeader;
use api::mvccpb::event::EventType;
use api::mvccpb::{Event, KeyValue};
use api::v3electionpb::{LeaderRequest, LeaderResponse};
use bytes::Bytes;
use futures::stream::try_unfold;
use store::{AuthInfo, Store};

use crate::member::admit::caller_limits::WatchOrigin;
use crate::member::execute::watch::Follower;
use crate::member::identify::auth::Access;
use crate::member::model::identity::ClientIdentity;
use crate::member::record::traffic::{WatchRegistration, WatchedKeys};
use crate::member::{Member, decode};
use crate::services::concurrency::{self, Queue};
use transport::rpc::frame::Frame;
use transport::rpc::read_message;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::{Frames, frames};
use transport::rpc::status::Failure;

/// Answers a `LeaderRequest` with a stream of leaders. It goes on until the client or the member
/// ends it.
///
/// # Errors
/// Those of reading the request; `PermissionDenied` and other auth errors, with code `Unknown`;
/// `ResourceExhausted` at the client's limit of watches. Later errors end the stream.
pub async fn observe(
    member: &Arc<Member>,
    client: &ClientIdentity,
    access: &Access,
    mut body: RequestBody,
) -> Result<Frames, Failure> {
    let raw = read_message::read(&mut body, member.limits.message_bytes_max()).await?;
    let LeaderRequest { name } = decode(raw)?;
    let queue = Queue::named(&name);
    let access = begin(member, access, &queue).await.map_err(concurrency::unmapped)?;
    let _slot = member.reserve_watch(client, WatchOrigin::New)?;
    let watched = WatchedKeys::Election(queue.prefix.clone());
    let stream = Stream {
        member: member.clone(),
        access,
        queue,
        state: State::Lookup { revision: 0 },
        _registration: member.recorder.watches.register(client, watched),
    };
    Ok(frames(try_unfold(stream, Stream::next)))
}

/// Checks read permission on the queue and returns the identity for the lifetime of the stream.
async fn begin(member: &Member, access: &Access, queue: &Queue) -> Result<Access, Error> {
    let question = |store: &Store, who: Option<&AuthInfo>| {
        store.auth().check_read(who, &queue.prefix, &queue.end)
    };
    access.check(member, question).await?;
    access.lasting(member, question)
}

/// A stream in progress.
struct Stream {
    member: Arc<Member>,
    access: Access,
    queue: Queue,
    state: State,
    _registration: WatchRegistration,
}

enum State {
    /// Look up the leader at this revision (0 for the current one).
    Lookup { revision: i64 },
    /// There is no leader; the next key written becomes the leader.
    NoLeader(Follower),
    /// A leader has been reported and its key is being watched.
    Leader { follower: Follower, events: VecDeque<Event>, header: ResponseHeader },
}

impl Stream {
    async fn next(mut self) -> Result<Option<(Frame, Self)>, Failure> {
        Ok(Some((Frame::encode(&self.change().await?), self)))
    }

    async fn change(&mut self) -> Result<LeaderResponse, Failure> {
        loop {
            let step = match &mut self.state {
                State::Lookup { revision } => {
                    let revision = *revision;
                    self.look_up(revision).await?
                }
                State::NoLeader(follower) => {
                    let answer = follower.next().await?;
                    self.after_write(answer.header.unwrap_or_default(), answer.events)
                }
                State::Leader { follower, events, header } => match events.pop_front() {
                    Some(event) => {
                        let header = *header;
                        self.after_event(header, event)
                    }
                    None => {
                        let answer = follower.next().await?;
                        let is_over = answer.canceled;
                        *header = answer.header.unwrap_or_default();
                        events.extend(answer.events);
                        if is_over {
                            self.state = State::Lookup { revision: 0 };
                        }
                        None
                    }
                },
            };
            if let Some(change) = step {
                self.check().await?;
                return Ok(change);
            }
        }
    }

    /// Looks up the leader at `revision`, falling back to the current revision if that one is compacted.
    async fn look_up(&mut self, revision: i64) -> Result<Option<LeaderResponse>, Failure> {
        let found = concurrency::first_of(&self.member, &self.access, &self.queue, revision).await;
        let mut found = match found {
            Err(failure) if revision > 0 && failure.text == Error::Compacted.text() => {
                self.state = State::Lookup { revision: 0 };
                return Ok(None);
            }
            found => found?,
        };
        let header = found.header.unwrap_or_default();
        let seen = if revision > 0 { revision } else { header.revision };
        Ok(match found.kvs.pop() {
            Some(kv) => Some(self.follow(header, kv, seen)),
            None => {
                let mut follower = self.member.watch.follow();
                follower.watch(self.queue.prefix.clone(), self.queue.end.clone(), seen + 1);
                self.state = State::NoLeader(follower);
                None
            }
        })
    }

    /// Handles a watch response while there is no leader: a write to the queue, or a compaction.
    fn after_write(
        &mut self,
        header: ResponseHeader,
        events: Vec<Event>,
    ) -> Option<LeaderResponse> {
        let first = events.into_iter().find(|event| event.r#type() == EventType::Put);
        let Some(kv) = first.and_then(|event| event.kv) else {
            self.state = State::Lookup { revision: 0 };
            return None;
        };
        let seen = kv.mod_revision;
        Some(self.follow(ResponseHeader { revision: seen, ..header }, kv, seen))
    }

    /// Handles an event on the leader's key.
    fn after_event(&mut self, header: ResponseHeader, event: Event) -> Option<LeaderResponse> {
        let is_end = event.r#type() == EventType::Delete;
        let kv = event.kv.unwrap_or_default();
        if is_end {
            self.state = State::Lookup { revision: kv.mod_revision };
            return None;
        }
        Some(LeaderResponse { header: Some(header), kv: Some(kv) })
    }

    fn follow(&mut self, header: ResponseHeader, kv: KeyValue, seen: i64) -> LeaderResponse {
        let mut follower = self.member.watch.follow();
        follower.watch(kv.key.clone(), Bytes::new(), seen + 1);
        self.state = State::Leader { follower, events: VecDeque::new(), header };
        LeaderResponse { header: Some(header), kv: Some(kv) }
    }

    /// Rechecks read permission, which may have been revoked since the stream was opened.
    async fn check(&self) -> Result<(), Failure> {
        let Queue { prefix, end } = &self.queue;
        self.access
            .check(&self.member, |store, who| store.auth().check_read(who, prefix, end))
            .await
            .map_err(concurrency::unmapped)
    }
}
