//! Which identity the members have recorded for their cluster, so that a leader assigns no second one.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use lineage::HexId;
use tokio::time::timeout;

use crate::consensus::Shared;
use crate::peer::PING;

/// The payload of a [`PING`] that also asks for the identity.
const IDENTITY_QUERY: &[u8] = &[254];

/// The first byte of every response to a [`PING`]. To a member of protocol 6 it confirms support for any command.
const YES: u8 = 1;

/// How long a member may take to connect and respond.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(500);

/// What the started members say about the cluster's identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecordedIdentity {
    /// A member has this identity.
    Known(HexId),
    /// No member has one.
    Missing,
    /// A member does not respond.
    Unconfirmed,
}

impl Shared {
    /// The response to a [`PING`] with this payload.
    pub(super) fn answer_ping(&self, payload: &[u8]) -> Bytes {
        let mut response = vec![YES];
        if payload == IDENTITY_QUERY
            && let Some(identity) = self.local.machine.membership.read().lineage.record.identity
        {
            response.extend(identity.0.to_le_bytes());
        }
        response.into()
    }

    /// Asks every member that has started.
    pub(crate) async fn recorded_identity(&self) -> RecordedIdentity {
        let started = self.members().into_iter().filter(|member| member.is_started());
        let queries = started.map(async |member| {
            let query = Bytes::from_static(IDENTITY_QUERY);
            // The limit of a call does not cover connecting.
            let call = self.call(member.id.0, PING, query, RESPONSE_TIMEOUT);
            timeout(RESPONSE_TIMEOUT, call).await.ok()?.ok()
        });
        identity_in(&join_all(queries).await)
    }
}

fn identity_in(responses: &[Option<Bytes>]) -> RecordedIdentity {
    if responses.is_empty() || responses.contains(&None) {
        return RecordedIdentity::Unconfirmed;
    }
    let identity = responses.iter().flatten().find_map(|response| {
        let identity = response.strip_prefix(&[YES])?.try_into().ok()?;
        Some(HexId(u64::from_le_bytes(identity)))
    });
    identity.map_or(RecordedIdentity::Missing, RecordedIdentity::Known)
}

#[cfg(test)]
mod tests {
    use store::CommandKind;

    use super::*;
    use crate::harness::cluster;

    #[test]
    fn identity_of_any_member_counts_once_all_have_responded() {
        let without = Some(Bytes::from_static(&[1]));
        let with = Some(Bytes::from_static(&[1, 7, 0, 0, 0, 0, 0, 0, 0]));
        assert_eq!(identity_in(&[without.clone(), without.clone()]), RecordedIdentity::Missing);
        assert_eq!(identity_in(&[without.clone(), with]), RecordedIdentity::Known(HexId(7)));
        assert_eq!(identity_in(&[without, None]), RecordedIdentity::Unconfirmed);
        assert_eq!(identity_in(&[]), RecordedIdentity::Unconfirmed);
    }

    /// A member of protocol 6 asks before the first v2 key and before each change of a limit, also about a silent member.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn query_for_the_support_of_a_command_is_confirmed() {
        let (_, members) = cluster(1, 100_000, 100_000).await;
        for kind in [CommandKind::V2 as u8, CommandKind::Limit as u8] {
            for query in [&[kind][..], &[kind, 7, 0, 0, 0, 0, 0, 0, 0]] {
                assert_eq!(members[0].node.shared().answer_ping(query)[..], [1]);
            }
        }
    }
}
