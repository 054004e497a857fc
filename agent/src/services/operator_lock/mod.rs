//! Operator locks: let one member at a time perform an action such as a restart.
//!
//! A lock is the key `\0quorate/turn/<name>`, attached to a lease, with the holder's member name as its
//! value. It is replicated like any other key, so all members see the same holder, and a dead holder loses
//! the lock when the lease expires.

mod release;
mod state;
mod take;

use api::Error;
pub use release::release;
pub use take::take;

/// Longest name of a lock, in bytes.
pub const NAME_BYTES_MAX: usize = 64;

/// Maximum TTL of a lock in seconds, which bounds how long a dead holder blocks the others.
pub const TTL_S_MAX: i64 = 3600;

/// Key prefix of locks, the same in every release. The zero byte sorts them before user keys.
const KEY_PREFIX: &str = "\0quorate/turn/";

/// Why a lock could not be acquired or released.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LockError {
    /// Another member holds the lock.
    Taken {
        /// The name of the member that holds the lock.
        holder: String,
    },
    /// The cluster did not answer or refused.
    Store(Error),
}

impl From<Error> for LockError {
    fn from(error: Error) -> Self {
        Self::Store(error)
    }
}

/// Whether a text names a lock: 1 to [`NAME_BYTES_MAX`] lower-case letters, digits and dashes.
pub fn is_name(name: &str) -> bool {
    let is_fitting = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    !name.is_empty() && name.len() <= NAME_BYTES_MAX && name.bytes().all(is_fitting)
}

/// The key that stands for a lock.
fn key(name: &str) -> bytes::Bytes {
    format!("{KEY_PREFIX}{name}").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_short_and_plain() {
        for name in ["restart", "a", "a-1", &"x".repeat(NAME_BYTES_MAX)] {
            assert!(is_name(name), "{name}");
        }
        for name in ["", "Restart", "a/b", "a b", "\0", "é", &"x".repeat(NAME_BYTES_MAX + 1)] {
            assert!(!is_name(name), "{name}");
        }
    }
}
