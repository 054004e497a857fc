//! `/livez` and `/readyz`, whole or check by check.

use api::Error;
use api::etcdserverpb::RangeRequest;
use http::{Response, StatusCode};

use super::query::Query;
use super::reply;
use crate::member::Member;
use crate::member::admit::readiness;
use crate::member::model::fault;
use transport::rpc::response_body::Answer;

/// One health check. Each variant describes how it fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// The alarm CORRUPT is on.
    DataCorruption,
    /// This member cannot read its own store.
    SerializableRead,
    /// A linearizable read fails.
    LinearizableRead,
    /// A learner that is no replica is not ready: it serves few requests.
    NonLearner,
    /// A write through this member would not commit, for another reason than its disk space.
    Writable,
    /// The disk is full.
    DiskSpace,
    /// The member has a root password and has not enabled authentication yet.
    Authentication,
    /// The client ports are not open yet, which only the metrics port can tell.
    ClientPorts,
}

const LIVE: &[Check] = &[Check::SerializableRead];
const READY: &[Check] = &[
    Check::DataCorruption,
    Check::SerializableRead,
    Check::LinearizableRead,
    Check::NonLearner,
    Check::Writable,
    Check::DiskSpace,
    Check::Authentication,
    Check::ClientPorts,
];

impl Check {
    fn name(self) -> &'static str {
        match self {
            Self::DataCorruption => "data_corruption",
            Self::SerializableRead => "serializable_read",
            Self::LinearizableRead => "linearizable_read",
            Self::NonLearner => "non_learner",
            Self::Writable => "writable",
            Self::DiskSpace => "disk_space",
            Self::Authentication => "authentication",
            Self::ClientPorts => "client_ports",
        }
    }

    /// Whether the response lists this check if it passes. A ready member that is not self-healing lists only etcd's.
    fn is_listed(self, member: &Member) -> bool {
        match self {
            Self::Writable | Self::DiskSpace => member.node.is_self_healing(),
            _ => true,
        }
    }

    /// Excluding `linearizable_read` is how etcd's users keep a member ready without a quorum.
    fn is_excluded(self, query: &Query<'_>) -> bool {
        query.is("exclude", self.name())
            || (self == Self::Writable && Self::LinearizableRead.is_excluded(query))
    }

    fn applies_to(self, member: &Member) -> bool {
        match self {
            Self::Authentication => member.is_awaiting_authentication(),
            Self::ClientPorts => !member.is_open(),
            _ => true,
        }
    }

    async fn run(self, member: &Member) -> Result<(), CheckError> {
        match self {
            Self::DataCorruption if member.is_corrupt() => Err(CheckError::CorruptAlarm),
            Self::NonLearner if !member.voting_status().serves_all() => Err(CheckError::Learner),
            Self::Writable => readiness::check_apart_from_disk_space(member)
                .await
                .map_err(CheckError::NotWritable),
            Self::DiskSpace => readiness::check_disk_space(member).map_err(CheckError::NotWritable),
            Self::Authentication => Err(CheckError::AuthenticationPending),
            Self::ClientPorts => Err(CheckError::PortsClosed),
            Self::DataCorruption | Self::NonLearner => Ok(()),
            Self::SerializableRead => read(member, true).await.map_err(CheckError::Read),
            Self::LinearizableRead => read(member, false).await.map_err(CheckError::Read),
        }
    }
}

/// Why a [`Check`] failed.
#[derive(Debug, thiserror::Error)]
enum CheckError {
    #[error("alarm activated: CORRUPT")]
    CorruptAlarm,
    #[error("not supported for learner")]
    Learner,
    #[error("{0}")]
    NotWritable(readiness::NotReady),
    #[error("authentication is not enabled yet")]
    AuthenticationPending,
    #[error("not open yet")]
    PortsClosed,
    #[error("range error: {0}")]
    Read(Error),
}

/// What a path asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Probe {
    /// `livez` or `readyz`.
    name: &'static str,
    checks: &'static [Check],
}

