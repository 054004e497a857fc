//! The latency of single store operations: applying a command or reading a range. It excludes waiting for
//! consensus, which distinguishes a slow store from a slow network.

use std::fmt;
use std::time::Duration;

use api::Error;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType;
use store::v2::Write;
use store::{AuthOp, Op, Outcome, Reply};

use super::histogram::Histogram;

/// etcd's buckets of both.
const FIRST: Duration = Duration::from_micros(100);
const BOUNDS: u32 = 20;

macro_rules! kinds {
    ($($name:ident)*) => {
        /// What a command does, in etcd's words.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        enum Kind { $($name,)* }

        /// The words, in the order of the enum.
        const OPERATION_LABELS: &[&str] = &[$(stringify!($name),)*];
    };
}

kinds! {
    Put DeleteRange Txn Compaction LeaseGrant LeaseRevoke Alarm
    ClusterMemberAttrSet ClusterVersionSet DowngradeInfoSet
    Authenticate AuthEnable AuthDisable
    AuthUserAdd AuthUserDelete AuthUserChangePassword AuthUserGrantRole AuthUserRevokeRole
    AuthRoleAdd AuthRoleDelete AuthRoleGrantPermission AuthRoleRevokePermission
    V2Put V2Post V2Delete V2Sync
}

impl Kind {
    /// `None` for a command that etcd does not have.
    fn of(op: &Op) -> Option<Self> {
        Some(match op {
            Op::Put(_) => Self::Put,
            Op::DeleteRange(_) => Self::DeleteRange,
            Op::Txn(_) => Self::Txn,
            Op::Compact(_) => Self::Compaction,
            Op::LeaseGrant(_) => Self::LeaseGrant,
            Op::LeaseRevoke(_) => Self::LeaseRevoke,
            Op::Alarm(_) => Self::Alarm,
            Op::MemberAttributes(_) => Self::ClusterMemberAttrSet,
            Op::ClusterVersion(_) => Self::ClusterVersionSet,
            Op::Downgrade(_) => Self::DowngradeInfoSet,
            Op::MembershipRecord(_) | Op::LeaseCheckpoint(_) | Op::Limit(_) => return None,
            Op::V2(request) => match request.write {
                Write::CreateInOrder(..) => Self::V2Post,
                Write::Delete(..) | Write::CompareAndDelete(..) => Self::V2Delete,
                Write::Expire(_) => Self::V2Sync,
                _ => Self::V2Put,
            },
            Op::Auth(op) => match op {
                AuthOp::Authenticate { .. } => Self::Authenticate,
                AuthOp::Enable => Self::AuthEnable,
                AuthOp::Disable => Self::AuthDisable,
                AuthOp::UserAdd { .. } => Self::AuthUserAdd,
                AuthOp::UserDelete { .. } => Self::AuthUserDelete,
                AuthOp::UserChangePassword { .. } => Self::AuthUserChangePassword,
                AuthOp::UserGrantRole { .. } => Self::AuthUserGrantRole,
                AuthOp::UserRevokeRole { .. } => Self::AuthUserRevokeRole,
                AuthOp::RoleAdd { .. } => Self::AuthRoleAdd,
                AuthOp::RoleDelete { .. } => Self::AuthRoleDelete,
                AuthOp::RoleGrantPermission { .. } => Self::AuthRoleGrantPermission,
                AuthOp::RoleRevokePermission { .. } => Self::AuthRoleRevokePermission,
            },
        })
    }
}

/// Histograms for failed and for successful operations, in that order.
type Outcomes = [Histogram; 2];

fn outcomes() -> Outcomes {
    [(); 2].map(|()| Histogram::seconds(FIRST, BOUNDS))
}

/// Single operations on the store.
#[derive(Debug)]
pub struct OperationMetrics {
    /// Outcomes of applied commands, indexed by [`Kind`].
    applied: Vec<Outcomes>,
    ranges: Outcomes,
}

