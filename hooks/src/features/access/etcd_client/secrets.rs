//! The secrets that are shared with requirers. They are updated in place, because the requirer's library looks a secret
//! up by the label that it gave to the first one.
//!
//! Juju 3 commits a hook's secrets before its databags, and not atomically with them. So every round compares the secrets
//! that the state names with those that exist, and repairs their content and their grants.

use std::collections::BTreeSet;
use std::path::PathBuf;

use juju::{
    RelationId, Scope, SecretContent, SecretId, SecretInfo, SecretOptions, SecretRef, SecretView,
    Tools,
};

use super::fernet;
use super::requests::Requirer;
use crate::machine::files::{self, PRIVATE_MODE};
use crate::machine::secrets::found;
use crate::machine::unit::Unit;
use crate::model::auth::{SharedSecret, SharedSecrets};
use crate::model::credentials::RedactedString;
use crate::model::error::Error;
use crate::model::pem::fingerprint;

/// Key of the Fernet key in its secret.
const ENCRYPTION_KEY: &str = "encryption-key";
/// Begins the description of a shared secret, which ends in the fingerprint of its content.
const DESCRIPTION: &str = "etcd-client ";

/// The grants that hooks have asked for.
///
/// Juju lists a relation that is being removed until its departed hooks have run, but refuses a grant on it at the commit.
/// It then repeats the failed hook, and runs no other. So a hook that follows one of the same name does not ask again for a
/// grant that is still missing.
#[derive(Debug, Default)]
pub(crate) struct GrantLog {
    /// Names of the secrets that the previous run of this hook asked a grant for; `None` until read.
    repeated: Option<BTreeSet<String>>,
    asked: BTreeSet<String>,
}

impl GrantLog {
    fn file(unit: &Unit) -> PathBuf {
        unit.paths.charm_state().join("asked-grants.json")
    }

    /// Reads and clears the previous hook's record. Returns true if there was one.
    fn load(&mut self, unit: &Unit) -> Result<bool, Error> {
        if self.repeated.is_some() {
            return Ok(false);
        }
        let text = files::read(&Self::file(unit))?;
        let (hook, names): (String, _) =
            serde_json::from_str(text.as_deref().unwrap_or_default()).unwrap_or_default();
        self.repeated =
            Some(if hook == unit.environment.hook.to_string() { names } else { BTreeSet::new() });
        files::remove(&Self::file(unit))?;
        Ok(text.is_some())
    }

    /// Records that this hook asks for a grant, unless it must not.
    fn ask(&mut self, unit: &Unit, name: &str) -> Result<bool, Error> {
        if self.repeated.as_ref().is_some_and(|names| names.contains(name)) {
            return Ok(false);
        }
        self.asked.insert(name.to_owned());
        let text = serde_json::json!([unit.environment.hook.to_string(), self.asked]).to_string();
        Ok(files::write(&Self::file(unit), &text, PRIVATE_MODE).map(|_| true)?)
    }
}

/// The relation's Fernet key; `None` until it is created.
pub(super) fn encryption_key(
    tools: &Tools,
    secrets: &SharedSecrets,
    relation: &RelationId,
) -> Result<Option<RedactedString>, Error> {
    let Some(known) = secrets.get(&encryption_name(relation)) else { return Ok(None) };
    let content = found(tools.secret_get(&SecretRef::Id(known.id.clone()), SecretView::Peek))?;
    Ok(content.and_then(|content| Some(RedactedString(content.get(ENCRYPTION_KEY)?.to_owned()))))
}

fn encryption_name(relation: &RelationId) -> String {
    format!("{}/encryption", relation.number())
}

/// Makes the shared secrets match what one round passes to [`Sharer::share`].
pub(crate) struct Sharer<'a> {
    pub(super) unit: &'a Unit,
    /// The secrets of this round so far, and those of the previous one.
    secrets: &'a mut SharedSecrets,
    earlier: SharedSecrets,
    /// The application's secrets that this round has not used.
    unused: Vec<SecretInfo>,
    grants: &'a mut GrantLog,
}

