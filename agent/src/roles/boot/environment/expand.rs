//! `$NAME`, `${NAME}` and `$(NAME)` in a setting: a container has no shell to expand them.

use super::as_host;
use super::pod::VariableError;

/// Expands each variable once, without recursion. A `$` that is not followed by a name is kept.
pub fn expand(
    text: &str,
    value: &dyn Fn(&str) -> Result<String, VariableError>,
) -> Result<String, VariableError> {
    let mut parts = text.split('$');
    let mut expanded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (value, rest) = match split_name(part) {
            Some((name, rest)) => (value(name)?, rest),
            None => ("$".to_owned(), part),
        };
        expanded += &if expanded.ends_with("://") { as_host(&value) } else { value };
        expanded += rest;
    }
    Ok(expanded)
}

fn split_name(text: &str) -> Option<(&str, &str)> {
    let is_other = |it: char| !it.is_ascii_alphanumeric() && it != '_';
    let (name, rest) = match text.chars().next()? {
        '{' => text[1..].split_once('}')?,
        '(' => text[1..].split_once(')')?,
        _ => text.split_at(text.find(is_other).unwrap_or(text.len())),
    };
    (!name.is_empty()).then_some((name, rest))
}
