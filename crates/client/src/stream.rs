//! A bidirectional stream: watches, lease renewals, snapshots.

use std::sync::Arc;

use bytes::Bytes;
use h2::client::ResponseFuture;
use h2::{RecvStream, SendStream};

use crate::shared_connection::{ConnectionState, ResponseWait};
use crate::status::{check_head, check_trailers};
use crate::{CallError, Frames};

/// One open stream. Dropping it resets the stream, which ends the server's side too. If it is dropped after
/// an unfinished [`next`](Self::next), as on a timeout, the channel makes a new connection for later calls.
pub struct Stream {
    send: SendStream<Bytes>,
    head: Option<ResponseFuture>,
    body: Option<RecvStream>,
    frames: Frames,
    /// The index of the endpoint, if a [`Client`](crate::Client) opened the stream.
    place: usize,
    /// Counts this stream as open for the channel's keepalive.
    _open: Arc<()>,
    wait: ResponseWait,
}

impl Stream {
    pub(crate) fn new(
        send: SendStream<Bytes>,
        head: ResponseFuture,
        connection: Arc<ConnectionState>,
    ) -> Self {
        Self {
            send,
            head: Some(head),
            body: None,
            frames: Frames::default(),
            place: 0,
            _open: Arc::clone(&connection.streams),
            wait: ResponseWait::new(connection),
        }
    }

    pub(crate) fn at(self, place: usize) -> Self {
        Self { place, ..self }
    }

    pub(crate) fn place(&self) -> usize {
        self.place
    }

    /// Sends one message, framed by [`encode`](crate::encode).
    pub fn send(&mut self, frame: Bytes) -> Result<(), CallError> {
        Ok(self.send.send_data(frame, false)?)
    }

    /// Closes the sending side of the stream.
    pub fn finish(&mut self) -> Result<(), CallError> {
        Ok(self.send.send_data(Bytes::new(), true)?)
    }

    /// Waits for the next message; `None` when the server ended the stream with status 0. Cancel-safe.
    pub async fn next(&mut self) -> Result<Option<Bytes>, CallError> {
        self.wait.begin();
        let message = self.receive().await;
        self.wait.end();
        message
    }

    async fn receive(&mut self) -> Result<Option<Bytes>, CallError> {
        if let Some(head) = &mut self.head {
            let response = head.await;
            self.head = None;
            let response = response?;
            check_head(&response)?;
            self.body = Some(response.into_body());
        }
        let body = self.body.as_mut().ok_or(CallError::Reply("stream already failed"))?;
        loop {
            if let Some(message) = self.frames.take()? {
                return Ok(Some(message));
            }
            let Some(piece) = body.data().await else { break };
            let piece = piece?;
            let _ = body.flow_control().release_capacity(piece.len());
            self.frames.push(piece);
        }
        let trailers = body.trailers().await?.ok_or(CallError::Reply("no trailers"))?;
        check_trailers(&trailers).map(|()| None)
    }
}
