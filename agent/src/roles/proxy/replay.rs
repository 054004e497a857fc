//! A gRPC request that streams to one member and can be sent again if that member refuses it.

use std::pin::pin;

use bytes::Bytes;
use futures::FutureExt;
use http::request::Parts;
use http::{Request, Response};
use http_body::Body;
use http_body_util::BodyExt;
use tokio::sync::mpsc;
use transport::rpc::frame::PREFIX_BYTES;
use transport::rpc::request_body::RequestBody;
use transport::shedding::{REFUSED_BYTES_MAX, declare_alternative};

use super::upstream::{CallAnswer, Failed, Upstream};

/// A request that goes on past this size is not sent again.
const KEPT_BYTES_MAX: usize = REFUSED_BYTES_MAX + PREFIX_BYTES;

/// A client's request, and the part of its body that has been read.
pub struct Replay {
    head: Parts,
    /// `None` once the request cannot be sent again.
    kept: Option<Vec<Bytes>>,
    kept_bytes: usize,
    /// `None` at the end of the body.
    unread: Option<RequestBody>,
    /// Feeds the body of the latest attempt; `None` once that body is complete.
    sender: Option<mpsc::Sender<Bytes>>,
}

impl Replay {
    /// Sends nothing yet.
    pub fn new(request: Request<RequestBody>) -> Self {
        let (head, body) = request.into_parts();
        let mut this =
            Self { head, kept: Some(Vec::new()), kept_bytes: 0, unread: Some(body), sender: None };
        // Most requests have already arrived in one piece, and need neither a channel nor a task.
        let _ = this.read().now_or_never();
        this
    }

    /// Whether [`Self::send`] may be called.
    pub fn can_be_sent(&self) -> bool {
        self.kept.is_some()
    }

    /// Sends the request from its start, until the member's response headers arrive. With `has_alternative`, a
    /// member that sheds its clients refuses it.
    ///
    /// # Errors
    /// As [`Upstream::call`].
    pub async fn send(
        &mut self,
        member: &Upstream,
        has_alternative: bool,
    ) -> Result<Response<CallAnswer>, Failed> {
        declare_alternative(&mut self.head.headers, has_alternative);
        let mut calling = pin!(member.call(self.attempt()));
        tokio::select! {
            biased;
            response = &mut calling => response,
            () = self.feed() => calling.await,
        }
    }

    /// Streams the rest of the body to the member of the latest attempt.
    pub fn commit(mut self) {
        if self.sender.is_some() {
            self.kept = None;
            host::task::spawn(async move { self.feed().await });
        }
    }

    fn attempt(&mut self) -> Request<RequestBody> {
        let kept = self.kept.as_deref().expect("the caller checks that the request can be sent");
        self.sender = None;
        let body = match kept {
            [whole] if self.unread.is_none() => RequestBody::Whole(whole.clone()),
            chunks => {
                let (sender, receiver) = mpsc::channel(chunks.len() + 1);
                for chunk in chunks {
                    sender.try_send(chunk.clone()).expect("the channel has space for all chunks");
                }
                self.sender = self.unread.is_some().then_some(sender);
                RequestBody::Made(receiver)
            }
        };
        Request::from_parts(self.head.clone(), body)
    }

    /// Passes the body on until it ends or the member takes no more. Cancel safe.
    async fn feed(&mut self) {
        let Some(sender) = self.sender.clone() else { return };
        while let Ok(space) = sender.reserve().await {
            let chunk = tokio::select! {
                chunk = self.read() => chunk,
                () = sender.closed() => None,
            };
            let Some(chunk) = chunk else { break };
            space.send(chunk);
        }
        self.sender = None;
    }

    /// The next chunk of the body. A body that breaks off ends too: the client has left, so its call is dropped.
    async fn read(&mut self) -> Option<Bytes> {
        let body = self.unread.as_mut()?;
        // Clients of gRPC have no trailers.
        let chunk = body.frame().await.and_then(|frame| frame.ok()?.into_data().ok());
        if chunk.is_none() || body.is_end_stream() {
            self.unread = None;
        }
        let chunk = chunk?;
        if self.kept_bytes > KEPT_BYTES_MAX {
            self.kept = None;
        }
        if let Some(kept) = self.kept.as_mut()
            && !chunk.is_empty()
        {
            self.kept_bytes += chunk.len();
            kept.push(chunk.clone());
        }
        Some(chunk)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn body_of_an_attempt(replay: &mut Replay) -> Bytes {
        let body = replay.attempt().into_body();
        let (body, ()) = tokio::join!(body.collect(), replay.feed());
        body.expect("the body is intact").to_bytes()
    }

    fn replay_of(chunks: &[Bytes]) -> Replay {
        let (sender, receiver) = mpsc::channel(chunks.len());
        for chunk in chunks {
            sender.try_send(chunk.clone()).expect("the channel has space");
        }
        Replay::new(Request::new(RequestBody::Made(receiver)))
    }

    #[tokio::test]
    async fn every_attempt_gets_the_whole_body() {
        for chunks in [vec!["abc"], vec!["a", "", "b", "c"]] {
            let chunks: Vec<Bytes> = chunks.into_iter().map(Bytes::from).collect();
            let mut replay = replay_of(&chunks);
            drop(replay.attempt());
            assert_eq!(body_of_an_attempt(&mut replay).await, "abc");
            assert_eq!(body_of_an_attempt(&mut replay).await, "abc");
        }
    }

    #[tokio::test]
    async fn large_body_is_sent_only_once() {
        let mut replay = replay_of(&vec![Bytes::from(vec![7; KEPT_BYTES_MAX]); 3]);
        assert_eq!(body_of_an_attempt(&mut replay).await.len(), 3 * KEPT_BYTES_MAX);
        assert!(!replay.can_be_sent());
    }
}
