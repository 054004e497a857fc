//! Reading a node and what is below it.

use std::sync::Arc;

use bytes::Bytes;
use store::v2::{Error, Listing, Path, json};
use transport::backlog::{self, MemoryPermit};

use super::Answer;
use crate::member::Member;
use crate::member::admit::admission;
use crate::member::execute::v2::now;
use crate::member::model::caller::{CallerId, Size};

/// Nodes that may be listed and written out on an asynchronous thread, as for ranges of v3.
const QUICK_NODES_MAX: usize = 1024;

/// Attempts at a long listing; it may have grown while the request waited for memory.
const ATTEMPTS_MAX: usize = 4;

/// The parameters of a v2 read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Read {
    /// The node to read.
    pub path: Path,
    /// Include all descendants, not only direct children.
    pub recursive: bool,
    /// Use a linearizable read.
    pub quorum: bool,
}

/// Answers a read.
///
/// # Errors
/// `KeyNotFound`, `NotADirectory`; `RaftInternal` with those of a linearizable read, when the member is
/// corrupt, and until it has seen a leader.
pub async fn get(member: &Arc<Member>, caller: CallerId, read: Read) -> Result<Answer, Error> {
    if read.quorum {
        admission::admit_read(member, false)?;
        member.read_index().await?;
    } else if !member.node.has_seen_leader() {
        // The member may have been removed while it was down. v2 reads are local by default, so a client would get old
        // values for ever.
        return Err(api::Error::NoLeader.into());
    }
    admission::check_not_corrupt(member).await?;
    let outcome = list(member, caller, read).await;
    member.metrics.v2.read(outcome.is_ok());
    outcome
}

async fn list(member: &Arc<Member>, caller: CallerId, read: Read) -> Result<Answer, Error> {
    let quick = member.store.read(|store| {
        let tree = store.v2();
        let is_quick = tree.nodes_total() <= QUICK_NODES_MAX || !tree.is_directory(&read.path);
        is_quick.then(|| tree.get(&read.path, read.recursive, now()))
    });
    let is_short =
        |listing: &Listing| json::listing_bytes_max(listing, false) < backlog::whole_bytes();
    match quick.transpose()?.filter(is_short) {
        Some(listing) => Ok(answer(&listing, json::listing(&listing).into())),
        None => Box::pin(list_long(member, caller, read)).await,
    }
}

/// Lists within the memory limit for responses.
async fn list_long(member: &Arc<Member>, caller: CallerId, read: Read) -> Result<Answer, Error> {
    let mut reserved = None;
    for _ in 0..ATTEMPTS_MAX {
        let turn = member.fairness.read_turn(caller, Size::Large).await;
        let (member, read, permit) = (member.clone(), read.clone(), reserved.take());
        let attempt = host::task::spawn_blocking(move || {
            let _turn = turn;
            try_list(&member, &read, permit)
        });
        match attempt.await.map_err(|_| api::Error::Stopped)?? {
            Attempt::Listed(answer, permit) => {
                return Ok(Answer { json: permit.hold(answer.json), ..answer });
            }
            Attempt::Needs(bytes) => reserved = Some((MemoryPermit::take(bytes).await?, bytes)),
        }
    }
    Err(api::Error::TooManyRequests.into())
}

enum Attempt {
    Listed(Answer, MemoryPermit),
    /// This many bytes are not free now. The listing is dropped while the request waits for them.
    Needs(usize),
}

fn try_list(
    member: &Member,
    read: &Read,
    reserved: Option<(MemoryPermit, usize)>,
) -> Result<Attempt, Error> {
    let listing = member.store.read(|store| store.v2().get(&read.path, read.recursive, now()))?;
    let bytes = json::listing_bytes_max(&listing, true);
    let reserved = reserved.filter(|(_, reserved)| bytes <= *reserved).map(|(permit, _)| permit);
    let Some(permit) = reserved.or_else(|| MemoryPermit::try_take(bytes)) else {
        return Ok(Attempt::Needs(bytes));
    };
    let json = json::listing_with_capacity(&listing, bytes).into();
    Ok(Attempt::Listed(answer(&listing, json), permit))
}

fn answer(listing: &Listing, json: Bytes) -> Answer {
    Answer { is_creation: false, index: listing.index, path: None, json }
}
