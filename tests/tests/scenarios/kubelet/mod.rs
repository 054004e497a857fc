//! A small kubelet: pods as processes in namespaces, with names, addresses, volumes and faults.
//!
//! ```ignore
//! async fn a_lost_disk_is_replaced(kubelet: Kubelet) {
//!     let pods = kubelet.cluster(3).await;
//!     kubelet.start_clock();
//!     pods[0].delete();
//!     pods[0].lose_volume();
//!     pods[0].start();
//!     kubelet.healthy(&pods).await;
//!     kubelet.record("voter again");
//! }
//! ```

mod container;
mod dns;
mod history;
mod network;
mod observe;
mod pod;
mod probes;
pub mod sandbox;
mod secret;
mod spec;
mod verdict;
mod volume;
mod writer;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use parking_lot::Mutex;

pub use container::become_container_if_asked;
pub use history::{SurvivingWrites, test_history};
pub use network::HOST;
use network::Link;
pub use observe::{followers, holds, leader, until, voters, without};
pub use pod::Pod;
pub use probes::{Probe, Probes, Supervisor};
pub use secret::{Issuer, secret_directory};
pub use spec::{Spec, TIME_SCALE};
pub use verdict::play;
pub use volume::Volume;

/// A directory that the test and all containers can write, under this same path.
pub const SHARED: &str = "/run/shared";

/// A handle; clones are the same kubelet. It lives as long as the sandbox.
#[derive(Clone)]
pub struct Kubelet(Arc<Shared>);

struct Shared {
    pods: Mutex<Vec<Pod>>,
    cuts: Mutex<Vec<(Link, Link)>>,
    dns_is_down: AtomicBool,
    writer: writer::Writer,
    clock: Mutex<Clock>,
}

#[derive(Default)]
struct Clock {
    first: Option<Instant>,
    last: Option<Instant>,
    times_s: Vec<(String, f64)>,
}

impl Kubelet {
    fn new() -> Self {
        sandbox::prepare();
        network::prepare();
        let kubelet = Self(Arc::new(Shared {
            pods: Mutex::default(),
            cuts: Mutex::default(),
            dns_is_down: AtomicBool::new(false),
            writer: writer::Writer::new(),
            clock: Mutex::default(),
        }));
        dns::serve(kubelet.clone());
        kubelet
    }

    /// A pod with an empty volume, not started.
    pub fn pod(&self, name: &str, spec: Spec) -> Pod {
        let known = self.pods();
        assert!(known.iter().all(|pod| pod.name() != name), "there is a pod {name} already");
        let pod = Pod::new(name, Link::create(known.len()), spec);
        self.0.pods.lock().push(pod.clone());
        self.0.writer.add(known.len(), pod.clone());
        pod
    }

    /// All pods ever created, including deleted ones.
    pub fn pods(&self) -> Vec<Pod> {
        self.0.pods.lock().clone()
    }

    /// A healthy cluster of [`Kubelet::initial_members`].
    pub async fn cluster(&self, size: usize) -> Vec<Pod> {
        let pods = self.initial_members(size);
        self.start(&pods).await;
        pods
    }

    /// `m0`, `m1`, ..., not started, with their names in `ETCD_INITIAL_CLUSTER` and as seeds.
    pub fn initial_members(&self, size: usize) -> Vec<Pod> {
        let pods: Vec<_> = (0..size).map(|n| self.pod(&format!("m{n}"), Spec::member())).collect();
        introduce(&pods, |pod| pod.name().to_owned());
        pods
    }

    /// Initial members without DNS: each advertises its IP address and knows the others' first addresses.
    pub fn initial_members_by_address(&self, size: usize) -> Vec<Pod> {
        let pods = self.initial_members(size);
        pods.iter().for_each(|pod| pod.configure(|spec| _ = spec.advertise("$(status.podIP)")));
        introduce(&pods, |pod| pod.ip().to_string());
        pods
    }

    /// A member that knows only the names of these seeds, not started.
    pub fn joining_member(&self, name: &str, seeds: &[Pod]) -> Pod {
        let pod = self.pod(name, Spec::member());
        pod.set_env("ETCD_INITIAL_CLUSTER_STATE", "existing");
        set_seeds(&pod, seeds, |seed| seed.name().to_owned());
        pod
    }

