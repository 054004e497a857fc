//! The answer to a range that is too long to be made where the request arrived.

use std::sync::Arc;

use api::Error;
use api::etcdserverpb::RangeRequest;
use bytes::Bytes;
use futures::stream::try_unfold;
use raft::Node;
use store::RangePieces;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::Code;

use crate::member::Member;
use crate::member::fault;
use crate::member::list_pace::ListPace;
use crate::metrics::request_stages::{self, Stage};
use transport::backlog::{self, MemoryPermit};
use transport::rpc::frame::Frame;
use transport::rpc::response_body::{self, Frames};
use transport::rpc::status::Failure;

/// The longest message that etcd sends, bytes.
const MESSAGE_BYTES_MAX: u64 = i32::MAX as u64;

/// Pieces of one answer that wait for its reader at most: one is sent while the next is made.
const PIECES_AHEAD_MAX: usize = 2;

/// One message, read at one revision, of known length; the rest of it is made when it is wanted.
pub struct LongRange {
    pieces: RangePieces,
    message_bytes: usize,
    /// Bounds what is worked on at the same time, over all clients.
    long_reads: Arc<Semaphore>,
    pace: Arc<ListPace>,
    node: Node,
}

impl LongRange {
    /// Finds the rows.
    ///
    /// # Errors
    /// As a range; `ResourceExhausted` when the message would be longer than etcd's ever are.
    pub async fn open(member: &Member, request: RangeRequest) -> Result<Self, Failure> {
        request_stages::passed(Stage::Checks);
        let long_reads = member.long_reads.clone();
        let permit = long_reads.clone().acquire_owned().await;
        let (store, header) = (member.store.clone(), member.header());
        let pieces = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            store.range_pieces(&request, &header)
        });
        let pieces = pieces.await.map_err(|_| Error::Stopped)?.map_err(fault::read)?;
        request_stages::passed(Stage::Read);
        match pieces.bytes_left() {
            bytes @ ..=MESSAGE_BYTES_MAX => {
                let (pace, node) = (member.list_pace.clone(), member.node.clone());
                Ok(Self { pieces, message_bytes: bytes as usize, long_reads, pace, node })
            }
            bytes => Err(too_long(bytes)),
        }
    }

    /// Length of the message.
    pub fn message_bytes(&self) -> usize {
        self.message_bytes
    }

    /// All of it at once.
    ///
    /// # Errors
    /// When the database fails; `TooManyRequests` when too many such answers wait for their readers.
    pub async fn whole(self) -> Result<Frame, Failure> {
        let place = MemoryPermit::take(self.message_bytes).await?;
        let (made, _) = self.make(usize::MAX).await?;
        Ok(Frame::message(place.hold(made.unwrap_or_default())))
    }

    /// As a body that is made while it is read, at most [`PIECES_AHEAD_MAX`] pieces ahead. An answer
    /// that cannot be carried on ends with trailers that say why.
    pub fn frames(self) -> Frames {
        let ahead = Arc::new(Semaphore::new(PIECES_AHEAD_MAX));
        let sending = Sending { range: self, ahead, has_begun: false };
        response_body::frames(try_unfold(sending, Sending::next))
    }

    /// The next piece, made on a blocking thread; `None` at the end.
    async fn make(mut self, bytes_max: usize) -> Result<(Option<Bytes>, Self), Error> {
        let permit = self.long_reads.clone().acquire_owned().await;
        let made = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            (self.pieces.next(bytes_max), self)
        });
        let (piece, range) = made.await.map_err(|_| Error::Stopped)?;
        Ok((piece.map_err(fault::read)?, range))
    }
}

fn too_long(bytes: u64) -> Failure {
    let text = format!("trying to send message larger than max ({bytes} vs. {MESSAGE_BYTES_MAX})");
    Failure::new(Code::ResourceExhausted, text)
}

/// An answer on its way.
struct Sending {
    range: LongRange,
    ahead: Arc<Semaphore>,
    has_begun: bool,
}

impl Sending {
    async fn next(self) -> Result<Option<(Frame, Self)>, Failure> {
        let Self { range, ahead, has_begun } = self;
        if range.pieces.bytes_left() == 0 {
            return Ok(None);
        }
        let place = ahead.clone().acquire_owned().await;
        if has_begun && range.node.proposals_pending() > 0 {
            range.pace.wait(backlog::piece_bytes()).await;
        }
        let message_bytes = range.message_bytes;
        let (piece, range) = range.make(backlog::piece_bytes()).await?;
        let bytes = piece.unwrap_or_default();
        let piece = Bytes::from_owner(Piece { bytes, _place: place.ok() });
        let frame = match has_begun {
            false => Frame::opening(message_bytes, piece),
            true => Frame::plain(piece),
        };
        Ok(Some((frame, Self { range, ahead, has_begun: true })))
    }
}

/// Has its place ahead of the reader until it is sent.
struct Piece {
    bytes: Bytes,
    _place: Option<OwnedSemaphorePermit>,
}

impl AsRef<[u8]> for Piece {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}
