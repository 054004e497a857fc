//! A count of keys, with the first few of them for display.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine};
use json_types::quoratectl::CountedKeys;

use crate::model::quote::quoted;

/// Text output cuts off longer keys.
const SHOWN_KEY_BYTES_MAX: usize = 256;

/// Counts distinct keys, and keeps the smallest `limit` of them.
pub struct KeyList {
    /// The number of keys added, listed or not.
    pub count: u64,
    /// Copies, because a key shares its buffer with its value.
    listed: BTreeSet<Vec<u8>>,
    limit: usize,
}

impl KeyList {
    /// An empty list that keeps up to `limit` keys.
    pub fn new(limit: usize) -> Self {
        Self { count: 0, listed: BTreeSet::new(), limit }
    }

    /// Adds a key that was not added before.
    pub fn add(&mut self, key: &[u8]) {
        self.count += 1;
        self.listed.insert(key.to_vec());
        if self.listed.len() > self.limit {
            self.listed.pop_last();
        }
    }

    /// A heading and one line per listed key; no line at all for an empty list.
    pub fn lines(&self, label: &str, action: &str) -> Vec<String> {
        if self.count == 0 {
            return Vec::new();
        }
        let mut lines = vec![format!("{label}: {} ({action})", self.count)];
        lines.extend(self.listed.iter().map(|key| {
            if key.len() > SHOWN_KEY_BYTES_MAX {
                format!("  {}... ({} bytes)", quoted(&key[..SHOWN_KEY_BYTES_MAX]), key.len())
            } else {
                format!("  {}", quoted(key))
            }
        }));
        let unlisted = self.count - self.listed.len() as u64;
        if unlisted > 0 {
            lines.push(format!("  and {unlisted} more (see --list-limit)"));
        }
        lines
    }

    /// The list for JSON output.
    pub fn description(&self) -> CountedKeys {
        let keys = self.listed.iter().map(|key| BASE64_STANDARD.encode(key)).collect();
        CountedKeys { count: self.count, keys }
    }
}

/// `1 key` or `N keys`.
pub fn keys(count: u64) -> String {
    format!("{count} key{}", if count == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smallest_keys_are_listed_as_short_printable_text() {
        let mut list = KeyList::new(2);
        assert!(list.lines("missing", "to create").is_empty());
        for key in [&b"z"[..], b"a\n\x1b[2J\xff", &[b'b'; 300], b"y"] {
            list.add(key);
        }
        let long = format!("  \"{}\"... (300 bytes)", "b".repeat(SHOWN_KEY_BYTES_MAX));
        let more = "  and 2 more (see --list-limit)";
        let expected = ["missing: 4 (to create)", r#"  "a\n\x1b[2J\xff""#, &long, more];
        assert_eq!(list.lines("missing", "to create"), expected);
    }
}
