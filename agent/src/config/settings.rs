//! What the three sources have in common: which flags were given, where, and as what text.

use std::collections::BTreeMap;

use json_types::phrases::ENVIRONMENT_VARIABLE;

use super::error::ConfigError;
use super::flags::{self, Flag, Status};
use super::value::{self, Value};

/// Where a setting came from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// A flag, by the name it was given under.
    Line(&'static str),
    Variable(String),
    /// The container image's default for this flag.
    Image(&'static str),
    /// The key with its section, and the file.
    Key {
        key: String,
        path: String,
    },
}

impl Source {
    /// Describes the source, for an error message.
    fn describe(&self) -> String {
        match self {
            Self::Line(flag) => format!("flag --{flag}"),
            Self::Variable(name) => format!("{ENVIRONMENT_VARIABLE} {name}"),
            Self::Image(flag) => format!("the image's default for --{flag}"),
            Self::Key { key, path } => format!("key {key} in {path}"),
        }
    }
}

#[derive(Clone, Debug)]
struct Setting {
    text: String,
    source: Source,
}

/// The settings given, by flag name, and the warnings collected on the way.
#[derive(Clone, Debug, Default)]
pub(super) struct Settings {
    given: BTreeMap<&'static str, Setting>,
    pub(super) warnings: Vec<String>,
}

impl Settings {
    /// Notes a setting; the last one counts.
    pub(super) fn insert(&mut self, flag: &'static str, text: String, source: Source) {
        self.given.insert(flag, Setting { text, source });
    }

    /// Records a setting derived from the value of flag `other`, with that flag's source.
    pub(super) fn insert_of(&mut self, other: &str, flag: &'static str, text: String) {
        if let Some(setting) = self.given.get(other) {
            let source = setting.source.clone();
            self.insert(flag, text, source);
        }
    }

    /// Takes the warnings of `defaults`, and its settings that are not given here.
    pub(super) fn fill_from(&mut self, mut defaults: Self) {
        defaults.given.append(&mut self.given);
        self.given = defaults.given;
        self.warnings.append(&mut defaults.warnings);
    }

    /// Replaces the value of a flag that was given.
    pub(super) fn replace(&mut self, flag: &str, text: &str) {
        if let Some(setting) = self.given.get_mut(flag) {
            text.clone_into(&mut setting.text);
        }
    }

    /// Forgets a setting, so that its default applies.
    pub(super) fn remove(&mut self, flag: &str) {
        self.given.remove(flag);
    }

    /// The flags given, in the order of the alphabet.
    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.given.keys().copied()
    }

    /// The text given for a flag.
    pub(super) fn text(&self, flag: &str) -> Option<&str> {
        self.given.get(flag).map(|setting| setting.text.as_str())
    }

    /// Whether the flag was given at all.
    pub(super) fn is_given(&self, flag: &str) -> bool {
        self.given.contains_key(flag)
    }

    /// Whether the settings come from a file.
    pub(super) fn are_from_file(&self) -> bool {
        self.given.values().any(|setting| matches!(setting.source, Source::Key { .. }))
    }

    /// Describes where a flag's value came from, for an error message.
    pub(super) fn place(&self, flag: &str) -> String {
        match self.given.get(flag) {
            Some(setting) => setting.source.describe(),
            None => format!("flag --{flag}"),
        }
    }

    /// The flag's value, or its default.
    ///
    /// # Errors
    /// When the text is malformed.
    pub(super) fn value(&self, flag: &Flag) -> Result<Value, ConfigError> {
        let text = self.text(flag.name).unwrap_or(flag.default);
        Value::parse(flag.kind, text).map_err(|error| self.invalid(flag.name, error.to_string()))
    }

    /// The error for a flag whose value is not right.
    pub(super) fn invalid(&self, flag: &str, mut expected: String) -> ConfigError {
        let source = self.given.get(flag).map(|setting| &setting.source);
        if self.text(flag).is_some_and(value::is_quoted) {
            expected.push_str("; remove the quotes");
        }
        ConfigError::Value {
            place: self.place(flag),
            value: self.text(flag).unwrap_or_default().to_owned(),
            expected,
            on_line: matches!(source, Some(Source::Line(_))),
        }
    }

    /// Applies each flag's status: renames aliases, and warns about ignored flags that have a non-default
    /// value.
    pub(super) fn settle(&mut self) -> Result<(), ConfigError> {
        let names: Vec<&'static str> = self.given.keys().copied().collect();
        for flag in names.into_iter().filter_map(flags::find) {
            let value = self.value(flag)?;
            let is_default = Value::parse(flag.kind, flag.default).ok().as_ref() == Some(&value);
            let place = self.place(flag.name);
            match flag.status {
                Status::AliasOf(name) => self.rename(flag, name)?,
                Status::Works => {}
                _ if is_default => {}
                Status::Ignored(reason) => {
                    self.warnings.push(format!("{place} has no effect: {reason}"));
                }
            }
        }
        Ok(())
    }

    /// Moves an alias's value to the current flag name, and applies that flag's status.
    fn rename(&mut self, old: &Flag, name: &'static str) -> Result<(), ConfigError> {
        let place = self.place(old.name);
        self.warnings.push(format!("{place} is deprecated: use --{name}"));
        let Some(new) = flags::find(name) else { return Ok(()) };
        if self.is_given(name) && self.value(old)? != self.value(new)? {
            return Err(ConfigError::AliasConflict { old: place, new: self.place(name) });
        }
        let Some(setting) = self.given.remove(old.name) else { return Ok(()) };
        // The source keeps the old name, so that messages name what the user wrote.
        let mut alone = Self::default();
        alone.insert(name, setting.text, setting.source);
        alone.settle()?;
        self.warnings.append(&mut alone.warnings);
        self.given.append(&mut alone.given);
        Ok(())
    }
}
