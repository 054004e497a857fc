//! The StatefulSet and its pods.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::kubectl::Kubectl;
use super::objects::named;
use super::objects::pod::{ContainerStatus, Pod, PodSpec};
use super::objects::stateful_set::StatefulSet;
use super::record::Record;
use super::template;
use crate::model::failure::Failure;
use crate::output::complain;

/// The label by which the StatefulSet's controller tells whether a pod has the current template.
pub const REVISION_LABEL: &str = "controller-revision-hash";

const POLL_EVERY: Duration = Duration::from_secs(1);
const REPORT_EVERY: Duration = Duration::from_secs(15);

/// The objects of one release.
pub struct Workload {
    pub kubectl: Kubectl,
    pub name: String,
    /// The limit of each wait.
    pub wait: Duration,
    /// The record as this run has found or last written it. Any other record is that of a later run, which wins.
    record: RefCell<Option<String>>,
    is_replaced: Cell<bool>,
}

impl Workload {
    pub async fn open(kubectl: Kubectl, name: &str, wait: Duration) -> Result<Self, Failure> {
        let set = kubectl.get::<StatefulSet>(name).await?;
        let record = set.as_ref().and_then(Record::stored).map(str::to_owned).into();
        Ok(Self { kubectl, name: name.to_owned(), wait, record, is_replaced: false.into() })
    }

    pub async fn stateful_set(&self) -> Result<StatefulSet, Failure> {
        let Some(set) = self.kubectl.get::<StatefulSet>(&self.name).await? else {
            return Err(Failure::Other(format!(
                "there is no StatefulSet {}; check the name, --namespace and --context",
                self.name
            )));
        };
        self.compare_record(&set).map(|()| set)
    }

    pub async fn change(&self, change: impl Fn(&mut StatefulSet)) -> Result<(), Failure> {
        let written = RefCell::new(None);
        let if_own = |set: &mut StatefulSet| {
            if self.compare_record(set).is_ok() {
                change(set);
                written.replace(Record::stored(set).map(str::to_owned));
            }
        };
        self.kubectl.change(&self.name, if_own).await?;
        self.record.swap(&written);
        self.is_own()
    }

    fn compare_record(&self, set: &StatefulSet) -> Result<(), Failure> {
        if Record::stored(set) != self.record.borrow().as_deref() {
            self.is_replaced.set(true);
        }
        self.is_own()
    }

    /// Fails once this run has seen a record that is not its own.
    pub fn is_own(&self) -> Result<(), Failure> {
        let cause = "another quoratectl takeover is continuing, or the StatefulSet was replaced";
        require(!self.is_replaced.get(), format!("stopped working on {}: {cause}", self.name))
    }

    /// Returns once a later run has replaced this one.
    pub async fn replaced(&self) -> Failure {
        loop {
            sleep(POLL_EVERY).await;
            if let (Err(error), true) = (self.stateful_set().await, self.is_replaced.get()) {
                return error;
            }
        }
    }

    pub async fn replicas(&self) -> Result<u64, Failure> {
        Ok(self.stateful_set().await?.replicas())
    }

    /// The revision of the current template, once the controller has seen the last change.
    pub async fn revision(&self) -> Result<String, Failure> {
        self.until("the StatefulSet's controller", async || {
            let set = self.stateful_set().await?;
            let is_seen = set.status.observed_generation == set.metadata.generation;
            require(is_seen, "it has not seen the last change")?;
            Ok(set.status.update_revision)
        })
        .await
    }

    pub fn pod_name(&self, ordinal: u64) -> String {
        format!("{}-{ordinal}", self.name)
    }

    pub async fn pod(&self, ordinal: u64) -> Result<Option<Pod>, Failure> {
        self.kubectl.get(&self.pod_name(ordinal)).await
    }

    /// Is empty if the pod does not exist.
    pub async fn pod_spec(&self, ordinal: u64) -> Result<PodSpec, Failure> {
        Ok(self.pod(ordinal).await?.unwrap_or_default().spec)
    }

    /// Fails if the pod does not exist.
    pub async fn existing_pod(&self, name: &str) -> Result<Pod, Failure> {
        let missing =
            || Failure::Other("the pod does not exist; see kubectl get events".to_owned());
        self.kubectl.get(name).await?.ok_or_else(missing)
    }

    /// Whether the pod is absent or gated, so that nothing uses its claim.
    pub async fn is_stopped(&self, ordinal: u64) -> Result<bool, Failure> {
        Ok(self.pod(ordinal).await?.is_none_or(|pod| template::is_gated(&pod.spec)))
    }

    /// Replaces the pod unless it has the current template. The grace period is short because acknowledged writes are
    /// in the WAL, and etcd refuses clients while it waits for their streams. Zero would let two pods share the claim.
    pub async fn update_pod(&self, ordinal: u64) -> Result<(), Failure> {
        let (name, revision) = (self.pod_name(ordinal), self.revision().await?);
        let by_name = format!("--field-selector=metadata.name={name}");
        let outdated = format!("--selector={REVISION_LABEL}!={revision}");
        let delete = ["delete", "pod", &by_name, &outdated, "--grace-period=1", "--wait=false"];
        self.until(&format!("a new pod {name}"), async || {
            self.kubectl.run(&delete).await?;
            let pod = self.existing_pod(&name).await?;
            require(pod.metadata.labels.get(REVISION_LABEL) == Some(&revision), pod.describe())
        })
        .await
    }

    pub async fn until_ready(&self) -> Result<(), Failure> {
        for ordinal in 0..self.replicas().await? {
            let name = self.pod_name(ordinal);
            self.until(&format!("{name} to be ready"), async || {
                let pod = self.existing_pod(&name).await?;
                require(pod.is_ready(), pod.describe())
            })
            .await?;
        }
        Ok(())
    }

    /// Repeats `attempt` until it succeeds or `--wait` has passed, and reports its error meanwhile. Each attempt first
    /// reads the record.
    pub async fn until<T>(
        &self,
        what: &str,
        attempt: impl AsyncFn() -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let (started, mut reported) = (Instant::now(), Instant::now());
        loop {
            let outcome = async { self.stateful_set().await.map(|_| attempt())?.await }.await;
            self.is_own()?;
            let error = match outcome {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            let late = format!("waited {:?} (--wait) for {what}: {error}", self.wait);
            require(started.elapsed() < self.wait, late)?;
            if reported.elapsed() >= REPORT_EVERY {
                complain(&format!("      waiting for {what}: {error}"))?;
                reported = Instant::now();
            }
            sleep(POLL_EVERY).await;
        }
    }
}

pub fn require(holds: bool, otherwise: impl Into<String>) -> Result<(), Failure> {
    if holds { Ok(()) } else { Err(Failure::Other(otherwise.into())) }
}

/// Whether one of the takeover's containers has exited with an error, and does not run now. Sidecars do not count.
pub fn has_failed(pod: &Pod) -> bool {
    let export = named(&pod.status.init_container_statuses, template::EXPORT);
    let member = named(&pod.status.container_statuses, template::CONTAINER);
    pod.status.phase == "Failed"
        || export.into_iter().chain(member).any(ContainerStatus::has_failed)
}
