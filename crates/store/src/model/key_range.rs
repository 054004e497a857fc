//! A half-open range of keys, without the special cases of the wire format.

use bytes::Bytes;

/// The keys from `start` up to but not including `end`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRange {
    /// The first key.
    pub start: Bytes,
    /// `None` for all keys from `start` on.
    pub end: Option<Bytes>,
}

impl KeyRange {
    /// The keys that begin with `prefix`.
    pub fn with_prefix(prefix: &[u8]) -> Self {
        let end = prefix.iter().rposition(|byte| *byte < u8::MAX).map(|last| {
            let mut end = prefix[..=last].to_vec();
            end[last] += 1;
            end.into()
        });
        Self { start: Bytes::copy_from_slice(prefix), end }
    }

    /// The keys that are in both ranges; `None` if there are none.
    pub fn intersection(&self, other: &Self) -> Option<Self> {
        let start = (&self.start).max(&other.start).clone();
        let end = self.end.iter().chain(&other.end).min().cloned();
        end.as_ref().is_none_or(|end| start < *end).then_some(Self { start, end })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefix_ends_after_its_last_byte_that_can_grow() {
        assert_eq!(KeyRange::with_prefix(b"a/").end.unwrap(), "a0");
        assert_eq!(KeyRange::with_prefix(b"a\xff").end.unwrap(), "b");
        assert_eq!(KeyRange::with_prefix(b"\xff").end, None);
    }

    #[test]
    fn intersection_is_the_narrower_range_or_nothing() {
        let [all, a, b] = ["", "a", "b"].map(|prefix| KeyRange::with_prefix(prefix.as_bytes()));
        assert_eq!(all.intersection(&a), Some(a.clone()));
        assert_eq!(a.intersection(&b), None);
    }
}
