//! Collects the status of all members concurrently.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{
    AlarmMember, AlarmType, AuthStatusRequest, Member, MemberListRequest, MemberListResponse,
    RangeRequest, ResponseHeader, StatusRequest, StatusResponse,
};
use client::CallError;
use client::details::{
    BackupReport, Details, DetailsRequest, FindingsRequest, MemberPlacement, ReportedFinding,
};
use client::member_version;
use client::usage::{DEPTH_DEFAULT, LIMIT_DEFAULT, UsageRequest, UsageResponse, UsageV2Request};
use futures::future::{join, join_all, select_all};
use health::{FindingKind, VoterSet};
use prost::Message;

use crate::etcdctl::alarm;
use crate::model::failure::{Failure, cause};
use crate::session::target::Target;
use crate::session::{Session, metrics};

/// A member that takes longer than this to respond counts as unreachable.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long an endpoint has to list the members, before the next one is asked too.
const LIST_STAGGER: Duration = Duration::from_millis(400);

/// A member needs about 5 s for its findings when a disk hangs, so they have a request and a timeout of their own.
const FINDINGS_TIMEOUT: Duration = Duration::from_secs(8);

/// How long the usage by prefix is reused, so that `--watch` does not scan all keys every second.
const USAGE_AGE_MAX: Duration = Duration::from_secs(30);

/// The gRPC codes.
const INVALID_ARGUMENT: u32 = 3;
const PERMISSION_DENIED: u32 = 7;

const CERTIFICATES: &str = "quorate_certificate_expiry_seconds";

/// What is known of a cluster.
#[derive(Debug, Default)]
pub struct ClusterStatus {
    /// The cluster ID.
    pub cluster: u64,
    /// All members.
    pub members: Vec<MemberStatus>,
    /// The `--endpoints` that are no member's client URL, each with the cluster ID that it reported.
    pub endpoints: Vec<(String, u64)>,
    /// The active alarms.
    pub alarms: Vec<AlarmMember>,
    /// During a NOSPACE alarm or while the history is shortened, the space taken by the keys that the user may read.
    pub usage: Option<KeyUsage>,
    /// Too few voters respond to the client, but a linearizable read has shown that there is a quorum.
    pub has_hidden_quorum: bool,
}

/// The space that keys take. Both APIs share the quota.
#[derive(Clone, Debug)]
pub struct KeyUsage {
    /// The v3 keys.
    pub v3: UsageResponse,
    /// Empty if the member does not serve the v2 API, or the user may not read it.
    pub v2: UsageResponse,
}

/// What is known of a member.
#[derive(Debug, Default)]
pub struct MemberStatus {
    /// The member's entry in the member list.
    pub member: Member,
    /// The member's status response, or the request's error; `None` if the member has never started.
    pub status: Option<Result<StatusResponse, PollError>>,
    /// The ID of the cluster that responds at the member's client URL, if it is another one. `status` is then an error.
    pub other_cluster: Option<u64>,
    /// The member responds at one of the `--endpoints` and not at its client URL. `member` then has that endpoint.
    pub is_forwarded: bool,
    /// The earliest expiry of the member's certificates, in seconds since the Unix epoch.
    pub certificate_end_s: Option<i64>,
    /// What Quorate adds to the status; `None` from etcd.
    pub details: Option<Details>,
    /// The member's own health findings, or the request's error; `None` if the member sent no `details`.
    pub findings: Option<Result<Vec<ReportedFinding>, PollError>>,
}

/// Why a member's status or findings are unknown.
#[derive(Debug, thiserror::Error)]
pub enum PollError {
    #[error("no connection")]
    NoConnection,
    /// A member of another cluster responds at the client URL.
    #[error("another cluster")]
    OtherCluster,
    #[error("{}", cause(.0))]
    Call(CallError),
}

/// Polls a cluster's status, reusing its connections between polls.
pub struct StatusPoller<'a> {
    target: &'a Target,
    any: Option<Session>,
    members: HashMap<String, Session>,
    usage: Option<(Instant, Option<KeyUsage>)>,
}

async fn ask_usage(session: &Session) -> Result<KeyUsage, CallError> {
    let query = UsageRequest { prefix: Vec::new(), depth: DEPTH_DEFAULT, limit: LIMIT_DEFAULT };
    let v3 = session.ask(&query).await?.message;
    let v2 = match session.ask(&UsageV2Request { query }).await {
        Ok(answer) => answer.message,
        Err(error) => {
            let is_partial = matches!(error, CallError::Status { code: PERMISSION_DENIED, .. });
            UsageResponse { is_partial, ..UsageResponse::default() }
        }
    };
    Ok(KeyUsage { v3, v2 })
}

