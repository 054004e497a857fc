//! A hash of each part of the replicated state, cheap enough to take after every applied batch.

use std::hash::{DefaultHasher, Hash, Hasher};

use raft::Node;
use store::Store;

/// The hash of each part, with its name.
pub struct Fingerprint(Vec<(&'static str, u64)>);

impl Fingerprint {
    /// Covers the keys by their number and size. [`store::HashKv`] covers their content.
    pub fn of_store(store: &Store) -> Self {
        let v2 = store.v2();
        Self(vec![
            ("revision", hash(store.current_revision())),
            ("compaction revision", hash(store.compact_revision())),
            ("keys", hash((store.keys_total(), store.bytes_in_use()))),
            ("leases", leases(store)),
            ("lease checkpoints", lease_checkpoints(store)),
            ("users and roles", auth(store)),
            ("alarms", hash(store.alarms())),
            ("member attributes", member_attributes(store)),
            ("v2 keys", hash((v2.index().0, v2.hash_at(v2.index()), v2.events().count()))),
        ])
    }

    pub fn of_member(node: &Node) -> Self {
        let mut fingerprint = node.store().read(Self::of_store);
        let removed: Vec<u64> = node.tombstones().iter().map(|tombstone| tombstone.id.0).collect();
        fingerprint.0.push(("membership", hash((node.voters(), removed, node.parents()))));
        fingerprint
    }

    /// The name of the first part that both have, and in which they differ.
    pub fn difference(&self, other: &Self) -> Option<&'static str> {
        let mut parts = self.0.iter().zip(&other.0);
        parts.find(|(own, other)| own != other).map(|((name, _), _)| *name)
    }
}

fn leases(store: &Store) -> u64 {
    let mut hasher = DefaultHasher::new();
    for (id, ttl_s) in store.leases() {
        (id, ttl_s).hash(&mut hasher);
        store.lease_keys(id).for_each(|key| key.hash(&mut hasher));
    }
    hasher.finish()
}

fn lease_checkpoints(store: &Store) -> u64 {
    let checkpoints = store.lease_checkpoints();
    let clock = checkpoints.clock.map(|clock| (clock.now_ms, clock.is_confirmed));
    hash((clock, &checkpoints.deadlines_ms))
}

fn auth(store: &Store) -> u64 {
    let (auth, mut hasher) = (store.auth(), DefaultHasher::new());
    (auth.is_enabled(), auth.revision()).hash(&mut hasher);
    for user in auth.users() {
        (&user.name, &user.password.0, user.no_password, &user.roles).hash(&mut hasher);
    }
    for role in auth.roles() {
        (&role.name, role.permissions.to_vec()).hash(&mut hasher);
    }
    hasher.finish()
}

fn member_attributes(store: &Store) -> u64 {
    let mut hasher = DefaultHasher::new();
    for attributes in store.members() {
        (attributes.member.0, attributes.name, attributes.client_urls).hash(&mut hasher);
    }
    hasher.finish()
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
