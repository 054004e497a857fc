//! A configuration file below the flags and variables, for the chart's `configuration` and `existingConfigmap`.
//! `--config-file` would replace all variables, and one file cannot hold each pod's name and URLs.

use std::io::ErrorKind;
use std::path::Path;

use super::error::ConfigError;
use super::settings::Settings;
use super::{ReadFile, file};

/// Names the directory of the file.
const VARIABLE: &str = "QUORATE_DEFAULTS_DIR";
/// The names that Bitnami's image and chart give the file.
const NAMES: [&str; 2] = ["etcd.yaml", "etcd.conf.yml"];
/// The StatefulSet decides the membership.
const IGNORED: [&str; 3] = ["initial-cluster", "initial-cluster-state", "force-new-cluster"];

/// Adds the file's settings that `settings` lacks.
///
/// # Errors
/// If the file is missing or invalid, or overriding one of its settings would hide data or drop TLS.
pub(super) fn add(
    settings: &mut Settings,
    environment: &[(String, String)],
    read_file: ReadFile<'_>,
) -> Result<(), ConfigError> {
    let Some((_, directory)) = environment.iter().find(|(name, _)| name == VARIABLE) else {
        return Ok(());
    };
    let exists = |path: &String| {
        !read_file(Path::new(path)).is_err_and(|it| it.kind() == ErrorKind::NotFound)
    };
    let path = NAMES.iter().map(|name| format!("{directory}/{name}")).find(exists);
    let path = path.ok_or_else(|| {
        let names = NAMES.join(" or ");
        ConfigError::Rule(format!("{directory} has no {names}; rename the ConfigMap's key"))
    })?;
    let mut defaults = file::parse(&path, read_file)?;
    for flag in Vec::from_iter(defaults.names()) {
        let (place, text) = (defaults.place(flag), defaults.text(flag).unwrap_or_default());
        let winner = match settings.text(flag).filter(|given| *given != text) {
            Some(given) if is_unsafe(flag, text, given) => {
                let other = settings.place(flag);
                return Err(ConfigError::Rule(format!(
                    "{place} contradicts {other}; set the chart's values to match, or remove the key"
                )));
            }
            Some(_) => settings.place(flag),
            None if IGNORED.contains(&flag) => "the StatefulSet".to_owned(),
            None => continue,
        };
        settings.warnings.push(format!("{place} is ignored: {winner} takes precedence"));
        defaults.remove(flag);
    }
    settings.fill_from(defaults);
    Ok(())
}

fn is_unsafe(flag: &str, in_file: &str, given: &str) -> bool {
    match flag {
        "data-dir" | "trusted-ca-file" | "peer-trusted-ca-file" => {
            Path::new(in_file) != Path::new(given)
        }
        "listen-client-urls" | "listen-peer-urls" => {
            in_file.contains("https:") && !given.contains("https:")
        }
        _ => false,
    }
}
