//! Which backups are this cluster's. A host keeps its backups when it moves to another cluster, and two clusters with the
//! same first address have the same ID.

use lineage::{Ancestry, Relation};

use super::deployment::Deployment;
use super::remote::backups::Backup;
use super::survey::Survey;

/// What a backup's cluster is to this one, from the closest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kinship {
    /// This cluster, under its present ID or an earlier one.
    Own,
    /// A copy of this cluster, the original of this copy, or a cluster whose release has recorded too little to tell.
    Possible,
    /// Another cluster.
    Unrelated,
}

/// This directory's cluster.
pub struct OwnCluster {
    ancestry: Ancestry,
    former_ids: Vec<u64>,
    /// A member serves, so no recovery can be unknown.
    is_current: bool,
}

impl OwnCluster {
    /// `None` if this directory has never had a cluster.
    pub fn of(deployment: &Deployment, survey: &Survey) -> Option<Self> {
        let (state, view) = (&deployment.state, survey.view());
        let id = parse_id(view.map_or(&state.cluster_id, |view| &view.cluster_id).as_ref()?)?;
        let recorded = view.map_or(&state.lineage, |view| &view.lineage).clone();
        let recorded = recorded.filter(|lineage| lineage.cluster_id.0 == id);
        let recovered_from = view.iter().flat_map(|view| &view.recovered_from);
        let former = state.former_cluster_ids.iter().chain(&state.cluster_id).chain(recovered_from);
        Some(Self {
            ancestry: recorded.unwrap_or_else(|| Ancestry::of_ids(id, &[])),
            former_ids: former.filter_map(|id| parse_id(id)).collect(),
            is_current: view.is_some(),
        })
    }

    pub fn kinship(&self, backup: &Backup) -> Kinship {
        let Some(id) = parse_id(&backup.cluster_id) else { return Kinship::Possible };
        let theirs = backup.lineage.clone().unwrap_or_else(|| Ancestry::of_ids(id, &[]));
        let is_unrelated = theirs.is_certainly_unrelated_to(&self.ancestry);
        match theirs.relation_to(&self.ancestry) {
            Relation::Same => Kinship::Own,
            Relation::Descendant if !self.is_current && !self.was_restored_into(&theirs) => {
                Kinship::Own
            }
            // A restore from another cluster's snapshot changes the identity, but not whose backups these are.
            _ if self.former_ids.contains(&id) && id != self.ancestry.cluster_id.0 => Kinship::Own,
            _ if is_unrelated => Kinship::Unrelated,
            _ => Kinship::Possible,
        }
    }

    /// Whether a restore lies between this cluster and `descendant`, which may then be a drill. A snapshot has no log position.
    fn was_restored_into(&self, descendant: &Ancestry) -> bool {
        let ancestors = descendant.ancestors.iter();
        let since =
            ancestors.skip_while(|ancestor| ancestor.cluster_id != self.ancestry.cluster_id);
        since.filter_map(|ancestor| ancestor.end).any(|end| end.last.position.is_none())
    }
}

fn parse_id(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}

#[cfg(test)]
mod tests {
    use lineage::{End, HexId, Mark};

    use super::*;

    fn ancestry(id: u64, identity: u64, parents: &[u64]) -> Ancestry {
        Ancestry { identity: Some(HexId(identity)), ..Ancestry::of_ids(id, parents) }
    }

    #[test]
    fn unrecorded_recovery_is_this_cluster_and_a_restored_copy_is_not() {
        let own =
            OwnCluster { ancestry: ancestry(2, 9, &[]), former_ids: vec![2], is_current: false };
        for (position, expected) in [(Some((3, 40)), Kinship::Own), (None, Kinship::Possible)] {
            let (mut theirs, last) = (ancestry(4, 9, &[2]), Mark { position, ..Mark::default() });
            theirs.ancestors[0].end = Some(End { last, committed: last });
            let backup =
                Backup { cluster_id: "4".to_owned(), lineage: Some(theirs), ..Backup::default() };
            assert_eq!(own.kinship(&backup), expected);
        }
    }

    #[test]
    fn only_backups_of_this_directorys_clusters_are_its_own() {
        let own = OwnCluster {
            ancestry: ancestry(2, 9, &[1]),
            former_ids: vec![1, 2, 3],
            is_current: true,
        };
        for (what, id, lineage, expected) in [
            ("the same", 2, Some(ancestry(2, 9, &[1])), Kinship::Own),
            ("the same, of an earlier release", 2, None, Kinship::Own),
            ("before two restores", 3, Some(ancestry(3, 9, &[1])), Kinship::Own),
            ("a drill", 4, Some(ancestry(4, 9, &[1, 2])), Kinship::Possible),
            ("unknown, of an earlier release", 5, None, Kinship::Possible),
            ("staging", 5, Some(ancestry(5, 8, &[])), Kinship::Unrelated),
            ("staging at the same address", 2, Some(ancestry(2, 8, &[])), Kinship::Unrelated),
        ] {
            let backup = Backup { cluster_id: format!("{id:x}"), lineage, ..Backup::default() };
            assert_eq!(own.kinship(&backup), expected, "{what}");
        }
    }
}
