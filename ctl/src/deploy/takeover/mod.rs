//! `takeover`: replaces the etcd of Bitnami's chart with Quorate in its StatefulSet, or the reverse.
//!
//! etcd and Quorate cannot share a cluster. So the cluster shrinks to pod 0, that pod's data is converted, and the
//! cluster grows again. The other chart is applied first, while the rollout is held: wrong values then fail while the
//! old pods still serve. Every step can be repeated, and an annotation of the StatefulSet names the next one.
//!
//! | Modules | Job |
//! |---|---|
//! | `objects` | the types of Kubernetes' JSON |
//! | `record`, `template`, `values`, `pause` | the next step, changes to the pod template, the values file, the estimate. All are pure |
//! | `kubectl`, `workload`, `members`, `helper_pod`, `routing` | access to Kubernetes, the members, their claims and their Services |
//! | `checks`, `trial` | refuse |
//! | `steps`, `shrink`, `switch` | execute |
//! | `bridge` | runs in a pod, and gives clients one address during the switch |

mod bridge;
mod checks;
mod helper_pod;
mod kubectl;
mod kubectl_error;
mod members;
mod objects;
mod pause;
mod record;
mod routing;
#[cfg(test)]
mod script_tests;
mod shrink;
mod steps;
mod switch;
mod template;
mod trial;
mod values;
mod workload;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::flags::duration;
use crate::model::failure::Failure;
use crate::output::{Format, complain, warn};
use crate::process::confirmation::{self, YES};
use crate::session::context::Context;
use kubectl::Kubectl;
use record::{Record, Server};
use workload::Workload;

/// The flags of `takeover`.
#[derive(Args, Debug)]
pub struct Takeover {
    /// Name of the StatefulSet, usually RELEASE-etcd
    #[arg(value_name = "statefulset")]
    name: String,
    /// Namespace of the StatefulSet; by default kubectl's
    #[arg(long, short, value_name = "name")]
    namespace: Option<String>,
    /// Kubernetes context; by default kubectl's
    #[arg(long, value_name = "name")]
    context: Option<String>,
    /// Return to etcd, with the current data
    #[arg(long)]
    undo: bool,
    /// Directory for the snapshot that is saved first, and for the values file
    #[arg(long, default_value = ".", value_name = "directory")]
    snapshot_dir: PathBuf,
    /// How long the snapshot, the sync, or one member's start or removal may take
    #[arg(long, default_value = "10m", value_name = "duration", value_parser = duration)]
    wait: Duration,
    /// Continue without asking if the pause may outlast a lease, or the bridge pod cannot start
    #[arg(long)]
    yes: bool,
    /// Be the bridge pod: listen at this address, in front of --endpoints
    #[arg(long, hide = true, value_name = "address")]
    bridge: Option<SocketAddr>,
    /// Command that applies the other chart, such as helm upgrade; without one, waits for your sync
    #[arg(last = true, value_name = "command")]
    apply: Vec<String>,
}

impl Takeover {
    /// Runs the steps that remain.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(&[Format::Simple])?;
        if let Some(address) = self.bridge {
            return bridge::run(address, context.target().await?).await;
        }
        checks::apply_command(&self.apply)?;
        let kubectl = Kubectl::new(self.context.as_deref(), self.namespace.as_deref());
        let workload = Workload::open(kubectl, &self.name, self.wait).await?;
        let target = if self.undo { Server::Etcd } else { Server::Quorate };
        let mut next = first_record(&workload, target).await?;
        while let Some(record) = next {
            workload.change(|set| record.write(set)).await?;
            complain(&record.title())?;
            let outcome = steps::run(&self, &workload, &record).await;
            workload.is_own()?;
            if outcome.is_err() && record.has_changed_nothing() {
                // The chart refuses upgrades while there is a record.
                workload.change(Record::erase).await?;
                return outcome;
            }
            outcome.map_err(|error| {
                let flag = if self.undo { "without" } else { "with" };
                Failure::Other(format!(
                    "{error}\nRun this command again to continue, or {flag} --undo to turn back"
                ))
            })?;
            next = record.advanced();
        }
        workload.change(Record::erase).await?;
        Ok(context.printer.line(&format!("{} runs {target}", self.name))?)
    }

    /// Fails unless the operator accepts `risk`.
    fn confirm(&self, risk: &str) -> Result<(), Failure> {
        warn(risk);
        if self.yes {
            return Ok(());
        }
        Ok(confirmation::ask_blocking("Continue?", YES)?)
    }
}

/// Returns `None` if the StatefulSet already runs `target`.
async fn first_record(workload: &Workload, target: Server) -> Result<Option<Record>, Failure> {
    let set = workload.stateful_set().await?;
    let spec = set.pod_spec();
    let mut record = match Record::read(&set)? {
        Some(record) => record.towards(target),
        None => {
            checks::is_settled(&set)?;
            if template::server(spec) == target {
                return Ok(None);
            }
            checks::can_convert(workload, &set).await?;
            Record::new(target, set.replicas())
        }
    };
    if template::server(spec) == Server::Quorate {
        record.image = template::Image::of(spec);
    }
    Ok(Some(record))
}
