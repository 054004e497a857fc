//! Replaces pod 0, the only member, with a pod that converts its data.

use super::record::{Record, Server};
use super::template::{self, Image};
use super::workload::Workload;
use super::{Takeover, routing};
use crate::model::failure::Failure;
use crate::output::{complain, warn};

pub async fn switch(flags: &Takeover, workload: &Workload, record: &Record) -> Result<(), Failure> {
    protect_clients(flags, workload, record).await?;
    workload.change(|set| template::convert(set, &record.image)).await?;
    complain(&format!("      replacing {}; clients pause now", workload.pod_name(0)))?;
    match replace_pod(workload, record.target).await {
        Ok(()) => workload.in_pod(0, &["unmark_survivor"]).await.map(drop),
        Err(error) if record.target == Server::Etcd => {
            workload.is_own()?;
            warn(&format!("etcd did not start: {error}; starting Quorate again"));
            workload.change(|set| template::fall_back(set, &record.image)).await?;
            replace_pod(workload, Server::Quorate).await?;
            routing::remove_bridge(workload).await?;
            Err(Failure::Other(format!(
                "etcd did not start: {error}\nQuorate serves again, as a single member"
            )))
        }
        Err(error) => Err(error),
    }
}

/// Puts the bridge in front of pod 0, unless that pod is already down or converted.
async fn protect_clients(
    flags: &Takeover,
    workload: &Workload,
    record: &Record,
) -> Result<(), Failure> {
    let first = workload.pod(0).await?.unwrap_or_default();
    // A takeover that has turned back replaces pod 0 too, although that pod already runs the wanted server.
    let has_conversion_begun = !template::is_gated(workload.stateful_set().await?.pod_spec());
    let is_converted = has_conversion_begun
        && template::server(&first.spec) == record.target
        && !template::is_fallback(&first.spec);
    let will_pause = !is_converted && workload.may_serve(&first).await;
    if !routing::has_ready_bridge(workload).await? {
        if !will_pause {
            return routing::remove_bridge(workload).await;
        }
        let image = match record.target {
            Server::Quorate => Image::of(workload.stateful_set().await?.pod_spec()),
            Server::Etcd => record.image.clone(),
        };
        if let Err(error) = routing::start_bridge(workload, &image).await {
            workload.is_own()?;
            routing::remove_bridge(workload).await?;
            return flags.confirm(&format!(
                "cannot start the bridge pod: {error}. Without it, clients that use the pods' DNS names wait up \
                 to a minute longer, and may lose their leases"
            ));
        }
    }
    routing::use_bridge(workload).await?;
    if will_pause {
        routing::wait_for_dns(workload).await?;
    }
    Ok(())
}

async fn replace_pod(workload: &Workload, server: Server) -> Result<(), Failure> {
    workload.update_pod(0).await?;
    workload.until_serving(&workload.pod_name(0), server).await
}
