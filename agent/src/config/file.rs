//! The configuration file: YAML, of which JSON is a part.
//!
//! Keys are the flag names, case-insensitive, except in four sections where etcd groups some of them. As in
//! etcd, a numeric duration is in nanoseconds, the last duplicate key wins, and an unknown key is not
//! fatal. Unlike in etcd, an unknown key causes a warning.

use std::collections::HashMap;
use std::io;
use std::path::Path;

use json_types::phrases::UNRECOGNIZED_KEY;

use super::ReadFile;
use super::error::ConfigError;
use super::flags::{self, Flag, Kind};
use super::settings::{Settings, Source};
use super::similar::closest;
use super::value;
use super::yaml::{self, Node};

/// Each section, with the prefix that turns its keys into flag names.
const SECTIONS: [(&str, &str); 4] = [
    ("client-transport-security", ""),
    ("peer-transport-security", "peer-"),
    ("discovery-config", "discovery-"),
    ("socket-options", "socket-"),
];

/// Mappings within `discovery-config` whose keys belong to that section.
const DISCOVERY_GROUPS: [&str; 3] = ["discovery-client", "discovery-secure", "discovery-auth"];

/// Keys of sections whose flags have another word in the middle.
const RENAMED: [(&str, &str); 4] = [
    ("discovery-username", "discovery-user"),
    ("allowed-hostname", "client-cert-allowed-hostname"),
    ("peer-allowed-cn", "peer-cert-allowed-cn"),
    ("peer-allowed-hostname", "peer-cert-allowed-hostname"),
];

/// The one key outside the sections that etcd 3.5 and 3.6 write another way than its flag.
const CATCH_UP: (&str, &str) =
    ("experimental-snapshot-catch-up-entries", "experimental-snapshot-catchup-entries");

/// The only flag for which an empty value does not mean the default: initial members derive their IDs from
/// it.
const FLAG_THAT_MAY_BE_EMPTY: &str = "initial-cluster-token";

/// Limits on the number and length of unknown keys that get a suggestion; each is compared with every flag.
const HINTS_MAX: usize = 50;
const HINTED_BYTES_MAX: usize = 100;

/// Reads and flattens the file.
///
/// # Errors
/// When it cannot be read, is not a YAML mapping, or has a value of the wrong shape.
pub(super) fn parse(path: &str, read_file: ReadFile<'_>) -> Result<Settings, ConfigError> {
    let failed = |reason: String| ConfigError::File { path: path.to_owned(), reason };
    let text = read_file(Path::new(path)).map_err(|error| failed(unread(&error)))?;
    let document = yaml::parse(&text).map_err(|error| failed(reason(&error, &text)))?;
    let mut reading = FileReader { path, settings: Settings::default() };
    if document.has_more {
        let warning =
            format!("only the first YAML document in {path} is used (the part before ---)");
        reading.settings.warnings.push(warning);
    }
    match document.root {
        Node::Null => {
            reading.settings.warnings.push(format!("{path} has no settings: using the defaults"));
        }
        Node::Mapping(entries) => {
            let last: HashMap<String, usize> =
                entries.iter().enumerate().map(|(at, (key, _))| (key.to_lowercase(), at)).collect();
            let has_merge = text.contains(yaml::MERGE);
            for (at, (key, value)) in entries.iter().enumerate() {
                if last[&key.to_lowercase()] == at {
                    reading.top(key, value)?;
                    continue;
                }
                // Overriding a key from a merged mapping is intentional, so do not warn.
                if !has_merge {
                    let warning =
                        format!("{key} appears more than once in {path}: the last value is used");
                    reading.settings.warnings.push(warning);
                }
            }
        }
        _ => {
            return Err(failed(
                "expected a mapping of flag names to values, such as name: node-1".into(),
            ));
        }
    }
    Ok(reading.settings)
}

/// Why the file cannot be read, and what to do.
fn unread(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::NotFound => "no such file; check the path, or use an absolute path".into(),
        io::ErrorKind::PermissionDenied => {
            "permission denied; change the file's owner or mode".into()
        }
        io::ErrorKind::IsADirectory => "is a directory; give the path of a file".into(),
        _ => error.to_string(),
    }
}

