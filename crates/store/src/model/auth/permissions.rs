//! The permissions of one role. Every change of a role goes to the database as a new copy, so copies share most of their memory.

use std::sync::Arc;

use api::authpb::Permission;

/// The most permissions that a grant or a revocation copies.
const CHUNK_PERMISSIONS_MAX: usize = 64;

/// Permissions in order of key, then of range end. No two have the same range.
#[derive(Clone, Debug, Default)]
pub struct RolePermissions {
    /// None is empty.
    chunks: Vec<Arc<Vec<Permission>>>,
    /// What the last change has copied, in bytes.
    copied_bytes: usize,
}

impl RolePermissions {
    /// All permissions, in order.
    pub fn iter(&self) -> impl Iterator<Item = &Permission> {
        self.chunks.iter().flat_map(|chunk| chunk.iter())
    }

    /// All permissions, in order.
    pub fn to_vec(&self) -> Vec<Permission> {
        self.iter().cloned().collect()
    }

    /// Whether there is no permission.
    pub fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    /// About the memory that this version does not share with the one before its last change.
    pub(crate) fn unshared_bytes(&self) -> usize {
        size_of_val(self.chunks.as_slice()) + self.copied_bytes
    }

    /// Adds a permission, or replaces the one with the same range.
    pub(crate) fn grant(&mut self, permission: Permission) {
        if self.chunks.is_empty() {
            self.chunks.push(Arc::default());
        }
        let (place, found) = self.find(range_of(&permission));
        let chunk = Arc::make_mut(&mut self.chunks[place]);
        match found {
            Ok(at) => chunk[at] = permission,
            Err(at) => chunk.insert(at, permission),
        }
        self.copied_bytes = bytes_of(chunk);
        if chunk.len() > CHUNK_PERMISSIONS_MAX {
            let upper = chunk.split_off(chunk.len() / 2);
            self.chunks.insert(place + 1, Arc::new(upper));
        }
    }

    /// Removes the permission with this range. Returns whether there was one.
    pub(crate) fn revoke(&mut self, key: &[u8], range_end: &[u8]) -> bool {
        if self.chunks.is_empty() {
            return false;
        }
        let (place, Ok(at)) = self.find((key, range_end)) else { return false };
        let chunk = Arc::make_mut(&mut self.chunks[place]);
        chunk.remove(at);
        self.copied_bytes = bytes_of(chunk);
        if chunk.is_empty() {
            self.chunks.remove(place);
        }
        true
    }

    /// The chunk to which `range` belongs, and its position there. There must be a chunk.
    fn find(&self, range: (&[u8], &[u8])) -> (usize, Result<usize, usize>) {
        let place = self.chunks[1..].partition_point(|chunk| range_of(&chunk[0]) <= range);
        (place, self.chunks[place].binary_search_by(|known| range_of(known).cmp(&range)))
    }
}

impl FromIterator<Permission> for RolePermissions {
    /// Of several permissions with one range, keeps the first.
    fn from_iter<I: IntoIterator<Item = Permission>>(permissions: I) -> Self {
        let mut sorted = Vec::from_iter(permissions);
        sorted.sort_by(|a, b| range_of(a).cmp(&range_of(b)));
        sorted.dedup_by(|later, kept| range_of(later) == range_of(kept));
        let chunks = sorted.chunks(CHUNK_PERMISSIONS_MAX).map(|chunk| Arc::new(chunk.to_vec()));
        Self { chunks: chunks.collect(), copied_bytes: bytes_of(&sorted) }
    }
}

impl PartialEq for RolePermissions {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

fn range_of(permission: &Permission) -> (&[u8], &[u8]) {
    (&permission.key, &permission.range_end)
}

fn bytes_of(permissions: &[Permission]) -> usize {
    permissions.iter().map(|it| size_of_val(it) + it.key.len() + it.range_end.len()).sum()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn permission(number: u32, perm_type: i32) -> Permission {
        let (key, range_end) = (format!("{:04}", number / 2), (number % 2).to_string());
        Permission { perm_type, key: key.into(), range_end: range_end.into() }
    }

    #[test]
    fn grants_and_revocations_match_a_map_and_leave_copies_unchanged() {
        let (mut granted, mut model) = (RolePermissions::default(), BTreeMap::new());
        for step in 0..3_000_u32 {
            let (copy, before) = (granted.clone(), granted.to_vec());
            let number = step * 7_919 % 500;
            let next = permission(number, (step % 3) as i32);
            // The last steps revoke everything.
            if step % 7 == 0 || step >= 2_400 {
                let was_there = model.remove(&number).is_some();
                assert_eq!(granted.revoke(&next.key, &next.range_end), was_there);
            } else {
                model.insert(number, next.clone());
                granted.grant(next);
            }
            assert!(granted.iter().eq(model.values()) && copy.iter().eq(&before), "step {step}");
        }
        assert!(granted.is_empty());
    }

    #[test]
    fn grant_to_a_large_role_copies_one_chunk() {
        let before: RolePermissions = (0..10_000).map(|number| permission(number, 0)).collect();
        let mut after = before.clone();
        after.grant(permission(5_000, 1));
        let pairs = before.chunks.iter().zip(&after.chunks);
        assert_eq!(pairs.filter(|(old, new)| !Arc::ptr_eq(old, new)).count(), 1);
        assert!(after.unshared_bytes() < before.unshared_bytes() / 50);
    }
}
