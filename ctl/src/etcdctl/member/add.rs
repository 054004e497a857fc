//! `member add`

use std::io::{self, Write};

use api::etcdserverpb::{MemberAddRequest, MemberAddResponse};
use clap::Args;

use super::{changed, urls, wrong};
use crate::model::failure::Failure;
use crate::model::quote::quoted;
use crate::output::{BARE, Format};
use crate::session::context::Context;

/// The arguments of `member add`.
#[derive(Args, Debug)]
pub struct Add {
    #[arg(hide = true)]
    words: Vec<String>,
    /// Peer URLs of the new member, separated by commas
    #[arg(long, default_value = "", value_name = "URLS")]
    peer_urls: String,
    /// Add the member as a learner, which does not vote until it is promoted
    #[arg(long)]
    learner: bool,
}

impl Add {
    /// Adds the member and prints the settings to start it with.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let name = match &self.words[..] {
            [] => return Err(wrong("member name not provided")),
            [name] => name,
            words => {
                let url = words.iter().find(|word| word.to_lowercase().starts_with("http"));
                let hint = url.map(|url| format!(", did you mean --peer-urls={url}"));
                return Err(wrong(format!("too many arguments{}", hint.unwrap_or_default())));
            }
        };
        let request =
            MemberAddRequest { peer_ur_ls: urls(&self.peer_urls)?, is_learner: self.learner };
        context.printer.takes(BARE)?;
        let answer = context.session().await?.ask(&request).await?;
        let id = answer.message.member.as_ref().map_or(0, |member| member.id);
        context.printer.done(&answer, &changed(id, "added to", answer.message.header))?;
        if context.printer.format == Format::Simple {
            settings(context.printer.out(), name, &self.peer_urls, &answer.message)?;
        }
        Ok(())
    }
}

/// Prints the new member's environment variables, for a shell or a systemd environment file.
fn settings(
    out: &mut dyn Write,
    name: &str,
    urls: &str,
    added: &MemberAddResponse,
) -> io::Result<()> {
    let new = added.member.as_ref().map(|member| member.id);
    let cluster = added.members.iter().flat_map(|member| {
        let name = if Some(member.id) == new { name } else { &member.name };
        member.peer_ur_ls.iter().map(move |url| format!("{name}={url}"))
    });
    let cluster: Vec<String> = cluster.collect();
    writeln!(out, "\nETCD_NAME={}", quoted(name))?;
    writeln!(out, "ETCD_INITIAL_CLUSTER={}", quoted(cluster.join(",")))?;
    writeln!(out, "ETCD_INITIAL_ADVERTISE_PEER_URLS={}", quoted(urls))?;
    writeln!(out, "ETCD_INITIAL_CLUSTER_STATE=\"existing\"")
}