/// The probe a path asks for; the sub-path names one of its checks.
pub fn find(path: &str) -> Option<Probe> {
    let (probe, name) = match path.strip_prefix('/')?.split_once('/') {
        Some((probe, name)) => (probe, Some(name)),
        None => (path.strip_prefix('/')?, None),
    };
    let probe = match probe {
        "livez" => Probe { name: "livez", checks: LIVE },
        "readyz" => Probe { name: "readyz", checks: READY },
        _ => return None,
    };
    let Some(name) = name else { return Some(probe) };
    let at = probe.checks.iter().position(|check| check.name() == name)?;
    Some(Probe { checks: &probe.checks[at..=at], ..probe })
}

/// Runs the checks that are not excluded. Details are always listed on failure, and on request otherwise.
pub async fn answer(member: &Member, probe: Probe, query: &Query<'_>) -> Response<Answer> {
    let (mut lines, mut healthy) = (String::new(), true);
    // If `writable` is going to fail at once, the response does not wait for the timeout of a read.
    let is_impaired = probe.checks.contains(&Check::Writable)
        && !Check::Writable.is_excluded(query)
        && readiness::known_impairment(member).is_some();
    let is_asked = |check: &Check| {
        let is_skipped = is_impaired && *check == Check::LinearizableRead;
        !check.is_excluded(query) && !is_skipped
    };
    // This read comes first, so that the other checks judge the state that it has caught up with.
    let mut linearizable = None;
    if probe.checks.contains(&Check::LinearizableRead) && is_asked(&Check::LinearizableRead) {
        linearizable = Some(Check::LinearizableRead.run(member).await);
    }
    let read_has_failed = matches!(linearizable, Some(Err(_)));
    for check in probe.checks.iter().filter(|check| is_asked(check) && check.applies_to(member)) {
        // A write would fail too, after another timeout.
        if *check == Check::Writable && read_has_failed {
            continue;
        }
        let outcome = match linearizable.take_if(|_| *check == Check::LinearizableRead) {
            Some(outcome) => outcome,
            None => check.run(member).await,
        };
        member.metrics.health.checked(probe.name, check.name(), outcome.is_ok());
        match outcome {
            Ok(()) if !check.is_listed(member) => {}
            Ok(()) => lines.push_str(&format!("[+]{} ok\n", check.name())),
            Err(reason) => {
                healthy = false;
                lines.push_str(&format!("[-]{} failed: {reason}\n", check.name()));
            }
        }
    }
    if !healthy {
        return reply::error(StatusCode::SERVICE_UNAVAILABLE, &lines);
    }
    if query.has("verbose") {
        return reply::text(StatusCode::OK, lines + "ok\n");
    }
    reply::text(StatusCode::OK, "ok\n")
}

/// Read limits for a single key.
const ONE_KEY: store::QuickReadLimits = store::QuickReadLimits { rows_max: 1, bytes_max: 0 };

/// Reads at most one key, which shows that reads work.
pub async fn read(member: &Member, serializable: bool) -> Result<(), Error> {
    if !serializable {
        member.node.read_index().await?;
    }
    let request = RangeRequest {
        key: bytes::Bytes::from_static(b"\0"),
        limit: 1,
        keys_only: true,
        serializable,
        ..Default::default()
    };
    let outcome = member.store.range_quick(&request, &member.header(), ONE_KEY);
    outcome.map(drop).map_err(fault::read)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probes_have_sub_paths_for_their_own_checks() {
        assert_eq!(find("/livez").map(|probe| probe.checks), Some(LIVE));
        assert_eq!(find("/readyz").map(|probe| probe.checks), Some(READY));
        let one = Probe { name: "readyz", checks: &[Check::NonLearner] };
        assert_eq!(find("/readyz/non_learner"), Some(one));
        for unknown in ["/livez/non_learner", "/readyz/", "/readyz/x", "/", "livez", "/healthz"] {
            assert_eq!(find(unknown), None, "{unknown}");
        }
    }
}
