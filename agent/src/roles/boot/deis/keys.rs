//! The keys that deis/etcd has in its discovery service.

use std::time::Duration;

use raft::Timers;
use tokio::time::sleep;

use super::REGISTRY;
use super::variables::Cluster;
use crate::config::{Config, Scheme};
use crate::member::lifecycle::{Lifecycle, State};
use crate::roles::boot::environment::Variables;
use crate::roles::boot::witness::start_uptime;
use crate::roles::discovery_token::{SIZE, Token};

/// Where members write their liveness keys. Quorate never reads them: an expired key proves nothing.
const STATUS: &str = "/v2/keys/deis/status/";
const STATUS_EVERY: Duration = Duration::from_secs(60);
const STATUS_TTL_S: &str = "7200";

/// The pause while the service in this process starts; it doubles.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// In a deis/etcd discovery pod, starts a thread that writes the cluster size for the secret's token once
/// this process's discovery service responds.
///
/// # Errors
/// When the token cannot be read, or the service has no address for it.
pub fn make_token(config: &Config) -> anyhow::Result<()> {
    let cluster = Cluster::of(&Variables::of_process())?;
    let Some(Cluster { token, size }) = cluster else { return Ok(()) };
    let Some(own) = config.urls.listen_client.iter().find(|url| url.scheme() == Scheme::Http)
    else {
        anyhow::bail!("--listen-client-urls needs an http:// URL for the pods of deis/etcd");
    };
    let token = Token::new(&format!("{own}{REGISTRY}{token}"), None)?;
    let write = move || client::block_on(write_size(&token, size));
    std::thread::Builder::new().name("deis-token".to_owned()).spawn(write)?;
    Ok(())
}

async fn write_size(token: &Token, size: usize) {
    let write = async || {
        start_uptime(token).await?;
        token.create(SIZE, &size.to_string()).await
    };
    let mut pause = PAUSE_MIN;
    while let Err(error) = write().await {
        if pause == PAUSE_MAX {
            tracing::warn!(error = error.to_string(), "cannot create the discovery token yet");
        }
        sleep(pause).await;
        pause = (2 * pause).min(PAUSE_MAX);
    }
    tracing::info!(size, "the discovery token is ready");
}

/// Refreshes this member's status key while it serves. Never returns.
pub async fn write_status(token: &Token, lifecycle: &Lifecycle, timers: Timers) {
    let status = token.at(token.url().replace(REGISTRY, STATUS));
    let key = format!("/{}", lifecycle.name());
    let mut stages = lifecycle.stages();
    while stages.wait_for(|stage| stage.state == State::Member).await.is_ok() {
        if let Err(error) =
            status.put(&key, &[("value", lifecycle.name()), ("ttl", STATUS_TTL_S)]).await
        {
            tracing::debug!(error = error.to_string(), "cannot write the status key");
        }
        sleep(timers.scaled(STATUS_EVERY)).await;
    }
}
