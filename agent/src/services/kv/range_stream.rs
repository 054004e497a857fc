//! RangeStream: a range of any size in chunks pinned to one revision, with memory for one of them.

use std::sync::Arc;

use api::Error;
use api::etcdserverpb::RangeRequest;
use futures::stream::try_unfold;
use store::{AuthInfo, RangeChunks, Store};

use crate::member::admit::admission;
use crate::member::identify::auth::{Access, Permit};
use crate::member::model::caller::{CallerId, Size};
use crate::member::model::fault;
use crate::member::{Member, decode};
use transport::backlog;
use transport::rpc::frame::Frame;
use transport::rpc::read_message;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::{Frames, frames};
use transport::rpc::status::Failure;

/// Field of the chunk in a `RangeStreamResponse`.
const RANGE_RESPONSE_TAG: u32 = 1;

/// Answers a `RangeRequest` with a stream of chunks.
///
/// # Errors
/// As a unary range; what goes wrong later ends the stream.
pub async fn range_stream(
    member: &Arc<Member>,
    access: &Access,
    mut body: RequestBody,
) -> Result<Frames, Failure> {
    let raw = read_message::read(&mut body, member.limits.message_bytes_max()).await?;
    let request: RangeRequest = decode(raw)?;
    store::check_range(&request)?;
    if !request.serializable {
        admission::admit_read(member, false)?;
        member.read_index().await?;
    }
    let question: PermissionCheck = Box::new({
        let request = request.clone();
        move |store, who| store.auth().check_range(who, &request)
    });
    let right = access.permit(member, question)?;
    member.metrics.store.range();
    let chunks =
        member.store.range_stream(request, member.header(), member.limits.request_bytes_max);
    let stream = Stream {
        member: member.clone(),
        caller: access.caller(),
        right,
        chunks: chunks.map_err(fault::read)?,
    };
    Ok(frames(try_unfold(stream, Stream::next)))
}

/// Whether the client may read the range.
type PermissionCheck = Box<dyn Fn(&Store, Option<&AuthInfo>) -> Result<(), Error> + Send + Sync>;

/// A stream in progress.
struct Stream {
    member: Arc<Member>,
    caller: CallerId,
    /// Confirmed for each chunk, because the permission may be revoked during the stream.
    right: Permit<PermissionCheck>,
    chunks: RangeChunks,
}

impl Stream {
    /// Encodes the next chunk only after the client has taken the previous one, so a slow client holds
    /// neither a thread nor a turn.
    async fn next(self) -> Result<Option<(Frame, Self)>, Failure> {
        let mut chunks = self.chunks;
        let _memory = backlog::MemoryPermit::wait(self.member.limits.request_bytes_max).await;
        let turn = self.member.fairness.read_turn(self.caller, Size::Large).await;
        let made = host::task::spawn_blocking(move || {
            let _turn = turn;
            (chunks.next(), chunks)
        });
        let (chunk, chunks) = made.await.map_err(|_| Error::Stopped)?;
        let Some(encoded) = chunk.transpose().map_err(fault::read)? else { return Ok(None) };
        self.right.confirm(&self.member)?;
        let frame = Frame::wrapped(RANGE_RESPONSE_TAG, encoded);
        Ok(Some((frame, Self { chunks, ..self })))
    }
}
