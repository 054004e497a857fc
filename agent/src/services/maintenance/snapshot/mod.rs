//! Snapshot: everything this member holds, as a file of etcd's own format.
//!
//! The state, including every write acknowledged here, is frozen and sent while it is read. The index has the lengths
//! that determine the file's size and first pages. A slow client delays compaction, as it does on etcd.
//!
//! - [`backup::stream`]: writes the file
//! - [`blocks`]: sends the file in blocks, followed by its checksum

mod blocks;
mod error;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use api::Error;
use api::etcdserverpb::SnapshotResponse;
use api::v2_backup::V2Request;
use backup::{V2Scope, storage_version};
use bytes::Bytes;
use futures::stream::try_unfold;
use raft::FrozenState;
use store::{AuthInfo, RowLength, Store};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tonic::Code;

use self::blocks::{Block, BlockWriter};
use self::error::SnapshotError;
pub use self::error::SnapshotFileError;
use super::v2_backup::v2_root;
use crate::member::identify::auth::{Access, Permit};
use crate::member::{Member, decode};
use crate::services::v2::{Permission, Principal};
use transport::rpc::caller::Caller;
use transport::rpc::frame::Frame;
use transport::rpc::read_message;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::{Frames, frames};
use transport::rpc::status::Failure;

/// Blocks that were read and not taken by the connection.
const BLOCKS_AHEAD: usize = 8;

/// How long a client may stall. Meanwhile it holds a snapshot permit, and the frozen state.
const SEND_TIMEOUT: Duration = Duration::from_secs(120);

/// Nice value of the thread that writes and sends: behind requests, and level with the database's writer, because the
/// database grows for as long as the state is frozen.
const NICE: i32 = 5;

/// Answers a `SnapshotRequest` with the file in blocks, and its SHA-256 as the last one.
///
/// # Errors
/// If the request is malformed or the user lacks the root role. Later errors end the stream.
pub async fn snapshot(
    member: &Arc<Member>,
    caller: &Caller<'_>,
    access: &Access,
    mut body: RequestBody,
) -> Result<Frames, Failure> {
    let raw = read_message::read(&mut body, member.limits.message_bytes_max()).await?;
    let query = decode::<V2Request>(raw)?.query.unwrap_or_default();
    let is_root = |store: &Store, who: Option<&AuthInfo>| store.auth().check_admin(who);
    let right =
        access.lasting(member, is_root)?.permit(member, Box::new(is_root) as PermissionCheck)?;
    let version = member.store.read(|store| storage_version(store.cluster_version()));
    if query.is_v2_only {
        // An incremental backup must not go back behind the previous one, whichever member answers.
        member.read_index().await?;
    }
    let v2_root = v2_root(member, caller, &query).await;
    let scope =
        V2Scope { is_v2_root: v2_root.is_some(), is_v2_only: query.is_v2_only, since: query.since };
    let stream =
        Stream { member: member.clone(), right, v2_root, stage: Stage::Asked(scope), version };
    Ok(frames(try_unfold(stream, Stream::next)))
}

/// The snapshot with its checksum, for a caller that is already authorized. An error is one line and ends the stream.
pub fn snapshot_file(
    member: Arc<Member>,
) -> impl futures::Stream<Item = Result<Bytes, SnapshotFileError>> + Send + 'static {
    let scope = V2Scope { is_v2_root: true, is_v2_only: false, since: None };
    try_unfold((member, Stage::Asked(scope)), |(member, stage)| async move {
        let stopped = SnapshotFileError::Stopped;
        let mut blocks = match stage {
            Stage::Asked(scope) => {
                unless_stopped(&member, begin(member.clone(), scope)).await.map_err(stopped)?
            }
            Stage::Flowing(blocks) => blocks,
            Stage::Complete => return Ok(None),
        };
        let made = unless_stopped(&member, blocks.recv()).await.map_err(stopped)?;
        let made = made.ok_or(SnapshotFileError::ClientStalled)?;
        Ok(Some(match made.map_err(SnapshotFileError::Failed)? {
            Block::Piece { bytes, .. } => (bytes, (member, Stage::Flowing(blocks))),
            Block::Digest(digest) => (digest, (member, Stage::Complete)),
        }))
    })
}

/// The check for the root role.
type PermissionCheck = Box<dyn Fn(&Store, Option<&AuthInfo>) -> Result<(), Error> + Send + Sync>;

/// What the thread that makes the snapshot hands over; nothing follows a digest or an error.
type BlockResult = Result<Block, SnapshotError>;

/// The progress of a snapshot stream.
enum Stage {
    /// Nothing was done yet.
    Asked(V2Scope),
    /// Blocks come from a thread.
    Flowing(mpsc::Receiver<BlockResult>),
    /// The digest was sent.
    Complete,
}

/// A snapshot stream in progress. Dropping it stops the worker thread.
struct Stream {
    member: Arc<Member>,
    /// Confirmed for each block: waiting and sending take as long as the client likes.
    right: Permit<PermissionCheck>,
    /// The v2 user for whom protected v2 data is included. Also confirmed for each block.
    v2_root: Option<Principal>,
    stage: Stage,
    /// The storage version.
    version: String,
}

