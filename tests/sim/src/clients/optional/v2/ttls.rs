//! Sets and refreshes v2 keys with a TTL. A key must last for its TTL, and must then expire, also in a recovered cluster.
//!
//! v2 keys expire by the wall clock, so nothing is judged once a clock has jumped.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::time::sleep;

use super::KEY_NOT_FOUND;
use super::request::{self, Response};
use crate::clients::held::{self, Held};
use crate::clients::optional::unique_value;
use crate::clients::{Shared, findings};
use crate::machine::clock::{self, TICK, seconds_between};
use crate::setup::pick;
use crate::trace;

pub const DIRECTORY: &str = "/ttl";

const TTLS_S: [u64; 3] = [2, 5, 20];
const REFRESHES_MAX: usize = 3;

/// The share of the keys that a write without a TTL makes permanent, and the conditions of such a write.
const PERMANENT_PROBABILITY: f64 = 0.25;
const CONDITIONS: [&str; 3] = ["", "&prevExist=true", "&prevValue=alive"];

const PAUSE: Duration = Duration::from_secs(1);

/// A key is late if one leader commits this many writes, a pause apart, after the key's deadline.
const WRITES_AFTER_DEADLINE_MAX: usize = 5;

struct Key<'a> {
    shared: &'a Shared,
    path: String,
    ttl: Duration,
    /// The cluster that has acknowledged the last write.
    cluster_id: u64,
    /// The deadline is between these times.
    earliest: Duration,
    latest: Duration,
    held: Held,
}

pub async fn run(shared: Rc<Shared>) {
    while !shared.is_read_only.get() {
        let mut key = Key {
            shared: &shared,
            path: format!("{DIRECTORY}/{}", unique_value()),
            ttl: Duration::from_secs(pick(&TTLS_S)),
            cluster_id: 0,
            earliest: Duration::ZERO,
            latest: Duration::ZERO,
            held: Held::begin("v2 key with a TTL"),
        };
        let _abandoned = key.follow().await;
        sleep(PAUSE).await;
    }
}

impl Key<'_> {
    /// A write without a response may be applied later and move the deadline, so it ends the checks.
    async fn follow(&mut self) -> Result<()> {
        self.write("value=alive").await?;
        for _ in 0..rand::random_range(0..=REFRESHES_MAX) {
            sleep(seconds_between(0.3, 1.0).mul_f64(self.ttl.as_secs_f64())).await;
            self.write("refresh=true&prevExist=true").await?;
        }
        if rand::random_bool(PERMANENT_PROBABILITY) {
            return self.make_permanent().await;
        }
        let (mut leader, mut writes) = (None, 0);
        while writes < WRITES_AFTER_DEADLINE_MAX {
            sleep(PAUSE).await;
            ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
            let is_due = clock::now() > self.latest;
            let tick = format!("{DIRECTORY}/tick?value=tick");
            if is_due && let Ok(written) = self.send("PUT", &tick).await {
                let now = Some((written.cluster_id, written.raft_term));
                writes = if std::mem::replace(&mut leader, now) == now { writes + 1 } else { 0 };
            }
            match self.send("GET", &format!("{}?quorum=true", self.path)).await {
                Ok(read) if read.node.is_none() => return self.check_expiry(&read),
                Ok(read) if leader.is_some_and(|(id, _)| id == read.cluster_id) => {}
                _ => writes = 0,
            }
        }
        self.report(&format!("still exists after its deadline of {:.2?}", self.latest));
        Ok(())
    }

    /// A write without a TTL removes the key's deadline.
    async fn make_permanent(&mut self) -> Result<()> {
        ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
        let target = format!("{}?value=alive{}", self.path, pick(&CONDITIONS));
        let written = self.send("PUT", &target).await?;
        written.node.context("the key has expired")?;
        sleep(self.ttl + PAUSE).await;
        let read = self.send("GET", &format!("{}?quorum=true", self.path)).await?;
        if read.node.is_none() && read.cluster_id == written.cluster_id {
            self.report("has expired, although its last write had no TTL");
        }
        trace::count("client v2 key made permanent");
        Ok(())
    }

    async fn write(&mut self, query: &str) -> Result<()> {
        ensure!(!self.shared.is_read_only.get(), "the clients have stopped writing");
        let (sent_at, ttl_s) = (clock::now(), self.ttl.as_secs());
        let response = self.send("PUT", &format!("{}?ttl={ttl_s}&{query}", self.path)).await?;
        if response.node.is_none() {
            self.check_expiry(&response)?;
        }
        if response.node.context("the key has expired")?.value.as_deref() != Some("alive") {
            self.report("has lost its value");
        }
        self.cluster_id = response.cluster_id;
        (self.earliest, self.latest) = (sent_at + self.ttl, clock::now() + self.ttl);
        Ok(())
    }

    /// Fails unless the response has a node, or says that there is none.
    async fn send(&self, method: &str, target: &str) -> Result<Response> {
        let server = pick(&self.shared.servers.borrow());
        let response = request::send(self.shared, server, method, target).await?;
        let is_definite = response.node.is_some() || response.error_code == Some(KEY_NOT_FOUND);
        ensure!(is_definite, "the outcome is unknown");
        self.held.note_use(server);
        Ok(response)
    }

    fn check_expiry(&self, missing: &Response) -> Result<()> {
        ensure!(
            missing.cluster_id == self.cluster_id,
            "the cluster may not have inherited the key"
        );
        trace::count("client v2 expiry");
        if clock::now() + 2 * TICK < self.earliest {
            self.report(&format!("has expired before {:.2?}", self.earliest));
        }
        Ok(())
    }

    fn report(&self, finding: &str) {
        if !held::has_clock_jumped() {
            findings::report(format!("the v2 key {} {finding}", self.path));
        }
    }
}
