//! A timeout that the future inside it can waive.
//!
//! openraft drops a vote request after `election_timeout_min`, which also sets how soon a silent leader is
//! replaced and so cannot be raised. A voter answers only after an fsync, which may take longer than that. The
//! network layer therefore runs vote requests under [`with_own_deadline`].

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};

use pin_project_lite::pin_project;

thread_local! {
    /// Set by [`with_own_deadline`] while it is pending; read by the enclosing [`Timeout`] in the same poll.
    static IS_WAIVED: Cell<bool> = const { Cell::new(false) };
}

pin_project! {
    /// Wraps one of tokio's timeouts, which may be polled again after it has elapsed.
    pub(crate) struct Timeout<T> {
        #[pin]
        inner: T,
    }
}

impl<T> Timeout<T> {
    pub(super) fn new(inner: T) -> Self {
        Self { inner }
    }
}

impl<R, E, T: Future<Output = Result<R, E>>> Future for Timeout<T> {
    type Output = Result<R, E>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        IS_WAIVED.set(false);
        let polled = self.project().inner.poll(context);
        match (polled, IS_WAIVED.replace(false)) {
            (Poll::Ready(Err(_)), true) => Poll::Pending,
            (polled, _) => polled,
        }
    }
}

/// Runs `future`, which must bound its own duration, regardless of the [`Timeout`] directly around it.
pub(crate) async fn with_own_deadline<F: Future>(future: F) -> F::Output {
    let mut future = pin!(future);
    poll_fn(|context| {
        let polled = future.as_mut().poll(context);
        IS_WAIVED.set(polled.is_pending());
        polled
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{sleep, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_future_with_its_own_deadline_outlives_the_timeout() {
        let (limit, longer) = (Duration::from_secs(1), Duration::from_secs(3));
        let waived = Timeout::new(timeout(limit, with_own_deadline(sleep(longer))));
        let plain = Timeout::new(timeout(limit, sleep(longer)));
        let (waived, plain) = tokio::join!(waived, plain);
        assert!(waived.is_ok() && plain.is_err());
    }
}
