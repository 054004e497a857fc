//! One hook tool invocation: its command line, its standard input, and the parsing of its output.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io;
use std::process::Command;
use std::time::Duration;

use serde::de::DeserializeOwned;

use crate::error::{Error, Result, STDERR_BYTES_MAX};
use crate::process::{Failure, Finished, Limits, Programs};

/// Maximum number of characters of an argument that an error shows.
const SHOWN_CHARS_MAX: usize = 80;

/// Limit on a tool's output. It is above Juju's own limits for a databag or a document.
const OUTPUT_BYTES_MAX: usize = 16 * 1024 * 1024;

/// A builder for one hook tool invocation.
pub(crate) struct Call<'a> {
    tool: &'static str,
    programs: &'a dyn Programs,
    arguments: Vec<OsString>,
    shown: Vec<String>,
    stdin: Option<Vec<u8>>,
    time_max: Duration,
}

impl<'a> Call<'a> {
    pub(crate) fn new(tool: &'static str, programs: &'a dyn Programs, time_max: Duration) -> Self {
        let (arguments, shown, stdin) = (Vec::new(), Vec::new(), None);
        Self { tool, programs, arguments, shown, stdin, time_max }
    }

    pub(crate) fn arg(self, argument: impl AsRef<OsStr>) -> Self {
        let shown = shorten(&argument.as_ref().to_string_lossy());
        self.arg_shown_as(argument, shown)
    }

    /// Adds an argument that may be sensitive. Errors show `shown` in its place.
    pub(crate) fn arg_shown_as(mut self, argument: impl AsRef<OsStr>, shown: String) -> Self {
        self.arguments.push(argument.as_ref().to_owned());
        self.shown.push(shown);
        self
    }

    /// Adds a positional name, such as an endpoint. Rejects a name that the tool would parse as an option.
    pub(crate) fn name(self, name: &str) -> Result<Self> {
        if name.is_empty() || name.starts_with('-') {
            let why = format!(
                "invalid name `{}`: a name must not be empty or begin with `-`",
                shorten(name)
            );
            return Err(Error::Invalid { tool: self.tool, why });
        }
        Ok(self.arg(name))
    }

    pub(crate) fn args(self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        arguments.into_iter().fold(self, Self::arg)
    }

    /// Adds `option value` if `value` is set.
    pub(crate) fn option(self, option: &str, value: Option<impl ToString>) -> Self {
        match value {
            Some(value) => self.arg(option).arg(value.to_string()),
            None => self,
        }
    }

    /// A map on standard input, for `--file -`.
    pub(crate) fn map_on_stdin(mut self, map: &BTreeMap<&str, &str>) -> Self {
        self.stdin = Some(yaml_map(map).into_bytes());
        self.args(["--file", "-"])
    }

    /// Runs the tool and discards its output.
    pub(crate) fn done(self) -> Result<()> {
        self.bytes().map(drop)
    }

    /// Runs the tool and parses its output as JSON; empty output is `null`.
    ///
    /// `T` must be an `Option` if the tool can print null.
    pub(crate) fn json<T: DeserializeOwned>(self) -> Result<T> {
        let tool = self.tool;
        let bytes = self.bytes()?;
        let json = if bytes.trim_ascii().is_empty() { b"null" } else { bytes.as_slice() };
        // serde_json's error may quote a value of the wrong type, so this method must never read a secret's content.
        serde_json::from_slice(json).map_err(|error| Error::UnexpectedOutput {
            tool,
            why: format!("cannot parse the JSON: {error}"),
        })
    }

    /// Runs the tool and returns its raw standard output.
    pub(crate) fn bytes(self) -> Result<Vec<u8>> {
        let tool = self.tool;
        if let Some(at) = self.arguments.iter().position(|a| a.as_encoded_bytes().contains(&0)) {
            let why = format!("argument {} contains a zero byte", at + 1);
            return Err(Error::Invalid { tool, why });
        }
        let mut command = Command::new(tool);
        command.args(&self.arguments);
        let limits = Limits {
            time_max: self.time_max,
            stdout_bytes_max: OUTPUT_BYTES_MAX,
            stderr_bytes_max: STDERR_BYTES_MAX,
        };
        match self.programs.run(command, self.stdin, limits) {
            Ok(finished) => judged(tool, self.shown, finished),
            Err(Failure::NotRun(error)) => Err(not_run(tool, error)),
            Err(Failure::TooMuchOutput) => {
                Err(Error::TooMuchOutput { tool, bytes_max: limits.stdout_bytes_max })
            }
            Err(Failure::TimedOut) => Err(Error::TimedOut { tool, time_max: limits.time_max }),
        }
    }
}

fn judged(tool: &'static str, arguments: Vec<String>, finished: Finished) -> Result<Vec<u8>> {
    if finished.code == Some(0) {
        return Ok(finished.stdout);
    }
    let stderr = String::from_utf8_lossy(&finished.stderr).trim().to_owned();
    Err(Error::Failed { tool, arguments, code: finished.code, stderr })
}

fn not_run(tool: &'static str, source: io::Error) -> Error {
    match source.kind() {
        io::ErrorKind::NotFound => Error::Missing { tool },
        _ => Error::NotRun { tool, source },
    }
}

fn shorten(text: &str) -> String {
    let line = one_line(text);
    match line.char_indices().nth(SHOWN_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

/// Replaces each run of whitespace and control characters with one space.
pub(crate) fn one_line(text: &str) -> String {
    let is_gap = |c: char| c.is_control() || c.is_whitespace();
    text.split(is_gap).filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Encodes a string map as JSON that has the same meaning when parsed as YAML.
///
/// The tools parse YAML, which folds some characters as line breaks and rejects others as unprintable. Those characters
/// are written as `\u` escapes, which both formats read alike. All of them are in the Basic Multilingual Plane, which
/// matters because YAML does not support surrogate pairs.
fn yaml_map(map: &BTreeMap<&str, &str>) -> String {
    let json = serde_json::to_string(map).expect("a map of strings is always JSON");
    let mut yaml = String::with_capacity(json.len());
    for c in json.chars() {
        match c {
            '\u{7f}'..='\u{9f}'
            | '\u{2028}'
            | '\u{2029}'
            | '\u{feff}'
            | '\u{fffe}'
            | '\u{ffff}' => {
                yaml.push_str(&format!("\\u{:04x}", u32::from(c)));
            }
            _ => yaml.push(c),
        }
    }
    yaml
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn characters_that_yaml_parses_differently_are_escaped() {
        let value = "a\u{85}b\u{2028}c\u{7f}\u{feff}ä😀\n";
        let yaml = yaml_map(&BTreeMap::from([("key", value)]));
        assert_eq!(yaml, "{\"key\":\"a\\u0085b\\u2028c\\u007f\\ufeffä😀\\n\"}");
        let back: BTreeMap<String, String> = serde_json::from_str(&yaml).unwrap();
        assert_eq!(back["key"], value);
    }

    #[test]
    fn messages_become_one_line_and_shown_arguments_are_cut() {
        assert_eq!(one_line("  a\n\tb\0c  d\r\n"), "a b c d");
        assert_eq!(shorten(&"ä".repeat(200)).chars().count(), SHOWN_CHARS_MAX + 1);
    }
}
