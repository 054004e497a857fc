//! Where a member stands and which role it wants. These are each member's own settings, and not part of the replicated
//! state: members learn them from each other's echo responses.

use bytes::{Bytes, BytesMut};

use crate::model::codec::{DecodeError, Wire, wire_struct};

/// The leader priority of a member that sets none, and of release 0.6.
pub const PRIORITY_DEFAULT: u8 = 1;

/// A member's zone, leader priority and role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placement {
    /// Satisfies [`health::is_zone_name`].
    pub zone: Option<String>,
    /// A leader hands over to a voter with a higher priority. A voter with 0 is a tiebreaker.
    pub leader_priority: u8,
    /// Whether the member votes.
    pub role: WantedRole,
    /// While this member leads, members beyond this number of voters are replicas.
    pub voters_max: Option<u8>,
}

/// Whether a member wants to vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WantedRole {
    /// The member votes. If an operator has added it as a learner, it is one as in etcd.
    Voter = 0,
    /// The member votes if the cluster has a vacancy, and is a replica until then.
    Either = 1,
    /// The member is a replica. It votes only while the cluster cannot do without it, as after a recovery.
    Replica = 2,
}

impl Default for Placement {
    fn default() -> Self {
        Self {
            zone: None,
            leader_priority: PRIORITY_DEFAULT,
            role: WantedRole::Voter,
            voters_max: None,
        }
    }
}

impl Placement {
    /// Whether the member exists for its vote alone: no client is sent to it, and no write waits for it.
    pub fn is_tiebreaker(&self) -> bool {
        self.leader_priority == 0 && self.role != WantedRole::Replica
    }

    /// The priority that counts. A voter that wants to be a replica must stop leading before it can become one.
    pub(crate) fn priority(&self) -> u8 {
        if self.role == WantedRole::Replica { 0 } else { self.leader_priority }
    }
}

impl Wire for Placement {
    fn put(&self, buffer: &mut BytesMut) {
        self.zone.put(buffer);
        self.leader_priority.put(buffer);
        (self.role as u8).put(buffer);
        self.voters_max.put(buffer);
    }

    /// A role that a later release adds counts as that of a voter, which a leader never changes.
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        Ok(Self {
            zone: Option::<String>::parse(bytes)?.filter(|zone| health::is_zone_name(zone)),
            leader_priority: u8::parse(bytes)?,
            role: match u8::parse(bytes)? {
                1 => WantedRole::Either,
                2 => WantedRole::Replica,
                _ => WantedRole::Voter,
            },
            voters_max: Option::parse(bytes)?,
        })
    }
}

/// For how many more milliseconds leadership stays where it is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct BackoffLeft {
    /// Against priorities, after a leader has decided on a transfer. A tiebreaker that leads ignores it.
    pub(crate) automatic_ms: u64,
    /// Against priorities, after an operator has chosen the leader.
    pub(crate) operator_ms: u64,
    /// The member that the operator has chosen.
    pub(crate) chosen: u64,
    /// Against another transfer because of the leader's links.
    pub(crate) links_ms: u64,
}

wire_struct!(BackoffLeft { automatic_ms, operator_ms, chosen, links_ms });

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placement_round_trips_without_a_zone_that_could_forge_a_line() {
        let zone = Some("east".to_owned());
        let sent =
            Placement { zone, leader_priority: 9, role: WantedRole::Either, voters_max: Some(3) };
        assert_eq!(Placement::parse(&mut sent.to_bytes()), Ok(sent.clone()));
        let forged = Placement { zone: Some("a\nb".to_owned()), ..sent.clone() };
        assert_eq!(Placement::parse(&mut forged.to_bytes()), Ok(Placement { zone: None, ..sent }));
    }
}
