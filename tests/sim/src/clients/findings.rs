//! Wrong responses that only a fork can explain.
//!
//! A client reports here if it judges each response together with its cluster ID, so that no lost write excuses it.

use std::cell::{Cell, RefCell};

thread_local! {
    static FIRST: RefCell<Option<String>> = const { RefCell::new(None) };
    static MAY_HAVE_FORKED: Cell<bool> = const { Cell::new(false) };
}

/// Fails the run at the next observation, unless the history may have forked.
pub fn report(violation: String) {
    FIRST.with_borrow_mut(|first| _ = first.get_or_insert(violation));
}

/// Fails with the first finding since the last call. Once the history `may_fork`, nothing fails any more: a client may
/// keep a promise of the lost side for any time.
pub fn take_outcome(may_fork: bool) -> Result<(), String> {
    MAY_HAVE_FORKED.set(MAY_HAVE_FORKED.get() || may_fork);
    if MAY_HAVE_FORKED.get() {
        return Ok(());
    }
    FIRST.take().map_or(Ok(()), Err)
}
