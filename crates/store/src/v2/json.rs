//! Renders v2 responses exactly as etcd 3.4 does: field order, omitted empty fields, escaping and the final newline.

use std::fmt::{Display, Write};

use chrono::{DateTime, SecondsFormat};

use crate::model::v2::{Action, Content, Error, Event, Index, Node, Path, UnixNanos};
use crate::state::v2::Listing;

/// The longest escape of one byte, `\u0000`.
const ESCAPE_BYTES_MAX: usize = 6;

/// Field names, punctuation and indexes of one node.
const NODE_BYTES_MAX: usize = 112;

/// `expiration` and `ttl` of one node.
const EXPIRY_BYTES_MAX: usize = 64;

/// The response body for a write or a watch.
pub fn event(event: &Event) -> String {
    let mut json = Json::with_room(event.bytes());
    json.begin(event.action.word());
    json.name("node");
    json.open(&event.path, &event.node, event.action.removes(), event.at);
    json.close(&event.node, false);
    if let Some(previous) = &event.previous {
        json.name("prevNode");
        json.open(&event.path, previous, false, event.at);
        json.close(previous, false);
    }
    json.finish()
}

/// The response body for a write with `noValueOnSuccess`. Deletions do not support that option.
pub fn acknowledgement(action: Action) -> String {
    let mut json = Json::default();
    json.begin(action.word());
    json.finish()
}

/// An upper bound for the length of [`listing`], bytes. With `scan` it reads every path and value
/// and is tight; without, it assumes that every byte is escaped.
pub fn listing_bytes_max(listing: &Listing, scan: bool) -> usize {
    let quoted = |text: &str| {
        let escaped = if scan {
            text.bytes().filter(|byte| may_need_escape(*byte)).count()
        } else {
            text.len()
        };
        text.len() + escaped * (ESCAPE_BYTES_MAX - 1)
    };
    let node = |(path, node): &(Path, Node)| {
        let expiry = node.expires.map_or(0, |_| EXPIRY_BYTES_MAX);
        NODE_BYTES_MAX
            + expiry
            + quoted(path.as_str())
            + node.value().map_or(0, |value| quoted(value))
    };
    listing.nodes.iter().map(node).sum()
}

/// The response body for a read.
pub fn listing(listing: &Listing) -> String {
    let value = listing.nodes.first().and_then(|(_, node)| node.value());
    listing_with_capacity(listing, value.map_or(0, |value| value.len()))
}

/// As [`listing`], in a buffer allocated once for `bytes` from [`listing_bytes_max`].
pub fn listing_with_capacity(listing: &Listing, bytes: usize) -> String {
    let mut json = Json::with_room(bytes);
    json.begin("get");
    json.name("node");
    // The stack of open directories, each with whether a child has been written yet.
    let mut open: Vec<(&Path, &Node, bool)> = Vec::new();
    for (path, node) in &listing.nodes {
        while let Some((_, ended, has_nodes)) = open.pop_if(|(above, ..)| !path.is_below(above)) {
            json.close(ended, has_nodes);
        }
        if let Some((.., has_nodes)) = open.last_mut() {
            if std::mem::replace(has_nodes, true) {
                json.text.push(',')
            } else {
                json.literal("nodes", "[")
            }
        }
        json.open(path, node, false, listing.at);
        open.push((path, node, false));
    }
    while let Some((_, ended, has_nodes)) = open.pop() {
        json.close(ended, has_nodes);
    }
    json.finish()
}

/// The response body for an error.
pub fn error(error: &Error) -> String {
    let mut json = Json::default();
    json.text.push('{');
    json.number("errorCode", error.code as u16);
    json.string("message", error.code.text());
    if !error.cause.is_empty() {
        json.string("cause", &error.cause);
    }
    json.number("index", error.index.0);
    json.finish()
}

/// A JSON response under construction.
#[derive(Default)]
struct Json {
    text: String,
}

/// Approximate bytes of JSON around a value.
const AROUND_VALUE_BYTES: usize = 256;

impl Json {
    fn with_room(value_bytes: usize) -> Self {
        Self { text: String::with_capacity(value_bytes + AROUND_VALUE_BYTES) }
    }

    fn begin(&mut self, action: &str) {
        self.text.push('{');
        self.string("action", action);
    }

    fn finish(mut self) -> String {
        self.text.push_str("}\n");
        self.text
    }

