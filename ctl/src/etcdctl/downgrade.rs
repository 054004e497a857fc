//! `downgrade`

use api::etcdserverpb::DowngradeRequest;
use api::etcdserverpb::downgrade_request::DowngradeAction;
use clap::{Args, Subcommand};

use crate::flags::{NoArgs, wrong};
use crate::model::failure::Failure;
use crate::output::BARE;
use crate::process::program::usage;
use crate::session::context::Context;

/// The subcommands of `downgrade`.
#[derive(Subcommand, Debug)]
pub enum Downgrade {
    /// Check whether the cluster can be downgraded to a version, such as 3.6
    #[command(override_usage = usage("downgrade validate <version>"))]
    Validate(Version),
    /// Start a downgrade to a version
    #[command(override_usage = usage("downgrade enable <version>"))]
    Enable(Version),
    /// Cancel the downgrade in progress
    Cancel(NoArgs),
}

/// The target version of a downgrade.
#[derive(Args, Debug)]
pub struct Version {
    #[arg(hide = true)]
    words: Vec<String>,
}

impl Version {
    fn word(self) -> Result<String, Failure> {
        match <[String; 1]>::try_from(self.words) {
            Ok([version]) if version.is_empty() => Err(wrong("target version not provided")),
            Ok([version]) => Ok(version),
            Err(words) if words.is_empty() => {
                Err(wrong("TARGET_VERSION not provided (the previous minor version, such as 3.6)"))
            }
            Err(_) => Err(wrong("too many arguments")),
        }
    }
}

impl Downgrade {
    /// Sends the downgrade request and prints the cluster version.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(BARE)?;
        let (word, action, version) = match self {
            Self::Validate(version) => ("validate", DowngradeAction::Validate, version.word()?),
            Self::Enable(version) => ("enable", DowngradeAction::Enable, version.word()?),
            Self::Cancel(_) => ("cancel", DowngradeAction::Cancel, String::new()),
        };
        let request = DowngradeRequest { action: action.into(), version };
        let answer = context.session().await?.ask(&request).await?;
        let now = &answer.message.version;
        let text = format!("Downgrade {word} success, cluster version {now}");
        Ok(context.printer.done(&answer, &text)?)
    }
}