impl Default for OperationMetrics {
    fn default() -> Self {
        Self { applied: OPERATION_LABELS.iter().map(|_| outcomes()).collect(), ranges: outcomes() }
    }
}

impl OperationMetrics {
    /// A command was applied.
    pub fn applied(&self, op: &Op, outcome: &Outcome, took: Duration) {
        let Some(kind) = Kind::of(op) else { return };
        // As in etcd, a `Compacted` error does not count as a failure.
        let is_good = matches!(outcome, Ok(_) | Err(Error::Compacted))
            && !matches!(outcome, Ok(Reply::V2(Err(_))));
        self.applied[kind as usize][usize::from(is_good)].took(took);
    }

    /// A range was read.
    pub fn ranged(&self, is_good: bool, took: Duration) {
        self.ranges[usize::from(is_good)].took(took);
    }
}

impl Collector for OperationMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let name = "etcd_server_apply_duration_seconds";
        let help = "Time to apply a committed command, by operation, in seconds";
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Histogram)?;
        for (word, outcomes) in OPERATION_LABELS.iter().zip(&self.applied) {
            // etcd names a v2 operation by its HTTP method.
            let (op, version) = match word.strip_prefix("V2") {
                Some(method) => (method.to_ascii_uppercase(), "v2"),
                None => ((*word).to_owned(), "v3"),
            };
            for (success, histogram) in happened(outcomes) {
                let labels = [("op", op.as_str()), ("success", success), ("version", version)];
                histogram.encode(family.encode_family(&labels)?)?;
            }
        }
        let name = "etcd_server_range_duration_seconds";
        let help = "Time to read a range, excluding earlier waits, in seconds";
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Histogram)?;
        for (success, histogram) in happened(&self.ranges) {
            histogram.encode(family.encode_family(&[("success", success)])?)?;
        }
        Ok(())
    }
}

/// The non-empty histograms, each with its `success` label.
pub(super) fn happened(
    outcomes: &[Histogram; 2],
) -> impl Iterator<Item = (&'static str, &Histogram)> {
    let both = ["false", "true"].into_iter().zip(outcomes);
    both.filter(|(_, histogram)| !histogram.is_empty())
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::PutRequest;
    use prometheus_client::registry::Registry;

    use super::*;

    fn page(metrics: OperationMetrics) -> String {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(std::sync::Arc::new(metrics)));
        let mut page = String::new();
        prometheus_client::encoding::text::encode(&mut page, &registry)
            .expect("writing to a String cannot fail");
        page
    }

    #[test]
    fn commands_are_counted_by_operation_and_success() {
        let metrics = OperationMetrics::default();
        let put = Op::Put(PutRequest::default());
        let took = Duration::from_micros(150);
        metrics.applied(&put, &Ok(Reply::Empty), took);
        metrics.applied(&put, &Err(Error::Compacted), took);
        metrics.applied(&put, &Err(Error::NoSpace), took);
        metrics.applied(&Op::Auth(AuthOp::Enable), &Ok(Reply::Empty), took);
        metrics.applied(&Op::MembershipRecord(bytes::Bytes::new()), &Ok(Reply::Empty), took);
        metrics.ranged(true, took);
        let page = page(metrics);
        let name = "etcd_server_apply_duration_seconds";
        for line in [
            format!(r#"{name}_bucket{{le="0.0001",op="Put",success="true",version="v3"}} 0"#),
            format!(r#"{name}_bucket{{le="0.0002",op="Put",success="true",version="v3"}} 2"#),
            format!(r#"{name}_count{{op="Put",success="false",version="v3"}} 1"#),
            format!(r#"{name}_count{{op="AuthEnable",success="true",version="v3"}} 1"#),
            r#"etcd_server_range_duration_seconds_count{success="true"} 1"#.to_owned(),
        ] {
            assert!(page.lines().any(|found| found == line), "{line}\nin\n{page}");
        }
        assert_eq!(page.lines().filter(|line| line.contains("_count{")).count(), 4, "{page}");
    }
}
