//! Keeps index 0 from clients, to which "watch after 0" means "from now on".
//!
//! A tree without writes is reported at index 1, and the first write is preceded by a hidden one that takes that
//! index. The hidden write is an ordinary command, so earlier releases apply it in the same way. It is not made at
//! bootstrap or for a read, because any v2 write rules out a rollback to release 0.1.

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

/// Where a watch from `since` starts. A member of an earlier release makes no hidden write, so a watch after the
/// reported index of an unused tree must include that index.
pub(super) fn watch_start(member: &Member, since: Index) -> Index {
    if since == RESERVED.next() && is_unused(member) { RESERVED } else { since }
}

fn is_unused(member: &Member) -> bool {
    member.store.read(|store| store.v2().index()) < RESERVED
}
