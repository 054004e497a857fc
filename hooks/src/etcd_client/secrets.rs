//! The secrets that are shared with requirers. They are updated in place, because the requirer's library looks a secret
//! up by the label that it gave to the first one.

use std::collections::{BTreeMap, BTreeSet};

use juju::{
    RelationId, Scope, SecretContent, SecretId, SecretOptions, SecretRef, SecretView, Tools,
};
use serde::{Deserialize, Serialize};

use super::fernet;
use crate::certificates::pem::fingerprint;
use crate::error::Error;

/// Key of the Fernet key in its secret.
const ENCRYPTION_KEY: &str = "encryption-key";

/// The secrets by name. The names are known only to this charm.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SharedSecrets(BTreeMap<String, SharedSecret>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct SharedSecret {
    id: SecretId,
    /// Fingerprint of the content, which saves reading the secret in every hook.
    content: String,
}

impl SharedSecrets {
    /// Creates or updates the secret `name`, and grants it to the relation.
    pub(super) fn share(
        &mut self,
        tools: &Tools,
        relation: &RelationId,
        name: String,
        values: &[(&str, &str)],
    ) -> Result<SecretId, Error> {
        let content = fingerprint(&format!("{values:?}"));
        let values = values.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        let (values, options) =
            (SecretContent::new(values.collect())?, SecretOptions::owned_by(Scope::App));
        let id = match self.0.get(&name) {
            Some(known) if known.content == content => known.id.clone(),
            Some(known) => {
                tools.secret_set(&known.id, &values, &options).map(|()| known.id.clone())?
            }
            None => {
                let id = tools.secret_add(&values, &options)?;
                tools.secret_grant(&id, relation, None)?;
                id
            }
        };
        self.0.insert(name, SharedSecret { id: id.clone(), content });
        Ok(id)
    }

    /// The relation's Fernet key and its secret, which is created at the first call.
    pub(super) fn encryption_key(
        &mut self,
        tools: &Tools,
        relation: &RelationId,
    ) -> Result<(SecretId, String), Error> {
        let name = format!("{}/encryption", relation.number());
        if let Some(known) = self.0.get(&name) {
            let content = tools.secret_get(&SecretRef::Id(known.id.clone()), SecretView::Peek)?;
            return Ok((
                known.id.clone(),
                content.get(ENCRYPTION_KEY).unwrap_or_default().to_owned(),
            ));
        }
        let key = fernet::new_key()?;
        Ok((self.share(tools, relation, name, &[(ENCRYPTION_KEY, &key)])?, key))
    }

    /// Removes all secrets except `kept`.
    pub(super) fn retain(&mut self, tools: &Tools, kept: &BTreeSet<SecretId>) -> Result<(), Error> {
        for secret in self.0.values().filter(|secret| !kept.contains(&secret.id)) {
            match tools.secret_remove(&secret.id, None) {
                Err(juju::Error::Failed { stderr, .. }) if stderr.contains("not found") => {}
                result => result?,
            }
        }
        self.0.retain(|_, secret| kept.contains(&secret.id));
        Ok(())
    }
}
