//! Configuration errors that prevent a member from starting. Each displays as one line.

use thiserror::Error;

/// An error in the member's flags, environment variables or configuration file.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum ConfigError {
    /// The flag is not defined.
    #[error("flag provided but not defined: {flag}{hint}; quorate --help lists the flags")]
    UnknownFlag {
        /// The flag as it was typed.
        flag: String,
        /// A similar flag, as `; did you mean --name?`, or nothing.
        hint: String,
    },
    /// The last argument is a flag that needs a value.
    #[error("flag needs an argument: --{0}")]
    MissingValue(String),
    /// Something that is neither a flag nor the value of one.
    #[error("{word:?} is not a flag{hint}; quorate --help lists the flags")]
    Positional {
        /// The argument as it was typed.
        word: String,
        /// What to type instead, as `; join it ...`, or nothing.
        hint: String,
    },
    /// Any other malformed command line.
    #[error("{0}")]
    Usage(String),
    /// The value is not what the setting takes.
    #[error("invalid value {value:?} for {place}: {expected}")]
    Value {
        /// Describes the flag, variable or key that has the value.
        place: String,
        /// The rejected value.
        value: String,
        /// A description of the expected value.
        expected: String,
        /// Whether the value came from the command line.
        on_line: bool,
    },
    /// A setting is given both as a flag and as a variable.
    #[error(
        "environment variable {variable} conflicts with flag --{flag}: unset one of them (a \
         variable never overrides a flag, and is not silently ignored)"
    )]
    Conflict {
        /// The flag given on the command line.
        flag: String,
        /// The environment variable that is also set.
        variable: String,
    },
    /// An old name and the new one, with different values.
    #[error("{old} and {new} are the same setting but have different values; keep only {new}")]
    AliasConflict {
        /// Where the old name was given.
        old: String,
        /// Where the current name was given.
        new: String,
    },
    /// The configuration file cannot be used.
    #[error("config file {path}: {reason}")]
    File {
        /// The path as it was given.
        path: String,
        /// The problem with the file.
        reason: String,
    },
    /// The setting has a value that is not supported there, such as a URL scheme.
    #[error("{place}: {reason}")]
    Unavailable {
        /// Describes the flag, variable or key.
        place: String,
        /// Why the setting is not supported.
        reason: String,
    },
    /// Several settings do not fit together.
    #[error("{0}")]
    Rule(String),
}

impl ConfigError {
    /// etcd's exit codes: 2 for a command line that does not parse, else 1.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::UnknownFlag { .. } | Self::MissingValue(_) | Self::Usage(_) => 2,
            Self::Value { on_line, .. } => 1 + u8::from(*on_line),
            _ => 1,
        }
    }
}
