//! When the server ends an HTTP/2 connection: it first sends GOAWAY, and later ends the calls that are still open.

use std::future::pending;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

use crate::activity::Activity;
use crate::listener::DRAIN_MAX;
use crate::shedding::{self, HTTP2_DRAIN_MAX, Shedding};

/// The events that end one connection.
pub struct Closing {
    /// Turns true when the server stops.
    pub stop: watch::Receiver<bool>,
    /// The server's state. Only a change that this receiver has not seen ends the connection.
    pub shedding: watch::Receiver<Shedding>,
    /// When a connection whose SETTINGS were withheld ends, if the server still sheds its clients.
    pub ready_until: Option<Instant>,
}

impl Closing {
    /// Returns when it is time for the GOAWAY, with the state that has caused it; [`Shedding::Off`] if the server stops.
    /// A connection that was opened under [`Shedding::AllCalls`] has only calls that may continue, and gets
    /// [`Shedding::NewCalls`].
    pub(super) async fn go_away(&mut self, activity: &Activity) -> Shedding {
        loop {
            let ready_until = self.ready_until.take();
            let has_been_ready = async {
                let Some(deadline) = ready_until else { return pending().await };
                Box::pin(sleep_until(deadline)).await;
            };
            tokio::select! {
                biased;
                _ = self.stop.wait_for(|stop| *stop) => return Shedding::Off,
                state = shedding::next(&mut self.shedding) => {
                    if state == Shedding::AllCalls {
                        return state;
                    }
                }
                () = activity.refusing.notified() => {}
                () = has_been_ready => {}
            }
            if *self.shedding.borrow() != Shedding::Off {
                return Shedding::NewCalls;
            }
        }
    }

    /// Returns when the calls that have outlived the GOAWAY must end too. `cause` is the result of [`Self::go_away`].
    pub(super) async fn drained(&mut self, cause: Shedding) {
        let stopped = async {
            let _ = self.stop.wait_for(|stop| *stop).await;
            sleep(DRAIN_MAX).await;
        };
        let shed = async {
            if cause != Shedding::AllCalls {
                shedding::calls_must_end(&mut self.shedding).await;
            }
            sleep(HTTP2_DRAIN_MAX).await;
        };
        tokio::select! {
            () = stopped => {}
            () = shed => {}
        }
    }
}
