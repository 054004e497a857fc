//! The Limits service: sets, removes and lists limits on prefixes and callers (docs/design/formats/limits.md).
//!
//! Every call needs the root role. Send [`LimitSetRequest`] and [`LimitRemoveRequest`] with [`Client::ask`], and use
//! [`list`] to read all pages. etcd responds with `Unimplemented`.

use std::net::IpAddr;
use std::time::Duration;

use api::limits::{LIMITS_MAX, Limit, LimitTarget, LimitValues};
use api::v2_backup::V2Query;
use prost::Message;
use thiserror::Error;

use crate::{CallError, Client, Method, Request};

/// Sets a limit, and replaces all values that its target had.
#[derive(Clone, PartialEq, Message)]
pub struct LimitSetRequest {
    /// The prefix, user or address.
    #[prost(message, required, tag = "1")]
    pub target: TargetName,
    /// At least one value that applies to the kind of target.
    #[prost(message, required, tag = "2")]
    pub values: LimitValues,
}

/// The limit is committed. Tag 3 is reserved.
#[derive(Clone, PartialEq, Message)]
pub struct LimitSetResponse {
    /// The values that were replaced; `None` for a new limit.
    #[prost(message, optional, tag = "1")]
    pub previous: Option<LimitValues>,
    /// As [`LimitStatus::no_effect`].
    #[prost(string, tag = "2")]
    pub no_effect: String,
}

/// Removes the limit of a target. A target without a limit is no error.
#[derive(Clone, PartialEq, Message)]
pub struct LimitRemoveRequest {
    /// The prefix, user or address.
    #[prost(message, required, tag = "1")]
    pub target: TargetName,
}

/// The removal is committed.
#[derive(Clone, PartialEq, Message)]
pub struct LimitRemoveResponse {
    /// The values that were removed; `None` if the target had no limit.
    #[prost(message, optional, tag = "1")]
    pub previous: Option<LimitValues>,
}

/// Asks a member for one page of limits.
#[derive(Clone, PartialEq, Message)]
pub struct LimitListRequest {
    /// The v2 root user, for the usage while v2 authentication is on.
    #[prost(message, required, tag = "1")]
    pub v2_login: V2Query,
    /// The last target of the previous page; `None` for the first page.
    #[prost(message, optional, tag = "2")]
    pub after: Option<TargetName>,
    /// Asks for the usage on all members.
    #[prost(bool, tag = "3")]
    pub is_for_cluster: bool,
}

/// Limits, with their usage.
#[derive(Clone, PartialEq, Message)]
pub struct LimitListResponse {
    /// Prefixes, then users, then addresses, each in ascending order.
    #[prost(message, repeated, tag = "1")]
    pub limits: Vec<LimitStatus>,
    /// Another page follows.
    #[prost(bool, tag = "2")]
    pub has_more: bool,
    /// The member could not reach a quorum, so recent changes may be missing.
    #[prost(bool, tag = "3")]
    pub is_stale: bool,
    /// Every [`LimitUsage`] is zero, because usage includes v2 keys and clients and the caller lacks the v2 root role.
    #[prost(bool, tag = "4")]
    pub is_v2_withheld: bool,
    /// The members whose usage was asked for, and is missing.
    #[prost(string, repeated, tag = "5")]
    pub missing_members: Vec<String>,
    /// No limit is stored as a role, so a change of the limits does not show in the auth revision.
    #[prost(bool, tag = "6")]
    pub is_in_table: bool,
}

/// One limit and its usage.
#[derive(Clone, PartialEq, Message)]
pub struct LimitStatus {
    /// The prefix, user or address.
    #[prost(message, required, tag = "1")]
    pub target: TargetName,
    /// The values in force.
    #[prost(message, required, tag = "2")]
    pub values: LimitValues,
    /// The usage on the member that responded, or in the cluster.
    #[prost(message, required, tag = "3")]
    pub usage: LimitUsage,
    /// Why the limit can match no request; empty if it can.
    #[prost(string, tag = "4")]
    pub no_effect: String,
}

