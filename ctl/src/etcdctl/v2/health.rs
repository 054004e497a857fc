//! `cluster-health`

use std::time::Duration;

use clap::Args;
use serde_json::Value;

use super::cli::Global;
use super::members::{self, MemberInfo};
use super::{Error, Words, say, until_interrupted};
use crate::session::v2::{Connection, EndpointError};

/// Pause between two checks of `--forever`.
const INTERVAL: Duration = Duration::from_secs(10);

/// The flags of `cluster-health`.
#[derive(Args, Debug)]
pub struct ClusterHealth {
    #[command(flatten)]
    ignored: Words,
    /// Check every 10 seconds until interrupted
    #[arg(short, long)]
    forever: bool,
}

/// Why a member's health is unknown.
#[derive(Debug, thiserror::Error)]
enum HealthError {
    #[error(transparent)]
    Endpoint(EndpointError),
    #[error("invalid JSON: {0}")]
    InvalidJson(serde_json::Error),
}

impl ClusterHealth {
    /// Checks each member at its own client URLs. A single check fails unless all members are healthy.
    pub async fn run(self, global: &Global) -> Result<(), Error> {
        let mut connection = global.connect_unsynced().await?;
        let members = match members::list(&mut connection).await {
            Ok(members) => members,
            Err(error) => {
                say("cluster may be unhealthy: failed to list members")?;
                return Err(Error::server(error));
            }
        };
        if !self.forever {
            return check_all(&connection, &members)
                .await?
                .then_some(())
                .ok_or_else(Error::unhealthy);
        }
        until_interrupted(async {
            loop {
                check_all(&connection, &members).await?;
                say(format!("\nnext check after {} second...\n", INTERVAL.as_secs()))?;
                tokio::time::sleep(INTERVAL).await;
            }
        })
        .await
    }
}

/// Prints the state of each member and of the cluster, and returns whether all are healthy.
async fn check_all(connection: &Connection, members: &[MemberInfo]) -> Result<bool, Error> {
    // A tiebreaker has started, and publishes no client URLs.
    let members = members.iter().filter(|it| it.name.is_empty() || !it.client_urls.is_empty());
    let (members, mut healthy) = (Vec::from_iter(members), 0);
    for member in &members {
        if check(connection, member).await? {
            healthy += 1;
        }
    }
    say(match healthy {
        _ if healthy == members.len() => "cluster is healthy",
        0 => "cluster is unavailable",
        _ => "cluster is degraded",
    })?;
    Ok(healthy == members.len())
}

async fn check(connection: &Connection, member: &MemberInfo) -> Result<bool, Error> {
    let MemberInfo { id, client_urls, .. } = member;
    for url in client_urls {
        match is_healthy(connection, url).await {
            Ok(is_healthy) => {
                let state = if is_healthy { "healthy" } else { "unhealthy" };
                say(format!("member {id} is {state}: got {state} result from {url}"))?;
                return Ok(is_healthy);
            }
            Err(why) => say(format!("failed to check the health of member {id} on {url}: {why}"))?,
        }
    }
    let why = if client_urls.is_empty() {
        "no available published client urls".to_owned()
    } else {
        format!("[{}] are all unreachable", client_urls.join(" "))
    };
    say(format!("member {id} is unreachable: {why}"))?;
    Ok(false)
}

/// Releases of etcd differ in whether `health` is a string or a boolean.
async fn is_healthy(connection: &Connection, url: &str) -> Result<bool, HealthError> {
    let body = connection.get_at(url, "/health").await.map_err(HealthError::Endpoint)?;
    let body: Value = serde_json::from_slice(&body).map_err(HealthError::InvalidJson)?;
    Ok(body["health"] == "true" || body["health"] == true)
}
