//! The benchmark cases, each with its load and its thresholds.

use std::time::Duration;

use crate::compare::bars::Bar;
use crate::compare::operations;
use crate::compare::options::Options;
use crate::load::{Case, Content, Keyspace, Limit, Order, Workload};

/// The key size in all cases, without the user's prefix.
const KEY_BYTES: usize = 8;
/// The value size in most cases, with keys of [`KEY_BYTES`].
pub const VALUE_BYTES: usize = 256;

/// The total size of the live values of [`Dataset::Overwritten`].
const OVERWRITTEN_BYTES: usize = 32 << 20;

/// A loaded dataset of long values has `--keys` divided by this, but at least one namespace of the mixed load.
const LONG_KEYS_DIVISOR: u64 = 10;
const LONG_KEYS_MIN: u64 = 1000;

/// Groups of cases that `--cases` accepts.
const LARGE_VALUES: &str = "large-values";
const OBJECTS: &str = "objects";
const GROUPS: [&str; 2] = [LARGE_VALUES, OBJECTS];

/// How long the load runs before measuring starts.
const WARMUP: Duration = Duration::from_millis(300);

const CPU_WRITE: Option<Bar> = Some(Bar::new(0.6, 0.4));
const CPU_GET: Option<Bar> = Some(Bar::new(0.6, 0.45));
const CPU_LIST: Option<Bar> = Some(Bar::new(0.5, 0.15));
const CPU_STREAM: Option<Bar> = Some(Bar::new(1.0, 0.5));
const THROUGHPUT: Option<Bar> = Some(Bar::new(1.5, 2.5));
const NO_WORSE: Option<Bar> = Some(Bar::new(1.0, 1.0));
const P99_OFFERED: Option<Bar> = Some(Bar::new(1.0, 0.5));
const CPU_LONG_PUT: Option<Bar> = Some(Bar::new(0.285, 0.285));
const CPU_KUBERNETES: Option<Bar> = Some(Bar::new(0.2, 0.2));
const DISK_OBJECTS: Option<Bar> = Some(Bar::new(0.8, 0.8));

/// The keys and values that a case works on. Neighbouring cases with the same dataset share their clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dataset {
    /// Random values of [`VALUE_BYTES`].
    Small,
    /// Random values of this many bytes that are never read, and so are not loaded first.
    Overwritten(usize),
    /// Random values of this many bytes.
    Random(usize),
    /// Kubernetes objects.
    Objects,
}

/// One case.
#[derive(Clone, Copy, Debug)]
pub struct Spec {
    /// The name that `--cases` accepts.
    pub name: &'static str,
    /// The row label in the table.
    pub label: &'static str,
    case: Case,
    connections: usize,
    clients: usize,
    rate: Rate,
    /// The number of background clients that repeatedly list all keys.
    listers: usize,
    /// Whether the first connection goes to a follower instead of the leader.
    is_on_follower: bool,
    /// What the case reads and writes.
    pub dataset: Dataset,
    /// Disk bytes per byte of value.
    pub disk: Option<Bar>,
    /// Server CPU per operation.
    pub cpu: Option<Bar>,
    /// Operations per second.
    pub throughput: Option<Bar>,
    /// Median latency.
    pub p50: Option<Bar>,
    /// Tail latency.
    pub p99: Option<Bar>,
}

#[derive(Clone, Copy, Debug)]
enum Rate {
    Closed,
    Fixed(u64),
    Offered,
}

const BASE: Spec = Spec {
    name: "",
    label: "",
    case: Case::Put,
    connections: 10,
    clients: 100,
    rate: Rate::Closed,
    listers: 0,
    is_on_follower: false,
    dataset: Dataset::Small,
    disk: None,
    cpu: CPU_WRITE,
    throughput: None,
    p50: None,
    p99: None,
};

const GET: Spec = Spec { case: Case::Get { serializable: false }, cpu: CPU_GET, ..BASE };
const ONE: Spec = Spec { connections: 1, clients: 1, p50: NO_WORSE, ..BASE };
const STREAM: Spec = Spec { cpu: CPU_STREAM, ..BASE };
const LONG_PUT: Spec = Spec { cpu: CPU_LONG_PUT, disk: NO_WORSE, throughput: NO_WORSE, ..BASE };
const RANDOM_4K: Spec = Spec { dataset: Dataset::Random(4 << 10), cpu: CPU_KUBERNETES, ..LONG_PUT };
const OBJECT: Spec = Spec { dataset: Dataset::Objects, disk: DISK_OBJECTS, ..RANDOM_4K };