/// How much of a limit is in use. `bytes` and `keys` are the cluster's; the other fields are one member's, unless
/// [`Self::add`] has combined them.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct LimitUsage {
    /// The size of a prefix's live keys.
    #[prost(uint64, tag = "1")]
    pub bytes: u64,
    /// A prefix's live keys.
    #[prost(uint64, tag = "2")]
    pub keys: u64,
    /// A caller's recent call rate.
    #[prost(uint64, tag = "3")]
    pub calls_per_s: u64,
    /// A caller's recent traffic.
    #[prost(uint64, tag = "4")]
    pub bytes_per_s: u64,
    /// A caller's open watches.
    #[prost(uint64, tag = "5")]
    pub watches: u64,
    /// A caller's live leases.
    #[prost(uint64, tag = "6")]
    pub leases: u64,
    /// Requests that were delayed in about the last minute.
    #[prost(uint64, tag = "7")]
    pub slowed_recently: u64,
    /// Requests that were refused in about the last minute, or that were above a report-only count or size.
    #[prost(uint64, tag = "8")]
    pub refused_recently: u64,
    /// At least [`api::limits::NEAR_PERCENT`] of one of the limit's values is in use.
    #[prost(bool, tag = "9")]
    pub is_near: bool,
    /// A caller's calls in its busiest second of about the last minute.
    #[prost(uint64, tag = "10")]
    pub peak_calls_per_s: u64,
    /// Likewise, its traffic.
    #[prost(uint64, tag = "11")]
    pub peak_bytes_per_s: u64,
}

/// A [`LimitTarget`] on the wire. Convert with `TargetName::from(&target)` and [`TargetName::parse`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message)]
pub struct TargetName {
    /// `prefix`, `user` or `address`.
    #[prost(string, tag = "1")]
    pub kind: String,
    /// The prefix, the user's name, or the IP address as text. Not escaped.
    #[prost(bytes = "vec", tag = "2")]
    pub name: Vec<u8>,
}

/// A [`TargetName`] that names no target.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
pub enum TargetError {
    /// The kind is missing, or is one of a later release.
    #[error("unknown kind of limit; use prefix, user or address")]
    Kind,
    /// No user can have this name.
    #[error("the user name of a limit must be UTF-8")]
    User,
    /// Host names, ports and networks are not accepted.
    #[error("the address of a limit must be one IP address, such as 10.0.0.7")]
    Address,
}

/// Reads all pages of the list, each with the time limit `within`.
///
/// # Errors
/// As [`Client::ask`].
pub async fn list(
    client: &Client,
    mut request: LimitListRequest,
    within: Duration,
) -> Result<LimitListResponse, CallError> {
    let mut all = LimitListResponse::default();
    loop {
        let page = client.ask(&request, within).await?.message;
        request.after = page.limits.last().map(|limit| limit.target.clone());
        all.limits.extend(page.limits);
        all.has_more = page.has_more;
        all.is_stale |= page.is_stale;
        all.is_v2_withheld |= page.is_v2_withheld;
        all.is_in_table = page.is_in_table;
        all.missing_members.retain(|name| !page.missing_members.contains(name));
        all.missing_members.extend(page.missing_members);
        if !all.has_more || request.after.is_none() || all.limits.len() > LIMITS_MAX {
            return Ok(all);
        }
    }
}

impl LimitUsage {
    /// The name, the limit and the usage of each of the `values` that is set. For a report-only rate, the usage is the peak,
    /// which shows whether the limit would delay anything.
    pub fn against(self, values: LimitValues) -> impl Iterator<Item = (&'static str, u64, u64)> {
        let rate = |average: u64, peak| if values.report_only { peak } else { average };
        let all = [
            ("bytes", values.bytes, self.bytes),
            ("keys", values.keys, self.keys),
            ("calls_per_s", values.calls_per_s, rate(self.calls_per_s, self.peak_calls_per_s)),
            ("bytes_per_s", values.bytes_per_s, rate(self.bytes_per_s, self.peak_bytes_per_s)),
            ("watches", values.watches, self.watches),
            ("leases", values.leases, self.leases),
        ];
        all.into_iter().filter_map(|(name, limit, used)| Some((name, limit?, used)))
    }

