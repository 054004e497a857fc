//! Admission checks that run before a request's message is decoded.

use api::Error;
use raft::Suffrage;

use crate::member::Member;
use transport::rpc::method::Method;
use transport::rpc::status::Failure;

/// Runs the admission checks that do not depend on the request message.
///
/// # Errors
/// Those of [`admit_voter`]; `NoLeader` if the client requires a leader; `Corrupt` during a CORRUPT alarm.
pub fn admit(member: &Member, method: Method, requires_leader: bool) -> Result<(), Failure> {
    serves(method, || member.suffrage()).map_err(|error| member.unprocessed(error))?;
    if requires_leader && !member.has_leader() {
        return Err(Error::NoLeader.into());
    }
    if member.applied.is_corrupt() && touches_keys_or_leases(method) {
        return Err(Error::Corrupt.into());
    }
    Ok(())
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

/// Admits a read. A learner serves only serializable reads; linearizable reads require a voter.
///
/// # Errors
/// Those of [`admit_voter`].
pub fn admit_read(member: &Member, serializable: bool) -> Result<(), Error> {
    reads(serializable, || member.suffrage()).map_err(|error| member.unprocessed(error))
}

/// Admits a request that needs the cluster, which only voters serve. A member that is being removed still
/// serves local data, like a learner: its removal may never commit, and it may then hold the last copy.
///
/// # Errors
/// `NotSupportedForLearner`, `Stopped`.
pub fn admit_voter(member: &Member) -> Result<(), Error> {
    votes(member.suffrage())
}

fn serves(method: Method, suffrage: impl Fn() -> Suffrage) -> Result<(), Error> {
    if method.served_by_learner() {
        return Ok(());
    }
    match suffrage() {
        Suffrage::Removed | Suffrage::Joiner if method.is_local() => Ok(()),
        suffrage => votes(suffrage),
    }
}

fn reads(serializable: bool, suffrage: impl Fn() -> Suffrage) -> Result<(), Error> {
    if serializable { Ok(()) } else { votes(suffrage()) }
}

fn votes(suffrage: Suffrage) -> Result<(), Error> {
    match suffrage {
        Suffrage::Voter => Ok(()),
        Suffrage::Learner | Suffrage::Joiner => Err(Error::NotSupportedForLearner),
        Suffrage::Removed => Err(Error::Stopped),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Methods that a learner serves.
    const SHOWS: [Method; 4] =
        [Method::Range, Method::RangeStream, Method::Status, Method::Snapshot];

    /// Other methods that are served from local state.
    const KNOWS: [Method; 6] = [
        Method::Watch,
        Method::MemberList,
        Method::Alarm,
        Method::Hash,
        Method::HashKv,
        Method::Defragment,
    ];

    /// Methods that need consensus.
    const ASKS: [Method; 9] = [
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

    fn each(suffrage: Suffrage, refusal: &Result<(), Error>) {
        for method in SHOWS {
            assert_eq!(serves(method, || suffrage), Ok(()), "{suffrage:?}: {method:?}");
        }
        for method in ASKS {
            assert_eq!(serves(method, || suffrage), *refusal, "{suffrage:?}: {method:?}");
        }
        assert_eq!(reads(true, || suffrage), Ok(()), "{suffrage:?}");
        assert_eq!(reads(false, || suffrage), *refusal, "{suffrage:?}");
    }

    /// The error must differ from a learner's: it makes clients switch to another member.
    #[test]
    fn removed_member_serves_local_state_and_rejects_consensus_requests() {
        each(Suffrage::Removed, &Err(Error::Stopped));
        assert!(KNOWS.iter().all(|method| serves(*method, || Suffrage::Removed).is_ok()));
        each(Suffrage::Joiner, &Err(Error::NotSupportedForLearner));
        assert!(KNOWS.iter().all(|method| serves(*method, || Suffrage::Joiner).is_ok()));
    }

    #[test]
    fn learner_serves_the_same_methods_as_in_etcd_and_voter_serves_all() {
        each(Suffrage::Learner, &Err(Error::NotSupportedForLearner));
        let refused = Err(Error::NotSupportedForLearner);
        assert!(KNOWS.iter().all(|method| serves(*method, || Suffrage::Learner) == refused));
        each(Suffrage::Voter, &Ok(()));
    }
}
