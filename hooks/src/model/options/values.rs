//! Reads option values by type, and formats them for messages.

use juju::Config;

/// Maximum number of characters of a value shown in a message.
const SHOWN_MAX: usize = 60;

/// Reads a boolean option.
pub(crate) fn boolean(config: &Config, name: &str, default: bool) -> Result<bool, String> {
    let value = config.bool(name).map_err(|_| format!("option {name}: use true or false"))?;
    Ok(value.unwrap_or(default))
}

/// Reads an integer option.
pub(crate) fn int(config: &Config, name: &str, default: i64) -> Result<i64, String> {
    let value = config.int(name).map_err(|_| format!("option {name}: use a whole number"))?;
    Ok(value.unwrap_or(default))
}

/// Reads a string option. Strips the surrounding whitespace and byte order mark that come from pasting or from `juju
/// config app x=@file`.
pub(crate) fn text(config: &Config, name: &str, default: &str) -> Result<String, String> {
    let value = config.string(name).map_err(|_| format!("option {name}: use a string"))?;
    let is_around = |c: char| c.is_whitespace() || c == '\u{feff}';
    Ok(value.unwrap_or(default).trim_matches(is_around).to_owned())
}

/// Shortens an option value to fit into a status.
pub(crate) fn shown(text: &str) -> String {
    text.chars().take(SHOWN_MAX).collect::<String>().escape_debug().to_string()
}
