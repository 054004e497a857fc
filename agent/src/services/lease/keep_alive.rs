//! LeaseKeepAlive: a stream of leases to renew, answered in order.
//!
//! The response stream reads the requests itself: all that have arrived are renewed as one batch and
//! answered in one chunk, with no task or queue in between. Unread requests stay in the flow control
//! window, so a client that does not read its responses costs nothing more.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use api::Error;
use api::etcdserverpb::{LeaseKeepAliveRequest, LeaseKeepAliveResponse};
use bytes::{Buf, Bytes, BytesMut};
use futures::Stream;
use futures::future::BoxFuture;
use http_body::Body;
use prost::Message;
use store::LeaseId;
use tonic::Code;

use super::peer::{numbers, read_numbers};
use crate::member::identify::auth::Access;
use crate::member::model::peer_request::PeerRequest;
use crate::member::{Member, unparsable};
use transport::rpc::frame::{Frame, PREFIX_BYTES, encode_into};
use transport::rpc::method::Method;
use transport::rpc::read_message::announced;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::{Frames, frames};
use transport::rpc::status::Failure;

/// Maximum request size; a request holds only a lease ID.
const REQUEST_BYTES_MAX: usize = 1024;

/// Leases renewed in one go.
const BATCH_MAX: usize = 1000;

/// Opens a stream.
pub fn keep_alive(member: &Arc<Member>, access: Access, body: RequestBody) -> Frames {
    frames(KeepAlive {
        member: member.clone(),
        access,
        requests: body,
        unread: BytesMut::new(),
        requests_ended: false,
        asking: None,
        stopped: Box::pin({
            let member = member.clone();
            async move { member.stopped().await }
        }),
    })
}

impl Access {
    /// Checks `ids` and returns the identity for the rest of the stream. Renewing a lease requires write
    /// permission on its keys (CVE-2026-33413).
    fn renewing(&self, member: &Member, ids: &[i64]) -> Result<Self, Error> {
        self.lasting(member, |store, who| {
            ids.iter().try_for_each(|id| store.check_lease_keep_alive(who, LeaseId(*id)))
        })
    }
}

struct KeepAlive {
    member: Arc<Member>,
    /// The client's identity. After the first renewal it outlives the token; permissions are still checked
    /// for every lease.
    access: Access,
    requests: RequestBody,
    unread: BytesMut,
    requests_ended: bool,
    /// The pending request to the leader. Only one at a time, which keeps responses in order.
    asking: Option<BoxFuture<'static, Result<Renewed, Error>>>,
    /// Resolves when the member stops.
    stopped: BoxFuture<'static, ()>,
}

/// The result of a renewal through the leader.
struct Renewed {
    /// The identity for the rest of the stream.
    access: Access,
    answers: BytesMut,
}

impl Stream for KeepAlive {
    type Item = Result<Frame, Failure>;

