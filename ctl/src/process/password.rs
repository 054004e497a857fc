//! Reads passwords from flags, or prompts for them without echo.

use std::io::{self, IsTerminal, Write};

use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use crate::model::failure::Failure;

/// Longest line that is read as a password.
const LINE_BYTES_MAX: u64 = 64 << 10;

/// Name and password.
pub type Login = (String, String);

/// The credentials from `--user` and `--password`; `None` without a user. Prompts if neither flag has the password.
///
/// # Errors
/// When the password prompt fails.
pub fn login(user: &str, password: Option<&str>, prompt: &str) -> Result<Option<Login>, Failure> {
    if user.is_empty() {
        return Ok(None);
    }
    let (name, password) = match (password.filter(|given| !given.is_empty()), user.split_once(':'))
    {
        (Some(password), _) => (user, password.to_owned()),
        (None, Some((name, password))) => (name, password.to_owned()),
        (None, None) => (user, ask(prompt)?),
    };
    Ok(Some((name.to_owned(), password)))
}

/// A new password, typed twice.
///
/// # Errors
/// When the password is empty, or the two entries differ.
pub fn new(user: &str) -> Result<String, Failure> {
    let first = ask(&format!("Password of {user}: "))?;
    if first.is_empty() {
        let text = "empty password (--interactive=false reads it from stdin)";
        return Err(Failure::Arguments(text.to_owned()));
    }
    let second = ask(&format!("Type password of {user} again for confirmation: "))?;
    if first != second {
        return Err(Failure::Arguments("given passwords are different".to_owned()));
    }
    Ok(first)
}

/// Reads one line from stdin, without the line ending.
///
/// # Errors
/// When stdin cannot be read.
pub fn line() -> Result<String, Failure> {
    let line = bounded::read_line(io::stdin().lock(), LINE_BYTES_MAX);
    let line = line.and_then(|line| String::from_utf8(line).map_err(io::Error::other));
    let line =
        line.map_err(|error| Failure::Input(format!("cannot read the password: {error}")))?;
    Ok(line.trim_end_matches(['\r', '\n']).to_owned())
}

/// Prints the prompt and reads a line, without echo on a terminal.
///
/// # Errors
/// When stdin cannot be read.
pub fn ask(prompt: &str) -> Result<String, Failure> {
    let mut out = io::stdout();
    out.write_all(prompt.as_bytes())?;
    out.flush()?;
    let answer = if io::stdin().is_terminal() { hidden() } else { line() };
    out.write_all(b"\n")?;
    answer
}

/// Reads a line with terminal echo turned off.
fn hidden() -> Result<String, Failure> {
    let stdin = io::stdin();
    let before = tcgetattr(&stdin).map_err(io::Error::from)?;
    let mut silent = before.clone();
    silent.local_modes -= LocalModes::ECHO;
    tcsetattr(&stdin, OptionalActions::Flush, &silent).map_err(io::Error::from)?;
    let answer = line();
    tcsetattr(&stdin, OptionalActions::Flush, &before).map_err(io::Error::from)?;
    answer
}