    /// Writes the fields of a node that precede its children.
    fn open(&mut self, path: &Path, node: &Node, is_gone: bool, now: UnixNanos) {
        self.text.push('{');
        if !path.is_root() {
            self.string("key", path.as_str());
        }
        match &node.content {
            Content::Directory => self.literal("dir", "true"),
            Content::File(_) if is_gone => {}
            Content::File(value) => self.string("value", value),
        }
        if let Some(expires) = node.expires {
            self.string("expiration", &rfc3339(expires));
            let left_s = expires.seconds_from(now);
            if left_s != 0 {
                self.number("ttl", left_s);
            }
        }
    }

    /// Writes the fields of a node that follow its children. The root has no indexes.
    fn close(&mut self, node: &Node, has_nodes: bool) {
        if has_nodes {
            self.text.push(']');
        }
        for (name, index) in [("modifiedIndex", node.modified), ("createdIndex", node.created)] {
            if index != Index(0) {
                self.number(name, index.0);
            }
        }
        self.text.push('}');
    }

    fn name(&mut self, name: &str) {
        if !self.text.ends_with('{') {
            self.text.push(',');
        }
        self.text.extend(["\"", name, "\":"]);
    }

    fn literal(&mut self, name: &str, value: &str) {
        self.name(name);
        self.text.push_str(value);
    }

    fn number(&mut self, name: &str, value: impl Display) {
        self.name(name);
        write!(self.text, "{value}").expect("a String grows");
    }

    fn string(&mut self, name: &str, value: &str) {
        self.name(name);
        self.quoted(value);
    }

    /// Writes a JSON string. Also escapes HTML characters and JavaScript line separators, as Go does.
    fn quoted(&mut self, text: &str) {
        self.text.push('"');
        let mut rest = text;
        // A fold without early exit can be vectorized, and most strings need no escaping.
        let has_any = text.bytes().fold(false, |found, byte| found | may_need_escape(byte));
        while has_any && let Some(at) = rest.bytes().position(may_need_escape) {
            self.text.push_str(&rest[..at]);
            let character = rest[at..].chars().next().expect("a character starts at this byte");
            self.escape(character);
            rest = &rest[at + character.len_utf8()..];
        }
        self.text.push_str(rest);
        self.text.push('"');
    }

    fn escape(&mut self, character: char) {
        match character {
            '"' => self.text.push_str("\\\""),
            '\\' => self.text.push_str("\\\\"),
            '\n' => self.text.push_str("\\n"),
            '\r' => self.text.push_str("\\r"),
            '\t' => self.text.push_str("\\t"),
            '\0'..='\x1f' | '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => {
                write!(self.text, "\\u{:04x}", u32::from(character)).expect("a String grows");
            }
            other => self.text.push(other),
        }
    }
}

/// Whether a character starting with this byte may need escaping. 0xe2 is the first UTF-8 byte of U+2028 and U+2029,
/// among other characters.
fn may_need_escape(byte: u8) -> bool {
    b"\"\\<>&\xe2".iter().fold(byte < 0x20, |found, special| found | (byte == *special))
}

/// Formats as `2026-12-21T13:29:24.0368Z`: trailing zeros of the fraction are dropped, and so is a zero fraction.
pub fn rfc3339(moment: UnixNanos) -> String {
    let whole =
        DateTime::from_timestamp_nanos(moment.0).to_rfc3339_opts(SecondsFormat::Nanos, true);
    format!("{}Z", whole.trim_end_matches(['0', 'Z']).trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_written_as_go_does() {
        for (ns, expected) in [
            (1_797_859_764_036_802_395, "2026-12-21T13:29:24.036802395Z"),
            (1_797_859_764_100_000_000, "2026-12-21T13:29:24.1Z"),
            (1_797_859_760_000_000_000, "2026-12-21T13:29:20Z"),
            (951_782_400_000_000_001, "2000-02-29T00:00:00.000000001Z"),
            (i64::MAX, "2262-04-11T23:47:16.854775807Z"),
        ] {
            assert_eq!(rfc3339(UnixNanos(ns)), expected);
        }
    }

    /// The value that etcd 3.4 was given, and the answer it wrote.
    #[test]
    fn strings_are_escaped_as_go_does() {
        let mut json = Json::default();
        json.quoted("x\0\u{1}\u{8}\u{c}\n\r\t\u{1f}\u{7f}\u{2028}<>&\"\\😀\u{fffd}");
        let expected = "\"x\\u0000\\u0001\\u0008\\u000c\\n\\r\\t\\u001f\u{7f}\\u2028\\u003c\\u003e\\u0026\
                        \\\"\\\\😀\u{fffd}\"";
        assert_eq!(json.text, expected);
    }
}
