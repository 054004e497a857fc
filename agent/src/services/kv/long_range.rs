//! A response with so many key-value pairs that it is encoded while it is sent: that of a range,
//! a transaction, or a write with `prev_kv`.

use std::sync::Arc;

use api::Error;
use api::etcdserverpb::RangeRequest;
use bytes::Bytes;
use futures::stream::try_unfold;
use host::memory::Buffer;
use raft::Node;
use store::{Deferred, Padding, RangePieces, ReadError, ResponsePieces};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::Code;

use crate::member::Member;
use crate::member::admit::fairness::Fairness;
use crate::member::model::caller::{CallerId, Size};
use crate::member::model::fault;
use crate::metrics::request_stages::{self, Stage};
use transport::backlog::{self, HeldMemory, MemoryPermit};
use transport::rpc::frame::Frame;
use transport::rpc::response_body::{self, Frames};
use transport::rpc::status::Failure;

/// The longest message that etcd sends, bytes.
const MESSAGE_BYTES_MAX: u64 = i32::MAX as u64;

/// Maximum chunks of one response buffered for the client: one is sent while the next is encoded.
const PIECES_AHEAD_MAX: usize = 2;

/// A piece of cached rows needs no other thread, so it can be small enough to stay in the CPU's cache until it is encrypted.
const QUICK_PIECE_BYTES: usize = 64 << 10;

/// One response message of known length, read at one revision and encoded on demand.
pub struct LongRange {
    pieces: Pieces,
    /// The revision of the write that this responds to, if it is one.
    applied_at: Option<i64>,
    message_bytes: usize,
    fairness: Arc<Fairness>,
    caller: CallerId,
    size: Size,
    node: Node,
    /// The row lists in `pieces`.
    _rows: Option<HeldMemory>,
}

/// `None` at the end of the message.
type NextPiece = Result<Option<Bytes>, Error>;

enum Pieces {
    Range(Box<RangePieces>),
    Deferred(ResponsePieces),
}

impl Pieces {
    fn bytes_left(&self) -> u64 {
        match self {
            Self::Range(pieces) => pieces.bytes_left(),
            Self::Deferred(pieces) => pieces.bytes_left(),
        }
    }

    /// An upper bound for the length of the next piece, which may exceed `bytes_goal` by one row.
    fn next_bytes_max(&self, bytes_goal: usize) -> usize {
        let row_bytes_max = match self {
            Self::Range(pieces) => pieces.row_bytes_max(),
            Self::Deferred(pieces) => pieces.row_bytes_max(),
        };
        self.bytes_left().min(bytes_goal as u64 + row_bytes_max) as usize
    }

    fn reserved_bytes(&self) -> usize {
        match self {
            Self::Range(pieces) => pieces.reserved_bytes(),
            Self::Deferred(pieces) => pieces.reserved_bytes(),
        }
    }

    fn next(&mut self, bytes_max: usize) -> Result<Option<Bytes>, ReadError> {
        match self {
            Self::Range(pieces) => pieces.next(bytes_max),
            Self::Deferred(pieces) => pieces.next(bytes_max),
        }
    }

    fn into_padding(self) -> Padding {
        match self {
            Self::Range(pieces) => pieces.into_padding(),
            Self::Deferred(pieces) => pieces.into_padding(),
        }
    }
}

impl LongRange {
    /// Finds the rows.
    ///
    /// # Errors
    /// As a range; `ResourceExhausted` when the message would be longer than etcd's ever are.
    pub async fn open(
        member: &Member,
        caller: CallerId,
        request: RangeRequest,
    ) -> Result<Self, Failure> {
        request_stages::passed(Stage::Checks);
        let size = Size::of_range(&request);
        let (store, header) = (member.store.clone(), member.header());
        let open = move || Ok(Pieces::Range(Box::new(store.range_pieces(&request, &header)?)));
        let range = Self::start(member, caller, size, None, open).await?;
        request_stages::passed(Stage::Read);
        Ok(range)
    }

