//! The data shown on the status page, gathered once.

use std::time::{SystemTime, UNIX_EPOCH};

use client::details::BackupReport;
use store::MemberId;

use crate::member::Member;
use crate::member::identify::certificates::{FileExpiry, now};
use crate::member::status::health::{self, NamedMember, Survey};
use crate::member::status::report::ReportOutcome;
use crate::metrics::Sample;

/// The data on the status page, as one member sees it.
#[derive(Debug, Default)]
pub struct Facts {
    /// Now, seconds since 1970.
    pub now_s: i64,
    /// The cluster ID.
    pub cluster_id: u64,
    /// Every member, by name.
    pub members: Vec<MemberFacts>,
    /// The facts for the health findings.
    pub view: ::health::Facts<NamedMember>,
    /// Since when this member sees its leader, seconds since 1970.
    pub leader_since_s: i64,
    /// Raft's term.
    pub term: u64,
    /// The current revision.
    pub revision: i64,
    /// Live keys.
    pub keys: u64,
    /// The version that members have agreed on.
    pub cluster_version: Option<String>,
    /// The active alarms, as member name and alarm type.
    pub alarms: Vec<(String, &'static str)>,
    /// The expiry of this member's certificates and CA bundles.
    pub certificates: Vec<FileExpiry>,
    /// The last reload of a certificate file failed.
    pub has_certificate_problem: bool,
    /// The last backup that was reported to the cluster.
    pub last_backup: Option<BackupReport>,
    /// The cluster is the target of an unfinished migration.
    pub is_migrating: bool,
    /// Latencies of the last hour.
    pub samples: Vec<Sample>,
}

/// One member.
#[derive(Debug)]
pub struct MemberFacts {
    /// The member's name, or its ID until it has published one.
    pub name: String,
    /// This member serves the page.
    pub is_own: bool,
    /// Whether the member is the leader.
    pub is_leader: bool,
    /// Whether the member is a voter.
    pub votes: bool,
    /// Whether the member is a read replica.
    pub is_replica: bool,
    /// Whether the member is a voter of priority 0.
    pub is_tiebreaker: bool,
    /// The member's zone, if it is known.
    pub zone: Option<String>,
    /// The member's client URL.
    pub client_url: Option<String>,
    /// The member's status report, or why there is none.
    pub answer: ReportOutcome,
    /// Entries that were committed before it was asked and that it had not applied.
    pub behind: u64,
    /// Seconds without contact, as this member sees it; `None` if it has never tried to reach the member.
    pub silent_s: Option<i64>,
}

impl Facts {
    /// Collects the local state and the other members' reports.
    pub async fn gather(member: &Member) -> Self {
        let _turn = member.page_surveys.acquire().await;
        let Survey { facts: view, members: mut surveyed, .. } = Survey::gather(member).await;
        surveyed.sort_by(|one, other| one.info.name.cmp(&other.info.name));
        let infos: Vec<_> = surveyed.iter().map(|one| one.info.clone()).collect();
        let status = member.node.status();

        let alarms = member.store.read(|store| store.alarms());
        let alarms = alarms.iter().map(|alarm| {
            (health::name_of(&infos, MemberId(alarm.member_id)), health::alarm_name(alarm))
        });
        let alarms = alarms.collect();
        let members = surveyed.into_iter().map(|one| {
            let silence = member.node.last_contact(one.info.id);
            MemberFacts {
                name: health::name_of(&infos, one.info.id),
                is_own: one.info.id == member.node.member_id(),
                is_leader: status.leader == Some(one.info.id),
                votes: one.info.votes,
                is_replica: one.info.is_replica,
                is_tiebreaker: one.info.is_tiebreaker(),
                zone: one.info.zone().map(str::to_owned),
                client_url: one.info.client_urls.first().cloned(),
                behind: one.entries_behind,
                silent_s: silence.and_then(|ago| ago.as_secs().try_into().ok()),
                answer: one.report.unwrap_or(ReportOutcome::Unreachable),
            }
        });
        Self {
            now_s: now(),
            cluster_id: member.node.cluster_id(),
            members: members.collect(),
            leader_since_s: seconds(member.metrics.leader_since()),
            term: status.term,
            revision: member.store.current_revision(),
            keys: member.store.read(|store| store.keys_total()),
            cluster_version: member.store.read(|store| store.cluster_version().map(str::to_owned)),
            alarms,
            certificates: member.certificates.expiries(),
            has_certificate_problem: !member.certificates.problems().is_empty(),
            last_backup: member.backup_report(),
            is_migrating: member.is_migrating(),
            samples: member.metrics.latency_samples(),
            view,
        }
    }

    /// The leader, as far as this member knows.
    pub fn leader(&self) -> Option<&MemberFacts> {
        self.members.iter().find(|member| member.is_leader)
    }

    /// The member that was asked for the page; none once it has been removed.
    pub fn own(&self) -> Option<&MemberFacts> {
        self.members.iter().find(|member| member.is_own)
    }
}

fn seconds(time: SystemTime) -> i64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}
