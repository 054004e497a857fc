//! The lineage in a cluster's membership state, and its encoding.
//!
//! The recovered cluster has a new ID. Its members tell any member of the old cluster about the recovery, and that
//! member stops. Each former member may rejoin once without being added manually.

use bytes::{Bytes, BytesMut};
use lineage::{Amendment, History, Record};

use crate::model::codec::{DecodeError, Wire, wire_json, wire_struct};
use crate::model::types::{Peer, StoredMembership};

/// Maximum number of parent cluster IDs. The oldest are dropped.
const PARENTS_MAX: usize = 64;

/// Maximum number of missing members. A cluster has at most seven voters, plus some learners.
const MISSING_MAX: usize = 64;

/// Where a cluster comes from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lineage {
    /// The IDs of the superseded clusters, newest last.
    pub parents: Vec<u64>,
    /// The members of the superseded clusters that have not rejoined.
    pub missing: Vec<MissingMember>,
    /// Absent from data that was stored before release 0.6.
    pub record: Record,
}

/// A member of a parent cluster that has not rejoined.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingMember {
    /// The member's former ID.
    pub id: u64,
    /// The member's former peer URLs.
    pub peer_urls: Vec<String>,
}

impl Lineage {
    /// The lineage of the cluster that comes after `parent`, of which `lost` are missing.
    pub(crate) fn after<'a>(
        &self,
        parent: u64,
        lost: impl Iterator<Item = (u64, &'a Peer)>,
    ) -> Self {
        let lost = lost.map(|(id, peer)| MissingMember { id, peer_urls: peer.peer_urls.clone() });
        let parents = self.parents.iter().copied().chain([parent]).collect();
        let missing = self.missing.iter().cloned().chain(lost).collect();
        let mut record = self.record.clone();
        record.replace(parent);
        record.began_s = Some(host::unix_time_s());
        let (parents, missing) = (newest(parents, PARENTS_MAX), newest(missing, MISSING_MAX));
        Self { parents, missing, record }
    }

    /// Whether this cluster supersedes `cluster`.
    pub(crate) fn is_recovered_from(&self, cluster: u64) -> bool {
        self.parents.contains(&cluster)
    }

    /// Whether a missing member had this ID or one of these peer URLs.
    pub(crate) fn misses(&self, id: u64, peer_urls: &[String]) -> bool {
        let is_it =
            |missing: &MissingMember| missing.id == id || is_one_of(&missing.peer_urls, peer_urls);
        self.missing.iter().any(is_it)
    }

    /// Encodes even an empty lineage, so that more can follow.
    pub(crate) fn put_whole(&self, buffer: &mut BytesMut) {
        self.parents.put(buffer);
        self.missing.put(buffer);
        self.record.put(buffer);
    }

    /// Drops the missing members that have rejoined. If one is removed later, it stays out like any removed member.
    pub(crate) fn mark_rejoined(&mut self, members: &StoredMembership) {
        let is_there = |missing: &MissingMember| {
            members.nodes().any(|(_, peer)| is_one_of(&missing.peer_urls, &peer.peer_urls))
        };
        self.missing.retain(|missing| !is_there(missing));
    }
}

fn is_one_of(urls: &[String], others: &[String]) -> bool {
    urls.iter().any(|url| others.contains(url))
}

fn newest<T>(mut all: Vec<T>, count_max: usize) -> Vec<T> {
    all.split_off(all.len().saturating_sub(count_max))
}

wire_struct!(MissingMember { id, peer_urls });

/// Always encoded last, and omitted if empty.
impl Wire for Lineage {
    fn put(&self, buffer: &mut BytesMut) {
        if *self != Self::default() {
            self.put_whole(buffer);
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        if bytes.is_empty() {
            return Ok(Self::default());
        }
        let (parents, missing) = (Vec::parse(bytes)?, Vec::parse(bytes)?);
        let record = if bytes.is_empty() {
            Record::of_earlier_release(&parents)
        } else {
            Record::parse(bytes)?
        };
        Ok(Self { parents, missing, record })
    }
}

wire_json!(Record);
wire_json!(History);
wire_json!(Amendment);

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::model::types::Membership;

    fn peer(url: &str) -> Peer {
        Peer { peer_urls: vec![url.to_owned()], ..Peer::default() }
    }

    #[test]
    fn lost_member_is_listed_as_missing_until_it_rejoins() {
        let (b, c) = (peer("http://b:1"), peer("http://c:1"));
        let mut lineage = Lineage::default().after(7, [(2, &b), (3, &c)].into_iter());
        assert!(lineage.is_recovered_from(7) && !lineage.is_recovered_from(8));
        assert!(
            lineage.misses(2, &[]) && lineage.misses(99, &c.peer_urls) && !lineage.misses(1, &[])
        );
        let nodes = BTreeMap::from([(1, peer("http://a:1")), (5, b.clone())]);
        let members = Membership::new(vec![BTreeSet::from([1])], nodes).unwrap();
        lineage.mark_rejoined(&StoredMembership::new(None, members));
        assert!(!lineage.misses(2, &b.peer_urls) && lineage.misses(3, &[]));

        let again = lineage.after(8, [(5, &b)].into_iter());
        assert_eq!(again.parents, [7, 8]);
        assert!(again.misses(3, &[]) && again.misses(5, &[]));
        assert_eq!(Lineage::parse(&mut again.to_bytes()), Ok(again));
        assert_eq!(Lineage::default().to_bytes().len(), 0);
    }
}