impl<'a> StatusPoller<'a> {
    /// Creates the poller without connecting.
    pub fn at(target: &'a Target) -> Self {
        Self { target, any: None, members: HashMap::new(), usage: None }
    }

    /// Queries the member list, every member's status, and the alarms.
    ///
    /// # Errors
    /// When no endpoint responds.
    pub async fn facts(&mut self) -> Result<ClusterStatus, Failure> {
        let listed = self.list().await?;
        let cluster = listed.header.unwrap_or_default().cluster_id;
        let (mut members, endpoints) = self.see_all(listed.members, cluster).await;
        join_all(members.iter_mut().map(|seen| self.add_findings(seen))).await;
        let any = self.any.as_ref().expect("the member list was fetched");
        let alarms = alarm::ask(any, AlarmAction::Get, AlarmMember::default()).await;
        let alarms = alarms.map(|answer| answer.message.alarms).unwrap_or_default();
        let is_full = alarms.iter().any(|alarm| alarm.alarm() == AlarmType::Nospace);
        let is_shortened = members.iter().any(MemberStatus::reports_shortened_history);
        let usage = if is_full || is_shortened { self.usage().await } else { None };
        let has_hidden_quorum = self.has_hidden_quorum(&members).await;
        Ok(ClusterStatus { cluster, members, endpoints, alarms, usage, has_hidden_quorum })
    }

    async fn has_hidden_quorum(&self, members: &[MemberStatus]) -> bool {
        let voters = members.iter().filter(|seen| !seen.member.is_learner);
        if VoterSet::new(voters).is_quorum(|seen| seen.answer().is_some()) {
            return false;
        }
        join_all(members.iter().map(|seen| self.reaches_quorum(seen))).await.contains(&true)
    }

    /// Works with etcd too. That a member names a leader is not enough: it may have lost the leader a moment ago.
    async fn reaches_quorum(&self, seen: &MemberStatus) -> bool {
        let session = seen.member.client_ur_ls.first().and_then(|url| self.members.get(url));
        let (Some(session), Some(status)) = (session, seen.answer()) else { return false };
        if status.leader == 0 {
            return false;
        }
        let read =
            RangeRequest { key: vec![0].into(), count_only: true, ..RangeRequest::default() };
        match session.ask_within(&read, RESPONSE_TIMEOUT).await {
            Ok(_) => true,
            // As in `endpoint health`: the user is checked after the quorum has confirmed the read.
            Err(CallError::Status { code: PERMISSION_DENIED | INVALID_ARGUMENT, .. }) => true,
            // A learner serves no such read, so its leader is the only evidence.
            Err(_) => status.is_learner,
        }
    }

    /// Runs after all members have sent their status, so that the commit of the survey does not count as lag.
    async fn add_findings(&self, seen: &mut MemberStatus) {
        let session = seen.member.client_ur_ls.first().and_then(|url| self.members.get(url));
        let (Some(session), Some(_)) = (session, &seen.details) else { return };
        let request = FindingsRequest { wants_findings: true };
        let answer = session.ask_within(&request, FINDINGS_TIMEOUT).await;
        seen.findings = Some(answer.map(|answer| answer.message.findings).map_err(PollError::Call));
    }

    /// `None` from etcd, or the user may read no key.
    async fn usage(&mut self) -> Option<KeyUsage> {
        if self.usage.as_ref().is_none_or(|(at, _)| at.elapsed() > USAGE_AGE_MAX) {
            let answer = ask_usage(self.any.as_ref()?).await;
            self.usage = Some((Instant::now(), answer.ok()));
        }
        self.usage.as_ref()?.1.clone()
    }

    /// Reads the member list from one member's local state, so that it works without quorum.
    async fn list(&mut self) -> Result<MemberListResponse, Failure> {
        let request = MemberListRequest { linearizable: false };
        if let Some(any) = &self.any {
            return Ok(any.ask(&request).await?.message);
        }
        // A member that is starting accepts the connection and does not respond, so the client would stay with it.
        let target = self.target;
        let list_from = async |first: usize| {
            tokio::time::sleep(LIST_STAGGER * first as u32).await;
            let mut target = target.clone();
            target.endpoints.rotate_left(first);
            let session = target.open().await?;
            let listed = session.ask(&request).await?.message;
            Ok::<_, Failure>((session, listed))
        };
        let attempts = (0..target.endpoints.len().max(1)).map(|first| Box::pin(list_from(first)));
        let (session, listed) = select_all(attempts).await.0?;
        self.any = Some(session);
        Ok(listed)
    }

