//! The unit's key-value state, stored by the Juju controller.

use std::collections::BTreeMap;

use super::Tools;
use crate::error::Result;

impl Tools {
    /// Reads one value: `state-get --format=json KEY`. An absent key and an empty value both give `None`.
    pub fn state_get(&self, key: &str) -> Result<Option<String>> {
        let call = self.call("state-get").arg("--format=json").name(key)?;
        Ok(call.json::<Option<String>>()?.filter(|value| !value.is_empty()))
    }

    /// Reads all values: `state-get --format=json`.
    pub fn state_get_all(&self) -> Result<BTreeMap<String, String>> {
        let call = self.call("state-get").arg("--format=json");
        Ok(call.json::<Option<_>>()?.unwrap_or_default())
    }

    /// Writes values, committed when the hook succeeds: `state-set --file -` with the map on standard input. Does
    /// nothing if the map is empty.
    pub fn state_set(&self, notes: &BTreeMap<String, String>) -> Result<()> {
        if notes.is_empty() {
            return Ok(());
        }
        let notes = notes.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
        self.call("state-set").map_on_stdin(&notes).done()
    }

    /// Deletes a key when the hook succeeds: `state-delete KEY`.
    pub fn state_delete(&self, key: &str) -> Result<()> {
        self.call("state-delete").name(key)?.done()
    }
}
