//! `member`

mod add;
mod list;

use api::etcdserverpb::{
    MemberPromoteRequest, MemberRemoveRequest, MemberUpdateRequest, ResponseHeader,
};
use clap::{Args, Subcommand};

use crate::flags::{unsigned_hex, wrong};
use crate::model::failure::Failure;
use crate::output::BARE;
use crate::process::program::usage;
use crate::session::context::Context;

const NO_URLS: &str = "member peer urls not provided";

/// The subcommands of `member`.
#[derive(Subcommand, Debug)]
pub enum Member {
    /// Add a member and print the settings to start it with
    #[command(override_usage = usage("member add [flags] <name>"))]
    Add(add::Add),
    /// Remove a member
    #[command(override_usage = usage("member remove <id>"))]
    Remove(Id),
    /// Update the peer URLs of a member
    #[command(override_usage = usage("member update [flags] <id>"))]
    Update(Update),
    /// Promote a learner to a voting member
    #[command(override_usage = usage("member promote <id>"))]
    Promote(Id),
    /// List all members
    List(list::List),
}

/// A member ID argument.
#[derive(Args, Debug)]
pub struct Id {
    #[arg(hide = true)]
    words: Vec<String>,
}

/// The arguments of `member update`.
#[derive(Args, Debug)]
pub struct Update {
    #[command(flatten)]
    id: Id,
    /// New peer URLs of the member, separated by commas
    #[arg(long, default_value = "", value_name = "URLS")]
    peer_urls: String,
}

impl Id {
    fn read(&self) -> Result<u64, Failure> {
        let [id] = &self.words[..] else { return Err(wrong("member ID is not provided")) };
        let id = unsigned_hex(id);
        id.map_err(|why| wrong(format!("bad member ID arg ({why}), expecting ID in Hex")))
    }
}

impl Member {
    /// Runs the selected `member` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Add(command) => command.run(context).await,
            Self::List(command) => command.run(context).await,
            Self::Remove(id) => {
                let id = id.read()?;
                context.printer.takes(BARE)?;
                let answer = context.session().await?.ask(&MemberRemoveRequest { id }).await?;
                let text = changed(id, "removed from", answer.message.header);
                Ok(context.printer.done(&answer, &text)?)
            }
            Self::Promote(id) => {
                let id = id.read()?;
                context.printer.takes(BARE)?;
                let answer = context.session().await?.ask(&MemberPromoteRequest { id }).await?;
                let text = changed(id, "promoted in", answer.message.header);
                Ok(context.printer.done(&answer, &text)?)
            }
            Self::Update(command) => {
                let id = command.id.read()?;
                let peer_ur_ls = urls(&command.peer_urls)?;
                context.printer.takes(BARE)?;
                let request = MemberUpdateRequest { id, peer_ur_ls };
                let answer = context.session().await?.ask(&request).await?;
                let text = changed(id, "updated in", answer.message.header);
                Ok(context.printer.done(&answer, &text)?)
            }
        }
    }
}

fn changed(id: u64, what: &str, header: Option<ResponseHeader>) -> String {
    let cluster = header.unwrap_or_default().cluster_id;
    format!("Member {id:16x} {what} cluster {cluster:16x}")
}

/// Parses comma-separated peer URLs, validating them as etcd does.
fn urls(text: &str) -> Result<Vec<String>, Failure> {
    if text.is_empty() {
        return Err(wrong(NO_URLS));
    }
    let urls = text.split(',').map(str::trim).map(|url| {
        let why = match url.split_once("://") {
            Some(("unix" | "unixs", _)) => None,
            Some(("http" | "https", address)) => match address.split_once('/') {
                _ if !address.contains(':') => {
                    Some("URL address does not have the form \"host:port\"")
                }
                Some(_) => Some("URL must not contain a path"),
                None => None,
            },
            _ => Some("URL scheme must be http, https, unix, or unixs"),
        };
        why.map_or(Ok(url.to_owned()), |why| Err(Failure::Other(format!("{why}: {url}"))))
    });
    urls.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_urls_give_etcd_error_messages() {
        let cases = [
            ("x", "URL scheme must be http, https, unix, or unixs: x"),
            ("http://a:1,http://b", "URL address does not have the form \"host:port\": http://b"),
            ("https://a:1/x", "URL must not contain a path: https://a:1/x"),
            ("", NO_URLS),
        ];
        for (text, expected) in cases {
            assert_eq!(urls(text).unwrap_err().to_string(), expected);
        }
        assert_eq!(urls("http://a:1,unix://b").unwrap().len(), 2);
    }
}
