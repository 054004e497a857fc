//! The messages and exit codes of the v2 commands.

use std::io;

use crate::model::failure::Failure;
use crate::session::v2::RequestError;

/// etcdctl's exit codes for the v2 API.
const FAILED: i32 = 1;
const BAD_CONNECTION: i32 = 2;
const NO_SUCH_COMMAND: i32 = 3;
const SERVER_ERROR: i32 = 4;
const UNHEALTHY: i32 = 5;

/// How a command fails.
#[derive(Debug)]
pub struct Error {
    /// The exit code.
    pub code: i32,
    /// All that is printed on stderr; may be empty.
    pub text: String,
}

impl Error {
    /// A message without a prefix, as the member, user and role commands have them.
    pub fn plain(text: impl ToString) -> Self {
        Self { code: FAILED, text: text.to_string() }
    }

    /// Wrong arguments of a key command.
    pub fn arguments(text: &str) -> Self {
        Self { code: FAILED, text: format!("Error:  {text}") }
    }

    /// An unknown command word.
    pub fn no_such_command(name: &str) -> Self {
        Self { code: NO_SUCH_COMMAND, text: format!("No help topic for '{name}'") }
    }

    /// A failure of the first request, which fetches the endpoints.
    pub fn sync(error: RequestError) -> Self {
        match error {
            RequestError::Unavailable(_) | RequestError::Deadline => {
                Self { code: BAD_CONNECTION, ..Self::server(error) }
            }
            _ => Self::server(error),
        }
    }

    /// A failed request of a key command.
    pub fn server(error: RequestError) -> Self {
        Self { code: SERVER_ERROR, text: format!("Error:  {error}") }
    }

    /// The verdict of `cluster-health`, which is on stdout already.
    pub fn unhealthy() -> Self {
        Self { code: UNHEALTHY, text: String::new() }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        if failure.should_print() {
            Self::plain(failure)
        } else {
            Self { code: failure.code(), text: String::new() }
        }
    }
}

/// An error of writing to stdout.
impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Failure::Output(error).into()
    }
}
