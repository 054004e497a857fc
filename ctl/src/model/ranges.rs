//! Ranges of keys as the API writes them.

use bytes::Bytes;

/// As `range_end`: no upper bound. As `key`: the smallest key.
const ZERO: Bytes = Bytes::from_static(b"\0");

/// `key` and `range_end`; an empty `range_end` selects the single key.
pub type Range = (Bytes, Bytes);

/// All keys that begin with `prefix`.
pub fn prefixed(prefix: Bytes) -> Range {
    if prefix.is_empty() {
        return (ZERO, ZERO);
    }
    let end = after(&prefix);
    (prefix, end)
}

/// All keys from this one on.
pub fn from(key: Bytes) -> Range {
    (if key.is_empty() { ZERO } else { key }, ZERO)
}

/// The smallest key greater than all keys that begin with `prefix`.
pub fn after(prefix: &[u8]) -> Bytes {
    match prefix.iter().rposition(|&byte| byte < u8::MAX) {
        None => ZERO,
        Some(last) => {
            let mut end = prefix[..=last].to_vec();
            end[last] += 1;
            end.into()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefix_range_ends_after_its_last_key() {
        assert_eq!(after(b"a"), "b");
        assert_eq!(after(b"a\xff\xff"), "b");
        assert_eq!(after(b"\xff"), "\0");
        assert_eq!(prefixed(Bytes::new()), (ZERO, ZERO));
        assert_eq!(from(Bytes::new()), (ZERO, ZERO));
    }
}
