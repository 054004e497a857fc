//! Errors from running a hook tool.

use std::io;
use std::time::Duration;

/// Short for a result whose error is [`Error`].
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A hook tool call failed. Every message is one line and names the tool.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The tool does not exist: this Juju version lacks it, or the program is not running in a hook.
    #[error(
        "hook tool `{tool}` not found: this Juju version does not provide it, or the program is not running \
         in a hook"
    )]
    Missing {
        /// Name of the tool.
        tool: &'static str,
    },
    /// The tool exists, but starting it or reading its output failed.
    #[error("hook tool `{tool}` could not be run: {source}")]
    NotRun {
        /// Name of the tool.
        tool: &'static str,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The tool ran and reported a failure.
    #[error("hook tool `{tool}{}` {}: {}", spaced(arguments), ending(*code), one_line(stderr))]
    Failed {
        /// Name of the tool.
        tool: &'static str,
        /// The arguments for display: long ones are truncated and action result values are hidden. Data passed on
        /// standard input or in a file is never included.
        arguments: Vec<String>,
        /// Exit code; `None` if a signal killed the tool.
        code: Option<i32>,
        /// The first 16 KiB of the tool's standard error, with invalid UTF-8 replaced.
        stderr: String,
    },
    /// The tool succeeded, but its output could not be parsed.
    #[error("hook tool `{tool}` returned unexpected output: {why}")]
    UnexpectedOutput {
        /// Name of the tool.
        tool: &'static str,
        /// How the output differs from the expected form.
        why: String,
    },
    /// The tool wrote more than the limit; it was killed.
    #[error("hook tool `{tool}` wrote more than {bytes_max} bytes and was killed")]
    TooMuchOutput {
        /// Name of the tool.
        tool: &'static str,
        /// The limit, in bytes.
        bytes_max: usize,
    },
    /// The tool timed out and was killed. It may or may not have taken effect.
    #[error("hook tool `{tool}` timed out after {} s and was killed", time_max.as_secs_f64())]
    TimedOut {
        /// Name of the tool.
        tool: &'static str,
        /// The timeout that expired.
        time_max: Duration,
    },
    /// The arguments violate one of Juju's rules, so the tool was not run.
    #[error("hook tool `{tool}` was not called: {why}")]
    Invalid {
        /// Name of the tool.
        tool: &'static str,
        /// The violated rule and how to satisfy it.
        why: String,
    },
}

/// How much of a tool's standard error is kept, in bytes; the rest is read and dropped.
pub(crate) const STDERR_BYTES_MAX: usize = 16 * 1024;

impl Error {
    /// True when the secret or resource does not exist, or this unit may not read it.
    pub fn is_not_found(&self) -> bool {
        matches!(self, Self::Failed { stderr, .. } if stderr.contains("not found"))
    }

    /// True when `network-get` or `unit-get` has no address to report, or is not offered.
    pub fn is_missing_address(&self) -> bool {
        let texts = ["no network config", "address", "not found"];
        self.is_not_supported()
            || matches!(self, Self::Failed { stderr, .. } if texts.iter().any(|text| stderr.contains(text)))
    }

    /// True when a relation tool was used on a relation that was removed by force. Juju reports "permission denied", which
    /// it also tells a non-leader that reads its application's databag; Juju 4 reports "relation not found" for the other
    /// side's databags. Once the same endpoints are related again, it reports "settings not found" until the unit has joined.
    pub fn is_relation_gone(&self) -> bool {
        let texts = ["permission denied", "relation not found", "settings not found"];
        matches!(self, Self::Failed { tool, stderr, .. }
            if tool.starts_with("relation-") && texts.iter().any(|text| stderr.contains(text)))
    }

    /// True when this Juju does not offer the tool: there is no such executable, or the agent
    /// behind the executable does not know the command.
    pub fn is_not_supported(&self) -> bool {
        match self {
            Self::Missing { .. } => true,
            Self::Failed { stderr, .. } => stderr.contains("unknown command"),
            _ => false,
        }
    }
}

fn spaced(arguments: &[String]) -> String {
    arguments.iter().map(|argument| format!(" {argument}")).collect()
}

fn ending(code: Option<i32>) -> String {
    match code {
        Some(code) => format!("failed with exit code {code}"),
        None => "was killed by a signal".to_owned(),
    }
}

fn one_line(stderr: &str) -> String {
    let lines: Vec<_> = stderr.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    if lines.is_empty() { "no error output".to_owned() } else { lines.join("; ") }
}
