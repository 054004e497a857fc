//! Limits and steps that the simulator varies, so that paths which are rare in production are common there.

use std::ops::RangeInclusive;
use std::pin::Pin;
use std::task::{Context, Poll};

use crate::simulation::{self, Pending};

/// Returns `default` in a real process. The simulator may choose a value from `safe` instead, once for each `name` and
/// run. Every value in `safe` must give clients the same results as `default`, at a similar speed.
#[inline]
pub fn limit<T>(name: &'static str, default: T, safe: RangeInclusive<u32>) -> T
where
    T: TryFrom<u32>,
{
    let chosen = simulation::current().and_then(|host| host.limit(name, safe));
    chosen.and_then(|value| T::try_from(value).ok()).unwrap_or(default)
}

/// Marks a moment at which the simulator may inject a fault. Does nothing in a real process.
///
/// The simulator may also delay the caller, as a busy CPU would. A [thread](crate::thread) is delayed within this call,
/// so it must hold no lock that it could not hold across an fsync. A task is delayed only if it awaits the result.
#[inline]
pub fn step(name: &'static str) -> StepDelay {
    StepDelay(simulation::current().and_then(|host| host.step(name)))
}

/// The result of [`step`]. In a real process it is ready at once, so it is no cancellation point there.
pub struct StepDelay(Option<Pending<()>>);

impl Future for StepDelay {
    type Output = ();

    #[inline]
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().map_or(Poll::Ready(()), |delay| delay.as_mut().poll(context))
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use super::*;

    #[test]
    fn real_process_gets_the_default_and_no_delay() {
        assert_eq!(limit("batch", 1000_usize, 1..=4), 1000);
        let mut context = Context::from_waker(Waker::noop());
        assert!(Pin::new(&mut step("synced")).poll(&mut context).is_ready());
    }
}
