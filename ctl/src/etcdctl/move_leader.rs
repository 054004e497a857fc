//! `move-leader`

use std::collections::HashSet;

use api::etcdserverpb::{MoveLeaderRequest, StatusRequest};
use clap::Args;
use client::CallError;

use crate::flags::{unsigned_hex, wrong};
use crate::model::failure::Failure;
use crate::output::BARE;
use crate::process::program::usage;
use crate::session::context::Context;

/// The maximum connections to try per endpoint. Behind a gateway, each may reach a different member.
const CONNECTIONS_MAX: usize = 16;

/// Transfers leadership to the member with this ID. The endpoints must include the leader.
#[derive(Args, Debug)]
#[command(override_usage = usage("move-leader <member id>"))]
pub struct MoveLeader {
    #[arg(hide = true)]
    words: Vec<String>,
}

impl MoveLeader {
    /// Finds the leader and requests a leadership transfer.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let [target_id] = &self.words[..] else {
            return Err(wrong("move-leader command needs 1 argument"));
        };
        let target_id = unsigned_hex(target_id).map_err(|error| wrong(error.to_string()))?;
        context.printer.takes(BARE)?;
        let target = context.target().await?;
        for endpoint in &target.endpoints {
            let mut reached = HashSet::new();
            for _ in 0..CONNECTIONS_MAX {
                let session = target.at(endpoint).open().await?;
                let status = session.ask(&StatusRequest {}).await?.message;
                let member = status.header.map(|header| header.member_id);
                if !reached.insert(member) {
                    break;
                }
                // Sent even if a follower gave the status: a gRPC proxy routes this call to the leader.
                match session.ask(&MoveLeaderRequest { target_id }).await {
                    Ok(answer) => {
                        let leader = status.leader;
                        let text =
                            format!("Leadership transferred from {leader:x} to {target_id:x}");
                        return Ok(context.printer.done(&answer, &text)?);
                    }
                    Err(error) if is_wrong_member(&error) => {}
                    Err(error) => return Err(error.into()),
                }
            }
        }
        let endpoints = target.endpoints.join(" ");
        let remedy = "list all members in --endpoints";
        Err(wrong(format!("no leader endpoint given at [{endpoints}] ({remedy})")))
    }
}

/// Whether a follower or a learner refused the call.
fn is_wrong_member(error: &CallError) -> bool {
    matches!(error, CallError::Status { message, .. }
        if message == api::Error::NotLeader.text() || message.ends_with("for learner"))
}
