//! The source of a call's request messages: the network, or in-process code that acts for a client.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame};
use hyper::body::Incoming;
use tokio::sync::mpsc;
use tonic::Status;

/// The body of a call's request.
#[derive(Debug)]
pub enum RequestBody {
    /// A body read from the connection.
    Network(Incoming),
    /// Length-prefixed messages produced in this process. Dropping the sender ends the request.
    Made(mpsc::Receiver<Bytes>),
    /// A single length-prefixed message produced in this process; empty once it has been read.
    Whole(Bytes),
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        match &mut *self {
            Self::Network(incoming) => {
                let frame = ready!(Pin::new(incoming).poll_frame(context));
                Poll::Ready(frame.map(|frame| frame.map_err(|error| gone(&error))))
            }
            Self::Made(messages) => messages
                .poll_recv(context)
                .map(|message| message.map(|bytes| Ok(Frame::data(bytes)))),
            Self::Whole(message) => {
                let message = std::mem::take(message);
                Poll::Ready((!message.is_empty()).then(|| Ok(Frame::data(message))))
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Self::Network(incoming) => incoming.is_end_stream(),
            Self::Made(messages) => messages.is_closed() && messages.is_empty(),
            Self::Whole(message) => message.is_empty(),
        }
    }
}

fn gone(error: &hyper::Error) -> Status {
    Status::cancelled(format!("the client disconnected: {error}"))
}
