//! Downgrade: validate, enable, cancel.

use api::Error;
use api::etcdserverpb::downgrade_request::DowngradeAction;
use api::etcdserverpb::{DowngradeRequest, DowngradeResponse};
use bytes::Bytes;
use store::Op;

use crate::member::identify::auth::Access;
use crate::member::model::version::{Version, agreed};
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Handles a `DowngradeRequest` and returns the cluster version (major and minor). Enabling returns once it
/// is committed; the cluster version drops afterwards, and the operator then replaces the members.
///
/// # Errors
/// In etcd's order: `WrongDowngradeVersionFormat`, `ClusterVersionUnavailable`,
/// `InvalidDowngradeTargetVersion` unless it is one minor version below the cluster's,
/// `DowngradeInProcess`; and those of a proposal.
pub async fn respond(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: DowngradeRequest = decode(raw)?;
    let version = match DowngradeAction::try_from(request.action) {
        Ok(DowngradeAction::Validate) => validate(member, &request.version).await?.0,
        Ok(DowngradeAction::Enable) => enable(member, access, &request.version).await?,
        Ok(DowngradeAction::Cancel) => cancel(member, access).await?,
        Err(_) => return Err(Error::Unknown("etcdserver: unknown method".to_owned()).into()),
    };
    let version = version.short();
    Ok(Frame::encode(&DowngradeResponse { header: Some(member.header()), version }))
}

/// The cluster version now, and the target.
async fn validate(member: &Member, target: &str) -> Result<(Version, Version), Error> {
    let target = Version::parse(target).ok_or(Error::WrongDowngradeVersionFormat)?;
    member.node.read_index().await?;
    let (cluster, under_way) = agreed(member);
    check(cluster, under_way, target).map(|cluster| (cluster, target))
}

fn check(
    cluster: Option<Version>,
    under_way: Option<Version>,
    target: Version,
) -> Result<Version, Error> {
    let cluster = cluster.ok_or(Error::ClusterVersionUnavailable)?;
    if cluster.below() != Some(target) {
        return Err(Error::InvalidDowngradeTargetVersion);
    }
    if under_way.is_some() {
        return Err(Error::DowngradeInProcess);
    }
    Ok(cluster)
}

async fn enable(member: &Member, access: &Access, target: &str) -> Result<Version, Error> {
    access.check_root(member).await?;
    let (cluster, target) = validate(member, target).await?;
    let command = member.command_of(access, Op::Downgrade(Some(target.to_string())))?;
    member.propose(access, command).await?;
    tracing::warn!(%target, "downgrade enabled: members may now be replaced with the target version");
    Ok(cluster)
}

async fn cancel(member: &Member, access: &Access) -> Result<Version, Error> {
    access.check_root(member).await?;
    member.node.read_index().await?;
    let (cluster, _) = agreed(member);
    let cluster = cluster.ok_or(Error::ClusterVersionUnavailable)?;
    let command = member.command_of(access, Op::Downgrade(None))?;
    match member.propose(access, command).await {
        Ok(_) => tracing::warn!("downgrade cancelled"),
        // Cancelling with no downgrade in progress succeeds, as in etcd since 3.6.
        Err(Error::NoInflightDowngrade) => {}
        Err(error) => return Err(error),
    }
    Ok(cluster)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn downgrade_must_be_one_minor_version_and_not_already_in_progress() {
        let version = |text| Version::parse(text).expect("a version");
        let check = |cluster: &str, under_way: &str, target| {
            check(Version::parse(cluster), Version::parse(under_way), version(target))
        };
        assert_eq!(check("3.7.0", "", "3.6"), Ok(version("3.7")));
        assert_eq!(check("", "", "3.6"), Err(Error::ClusterVersionUnavailable));
        for target in ["3.7", "3.8", "3.5", "2.6"] {
            assert_eq!(check("3.7.0", "", target), Err(Error::InvalidDowngradeTargetVersion));
        }
        assert_eq!(check("3.7.0", "3.6.0", "3.6"), Err(Error::DowngradeInProcess));
    }
}
