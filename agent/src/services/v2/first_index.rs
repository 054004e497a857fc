//! Keeps index 0 from clients, to which "watch after 0" means "from now on".
//!
//! A tree without writes is reported at index 1, and the first write is preceded by a hidden one that takes that
//! index. The hidden write is an ordinary command. It is not made at bootstrap or for a read, so a cluster that
//! does not use the v2 API stores nothing for it.

use store::Op;
use store::v2::auth_paths::place;
use store::v2::{Index, New, Request, Tree, Write};

use crate::member::Member;

/// The index of the hidden write.
const RESERVED: Index = Index(1);

/// The index that clients see for a tree at `index`.
pub fn reported_index(index: Index) -> Index {
    index.max(RESERVED)
}

/// The hidden write, if `request` would otherwise take the reserved index. It creates the directory of users and
/// roles, so a concurrent second attempt fails without effect.
pub(super) fn reservation(member: &Member, request: &Request) -> Option<Op> {
    let is_first = is_unused(member) && Tree::default().apply(request).is_ok();
    is_first.then(|| {
        let write = Write::Create(place(&[]), New { directory: true, ..New::default() });
        Op::V2(Request { at: request.at, write })
    })
}

fn is_unused(member: &Member) -> bool {
    member.store.read(|store| store.v2().index()) < RESERVED
}