/// The parser's reason in one line, and what to do about the mistakes that it describes worst.
fn reason(error: &serde_yaml::Error, text: &str) -> String {
    let reason = error.to_string().split_whitespace().collect::<Vec<_>>().join(" ");
    let line = error.location().and_then(|at| text.lines().nth(at.line().saturating_sub(1)));
    let is_indented_by_tabs = line.is_some_and(|line| {
        let indent = &line[..line.len() - line.trim_start().len()];
        indent.contains('\t')
    });
    // Text copied from a web page may contain no-break spaces, which look like ordinary ones.
    let unbroken = text.lines().position(|line| line.contains('\u{a0}'));
    let remedy = match unbroken {
        _ if is_indented_by_tabs => "; indent with spaces, not with tabs".to_owned(),
        Some(above) => {
            format!("; line {} has a no-break space, replace it with a normal space", above + 1)
        }
        None => String::new(),
    };
    format!("{reason}{remedy}")
}

struct FileReader<'a> {
    path: &'a str,
    settings: Settings,
}

impl FileReader<'_> {
    fn top(&mut self, key: &str, value: &Node) -> Result<(), ConfigError> {
        let name = key.to_ascii_lowercase();
        let Some((_, prefix)) = SECTIONS.iter().find(|(section, _)| *section == name) else {
            let name = if name == CATCH_UP.0 { CATCH_UP.1 } else { &name };
            return self.entry(key, name, value);
        };
        self.section(key, prefix, value)
    }

    /// The YAML parser limits the depth of this recursion.
    fn section(&mut self, key: &str, prefix: &str, value: &Node) -> Result<(), ConfigError> {
        match value {
            Node::Null => Ok(()),
            Node::Mapping(entries) => entries.iter().try_for_each(|(entry, value)| {
                let name = in_section(prefix, &entry.to_ascii_lowercase());
                let key = format!("{key}.{entry}");
                if DISCOVERY_GROUPS.contains(&name.as_str()) {
                    return self.section(&key, prefix, value);
                }
                self.entry(&key, &name, value)
            }),
            other => Err(self.wrong_type_error(key, other, "expected a mapping")),
        }
    }

    fn entry(&mut self, key: &str, name: &str, value: &Node) -> Result<(), ConfigError> {
        let Some(flag) = flags::find(name) else {
            let path = self.path;
            let may_hint =
                self.settings.warnings.len() < HINTS_MAX && name.len() <= HINTED_BYTES_MAX;
            let hint = if may_hint { hint(name) } else { String::new() };
            self.settings.warnings.push(format!("{UNRECOGNIZED_KEY} {key} in {path}{hint}"));
            return Ok(());
        };
        let text = text(flag, value).ok_or_else(|| {
            self.wrong_type_error(key, value, "expected a scalar or a list of scalars")
        })?;
        // Sample files list every key with an empty value, which means the default.
        let is_meant = flag.name == FLAG_THAT_MAY_BE_EMPTY && *value != Node::Null;
        if !text.is_empty() || is_meant {
            let source = Source::Key { key: key.into(), path: self.path.into() };
            self.settings.insert(flag.name, text, source);
        }
        Ok(())
    }

    fn wrong_type_error(&self, key: &str, value: &Node, expected: &str) -> ConfigError {
        ConfigError::Value {
            place: format!("key {key} in {}", self.path),
            value: value.to_string(),
            expected: expected.to_owned(),
            on_line: false,
        }
    }
}

fn in_section(prefix: &str, key: &str) -> String {
    let name = if key.starts_with(prefix) { key.to_owned() } else { format!("{prefix}{key}") };
    let renamed = RENAMED.iter().find(|(from, _)| *from == name);
    renamed.map_or(name, |(_, to)| (*to).to_owned())
}

fn hint(name: &str) -> String {
    let meant = closest(name, flags::all().map(|flag| flag.name));
    meant.map(|meant| format!("; did you mean {meant}?")).unwrap_or_default()
}

/// The value as it would stand on the command line; `None` for a mapping.
fn text(flag: &Flag, value: &Node) -> Option<String> {
    Some(match value {
        Node::Null => String::new(),
        Node::Number(text) if flag.kind == Kind::Duration => match value::whole(text) {
            Some(nanoseconds) => format!("{nanoseconds}ns"),
            None => text.clone(),
        },
        Node::Number(text) | Node::Text(text) => text.clone(),
        Node::Sequence(items) => {
            let texts: Option<Vec<String>> = items.iter().map(|item| text(flag, item)).collect();
            texts?.join(",")
        }
        Node::Mapping(_) => return None,
    })
}