    /// Adds another member's usage. Requests add up. A limit holds on each member, so the busiest member's use counts.
    pub fn add(&mut self, other: Self) {
        self.slowed_recently += other.slowed_recently;
        self.refused_recently += other.refused_recently;
        self.is_near |= other.is_near;
        for (own, other) in [
            (&mut self.calls_per_s, other.calls_per_s),
            (&mut self.bytes_per_s, other.bytes_per_s),
            (&mut self.peak_calls_per_s, other.peak_calls_per_s),
            (&mut self.peak_bytes_per_s, other.peak_bytes_per_s),
            (&mut self.watches, other.watches),
            (&mut self.leases, other.leases),
        ] {
            *own = other.max(*own);
        }
    }

    /// Whether the limit has recently slowed or refused a request, or would have if it were enforced.
    pub fn is_exceeded(&self) -> bool {
        self.slowed_recently > 0 || self.refused_recently > 0
    }
}

impl LimitListResponse {
    /// The limits without their usage, and without those of a kind that only a later release knows.
    pub fn to_limits(&self) -> Vec<Limit> {
        let limit =
            |it: &LimitStatus| Some(Limit { target: it.target.parse().ok()?, values: it.values });
        self.limits.iter().filter_map(limit).collect()
    }
}

impl TargetName {
    /// The target, with an address in its canonical form.
    ///
    /// # Errors
    /// If the kind is unknown, or the name does not fit the kind.
    pub fn parse(&self) -> Result<LimitTarget, TargetError> {
        let text = str::from_utf8(&self.name).ok();
        match self.kind.as_str() {
            "prefix" => Ok(LimitTarget::Prefix(self.name.clone())),
            "user" => Ok(LimitTarget::User(text.ok_or(TargetError::User)?.to_owned())),
            "address" => {
                let address = text.and_then(|text| text.parse::<IpAddr>().ok());
                Ok(LimitTarget::Address(address.ok_or(TargetError::Address)?.to_canonical()))
            }
            _ => Err(TargetError::Kind),
        }
    }
}

impl From<&LimitTarget> for TargetName {
    fn from(target: &LimitTarget) -> Self {
        let (kind, name) = match target {
            LimitTarget::Prefix(prefix) => ("prefix", prefix.clone()),
            LimitTarget::User(user) => ("user", user.clone().into_bytes()),
            LimitTarget::Address(address) => ("address", address.to_string().into_bytes()),
        };
        Self { kind: kind.to_owned(), name }
    }
}

impl From<&Limit> for LimitSetRequest {
    fn from(limit: &Limit) -> Self {
        Self { target: TargetName::from(&limit.target), values: limit.values }
    }
}

impl Request for LimitSetRequest {
    type Response = LimitSetResponse;
    const METHOD: Method = Method::LimitSet;
    const READS: bool = false;
}

impl Request for LimitRemoveRequest {
    type Response = LimitRemoveResponse;
    const METHOD: Method = Method::LimitRemove;
    const READS: bool = false;
}

impl Request for LimitListRequest {
    type Response = LimitListResponse;
    const METHOD: Method = Method::LimitList;
    const READS: bool = true;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(kind: &str, name: &[u8]) -> Result<LimitTarget, TargetError> {
        TargetName { kind: kind.to_owned(), name: name.to_vec() }.parse()
    }

    #[test]
    fn targets_round_trip_and_addresses_become_canonical() {
        let address = LimitTarget::Address([10, 0, 0, 7].into());
        assert_eq!(parse("address", b"::ffff:10.0.0.7"), Ok(address.clone()));
        for target in [LimitTarget::Prefix(vec![0xff]), LimitTarget::User("é".into()), address] {
            assert_eq!(TargetName::from(&target).parse(), Ok(target));
        }
    }

    #[test]
    fn malformed_targets_are_errors() {
        assert_eq!(parse("", b"/a"), Err(TargetError::Kind));
        assert_eq!(parse("user", b"\xff"), Err(TargetError::User));
        assert_eq!(parse("address", b"10.0.0.0/8"), Err(TargetError::Address));
    }
}
