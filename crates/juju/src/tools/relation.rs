//! Relations and their data.

use std::collections::BTreeMap;

use super::{Scope, Tools, invalid};
use crate::error::Result;
use crate::names::{RelationId, UnitName};

/// Selects a databag in a relation.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Bag {
    /// The databag of this unit or a remote unit.
    Unit(UnitName),
    /// The databag of the remote or the local application. Outside a peer relation, only the leader can read the local
    /// application's databag.
    App(String),
}

/// Databag updates by key: a new value, or `None` to delete the key.
pub type Changes = BTreeMap<String, Option<String>>;

impl Tools {
    /// Relations at an endpoint: `relation-ids ENDPOINT --format=json`. The list may have
    /// [stale IDs](Self::relation_exists).
    pub fn relation_ids(&self, endpoint: &str) -> Result<Vec<RelationId>> {
        let call = self.call("relation-ids").name(endpoint)?.arg("--format=json");
        Ok(call.json::<Option<_>>()?.unwrap_or_default())
    }

    /// Remote units in a relation, without this one: `relation-list --format=json -r ID`.
    pub fn relation_list(&self, relation: &RelationId) -> Result<Vec<UnitName>> {
        let call = self.call("relation-list").arg("--format=json").option("-r", Some(relation));
        Ok(call.json::<Option<_>>()?.unwrap_or_default())
    }

    /// The remote application of a relation: `relation-list --format=json --app -r ID`.
    pub fn relation_app(&self, relation: &RelationId) -> Result<Option<String>> {
        let call = self.call("relation-list").args(["--format=json", "--app"]);
        let app: Option<String> = call.option("-r", Some(relation)).json()?;
        Ok(app.filter(|app| !app.is_empty()))
    }

    /// The UUID of the remote application's model: `relation-model-get --format=json -r ID`. Needs Juju 3.6.2.
    pub fn relation_model(&self, relation: &RelationId) -> Result<String> {
        #[derive(Default, serde::Deserialize)]
        struct Answer {
            uuid: String,
        }
        let call = self.call("relation-model-get").arg("--format=json");
        Ok(call.option("-r", Some(relation)).json::<Answer>()?.uuid)
    }

    /// Reads a whole databag: `relation-get --format=json -r ID [--app] - UNIT|APP`.
    ///
    /// Local databags include this hook's uncommitted writes. A remote databag may lack any key, especially in a
    /// `-joined` hook.
    pub fn relation_get(
        &self,
        relation: &RelationId,
        bag: &Bag,
    ) -> Result<BTreeMap<String, String>> {
        let call = self.call("relation-get").arg("--format=json").option("-r", Some(relation));
        let call = match bag {
            Bag::Unit(unit) => call.arg("-").arg(unit.to_string()),
            Bag::App(app) => call.args(["--app", "-"]).name(app)?,
        };
        Ok(call.json::<Option<_>>()?.unwrap_or_default())
    }

    /// Writes to this unit's or this application's databag: `relation-set -r ID [--app] --file -`, with the map on
    /// standard input. Other units see the change once the hook succeeds. An empty value deletes the key, as `None`
    /// does. Does nothing if there are no changes.
    ///
    /// Only the Juju leader may write the application databag. If the unit loses leadership before the hook exits, the
    /// hook fails.
    pub fn relation_set(
        &self,
        relation: &RelationId,
        scope: Scope,
        changes: &Changes,
    ) -> Result<()> {
        if changes.is_empty() {
            return Ok(());
        }
        if changes.contains_key("") {
            return Err(invalid("relation-set", "a databag key must not be empty".to_owned()));
        }
        let app = (scope == Scope::App).then_some("--app");
        let settings = changes
            .iter()
            .map(|(key, value)| (key.as_str(), value.as_deref().unwrap_or_default()))
            .collect();
        let call = self.call("relation-set").option("-r", Some(relation)).args(app);
        call.map_on_stdin(&settings).done()
    }
}
