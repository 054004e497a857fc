//! When the server ends an HTTP/2 connection: it first sends GOAWAY, and later ends the calls that are still open.

use std::future::pending;

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::activity::Activity;
use crate::shedding::{self, Shedding};

/// The events that end one connection.
pub struct Closing {
    /// Turns true when the server stops.
    pub stop: watch::Receiver<bool>,
    /// The server's state. Only a change that this receiver has not seen ends the connection.
    pub shedding: watch::Receiver<Shedding>,
    /// When a connection whose SETTINGS were withheld ends, if the server still sheds its clients.
    pub ready_until: Option<Instant>,
}

/// What becomes of the calls that are open at the GOAWAY.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OpenCalls {
    /// They continue until [`Closing::calls_must_end`].
    Continue,
    End,
}

impl Closing {
    /// Returns when it is time for the GOAWAY.
    pub(super) async fn go_away(&mut self, activity: &Activity) -> OpenCalls {
        loop {
            let ready_until = self.ready_until.take();
            let has_been_ready = async {
                let Some(deadline) = ready_until else { return pending().await };
                Box::pin(sleep_until(deadline)).await;
            };
            tokio::select! {
                biased;
                _ = self.stop.wait_for(|stop| *stop) => return OpenCalls::End,
                state = shedding::next(&mut self.shedding) => {
                    if state == Shedding::AllCalls {
                        return OpenCalls::End;
                    }
                }
                () = activity.refusing.notified() => {}
                () = has_been_ready => {}
            }
            if *self.shedding.borrow() != Shedding::Off {
                return OpenCalls::Continue;
            }
        }
    }

    /// Returns when the calls that have outlived the GOAWAY must end too.
    pub(super) async fn calls_must_end(&mut self) {
        tokio::select! {
            _ = self.stop.wait_for(|stop| *stop) => {}
            () = shedding::calls_must_end(&mut self.shedding) => {}
        }
    }
}
