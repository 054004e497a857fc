//! Joins a lock or election queue and waits to reach its front.

use api::Error;
use api::etcdserverpb::range_request::SortOrder;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{PutRequest, RangeRequest, ResponseHeader, TxnRequest, TxnResponse};
use api::mvccpb::KeyValue;
use api::mvccpb::event::EventType;
use bytes::Bytes;
use store::{Op, Reply};

use super::cancel_guard::CancelGuard;
use super::keys::Queue;
use super::requests::{created_at, one_of, op, range_at, txn, unmapped};
use super::session::session;
use crate::member::Member;
use crate::member::identify::auth::Access;
use crate::member::model::fault;
use transport::rpc::status::Failure;

/// A key in a queue. Dropping it removes the key, unless [`Self::keep`] was called or the key is first.
pub struct Waiter {
    /// The key.
    pub key: Bytes,
    /// The lease that the waiter's key is attached to.
    pub lease: i64,
    /// The revision in which the key was created: by it the queue is ordered.
    pub revision: i64,
    /// The header of the response that created or found the key.
    pub taken: ResponseHeader,
    /// The existing key, if an earlier request with the same lease created it.
    pub found: Option<KeyValue>,
    queue: Queue,
    value: Bytes,
    is_first: bool,
    cancel_guard: CancelGuard,
}

impl Waiter {
    /// Creates the key with `value`, or reuses the lease's existing key without changing its value. If
    /// `lease` is 0, a new lease is granted.
    ///
    /// The client needs to be allowed to read the queue and to write its key.
    ///
    /// # Errors
    /// Those of a lease grant and of a transaction, with code `Unknown`.
    pub async fn enqueue(
        member: &Member,
        access: &Access,
        queue: Queue,
        lease: i64,
        value: Bytes,
    ) -> Result<Self, Failure> {
        let (lease, is_own) = session(member, access, lease).await?;
        let key = queue.key_of(lease);
        let mut cancel_guard =
            CancelGuard::new(member, queue.clone(), key.clone(), is_own.then_some(lease));
        let request = creation(&queue, &key, lease, value.clone());
        let response =
            create(member, access, request, &mut cancel_guard).await.map_err(unmapped)?;
        let taken = response.header.unwrap_or_default();
        let found = found(&response)?;
        let revision = found.as_ref().map_or(taken.revision, |found| found.create_revision);
        let first = range_at(&response, 1)?.kvs.first();
        let is_first = first.is_none_or(|first| first.create_revision == revision);
        // Another call with the same lease may have reported that the client holds the lock with this key.
        if found.is_none() || !is_first {
            cancel_guard.created(revision);
        }
        Ok(Self { key, lease, revision, taken, found, queue, value, is_first, cancel_guard })
    }

    /// Waits until this key is first in the queue and returns the header of the read that showed it. `None`
    /// if the key was deleted or its lease expired.
    ///
    /// A key that an earlier request created may be deleted by that request's cleanup, so it is created once more.
    ///
    /// # Errors
    /// Those of a transaction, with code `Unknown`; `Stopped`.
    pub async fn acquire(
        &mut self,
        member: &Member,
        access: &Access,
    ) -> Result<Option<ResponseHeader>, Failure> {
        let turn = self.await_turn(member, access).await?;
        if turn.is_some() || self.found.is_none() {
            return Ok(turn);
        }
        self.cancel_guard.disarm();
        let (access, queue) = (access.clone().waiting(), self.queue.clone());
        let enqueuing = Self::enqueue(member, &access, queue, self.lease, self.value.clone());
        *self = match Box::pin(enqueuing).await {
            Err(failure) if failure.text == Error::LeaseNotFound.text() => return Ok(None),
            outcome => outcome?,
        };
        self.await_turn(member, &access).await
    }

