//! Tracks the calls on a connection. HTTP/2 uses this for grpc-go's ping policy (a ping is allowed if the member has
//! sent data since the last one, and less often while no call is open). HTTP/1 uses it to detect idle connections.

use std::cell::Cell;
use std::io::IoSlice;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Buf;
use http_body::{Body, Frame as BodyFrame, SizeHint};
use tokio::sync::watch;
use tonic::Status;

use super::backlog::UnsentBytes;
use super::backlog::readers::Reader;
use crate::cadence::Cadence;
use crate::rpc::frame::Frame;
use crate::rpc::response_body::Answer;

/// The activity of one connection. Updated by its calls and read when a ping arrives. The fields are independent, so
/// relaxed ordering is enough.
#[derive(Debug, Default)]
pub struct Activity {
    cadence: Cadence,
    calls: AtomicUsize,
    has_answered: AtomicBool,
    closes: watch::Sender<bool>,
    /// The connection's part of the unsent responses.
    pub(crate) reader: Arc<Reader>,
}

thread_local! {
    static LAST_WOKEN: Cell<*const Activity> = const { Cell::new(std::ptr::null()) };
}

/// A later connection may get the same address. Taking it for this one would let the allocator decide a simulated run.
impl Drop for Activity {
    fn drop(&mut self) {
        if std::ptr::eq(LAST_WOKEN.get(), self) {
            LAST_WOKEN.set(std::ptr::null());
        }
    }
}

impl Activity {
    /// Whether a call is open.
    pub fn has_calls(&self) -> bool {
        self.calls.load(Relaxed) > 0
    }

    /// Records that the connection's task was woken. Returns false for a lone client: no other connection on this
    /// thread was woken since the last time, and there is at most one open call or unsent response piece.
    pub(crate) fn is_woken_among_others(&self) -> bool {
        !std::ptr::eq(LAST_WOKEN.replace(self), self) || self.calls.load(Relaxed) > 1
    }

    /// Whether anything was sent since the last call of this method.
    pub fn take_answered(&self) -> bool {
        self.has_answered.load(Relaxed) && self.has_answered.swap(false, Relaxed)
    }

    /// Records that a GOAWAY is being sent, which tells the client to start no more calls on this connection.
    pub fn close(&self) {
        self.closes.send_replace(true);
    }
}

/// Counts one call as open until this guard and the last piece of its response are dropped.
#[derive(Debug)]
pub struct Call(Arc<Activity>);

impl Call {
    /// The request timing tracker of the call's connection.
    pub(crate) fn cadence(&self) -> &Cadence {
        &self.0.cadence
    }

    /// A call has come in.
    pub fn open(activity: Arc<Activity>) -> Self {
        activity.calls.fetch_add(1, Relaxed);
        Self(activity)
    }

    /// Waits up to `limit` until the connection starts its graceful shutdown.
    pub async fn connection_closes(&self, limit: Duration) {
        let mut closes = self.0.closes.subscribe();
        // The caller continues even after a timeout.
        let _ = tokio::time::timeout(limit, closes.wait_for(|closes| *closes)).await;
    }

    /// Starts the response. The call stays open as long as the returned body exists.
    pub fn answer(self, answer: Answer) -> CallBody {
        self.0.has_answered.store(true, Relaxed);
        CallBody { answer, call: self }
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        self.0.calls.fetch_sub(1, Relaxed);
    }
}

/// A piece of a response being sent. The HTTP/2 library accepts a large piece at once and writes it only as fast as the
/// client reads, possibly long after the body has ended. Meanwhile the client pings, to estimate bandwidth or as a
/// keepalive. So activity is recorded as bytes are written, and the call stays open until all of them are.
#[derive(Debug)]
pub struct Piece {
    frame: Frame,
    call: Call,
    unsent: UnsentBytes,
}

impl Buf for Piece {
    fn remaining(&self) -> usize {
        self.frame.remaining()
    }

    fn chunk(&self) -> &[u8] {
        self.frame.chunk()
    }

    fn chunks_vectored<'a>(&'a self, slices: &mut [IoSlice<'a>]) -> usize {
        self.frame.chunks_vectored(slices)
    }

    fn advance(&mut self, count: usize) {
        self.call.0.has_answered.store(true, Relaxed);
        self.unsent.record_progress();
        self.frame.advance(count);
    }
}

/// A response body that keeps its call open.
pub struct CallBody {
    answer: Answer,
    call: Call,
}

impl Body for CallBody {
    type Data = Piece;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<BodyFrame<Piece>, Status>>> {
        let polled = Pin::new(&mut self.answer).poll_frame(context);
        if matches!(polled, Poll::Ready(Some(Ok(_)))) {
            self.call.0.has_answered.store(true, Relaxed);
        }
        let piece = |frame: Frame| Piece {
            unsent: UnsentBytes::count(frame.remaining()).held_by(&self.call.0.reader),
            frame,
            call: Call::open(self.call.0.clone()),
        };
        polled.map(|frame| frame.map(|frame| frame.map(|frame| frame.map_data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.answer.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.answer.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use bytes::Bytes;

    use super::*;

    #[test]
    fn client_is_alone_until_there_is_another_connection_or_a_second_call() {
        let [one, other] = <[Arc<Activity>; 2]>::default();
        let _first = Call::open(one.clone());
        let woken = [&one, &one, &other, &one, &one].map(|it| it.is_woken_among_others());
        assert_eq!(woken, [true, false, true, true, false]);
        let _second = Call::open(one.clone());
        assert!(one.is_woken_among_others());
    }

    /// Regression test: etcdctl pings once per round trip while it reads a large response. Responses of 12 MB or more
    /// never arrived, because activity was recorded only once, when the library accepted the whole response, and the
    /// call then counted as finished.
    #[test]
    fn response_counts_as_activity_and_keeps_its_call_open_while_written() {
        let activity = Arc::<Activity>::default();
        let answer = Answer::Full(Bytes::from_static(&[7; 1000]));
        let mut body = Call::open(activity.clone()).answer(answer);
        let mut context = Context::from_waker(Waker::noop());
        let polled = Pin::new(&mut body).poll_frame(&mut context);
        let Poll::Ready(Some(Ok(frame))) = polled else { panic!("it is there") };
        let mut piece = frame.into_data().expect("data");
        drop(body);
        assert!(activity.take_answered());
        for _ in 0..10 {
            assert!(activity.has_calls() && !activity.take_answered(), "it waits for the client");
            piece.advance(100);
            assert!(activity.take_answered(), "a part was written");
        }
        drop(piece);
        assert!(!activity.has_calls());
    }
}
