//! One-line usage errors for subcommands.

use clap::error::{ContextKind, ContextValue, ErrorKind};

use super::error::ConfigError;

/// Condenses a clap error to its first paragraph and its suggestion, if any.
pub fn usage_error(error: &clap::Error, program: &str) -> ConfigError {
    if error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        return ConfigError::Usage(format!("missing command; {program} --help lists the commands"));
    }
    let text = error.render().to_string();
    let paragraph = text.lines().take_while(|line| !line.trim().is_empty());
    let words: Vec<&str> = paragraph.map(str::trim).collect();
    let words = words.join(" ");
    let similar = [ContextKind::SuggestedSubcommand, ContextKind::SuggestedArg];
    let meant = similar.into_iter().find_map(|kind| match error.get(kind)? {
        ContextValue::String(meant) => Some(meant),
        ContextValue::Strings(meant) => meant.first(),
        _ => None,
    });
    let meant = meant.map(|meant| format!("; did you mean {meant}?")).unwrap_or_default();
    let words = words.strip_prefix("error: ").unwrap_or(&words);
    ConfigError::Usage(format!("{words}{meant}; {program} --help"))
}
