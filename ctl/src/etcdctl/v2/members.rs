//! `member`

use clap::Subcommand;
use client::percent::encoded;
use http::Method;
use serde::Deserialize;
use serde_json::json;

use super::cli::Global;
use super::{Error, Words, say};
use crate::model::quote::quoted;
use crate::output::complain;
use crate::process::program::{self, usage};
use crate::session::v2::{Connection, Request, RequestError};

const PATH: &str = "/v2/members";

/// The subcommands of `member`.
#[derive(Subcommand, Debug)]
pub enum Member {
    /// List the members
    List(Words),
    /// Add a member, and print the settings to start it with
    #[command(override_usage = usage("member add <name> <peerURL>"))]
    Add(Words),
    /// Remove a member
    #[command(override_usage = usage("member remove <memberID>"))]
    Remove(Words),
    /// Change the peer URLs of a member
    #[command(override_usage = usage("member update <memberID> <peerURLs>"))]
    Update(Words),
}

/// A member as the v2 API describes it.
#[derive(Debug, Deserialize)]
pub struct MemberInfo {
    /// Hexadecimal.
    pub id: String,
    /// Empty until the member has started.
    #[serde(default)]
    pub(super) name: String,
    #[serde(default, rename = "peerURLs")]
    peer_urls: Vec<String>,
    #[serde(default, rename = "clientURLs")]
    pub client_urls: Vec<String>,
}

impl Member {
    /// Runs the subcommand.
    pub async fn run(self, global: &Global) -> Result<(), Error> {
        match self {
            Self::List(words) => {
                words.none()?;
                print_list(&mut global.connect().await?).await
            }
            Self::Add(words) => {
                let [name, url] = words.exactly("Provide a name and a single member peerURL")?;
                add(&mut global.connect().await?, &name, &url).await
            }
            Self::Remove(words) => {
                let [id] = words.exactly("Provide a single member ID")?;
                remove(&mut global.connect().await?, &id).await
            }
            Self::Update(words) => {
                let [id, urls] = words.exactly(
                    "Provide an ID and a list of comma separated peerURL (0xabcd \
                     http://example.com,http://example1.com)",
                )?;
                let body = json!({ "peerURLs": Vec::from_iter(urls.split(',')) });
                let request = of_member(Method::PUT, &id).json(&body);
                global.connect().await?.send(&request).await.map_err(Error::plain)?;
                say(format!("Updated member with ID {id} in cluster"))
            }
        }
    }
}

/// The members of the cluster.
pub async fn list(connection: &mut Connection) -> Result<Vec<MemberInfo>, RequestError> {
    #[derive(Deserialize)]
    struct List {
        members: Vec<MemberInfo>,
    }
    let reply = connection.send(&Request::new(Method::GET, PATH.to_owned())).await?;
    Ok(reply.json::<List>()?.members)
}

async fn print_list(connection: &mut Connection) -> Result<(), Error> {
    let members = list(connection).await.map_err(Error::plain)?;
    let leader = connection.send(&of_member(Method::GET, "leader")).await;
    let leader = leader.and_then(|reply| reply.json::<MemberInfo>());
    let leader = leader.map_err(|error| Error::plain(format!("Failed to get leader:  {error}")))?;
    for MemberInfo { id, name, peer_urls, client_urls } in members {
        let (peers, clients, is_leader) =
            (peer_urls.join(","), client_urls.join(","), id == leader.id);
        say(if name.is_empty() {
            format!("{id}[unstarted]: peerURLs={peers}")
        } else {
            format!("{id}: name={name} peerURLs={peers} clientURLs={clients} isLeader={is_leader}")
        })?;
    }
    Ok(())
}

async fn add(connection: &mut Connection, name: &str, url: &str) -> Result<(), Error> {
    let request = Request::new(Method::POST, PATH.to_owned()).json(&json!({ "peerURLs": [url] }));
    let added = connection.send(&request).await.and_then(|reply| reply.json::<MemberInfo>());
    let added = added.map_err(Error::plain)?;
    say(format!("Added member named {name} with ID {} to cluster", added.id))?;
    let mut cluster = Vec::new();
    for member in list(connection).await.map_err(Error::plain)? {
        let name = if member.id == added.id { name } else { &member.name };
        cluster.extend(member.peer_urls.iter().map(|url| format!("{name}={url}")));
    }
    say(format!("\nETCD_NAME={}", quoted(name)))?;
    say(format!("ETCD_INITIAL_CLUSTER={}", quoted(cluster.join(","))))?;
    say("ETCD_INITIAL_CLUSTER_STATE=\"existing\"")
}

async fn remove(connection: &mut Connection, id: &str) -> Result<(), Error> {
    let members = list(connection).await.map_err(|error| {
        Error::plain(format!("Error while verifying ID against known members: {error}"))
    })?;
    if !members.iter().any(|member| member.id == id) {
        for named in members.iter().filter(|member| member.name == id) {
            complain(&format!(
                "Found a member named {id}; if this is correct, please use its ID, eg:\n\t{} member remove {}",
                program::name(),
                named.id
            ))?;
        }
        return Err(Error::plain(format!(
            "Couldn't find a member in the cluster with an ID of {id}."
        )));
    }
    connection.send(&of_member(Method::DELETE, id)).await.map_err(|error| {
        Error::plain(format!("Received an error trying to remove member {id}: {error}"))
    })?;
    say(format!("Removed member {id} from cluster"))
}

fn of_member(method: Method, id: &str) -> Request {
    Request::new(method, format!("{PATH}/{}", encoded(id.as_bytes())))
}
