//! The clients of a trial and their steady rate of calls: one client with all endpoints, and one for each member.

use std::fs::File;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::go_client::{Event, GoClient};
use super::lab::Lab;

/// The puts of the client with all endpoints. Calls start on time, whether or not earlier calls have ended.
pub const PUTS_PER_S: u32 = 20;

/// The gets of every client, and the puts of a client with one endpoint. Divides [`PUTS_PER_S`].
const LIGHT_CALLS_PER_S: u32 = 5;

/// The puts and gets of the client with all endpoints.
pub const ALL_ENDPOINTS_CALLS_PER_S: u32 = PUTS_PER_S + LIGHT_CALLS_PER_S;

/// The puts and gets of a client with one endpoint.
pub const ONE_ENDPOINT_CALLS_PER_S: u32 = 2 * LIGHT_CALLS_PER_S;

/// The running clients. The methods fail when a client has exited.
pub struct Workload {
    all_endpoints: GoClient,
    one_endpoint: Vec<GoClient>,
    ticks: u32,
}

/// Each client's events, in the order in which they arrived.
pub struct History {
    /// The client that knows all members.
    pub all_endpoints: Vec<Event>,
    /// The clients that know one member, in the order of [`Lab::members`].
    pub one_endpoint: Vec<Vec<Event>>,
}

impl Workload {
    /// Starts the clients on the lab's switch. `log` creates the log file with the given name.
    pub fn start(
        lab: &Lab,
        program: &Path,
        value_bytes: usize,
        log: impl Fn(&str) -> Result<File>,
    ) -> Result<Self> {
        let start = |name: &str, endpoints: &[String]| {
            let log = log(&format!("client-{name}"))?;
            GoClient::start(&lab.switch, program, value_bytes, endpoints, log)
        };
        let all_endpoints = start("all", &lab.endpoints())?;
        let mut one_endpoint = Vec::new();
        for member in &lab.members {
            one_endpoint.push(start(&format!("m{}", member.number), &[member.endpoint()])?);
        }
        Ok(Self { all_endpoints, one_endpoint, ticks: 0 })
    }

    /// From now on, every client holds a lease.
    pub fn hold_leases(&mut self) -> Result<()> {
        self.all_endpoints.hold_lease()?;
        self.one_endpoint.iter_mut().try_for_each(GoClient::hold_lease)
    }

    /// Starts calls for `length`.
    pub fn run_for(&mut self, length: Duration) -> Result<()> {
        let mut due_at = Instant::now();
        let end = due_at + length;
        while due_at < end {
            self.tick()?;
            due_at += Duration::from_secs(1) / PUTS_PER_S;
            thread::sleep(due_at.saturating_duration_since(Instant::now()));
        }
        Ok(())
    }

    /// Waits for the calls in flight.
    pub fn finish(self) -> Result<History> {
        let all_endpoints = self.all_endpoints.finish()?;
        let one_endpoint = self.one_endpoint.into_iter().map(GoClient::finish);
        Ok(History { all_endpoints, one_endpoint: one_endpoint.collect::<Result<_>>()? })
    }

    fn tick(&mut self) -> Result<()> {
        let key = format!("key-{}", self.ticks);
        self.all_endpoints.put(&key)?;
        if self.ticks.is_multiple_of(PUTS_PER_S / LIGHT_CALLS_PER_S) {
            self.all_endpoints.get(&key)?;
            for (index, client) in self.one_endpoint.iter_mut().enumerate() {
                client.put(&format!("{key}-{index}"))?;
                client.get(&key)?;
            }
        }
        self.ticks += 1;
        Ok(())
    }
}
