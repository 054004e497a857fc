//! The backlog is the process's, so each test needs a process of its own, as nextest gives it.

use std::pin::pin;

use futures::FutureExt;
use tokio::time::{Instant, sleep};

use super::readers::{CHECK_PAUSE, STALL_MIN};
use super::*;

fn limit() -> usize {
    Buffer::Responses.bytes()
}

fn pieces(bytes: usize) -> Vec<UnsentBytes> {
    (0..bytes / PIECE_BYTES).map(|_| UnsentBytes::count(PIECE_BYTES)).collect()
}

fn reader_of(bytes: usize) -> (Arc<Reader>, Vec<UnsentBytes>) {
    let reader = Arc::default();
    let unsent = pieces(bytes).into_iter().map(|piece| piece.held_by(&reader)).collect();
    (reader, unsent)
}

fn is_disconnected(reader: &Reader) -> bool {
    reader.must_disconnect().now_or_never().is_some()
}

#[test]
fn pieces_are_small_while_the_backlog_is_high() {
    let _little = UnsentBytes::count(COUNTED_BYTES_MIN - 1);
    assert_eq!((waiting_bytes(), piece_bytes()), (0, PIECE_BYTES));
    let much = UnsentBytes::count(HIGH_BYTES_MAX);
    assert_eq!((piece_bytes(), whole_bytes()), (SMALL_PIECE_BYTES, SMALL_PIECE_BYTES));
    drop(much);
    assert_eq!(piece_bytes(), PIECE_BYTES);
}

#[tokio::test(start_paused = true)]
async fn large_responses_wait_in_order_and_short_ones_pass() {
    let (first, _second) = (pieces(limit() / 16), pieces(limit() / 8 * 7));
    let mut waiting = pin!(MemoryPermit::wait(limit() / 8));
    assert!(waiting.as_mut().now_or_never().is_none());
    assert!(MemoryPermit::try_take(PIECE_BYTES).is_none(), "it fits, but came later");
    assert!(MemoryPermit::try_take(SHORT_BYTES_MAX).is_some());
    drop(first);
    let _permit = waiting.now_or_never().expect("it fits now");
    assert_eq!(waiting_bytes(), limit());
}

#[tokio::test(start_paused = true)]
async fn whole_response_has_a_size_limit_and_a_timeout() {
    let too_long = MemoryPermit::take(Buffer::SingleResponse.bytes() + 1).await;
    assert!(matches!(too_long, Err(Error::ResourceExhausted(_))));
    assert!(MemoryPermit::try_take(Buffer::SingleResponse.bytes() + 1).is_none());
    let _all = pieces(limit());
    assert_eq!(MemoryPermit::take(PIECE_BYTES).await.unwrap_err(), Error::TooManyRequests);
}

#[tokio::test(start_paused = true)]
async fn largest_stalled_reader_is_disconnected_once_another_response_waits() {
    let (slow, _events) = reader_of(PIECE_BYTES);
    let (deaf, unread) = reader_of(limit());
    sleep(100 * STALL_MIN).await;
    assert!(!is_disconnected(&deaf), "nobody needs the memory");
    let closing = async {
        deaf.must_disconnect().await;
        drop(unread);
    };
    let (permit, ()) = tokio::join!(MemoryPermit::take(PIECE_BYTES), closing);
    assert!(permit.is_ok() && !is_disconnected(&slow));
}

#[tokio::test(start_paused = true)]
async fn overload_by_clients_that_read_disconnects_nobody() {
    let (slow, _events) = reader_of(PIECE_BYTES);
    let (busy, unsent) = reader_of(limit());
    let end = Instant::now() + 4 * STALL_MIN;
    let mut waiting = pin!(MemoryPermit::wait(PIECE_BYTES));
    while Instant::now() < end {
        assert!(timeout(STALL_MIN / 2, waiting.as_mut()).await.is_err());
        unsent[0].record_progress();
    }
    assert!(!is_disconnected(&slow) && !is_disconnected(&busy));
}

#[tokio::test(start_paused = true)]
async fn responses_without_permits_cannot_pile_up_for_a_stalled_reader() {
    let (deaf, _unread) = reader_of(2 * limit());
    sleep(STALL_MIN + CHECK_PAUSE).await;
    let _next = UnsentBytes::count(COUNTED_BYTES_MIN);
    assert!(is_disconnected(&deaf));
}

#[tokio::test(start_paused = true)]
async fn whole_response_is_charged_to_the_connection_of_its_request() {
    let deaf = Arc::<Reader>::default();
    let answer = || async {
        MemoryPermit::take(Buffer::SingleResponse.bytes())
            .await
            .expect("it fits")
            .hold("answer".into())
    };
    let both = async { (answer().await, answer().await) };
    let _unread = readers::CURRENT.scope(deaf.clone(), both).await;
    assert!(timeout(2 * STALL_MIN, answer()).await.is_err());
    assert!(is_disconnected(&deaf));
}

#[tokio::test(start_paused = true)]
async fn slow_reader_of_a_huge_response_delays_only_other_huge_ones() {
    host::memory::set_limit(384 << 20);
    let _huge = MemoryPermit::take(100 << 20).await.expect("twice the limit, but alone");
    let mut second = pin!(MemoryPermit::take(20 << 20));
    assert!(second.as_mut().now_or_never().is_none());
    assert!(MemoryPermit::try_take(2 << 20).is_some());
}
