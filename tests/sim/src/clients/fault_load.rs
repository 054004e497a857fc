//! Requests that are timed by the start of a fault. The other clients seldom have a request in flight on the member
//! that a fault hits, and most of them give up before that member does.

use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use api::etcdserverpb::{PutRequest, RangeRequest};
use futures::future::join_all;
use tokio::time::sleep;

use super::grpc::Connection;
use super::{Clients, Shared, keys};
use crate::machine::clock::seconds_between;
use crate::machine::network::MachineId;

/// More than twice a member's own timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

/// A read comes before a deposed leader has noticed that by a timeout.
const READ_DELAY_MAX_S: f64 = 1.5;

/// A burst comes after an election, and well before the earlier writes time out.
const BURST_DELAY_MIN_S: f64 = 2.0;
const BURST_DELAY_MAX_S: f64 = 3.5;

impl Clients {
    /// Sends a write to each of `servers` now, and a linearizable read soon afterwards.
    pub fn write_and_read(&self, servers: &[MachineId]) {
        for server in servers {
            drop(self.process.spawn(write_and_read(self.shared.clone(), *server)));
        }
    }

    /// Sends `count` concurrent writes to `server` in a few seconds.
    pub fn write_burst(&self, server: MachineId, count: u32) {
        drop(self.process.spawn(write_burst(self.shared.clone(), server, count)));
    }
}

async fn write_and_read(shared: Rc<Shared>, server: MachineId) -> Result<()> {
    let mut connection = shared.connect_to(server).await?;
    connection.request_timeout = REQUEST_TIMEOUT;
    let reading = async {
        sleep(seconds_between(0.0, READ_DELAY_MAX_S)).await;
        let range = RangeRequest { key: "none".into(), ..RangeRequest::default() };
        connection.unary::<()>("KV/Range", &range).await
    };
    let (written, read) = tokio::join!(write(&shared, &connection), reading);
    written.and(read)
}

async fn write_burst(shared: Rc<Shared>, server: MachineId, count: u32) -> Result<()> {
    sleep(seconds_between(BURST_DELAY_MIN_S, BURST_DELAY_MAX_S)).await;
    let connection = shared.connect_to(server).await?;
    let outcomes = join_all((0..count).map(|_| write(&shared, &connection))).await;
    outcomes.into_iter().collect()
}

async fn write(shared: &Shared, connection: &Connection) -> Result<()> {
    if shared.is_read_only.get() {
        return Ok(());
    }
    let put = async |request: &PutRequest| connection.unary("KV/Put", request).await;
    keys::put_new_key(shared, put).await
}
