//! `/health`: etcd's original health check, used by load balancers.

use api::etcdserverpb::{AlarmMember, AlarmType};
use http::{Response, StatusCode};
use raft::VotingStatus;
use serde::Serialize;

use super::query::Query;
use super::{probes, reply};
use crate::member::Member;
use crate::member::admit::readiness;
use transport::rpc::response_body::Answer;

#[derive(Serialize)]
struct Health<'a> {
    health: &'a str,
    reason: &'a str,
}

/// `exclude=NOSPACE` overlooks that alarm and a full disk. `serializable=true` checks only that this member can read.
pub async fn answer(member: &Member, query: &Query<'_>) -> Response<Answer> {
    let serializable = query.is("serializable", "true");
    let reason = failure(member, query, serializable).await;
    member.metrics.health_checked(reason.is_none());
    respond(reason)
}

/// Why the member is not healthy. Alarms are judged once it has caught up.
async fn failure(member: &Member, query: &Query<'_>, serializable: bool) -> Option<String> {
    if !serializable && !member.has_leader() {
        return alarm(member, query).or_else(|| Some("RAFT NO LEADER".to_owned()));
    }
    // With a known impairment, the check of writes fails at once.
    let is_local = serializable || readiness::known_impairment(member).is_some();
    let read = probes::read(member, is_local).await;
    if let Some(alarm) = alarm(member, query) {
        return Some(alarm);
    }
    if let Err(error) = read {
        return Some(format!("RANGE ERROR:{error}"));
    }
    if serializable {
        return None;
    }
    if let Some(reason) = not_serving(member) {
        return Some(reason.to_owned());
    }
    let write = if query.is("exclude", "NOSPACE") {
        readiness::check_apart_from_disk_space(member).await
    } else {
        readiness::check(member).await
    };
    write.err().map(|reason| format!("WRITE ERROR:{reason}"))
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

fn alarm(member: &Member, query: &Query<'_>) -> Option<String> {
    let mut alarms = member.store.read(|store| store.alarms());
    // A corrupt member is fenced alone: the others serve (decision 0010).
    let is_corruption = |alarm: &AlarmMember| alarm.alarm == AlarmType::Corrupt as i32;
    alarms.retain(|alarm| !is_corruption(alarm) || member.is_corrupt());
    first_alarm(&alarms, query).map(|alarm| format!("ALARM {alarm}"))
}

/// Why a member that has caught up does not serve yet. One that was added as a learner is healthy, as in etcd.
fn not_serving(member: &Member) -> Option<&'static str> {
    if member.is_awaiting_authentication() {
        Some("AUTHENTICATION NOT ENABLED YET")
    } else if member.voting_status() == VotingStatus::Joining {
        Some("NOT PROMOTED YET")
    } else {
        (!member.is_open()).then_some("CLIENT PORTS NOT OPEN YET")
    }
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
