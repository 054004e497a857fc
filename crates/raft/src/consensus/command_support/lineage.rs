//! Whether the members store the record of lineage, which releases before 0.6 drop.

use bytes::Bytes;
use lineage::HexId;

use crate::consensus::Shared;
use crate::peer::LinkError;

/// Stands for the record of lineage where the query has a command kind. No command may get this kind.
pub(crate) const LINEAGE_QUERY: &[u8] = &[254];

/// What the started members say about the record of lineage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LineageSupport {
    /// Every member stores it. Holds the identity, if any member has one.
    Complete(Option<HexId>),
    /// A member does not respond.
    Unconfirmed,
    /// A member runs an earlier release.
    Lacking,
}

impl Shared {
    /// The response to [`LINEAGE_QUERY`]: 1, and the identity if this member has one.
    pub(crate) fn confirm_lineage(&self) -> Bytes {
        let identity = self.local.machine.membership.read().lineage.record.identity;
        [1].into_iter().chain(identity.into_iter().flat_map(|id| id.0.to_le_bytes())).collect()
    }

    /// Asks every member that has started.
    pub(crate) async fn lineage_support(&self) -> LineageSupport {
        let started = self.members().into_iter().filter(|member| member.is_started());
        let members = Vec::from_iter(started.map(|member| member.id.0));
        support_of(self.ask_about_support(&members, LINEAGE_QUERY).await)
    }
}

fn support_of(responses: Vec<Result<Bytes, LinkError>>) -> LineageSupport {
    let (mut is_confirmed, mut identity) = (!responses.is_empty(), None);
    for response in responses {
        match response.as_deref() {
            Ok([1, rest @ ..]) => {
                identity = identity.or(rest.try_into().ok().map(u64::from_le_bytes).map(HexId));
            }
            Ok(_) | Err(LinkError::Failed(_)) => return LineageSupport::Lacking,
            Err(LinkError::NotSent(_) | LinkError::Unknown(_)) => is_confirmed = false,
        }
    }
    if is_confirmed { LineageSupport::Complete(identity) } else { LineageSupport::Unconfirmed }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identity_of_any_member_is_reported_and_an_earlier_release_outweighs_silence() {
        let says = |bytes: &'static [u8]| Ok(Bytes::from_static(bytes));
        let silent = || Err(LinkError::Unknown("no response in time"));
        let with_identity = says(&[1, 7, 0, 0, 0, 0, 0, 0, 0]);
        assert_eq!(support_of(vec![says(&[1])]), LineageSupport::Complete(None));
        assert_eq!(
            support_of(vec![says(&[1]), with_identity]),
            LineageSupport::Complete(Some(HexId(7)))
        );
        assert_eq!(support_of(vec![says(&[1]), silent()]), LineageSupport::Unconfirmed);
        assert_eq!(support_of(vec![silent(), says(&[0])]), LineageSupport::Lacking);
        assert_eq!(support_of(Vec::new()), LineageSupport::Unconfirmed);
    }
}