    /// As [`Self::open`], for a transaction or a write.
    pub(super) async fn of_deferred(
        member: &Member,
        caller: CallerId,
        deferred: Box<Deferred>,
        applied_at: Option<i64>,
    ) -> Result<Self, Failure> {
        let store = member.store.clone();
        let open = move || deferred.into_pieces(&store).map(Pieces::Deferred);
        // The response to a compare-and-swap must not wait behind its caller's lists.
        let size = if applied_at.is_some() { Size::Small } else { Size::Large };
        Self::start(member, caller, size, applied_at, open)
            .await
            .map_err(|error| failure(error, applied_at))
    }

    async fn start(
        member: &Member,
        caller: CallerId,
        size: Size,
        applied_at: Option<i64>,
        open: impl FnOnce() -> Result<Pieces, ReadError> + Send + 'static,
    ) -> Result<Self, Error> {
        let turn = member.fairness.read_turn(caller, size).await;
        let pieces = host::task::spawn_blocking(move || {
            let _turn = turn;
            open()
        });
        let pieces = pieces.await.map_err(|_| Error::Stopped)?.map_err(fault::read);
        if matches!(pieces, Err(Error::ResourceExhausted(_))) {
            // Too late for this response, but its retry finds the memory that stalled clients have held.
            backlog::disconnect_stalled(Buffer::RowLists.bytes() / 2);
        }
        let pieces = pieces?;
        let _rows = HeldMemory::charge(pieces.reserved_bytes());
        match pieces.bytes_left() {
            bytes @ ..=MESSAGE_BYTES_MAX => {
                let (fairness, node) = (member.fairness.clone(), member.node.clone());
                let message_bytes = bytes as usize;
                let size = if Fairness::is_long(message_bytes) { Size::Large } else { Size::Small };
                Ok(Self { pieces, applied_at, message_bytes, fairness, caller, size, node, _rows })
            }
            bytes => Err(too_long(bytes)),
        }
    }

    /// Length of the message.
    pub fn message_bytes(&self) -> usize {
        self.message_bytes
    }

    /// Encodes the whole message into one buffer.
    ///
    /// # Errors
    /// When the database fails; as [`MemoryPermit::take`].
    pub async fn whole(self) -> Result<Frame, Failure> {
        let applied_at = self.applied_at;
        let failed = |error| failure(error, applied_at);
        let place = MemoryPermit::take(self.message_bytes).await.map_err(failed)?;
        let (made, _) = self.make(usize::MAX).await.map_err(failed)?;
        Ok(Frame::message(place.hold(made.map_err(failed)?.unwrap_or_default())))
    }

    /// Returns a body that is encoded as it is read, at most [`PIECES_AHEAD_MAX`] chunks ahead. An error
    /// midway completes the message with [`Padding`], and ends the response with trailers that carry the error.
    pub fn frames(self) -> Frames {
        let ahead = Arc::new(Semaphore::new(PIECES_AHEAD_MAX));
        let sending = Sending { range: self, ahead, has_begun: false };
        response_body::frames(try_unfold(Progress::Sending(sending), Progress::next))
    }

    fn into_padding(self) -> Padding {
        self.pieces.into_padding()
    }

    /// The size to ask of the next piece. Beside writes each piece waits for a timer, whose steps of 1 ms would slow
    /// small pieces down.
    fn piece_bytes(&self, is_beside_writes: bool) -> usize {
        let is_quick =
            matches!(&self.pieces, Pieces::Range(pieces) if pieces.copies_cached_values());
        if is_quick && !is_beside_writes {
            return backlog::piece_bytes().min(QUICK_PIECE_BYTES);
        }
        backlog::piece_bytes()
    }

    /// Like [`Self::make`], but copies cached rows on this thread, which then sends them from its own CPU cache.
    async fn next_piece(mut self, bytes_max: usize) -> Result<(NextPiece, Self), Error> {
        if let Pieces::Range(pieces) = &mut self.pieces
            && let Some(piece) = pieces.next_quick(bytes_max)
        {
            return Ok((Ok(Some(piece)), self));
        }
        self.make(bytes_max).await
    }

