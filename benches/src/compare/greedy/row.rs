//! What the greedy client does in each row.

use std::time::Duration;

use crate::compare::cases;
use crate::compare::options::Options;
use crate::load::{Case, Content, Limit, Workload};

/// The name that selects all rows.
const GROUP: &str = "greedy";

/// The preloaded values are 40 MB, and a list returns half of them.
const PRELOADED_KEYS: u64 = 10_000;
const PRELOADED_VALUE_BYTES: usize = 4000;

/// How long the greedy client fills the server's queues before measuring starts.
const WARMUP: Duration = Duration::from_secs(1);

/// One case of the group. `benches/README.md` describes each one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Row {
    Idle,
    Loaded,
    Writers,
    Large,
    Lists,
    Watches,
    Crowd,
    Uploads,
}

impl Row {
    const ALL: [Self; 6] =
        [Self::Idle, Self::Loaded, Self::Writers, Self::Large, Self::Lists, Self::Watches];

    /// The rows of the case `presets`. The last two have a connection for each client, and run only there.
    pub const LOADS: [Self; 6] =
        [Self::Writers, Self::Large, Self::Lists, Self::Watches, Self::Crowd, Self::Uploads];

    /// The rows that `--cases` names.
    pub fn selected(options: &Options) -> impl Iterator<Item = Self> {
        Self::ALL.into_iter().filter(move |row| options.wants(GROUP) || options.wants(row.name()))
    }

    /// The name that `--cases` accepts.
    pub fn name(self) -> &'static str {
        match self {
            Self::Idle => "greedy-idle",
            Self::Loaded => "greedy-loaded",
            Self::Writers => "greedy-writers",
            Self::Large => "greedy-large",
            Self::Lists => "greedy-lists",
            Self::Watches => "greedy-watches",
            Self::Crowd => "greedy-crowd",
            Self::Uploads => "greedy-uploads",
        }
    }

    /// The load that stores keys before the measurement, if the row needs any.
    pub fn preload(self, endpoints: Vec<String>) -> Option<Workload> {
        matches!(self, Self::Loaded | Self::Lists).then(|| Workload {
            value_bytes: PRELOADED_VALUE_BYTES,
            content: Content::Random,
            ..cases::bulk(endpoints, PRELOADED_KEYS)
        })
    }

    /// The greedy client's load, if the row has one. For [`crate::load::run_during`].
    pub fn workload(self, endpoints: Vec<String>) -> Option<Workload> {
        let on_keys = |keys| Workload {
            limit: Limit::Duration(Duration::ZERO),
            warmup: WARMUP,
            connections: 30,
            content: Content::Random,
            ..cases::puts(endpoints, keys)
        };
        match self {
            Self::Idle | Self::Loaded => None,
            Self::Writers => Some(Workload { clients: 3000, ..on_keys(100_000) }),
            Self::Large => Some(Workload { clients: 60, value_bytes: 1 << 20, ..on_keys(60) }),
            Self::Lists => {
                let case = Case::Range { keys: PRELOADED_KEYS / 2, serializable: false };
                Some(Workload { case, clients: 200, ..on_keys(PRELOADED_KEYS) })
            }
            Self::Watches => {
                let case = Case::Watch { watchers: 20_000, streams: 100 };
                Some(Workload { case, clients: 10, ..on_keys(1000) })
            }
            Self::Crowd => Some(Workload {
                case: Case::Watch { watchers: 600, streams: 600 },
                connections: 600,
                clients: 1,
                value_bytes: 1 << 20,
                rate: Some(1),
                ..on_keys(1)
            }),
            Self::Uploads => Some(Workload {
                connections: 300,
                clients: 300,
                value_bytes: 1 << 20,
                ..on_keys(300)
            }),
        }
    }

    /// The pause between compactions, in the rows that would otherwise reach the quota.
    pub fn compaction_period(self) -> Option<Duration> {
        match self {
            Self::Writers => Some(Duration::from_secs(5)),
            Self::Large | Self::Uploads => Some(Duration::from_secs(2)),
            // A compaction would cancel the watches that lag, and so end the load.
            Self::Watches | Self::Crowd => None,
            Self::Idle | Self::Loaded | Self::Lists => None,
        }
    }

    /// Additional flags for etcd, which by default keeps 100,000 entries of any size in memory and in its WAL.
    pub fn etcd_flags(self) -> &'static [&'static str] {
        if matches!(self, Self::Large | Self::Uploads) { &["--snapshot-count=2000"] } else { &[] }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    fn selected(cases: &str) -> Vec<Row> {
        let options = Options::parse_from(["compare", "--cases", cases]);
        options.check().unwrap();
        Row::selected(&options).collect()
    }

    #[test]
    fn a_row_runs_only_when_the_row_or_its_group_is_named() {
        assert_eq!(Row::selected(&Options::parse_from(["compare"])).count(), 0);
        assert_eq!(selected(GROUP), Row::ALL);
        for row in Row::ALL {
            assert_eq!(selected(row.name()), [row]);
        }
    }

    #[test]
    fn every_row_builds_valid_workloads() {
        let endpoints = || vec!["127.0.0.1:1".to_owned()];
        for row in Row::ALL.into_iter().chain(Row::LOADS) {
            for workload in row.preload(endpoints()).into_iter().chain(row.workload(endpoints())) {
                workload.check().unwrap();
            }
        }
    }
}
