//! Collects the load of all members concurrently.

use std::cmp::Reverse;
use std::collections::HashMap;

use api::etcdserverpb::MemberListRequest;
use api::limits::LimitTarget;
use api::v2_backup::V2Query;
use client::printable::escape;
use client::top::{TopRequest, TopResponse};
use futures::future::join_all;
use json_types::limits::LimitRow;
use serde::Serialize;

use crate::model::failure::{Failure, is_unsupported};
use crate::output::limits;
use crate::session::Session;
use crate::session::target::Target;

const UNSUPPORTED: &str = "does not support top: it is etcd; set --endpoints to Quorate";

/// A member's name, and its load or the reason why there is none.
pub type MemberReport = (String, Result<TopResponse, Failure>);

/// The limit of a user or address, with its usage on one member.
#[derive(Debug, Serialize)]
pub struct MemberLimit {
    /// As in [`MemberReport`].
    pub member: String,
    #[serde(flatten)]
    pub limit: LimitRow,
}

/// Polls the members, reusing its connections between polls.
pub struct LoadPoller<'a> {
    target: &'a Target,
    /// Lists the members; `None` if only the endpoints are asked.
    any: Option<Session>,
    sessions: HashMap<String, Session>,
    /// The name and client URL of each member in the last list.
    members: Vec<(String, Option<String>)>,
    request: TopRequest,
}

impl<'a> LoadPoller<'a> {
    /// Logs in if the members are to be listed.
    ///
    /// # Errors
    /// When the endpoints cannot be used, or the login fails.
    pub async fn open(target: &'a Target, endpoints_only: bool) -> Result<Self, Failure> {
        let any = if endpoints_only { None } else { Some(target.open().await?) };
        let endpoints: &[String] = if endpoints_only { &target.endpoints } else { &[] };
        let members = endpoints.iter().map(|url| (url.clone(), Some(url.clone()))).collect();
        let v2_login = V2Query::with_login(target.v2_login.as_ref().or(target.login.as_ref()));
        Ok(Self {
            target,
            any,
            sessions: HashMap::new(),
            members,
            request: TopRequest { v2_login },
        })
    }

    /// Asks every member.
    ///
    /// # Errors
    /// When no member reports: the error of the first one.
    pub async fn poll(&mut self) -> Result<Vec<MemberReport>, Failure> {
        self.list().await?;
        // Sessions with members that are no longer listed are dropped here.
        let mut known = std::mem::take(&mut self.sessions);
        let asked = self
            .members
            .iter()
            .map(|(_, url)| self.ask(url.as_ref(), url.as_ref().and_then(|url| known.remove(url))));
        let outcomes = join_all(asked).await;
        let mut reports = Vec::new();
        for ((name, url), (session, report)) in self.members.iter().zip(outcomes) {
            self.sessions.extend(url.clone().zip(session));
            reports.push((name.clone(), report));
        }
        let mut received = reports.iter().filter_map(|(_, report)| report.as_ref().ok()).peekable();
        if received.peek().is_none() {
            return Err(first_failure(reports));
        }
        if received.all(|report| report.is_v2_withheld) {
            // Each wrong password costs every member a password hash.
            self.request = TopRequest::default();
        }
        Ok(reports)
    }

    /// The users and addresses that are near or at a limit, those with the most refused requests first. Asks the
    /// members that responded in `reports`, the result of the last [`Self::poll`].
    pub async fn near_limits(&self, reports: &[MemberReport]) -> Vec<MemberLimit> {
        let responding = self.members.iter().zip(reports).filter(|(_, (_, report))| report.is_ok());
        let asked =
            responding.filter_map(|((name, url), _)| {
                let session = self.sessions.get(url.as_ref()?)?;
                Some(async move {
                    (name, session.near_limits(self.request.v2_login.clone(), false).await)
                })
            });
        let mut rows = Vec::new();
        for (name, near) in join_all(asked).await {
            let callers = near
                .iter()
                .filter(|limit| !matches!(limit.target.parse(), Ok(LimitTarget::Prefix(_))));
            rows.extend(
                callers
                    .map(|limit| MemberLimit { member: name.clone(), limit: limits::row(limit) }),
            );
        }
        rows.sort_by_key(|row| Reverse((row.limit.refused_recently, row.limit.slowed_recently)));
        rows
    }

    /// Updates the members from one member's local state, so that it works without quorum. Keeps the last list if no
    /// endpoint responds.
    async fn list(&mut self) -> Result<(), Failure> {
        let Some(any) = &self.any else { return Ok(()) };
        let listed = match any.ask(&MemberListRequest { linearizable: false }).await {
            Err(_) if !self.members.is_empty() => return Ok(()),
            listed => listed?.message.members,
        };
        self.members.clear();
        // A tiebreaker has started, and has neither client URLs nor clients.
        for member in
            listed.into_iter().filter(|it| it.name.is_empty() || !it.client_ur_ls.is_empty())
        {
            let name = match member.name.as_str() {
                "" => format!("{:x}", member.id),
                name => escape(name.as_bytes()).into_owned(),
            };
            self.members.push((name, member.client_ur_ls.into_iter().next()));
        }
        self.members.sort();
        Ok(())
    }

    async fn ask(
        &self,
        url: Option<&String>,
        session: Option<Session>,
    ) -> (Option<Session>, Result<TopResponse, Failure>) {
        let session = match (session, url) {
            (Some(session), _) => session,
            (None, None) => return (None, Err(Failure::MemberNeverStarted)),
            (None, Some(url)) => match self.target.at(url).open().await {
                Ok(session) => session,
                Err(failure) => return (None, Err(failure)),
            },
        };
        let report = match session.ask(&self.request).await {
            Ok(answer) => Ok(answer.message),
            Err(error) if is_unsupported(&error) => Err(Failure::Feature(UNSUPPORTED.to_owned())),
            Err(error @ client::CallError::Status { .. }) => Err(error.into()),
            Err(error) => Err(Failure::MemberUnreachable(error)),
        };
        (Some(session), report)
    }
}

fn first_failure(reports: Vec<MemberReport>) -> Failure {
    match reports.into_iter().find_map(|(name, report)| Some((name, report.err()?))) {
        Some((name, Failure::Feature(text))) => Failure::Feature(format!("member {name} {text}")),
        Some((name, failure @ (Failure::MemberNeverStarted | Failure::MemberUnreachable(_)))) => {
            Failure::Other(format!("member {name} {failure}"))
        }
        Some((_, failure)) => failure,
        None => Failure::Other("the endpoint lists no members; see --endpoints-only".to_owned()),
    }
}