impl Stream {
    /// Sends what the thread made next.
    async fn next(self) -> Result<Option<(Frame, Self)>, Failure> {
        let mut blocks = match self.stage {
            Stage::Asked(scope) => {
                unless_stopped(&self.member, begin(self.member.clone(), scope)).await?
            }
            Stage::Flowing(blocks) => blocks,
            Stage::Complete => return Ok(None),
        };
        let made = unless_stopped(&self.member, blocks.recv()).await?;
        self.right.confirm(&self.member)?;
        if self.v2_root.as_ref().is_some_and(|it| it.check(&self.member, Permission::Root).is_err())
        {
            return Err(Error::PermissionDenied.into());
        }
        let (remaining_bytes, blob, stage) = match made {
            Some(Ok(Block::Piece { remaining_bytes, bytes })) => {
                (remaining_bytes, bytes, Stage::Flowing(blocks))
            }
            Some(Ok(Block::Digest(digest))) => (0, digest, Stage::Complete),
            Some(Err(error)) => {
                tracing::warn!(%error, "cannot send a snapshot to a client");
                return Err(Failure::new(error.code(), format!("etcdserver: snapshot: {error}")));
            }
            None => {
                let limit = SEND_TIMEOUT.as_secs();
                let text = format!("etcdserver: snapshot: the client read nothing for {limit} s");
                return Err(Failure::new(Code::DeadlineExceeded, text));
            }
        };
        // etcd sends no header here.
        let version = self.version.clone();
        let response = SnapshotResponse { header: None, remaining_bytes, blob, version };
        Ok(Some((Frame::encode(&response), Self { stage, ..self })))
    }
}

/// Waits for something as long as the member runs.
async fn unless_stopped<T>(
    member: &Member,
    something: impl Future<Output = T>,
) -> Result<T, Error> {
    tokio::select! {
        it = something => Ok(it),
        () = member.stopped() => Err(Error::Stopped),
    }
}

/// Waits for a snapshot permit and starts the worker thread.
async fn begin(member: Arc<Member>, scope: V2Scope) -> mpsc::Receiver<BlockResult> {
    let place = member.snapshots.clone().acquire_owned().await;
    let (sender, blocks) = mpsc::channel(BLOCKS_AHEAD);
    host::task::spawn_blocking(move || {
        let _place = place;
        let begin = Instant::now();
        let blocks = Blocks { sender, runtime: Handle::current() };
        match make(&member, &scope, &blocks) {
            Ok(()) | Err(SnapshotError::ClientDisconnected) => {}
            // Fails only if the client is gone or stalled.
            Err(error) => _ = blocks.hand_over(Err(error)),
        }
        member.metrics.maintenance.snapshot.took(begin.elapsed());
    });
    blocks
}

/// Makes the file and hands it over, unless the client goes away meanwhile.
fn make(member: &Member, scope: &V2Scope, blocks: &Blocks) -> Result<(), SnapshotError> {
    let (frozen, rows) = freeze(member, scope)?;
    at_low_priority(move || {
        let outline = backup::outline(&frozen, scope, &rows)?;
        drop(rows);
        let mut sink = BlockWriter::new(outline.size_bytes(), |block| blocks.hand_over(Ok(block)));
        backup::stream(&frozen, scope, outline, &mut sink)?;
        drop(frozen);
        sink.finish()
    })?
}

/// The state, and the lengths of its rows that are in `scope`.
fn freeze(member: &Member, scope: &V2Scope) -> io::Result<(FrozenState, Vec<RowLength>)> {
    if scope.is_v2_only {
        return Ok((member.node.freeze()?, Vec::new()));
    }
    match member.node.freeze_with_lengths() {
        Err(error) if error.kind() == io::ErrorKind::Interrupted => {
            member.store.wait_for_replacement().map_err(io::Error::other)?;
            member.node.freeze_with_lengths()
        }
        outcome => outcome,
    }
}

/// Runs `work` on a new low-priority thread. A pool thread could not restore its priority afterwards.
fn at_low_priority<T: Send>(work: impl FnOnce() -> T + Send) -> io::Result<T> {
    thread::scope(|scope| {
        let worker =
            thread::Builder::new().name("snapshot".to_owned()).spawn_scoped(scope, || {
                host::thread::set_nice(NICE);
                work()
            })?;
        Ok(worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}

/// The channel from the worker thread to the stream.
struct Blocks {
    sender: mpsc::Sender<BlockResult>,
    runtime: Handle,
}

impl Blocks {
    /// Sends a block and returns whether the stream accepted it in time. Blocks.
    fn hand_over(&self, made: BlockResult) -> bool {
        let _for_the_timer = self.runtime.enter();
        let sending = tokio::time::timeout(SEND_TIMEOUT, self.sender.send(made));
        matches!(self.runtime.block_on(sending), Ok(Ok(())))
    }
}
