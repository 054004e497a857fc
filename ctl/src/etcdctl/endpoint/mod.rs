//! `endpoint`

mod hashkv;
mod health;
mod status;

use api::etcdserverpb::MemberListRequest;
use clap::{Args, Subcommand};
use client::CallError;

use crate::flags::NoArgs;
use crate::model::failure::{Failure, explained, plain};
use crate::session::context::Context;
use crate::session::target::Target;

/// Commands that query each endpoint separately.
#[derive(Args, Debug)]
pub struct Endpoint {
    /// Use all members of the cluster instead of only the endpoints
    #[arg(long, global = true)]
    cluster: bool,
    #[command(subcommand)]
    question: EndpointCommand,
}

#[derive(Subcommand, Debug)]
enum EndpointCommand {
    /// Check the health of each endpoint
    Health(NoArgs),
    /// Print each endpoint's version, database size, leadership, raft index and errors
    Status(NoArgs),
    /// Print a hash of each endpoint's key history, for comparing members
    Hashkv(hashkv::HashKv),
}

/// Why the query of one endpoint failed.
#[derive(Debug, thiserror::Error)]
enum QueryError {
    #[error(transparent)]
    Open(Failure),
    #[error("{}", plain(.0))]
    Call(CallError),
}

impl Endpoint {
    /// Runs the selected `endpoint` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self.question {
            EndpointCommand::Health(_) => health::run(context, self.cluster).await,
            EndpointCommand::Status(_) => status::run(context, self.cluster).await,
            EndpointCommand::Hashkv(command) => command.run(context, self.cluster).await,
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
