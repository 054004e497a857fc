//! Parses lines of interactive input that use another command's flags.

use std::ffi::OsString;

use clap::{CommandFactory, FromArgMatches, Parser};

use super::{each_flag, tolerant};

/// Parses arguments by the same rules as the command line.
pub trait Line: Parser + CommandFactory + FromArgMatches {
    /// Parses a line's arguments, which do not include a program name.
    ///
    /// # Errors
    /// When clap rejects the arguments.
    fn read(words: Vec<OsString>) -> Result<Self, clap::Error> {
        let definition = Self::command().no_binary_name(true).disable_help_flag(true);
        let definition = each_flag(definition.args_override_self(true), tolerant);
        Self::from_arg_matches(&definition.try_get_matches_from(words)?)
    }
}

impl<T: Parser> Line for T {}
