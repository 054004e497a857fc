//! Key names of a lock or election queue and its waiters.

use bytes::Bytes;

/// A queue: all keys that begin with its name and a slash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queue {
    /// The name and a slash.
    pub prefix: Bytes,
    /// The exclusive end of the queue's key range.
    pub end: Bytes,
}

impl Queue {
    /// The queue of a name.
    pub fn named(name: &[u8]) -> Self {
        // The byte after the slash ends the range of the prefix.
        Self { prefix: [name, b"/"].concat().into(), end: [name, b"0"].concat().into() }
    }

    /// The key of the waiter with this lease: the ID in hexadecimal, signed as in Go.
    pub fn key_of(&self, lease: i64) -> Bytes {
        let sign = if lease < 0 { "-" } else { "" };
        let name = format!("{sign}{:x}", lease.unsigned_abs());
        [&self.prefix[..], name.as_bytes()].concat().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_named_as_the_go_client_names_them() {
        let queue = Queue::named(b"l");
        assert_eq!((&queue.prefix[..], &queue.end[..]), (&b"l/"[..], &b"l0"[..]));
        assert_eq!(queue.key_of(0x1042_a1fe_ae22_7d08), "l/1042a1feae227d08");
        assert_eq!(queue.key_of(-5), "l/-5");
        assert_eq!(queue.key_of(i64::MIN), "l/-8000000000000000");
        assert_eq!(Queue::named(b"").key_of(77), "/4d");
    }
}