    /// Starts the pods that are not running, and waits until all are [`Kubelet::healthy`].
    pub async fn start(&self, pods: &[Pod]) -> Vec<u64> {
        pods.iter().filter(|pod| !pod.is_running()).for_each(Pod::start);
        self.healthy(pods).await
    }

    /// Waits for [`voters`], and for a write through each. Returns their member ids.
    pub async fn healthy(&self, pods: &[Pod]) -> Vec<u64> {
        let ids = voters(pods).await;
        self.writes(pods).await;
        ids
    }

    /// Waits until each pod has acknowledged a write that began after this call.
    pub async fn writes(&self, pods: &[Pod]) {
        let now = Instant::now();
        let all = async || pods.iter().all(|pod| self.written_since(now, pod) > 0).then_some(());
        until(&format!("{pods:?} acknowledge writes"), all).await;
    }

    /// How many writes that began after `since` this pod has acknowledged.
    pub fn written_since(&self, since: Instant, pod: &Pod) -> usize {
        let number = self.number(pod);
        let record = self.0.writer.record.lock();
        let writes = record.writes().map(|write| write.operation);
        writes.filter(|write| write.client == number && write.began > since).count()
    }

    /// Allows one more cluster ID in the history, after the current cluster's last response.
    pub fn expect_new_cluster(&self, kept: SurvivingWrites) {
        self.0.writer.record.lock().successions.push(kept);
    }

    /// Drops all packets between the two groups.
    pub fn partition(&self, one: &[Pod], other: &[Pod]) {
        self.cut(one, other);
        self.cut(other, one);
    }

    /// Drops the packets of one direction.
    pub fn cut(&self, from: &[Pod], to: &[Pod]) {
        let mut cuts = self.0.cuts.lock();
        let pairs = from.iter().flat_map(|from| to.iter().map(|to| (from.link, to.link)));
        let new: Vec<_> = pairs.filter(|pair| pair.0 != pair.1 && !cuts.contains(pair)).collect();
        network::rules("add", &new);
        cuts.extend(new);
    }

    /// Ends all partitions and cuts.
    pub fn heal(&self) {
        network::rules("del", &std::mem::take(&mut *self.0.cuts.lock()));
    }

    /// A name server that is down lets queries time out.
    pub fn set_dns_down(&self, is_down: bool) {
        self.0.dns_is_down.store(is_down, Ordering::Relaxed);
    }

    /// Marks a fault or its end. The longest gap between writes counts from the first mark.
    pub fn start_clock(&self) {
        let mut clock = self.0.clock.lock();
        clock.last = Some(Instant::now());
        clock.first = clock.first.or(clock.last);
    }

    /// Records the time since the last [`Kubelet::start_clock`] for the results table. Keeps the longest time for each
    /// name.
    pub fn record(&self, what: &str) {
        let mut clock = self.0.clock.lock();
        let taken_s = clock.last.expect("the clock was started").elapsed().as_secs_f64();
        match clock.times_s.iter_mut().find(|(known, _)| known == what) {
            Some((_, longest_s)) => *longest_s = longest_s.max(taken_s),
            None => clock.times_s.push((what.to_owned(), taken_s)),
        }
    }

    fn number(&self, pod: &Pod) -> usize {
        self.0.pods.lock().iter().position(|known| known == pod).unwrap()
    }
}

/// Sets each pod's variables for a static cluster of all these pods.
pub fn introduce(pods: &[Pod], host: fn(&Pod) -> String) {
    let entry = |pod: &Pod| format!("{}=http://{}:2380", pod.name(), host(pod));
    let initial_cluster = pods.iter().map(entry).collect::<Vec<_>>().join(",");
    for pod in pods {
        pod.set_env("ETCD_INITIAL_CLUSTER", &initial_cluster);
        set_seeds(pod, &without(pods, pod), host);
    }
}

fn set_seeds(pod: &Pod, seeds: &[Pod], host: fn(&Pod) -> String) {
    let urls: Vec<_> = seeds.iter().map(|seed| format!("http://{}:2379", host(seed))).collect();
    pod.set_env("ETCD_OTHER_PEERS_CLIENT_URLS", urls.join(","));
}
