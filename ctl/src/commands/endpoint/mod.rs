//! `endpoint`

mod hashkv;
mod health;
mod status;

use api::etcdserverpb::MemberListRequest;
use clap::{Args, Subcommand};

use super::Nothing;
use crate::context::Context;
use crate::failure::{Failure, explained};
use crate::target::Target;

/// Each endpoint by itself.
#[derive(Args, Debug)]
pub struct Endpoint {
    /// All members, not only the endpoints
    #[arg(long, global = true)]
    cluster: bool,
    #[command(subcommand)]
    question: Question,
}

#[derive(Subcommand, Debug)]
enum Question {
    /// Whether it answers and can write
    Health(Nothing),
    /// Version, size, leader, place in the log, errors
    Status(Nothing),
    /// A hash of its keys and their history, to compare
    Hashkv(hashkv::HashKv),
}

impl Endpoint {
    /// Runs the selected `endpoint` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self.question {
            Question::Health(_) => health::run(context, self.cluster).await,
            Question::Status(_) => status::run(context, self.cluster).await,
            Question::Hashkv(command) => command.run(context, self.cluster).await,
        }
    }
}

/// The endpoints that were named, or those of all members.
pub async fn endpoints(target: &Target, cluster: bool) -> Result<Vec<String>, Failure> {
    if !cluster {
        return Ok(target.endpoints.clone());
    }
    let session = target.open().await?;
    let found = session.ask(&MemberListRequest { linearizable: true }).await.map_err(|error| {
        let text = "failed to fetch endpoints from etcd cluster member list";
        Failure::Other(format!("{text}: {}", explained(&error)))
    })?;
    Ok(found.message.members.into_iter().flat_map(|member| member.client_ur_ls).collect())
}
