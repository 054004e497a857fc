//! `--auto-compaction-mode=revision`: a fixed number of revisions is kept.

/// Check interval in milliseconds, as in etcd.
pub const CHECK_EVERY_MS: u64 = 5 * 60_000;

/// The revision to compact to, if it is beyond the last compaction.
pub fn target(current: i64, compacted: i64, keep: u64) -> Option<i64> {
    let target = current.checked_sub(i64::try_from(keep).ok()?)?;
    if target <= compacted.max(0) {
        return None;
    }
    Some(target)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_revisions_are_kept() {
        assert_eq!(target(100, -1, 10), Some(90));
        assert_eq!(target(100, 90, 10), None);
        assert_eq!(target(5, -1, 10), None);
        assert_eq!(target(5, -1, u64::MAX), None);
    }
}