    async fn connect(&mut self, url: &str) {
        if !self.members.contains_key(url) {
            // Reuse the token: logging in to an unreachable member would wait for the timeout.
            let token = self.any.as_ref().and_then(Session::token);
            let target = Target { login: None, token, ..self.target.at(url) };
            if let Ok(session) = target.open().await {
                self.members.insert(url.to_owned(), session);
            }
        }
    }

    /// The status of the members, and the cluster IDs of the endpoints that are none of them.
    async fn see_all(
        &mut self,
        listed: Vec<Member>,
        cluster: u64,
    ) -> (Vec<MemberStatus>, Vec<(String, u64)>) {
        let urls: Vec<_> = listed.iter().filter_map(|it| it.client_ur_ls.first()).collect();
        // After a split, each endpoint may list only itself.
        let endpoints = self.target.endpoints.iter();
        let unlisted: Vec<_> = endpoints.filter(|url| !urls.contains(url)).collect();
        for url in urls.iter().chain(&unlisted) {
            self.connect(url).await;
        }
        let members = join_all(listed.into_iter().map(|member| self.see(member, cluster)));
        let headers = join_all(unlisted.iter().map(|url| self.see_endpoint(url)));
        let (mut members, headers) = join(members, headers).await;
        let mut endpoints = Vec::new();
        for (url, header) in unlisted.into_iter().zip(headers) {
            let Some(ResponseHeader { cluster_id, member_id, .. }) = header else { continue };
            match members.iter_mut().find(|seen| seen.member.id == member_id) {
                // The member runs, but cannot publish its client URLs without a quorum, as after a restore.
                Some(seen) if seen.status.is_none() => {
                    let member = Member { client_ur_ls: vec![url.clone()], ..seen.member.clone() };
                    *seen = self.see(member, cluster).await;
                }
                Some(seen) if seen.answer().is_some() && cluster_id == cluster => {}
                // The endpoint is a tunnel, a forwarded port or a NAT address.
                Some(seen) if cluster_id == cluster => {
                    if let Some(other) = seen.other_cluster {
                        endpoints.push((seen.member.client_ur_ls.join(","), other));
                    }
                    let member = Member { client_ur_ls: vec![url.clone()], ..seen.member.clone() };
                    *seen = MemberStatus { is_forwarded: true, ..self.see(member, cluster).await };
                }
                _ => endpoints.push((url.clone(), cluster_id)),
            }
        }
        (members, endpoints)
    }

    async fn see_endpoint(&self, url: &str) -> Option<ResponseHeader> {
        let status = self.members.get(url)?.ask_within(&StatusRequest {}, RESPONSE_TIMEOUT).await;
        self.header_at(url, status.as_ref().map(|it| &it.message)).await
    }

    /// The IDs of whatever responds at `url`, given the outcome of its status request.
    async fn header_at(
        &self,
        url: &str,
        status: Result<&StatusResponse, &CallError>,
    ) -> Option<ResponseHeader> {
        let header = match status {
            Ok(status) => status.header,
            // Another cluster rejects this cluster's token, but AuthStatus needs none.
            Err(CallError::Status { .. }) => {
                let anonymous = Target { login: None, token: None, ..self.target.at(url) };
                let session = anonymous.open().await.ok()?;
                let answer = session.ask_within(&AuthStatusRequest {}, RESPONSE_TIMEOUT).await;
                answer.ok()?.message.header
            }
            Err(_) => None,
        };
        header.filter(|header| header.cluster_id != 0)
    }

