//! openraft's type configuration: what an entry, a vote and a node are here.

use openraft::impls::leader_id_std::LeaderId;
use openraft::impls::{BoxedErrorSource, InlineBatch};
use openraft::raft::responder::Responder;
use openraft::type_config::alias;
use openraft::vote::RaftLeaderId;
use openraft::{EntryPayload, OptionalSend, RaftTypeConfig};
use store::Command;

/// One leader per term, as etcd's `raft_term` promises (`leader_id_std`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TypeConfig;

impl RaftTypeConfig for TypeConfig {
    type D = Command;
    type R = ();
    type NodeId = u64;
    type Node = Peer;
    type Term = u64;
    type LeaderId = LeaderId<u64, u64>;
    type Vote = openraft::Vote<Self::LeaderId>;
    type Membership = Membership;
    type MembershipEdit = openraft::ChangeMembers<u64, Peer>;
    type Payload = EntryPayload<Command, Membership>;
    type Entry = openraft::Entry<<Self::LeaderId as RaftLeaderId>::Committed, Self::Payload>;
    type Responder<T>
        = ProposalResponder<T>
    where
        T: OptionalSend + 'static;
    type Batch<T>
        = InlineBatch<T>
    where
        T: OptionalSend + 'static;
    type AsyncRuntime = crate::model::runtime::Runtime;
    type ErrorSource = BoxedErrorSource;
}

pub(crate) type Entry = <TypeConfig as RaftTypeConfig>::Entry;
pub(crate) type LogId = alias::LogIdOf<TypeConfig>;
pub(crate) type Vote = alias::VoteOf<TypeConfig>;
pub(crate) type Membership = openraft::Membership<u64, Peer>;
pub(crate) type StoredMembership = alias::StoredMembershipOf<TypeConfig>;
pub(crate) type SnapshotMeta = alias::SnapshotMetaOf<TypeConfig>;
pub(crate) type Payload = <TypeConfig as RaftTypeConfig>::Payload;

/// A member's record in the raft membership.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Peer {
    /// The member's peer URLs.
    pub(crate) peer_urls: Vec<String>,
    /// The member was added as a voter and is listed as one, although it votes only once it has caught up.
    pub(crate) becomes_voter: bool,
    /// Identifies the member's data directory. Set by its join request, or else by the leader once known.
    pub(crate) incarnation: Option<[u8; 16]>,
}

/// Runs a closure with the result of a proposal.
///
/// The outcome of an applied command goes directly from the state machine to the local waiter. This responder
/// exists for proposals that never reach the state machine.
pub(crate) struct ProposalResponder<T>(Box<dyn FnOnce(T) + Send>);

impl<T> ProposalResponder<T> {
    pub(crate) fn new(finish: impl FnOnce(T) + Send + 'static) -> Self {
        Self(Box::new(finish))
    }
}

impl<T> Responder<TypeConfig, T> for ProposalResponder<T>
where
    T: OptionalSend + 'static,
{
    fn on_complete(self, result: T) {
        (self.0)(result);
    }
}
