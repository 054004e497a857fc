//! When the server ends an HTTP/2 connection: it first sends GOAWAY, and later ends the calls that are still open.

use std::sync::Arc;

use tokio::sync::watch;
use tokio::time::sleep;

use crate::listener::DRAIN_MAX;
use crate::shedding::Steering;

/// The events that end one connection.
pub struct Closing {
    /// Turns true when the server stops.
    pub stop: watch::Receiver<bool>,
    /// Ends the connection while the server sheds its clients.
    pub steering: Arc<Steering>,
}

impl Closing {
    /// Returns when it is time for the GOAWAY.
    pub(super) async fn go_away(&mut self) {
        tokio::select! {
            biased;
            _ = self.stop.wait_for(|stop| *stop) => {}
            () = self.steering.goaway_is_due() => {}
        }
    }

    /// Returns when the calls that have outlived the GOAWAY must end too.
    pub(super) async fn drained(&mut self) {
        let stopped = async {
            let _ = self.stop.wait_for(|stop| *stop).await;
            sleep(DRAIN_MAX).await;
        };
        tokio::select! {
            () = stopped => {}
            () = self.steering.http2_calls_must_end() => {}
        }
    }
}
