//! `defrag`

use std::path::PathBuf;

use api::etcdserverpb::DefragmentRequest;
use backup::command::given;
use clap::Args;

use super::endpoint::endpoints;
use super::offline;
use crate::flags::{NoArgs, path, wrong};
use crate::model::failure::{Failure, plain};
use crate::output::{complain, warn};
use crate::process::program::{self, ETCDUTL};
use crate::session::context::Context;

/// Defragments the members at the endpoints, one at a time.
#[derive(Args, Debug)]
pub struct Defrag {
    #[command(flatten)]
    nothing: NoArgs,
    /// Use all members of the cluster instead of only the endpoints
    #[arg(long)]
    cluster: bool,
    /// Defragment the data directory of a stopped etcd or Quorate member instead of the endpoints
    #[arg(long, value_name = "DIR", required = program::name() == ETCDUTL)]
    #[arg(value_parser = path())]
    data_dir: Option<PathBuf>,
}

impl Defrag {
    /// Defragments each endpoint in turn, continuing after a failure.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        if let Some(data_dir) = given(&self.data_dir) {
            return offline::defragment(&data_dir);
        }
        if program::name() == ETCDUTL {
            return Err(wrong("--data-dir is empty (pass the data directory of a stopped member)"));
        }
        self.nothing.check_detached("--data-dir", self.data_dir.is_some())?;
        if self.data_dir.is_some() {
            warn("--data-dir is empty; defragmenting the endpoints");
        }
        let target = context.target().await?;
        let mut failed = false;
        for endpoint in endpoints(&target, self.cluster).await? {
            let session = target.at(&endpoint).open().await?;
            match session.ask(&DefragmentRequest {}).await {
                Ok(_) => {
                    let text = format!("Finished defragmenting etcd member[{endpoint}]");
                    context.printer.line(&text)?;
                    context.printer.flush()?;
                }
                Err(error) => {
                    let why = plain(&error);
                    complain(&format!("Failed to defragment etcd member[{endpoint}] ({why})"))?;
                    failed = true;
                }
            }
        }
        if failed { Err(Failure::AlreadyReported) } else { Ok(()) }
    }
}
