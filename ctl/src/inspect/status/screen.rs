//! Renders the output of `status`: a summary, one row per member, and the recommended actions.

use client::member_version;
use client::printable::escape;

use super::liveness::Liveness;
use super::poller::{ClusterStatus, MemberStatus};
use crate::etcdctl::alarm;
use crate::output::{Align, columns, size, time_left};

/// New columns go last, because scripts read this table.
const TITLES: [&str; 10] = [
    "MEMBER",
    "ROLE",
    "VERSION",
    "SIZE",
    "IN USE",
    "BEHIND",
    "CERTIFICATE",
    "ENDPOINT",
    "QUORATE",
    "ZONE",
];

const FORWARDED_NOTE: &str =
    "Note: only the --endpoints respond, not the client URLs, as through a tunnel or NAT\n";

const DAY_S: i64 = 24 * 3600;

/// Renders the whole output.
pub fn show(facts: &ClusterStatus, advice: &[String], now_s: i64) -> String {
    let rows: Vec<_> = facts.members.iter().map(|seen| row(seen, facts, now_s).to_vec()).collect();
    let members = columns(&TITLES.map(|title| (title, Align::Left)), &rows);
    let alarms: Vec<&str> = facts.alarms.iter().map(alarm::name).collect();
    let alarms = if alarms.is_empty() { "none".to_owned() } else { alarms.join(", ") };
    let versions = facts.members.iter().filter_map(|seen| seen.quorate_version());
    let note =
        member_version::notice(versions).map(|line| format!("Note: {line}\n")).unwrap_or_default();
    let advice: String = match advice {
        [] => "Nothing to do.\n".to_owned(),
        lines => lines.iter().map(|line| format!("To do: {line}\n")).collect(),
    };
    let backup = last_backup(facts);
    let route = if facts.is_forwarded() { FORWARDED_NOTE } else { "" };
    format!("{}\n\n{members}\nAlarms: {alarms}\n{backup}{route}{note}{advice}", sentence(facts))
}

/// One line; empty if no member records backups, as with etcd.
fn last_backup(facts: &ClusterStatus) -> String {
    let Some(last) = facts.last_backup() else {
        let none = facts.details().next().map(|_| "Last backup: none reported\n");
        return none.unwrap_or_default().to_owned();
    };
    let age = match i64::from(last.age_s) {
        age_s @ ..120 => format!("{age_s} s"),
        age_s @ ..7200 => format!("{} min", age_s / 60),
        age_s if age_s < 2 * DAY_S => format!("{} hours", age_s / 3600),
        age_s => format!("{} days", age_s / DAY_S),
    };
    format!("Last backup: {age} ago, at revision {}\n", last.revision)
}

fn sentence(facts: &ClusterStatus) -> String {
    let (all, cluster) = (facts.members.len(), facts.cluster);
    let answering = facts.members.iter().filter_map(MemberStatus::answer);
    let revisions = answering.clone().filter_map(|status| status.header.as_ref());
    let revision = revisions.map(|header| header.revision).max().unwrap_or_default();
    let leader = facts.leader().map_or("none".to_owned(), MemberStatus::name);
    let tiebreakers = facts.members.iter().filter(|seen| is_running_tiebreaker(seen, facts));
    let count = answering.count() + tiebreakers.count();
    format!(
        "Cluster {cluster:x}: {count} of {all} members reachable, leader: {leader}, revision {revision}"
    )
}

fn row(seen: &MemberStatus, facts: &ClusterStatus, now_s: i64) -> [String; 10] {
    let (name, id) = (seen.name(), seen.member.id);
    let endpoint = seen.member.client_ur_ls.join(",");
    let placement = facts.placement(seen);
    let zone = escape(placement.zone.as_bytes()).into_owned();
    let Some(status) = seen.answer() else {
        let role = match (seen.other_cluster, &seen.status) {
            (Some(_), _) => "other cluster",
            _ if is_running_tiebreaker(seen, facts) => "tiebreaker",
            _ if placement.is_tiebreaker => "unreachable",
            (None, Some(_)) if Liveness::of(seen, facts) == Liveness::SeenByPeer => "running",
            (None, Some(_)) => "unreachable",
            (None, None) => "not started",
        };
        let [version, quorate, size, used, behind, certificate] = [const { String::new() }; 6];
        return [
            name,
            role.to_owned(),
            version,
            size,
            used,
            behind,
            certificate,
            endpoint,
            quorate,
            zone,
        ];
    };
    let role = if status.leader == id {
        "leader"
    } else if placement.is_replica {
        "replica"
    } else if status.is_learner {
        "learner"
    } else if placement.is_tiebreaker {
        "tiebreaker"
    } else {
        "follower"
    };
    let certificate = seen.certificate_end_s.map(|end| time_left(end, now_s));
    [
        name,
        role.to_owned(),
        status.version.clone(),
        size(status.db_size.unsigned_abs()),
        size(status.db_size_in_use.unsigned_abs()),
        facts.applied().saturating_sub(status.raft_applied_index).to_string(),
        certificate.unwrap_or_default(),
        endpoint,
        seen.quorate_version().unwrap_or_default(),
        zone,
    ]
}

