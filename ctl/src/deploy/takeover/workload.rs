//! The StatefulSet and its pods.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::kubectl::Kubectl;
use super::record::Record;
use super::template::{self, items, text};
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
    record: RefCell<Value>,
    is_replaced: Cell<bool>,
}

impl Workload {
    pub async fn open(kubectl: Kubectl, name: &str, wait: Duration) -> Result<Self, Failure> {
        let record = Record::stored(&kubectl.get("statefulset", name).await?).clone().into();
        Ok(Self { kubectl, name: name.to_owned(), wait, record, is_replaced: false.into() })
    }

    pub async fn stateful_set(&self) -> Result<Value, Failure> {
        let set = self.kubectl.get("statefulset", &self.name).await?;
        let hint = "check the name, --namespace and --context";
        require(!set.is_null(), format!("there is no StatefulSet {}; {hint}", self.name))?;
        self.compare_record(&set).map(|()| set)
    }

    pub async fn change(&self, change: impl Fn(&mut Value)) -> Result<(), Failure> {
        let written = RefCell::new(Value::Null);
        let if_own = |set: &mut Value| {
            if self.compare_record(set).is_ok() {
                change(set);
                written.replace(Record::stored(set).clone());
            }
        };
        self.kubectl.change("statefulset", &self.name, if_own).await?;
        self.record.swap(&written);
        self.is_own()
    }

    fn compare_record(&self, set: &Value) -> Result<(), Failure> {
        if *Record::stored(set) != *self.record.borrow() {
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
        Ok(template::replicas(&self.stateful_set().await?))
    }

    /// The revision of the current template, once the controller has seen the last change.
    pub async fn revision(&self) -> Result<String, Failure> {
        self.until("the StatefulSet's controller", async || {
            let set = self.stateful_set().await?;
            let is_seen = set["status"]["observedGeneration"] == set["metadata"]["generation"];
            require(is_seen, "it has not seen the last change")?;
            Ok(text(&set["status"]["updateRevision"]).to_owned())
        })
        .await
    }

    pub fn pod_name(&self, ordinal: u64) -> String {
        format!("{}-{ordinal}", self.name)
    }

    /// Returns null if the pod does not exist.
    pub async fn pod(&self, ordinal: u64) -> Result<Value, Failure> {
        self.kubectl.get("pod", &self.pod_name(ordinal)).await
    }

    /// Whether the pod is absent or gated, so that nothing uses its claim.
    pub async fn is_stopped(&self, ordinal: u64) -> Result<bool, Failure> {
        let pod = self.pod(ordinal).await?;
        Ok(pod.is_null() || template::is_gated(&pod["spec"]))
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
            let pod = self.pod(ordinal).await?;
            require(pod["metadata"]["labels"][REVISION_LABEL] == *revision, describe(&pod))
        })
        .await
    }

    pub async fn until_ready(&self) -> Result<(), Failure> {
        for ordinal in 0..self.replicas().await? {
            self.until(&format!("{} to be ready", self.pod_name(ordinal)), async || {
                let pod = self.pod(ordinal).await?;
                require(is_ready(&pod), describe(&pod))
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

pub fn is_ready(pod: &Value) -> bool {
    let conditions = items(&pod["status"]["conditions"]);
    conditions.iter().any(|it| it["type"] == "Ready" && it["status"] == "True")
}

/// Whether one of the takeover's containers has exited with an error, and does not run now. Sidecars do not count.
pub fn has_failed(pod: &Value) -> bool {
    let has_failed = |container: &Value| {
        let is_waiting = container["state"]["waiting"].is_object();
        let state = if is_waiting { &container["lastState"] } else { &container["state"] };
        state["terminated"]["exitCode"].as_i64().is_some_and(|code| code != 0)
    };
    let status = &pod["status"];
    status["phase"] == "Failed"
        || has_failed(template::named(&status["initContainerStatuses"], template::EXPORT))
        || has_failed(template::named(&status["containerStatuses"], template::CONTAINER))
}

/// The most specific reason that Kubernetes gives for a pod's state.
pub fn describe(pod: &Value) -> String {
    if pod.is_null() {
        return "the pod does not exist; see kubectl get events".to_owned();
    }
    let status = &pod["status"];
    let containers = ["initContainerStatuses", "containerStatuses"].map(|it| items(&status[it]));
    let states = containers.into_iter().flatten();
    let states = states.flat_map(|it| {
        [&it["state"]["terminated"], &it["lastState"]["terminated"], &it["state"]["waiting"]]
    });
    let mut states = states.chain(items(&status["conditions"]));
    let reason = states.find_map(|it| text(&it["message"]).lines().last());
    let (phase, name) = (text(&status["phase"]), text(&pod["metadata"]["name"]));
    format!("{}; see kubectl describe pod {name}", reason.unwrap_or(phase))
}
