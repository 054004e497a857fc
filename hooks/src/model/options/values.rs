//! Reads option values by type, and formats them for messages.

use juju::Config;

/// Maximum number of characters of a value shown in a message.
const SHOWN_MAX: usize = 60;

/// An option's value does not have the type that config.yaml declares.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OptionTypeError {
    /// Expected a boolean.
    #[error("option {name}: use true or false")]
    Boolean {
        /// The option's name.
        name: String,
    },
    /// Expected an integer.
    #[error("option {name}: use a whole number")]
    Integer {
        /// The option's name.
        name: String,
    },
    /// Expected a string.
    #[error("option {name}: use a string")]
    Text {
        /// The option's name.
        name: String,
    },
}

/// Reads a boolean option.
pub(crate) fn boolean(config: &Config, name: &str, default: bool) -> Result<bool, OptionTypeError> {
    let value =
        config.bool(name).map_err(|_| OptionTypeError::Boolean { name: name.to_owned() })?;
    Ok(value.unwrap_or(default))
}

/// Reads an integer option.
pub(crate) fn int(config: &Config, name: &str, default: i64) -> Result<i64, OptionTypeError> {
    let value = config.int(name).map_err(|_| OptionTypeError::Integer { name: name.to_owned() })?;
    Ok(value.unwrap_or(default))
}

/// Reads a string option. Strips the surrounding whitespace and byte order mark that come from pasting or from `juju
/// config app x=@file`.
pub(crate) fn text(config: &Config, name: &str, default: &str) -> Result<String, OptionTypeError> {
    let value = config.string(name).map_err(|_| OptionTypeError::Text { name: name.to_owned() })?;
    Ok(bounded::text::without_bom(value.unwrap_or(default)).trim().to_owned())
}

/// Shortens an option value to fit into a status.
pub(crate) fn shown(text: &str) -> String {
    text.chars().take(SHOWN_MAX).collect::<String>().escape_debug().to_string()
}
