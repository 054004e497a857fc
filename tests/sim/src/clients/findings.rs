//! Wrong responses that only a fork can explain.
//!
//! A client reports here if it judges each response together with its cluster ID, so that no lost write excuses it.

use std::cell::RefCell;

thread_local! {
    static FIRST: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Fails the run at the next observation, unless the history may fork or has forked.
pub fn report(violation: String) {
    FIRST.with_borrow_mut(|first| _ = first.get_or_insert(violation));
}

/// Fails with the first finding since the last call. The caller must ignore it for good after a fork: a client may keep
/// a promise of the lost side for any time.
pub fn take_outcome() -> Result<(), String> {
    FIRST.take().map_or(Ok(()), Err)
}