impl<'a> Sharer<'a> {
    pub(crate) fn new(
        unit: &'a Unit,
        secrets: &'a mut SharedSecrets,
        grants: &'a mut GrantLog,
        relations: &[RelationId],
    ) -> Result<Self, Error> {
        let mut unused = Vec::new();
        if grants.load(unit)? || !secrets.is_empty() || !relations.is_empty() {
            for id in unit.tools.secret_ids()? {
                unused.extend(found(unit.tools.secret_info_get(&SecretRef::Id(id)))?);
            }
        }
        Ok(Self { unit, earlier: std::mem::take(secrets), secrets, unused, grants })
    }

    /// Creates or updates the secret `name`, and grants it to the relation. `None` if a new secret cannot be granted now.
    pub(super) fn share(
        &mut self,
        relation: &RelationId,
        name: String,
        values: &[(&str, &str)],
    ) -> Result<Option<SecretId>, Error> {
        let tools = &self.unit.tools;
        let known = self.earlier.get(&name).map(|known| known.id.clone());
        let place = self
            .unused
            .iter()
            .position(|info| known.as_ref().is_some_and(|id| id.is_same(&info.id)));
        // Juju lists the application's secrets only if the unit was the leader when the hook began.
        if place.is_none()
            && let Some(known) = self.earlier.get(&name)
            && found(tools.secret_get(&SecretRef::Id(known.id.clone()), SecretView::Peek))?
                .is_some()
        {
            self.secrets.insert(name, known.clone());
            return Ok(Some(known.id.clone()));
        }
        let existing = known.zip(place.map(|place| self.unused.swap_remove(place)));
        let is_granted = existing
            .as_ref()
            .is_some_and(|(_, info)| info.is_granted || self.grants.asked.contains(&name));
        let must_grant = !is_granted && self.grants.ask(self.unit, &name)?;
        let content = fingerprint(&format!("{values:?}"));
        let description = format!("{DESCRIPTION}{content}");
        let options = SecretOptions {
            description: Some(description.clone()),
            ..SecretOptions::owned_by(Scope::App)
        };
        let values = SecretContent::new(
            values.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect(),
        )?;
        let id = match existing {
            Some((id, info)) if info.description == description => id,
            Some((id, _)) => tools.secret_set(&id, &values, &options).map(|()| id)?,
            None if must_grant => tools.secret_add(&values, &options)?,
            None => return Ok(None),
        };
        if must_grant {
            tools.secret_grant(&id, relation)?;
        }
        self.secrets.insert(name, SharedSecret { id: id.clone(), content });
        Ok(Some(id))
    }

    /// Shares the Fernet key of a requirer in another model, or a new one.
    pub(super) fn share_key(&mut self, requirer: &Requirer) -> Result<Option<SecretId>, Error> {
        let key = requirer.key.clone().map_or_else(fernet::new_key, |key| Ok(key.0))?;
        self.share(
            &requirer.relation,
            encryption_name(&requirer.relation),
            &[(ENCRYPTION_KEY, &key)],
        )
    }

    /// Identifies the content of the secrets that this round has shared with the relation; `None` if there are none.
    pub(super) fn checksum(&self, relation: &RelationId) -> Option<String> {
        let prefix = format!("{}/", relation.number());
        let shared = self.secrets.iter().filter(|(name, _)| name.starts_with(&prefix));
        let contents: String = shared.map(|(_, secret)| secret.content.as_str()).collect();
        (!contents.is_empty()).then(|| fingerprint(&contents))
    }

    /// Removes the shared secrets that this round has not used, including those of a hook whose databags were not committed.
    pub(super) fn finish(self) -> Result<(), Error> {
        for info in &self.unused {
            if info.description.starts_with(DESCRIPTION)
                || self.earlier.values().any(|known| known.id.is_same(&info.id))
            {
                self.unit.tools.secret_remove(&info.id, None)?;
            }
        }
        Ok(())
    }
}