const LIST_500: Case = Case::Range { keys: 500, serializable: false };
const MIXED: Case = Case::Mixed { watchers: 10 };

/// The cases that are rounds of load.
pub const SPECS: [Spec; 25] = [
    Spec { name: "put-1", label: "put 1 conn 1 client", p50: Some(Bar::new(1.0, 0.8)), ..ONE },
    Spec { name: "put-100", label: "put 10 conns 100 clients", throughput: THROUGHPUT, ..BASE },
    Spec {
        name: "put-1000",
        label: "put 100 conns 1000 clients",
        connections: 100,
        clients: 1000,
        throughput: THROUGHPUT,
        ..BASE
    },
    Spec {
        name: "txn-100",
        label: "txn of 1 put, 10 conns 100 clients",
        case: Case::Txn,
        throughput: THROUGHPUT,
        ..BASE
    },
    Spec { name: "get-1", label: "get linearizable 1 client", case: GET.case, cpu: None, ..ONE },
    Spec { name: "get-100", label: "get linearizable 100 clients", throughput: THROUGHPUT, ..GET },
    Spec {
        name: "put-follower-1",
        label: "put 1 client on a follower",
        is_on_follower: true,
        ..ONE
    },
    Spec {
        name: "get-follower-1",
        label: "get linearizable 1 client on a follower",
        is_on_follower: true,
        case: GET.case,
        cpu: None,
        ..ONE
    },
    Spec {
        name: "get-serializable-100",
        label: "get serializable 100 clients",
        case: Case::Get { serializable: true },
        throughput: THROUGHPUT,
        ..GET
    },
    Spec {
        name: "list-1000",
        label: "range of 1000 keys, linearizable, 20 clients",
        case: Case::Range { keys: 1000, serializable: false },
        clients: 20,
        cpu: CPU_LIST,
        ..BASE
    },
    Spec {
        name: "mixed-100",
        label: "mixed (k8s-like) 100 clients",
        case: MIXED,
        throughput: THROUGHPUT,
        ..BASE
    },
    Spec {
        name: "keepalive-100",
        label: "lease keepalive 100 clients",
        case: Case::LeaseKeepalive,
        ..STREAM
    },
    Spec {
        name: "watch-latency",
        label: "watch latency, 100 watchers, 200 puts/s",
        case: Case::Watch { watchers: 100, streams: 100 },
        clients: 10,
        rate: Rate::Fixed(200),
        p99: Some(Bar::new(1.0, 0.7)),
        ..STREAM
    },
    Spec {
        name: "watch-fanout",
        label: "watch fan-out, 1000 watchers, events",
        case: Case::Watch { watchers: 1000, streams: 10 },
        clients: 10,
        ..STREAM
    },
    Spec {
        name: "watch-lists",
        label: "watch events while 10 clients list all keys",
        case: Case::Watch { watchers: 100, streams: 10 },
        clients: 10,
        listers: 10,
        cpu: None,
        throughput: Some(Bar::new(1.0, 2.0)),
        ..BASE
    },
    Spec {
        name: "put-offered",
        label: "put at the offered load, 100 clients",
        rate: Rate::Offered,
        p99: P99_OFFERED,
        ..BASE
    },
    Spec {
        name: "put-4k",
        label: "put of 4 KiB, 100 clients",
        dataset: Dataset::Overwritten(4 << 10),
        ..LONG_PUT
    },
    Spec {
        name: "put-16k",
        label: "put of 16 KiB, 100 clients",
        dataset: Dataset::Overwritten(16 << 10),
        ..LONG_PUT
    },
    Spec {
        name: "put-64k",
        label: "put of 64 KiB, 30 clients",
        dataset: Dataset::Overwritten(64 << 10),
        clients: 30,
        ..LONG_PUT
    },
    Spec {
        name: "put-1m",
        label: "put of 1 MiB, 10 clients",
        dataset: Dataset::Overwritten(1 << 20),
        clients: 10,
        ..LONG_PUT
    },
    Spec {
        name: "list-4k",
        label: "range of 500 x 4 KiB, 20 clients",
        case: LIST_500,
        clients: 20,
        ..RANDOM_4K
    },
    Spec {
        name: "mixed-4k",
        label: "mixed with 4 KiB values, 100 clients",
        case: MIXED,
        ..RANDOM_4K
    },
    Spec { name: "objects-put", label: "put of objects, 100 clients", ..OBJECT },
    Spec {
        name: "objects-list",
        label: "range of 500 objects, 20 clients",
        case: LIST_500,
        clients: 20,
        ..OBJECT
    },
    Spec { name: "objects-mixed", label: "mixed with objects, 100 clients", case: MIXED, ..OBJECT },
];

