//! The options of the earlier etcd charms. Juju would reject an undeclared option without naming its replacement, so
//! config.yaml declares them without defaults. Those that are not listed here have no effect.

use juju::Config;
use serde_json::{Map, Value, json};

use super::OptionError;
use super::values::{boolean, text};

/// Options with another spelling: the earlier name, the current name, and the current option's default as JSON.
const RENAMED: [(&str, &str, &str); 4] = [
    ("management_port", "management-port", "2380"),
    ("heartbeat_interval", "heartbeat-interval", "100"),
    ("election_timeout", "election-timeout", "1000"),
    ("bind_to_all_interfaces", "bind-to-all-interfaces", "true"),
];

/// String options that are refused unless they are empty or have the given earlier default, with the remedy.
const REPLACED: [(&str, &str, &str); 6] = [
    ("snapshot_count", "auto", "set extra-args=--snapshot-count=NUMBER"),
    ("tls_cipher_suites", "", "set extra-args=--cipher-suites=LIST"),
    ("client-certificate-domain", "", "set certificate-extra-sans"),
    ("peer-certificate-domain", "", "set certificate-extra-sans"),
    ("tls-client-private-key", "", "let each unit generate its key"),
    ("tls-peer-private-key", "", "let each unit generate its key"),
];

/// Calls `read` with the earlier spellings replaced by the current ones.
///
/// # Errors
///
/// One line that names the option as the operator spelled it.
pub fn read_with<T>(
    config: &Config,
    read: impl FnOnce(&Config) -> Result<T, OptionError>,
) -> Result<T, OptionError> {
    refuse_replaced(config)?;
    let mut values: Map<String, Value> =
        config.names().map(|name| (name.to_owned(), json!(config.get(name)))).collect();
    let mut renamed = Vec::new();
    for (earlier, current, default) in RENAMED {
        let Some(value) = config.get(earlier) else { continue };
        let is_set = |value: &&Value| plain(value) != default;
        match config.get(current).filter(is_set) {
            None => {
                values.insert(current.to_owned(), value.clone());
                renamed.push((earlier, current));
            }
            Some(other) if is_set(&value) && other != value => {
                return Err(OptionError::ConflictingSpellings {
                    earlier,
                    current,
                    earlier_value: plain(value),
                    current_value: plain(other),
                });
            }
            Some(_) => {}
        }
    }
    read(&Config::from_config(values)).map_err(|error| {
        if renamed.is_empty() {
            return error;
        }
        OptionError::EarlierSpelling { error: Box::new(error), renamed }
    })
}

fn refuse_replaced(config: &Config) -> Result<(), OptionError> {
    for (earlier, default, remedy) in REPLACED {
        let value = text(config, earlier, "")?;
        if !value.is_empty() && value != default {
            return Err(OptionError::Replaced { earlier, remedy });
        }
    }
    if boolean(config, "bind_with_insecure_http", false)? {
        Err(OptionError::InsecureHttp)
    } else {
        Ok(())
    }
}

/// Some Juju versions print integers as floats.
fn plain(value: &Value) -> String {
    value.as_f64().map_or_else(|| value.to_string(), |number| number.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::options::Options;

    fn read(json: &str) -> Result<Options, OptionError> {
        Options::read(&Config::from_config(serde_json::from_str(json).unwrap()))
    }

    #[test]
    fn earlier_spellings_and_defaults_work() {
        let earlier = read(
            r#"{"management_port":7001,"management-port":2380.0,"heartbeat_interval":50,
            "election_timeout":1000,"election-timeout":700,"bind_to_all_interfaces":false,
            "snapshot_count":"auto","tls_cipher_suites":"","bind_with_insecure_http":false,
            "channel":"3.4/stable"}"#,
        );
        let current = read(
            r#"{"management-port":7001,"heartbeat-interval":50,"election-timeout":700,
            "bind-to-all-interfaces":false}"#,
        );
        assert_eq!(earlier.unwrap(), current.unwrap());
    }

    #[test]
    fn a_refusal_names_the_option_as_it_was_spelled() {
        for (json, start, remedy) in [
            (r#"{"management_port":0}"#, "option management_port is 0", "1 to 65535"),
            (
                r#"{"management_port":1,"management-port":2}"#,
                "options man",
                "reset management_port",
            ),
            (r#"{"snapshot_count":"5000"}"#, "option snapshot_count", "--snapshot-count"),
            (r#"{"tls_cipher_suites":"x"}"#, "option tls_cipher_suites", "--cipher-suites"),
            (r#"{"bind_with_insecure_http":true}"#, "option bind_with_insecure_http", "option tls"),
            (r#"{"peer-certificate-domain":"x"}"#, "option peer-", "certificate-extra-sans"),
        ] {
            let line = read(json).unwrap_err().to_string();
            assert!(line.starts_with(start) && line.contains(remedy), "{json}: {line}");
        }
    }
}
