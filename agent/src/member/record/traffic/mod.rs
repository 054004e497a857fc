//! The load of the last minute by client, key prefix and operation, in a fixed amount of memory.
//!
//! Each thread counts in a shard of its own, so its lock is contended only while a report is made. A shard is a ring of
//! time slices, and a slice is cleared when it is reused: no task ages the counts.

mod counts;
mod report;
mod table;
mod watches;

use std::sync::atomic::{AtomicUsize, Ordering};

use client::top::{Load, TopResponse};
use foldhash::fast::RandomState;
use parking_lot::Mutex;

use self::counts::Counts;
use self::report::Report;
pub use self::watches::{OpenWatches, WatchRegistration, WatchedKeys};
use crate::member::execute::watch::Hub;
use crate::member::model::identity::ClientIdentity;
use crate::member::record::request::KeyExcerpt;

/// A member has at least two connection threads, even on one core.
const SHARDS_MIN: usize = 2;

/// Bounds the memory. Threads beyond this number share shards.
const SHARDS_MAX: usize = 128;

const SLICE_MS: u64 = 10_000;

/// A whole minute, and the slice in progress.
const SLICES: usize = 7;

static NEXT_THREAD: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static THREAD: usize = NEXT_THREAD.fetch_add(1, Ordering::Relaxed);
}

/// The recent load of one member.
pub struct Traffic {
    shards: Box<[Shard]>,
    hasher: RandomState,
    started_ms: u64,
}

/// Aligned so that no two threads write to one cache line.
#[derive(Default)]
#[repr(align(128))]
struct Shard(Mutex<[Slice; SLICES]>);

#[derive(Default)]
struct Slice {
    /// The slice's position in time since the member started.
    number: u64,
    counts: Counts,
}

impl Default for Traffic {
    /// One shard for each connection thread, of which a member starts one per core.
    fn default() -> Self {
        let threads = host::processors();
        let shards = (0..threads.clamp(SHARDS_MIN, SHARDS_MAX)).map(|_| Shard::default()).collect();
        Self { shards, hasher: RandomState::default(), started_ms: host::coarse_clock_ms() }
    }
}

impl Traffic {
    /// Adds load for a client, its operation, and the prefix of `keys`. `now_ms` is by the coarse clock.
    pub fn record(
        &self,
        now_ms: u64,
        client: &ClientIdentity,
        operation: &str,
        keys: Option<&KeyExcerpt>,
        load: Load,
    ) {
        self.record_at(self.age_ms(now_ms), client, operation, keys.map(KeyExcerpt::key), load);
    }

    /// The load of the last minute with the open watches. Blocks for a time that grows with the number of watches.
    pub fn report(&self, watches: &OpenWatches, hub: &Hub, includes_v2: bool) -> TopResponse {
        let mut watching = Counts::default();
        let one = Load { watches: 1, ..Load::default() };
        watches.visit(hub, |client, operation, key| {
            watching.add(&self.hasher, client, operation, Some(key), one)
        });
        self.report_at(self.age_ms(host::coarse_clock_ms()), &watching, includes_v2)
    }

