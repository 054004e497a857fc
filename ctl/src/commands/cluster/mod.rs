//! `cluster`: sets up and operates a cluster on plain hosts, over ssh.
//!
//! Every command compares the hosts with `cluster.yaml` and derives its steps from the difference, so an interrupted
//! run needs no journal: the next one sees what is left. The workstation needs only ssh; it reaches the members through
//! their admin sockets.
//!
//! | Modules | Job |
//! |---|---|
//! | `file`, `state`, `settings`, `deployment`, `new_file` | the files on the workstation and on the hosts |
//! | `ssh`, `host.sh`, `facts`, `waits` | one operation on a host; what hosts report |
//! | `survey`, `checks`, `plan`, `steps` | observe, refuse, decide, execute |
//! | `up`, `restore`, `recover`, `rotate_ca` | the commands |

mod checks;
mod deployment;
mod facts;
mod file;
mod new_file;
mod plan;
mod recover;
mod restore;
mod rotate_ca;
mod settings;
mod ssh;
mod state;
mod steps;
mod survey;
mod up;
mod waits;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};

use crate::commands::context::Context;
use crate::flags::duration;
use crate::model::failure::Failure;
use crate::output::Format;
use deployment::{Deployment, Options};
use new_file::NewFile;
use up::Mode;

/// The subcommands of `cluster`.
#[derive(Subcommand, Debug)]
pub enum Cluster {
    /// Set up a cluster on hosts, or make the hosts match cluster.yaml
    ///
    /// The first run writes cluster.yaml and the CAs. To add, remove or replace a host, change a setting or upgrade,
    /// edit that file and run the command again. It also renews certificates, and continues an interrupted run.
    Up {
        #[command(flatten)]
        new: NewFile,
        /// Print the plan and change nothing
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        common: Common,
    },
    /// Restart the members one at a time
    Restart(Common),
    /// Replace the cluster's data with the newest backup, an earlier one, or a snapshot
    Restore {
        #[command(flatten)]
        new: NewFile,
        #[command(flatten)]
        source: restore::Source,
        #[command(flatten)]
        common: Common,
    },
    /// Recover from permanent quorum loss, from the survivor with the newest data
    Recover(Common),
    /// Replace the client CA and the peer CA, without a restart
    RotateCa {
        /// Stop trusting the old CAs, once all applications have their new files
        #[arg(long)]
        finish: bool,
        #[command(flatten)]
        common: Common,
    },
}

/// The flags of all subcommands.
#[derive(Args, Debug)]
pub struct Common {
    /// Directory of cluster.yaml and tls
    #[arg(long, default_value = ".", value_name = "directory")]
    dir: PathBuf,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    /// How long one member may take to start, join or leave
    #[arg(long, default_value = "10m", value_name = "duration", value_parser = duration)]
    wait: Duration,
    /// Replace settings that were edited on a host and are not in cluster.yaml
    #[arg(long)]
    discard_host_edits: bool,
}

impl Cluster {
    /// Runs the selected `cluster` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(&[Format::Simple])?;
        match self {
            Self::Up { new, dry_run, common } => {
                let mode = if dry_run { Mode::DryRun } else { Mode::Apply };
                up::run(&mut common.open(Some(&new)).await?, mode).await
            }
            Self::Restart(common) => up::run(&mut common.open(None).await?, Mode::Restart).await,
            Self::Restore { new, source, common } => {
                restore::run(&mut common.open(Some(&new)).await?, &source).await
            }
            Self::Recover(common) => recover::run(&mut common.open(None).await?).await,
            Self::RotateCa { finish: false, common } => {
                rotate_ca::begin(&mut common.open(None).await?).await
            }
            Self::RotateCa { finish: true, common } => {
                rotate_ca::finish(&mut common.open(None).await?).await
            }
        }
    }
}

impl Common {
    async fn open(&self, new: Option<&NewFile>) -> Result<Deployment, Failure> {
        let options = Options {
            wait: self.wait,
            is_confirmed: self.yes,
            discards_host_edits: self.discard_host_edits,
        };
        let given = match new {
            Some(new) => new.file(&self.dir).await?,
            None => None,
        };
        let mut deployment = Deployment::open(&self.dir, given.clone(), options)?;
        new.map_or(Ok(()), |new| new.check_against(given.as_ref(), &deployment))?;
        deployment.read_package()?;
        Ok(deployment)
    }
}