    /// The next piece, made on a blocking thread. Fails itself only when the member stops.
    async fn make(mut self, bytes_max: usize) -> Result<(NextPiece, Self), Error> {
        let turn = self.fairness.read_turn(self.caller, self.size).await;
        let made = host::task::spawn_blocking(move || {
            let _turn = turn;
            (self.pieces.next(bytes_max), self)
        });
        let (piece, range) = made.await.map_err(|_| Error::Stopped)?;
        Ok((piece.map_err(fault::read), range))
    }
}

fn too_long(bytes: u64) -> Error {
    let text = format!("trying to send message larger than max ({bytes} vs. {MESSAGE_BYTES_MAX})");
    Error::ResourceExhausted(text)
}

/// For a write, reports that it was applied: the client must not retry it just because the response failed.
fn failure(error: Error, applied_at: Option<i64>) -> Failure {
    let Some(revision) = applied_at else { return error.into() };
    let cause = error.text().trim_start_matches("etcdserver: ");
    let text = format!(
        "etcdserver: the request was applied at revision {revision}, but its response cannot be \
         sent: {cause}"
    );
    Failure::new(Code::ResourceExhausted, text)
}

/// The state of a response body between two frames.
enum Progress {
    Sending(Sending),
    /// The message has failed midway. The client reads the error only after the announced length.
    Failed {
        padding: Padding,
        failure: Failure,
        ahead: Arc<Semaphore>,
    },
}

impl Progress {
    async fn next(self) -> Result<Option<(Frame, Self)>, Failure> {
        match self {
            Self::Sending(sending) => sending.next().await,
            Self::Failed { padding, failure, ahead } => Self::pad(padding, failure, ahead).await,
        }
    }

    async fn pad(
        mut padding: Padding,
        failure: Failure,
        ahead: Arc<Semaphore>,
    ) -> Result<Option<(Frame, Self)>, Failure> {
        let place = ahead.clone().acquire_owned().await;
        let Some(bytes) = padding.next(QUICK_PIECE_BYTES) else { return Err(failure) };
        let frame = Frame::plain(Bytes::from_owner(Piece { bytes, _place: place.ok() }));
        Ok(Some((frame, Self::Failed { padding, failure, ahead })))
    }
}

/// A response that is being sent.
struct Sending {
    range: LongRange,
    ahead: Arc<Semaphore>,
    has_begun: bool,
}

impl Sending {
    async fn next(self) -> Result<Option<(Frame, Progress)>, Failure> {
        let Self { range, ahead, has_begun } = self;
        if range.pieces.bytes_left() == 0 {
            return Ok(None);
        }
        let place = ahead.clone().acquire_owned().await;
        let is_beside_writes = range.node.proposals_pending() > 0;
        let bytes_max = range.piece_bytes(is_beside_writes);
        let bytes = bytes_max.min(range.message_bytes);
        if has_begun && is_beside_writes {
            range.fairness.wait_to_send_beside_writes(range.caller, bytes).await;
        } else if range.size == Size::Large {
            range.fairness.wait_to_send(range.caller, range.size, bytes).await;
        }
        let (message_bytes, applied_at) = (range.message_bytes, range.applied_at);
        // The connection counts the piece itself, as soon as it has it.
        let memory = MemoryPermit::wait(range.pieces.next_bytes_max(bytes)).await;
        // The backlog may have grown during the waits.
        let made = range.next_piece(bytes_max.min(backlog::piece_bytes())).await;
        let (piece, range) = made.map_err(|error| failure(error, applied_at))?;
        let bytes = match piece.map_err(|error| failure(error, applied_at)) {
            Ok(piece) => piece.unwrap_or_default(),
            Err(failure) if has_begun => {
                drop((place, memory));
                let padding = range.into_padding();
                return Progress::pad(padding, failure, ahead).await;
            }
            Err(failure) => return Err(failure),
        };
        let piece = Bytes::from_owner(Piece { bytes, _place: place.ok() });
        let frame =
            if has_begun { Frame::plain(piece) } else { Frame::opening(message_bytes, piece) };
        Ok(Some((frame, Progress::Sending(Self { range, ahead, has_begun: true }))))
    }
}

/// A chunk that holds its read-ahead permit until it is sent.
struct Piece {
    bytes: Bytes,
    _place: Option<OwnedSemaphorePermit>,
}

impl AsRef<[u8]> for Piece {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}