/// The cases that are not rounds of load.
const OTHERS: [&str; 6] = ["footprint", "million", "restart", "put-snapshot", "failover", "audit"];

/// The cases that run only when they are named, because they need much time, much memory or disk space, or root.
const ON_REQUEST: [&str; 13] = [
    "replica",
    "large",
    "soak",
    "restart-cold",
    "partial-faults",
    "presets",
    "greedy",
    "greedy-idle",
    "greedy-loaded",
    "greedy-writers",
    "greedy-large",
    "greedy-lists",
    "greedy-watches",
];

/// What `--cases` may name.
pub fn names() -> impl Iterator<Item = &'static str> {
    SPECS.iter().map(|spec| spec.name).chain(GROUPS).chain(OTHERS).chain(on_request())
}

/// The cases and groups that run only when they are named.
pub fn on_request() -> impl Iterator<Item = &'static str> {
    ON_REQUEST.into_iter().chain(operations::names())
}

/// The case of load with this name.
pub fn named(name: &str) -> Option<Spec> {
    SPECS.into_iter().find(|spec| spec.name == name)
}

/// The cases of load that were asked for.
pub fn selected(options: &Options) -> impl Iterator<Item = &'static Spec> {
    const ALL: &[Spec] = &SPECS;
    ALL.iter().filter(|spec| {
        options.wants(spec.name) || spec.dataset.group().is_some_and(|group| options.wants(group))
    })
}

impl Dataset {
    /// The load that stores the dataset before the first round, if it needs one.
    pub fn bulk(self, options: &Options, endpoints: Vec<String>) -> Option<Workload> {
        if matches!(self, Self::Overwritten(_)) {
            return None;
        }
        let Workload { endpoints, keyspace, value_bytes, content, .. } =
            self.base(options, endpoints);
        Some(Workload { value_bytes, content, ..bulk(endpoints, keyspace.count) })
    }

    fn base(self, options: &Options, endpoints: Vec<String>) -> Workload {
        let long_keys = (options.keys / LONG_KEYS_DIVISOR).max(LONG_KEYS_MIN);
        let (keys, content, value_bytes) = match self {
            Self::Small => (options.keys, Content::Random, VALUE_BYTES),
            Self::Overwritten(bytes) => {
                ((OVERWRITTEN_BYTES / bytes) as u64, Content::Random, bytes)
            }
            Self::Random(bytes) => (long_keys, Content::Random, bytes),
            Self::Objects => (long_keys, Content::Objects, 0),
        };
        Workload { value_bytes, content, ..base(endpoints, keys) }
    }

    fn group(self) -> Option<&'static str> {
        match self {
            Self::Small => None,
            Self::Overwritten(_) | Self::Random(_) => Some(LARGE_VALUES),
            Self::Objects => Some(OBJECTS),
        }
    }
}

impl Spec {
    /// Whether the load stores values.
    pub fn writes(&self) -> bool {
        !matches!(self.case, Case::Get { .. } | Case::Range { .. } | Case::LeaseKeepalive)
    }

    /// Whether the production set-up compacts while the load runs.
    pub fn is_compacted_under_load(&self) -> bool {
        // Watchers can fall far behind writers that have no rate, and a compaction would cancel their watches.
        if matches!((self.case, self.rate), (Case::Watch { .. }, Rate::Closed)) {
            return false;
        }
        self.writes()
    }

    /// The unmeasured background load that runs alongside `measured`, if any.
    pub fn beside(&self, measured: &Workload) -> Option<Workload> {
        let case = Case::Range { keys: measured.keyspace.count, serializable: false };
        (self.listers > 0).then(|| Workload { case, clients: self.listers, ..measured.clone() })
    }

    /// This case's workload against `endpoints`.
    pub fn workload(&self, options: &Options, mut endpoints: Vec<String>) -> Workload {
        endpoints.rotate_left(usize::from(self.is_on_follower));
        Workload {
            case: self.case,
            connections: self.connections,
            clients: self.clients,
            limit: Limit::Duration(options.window()),
            rate: match self.rate {
                Rate::Closed => None,
                Rate::Fixed(rate) => Some(rate),
                Rate::Offered => Some(options.offered),
            },
            ..self.dataset.base(options, endpoints)
        }
    }
}

