//! How a cluster is deployed and configured.

use std::fmt;
use std::time::Duration;

use rand::seq::IndexedRandom;

use crate::trace;

/// Outlasts a lasting fault, during which a client may be unable to log in.
pub const JWT_TTL: Duration = Duration::from_secs(90);

const ELECTION_TIMEOUT_DEFAULT_MS: u32 = 1000;

/// The share of the runs with another election timeout, and those timeouts.
const OTHER_ELECTION_TIMEOUT_PROBABILITY: f64 = 0.12;
const OTHER_ELECTION_TIMEOUTS_MS: [u32; 2] = [500, 2000];

/// The share of the runs with zones, priorities and replicas, among those that can have them.
const SITES_PROBABILITY: f64 = 0.2;

/// What tells the members which of them should exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Platform {
    /// Nothing: an operator starts members and tells them to leave.
    Hosts,
    /// `--cluster-size`.
    FixedSize,
    /// An orchestrator that names the desired, existing and ready pods, as Kubernetes does.
    Pods,
}

#[derive(Clone, Debug)]
pub struct Setup {
    /// The number of initial members.
    pub size: usize,
    /// `quorate boot` instead of etcd's flags alone. The next four settings need it.
    pub is_self_healing: bool,
    pub platform: Platform,
    pub has_witness: bool,
    /// `--restore-from`.
    pub has_backup_store: bool,
    /// `--quorum-loss-policy auto`.
    pub recovers_automatically: bool,
    /// Peer URLs have host names instead of IP addresses.
    pub uses_names: bool,
    /// How many of the members the file of seeds names.
    pub seeds_max: usize,
    /// The throughput of each connection; `None` for no limit.
    pub link_bytes_per_s: Option<u32>,
    /// Tasks are often late in reading from and writing to their sockets, as on a busy machine.
    pub is_overloaded: bool,
    /// A killed process starts again as soon as its fault ends, as with `RestartSec=0`.
    pub restarts_at_once: bool,
    /// Members issue JWTs instead of simple tokens, once clients enable authentication.
    pub uses_jwts: bool,
    /// The heartbeat interval is a tenth of it.
    pub election_timeout_ms: u32,
    pub snapshot_count: u32,
    pub snapshot_catchup_entries: u32,
    pub batch_interval_ms: u32,
    pub lease_checkpoint_interval_s: u32,
    pub sites: Sites,
}

/// Where the servers stand, and which of them lead and vote. The lists are by machine ID, and may end early.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sites {
    /// One letter for each server's zone.
    pub zones: String,
    pub priorities: Vec<u8>,
    /// The number of servers with `--replica`. They follow the initial members.
    pub replicas: usize,
    pub voters_max: Option<usize>,
}

impl Sites {
    pub fn in_zones(zones: &str) -> Self {
        Self { zones: zones.to_owned(), ..Self::default() }
    }

    pub fn zone_of(&self, server: usize) -> Option<char> {
        self.zones.chars().nth(server)
    }
}

impl Setup {
    /// Self-healing members with host names, and a raft log that is purged often.
    pub fn of_size(size: usize) -> Self {
        Self {
            size,
            is_self_healing: true,
            platform: Platform::FixedSize,
            has_witness: false,
            has_backup_store: false,
            recovers_automatically: false,
            uses_names: true,
            seeds_max: usize::MAX,
            link_bytes_per_s: None,
            is_overloaded: false,
            restarts_at_once: false,
            uses_jwts: false,
            election_timeout_ms: ELECTION_TIMEOUT_DEFAULT_MS,
            snapshot_count: 100,
            snapshot_catchup_entries: 20,
            batch_interval_ms: 100,
            lease_checkpoint_interval_s: 300,
            sites: Sites::default(),
        }
    }