    async fn await_turn(
        &mut self,
        member: &Member,
        access: &Access,
    ) -> Result<Option<ResponseHeader>, Failure> {
        if self.is_first {
            return Ok(Some(self.taken));
        }
        let access = access.clone().waiting();
        loop {
            let outcome = txn(member, &access, &self.lookup()).await;
            if outcome.as_ref().is_err_and(|it| it.text == Error::PermissionDenied.text()) {
                self.cancel_guard.denied(self.revision);
            }
            let response = outcome?;
            let own = range_at(&response, 0)?.kvs.first();
            if own.is_none_or(|own| own.create_revision != self.revision) {
                return Ok(None);
            }
            let header = response.header.unwrap_or_default();
            let Some(ahead) = range_at(&response, 1)?.kvs.first() else {
                return Ok(Some(header));
            };
            self.wait(member, ahead.key.clone(), header.revision).await?;
        }
    }

    /// A transaction that reads this waiter's key and the preceding key at one revision.
    fn lookup(&self) -> TxnRequest {
        let own = RangeRequest { key: self.key.clone(), ..Default::default() };
        let ahead = RangeRequest {
            max_create_revision: self.revision - 1,
            ..one_of(&self.queue, SortOrder::Descend)
        };
        let success = [own, ahead].map(|range| op(Request::RequestRange(range))).into();
        TxnRequest { success, ..Default::default() }
    }

    /// Waits until `ahead` or this waiter's key is deleted after `revision`, or that history is compacted.
    async fn wait(&self, member: &Member, ahead: Bytes, revision: i64) -> Result<(), Error> {
        let mut follower = member.watch.follow();
        for key in [ahead, self.key.clone()] {
            follower.watch(key, Bytes::new(), revision + 1);
        }
        loop {
            let answer = follower.next().await?;
            let mut events = answer.events.iter();
            if answer.canceled || events.any(|event| event.r#type() == EventType::Delete) {
                return Ok(());
            }
        }
    }

    /// Keeps the key, because the request succeeded.
    pub fn keep(mut self) {
        self.cancel_guard.disarm();
    }
}

/// A transaction that creates the key if missing and reads the queue's first key, as the Go client's recipe
/// does.
fn creation(queue: &Queue, key: &Bytes, lease: i64, value: Bytes) -> TxnRequest {
    let put = PutRequest { key: key.clone(), value, lease, ..Default::default() };
    let get = RangeRequest { key: key.clone(), ..Default::default() };
    let first = op(Request::RequestRange(one_of(queue, SortOrder::Ascend)));
    TxnRequest {
        compare: vec![created_at(key.clone(), 0)],
        success: vec![op(Request::RequestPut(put)), first.clone()],
        failure: vec![op(Request::RequestRange(get)), first],
    }
}

/// As the Txn call, except that the proposal goes on when the call is dropped.
async fn create(
    member: &Member,
    access: &Access,
    request: TxnRequest,
    cancel_guard: &mut CancelGuard,
) -> Result<TxnResponse, Error> {
    store::check_txn(&request, member.limits.txn_ops_max)?;
    access.check(member, |store, who| store.check_txn_permitted(who, &request)).await?;
    // The session may have been revoked during the lease grant.
    access.check_not_revoked(member)?;
    let command = member.command_of(access, Op::Txn(request))?;
    let Reply::Txn(mut response) = member.propose_through(cancel_guard, access, command).await?
    else {
        return Err(fault::mismatched_reply());
    };
    member.complete(&mut response.header);
    Ok(response)
}

/// The key that already existed, if the transaction did not create it.
fn found(response: &TxnResponse) -> Result<Option<KeyValue>, Failure> {
    match response.responses.first().and_then(|first| first.response.as_ref()) {
        Some(Response::ResponsePut(_)) => Ok(None),
        Some(Response::ResponseRange(range)) => {
            let found = range.kvs.first().ok_or_else(fault::mismatched_reply)?;
            Ok(Some(found.clone()))
        }
        _ => Err(fault::mismatched_reply().into()),
    }
}