    fn age_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.started_ms)
    }

    fn record_at(
        &self,
        age_ms: u64,
        client: &ClientIdentity,
        operation: &str,
        key: Option<&[u8]>,
        load: Load,
    ) {
        let number = age_ms / SLICE_MS;
        let mut slices = self.shards[THREAD.with(|thread| *thread) % self.shards.len()].0.lock();
        let slice = &mut slices[(number % SLICES as u64) as usize];
        if slice.number != number {
            slice.number = number;
            slice.counts.clear();
        }
        slice.counts.add(&self.hasher, client, operation, key, load);
    }

    fn report_at(&self, age_ms: u64, watching: &Counts, includes_v2: bool) -> TopResponse {
        let oldest = (age_ms / SLICE_MS).saturating_sub(SLICES as u64 - 1);
        let mut report = Report::default();
        report.add(watching);
        for shard in &self.shards {
            // One slice at a time, so that the shard's thread waits only briefly.
            for position in 0..SLICES {
                let slices = shard.0.lock();
                if slices[position].number >= oldest {
                    report.add(&slices[position].counts);
                }
            }
        }
        report.into_response(age_ms - oldest * SLICE_MS, includes_v2)
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderMap;
    use transport::rpc::caller::Connection;

    use super::*;
    use crate::member::model::identity::Api;

    fn user(api: Api, name: &str) -> ClientIdentity {
        let mut client = ClientIdentity::of(api, &Connection::default(), &HeaderMap::new());
        client.user = Some(name.into());
        client
    }

    fn request() -> Load {
        Load { requests: 1, ..Load::default() }
    }

    #[test]
    fn requests_are_reported_for_a_minute() {
        let traffic = Traffic::default();
        let requests_at = |age_ms| {
            let report = traffic.report_at(age_ms, &Counts::default(), true);
            (report.clients.iter().map(|it| it.load.requests).sum::<u64>(), report.window_ms)
        };
        traffic.record_at(9_000, &user(Api::Grpc, "a"), "Status", None, request());
        assert_eq!(requests_at(9_500), (1, 9_500));
        assert_eq!(requests_at(69_999), (1, 69_999));
        assert_eq!(requests_at(70_000), (0, 60_000));
        traffic.record_at(70_000, &user(Api::Grpc, "a"), "Status", None, request());
        assert_eq!(requests_at(70_000), (1, 60_000), "the reused slice was cleared");
    }

    #[test]
    fn busy_client_and_prefix_are_found_among_very_many() {
        let traffic = Traffic::default();
        for number in 0..20_000 {
            let name = if number > 10_000 && number % 10 == 0 {
                "busy".into()
            } else {
                number.to_string()
            };
            let key = format!("/{name}/x/y/z");
            traffic.record_at(0, &user(Api::Grpc, &name), "Put", Some(key.as_bytes()), request());
        }
        let report = traffic.report_at(0, &Counts::default(), true);
        assert_eq!(report.total.requests, 20_000);
        assert!(report.clients.len() <= 256 && report.prefixes.len() <= 256);
        let client = report.clients.iter().max_by_key(|it| it.load.requests).unwrap();
        assert_eq!((&*client.client.user, client.load.requests > 900), (&b"busy"[..], true));
        let prefix = report.prefixes.iter().max_by_key(|it| it.load.requests).unwrap();
        assert_eq!(prefix.prefix.prefix, b"/busy/x/");
    }

    #[test]
    fn v2_clients_and_prefixes_can_be_withheld() {
        let traffic = Traffic::default();
        traffic.record_at(0, &user(Api::V2, "a"), "V2Put", Some(b"/a/b"), request());
        let sizes = |includes_v2| {
            let report = traffic.report_at(0, &Counts::default(), includes_v2);
            (
                report.clients.len(),
                report.prefixes.len(),
                report.operations.len(),
                report.is_v2_withheld,
            )
        };
        assert_eq!([sizes(true), sizes(false)], [(1, 1, 1, false), (0, 0, 0, true)]);
    }

    #[test]
    fn load_is_split_by_operation_client_and_prefix() {
        let traffic = Traffic::default();
        for (name, operation, key) in [
            ("a", "Put", Some("/x/1")),
            ("a", "Put", Some("/x/2")),
            ("a", "Range", Some("/x/1")),
            ("b", "Status", None),
        ] {
            let key = key.map(str::as_bytes);
            traffic.record_at(0, &user(Api::Grpc, name), operation, key, request());
        }
        let report = traffic.report_at(0, &Counts::default(), true);
        let rows = report.operations.iter().map(|it| {
            let prefix = it.name.prefix.as_ref().map(|name| &*name.prefix);
            (&*it.name.operation, &*it.name.client.user, prefix, it.load.requests)
        });
        let mut rows: Vec<_> = rows.collect();
        rows.sort_unstable();
        let (a, b, x) = (&b"a"[..], &b"b"[..], Some(&b"/x/"[..]));
        assert_eq!(rows, [("Put", a, x, 2), ("Range", a, x, 1), ("Status", b, None, 1)]);
        assert_eq!(report.clients.len(), 2);
    }
}
