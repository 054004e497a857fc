//! Positional arguments.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;

use bytes::Bytes;

use crate::model::failure::Failure;

/// Extra arguments of a command that takes none. etcdctl ignores them for most commands.
#[derive(clap::Args, Debug)]
pub struct NoArgs {
    #[arg(hide = true)]
    words: Vec<OsString>,
}

impl NoArgs {
    /// Rejects any positional argument.
    ///
    /// # Errors
    /// When there is an argument; `text` is the message.
    pub fn checked(&self, text: &str) -> Result<(), Failure> {
        if self.words.is_empty() { Ok(()) } else { Err(wrong(text)) }
    }

    /// Rejects an argument that may be meant as the value of `flag`, as in `--force false` or `--prefix= /a/`.
    ///
    /// # Errors
    /// When there is an argument, and the flag's actual value `is_risky`.
    pub fn check_detached(&self, flag: &str, is_risky: bool) -> Result<(), Failure> {
        if is_risky && let Some(word) = self.words.first() {
            return Err(wrong(format!(
                "unexpected argument {word:?} (remove it, or write {flag}=VALUE without a space)"
            )));
        }
        Ok(())
    }
}

/// An error for invalid arguments.
pub fn wrong(text: impl Into<String>) -> Failure {
    Failure::Arguments(text.into())
}

/// A key or value, as it was typed.
pub fn bytes(word: OsString) -> Bytes {
    word.into_vec().into()
}