    pub fn random() -> Self {
        let is_self_healing = rand::random_bool(0.8);
        let platforms = [Platform::Hosts, Platform::FixedSize, Platform::Pods];
        let platform = if is_self_healing { pick(&platforms) } else { Platform::Hosts };
        let has_backup_store = is_self_healing && rand::random_bool(0.35);
        // An automatic restore needs both settings.
        let automatic_probability = if has_backup_store { 0.7 } else { 0.3 };
        Self {
            size: pick(&[1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 6, 7]),
            is_self_healing,
            platform,
            has_witness: is_self_healing && rand::random_bool(0.5),
            has_backup_store,
            recovers_automatically: is_self_healing && rand::random_bool(automatic_probability),
            uses_names: platform == Platform::Pods || rand::random_bool(0.3),
            seeds_max: usize::MAX,
            // The data is small, so only a slow link makes catching up last long enough for a fault to hit it.
            link_bytes_per_s: pick(&[None, None, Some(100_000)]),
            is_overloaded: rand::random_bool(0.3),
            restarts_at_once: rand::random_bool(0.3),
            uses_jwts: rand::random_bool(0.35),
            election_timeout_ms: ELECTION_TIMEOUT_DEFAULT_MS,
            snapshot_count: pick(&[30, 200, 100_000]),
            snapshot_catchup_entries: pick(&[5, 100]),
            batch_interval_ms: pick(&[100, 1000, 3000]),
            lease_checkpoint_interval_s: pick(&[4, 12, 300]),
            sites: Sites::default(),
        }
    }

    /// Gives some runs another election timeout.
    pub fn with_random_timers(mut self) -> Self {
        if rand::random_bool(OTHER_ELECTION_TIMEOUT_PROBABILITY) {
            self.election_timeout_ms = pick(&OTHER_ELECTION_TIMEOUTS_MS);
            trace::count(format!(
                "run with an election timeout of {} ms",
                self.election_timeout_ms
            ));
        }
        self
    }

    /// Gives some runs zones, priorities and replicas.
    pub fn with_random_sites(mut self) -> Self {
        let is_possible = self.is_self_healing && self.platform != Platform::Pods && self.size > 1;
        if is_possible && rand::random_bool(SITES_PROBABILITY) {
            let replicas = pick(&[0, 1, 1, 2]);
            self.sites = Sites {
                zones: (0..self.size + replicas).map(|_| pick(&['a', 'b', 'c'])).collect(),
                priorities: (0..self.size).map(|_| pick(&[0, 1, 1, 2, 3])).collect(),
                replicas,
                voters_max: None,
            };
            trace::count("run with sites");
        }
        self
    }

    pub fn has_sites(&self) -> bool {
        self.sites != Sites::default()
    }

    /// The rules for a lasting fault and for an operator's mistakes assume the default election timeout.
    pub fn has_default_timers(&self) -> bool {
        self.election_timeout_ms == ELECTION_TIMEOUT_DEFAULT_MS
    }
}

impl fmt::Display for Setup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mode = if self.is_self_healing { "self-healing" } else { "plain" };
        write!(f, "{} {mode} members on {:?}", self.size, self.platform)?;
        let options = [
            (self.has_witness, "a witness"),
            (self.has_backup_store, "a backup store"),
            (self.recovers_automatically, "automatic recovery"),
            (self.uses_names, "host names"),
            (self.link_bytes_per_s.is_some(), "slow links"),
            (self.is_overloaded, "late tasks"),
            (self.restarts_at_once, "immediate restarts"),
            (self.uses_jwts, "JWTs"),
        ];
        options
            .iter()
            .filter(|(is_on, _)| *is_on)
            .try_for_each(|(_, name)| write!(f, ", {name}"))?;
        if self.has_sites() {
            write!(f, ", {:?}", self.sites)?;
        }
        write!(f, ", an election timeout of {} ms", self.election_timeout_ms)?;
        write!(f, ", a snapshot every {} entries", self.snapshot_count)?;
        write!(f, ", lease checkpoints every {} s", self.lease_checkpoint_interval_s)
    }
}

/// One of `choices`, at random.
pub fn pick<T: Clone>(choices: &[T]) -> T {
    choices.choose(&mut rand::rng()).expect("there is a choice").clone()
}

/// The number of voters that form a quorum.
pub fn quorum(voters: usize) -> usize {
    voters / 2 + 1
}