/// A workload of puts at the fixed offered rate, for one turn.
pub fn offered(options: &Options, endpoints: Vec<String>) -> Workload {
    Spec { rate: Rate::Offered, ..BASE }.workload(options, endpoints)
}

/// Loads `keys` keys in transactions.
pub fn bulk(endpoints: Vec<String>, keys: u64) -> Workload {
    const KEYS_PER_TXN: u64 = 100;
    Workload {
        case: Case::Bulk { keys_per_txn: KEYS_PER_TXN },
        limit: Limit::Operations(keys.div_ceil(KEYS_PER_TXN)),
        clients: 10,
        ..base(endpoints, keys)
    }
}

/// Loads `gigabytes` of random values of `value_bytes` each, in transactions. Only the first endpoint is used: through all of
/// them, the clients of the fastest member would leave the slowest ever further behind.
pub fn bulk_by_size(mut endpoints: Vec<String>, gigabytes: f64, value_bytes: usize) -> Workload {
    endpoints.truncate(1);
    let keys = (gigabytes * 1e9 / value_bytes as f64) as u64;
    Workload { value_bytes, ..bulk(endpoints, keys) }
}

/// 100 clients that work on the keys that `loaded` has stored. For [`crate::load::run_during`].
pub fn on_keys_of(loaded: &Workload, case: Case, endpoints: Vec<String>) -> Workload {
    let (value_bytes, limit) = (loaded.value_bytes, Limit::Duration(Duration::ZERO));
    Workload {
        case,
        value_bytes,
        content: loaded.content,
        limit,
        ..base(endpoints, loaded.keyspace.count)
    }
}

/// Puts `keys` keys one by one, 100 at a time in flight.
pub fn puts(endpoints: Vec<String>, keys: u64) -> Workload {
    let mut workload = Workload { limit: Limit::Operations(keys), ..base(endpoints, keys) };
    workload.keyspace.order = Order::Sequential;
    workload
}

fn base(endpoints: Vec<String>, keys: u64) -> Workload {
    Workload {
        endpoints,
        case: Case::Put,
        connections: 10,
        clients: 100,
        threads: 1,
        limit: Limit::Operations(keys),
        warmup: WARMUP,
        keyspace: Keyspace {
            prefix: String::new(),
            key_bytes: KEY_BYTES,
            count: keys,
            order: Order::Random,
        },
        value_bytes: VALUE_BYTES,
        content: Content::Random,
        rate: None,
        credentials: Default::default(),
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    #[test]
    fn every_case_builds_a_valid_workload() {
        let options = Options::parse_from(["compare"]);
        for spec in selected(&options) {
            let workload = spec.workload(&options, vec!["127.0.0.1:1".into()]);
            workload.check().unwrap_or_else(|error| panic!("{}: {error}", spec.name));
        }
        bulk(vec!["127.0.0.1:1".into()], 1_000_000).check().unwrap();
        puts(vec!["127.0.0.1:1".into()], 100_000).check().unwrap();
    }

    #[test]
    fn a_group_selects_its_cases() {
        let options = Options::parse_from(["compare", "--cases", "objects,put-1m"]);
        let names: Vec<_> = selected(&options).map(|spec| spec.name).collect();
        assert_eq!(names, ["put-1m", "objects-put", "objects-list", "objects-mixed"]);
    }

    #[test]
    fn a_case_reads_only_what_was_loaded() {
        let options = Options::parse_from(["compare", "--keys", "1000"]);
        for spec in selected(&options) {
            let workload = spec.workload(&options, vec!["127.0.0.1:1".into()]);
            workload.check().unwrap();
            match spec.dataset.bulk(&options, Vec::new()) {
                Some(bulk) => {
                    assert_eq!((bulk.keyspace, bulk.content), (workload.keyspace, workload.content))
                }
                None => assert_eq!(workload.case, Case::Put),
            }
        }
    }

    #[test]
    fn names_are_unique() {
        let mut all: Vec<_> = names().collect();
        all.sort_unstable();
        all.dedup();
        assert_eq!(all.len(), SPECS.len() + GROUPS.len() + OTHERS.len() + on_request().count());
    }
}