    async fn see(&self, member: Member, cluster: u64) -> MemberStatus {
        let Some(url) = member.client_ur_ls.first() else {
            return MemberStatus { member, ..MemberStatus::default() };
        };
        let status = match self.members.get(url) {
            Some(session) => session.ask_within(&DetailsRequest::ASK, RESPONSE_TIMEOUT).await,
            None => {
                return MemberStatus {
                    member,
                    status: Some(Err(PollError::NoConnection)),
                    ..MemberStatus::default()
                };
            }
        };
        let details = status.as_ref().ok().and_then(|answer| answer.message.details.clone());
        let status = status.and_then(|answer| {
            StatusResponse::decode(answer.bytes)
                .map_err(|_| CallError::Reply("cannot decode the response"))
        });
        let header = self.header_at(url, status.as_ref()).await;
        let other_cluster =
            header.map(|it| it.cluster_id).filter(|id| *id != cluster && cluster != 0);
        if other_cluster.is_some() {
            let status = Some(Err(PollError::OtherCluster));
            return MemberStatus { member, status, other_cluster, ..MemberStatus::default() };
        }
        let status = status.map_err(PollError::Call);
        let mut certificate_end_s = None;
        if url.starts_with("https://") && status.is_ok() {
            let page = metrics::page(self.target, url).await.unwrap_or_default();
            let first = metrics::values(&page, CERTIFICATES).fold(f64::INFINITY, f64::min);
            certificate_end_s = first.is_finite().then_some(first as i64);
        }
        MemberStatus {
            member,
            status: Some(status),
            other_cluster,
            certificate_end_s,
            details,
            findings: None,
            is_forwarded: false,
        }
    }
}

impl MemberStatus {
    /// Whether the member's findings say that the history is shorter than configured.
    pub fn reports_shortened_history(&self) -> bool {
        let mut findings = self.findings.iter().flatten().flatten();
        findings.any(|finding| finding.kind == FindingKind::HistoryShortened.as_str())
    }

    /// The member's status, if it responded.
    pub fn answer(&self) -> Option<&StatusResponse> {
        self.status.as_ref()?.as_ref().ok()
    }

    /// The member's Quorate version; `None` from etcd, and if the member did not respond.
    pub fn quorate_version(&self) -> Option<String> {
        self.details.as_ref().map(|details| member_version::shown(&details.version))
    }

    /// `None` from etcd, and from a member without a desired size.
    pub fn desired_size(&self) -> Option<usize> {
        Some(self.details.as_ref()?.desired_size as usize).filter(|size| *size > 0)
    }

    /// The member's name, or its peer URLs if it has no name yet.
    pub fn name(&self) -> String {
        match self.member.name.as_str() {
            "" => self.member.peer_ur_ls.join(","),
            name => name.to_owned(),
        }
    }
}

impl ClusterStatus {
    /// The zone and role of `seen`: from the member itself if it has responded, and otherwise from its peers.
    pub fn placement(&self, seen: &MemberStatus) -> MemberPlacement {
        let of_member = |details: &Details| {
            details.placements.iter().find(|it| it.member == seen.member.id).cloned()
        };
        let placement = match &seen.details {
            Some(own) => of_member(own),
            None => self.details().find_map(of_member),
        };
        placement.unwrap_or_default()
    }

    /// The member that most members report as the leader.
    pub fn leader(&self) -> Option<&MemberStatus> {
        let leader =
            self.members.iter().filter_map(MemberStatus::answer).map(|status| status.leader);
        let leader = leader.filter(|leader| *leader != 0).max_by_key(|leader| {
            let followers = self.members.iter().filter_map(MemberStatus::answer);
            followers.filter(|status| status.leader == *leader).count()
        })?;
        self.members.iter().find(|seen| seen.member.id == leader)
    }

    /// Whether members respond, but none at its own client URL.
    pub fn is_forwarded(&self) -> bool {
        let mut responding = self.members.iter().filter(|seen| seen.answer().is_some()).peekable();
        responding.peek().is_some() && responding.all(|seen| seen.is_forwarded)
    }

    /// Every member and endpoint that responded, with its cluster ID.
    pub fn cluster_ids(&self) -> Vec<(String, u64)> {
        let members = self.members.iter().filter_map(|seen| {
            Some((seen.name(), seen.other_cluster.or(seen.answer().map(|_| self.cluster))?))
        });
        members.chain(self.endpoints.iter().cloned()).collect()
    }

    /// Every member that reports a desired size, with that size.
    pub fn desired_sizes(&self) -> Vec<(String, usize)> {
        let sizes =
            self.members.iter().filter_map(|seen| Some((seen.name(), seen.desired_size()?)));
        sizes.collect()
    }

    /// The details of the members that send any.
    pub fn details(&self) -> impl Iterator<Item = &Details> {
        self.members.iter().filter_map(|seen| seen.details.as_ref())
    }

    /// The most recent backup that any member knows of.
    pub fn last_backup(&self) -> Option<BackupReport> {
        self.details().filter_map(|details| details.last_backup).min_by_key(|last| last.age_s)
    }

    /// The highest applied raft index among the reachable members.
    pub fn applied(&self) -> u64 {
        let applied = self.members.iter().filter_map(MemberStatus::answer);
        applied.map(|status| status.raft_applied_index).max().unwrap_or_default()
    }
}