    fn poll_next(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame, Failure>>> {
        let answers = match self.poll_answers(context) {
            Poll::Ready(answers) => answers,
            // Check for shutdown only when there is nothing to send.
            Poll::Pending => {
                ready!(self.stopped.as_mut().poll(context));
                Err(Error::Stopped.into())
            }
        };
        let frame = answers.transpose();
        Poll::Ready(frame.map(|answers| answers.map(|answers| Frame::plain(answers.freeze()))))
    }
}

impl KeepAlive {
    /// The next answers; `None` when the client has ended its stream and everything is answered.
    fn poll_answers(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Option<BytesMut>, Failure>> {
        loop {
            if let Some(asking) = &mut self.asking {
                let renewed = ready!(asking.as_mut().poll(context));
                self.asking = None;
                let Renewed { access, answers } = renewed?;
                self.access = access;
                return Poll::Ready(Ok(Some(answers)));
            }
            let ids = match take_ids(&mut self.unread) {
                Ok(ids) => ids,
                Err(failure) => return Poll::Ready(Err(failure)),
            };
            if !ids.is_empty() {
                if let Some(answers) = self.renew(ids) {
                    return Poll::Ready(answers.map(Some).map_err(Failure::from));
                }
            } else if self.requests_ended {
                return Poll::Ready(Ok(None));
            } else {
                ready!(self.poll_requests(context))?;
            }
        }
    }

    /// Renews locally if this member is the undisputed leader; otherwise starts a request to the leader. A
    /// leader that may have been deposed sends that request to itself, which confirms its leadership: two
    /// clients must never hold one lock. So does a leader that must clear a checkpoint first, is
    /// revoking a lease or does not know one.
    fn renew(&mut self, ids: Vec<i64>) -> Option<Result<BytesMut, Error>> {
        let metrics = &self.member.metrics.grpc;
        let bytes = ids.iter().map(|&id| LeaseKeepAliveRequest { id }.encoded_len()).sum();
        metrics.received(Method::LeaseKeepAlive, ids.len() as u64, bytes);
        let Ok(access) = self.access.renewing(&self.member, &ids) else {
            self.asking =
                Some(Box::pin(ask_when_up_to_date(self.member.clone(), self.access.clone(), ids)));
            return None;
        };
        self.access = access;
        let (node, leases) = (&self.member.node, ids.iter().copied().map(LeaseId));
        let is_current = node.leads_undisputed() && !node.is_revoking(leases.clone());
        let renewed = is_current.then(|| self.member.lessor.renew(leases).ok());
        match renewed
            .flatten()
            .filter(|renewed| renewed.uncleared_in.is_none() && !renewed.has_unknown())
        {
            Some(renewed) => Some(Ok(answers(&self.member, &ids, renewed.ttls_s))),
            None => {
                let (member, access) = (self.member.clone(), self.access.clone());
                self.asking = Some(Box::pin(ask_leader(member, access, ids)));
                None
            }
        }
    }

    fn poll_requests(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Failure>> {
        match ready!(Pin::new(&mut self.requests).poll_frame(context)) {
            None => self.requests_ended = true,
            Some(Err(_)) => {
                return Poll::Ready(Err(Failure::new(Code::Cancelled, "the client disconnected")));
            }
            Some(Ok(frame)) => {
                if let Ok(data) = frame.into_data() {
                    self.unread.extend_from_slice(&data);
                }
            }
        }
        Poll::Ready(Ok(()))
    }
}

/// Retries a denied renewal after a linearizable read: the lease's keys or the permissions may have
/// changed.
async fn ask_when_up_to_date(
    member: Arc<Member>,
    access: Access,
    ids: Vec<i64>,
) -> Result<Renewed, Error> {
    member.node.read_index().await.map_err(|error| for_client(&member, error))?;
    let access = access.renewing(&member, &ids)?;
    ask_leader(member, access, ids).await
}

async fn ask_leader(member: Arc<Member>, access: Access, ids: Vec<i64>) -> Result<Renewed, Error> {
    let question = numbers(ids.iter().copied());
    let answer = member.node.call_leader(PeerRequest::RenewLeases as u8, question).await;
    let answer = answer.map_err(|error| for_client(&member, error))?;
    let ttls: Vec<i64> = read_numbers(&answer)?.collect();
    if ttls.len() != ids.len() {
        return Err(Error::Internal(
            "the leader's response does not match the requested leases".to_owned(),
        ));
    }
    Ok(Renewed { access, answers: answers(&member, &ids, ttls) })
}

/// As in etcd, reports `NoLeader` only after a full request timeout: some clients drop their leases on it.
fn for_client(member: &Member, error: Error) -> Error {
    match error {
        Error::Timeout if !member.has_leader() => Error::NoLeader,
        error => error,
    }
}

fn answers(member: &Member, ids: &[i64], ttls: Vec<i64>) -> BytesMut {
    host::step("lease renewed");
    let header = member.header();
    let mut buffer = BytesMut::new();
    for (id, ttl) in ids.iter().zip(ttls) {
        let response = LeaseKeepAliveResponse { header: Some(header), id: *id, ttl };
        encode_into(&response, &mut buffer);
    }
    buffer
}

/// Takes the complete requests off the front, at most [`BATCH_MAX`].
fn take_ids(unread: &mut BytesMut) -> Result<Vec<i64>, Failure> {
    let mut ids = Vec::new();
    while ids.len() < BATCH_MAX
        && let Some(length) = announced(unread, REQUEST_BYTES_MAX)?
        && unread.len() >= PREFIX_BYTES + length
    {
        unread.advance(PREFIX_BYTES);
        let message = Bytes::from(unread.split_to(length));
        let request = LeaseKeepAliveRequest::decode(message).map_err(|error| unparsable(&error))?;
        ids.push(request.id);
    }
    Ok(ids)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_complete_requests_are_decoded_and_in_order() {
        let mut sent = BytesMut::new();
        for id in [5, 0, i64::MAX] {
            encode_into(&LeaseKeepAliveRequest { id }, &mut sent);
        }
        let whole = sent.len();
        let tail = sent.split_off(whole - 1);
        assert_eq!(take_ids(&mut sent).expect("valid"), [5, 0]);
        assert!(take_ids(&mut sent).expect("valid").is_empty());
        sent.unsplit(tail);
        assert_eq!(take_ids(&mut sent).expect("valid"), [i64::MAX]);
        assert!(sent.is_empty());
    }

    #[test]
    fn a_batch_is_bounded() {
        let mut sent = BytesMut::new();
        (0..=BATCH_MAX as i64).for_each(|id| encode_into(&LeaseKeepAliveRequest { id }, &mut sent));
        assert_eq!(take_ids(&mut sent).expect("valid").len(), BATCH_MAX);
        assert_eq!(take_ids(&mut sent).expect("valid").len(), 1);
    }

    #[test]
    fn malformed_request_ends_the_stream() {
        let mut sent = BytesMut::from(&[0, 0, 1, 0, 0][..]);
        assert_eq!(take_ids(&mut sent).unwrap_err().code, Code::ResourceExhausted);
    }
}
