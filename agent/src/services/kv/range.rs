//! Range: answered from memory where the request arrived, or piece by piece when it is long or must
//! wait for the disk.

use api::etcdserverpb::RangeRequest;
use bytes::Bytes;
use store::QuickReadLimits;
use tokio::time::Instant;

use super::long_range::LongRange;
use crate::member::admit::admission;
use crate::member::admit::fairness::Fairness;
use crate::member::identify::auth::Access;
use crate::member::model::caller::{CallerId, Size};
use crate::member::model::fault;
use crate::member::{Member, decode};
use crate::services::reply::{Message, Reply};
use transport::backlog::{self, MemoryPermit};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Rows that may be copied on an asynchronous thread: at the usual sizes of values this takes less
/// time than handing the request to another thread and back would cost.
const QUICK_ROWS_MAX: usize = 1024;

/// Answers a `RangeRequest`.
///
/// # Errors
/// Those of [`store::check_range`], `PermissionDenied`, and those of a linearizable read.
pub async fn range(member: &Member, access: &Access, raw: Bytes) -> Result<Reply, Failure> {
    let request: RangeRequest = decode(raw)?;
    store::check_range(&request)?;
    if !request.serializable {
        admission::admit_read(member, false)?;
        member.read_index().await?;
    }
    let right = access.permit(member, |store, who| store.auth().check_range(who, &request))?;
    member.metrics.store.range();
    let begin = Instant::now();
    let read = read(member, access.caller(), &request).await;
    member.metrics.operations.ranged(read.is_ok(), begin.elapsed());
    let reply = read?;
    right.confirm(member)?;
    Ok(reply)
}

/// The limits of a read that stays on the thread of its request.
pub(super) fn quick_limits() -> QuickReadLimits {
    QuickReadLimits { rows_max: QUICK_ROWS_MAX, bytes_max: backlog::whole_bytes() }
}

async fn read(member: &Member, caller: CallerId, request: &RangeRequest) -> Result<Reply, Failure> {
    let quick = quick_limits();
    // A single key-value pair may exceed `quick`. Without memory for it, the long way waits and reads it again.
    if let Some(encoded) =
        member.store.range_quick(request, &member.header(), quick).map_err(fault::read)?
        && let Some(_memory) = MemoryPermit::try_take(encoded.len())
    {
        let bytes = encoded.len();
        let frame = Frame::message(encoded);
        if Fairness::is_long(bytes) {
            return Ok(Box::pin(in_turn(member, caller, Size::of_range(request), frame)).await);
        }
        return Ok(Reply::Whole(frame));
    }
    let range = Box::pin(LongRange::open(member, caller, request.clone())).await?;
    Ok(Reply::Long(Box::new(range)))
}

/// Returns a long response once it may be sent.
async fn in_turn(member: &Member, caller: CallerId, size: Size, frame: Frame) -> Reply {
    member.fairness.wait_to_send(caller, size, frame.message_bytes()).await;
    Reply::Whole(frame)
}

/// As [`range`], for callers that need the response in one buffer.
///
/// # Errors
/// As [`range`].
pub async fn range_whole(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    range(member, access, raw).await?.whole().await
}
