//! A wrapper of SQLite's `pread`: the member's only unsafe code.

pub(crate) mod pread;
mod system_calls;

use std::sync::OnceLock;

use thiserror::Error;

/// The release of SQLite with which the wrapper was checked.
const CHECKED_VERSION: &str = "3.55.0";

/// The program was linked with another SQLite than the bundled one.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
#[error(
    "this build uses another SQLite ({version}) than the bundled {CHECKED_VERSION}, and could mistake a failed disk read \
     for corruption; build it again with --locked, and without LIBSQLITE3_SYS_USE_PKG_CONFIG or USE_PREAD64"
)]
pub struct ForeignSqlite {
    version: &'static str,
}

/// Replaces the call for all connections of this process, once. No connection is opened without it.
///
/// # Errors
/// If SQLite is another release, or was built to use other system calls.
#[expect(unsafe_code, reason = "rusqlite does not wrap the replacement of a system call")]
pub fn prepare_sqlite() -> Result<(), ForeignSqlite> {
    static OUTCOME: OnceLock<Result<(), ForeignSqlite>> = OnceLock::new();
    *OUTCOME.get_or_init(|| {
        // SAFETY: no connection exists yet.
        let is_wrapped = unsafe { pread::install() };
        check(rusqlite::version(), is_wrapped)
    })
}

fn check(version: &'static str, is_wrapped: bool) -> Result<(), ForeignSqlite> {
    if version == CHECKED_VERSION && is_wrapped { Ok(()) } else { Err(ForeignSqlite { version }) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_bundled_sqlite_with_its_wrapper_is_accepted() {
        assert_eq!(prepare_sqlite(), Ok(()));
        assert!(check(CHECKED_VERSION, false).is_err() && check("3.40.1", true).is_err());
    }

    #[test]
    #[expect(unsafe_code, reason = "the call is not in use, so nothing is replaced")]
    fn call_that_sqlite_does_not_use_is_reported() {
        // SAFETY: the wrapper is the call itself.
        assert!(!unsafe { system_calls::replace(c"pread64", |original| original) });
    }
}
