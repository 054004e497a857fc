//! A watch's key and range end, from arguments or environment variables.

use std::ffi::OsString;

use bytes::Bytes;

use super::wrong;
use crate::flags::bytes;
use crate::model::failure::Failure;
use crate::model::quote::quoted;

const KEY: &str = "ETCDCTL_WATCH_KEY";

const END: &str = "ETCDCTL_WATCH_RANGE_END";

/// The key or range to watch.
pub struct Words {
    /// The key.
    pub key: Bytes,
    /// The end of a range.
    pub end: Option<Bytes>,
}

impl Words {
    /// Takes the range from the arguments, or from the environment if there are none.
    pub fn read(typed: Vec<OsString>) -> Result<Self, Failure> {
        let mut typed = typed.into_iter().map(bytes);
        match (from_environment()?, typed.next()) {
            (Some(_), Some(_)) => {
                let text = "bad number of arguments (found conflicting environment key)";
                Err(wrong(format!("{text} (unset {KEY}, or omit the key argument)")))
            }
            (Some(words), None) => Ok(words),
            (None, Some(key)) => Ok(Self { key, end: typed.next() }),
            (None, None) => Err(wrong("bad number of arguments (give a key to watch)")),
        }
    }
}

/// The range from `ETCDCTL_WATCH_KEY` and `ETCDCTL_WATCH_RANGE_END`, if set.
pub fn from_environment() -> Result<Option<Words>, Failure> {
    let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(bytes);
    match (variable(KEY), variable(END)) {
        (None, Some(end)) => Err(wrong(format!("{KEY} is empty but got {END}={}", quoted(end)))),
        (key, end) => Ok(key.map(|key| Words { key, end })),
    }
}
