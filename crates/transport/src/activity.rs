//! What goes on on a connection. Over HTTP/2 the rule for pings asks (grpc-go's: a ping is fair when
//! the member has sent something since the last one, and rarer while no call is open), over HTTP/1
//! whether it is idle.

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
use crate::cadence::Cadence;
use crate::rpc::frame::Frame;
use crate::rpc::response_body::Answer;

/// Of one connection. Written by its calls and read when a ping comes in, each on its own: nothing
/// depends on the order.
#[derive(Debug, Default)]
pub struct Activity {
    cadence: Cadence,
    calls: AtomicUsize,
    has_answered: AtomicBool,
    closes: watch::Sender<bool>,
}

impl Activity {
    /// Whether a call is open.
    pub fn has_calls(&self) -> bool {
        self.calls.load(Relaxed) > 0
    }

    /// Notes that the connection has been woken. False for a lone client: no other connection of this thread
    /// was since the last time, and there is at most one call or unsent piece of an answer.
    pub(crate) fn wakes_in_company(&self) -> bool {
        thread_local! {
            static LAST_WOKEN: Cell<*const Activity> = const { Cell::new(std::ptr::null()) };
        }
        !std::ptr::eq(LAST_WOKEN.replace(self), self) || self.calls.load(Relaxed) > 1
    }

    /// Whether something was sent since this was asked last.
    pub fn take_answered(&self) -> bool {
        self.has_answered.load(Relaxed) && self.has_answered.swap(false, Relaxed)
    }

    /// The client is being told to make no more calls here.
    pub fn close(&self) {
        self.closes.send_replace(true);
    }
}

/// One call, open until it and the last of its answer are dropped.
#[derive(Debug)]
pub struct Call(Arc<Activity>);

impl Call {
    /// That of its connection.
    pub(crate) fn cadence(&self) -> &Cadence {
        &self.0.cadence
    }

    /// A call has come in.
    pub fn open(activity: Arc<Activity>) -> Self {
        activity.calls.fetch_add(1, Relaxed);
        Self(activity)
    }

    /// Waits until the client is told to make no more calls here, up to `limit`.
    pub async fn connection_closes(&self, limit: Duration) {
        let mut closes = self.0.closes.subscribe();
        // Late or not, the caller goes on.
        let _ = tokio::time::timeout(limit, closes.wait_for(|closes| *closes)).await;
    }

    /// Its answer begins.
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

/// A piece of an answer on its way out. The HTTP/2 library takes a large one at once and writes it as
/// fast as the client reads, long after the body has ended; the client measures that with pings, or
/// keeps the connection alive while it reads nothing. So what counts is what was written, and the
/// call is open until all of it was.
#[derive(Debug)]
pub struct Piece {
    frame: Frame,
    call: Call,
    _unsent: UnsentBytes,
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
        self.frame.advance(count);
    }
}

/// The answer of a call.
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
            _unsent: UnsentBytes::count(frame.remaining()),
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
    fn a_client_is_lone_until_there_is_another_connection_or_a_second_call() {
        let [one, other] = <[Arc<Activity>; 2]>::default();
        let _first = Call::open(one.clone());
        let woken = [&one, &one, &other, &one, &one].map(|it| it.wakes_in_company());
        assert_eq!(woken, [true, false, true, true, false]);
        let _second = Call::open(one.clone());
        assert!(one.wakes_in_company());
    }

    /// etcdctl pings once per round trip while it reads a large answer: 12 MB and more never arrived,
    /// because the answer counted once, when the library took it whole, and the call as ended.
    #[test]
    fn an_answer_counts_as_it_is_written_and_its_call_is_open_as_long() {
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
