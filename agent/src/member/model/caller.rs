//! Whose share of the member a request uses.

use std::hash::BuildHasher;
use std::sync::LazyLock;

use api::etcdserverpb::RangeRequest;
use foldhash::fast::RandomState;

use crate::member::model::identity::ClientIdentity;

/// Random, so that nobody can choose a name that has another caller's hash.
static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::default);

/// A user, or else an IP address, with one of its connections. The default stands for the member itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallerId {
    pub(crate) name_hash: u32,
    pub(crate) connection_hash: u32,
}

impl CallerId {
    /// The caller of a request. Call it after authentication.
    pub fn of(client: &ClientIdentity) -> Self {
        let name_hash = match &client.user {
            Some(user) => HASHER.hash_one(user),
            None => HASHER.hash_one(client.address.map(|address| address.ip())),
        };
        let connection_hash = HASHER.hash_one(client.address);
        Self { name_hash: name_hash as u32, connection_hash: connection_hash as u32 }
    }
}

/// A caller's small and large requests have separate shares, so that the small ones overtake the large ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Size {
    /// A short write, a read of single keys, or watch events.
    Small,
    /// A long write, or a list.
    Large,
}

impl Size {
    /// The size of a read, as far as the request shows it.
    pub fn of_range(request: &RangeRequest) -> Self {
        if request.range_end.is_empty() { Self::Small } else { Self::Large }
    }
}
