//! Checks the limits of a healed cluster. No particular limit is expected, because a disaster may have lost a change.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use api::etcdserverpb::{RangeRequest, RangeResponse};
use api::limits::{Limit, LimitTarget, LimitValues};
use client::limits::{LimitListRequest, LimitListResponse};
use futures::future::try_join_all;
use prost::Message;
use tokio::time::sleep;

use super::{is_refusal, prefix_end, put, remove, set};
use crate::clients::Shared;
use crate::clients::grpc::Connection;
use crate::clients::optional::unique_value;
use crate::clients::optional::v2::users::ROOT as V2_ROOT;
use crate::machine::network::MachineId;
use crate::trace;

/// An attempt fails if a request from the time of the faults is applied during it, or if authentication is enabled
/// meanwhile. A wrong limit or count stays wrong, and fails every attempt.
const ATTEMPTS_MAX: usize = 4;
const ATTEMPT_PAUSE: Duration = Duration::from_secs(3);

/// Checks that all `servers` list the same limits with the true usage, and that all enforce a new limit.
pub(super) async fn check(shared: Rc<Shared>, servers: Vec<MachineId>) -> Result<()> {
    for _ in 1..ATTEMPTS_MAX {
        let Err(error) = attempt(&shared, &servers).await else { return Ok(()) };
        trace::note(format!("the check of the limits is repeated: {error:#}"));
        trace::count("client repeats the check of the limits");
        sleep(ATTEMPT_PAUSE).await;
    }
    attempt(&shared, &servers).await
}

async fn attempt(shared: &Shared, servers: &[MachineId]) -> Result<()> {
    let connections = try_join_all(servers.iter().map(|id| shared.connect_to(*id))).await?;
    let lists = try_join_all(connections.iter().map(list_and_check_usage)).await?;
    ensure!(
        lists.iter().all(|list| *list == lists[0]),
        "the servers {servers:?} list different limits: {lists:?}"
    );
    check_enforcement(shared, &connections).await?;
    trace::count("client final check of the limits");
    Ok(())
}

async fn list_and_check_usage(connection: &Connection) -> Result<Vec<Limit>> {
    // With v2 authentication, only the v2 root user gets the usage.
    let mut request = LimitListRequest::default();
    (request.v2_login.user, request.v2_login.password) =
        (V2_ROOT.name.to_owned(), V2_ROOT.password.to_owned());
    let response: LimitListResponse =
        connection.unary("quoratepb.Limits/LimitList", &request).await?;
    let mut limits = Vec::new();
    for status in response.limits {
        let target = status.target.parse()?;
        if let LimitTarget::Prefix(prefix) = &target {
            let listed = (status.usage.keys, status.usage.bytes);
            let counted = recount(connection, prefix).await?;
            ensure!(
                listed == counted,
                "server {} lists {listed:?} keys and bytes for {target}, and has {counted:?}",
                connection.server
            );
        }
        limits.push(Limit { target, values: status.values });
    }
    Ok(limits)
}

/// The number of keys under `prefix` and their encoded size, from a linearizable read.
async fn recount(connection: &Connection, prefix: &[u8]) -> Result<(u64, u64)> {
    let (key, range_end) = (prefix.to_vec().into(), prefix_end(prefix).into());
    let request = RangeRequest { key, range_end, ..RangeRequest::default() };
    let response: RangeResponse = connection.unary("KV/Range", &request).await?;
    let bytes: usize = response.kvs.iter().map(Message::encoded_len).sum();
    Ok((response.kvs.len() as u64, bytes as u64))
}

/// Uses a new prefix, which no earlier request can affect.
async fn check_enforcement(shared: &Shared, connections: &[Connection]) -> Result<()> {
    let prefix = format!("full/{}/", unique_value());
    let target = LimitTarget::Prefix(prefix.clone().into_bytes());
    let first = connections.first().context("there is no member")?;
    let one_key = LimitValues { keys: Some(1), ..LimitValues::default() };
    set(first, &target, one_key).await.context("cannot set a limit")?;
    put(shared, first, format!("{prefix}a")).await.context("a put within the limit fails")?;
    for connection in connections {
        // After this read, the member has applied the limit and the first key.
        recount(connection, prefix.as_bytes()).await?;
        match put(shared, connection, format!("{prefix}b")).await {
            Ok(()) => bail!("server {} lets the full {target} grow", connection.server),
            Err(error) if is_refusal(&error) => {}
            Err(error) => return Err(error),
        }
    }
    remove(first, &target).await.context("cannot remove a limit")?;
    put(shared, first, format!("{prefix}b")).await.context("a put fails after the limit's removal")
}
