//! Admission checks that run before a request's message is decoded.

use api::Error;
use raft::VotingStatus;

use crate::member::model::core::Core;
use transport::rpc::method::Method;
use transport::rpc::status::Failure;

/// Runs the admission checks that do not depend on the request message.
///
/// # Errors
/// Those of [`admit_voter`]; `NoLeader` if the client requires a leader; `Corrupt` during a CORRUPT alarm.
pub async fn admit(core: &Core, method: Method, requires_leader: bool) -> Result<(), Failure> {
    serves(method, || core.voting_status()).map_err(|error| core.unprocessed(error))?;
    if requires_leader && !core.has_leader() {
        // A renewal needs nothing of this member's raft, and a client with no other endpoint would lose its lease.
        let can_renew = method == Method::LeaseKeepAlive && core.node.hears_of_leader();
        if !can_renew {
            return Err(Error::NoLeader.into());
        }
    }
    if touches_keys_or_leases(method) {
        check_not_corrupt(core).await?;
    }
    Ok(())
}

/// Rejects a request for keys or leases while this member is fenced.
///
/// # Errors
/// `Corrupt`.
pub async fn check_not_corrupt(core: &Core) -> Result<(), Error> {
    if core.is_corrupt() {
        core.catch_up().await;
    }
    if core.is_corrupt() { Err(Error::Corrupt) } else { Ok(()) }
}

/// Whether the method is a single command or read. Other methods may have had an effect before one of their
/// commands is rejected, so a retry on another member could repeat that effect.
pub fn is_one_step(method: Method) -> bool {
    matches!(method.service(), "etcdserverpb.KV" | "etcdserverpb.Lease")
}

fn touches_keys_or_leases(method: Method) -> bool {
    matches!(
        method.service(),
        "etcdserverpb.KV" | "etcdserverpb.Lease" | "v3lockpb.Lock" | "v3electionpb.Election"
    )
}

/// Admits a read. A learner serves only serializable reads; linearizable reads require a voter or a replica.
///
/// # Errors
/// Those of [`admit_voter`].
pub fn admit_read(core: &Core, serializable: bool) -> Result<(), Error> {
    reads(serializable, || core.voting_status()).map_err(|error| core.unprocessed(error))
}

/// Admits a request that needs the cluster, which voters and replicas serve. A member that is being removed still
/// serves local data, like a learner: its removal may never commit, and it may then hold the last copy.
///
/// # Errors
/// `NotSupportedForLearner`, `Stopped`.
pub fn admit_voter(core: &Core) -> Result<(), Error> {
    votes(core.voting_status())
}

fn serves(method: Method, voting_status: impl Fn() -> VotingStatus) -> Result<(), Error> {
    if method.served_by_learner() {
        return Ok(());
    }
    match voting_status() {
        VotingStatus::Removed | VotingStatus::Joining if method.is_local() => Ok(()),
        voting_status => votes(voting_status),
    }
}

fn reads(serializable: bool, voting_status: impl Fn() -> VotingStatus) -> Result<(), Error> {
    if serializable { Ok(()) } else { votes(voting_status()) }
}

fn votes(voting_status: VotingStatus) -> Result<(), Error> {
    match voting_status {
        VotingStatus::Voter | VotingStatus::Replica => Ok(()),
        VotingStatus::Learner | VotingStatus::Joining => Err(Error::NotSupportedForLearner),
        VotingStatus::Removed => Err(Error::Stopped),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Methods that a learner serves.
    const LEARNER_METHODS: [Method; 9] = [
        Method::MemberList,
        Method::Range,
        Method::RangeStream,
        Method::Status,
        Method::Snapshot,
        Method::Defragment,
        Method::Usage,
        Method::UsageV2,
        Method::Top,
    ];

    /// Other methods that are served from local state.
    const LOCAL_METHODS: [Method; 4] = [Method::Watch, Method::Alarm, Method::Hash, Method::HashKv];

    /// Methods that need consensus.
    const CONSENSUS_METHODS: [Method; 9] = [
        Method::Put,
        Method::DeleteRange,
        Method::Txn,
        Method::Compact,
        Method::LeaseGrant,
        Method::Lock,
        Method::MemberAdd,
        Method::AuthEnable,
        Method::MoveLeader,
    ];

    fn each(voting_status: VotingStatus, refusal: &Result<(), Error>) {
        for method in LEARNER_METHODS {
            assert_eq!(serves(method, || voting_status), Ok(()), "{voting_status:?}: {method:?}");
        }
        for method in CONSENSUS_METHODS {
            assert_eq!(serves(method, || voting_status), *refusal, "{voting_status:?}: {method:?}");
        }
        assert_eq!(reads(true, || voting_status), Ok(()), "{voting_status:?}");
        assert_eq!(reads(false, || voting_status), *refusal, "{voting_status:?}");
    }

    /// The error must differ from a learner's: it makes clients switch to another member.
    #[test]
    fn removed_member_serves_local_state_and_rejects_consensus_requests() {
        each(VotingStatus::Removed, &Err(Error::Stopped));
        assert!(
            LOCAL_METHODS.iter().all(|method| serves(*method, || VotingStatus::Removed).is_ok())
        );
        each(VotingStatus::Joining, &Err(Error::NotSupportedForLearner));
        assert!(
            LOCAL_METHODS.iter().all(|method| serves(*method, || VotingStatus::Joining).is_ok())
        );
    }

    #[test]
    fn learner_serves_the_methods_of_etcd_and_defragment_and_voter_serves_all() {
        each(VotingStatus::Learner, &Err(Error::NotSupportedForLearner));
        let refused = Err(Error::NotSupportedForLearner);
        assert!(
            LOCAL_METHODS.iter().all(|method| serves(*method, || VotingStatus::Learner) == refused)
        );
        each(VotingStatus::Voter, &Ok(()));
        each(VotingStatus::Replica, &Ok(()));
    }
}
