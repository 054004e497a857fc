//! Which files the cleaner rewrites next.

use std::ops::Range;

/// A file is small if it has at most this fraction of a new file's size.
const SMALL_DIVISOR: u64 = 8;

/// The length of a file's rows, and the dead rows' share of it.
#[derive(Clone, Copy, Debug)]
pub(super) struct FileUsage {
    pub bytes: u64,
    pub dead_bytes: u64,
}

/// The limits of one choice.
#[derive(Clone, Copy, Debug)]
pub(super) struct Policy {
    /// Rows are copied only while more than this fraction of all bytes is dead.
    pub dead_divisor: u64,
    /// The size of a new file. Neighbours are added only while the live rows fit it.
    pub file_bytes: u64,
    /// Whether rows are being appended to the last file. It is then never taken as a neighbour.
    pub is_last_active: bool,
}

impl FileUsage {
    pub fn live_bytes(self) -> u64 {
        self.bytes - self.dead_bytes
    }

    /// The dead fraction, in units of 2⁻⁶⁴.
    fn dead_share(self) -> u128 {
        (u128::from(self.dead_bytes) << 64) / u128::from(self.bytes)
    }
}

/// The places of the deadest file and its small neighbours; `None` if too little is dead.
pub(super) fn choose(files: &[FileUsage], policy: Policy) -> Option<Range<usize>> {
    // Of equally dead files this is the first, whose rows have had the most time to die.
    let deadest = (0..files.len()).rev().max_by_key(|place| files[*place].dead_share())?;
    let is_wholly_dead = files[deadest].live_bytes() == 0;
    let bytes: u64 = files.iter().map(|file| file.bytes).sum();
    let dead_bytes: u64 = files.iter().map(|file| file.dead_bytes).sum();
    if dead_bytes * policy.dead_divisor <= bytes && !is_wholly_dead {
        return None;
    }
    let run = with_small_neighbours(files, deadest, policy);
    if is_wholly_dead && run.len() <= 2 {
        // A single neighbour would be copied without being merged with anything.
        return Some(deadest..deadest + 1);
    }
    Some(run)
}

/// The places of one file and its small neighbours.
pub(super) fn with_small_neighbours(
    files: &[FileUsage],
    place: usize,
    policy: Policy,
) -> Range<usize> {
    let mut live_bytes = files[place].live_bytes();
    let mut take = |file: FileUsage| {
        let is_small = file.bytes <= policy.file_bytes / SMALL_DIVISOR;
        if !is_small || live_bytes + file.live_bytes() > policy.file_bytes {
            return false;
        }
        live_bytes += file.live_bytes();
        true
    };
    let mut run = place..place + 1;
    while run.start > 0 && take(files[run.start - 1]) {
        run.start -= 1;
    }
    let end_max = files.len() - usize::from(policy.is_last_active);
    while run.end < end_max && take(files[run.end]) {
        run.end += 1;
    }
    run
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each file is its length and its dead bytes. The last one is active.
    fn chosen(files: &[(u64, u64)]) -> Option<Range<usize>> {
        let usage = |&(bytes, dead_bytes): &(u64, u64)| FileUsage { bytes, dead_bytes };
        let policy = Policy { dead_divisor: 3, file_bytes: 80, is_last_active: true };
        choose(&files.iter().map(usage).collect::<Vec<_>>(), policy)
    }

    #[test]
    fn rows_are_copied_only_while_over_a_third_is_dead() {
        assert_eq!(chosen(&[]), None);
        assert_eq!(chosen(&[(80, 20), (80, 60), (80, 0)]), None);
        assert_eq!(chosen(&[(80, 21), (80, 60), (80, 0)]), Some(1..2));
        assert_eq!(chosen(&[(800, 0), (80, 80), (80, 0)]), Some(1..2));
    }

    #[test]
    fn small_neighbours_are_merged_while_they_fit_one_file() {
        assert_eq!(chosen(&[(11, 0), (10, 0), (80, 70), (10, 0), (5, 0)]), Some(1..4));
        assert_eq!(chosen(&[(10, 0), (10, 0), (160, 95), (10, 0), (5, 0)]), Some(1..3));
    }

    #[test]
    fn neighbours_of_a_wholly_dead_file_are_copied_only_to_merge_them() {
        assert_eq!(chosen(&[(10, 0), (80, 80), (80, 0)]), Some(1..2));
        assert_eq!(chosen(&[(10, 0), (80, 80), (10, 0), (80, 0)]), Some(0..3));
    }
}
