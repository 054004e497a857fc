//! Gives a process little CPU time by stopping and resuming it, which works without cgroups.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

/// The process may run this long in each cycle.
const RUNNING: Duration = Duration::from_millis(10);

/// The rest of the cycle. It is shorter than an election timeout, so that a leader keeps its role.
const STOPPED: Duration = Duration::from_millis(490);

/// Throttles until it is dropped, which must happen before the process is reaped.
pub struct Throttle {
    stop: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Throttle {
    /// Starts to throttle the child process `pid`.
    pub fn start(pid: Pid) -> Self {
        let (stop, stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            while stopped.recv_timeout(RUNNING) == Err(RecvTimeoutError::Timeout) {
                // A signal to an unreaped child cannot fail.
                let _ = kill_process(pid, Signal::STOP);
                thread::sleep(STOPPED);
                let _ = kill_process(pid, Signal::CONT);
            }
        });
        Self { stop, thread: Some(thread) }
    }
}

impl Drop for Throttle {
    fn drop(&mut self) {
        let _ = self.stop.send(());
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}
