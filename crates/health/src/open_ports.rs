//! The ports of a member that anyone on the network can use.

use serde::{Deserialize, Serialize};

/// Which ports listen beyond loopback and ask for no credentials.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OpenPorts {
    /// Anyone can read and write all keys.
    pub client: bool,
    /// Anyone can join, and receives all keys.
    pub peer: bool,
}

impl OpenPorts {
    /// Whether both ports are protected.
    pub fn is_empty(&self) -> bool {
        !self.client && !self.peer
    }

    /// One line with the remedy.
    pub fn advice(self, member: &str) -> String {
        let ports = match (self.client, self.peer) {
            (true, true) => "client and peer ports",
            (true, false) => "client port",
            (false, _) => "peer port",
        };
        format!(
            "anyone who reaches the {ports} of member {member} can read and change all keys: enable \
             authentication, or require certificates with TLS"
        )
    }
}

/// One line with the remedy for [`Finding::NoJoinProof`](crate::Finding::NoJoinProof).
pub fn join_proof_advice(member: &str) -> String {
    format!(
        "member {member} cannot rejoin by itself if it loses its data, because clients need credentials: give every \
         member the same --join-password-file, or peer certificates"
    )
}
