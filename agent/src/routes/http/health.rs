//! `/health`: etcd's original health check, used by load balancers.

use std::time::Duration;

use api::etcdserverpb::{AlarmMember, AlarmType};
use http::{Response, StatusCode};
use raft::VotingStatus;
use serde::Serialize;

use super::query::Query;
use super::{probes, reply};
use crate::member::Member;
use transport::rpc::response_body::Answer;

/// How long a response is delayed for a joining member's promotion, and how often that is checked.
const PROMOTION_WAIT_MAX: Duration = Duration::from_secs(2);
const PROMOTION_CHECK_EVERY: Duration = Duration::from_millis(10);

#[derive(Serialize)]
struct Health<'a> {
    health: &'a str,
    reason: &'a str,
}

/// `exclude=NOSPACE` overlooks an alarm, `serializable=true` asks only this member.
pub async fn answer(member: &Member, query: &Query<'_>) -> Response<Answer> {
    let serializable = query.is("serializable", "true");
    let reason = match reason_without_read(member, query, serializable) {
        Some(reason) => Some(reason),
        None => probes::read(member, serializable).await.err().map(|e| format!("RANGE ERROR:{e}")),
    };
    if reason.is_none() && !serializable {
        await_promotion(member).await;
    }
    member.metrics.health_checked(reason.is_none());
    respond(reason)
}

/// A member that was added as a voter rejects requests like a learner until the leader promotes it, which follows
/// shortly after it has caught up. etcd has no such interval, so clients start as soon as `/health` says true.
async fn await_promotion(member: &Member) {
    let promoted = async {
        while member.voting_status() == VotingStatus::Joining {
            tokio::time::sleep(PROMOTION_CHECK_EVERY).await;
        }
    };
    // After the timeout, report the member as healthy, like any learner.
    let _ = tokio::time::timeout(PROMOTION_WAIT_MAX, promoted).await;
}

fn respond(reason: Option<String>) -> Response<Answer> {
    let healthy = reason.is_none();
    let health = if healthy { "true" } else { "false" };
    let health = Health { health, reason: reason.as_deref().unwrap_or_default() };
    let body = serde_json::to_string(&health).expect("two strings are JSON");
    if healthy {
        reply::text(StatusCode::OK, body)
    } else {
        reply::error(StatusCode::SERVICE_UNAVAILABLE, &body)
    }
}

fn reason_without_read(member: &Member, query: &Query<'_>, serializable: bool) -> Option<String> {
    let mut alarms = member.store.read(|store| store.alarms());
    // A corrupt member is fenced alone: the others serve (decision 0010).
    let is_corruption = |alarm: &AlarmMember| alarm.alarm == AlarmType::Corrupt as i32;
    alarms.retain(|alarm| !is_corruption(alarm) || member.applied.is_corrupt());
    if let Some(alarm) = first_alarm(&alarms, query) {
        return Some(format!("ALARM {alarm}"));
    }
    if serializable {
        return None;
    }
    if !member.has_leader() {
        return Some("RAFT NO LEADER".to_owned());
    }
    member.is_awaiting_authentication().then(|| "AUTHENTICATION NOT ENABLED YET".to_owned())
}

fn first_alarm(alarms: &[AlarmMember], query: &Query<'_>) -> Option<&'static str> {
    alarms
        .iter()
        .map(|alarm| AlarmType::try_from(alarm.alarm).map_or("UNKNOWN", |kind| kind.as_str_name()))
        .find(|name| !query.is("exclude", name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excluded_alarm_is_ignored() {
        let alarms = [AlarmMember { member_id: 1, alarm: AlarmType::Nospace.into() }];
        assert_eq!(first_alarm(&alarms, &Query::new(None)), Some("NOSPACE"));
        assert_eq!(first_alarm(&alarms, &Query::new(Some("exclude=NOSPACE"))), None);
    }

    #[test]
    fn response_format_matches_etcd() {
        let Answer::Full(body) = respond(None).into_body() else { panic!("a full body") };
        assert_eq!(body, r#"{"health":"true","reason":""}"#);
        let response = respond(Some("ALARM NOSPACE".to_owned()));
        assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
        let Answer::Full(body) = response.into_body() else { panic!("a full body") };
        assert_eq!(body, "{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\"}\n");
    }
}
