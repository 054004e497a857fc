//! The operator's commands for secrets.

use std::collections::{BTreeMap, BTreeSet};

use super::Model;
use crate::context::SecretChange;
use crate::error::{Error, Result};
use crate::server::lock;
use crate::state::{Bag, Secret, State};
use crate::tools::secret::{apply, bare, new_id};
use crate::version::Version;

const USER_SECRETS_SINCE: Version = Version::new(3, 3, 0);

impl Model {
    /// `juju add-secret`: returns the URI of a user secret, which no application can read yet.
    pub fn add_secret(&self, values: &[(&str, &str)]) -> Result<String> {
        let mut state = lock(&self.state);
        if state.juju < USER_SECRETS_SINCE {
            return Err(Error::new("user secrets need Juju 3.3"));
        }
        let id = new_id(&mut state);
        let secret = Secret {
            owner: String::new(),
            label: String::new(),
            description: String::new(),
            rotate: "never".into(),
            revisions: BTreeMap::from([(1, bag(values))]),
            grants: BTreeSet::new(),
            granted_apps: BTreeSet::new(),
            obsolete: BTreeSet::new(),
        };
        state.secrets.insert(id.clone(), secret);
        Ok(format!("secret:{id}"))
    }

    /// Creates a secret of the consumer `app`, grants it to the other side of a relation, and returns its URI.
    pub fn share_secret(
        &self,
        app: &str,
        relation: u32,
        values: &[(&str, &str)],
    ) -> Result<String> {
        let uri = self.add_secret(values)?;
        let mut state = lock(&self.state);
        let secret = user_secret(&mut state, &uri)?;
        secret.owner = app.into();
        secret.grants.insert((relation, None));
        Ok(uri)
    }

    /// `juju grant-secret`. No hook runs.
    pub fn grant_secret(&self, uri: &str, app: &str) -> Result<()> {
        let mut state = lock(&self.state);
        state.app(app)?;
        user_secret(&mut state, uri)?.granted_apps.insert(app.into());
        Ok(())
    }

    /// `juju update-secret`: replaces the content. Units that have read the secret get secret-changed.
    pub fn update_secret(&self, uri: &str, values: &[(&str, &str)]) -> Result<()> {
        let mut state = lock(&self.state);
        user_secret(&mut state, uri)?;
        apply(&mut state, SecretChange::Set(bare(uri), None, None, bag(values)));
        Ok(())
    }

    /// `juju show-secret --revisions`: the revisions that a secret still has.
    pub fn secret_revisions(&self, uri: &str) -> Vec<u32> {
        lock(&self.state)
            .secrets
            .get(&bare(uri))
            .into_iter()
            .flat_map(|secret| secret.revisions.keys().copied())
            .collect()
    }

    /// The newest content of a secret, if it is granted to the relation.
    pub fn granted_secret(&self, uri: &str, relation: u32) -> Option<Bag> {
        let state = lock(&self.state);
        let secret = state
            .secrets
            .get(&bare(uri))
            .filter(|secret| secret.grants.contains(&(relation, None)))?;
        secret.revisions.values().next_back().cloned()
    }

    /// `juju secrets --owner` with `juju show-secret --reveal`: the label and newest content of each secret.
    pub fn secrets_of(&self, owner: &str) -> Vec<(String, Bag)> {
        let state = lock(&self.state);
        let owned = state.secrets.values().filter(|secret| secret.owner == owner);
        owned.map(|one| (one.label.clone(), one.revisions[&one.latest()].clone())).collect()
    }
}

fn user_secret<'a>(state: &'a mut State, uri: &str) -> Result<&'a mut Secret> {
    let found = state.secrets.get_mut(&bare(uri)).filter(|secret| secret.owner.is_empty());
    found.ok_or_else(|| Error::new(format!("secret \"{uri}\" not found")))
}

fn bag(values: &[(&str, &str)]) -> Bag {
    values.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}
