//! A charm directory's metadata, parsed as Juju's `github.com/juju/charm` package does.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};

use crate::error::{Error, ErrorContext, Result};

/// Role of an endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// Relates the units of one application to each other.
    Peer,
    /// Offers the interface.
    Provides,
    /// Needs the interface.
    Requires,
}

/// The allowed number of instances of a storage per unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Range {
    pub least: u32,
    /// None: no limit.
    pub most: Option<u32>,
}

/// The parsed YAML files of an unpacked charm.
#[derive(Clone, Debug)]
pub(crate) struct Charm {
    /// The directory of the unpacked charm.
    pub dir: PathBuf,
    /// Its name in metadata.yaml.
    pub name: String,
    /// Endpoint to role and interface.
    pub endpoints: BTreeMap<String, (Role, String)>,
    /// Extra bindings of network spaces.
    pub bindings: Vec<String>,
    /// The allowed instance count, by storage name.
    pub storage: BTreeMap<String, Range>,
    /// All of metadata.yaml.
    pub metadata: Value,
    /// Resource name to file name.
    pub resources: BTreeMap<String, String>,
    /// Option to type and default.
    pub options: BTreeMap<String, (String, Option<Value>)>,
    /// Action to its JSON schema.
    pub actions: BTreeMap<String, Value>,
}

/// Action keys that are not copied into the action's JSON schema. Juju copies unknown keys.
const ACTION_KEYS: &[&str] = &["description", "params", "parallel", "execution-group"];

impl Charm {
    /// Reads the descriptors of an unpacked charm. Only metadata.yaml has to be there.
    pub(crate) fn read(dir: &Path) -> Result<Self> {
        let dir = dir.canonicalize().at(dir.display())?;
        let metadata = yaml(&dir.join("metadata.yaml"))?.ok_or_else(|| {
            Error::new(format!("{}: archive file \"metadata.yaml\" not found", dir.display()))
        })?;
        let config = yaml(&dir.join("config.yaml"))?.unwrap_or_default();
        let actions = yaml(&dir.join("actions.yaml"))?.unwrap_or_default();
        Ok(Self {
            name: text(&metadata, "name"),
            endpoints: endpoints(&metadata),
            bindings: keys(&metadata, "extra-bindings"),
            storage: storage(&metadata),
            resources: resources(&metadata),
            options: options(&config),
            actions: actions_of(&actions),
            metadata: metadata.into(),
            dir,
        })
    }

    /// Parses an option value as typed for `juju config`. Fails for an unknown option or a value of the wrong type.
    pub(crate) fn option_value(&self, option: &str, typed: &str) -> Result<Value> {
        let (kind, _) = self
            .options
            .get(option)
            .ok_or_else(|| Error::new(format!("unknown option \"{option}\"")))?;
        let wrong = || Error::new(format!("option {option}: expected {kind}, got \"{typed}\""));
        match kind.as_str() {
            "int" => typed.parse::<i64>().map(Value::from).map_err(|_| wrong()),
            "float" => typed.parse::<f64>().map(Value::from).map_err(|_| wrong()),
            "boolean" => match typed {
                "true" | "True" => Ok(Value::Bool(true)),
                "false" | "False" => Ok(Value::Bool(false)),
                _ => Err(wrong()),
            },
            _ => Ok(Value::from(typed)),
        }
    }
}

fn yaml(path: &Path) -> Result<Option<Map<String, Value>>> {
    if !path.exists() {
        return Ok(None);
    }
    let text = std::fs::read_to_string(path).at(path.display())?;
    let value: Value = serde_yaml::from_str(&text).at(path.display())?;
    match value {
        Value::Object(map) => Ok(Some(map)),
        Value::Null => Ok(Some(Map::new())),
        _ => Err(Error::new(format!("{}: expected a map", path.display()))),
    }
}

fn text(map: &Map<String, Value>, key: &str) -> String {
    map.get(key).and_then(Value::as_str).unwrap_or_default().to_owned()
}

fn section<'a>(
    map: &'a Map<String, Value>,
    key: &str,
) -> impl Iterator<Item = (&'a String, &'a Value)> {
    map.get(key).and_then(Value::as_object).into_iter().flatten()
}

fn keys(map: &Map<String, Value>, key: &str) -> Vec<String> {
    section(map, key).map(|(name, _)| name.clone()).collect()
}

fn endpoints(metadata: &Map<String, Value>) -> BTreeMap<String, (Role, String)> {
    let roles = [("peers", Role::Peer), ("provides", Role::Provides), ("requires", Role::Requires)];
    let mut found = BTreeMap::new();
    for (key, role) in roles {
        for (name, value) in section(metadata, key) {
            let interface =
                value.as_str().or_else(|| value.get("interface").and_then(Value::as_str));
            found.insert(name.clone(), (role, interface.unwrap_or_default().to_owned()));
        }
    }
    found
}

fn storage(metadata: &Map<String, Value>) -> BTreeMap<String, Range> {
    section(metadata, "storage").map(|(name, value)| (name.clone(), range(value))).collect()
}

/// Parses `multiple.range`: `m`, `m-n`, `m+` or `m-`. The default is exactly one.
fn range(storage: &Value) -> Range {
    let text = match &storage["multiple"]["range"] {
        Value::String(range) => range.clone(),
        Value::Number(count) => count.to_string(),
        _ => "1".into(),
    };
    let (least, most) = match text.split_once(['-', '+']) {
        Some((least, most)) => (least, most.parse().ok()),
        None => (text.as_str(), text.parse().ok()),
    };
    Range { least: least.parse().unwrap_or(0), most }
}

fn resources(metadata: &Map<String, Value>) -> BTreeMap<String, String> {
    section(metadata, "resources")
        .map(|(name, value)| (name.clone(), value["filename"].as_str().unwrap_or(name).to_owned()))
        .collect()
}

fn options(config: &Map<String, Value>) -> BTreeMap<String, (String, Option<Value>)> {
    section(config, "options")
        .map(|(name, value)| {
            let kind = value["type"].as_str().unwrap_or("string").to_owned();
            (name.clone(), (kind, value.get("default").filter(|value| !value.is_null()).cloned()))
        })
        .collect()
}

fn actions_of(actions: &Map<String, Value>) -> BTreeMap<String, Value> {
    actions.iter().map(|(name, value)| (name.clone(), schema(value))).collect()
}

/// The JSON schema Juju makes of an action: params become properties, further keys are kept.
fn schema(action: &Value) -> Value {
    let mut schema =
        json!({"type": "object", "properties": action.get("params").cloned().unwrap_or(json!({}))});
    for (key, value) in action.as_object().into_iter().flatten() {
        if !ACTION_KEYS.contains(&key.as_str()) {
            schema[key] = value.clone();
        }
    }
    schema
}
