//! `member list`

use std::io::{self, Write};

use api::etcdserverpb::{Member, MemberListRequest, MemberListResponse};
use clap::Args;

use crate::model::failure::Failure;
use crate::model::quote::quoted;
use crate::output::{EVERY, Format, field, table};
use crate::session::context::Context;

/// The flags of `member list`.
#[derive(Args, Debug)]
pub struct List {
    #[arg(hide = true)]
    words: Vec<String>,
    /// l (linearizable) sees every committed change; s (serializable) reads from one member and may be stale
    #[arg(long, default_value = "l", value_name = "l|s")]
    consistency: String,
}

impl List {
    /// Prints the cluster's members.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let linearizable = match self.consistency.as_str() {
            "l" => true,
            "s" => false,
            other => {
                let text = format!("unknown consistency flag {other:?} (l or s)");
                return Err(Failure::Feature(text));
            }
        };
        context.printer.takes(EVERY)?;
        let answer = context.session().await?.ask(&MemberListRequest { linearizable }).await?;
        if context.printer.format == Format::Table {
            let titles = ["ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"];
            let rows: Vec<_> = answer.message.members.iter().map(row).collect();
            return Ok(table(context.printer.out(), &titles, &rows)?);
        }
        let simple = |out: &mut dyn Write, found: &MemberListResponse| {
            found.members.iter().try_for_each(|member| writeln!(out, "{}", row(member).join(", ")))
        };
        Ok(context.printer.answer(&answer, simple, |out, found| {
            found.members.iter().try_for_each(|member| fields(out, member))
        })?)
    }
}

fn row(member: &Member) -> Vec<String> {
    let status = if member.name.is_empty() { "unstarted" } else { "started" };
    vec![
        format!("{:x}", member.id),
        status.to_owned(),
        member.name.clone(),
        member.peer_ur_ls.join(","),
        member.client_ur_ls.join(","),
        member.is_learner.to_string(),
    ]
}

fn fields(out: &mut dyn Write, member: &Member) -> io::Result<()> {
    field(out, "ID", member.id)?;
    field(out, "Name", quoted(&member.name))?;
    member.peer_ur_ls.iter().try_for_each(|url| field(out, "PeerURL", quoted(url)))?;
    member.client_ur_ls.iter().try_for_each(|url| field(out, "ClientURL", quoted(url)))?;
    field(out, "IsLearner", member.is_learner)?;
    writeln!(out)
}
