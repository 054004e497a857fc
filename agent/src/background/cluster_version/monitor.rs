//! The leader keeps the cluster version in step with its members, and ends a downgrade that has
//! been carried out.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use store::Op;

use super::decide::{Step, VersionInputs, decide};
use crate::member::Member;
use crate::member::model::peer_request::PeerRequest;
use crate::member::model::version::{Version, agreed};

/// Timeout for a member's version response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Delay after a failed proposal.
const RETRY: Duration = Duration::from_secs(1);

/// Updates the cluster version while this member leads, until the node stops. Polls at interval `every`
/// while it waits for other members.
pub async fn run(member: Arc<Member>, every: Duration) {
    let mut leadership = member.node.leadership();
    loop {
        let is_leader = leadership.borrow_and_update().is_self;
        let step = if is_leader { next(&member).await } else { Step::Idle };
        let pause = match step {
            Step::Idle => None,
            Step::Wait => Some(every),
            Step::Agree(_) | Step::Complete => match take(&member, step).await {
                Ok(()) => continue,
                Err(error) => {
                    tracing::debug!(%error, ?step, "cannot commit the cluster version change; retrying");
                    Some(RETRY)
                }
            },
        };
        let pause = async {
            match pause {
                Some(pause) => tokio::time::sleep(pause).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = pause => {}
            () = member.applied.version.notified() => {}
            ended = leadership.changed() => if ended.is_err() { return },
        }
    }
}

async fn next(member: &Member) -> Step {
    let (cluster, target) = agreed(member);
    let own = Version::own();
    let known = VersionInputs { cluster, target, own, members: None };
    // Only a `Wait` can change with the other members' versions, so fetch them only then.
    match decide(known) {
        Step::Wait => {
            let members = ask_all(member, own).await;
            decide(VersionInputs { members: members.as_deref(), ..known })
        }
        step => step,
    }
}

/// The versions of all members but the replicas that are down; `None` if any of them does not respond.
async fn ask_all(member: &Member, own: Version) -> Option<Vec<Version>> {
    let mut members = member.node.members();
    members.retain(|other| !other.is_replica || member.is_alive(other.id) != Some(false));
    let others = members.iter().filter(|other| other.id != member.node.member_id());
    let answers = others.map(|other| {
        let asked = member.node.call_member(
            other.id,
            PeerRequest::Version as u8,
            Bytes::new(),
            RESPONSE_TIMEOUT,
        );
        async move { Version::parse(std::str::from_utf8(&asked.await.ok()?).ok()?) }
    });
    let others: Option<Vec<Version>> =
        futures::future::join_all(answers).await.into_iter().collect();
    let mut versions = others?;
    versions.push(own);
    Some(versions)
}

async fn take(member: &Member, step: Step) -> Result<(), Error> {
    match step {
        Step::Agree(version) => {
            member.node.propose_op(Op::ClusterVersion(version.to_string())).await?;
            tracing::info!(%version, "set the cluster version");
        }
        Step::Complete => {
            member.node.propose_op(Op::Downgrade(None)).await?;
            tracing::info!("the downgrade is complete");
        }
        Step::Idle | Step::Wait => {}
    }
    Ok(())
}
