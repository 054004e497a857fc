//! What the random operator can choose from, read from the charm's own files.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Map, Value};

/// Stands for the backup directory of a run in an option's value.
pub const BACKUP_DIRECTORY: &str = "$BACKUPS";

/// Valid values of options whose default suggests none. Any other integer is doubled, and any other string is tried
/// only with its default and with an invalid value.
const VALUES: [(&str, &[&str]); 10] = [
    ("auto-compaction-retention", &["1", "500"]),
    ("auto-compaction-mode", &["revision"]),
    ("backup-directory", &[BACKUP_DIRECTORY]),
    ("backup-full-every", &["1h30m"]),
    ("backup-incremental-every", &["2s"]),
    ("client-cert-auth", &["false"]),
    ("extra-args", &["--snapshot-count=20"]),
    ("quota-backend-bytes", &["67108864", "-1"]),
    ("tls", &["false"]),
    ("tls-grace", &["1"]),
];

/// The options, actions and endpoints of the charm.
pub struct Catalog {
    /// By name.
    pub options: BTreeMap<String, Values>,
    /// The schemas of each action's parameters.
    pub actions: BTreeMap<String, Map<String, Value>>,
    /// The endpoints for other applications.
    pub endpoints: Vec<String>,
}

/// The values to try for an option.
pub struct Values {
    /// Values that the charm accepts.
    pub valid: Vec<String>,
    /// A value that Juju accepts and the charm probably does not.
    pub invalid: Option<&'static str>,
}

impl Catalog {
    /// Reads the charm's descriptors. Option `auth` needs fake members, because the JSON gateway, through which real
    /// members are checked, takes no user from a certificate.
    pub fn read(has_auth: bool) -> Self {
        let yaml = |name: &str| -> Value {
            let text = std::fs::read_to_string(
                Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(name),
            )
            .unwrap();
            serde_yaml::from_str(&text).unwrap()
        };
        let entries = |map: &Value| map.as_object().cloned().unwrap_or_default();
        let option = |(name, schema): (String, Value)| (name.clone(), values(&name, &schema));
        let action = |(name, schema): (String, Value)| (name, entries(&schema["params"]));
        let metadata = yaml("metadata.yaml");
        let endpoints = ["provides", "requires"].iter().flat_map(|role| entries(&metadata[role]));
        Self {
            options: entries(&yaml("config.yaml")["options"])
                .into_iter()
                .filter(|(name, _)| has_auth || name != "auth")
                .map(option)
                .collect(),
            actions: entries(&yaml("actions.yaml")).into_iter().map(action).collect(),
            endpoints: endpoints.map(|(name, _)| name).collect(),
        }
    }
}

fn values(name: &str, schema: &Value) -> Values {
    let default = &schema["default"];
    let (valid, invalid) = match schema["type"].as_str() {
        Some("boolean") => (default.as_bool().map(|on| (!on).to_string()), None),
        Some("int") => (default.as_i64().map(|number| (2 * number).to_string()), Some("-7")),
        Some("string") => (default.as_str().map(str::to_owned), Some("not valid!")),
        _ => (None, None),
    };
    let valid = match VALUES.iter().find(|(known, _)| *known == name) {
        Some((_, values)) => values.iter().map(|value| (*value).to_owned()).collect(),
        None => valid.into_iter().collect(),
    };
    Values { valid, invalid }
}
