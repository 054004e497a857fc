//! The response to a unary request.

use bytes::Buf;

use crate::services::kv::LongRange;
use transport::rpc::frame::{Frame, PREFIX_BYTES};
use transport::rpc::response_body::Answer;
use transport::rpc::status::Failure;

/// One message.
pub enum Reply {
    /// Fully encoded.
    Whole(Frame),
    /// A long range response, encoded while it is sent.
    Long(Box<LongRange>),
}

impl Reply {
    /// The message in one buffer, for callers that cannot send it in pieces.
    ///
    /// # Errors
    /// As [`LongRange::whole`].
    pub async fn whole(self) -> Result<Frame, Failure> {
        match self {
            Self::Whole(frame) => Ok(frame),
            Self::Long(range) => Box::pin(range.whole()).await,
        }
    }
}

impl From<Reply> for Answer {
    fn from(reply: Reply) -> Self {
        match reply {
            Reply::Whole(frame) => Self::Unary(frame),
            Reply::Long(range) => Self::Frames(range.frames()),
        }
    }
}

/// Something that holds one message with gRPC's prefix.
pub trait Message {
    /// Length of the message, bytes.
    fn message_bytes(&self) -> usize;
}

impl Message for Frame {
    fn message_bytes(&self) -> usize {
        self.remaining() - PREFIX_BYTES
    }
}

impl Message for Reply {
    fn message_bytes(&self) -> usize {
        match self {
            Self::Whole(frame) => frame.message_bytes(),
            Self::Long(range) => range.message_bytes(),
        }
    }
}
