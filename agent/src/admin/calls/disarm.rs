//! `POST /v1/alarms/disarm`: clears all alarms.

use std::sync::Arc;

use http::Request;
use hyper::body::Incoming;
use json_types::operations::DisarmResponse;

use super::{Empty, member};
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::admin::status::of_alarm;
use crate::member::lifecycle::Lifecycle;
use crate::services::maintenance;

/// Clears the alarms one by one, as `etcdctl alarm disarm` does.
///
/// # Errors
/// `no-quorum`, `failed-precondition` on a learner, `no-member`, `bad-request`.
pub async fn disarm(
    lifecycle: &Arc<Lifecycle>,
    request: Request<Incoming>,
) -> Result<DisarmResponse, AdminError> {
    let Empty {} = request::json(request).await?;
    let member = member(lifecycle)?;
    // An alarm that was raised elsewhere a moment ago counts too.
    member.node.read_index().await?;
    let alarms = member.store.read(|store| store.alarms());
    let mut disarmed = Vec::with_capacity(alarms.len());
    for alarm in alarms {
        maintenance::disarm(&member, &alarm).await?;
        disarmed.push(of_alarm(&alarm));
    }
    Ok(DisarmResponse { disarmed })
}
