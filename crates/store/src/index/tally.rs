//! The number of keys at every revision that can still be read.

use prost::encoding::{decode_varint, encode_varint};

/// A key creation or deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CountChange {
    /// Main revision.
    pub main: i64,
    /// True for a creation, false for a deletion.
    pub appeared: bool,
}

/// A log of key creations and deletions, typically one or two bytes each: the revision delta and the direction.
/// Overwrites are not recorded, so most writes add nothing.
pub(super) struct KeyCountLog {
    /// Checkpoints from which `steps` can be decoded, ascending. Never empty; counts before the first are unknown.
    marks: Vec<Mark>,
    steps: Vec<u8>,
    /// Main revision of the last recorded creation or deletion.
    last: i64,
}

/// The key count at an offset in `steps`.
struct Mark {
    /// Main revision of the last creation or deletion before `offset`.
    main: i64,
    /// The key count after that creation or deletion.
    live: u64,
    offset: usize,
}

/// Bytes of `steps` between two marks, which bounds how much a lookup decodes.
const MARK_BYTES: usize = 128;

/// `steps` grows by its length divided by this: doubling would leave a third of the memory unused.
const GROWTH_PART: usize = 8;

impl KeyCountLog {
    /// Begins with `live` keys once `main` had been applied.
    pub fn new(main: i64, live: u64) -> Self {
        Self { marks: vec![Mark { main, live, offset: 0 }], steps: Vec::new(), last: main }
    }

    /// Builds a tally that starts at revision `from`. `turns` lists all creations and deletions in order.
    pub fn of(turns: &[CountChange], from: i64) -> Self {
        let known = turns.partition_point(|turn| turn.main <= from);
        let mut live = turns[..known].iter().fold(0, |live, turn| turn.applied_to(live));
        let mut tally = Self::new(from, live);
        for turn in &turns[known..] {
            tally.record(*turn, live);
            live = turn.applied_to(live);
        }
        tally.steps.shrink_to_fit();
        tally
    }

    /// The oldest revision for which the count is known.
    pub fn from(&self) -> i64 {
        self.marks[0].main
    }

    /// Records a creation or deletion, which must not be older than the last. `live` is the count before it.
    pub fn record(&mut self, turn: CountChange, live: u64) {
        assert!(
            turn.main >= self.last,
            "key change at revision {} recorded after revision {}",
            turn.main,
            self.last
        );
        let offset = self.steps.len();
        if offset - self.marks[self.marks.len() - 1].offset >= MARK_BYTES {
            self.marks.push(Mark { main: self.last, live, offset });
        }
        if self.steps.len() + STEP_BYTES_MAX > self.steps.capacity() {
            self.steps.reserve_exact(STEP_BYTES_MAX + self.steps.len() / GROWTH_PART);
        }
        let distance = (turn.main - self.last) as u64;
        encode_varint(distance << 1 | u64::from(turn.appeared), &mut self.steps);
        self.last = turn.main;
    }

    /// Keys that existed once `main` had been applied; `None` before the first mark.
    pub fn at(&self, main: i64) -> Option<u64> {
        let after = self.marks.partition_point(|mark| mark.main <= main);
        let mark = &self.marks[after.checked_sub(1)?];
        let mut steps = &self.steps[mark.offset..];
        let mut turn = CountChange { main: mark.main, appeared: false };
        let mut live = mark.live;
        while !steps.is_empty() {
            let step = decode_varint(&mut steps).expect("written by `record`");
            turn = CountChange { main: turn.main + (step >> 1) as i64, appeared: step & 1 == 1 };
            if turn.main > main {
                break;
            }
            live = turn.applied_to(live);
        }
        Some(live)
    }

    /// Drops data that is needed only for revisions below `main`.
    pub fn forget(&mut self, main: i64) {
        let gone = self.marks.partition_point(|mark| mark.main <= main).saturating_sub(1);
        if gone == 0 {
            return;
        }
        let offset = self.marks[gone].offset;
        self.marks.drain(..gone);
        self.marks.iter_mut().for_each(|mark| mark.offset -= offset);
        self.marks.shrink_to_fit();
        self.steps.drain(..offset);
        self.steps.shrink_to_fit();
    }
}

/// Maximum length of one varint in `steps`.
const STEP_BYTES_MAX: usize = 10;

impl CountChange {
    pub fn applied_to(self, live: u64) -> u64 {
        if self.appeared { live + 1 } else { live - 1 }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

        #[test]
        fn every_revision_has_its_count(
            distances in proptest::collection::vec((0..200i64, any::<bool>()), 0..600),
            from in 0..20_000i64,
            forgotten in 0..20_000i64,
        ) {
            let (mut turns, mut counts) = (Vec::new(), vec![(0, 0)]);
            let (mut main, mut live) = (2, 0);
            for (distance, appeared) in distances {
                main += distance;
                let turn = CountChange { main, appeared: appeared || live == 0 };
                live = turn.applied_to(live);
                turns.push(turn);
                counts.push((main, live));
            }
            let expected = |main: i64| counts[counts.partition_point(|(at, _)| *at <= main) - 1].1;
            let mut grown = KeyCountLog::new(0, 0);
            turns.iter().zip(&counts).for_each(|(turn, (_, live))| grown.record(*turn, *live));
            let mut later = KeyCountLog::of(&turns, from);
            for main in (0..main + 2).step_by(7) {
                prop_assert_eq!(grown.at(main), Some(expected(main)));
                prop_assert_eq!(later.at(main), (main >= from).then(|| expected(main)));
            }
            grown.forget(forgotten);
            later.forget(forgotten);
            for main in (forgotten.max(from)..main + 2).step_by(7) {
                prop_assert_eq!(grown.at(main), Some(expected(main)));
                prop_assert_eq!(later.at(main), Some(expected(main)));
            }
        }
    }

    #[test]
    fn forgotten_revisions_release_memory() {
        let mut tally = KeyCountLog::new(0, 0);
        (0..10_000)
            .for_each(|n| tally.record(CountChange { main: n + 1, appeared: true }, n as u64));
        assert!(tally.steps.capacity() < 12_000, "a byte each, and an eighth");
        tally.forget(10_000);
        assert!(tally.steps.capacity() <= MARK_BYTES);
        assert_eq!(tally.at(10_000), Some(10_000));
        assert_eq!(tally.at(1), None);
    }
}
