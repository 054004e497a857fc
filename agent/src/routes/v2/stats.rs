//! `/v2/stats`: what this member has done, under etcd's names.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use http::{Method, Response, StatusCode};
use raft::PeerStats;
use serde::Serialize;
use store::MemberId;
use store::v2::json;

use super::answer;
use crate::member::Member;
use crate::member::execute::v2::moment;
use transport::rpc::response_body::Answer;

const ALLOWED: &str = "GET";

/// The pages there are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    /// This member's own statistics.
    SelfStats,
    /// Requests for keys.
    Store,
    /// The followers of the leader.
    Leader,
}

impl Page {
    /// Returns the page for `place`, the part of the path after `/v2/stats`.
    pub fn of(place: &str) -> Option<Self> {
        match place {
            "/self" => Some(Self::SelfStats),
            "/store" => Some(Self::Store),
            "/leader" => Some(Self::Leader),
            _ => None,
        }
    }
}

/// Answers a request for a page.
pub fn serve(member: &Member, page: Page, method: &Method) -> Response<Answer> {
    if method != Method::GET {
        return answer::method_not_allowed(ALLOWED);
    }
    match page {
        Page::SelfStats => answer::of_json(StatusCode::OK, json_of(&itself(member))),
        Page::Store => {
            let counts = member.metrics.v2.counts(member.v2.waiters.waiting());
            answer::of_json(StatusCode::OK, json_of(&counts))
        }
        Page::Leader if member.node.status().is_leader => {
            answer::of_json(StatusCode::OK, json_of(&leader(member)))
        }
        Page::Leader => {
            answer::of_json(StatusCode::FORBIDDEN, answer::message("not current leader"))
        }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct SelfStats {
    name: String,
    id: String,
    state: &'static str,
    start_time: String,
    leader_info: LeaderInfo,
    recv_append_request_cnt: u64,
    send_append_request_cnt: u64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LeaderInfo {
    leader: String,
    uptime: String,
    start_time: String,
}

fn itself(member: &Member) -> SelfStats {
    let own = member.node.member_id();
    let known = member.node.members().into_iter().find(|info| info.id == own);
    let (status, since) = (member.node.status(), member.metrics.leader_since());
    SelfStats {
        name: known.map(|info| info.name).unwrap_or_default(),
        id: hexadecimal(own),
        state: if status.is_leader { "StateLeader" } else { "StateFollower" },
        start_time: json::rfc3339(moment(member.metrics.began())),
        leader_info: LeaderInfo {
            leader: hexadecimal(status.leader.unwrap_or(MemberId(0))),
            uptime: go_duration(SystemTime::now().duration_since(since).unwrap_or_default()),
            start_time: json::rfc3339(moment(since)),
        },
        recv_append_request_cnt: 0,
        send_append_request_cnt: member.node.peer_stats().iter().map(answered).sum(),
    }
}

#[derive(Serialize)]
struct Leader {
    leader: String,
    followers: BTreeMap<String, Follower>,
}

#[derive(Serialize)]
struct Follower {
    latency: Latency,
    counts: Counts,
}

/// Milliseconds.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Latency {
    current: f64,
    average: f64,
    standard_deviation: f64,
    minimum: f64,
    maximum: f64,
}

#[derive(Serialize)]
struct Counts {
    fail: u64,
    success: u64,
}

fn leader(member: &Member) -> Leader {
    let followers = member.node.peer_stats().into_iter().map(|stats| {
        let counts = Counts { fail: stats.send_failures, success: answered(&stats) };
        (hexadecimal(stats.peer), Follower { latency: latency(&stats), counts })
    });
    Leader { leader: hexadecimal(member.node.member_id()), followers: followers.collect() }
}

/// Heartbeats that were answered.
fn answered(stats: &PeerStats) -> u64 {
    stats.round_trips.buckets.iter().map(|(_, count)| count).sum()
}

/// Only a sum and histogram buckets are kept, so all values but the average have bucket precision.
fn latency(stats: &PeerStats) -> Latency {
    let count = answered(stats).max(1) as f64;
    let average_s = stats.round_trips.sum_s / count;
    let met =
        stats.round_trips.buckets.iter().filter(|(bound, count)| *count > 0 && bound.is_finite());
    let met: Vec<(f64, u64)> = met.copied().collect();
    let squares = met.iter().map(|(bound, count)| (bound - average_s).powi(2) * *count as f64);
    let ms = |seconds: f64| seconds * 1000.0;
    Latency {
        current: ms(average_s),
        average: ms(average_s),
        standard_deviation: ms((squares.sum::<f64>() / count).sqrt()),
        minimum: ms(met.first().map_or(0.0, |(bound, _)| *bound)),
        maximum: ms(met.last().map_or(0.0, |(bound, _)| *bound)),
    }
}

fn hexadecimal(id: MemberId) -> String {
    format!("{:x}", id.0)
}

fn json_of(page: &impl Serialize) -> Answer {
    Answer::Full(serde_json::to_string(page).expect("numbers and text are JSON").into())
}

/// `1h2m3.5s`.
fn go_duration(duration: Duration) -> String {
    let whole_s = duration.as_secs();
    let seconds = format!("{}.{:09}", whole_s % 60, duration.subsec_nanos());
    let seconds = seconds.trim_end_matches('0').trim_end_matches('.');
    match (whole_s / 3600, whole_s / 60 % 60) {
        (0, 0) => format!("{seconds}s"),
        (0, minutes) => format!("{minutes}m{seconds}s"),
        (hours, minutes) => format!("{hours}h{minutes}m{seconds}s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_is_formatted_as_in_go() {
        for (ms, expected) in [
            (0, "0s"),
            (39_961, "39.961s"),
            (60_000, "1m0s"),
            (3_723_500, "1h2m3.5s"),
            (90_000_000, "25h0m0s"),
        ] {
            assert_eq!(go_duration(Duration::from_millis(ms)), expected);
        }
    }
}
