//! `backup choose` and `backup reserve`: the steps of a restore that `quorate boot` and the charm run. Both print JSON.

use std::path::PathBuf;

use backup::stores::ownership::{Choice, choose};
use backup::stores::reserve;
use clap::Args;
use json_types::quoratectl::{OWNER_VARIABLE, TimelineChoice};

use super::flags::Origin;
use crate::model::failure::Failure;
use crate::session::context::Context;

/// The flags of `backup choose`.
#[derive(Args, Debug)]
pub struct Choose {
    #[command(flatten)]
    store: Origin,
    /// Directory for downloaded backups
    #[arg(long, value_name = "path")]
    spool_dir: PathBuf,
}

/// The flags of `backup reserve`.
#[derive(Args, Debug)]
pub struct Reserve {
    #[command(flatten)]
    store: Origin,
    /// A revision that the cluster has reached
    #[arg(long, value_name = "number")]
    revision: i64,
    /// How far to go beyond the highest known revision
    #[arg(long, value_name = "number", default_value_t = 0)]
    skip: u32,
}

impl Choose {
    /// Prints `line` and `cluster_id`, or `doubt`, or neither for an empty store.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let owner = serde_json::from_str(&std::env::var(OWNER_VARIABLE).unwrap_or_default())
            .map_err(|error| Failure::Arguments(format!("{OWNER_VARIABLE}: {error}")))?;
        let choice = match choose(self.store.open()?, &owner, &self.spool_dir).await? {
            Choice::Empty => TimelineChoice::default(),
            Choice::Own(line) => TimelineChoice {
                cluster_id: Some(format!("{:x}", line.cluster)),
                line: Some(line.number),
                doubt: None,
            },
            Choice::Doubtful(doubt) => {
                TimelineChoice { doubt: Some(doubt), ..TimelineChoice::default() }
            }
        };
        let json = serde_json::to_string(&choice).expect("numbers and text are JSON");
        Ok(context.printer.line(&json)?)
    }
}

impl Reserve {
    /// Prints the reserved revision.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let revision = reserve(&self.store.open()?, self.revision, self.skip.into()).await?;
        Ok(context.printer.line(&revision.to_string())?)
    }
}
