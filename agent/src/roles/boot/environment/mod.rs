//! Adds defaults to a container's arguments and environment before they are parsed as member settings.

mod address;
mod expand;
mod pod;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use super::deis;
use crate::config::ConfigError;

/// Settings in which variables are expanded, besides URL lists. Others, such as passwords, may contain `$`.
const EXPANDED: [&str; 5] =
    ["ETCD_NAME", "ETCD_INITIAL_CLUSTER", "ETCD_DISCOVERY", "ETCD_JOIN_SEEDS", "ETCD_WITNESS"];

/// The entry points of the image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry {
    /// A member in self-healing mode.
    Boot,
    /// A discovery service.
    Discovery,
}

/// Arguments and variables.
pub type Prepared = (Vec<String>, Vec<(String, String)>);

/// Environment variables. An empty one counts as unset.
#[derive(Clone, Debug, Default)]
pub struct Variables(BTreeMap<String, String>);

/// What a container was started with.
pub(super) struct Container {
    args: Vec<String>,
    pub variables: Variables,
}

/// A setting refers to a variable that has no value.
#[derive(Debug, thiserror::Error)]
#[error("cannot expand {text:?}: {cause}")]
struct ExpandError {
    text: String,
    cause: pod::VariableError,
}

/// Adds the settings that a deis/etcd pod expects, and expands variables such as `$MY_IP`. Blocks.
///
/// # Errors
/// When a variable that is needed has no value.
pub fn prepare(
    entry: Entry,
    args: &[String],
    variables: &[(String, String)],
) -> Result<Prepared, ConfigError> {
    let variables = Variables(variables.iter().cloned().collect());
    let mut container = Container { args: args.to_vec(), variables };
    if !container.has_flag("ETCD_HELP") && !container.has_flag("ETCD_H") {
        deis::complete(entry, &mut container)
            .map_err(|error| ConfigError::Rule(error.to_string()))?;
        container.expand().map_err(|error| ConfigError::Rule(error.to_string()))?;
    }
    Ok((container.args, container.variables.0.into_iter().collect()))
}

/// Formats an address as a URL host, with brackets for IPv6.
pub(super) fn as_host(address: &str) -> String {
    match address.parse::<std::net::Ipv6Addr>() {
        Ok(_) => format!("[{address}]"),
        Err(_) => address.to_owned(),
    }
}

impl Variables {
    /// This process's environment, without entries that are not UTF-8.
    pub fn of_process() -> Self {
        let texts = std::env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        Self(texts.collect())
    }

    /// A value, without blanks and line ends around it.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }
}

impl Container {
    /// Whether a setting is given, by this variable or by its flag.
    pub fn has(&self, variable: &str) -> bool {
        self.variables.get(variable).is_some() || self.has_flag(variable)
    }

    /// Sets a variable unless it or its flag is already given.
    pub fn set_default(&mut self, variable: &str, value: &str) {
        if !self.has(variable) {
            self.set(variable, value);
        }
    }

    /// Sets a variable unless its flag is given.
    pub fn set(&mut self, variable: &str, value: &str) {
        if !self.has_flag(variable) {
            self.variables.0.insert(variable.to_owned(), value.to_owned());
        }
    }

    fn has_flag(&self, variable: &str) -> bool {
        self.args.iter().any(|arg| variable_of(arg).as_deref() == Some(variable))
    }

    fn expand(&mut self) -> Result<(), ExpandError> {
        let given = self.variables.clone();
        let expand = |setting: &str, text: &mut String| {
            let is_url_variable = setting.starts_with("ETCD_") && setting.ends_with("_URLS");
            if EXPANDED.contains(&setting) || is_url_variable {
                *text = expand::expand(text, &|name| pod::value(name, &given))
                    .map_err(|cause| ExpandError { text: text.clone(), cause })?;
            }
            Ok::<(), ExpandError>(())
        };
        let mut setting = String::new();
        for arg in &mut self.args {
            // A value is either part of its flag's argument or the next argument.
            setting = variable_of(arg).unwrap_or(setting);
            expand(&setting, arg)?;
        }
        self.variables.0.iter_mut().try_for_each(|(name, value)| expand(name, value))
    }
}

/// The variable that means the same as a flag.
fn variable_of(arg: &str) -> Option<String> {
    let flag = arg.strip_prefix('-')?.trim_start_matches('-').split('=').next()?;
    Some(format!("ETCD_{}", flag.to_uppercase().replace('-', "_")))
}