/// A tiebreaker publishes no client URL, so only its peers can tell.
fn is_running_tiebreaker(seen: &MemberStatus, facts: &ClusterStatus) -> bool {
    facts.placement(seen).is_tiebreaker && Liveness::of(seen, facts) == Liveness::SeenByPeer
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::{Member, StatusResponse};
    use client::details::{Details, MemberPlacement};

    use super::super::advice::advise;
    use super::*;

    #[test]
    fn half_upgraded_cluster_gets_a_note_and_no_advice() {
        let seen = |(id, version): (u64, &str)| MemberStatus {
            member: Member { id, name: format!("m{id}"), ..Member::default() },
            status: Some(Ok(StatusResponse { leader: 1, ..StatusResponse::default() })),
            details: Some(Details { version: version.to_owned(), ..Details::default() }),
            ..MemberStatus::default()
        };
        let members = [(1, "0.7.0"), (2, "0.6.0"), (3, "0.6.0")].map(seen).into();
        let facts = ClusterStatus { members, ..ClusterStatus::default() };
        assert_eq!(advise(&facts, 0), Vec::<String>::new(), "advice would change the exit code");
        let expected = "\
Cluster 0: 3 of 3 members reachable, leader: m1, revision 0

MEMBER  ROLE      SIZE  IN USE  BEHIND  QUORATE
m1      leader    0 B   0 B     0       0.7.0
m2      follower  0 B   0 B     0       0.6.0
m3      follower  0 B   0 B     0       0.6.0

Alarms: none
Last backup: none reported
Note: members run different Quorate versions (0.6.0, 0.7.0): finish the upgrade
Nothing to do.
";
        assert_eq!(show(&facts, &[], 0), expected);
    }

    #[test]
    fn zones_and_roles_are_shown_and_need_no_action() {
        let placements =
            [(1, "east"), (2, "west"), (3, "office"), (4, "far")].map(|(member, zone)| {
                let (is_tiebreaker, is_replica) = (member == 3, member == 4);
                MemberPlacement { member, zone: zone.to_owned(), is_replica, is_tiebreaker }
            });
        let seen = |id: u64| {
            let is_learner = id == 4;
            let member = Member { id, name: format!("m{id}"), is_learner, ..Member::default() };
            if id == 3 {
                return MemberStatus { member, ..MemberStatus::default() };
            }
            MemberStatus {
                member,
                status: Some(Ok(StatusResponse {
                    leader: 1,
                    is_learner,
                    ..StatusResponse::default()
                })),
                details: Some(Details { placements: placements.to_vec(), ..Details::default() }),
                findings: Some(Ok(Vec::new())),
                ..MemberStatus::default()
            }
        };
        let facts =
            ClusterStatus { members: (1..=4).map(seen).collect(), ..ClusterStatus::default() };
        assert_eq!(advise(&facts, 0), Vec::<String>::new());
        let screen = show(&facts, &[], 0);
        assert!(screen.contains("4 of 4 members reachable"), "{screen}");
        for (role, zone) in [("leader ", "east"), ("tiebreaker", "office"), ("replica", "far")] {
            assert!(
                screen.lines().any(|row| row.contains(role) && row.ends_with(zone)),
                "{screen}"
            );
        }
    }

    #[test]
    fn screen_has_one_row_per_member() {
        let member = |id, name: &str| Member { id, name: name.to_owned(), ..Member::default() };
        let status =
            StatusResponse { leader: 1, version: "3.7.1".to_owned(), ..StatusResponse::default() };
        let first = MemberStatus {
            member: member(1, "m1"),
            status: Some(Ok(status)),
            ..MemberStatus::default()
        };
        let second =
            MemberStatus { member: member(2, "m2"), status: None, ..MemberStatus::default() };
        let facts = ClusterStatus {
            cluster: 0xabc,
            members: vec![first, second],
            ..ClusterStatus::default()
        };
        let expected = "\
Cluster abc: 1 of 2 members reachable, leader: m1, revision 0

MEMBER  ROLE         VERSION  SIZE  IN USE  BEHIND
m1      leader       3.7.1    0 B   0 B     0
m2      not started

Alarms: none
Nothing to do.
";
        assert_eq!(show(&facts, &[], 0), expected);
    }
}
