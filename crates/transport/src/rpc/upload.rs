//! A request body that holds memory for which other requests may be waiting.

use std::error::Error;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use http_body::{Body, Frame, SizeHint};
use tokio::time::{Instant, Sleep, sleep};
use tonic::Code;

use super::status::Failure;

/// How long a body may stop arriving while other requests wait for its memory.
const CONTENDED_PAUSE_MAX: Duration = Duration::from_secs(2);

/// How long a body may trickle in while other requests wait for its memory.
const CONTENDED_UPLOAD_MAX: Duration = Duration::from_secs(30);

const TOO_SLOW: &str =
    "timed out waiting for the request body, while other requests wait for memory";

/// A body that fails if it arrives too slowly while `is_contended` returns true.
pub struct Upload<B, F> {
    body: B,
    is_contended: F,
    /// From the first time that the body was not ready. Most bodies never need it.
    timer: Option<Timer>,
    is_too_slow: bool,
}

struct Timer {
    began: Instant,
    pause_end: Pin<Box<Sleep>>,
}

impl<B, F: Fn() -> bool> Upload<B, F> {
    /// The limits count from the first time that `body` is polled and not ready.
    pub fn new(body: B, is_contended: F) -> Self {
        Self { body, is_contended, timer: None, is_too_slow: false }
    }

    /// Replaces a reader's `failure` with `DeadlineExceeded` if the body was too slow.
    pub fn explain(&self, failure: Failure) -> Failure {
        if self.is_too_slow { Failure::new(Code::DeadlineExceeded, TOO_SLOW) } else { failure }
    }

    /// Ready once the body is too slow.
    fn poll_limits(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let timer = self.timer.get_or_insert_with(|| Timer {
            began: Instant::now(),
            pause_end: Box::pin(sleep(CONTENDED_PAUSE_MAX)),
        });
        if timer.began.elapsed() >= CONTENDED_UPLOAD_MAX && (self.is_contended)() {
            return Poll::Ready(());
        }
        loop {
            ready!(timer.pause_end.as_mut().poll(context));
            if (self.is_contended)() {
                return Poll::Ready(());
            }
            timer.restart_pause();
        }
    }
}

impl Timer {
    fn restart_pause(&mut self) {
        self.pause_end.as_mut().reset(Instant::now() + CONTENDED_PAUSE_MAX);
    }
}

impl<B, F> Body for Upload<B, F>
where
    B: Body<Error: Into<Box<dyn Error + Send + Sync>>> + Unpin,
    F: Fn() -> bool + Unpin,
{
    type Data = B::Data;
    type Error = Box<dyn Error + Send + Sync>;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, Self::Error>>> {
        let upload = self.get_mut();
        if let Poll::Ready(frame) = Pin::new(&mut upload.body).poll_frame(context) {
            if let Some(timer) = &mut upload.timer {
                timer.restart_pause();
            }
            return Poll::Ready(frame.map(|frame| frame.map_err(Into::into)));
        }
        ready!(upload.poll_limits(context));
        upload.is_too_slow = true;
        Poll::Ready(Some(Err(TOO_SLOW.into())))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use bytes::Bytes;
    use futures::{StreamExt, stream};
    use http_body_util::{BodyExt, StreamBody};

    use super::*;

    /// Reads a body that sends one byte after each pause. Returns whether it was complete, and when it ended.
    async fn upload(pauses_s: &[u64], contended_from_s: u64) -> (bool, u64) {
        let frames = stream::iter(pauses_s).then(async |pause_s| {
            sleep(Duration::from_secs(*pause_s)).await;
            Ok::<_, Infallible>(Frame::data(Bytes::from_static(b"x")))
        });
        let began = Instant::now();
        let is_contended = || began.elapsed().as_secs() >= contended_from_s;
        let mut upload = Upload::new(StreamBody::new(Box::pin(frames)), is_contended);
        let is_complete = (&mut upload).collect().await.is_ok();
        let explained = upload.explain(Failure::new(Code::Cancelled, "disconnected"));
        assert_eq!(explained.code == Code::DeadlineExceeded, !is_complete);
        (is_complete, began.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn slow_body_fails_only_while_others_wait_for_its_memory() {
        assert_eq!(upload(&[1, 1, 1, 1], 0).await, (true, 4));
        assert_eq!(upload(&[1, 100], 0).await, (false, 3));
        assert_eq!(upload(&[1, 100], 50).await, (false, 51));
        assert_eq!(upload(&[1, 100], u64::MAX).await, (true, 101));
        assert_eq!(upload(&[1; 100], 0).await, (false, 30));
        assert_eq!(upload(&[1; 100], u64::MAX).await, (true, 100));
    }
}
