//! Ends a run that uses CPU time without advancing the simulated time, and reports the functions that it is in.

#![allow(unsafe_code, reason = "only a signal interrupts a loop that never yields")]

use std::backtrace::Backtrace;
use std::ffi::c_int;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::machine::clock;
use crate::report::Report;

/// A run spins if the simulated time advances by less than a second in each of [`PERIODS_MAX`] periods of CPU time.
pub const PERIOD: Duration = Duration::from_secs(10);
const PERIODS_MAX: u64 = 3;

const FRAMES_MAX: usize = 40;

/// The simulated second at the end of the last period, and for how many periods it has stayed the same.
static LAST_SECOND: AtomicU64 = AtomicU64::new(0);
static PERIODS: AtomicU64 = AtomicU64::new(0);

unsafe extern "C" {
    fn setitimer(which: c_int, new: *const libc::itimerval, old: *mut libc::itimerval) -> c_int;
}

pub fn watch(period: Duration) {
    let period =
        libc::timeval { tv_sec: period.as_secs() as _, tv_usec: period.subsec_micros() as _ };
    let timer = libc::itimerval { it_interval: period, it_value: period };
    let handler: extern "C" fn(c_int) = end_period;
    // SAFETY: the handler has the signature that `signal` expects, and `timer` outlives the call.
    unsafe {
        libc::signal(libc::SIGPROF, handler as libc::sighandler_t);
        setitimer(libc::ITIMER_PROF, &raw const timer, std::ptr::null_mut());
    }
}

/// Only the last call allocates, and it never returns. If that crashes or hangs, the parent still reports a failure.
extern "C" fn end_period(_signal: c_int) {
    let second = clock::now().as_secs();
    if LAST_SECOND.swap(second, Ordering::Relaxed) != second {
        return PERIODS.store(0, Ordering::Relaxed);
    }
    if PERIODS.fetch_add(1, Ordering::Relaxed) + 1 != PERIODS_MAX {
        return;
    }
    let backtrace = Backtrace::force_capture().to_string();
    let functions = backtrace.lines().filter_map(|line| Some(line.split_once(": ")?.1));
    let is_ours = |function: &&str| {
        ["quorate", "agent::", "openraft::"].iter().any(|name| function.contains(name))
            && !function.contains("end_period")
    };
    let timeline: Vec<String> =
        functions.filter(is_ours).take(FRAMES_MAX).map(str::to_owned).collect();
    let innermost = timeline.first().map_or("an unknown function", String::as_str);
    let failure = Some(format!("at {:.2?}, the code spins in {innermost}", clock::now()));
    Report { failure, timeline, simulated_s: second, ..Report::default() }.print_and_exit()
}

/// Stands in for a member that spins, in the test of this module.
#[inline(never)]
pub fn loop_forever() -> ! {
    loop {
        std::hint::spin_loop();
    }
}
