//! `cluster`: sets up and operates a cluster on plain hosts, over ssh.
//!
//! Every command compares the hosts with `cluster.yaml` and derives its steps from the difference, so an interrupted
//! run needs no journal: the next one sees what is left. The workstation needs only ssh; it reaches the members through
//! their admin sockets.
//!
//! | Modules | Job |
//! |---|---|
//! | `console`, `deadline`, `checksum` | messages, questions and bounds |
//! | `file`, `state`, `settings`, `record`, `etcd_settings` | the formats of the files on the workstation and on the hosts |
//! | `remote` | one connection to each host, and the typed operations on it |
//! | `deployment`, `new_file`, `generation`, `file_base` | the workstation's directory, and whether it is current |
//! | `survey`, `situation`, `checks`, `store_owner`, `preflight` | observe and refuse |
//! | `plan`, `stop_rule` | decide, without I/O |
//! | `steps`, `waits`, `certificates`, `revocations`, `abandoned`, `summary` | execute |
//! | `up`, `status`, `restore`, `recover`, `rotate_ca`, `lost_keys`, `destroy` | the commands |

mod abandoned;
mod certificates;
mod checks;
mod checksum;
mod console;
mod deadline;
mod deployment;
mod destroy;
mod etcd_settings;
mod file;
mod file_base;
mod generation;
mod lost_keys;
mod new_file;
mod own_backups;
mod placement;
mod plan;
mod preflight;
mod record;
mod recover;
mod remote;
mod restore;
mod revocations;
mod rotate_ca;
mod settings;
mod situation;
mod state;
mod status;
mod steps;
mod stop_rule;
mod store_owner;
mod summary;
mod survey;
mod up;
mod waits;
mod window;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};

use crate::flags::duration;
use crate::model::failure::Failure;
use crate::output::{Format, REPORT};
use crate::session::context::Context;
use deployment::{Deployment, Options, Origin};
use new_file::NewFile;
use survey::Survey;
use up::Restart;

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
        store: StoreFlag,
        #[command(flatten)]
        common: Common,
    },
    /// Show the members, services, backups, disks and certificates of all hosts; exit with 1 on a problem
    Status {
        /// Directory of cluster.yaml and tls
        #[arg(long, default_value = ".", value_name = "directory")]
        dir: PathBuf,
    },
    /// Restart the members one at a time
    Restart(Common),
    /// Replace the cluster's data with the newest backup, an earlier one, a snapshot, or that of etcd on the hosts
    Restore {
        #[command(flatten)]
        new: NewFile,
        #[command(flatten)]
        source: Box<restore::Source>,
        #[command(flatten)]
        store: StoreFlag,
        #[command(flatten)]
        common: Common,
    },
    /// Recover from permanent quorum loss, from the survivor with the newest data
    Recover {
        /// State that the unreachable members do not run, even if their ports accept connections
        #[arg(long)]
        others_are_stopped: bool,
        #[command(flatten)]
        common: Common,
    },
    /// Replace the client CA and the peer CA, without a restart
    RotateCa {
        /// Stop trusting the old CAs, once all applications have their new files
        #[arg(long)]
        finish: bool,
        /// Rebuild a lost directory tls, and cluster.yaml, from the hosts
        #[arg(long, conflicts_with = "finish")]
        lost_keys: bool,
        /// With --lost-keys and without cluster.yaml: a host of the cluster, as [USER@]HOST
        #[arg(value_name = "host", requires = "lost_keys")]
        hosts: Vec<String>,
        #[command(flatten)]
        common: Common,
    },
    /// Save a last backup, then delete the cluster's data and keys on the hosts and in tls
    Destroy {
        /// Do not save a last backup
        #[arg(long)]
        no_backup: bool,
        #[command(flatten)]
        common: Common,
    },
}

/// The flag of the subcommands that may start to write to a backup store.
#[derive(Args, Debug)]
pub struct StoreFlag {
    /// Write to the backup store although it holds the backups of another cluster, which no longer exists
    #[arg(long)]
    take_over_store: bool,
}

/// The flags of all subcommands that change the hosts.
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
        let is_report = matches!(self, Self::Status { .. });
        context.printer.takes(if is_report { REPORT } else { &[Format::Simple] })?;
        match self {
            Self::Up { new, dry_run, store, common } => {
                let options = Options {
                    is_read_only: dry_run,
                    takes_over_store: store.take_over_store,
                    ..common.options()
                };
                let (mut deployment, survey) = common.open_with(&new, options).await?;
                if dry_run {
                    return up::dry_run(&mut deployment, &survey).await;
                }
                let survey = restore::resume(&mut deployment, survey).await?;
                up::run(&mut deployment, survey, Restart::Changed).await
            }
            Self::Status { dir } => {
                let options = Options { is_read_only: true, ..Options::default() };
                status::run(&mut Deployment::open(&dir, None, options)?, &mut context.printer).await
            }
            Self::Restart(common) => {
                let (mut deployment, survey) = common.open().await?;
                let survey = restore::resume(&mut deployment, survey).await?;
                up::run(&mut deployment, survey, Restart::All).await
            }
            Self::Restore { new, source, store, common } => {
                let options =
                    Options { takes_over_store: store.take_over_store, ..common.options() };
                let (mut deployment, survey) = common.open_with(&new, options).await?;
                restore::run(&mut deployment, survey, &source).await
            }
            Self::Recover { others_are_stopped, common } => {
                let (mut deployment, survey) = common.open().await?;
                recover::run(&mut deployment, &survey, others_are_stopped).await
            }
            Self::RotateCa { lost_keys: true, hosts, common, .. } => {
                let given = NewFile::of(hosts).file().await?;
                lost_keys::run(&mut Deployment::open(&common.dir, given, common.options())?).await
            }
            Self::RotateCa { finish, common, .. } => {
                let (mut deployment, survey) = common.open().await?;
                if finish {
                    return rotate_ca::finish(&mut deployment, &survey).await;
                }
                rotate_ca::begin(&mut deployment, &survey).await
            }
            Self::Destroy { no_backup, common } => {
                let (mut deployment, survey) = common.open().await?;
                destroy::run(&mut deployment, &survey, !no_backup).await
            }
        }
    }
}

impl Common {
    fn options(&self) -> Options {
        Options {
            wait: self.wait,
            is_confirmed: self.yes,
            discards_host_edits: self.discard_host_edits,
            ..Options::default()
        }
    }

    async fn open(&self) -> Result<(Deployment, Survey), Failure> {
        self.open_with(&NewFile::default(), self.options()).await
    }

    /// Reads the directory, locks and surveys the hosts, and checks that the directory is current.
    async fn open_with(
        &self,
        new: &NewFile,
        options: Options,
    ) -> Result<(Deployment, Survey), Failure> {
        let given = new.file().await?;
        let mut deployment = Deployment::open(&self.dir, given.clone(), options)?;
        new.check_against(given.as_ref(), &deployment)?;
        console::say("Checking the hosts");
        let survey = generation::catch_up(&mut deployment).await?;
        if deployment.origin == Origin::Hosts {
            new.check_against(given.as_ref(), &deployment)?;
        }
        Ok((deployment, survey))
    }
}
