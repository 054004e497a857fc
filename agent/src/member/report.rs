//! A member's status report, which any member can fetch for its status page.
//!
//! Sent between members as JSON (docs/design/formats/peer.md): later releases may add fields, and earlier ones
//! ignore unknown fields.

use std::time::Duration;

use api::{ETCD_VERSION, Error};
use bytes::Bytes;
use client::member_version;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use store::MemberId;

use super::Member;
use super::database_size::DatabaseSize;
use super::peer_request::PeerRequest;

/// How long another member may take to answer; all are asked at once.
const ANSWER_LIMIT: Duration = Duration::from_secs(1);

/// Larger responses are discarded. A typical one has about 200 bytes.
const ANSWER_BYTES_MAX: usize = 4096;

/// Conditions in one report, so that it stays below [`ANSWER_BYTES_MAX`].
const WAITS_MAX: usize = 3;

/// The status of one member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The member's Quorate release.
    pub version: String,
    /// The etcd release whose behaviour the member implements.
    pub etcd_version: String,
    /// The index of the last log entry that the member has applied.
    pub applied_index: u64,
    /// The size of the member's database on disk, in bytes.
    pub size_bytes: u64,
    /// The member's `dbSize`; `None` from a release whose `dbSize` is `size_bytes`.
    pub db_size_bytes: Option<u64>,
    /// The member's `dbSizeInUse`.
    pub in_use_bytes: u64,
    /// The member's quota in bytes; 0 for none.
    pub quota_bytes: u64,
    /// Whether the member's disk is full, so that its log and database cannot grow.
    pub is_disk_full: bool,
    /// The earliest expiry of its certificates, in seconds since the Unix epoch; `None` without TLS.
    pub certificate_ends_s: Option<i64>,
    /// The member's conditions that need an operator.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waits: Vec<String>,
}

/// The outcome of requesting a member's report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReportOutcome {
    /// The member sent its report.
    Received(Report),
    /// The member is reachable but sent no usable report, as an older release does.
    Unsupported,
    /// No response within the timeout.
    Unreachable,
}

impl Report {
    /// Builds the report of the local member.
    pub fn of(member: &Member) -> Self {
        let size = DatabaseSize::of(member);
        let ends = member.certificates.expiries().into_iter().map(|expiry| expiry.not_after_s);
        Self {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            etcd_version: ETCD_VERSION.to_owned(),
            applied_index: member.node.status().applied_index,
            size_bytes: size.file_bytes,
            db_size_bytes: Some(size.total_bytes),
            in_use_bytes: size.in_use_bytes,
            quota_bytes: member.quota.bytes(),
            is_disk_full: !member.disk_has_space(),
            certificate_ends_s: ends.min(),
            waits: super::health::conditions(member).into_iter().take(WAITS_MAX).collect(),
        }
    }

    /// Encodes the report as JSON.
    pub fn encode(&self) -> Bytes {
        serde_json::to_vec(self).expect("numbers and text are JSON").into()
    }
}

impl ReportOutcome {
    /// The member's Quorate version as status shows it; `None` if the member did not respond.
    pub fn version(&self) -> Option<String> {
        match self {
            Self::Received(report) => Some(member_version::shown(&report.version)),
            Self::Unsupported => Some(member_version::BEFORE_0_4.to_owned()),
            Self::Unreachable => None,
        }
    }

    fn read(outcome: Result<Bytes, Error>) -> Self {
        match outcome {
            Ok(answer) if answer.len() <= ANSWER_BYTES_MAX => {
                serde_json::from_slice(&answer).map_or(Self::Unsupported, Self::Received)
            }
            // A member responds with `Internal` to an unknown request type.
            Ok(_) | Err(Error::Internal(_)) => Self::Unsupported,
            Err(_) => Self::Unreachable,
        }
    }
}

/// Fetches the reports of `ids` concurrently, within a single timeout. `ids` may include this member.
pub async fn ask(member: &Member, ids: impl IntoIterator<Item = MemberId>) -> Vec<ReportOutcome> {
    join_all(ids.into_iter().map(|id| ask_one(member, id))).await
}

async fn ask_one(member: &Member, id: MemberId) -> ReportOutcome {
    if id == member.node.member_id() {
        return ReportOutcome::Received(Report::of(member));
    }
    let question = PeerRequest::Report as u8;
    ReportOutcome::read(member.node.call_member(id, question, Bytes::new(), ANSWER_LIMIT).await)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_round_trips_and_tolerates_missing_and_unknown_fields() {
        let report = Report { applied_index: 7, certificate_ends_s: Some(9), ..Report::default() };
        assert_eq!(ReportOutcome::read(Ok(report.encode())), ReportOutcome::Received(report));
        let later = Bytes::from_static(br#"{"applied_index":3,"mood":"good"}"#);
        let expected = Report { applied_index: 3, ..Report::default() };
        assert_eq!(ReportOutcome::read(Ok(later)), ReportOutcome::Received(expected));
    }

    #[test]
    fn version_is_known_for_every_member_that_responds() {
        let version = |json: &'static str| ReportOutcome::read(Ok(json.into())).version();
        assert_eq!(version(r#"{"version":"0.4.0"}"#).as_deref(), Some("0.4.0"));
        assert_eq!(version(r#"{"version":"0.1.0"}"#).as_deref(), Some("0.3 or older"));
        assert_eq!(ReportOutcome::Unsupported.version().as_deref(), Some("0.3 or older"));
        assert_eq!(ReportOutcome::Unreachable.version(), None);
    }

    #[test]
    fn member_that_does_not_support_reports_is_not_unreachable() {
        let refused =
            Error::Internal("peer request 19 is not supported by this release".to_owned());
        for known in [Err(refused), Ok(Bytes::new()), Ok(vec![b' '; 5000].into())] {
            assert_eq!(ReportOutcome::read(known), ReportOutcome::Unsupported);
        }
        assert_eq!(ReportOutcome::read(Err(Error::Timeout)), ReportOutcome::Unreachable);
    }
}
