//! Shares the private keys of the related applications among the units.
//!
//! Every user who may read the model sees the peer databag. So it has only the certificates, and the keys are in a secret
//! of the application. Juju commits both with the same hook. Juju 2.9 has no secrets, and keeps the keys in the databag.

use std::collections::BTreeMap;

use juju::{Scope, SecretContent};

use crate::machine::secrets::OwnedSecret;
use crate::machine::unit::Unit;
use crate::model::credentials::{ActiveCertificate, RedactedString};
use crate::model::error::Error;
use crate::model::pem::fingerprint;

/// Labels of the secret.
const LABELS: [&str; 2] = ["quorate-client-keys", "quorate-client-keys-next"];

/// Private keys, each under the [`name`] of its certificate.
pub(super) type ClientKeys = BTreeMap<String, RedactedString>;

/// The name of a certificate's key in the secret.
pub(super) fn name(client: &ActiveCertificate) -> String {
    format!("key-{}", fingerprint(&client.certificate))
}

/// The secret during one hook. Only the Juju leader writes it.
#[derive(Debug)]
pub(super) struct ClientKeyStore {
    secret: OwnedSecret,
    /// The keys that the Juju leader published in an earlier round of this hook.
    unsaved: Option<ClientKeys>,
}

impl Default for ClientKeyStore {
    fn default() -> Self {
        Self { secret: OwnedSecret::new(LABELS, Scope::App), unsaved: None }
    }
}

impl ClientKeyStore {
    pub(super) fn read(&mut self, unit: &Unit) -> Result<ClientKeys, Error> {
        if let Some(keys) = &self.unsaved {
            return Ok(keys.clone());
        }
        let content = if unit.has_secrets() { self.secret.read(&unit.tools)? } else { None };
        let values = content.into_iter().flat_map(SecretContent::iter);
        Ok(values.map(|(name, key)| (name.to_owned(), RedactedString(key.to_owned()))).collect())
    }

    /// Replaces the keys. [`Self::save`] writes them.
    pub(super) fn set(&mut self, keys: ClientKeys) {
        self.unsaved = Some(keys);
    }

    /// Called once at the end of a hook, because a secret that a hook has removed cannot be written again in that hook.
    pub(super) fn save(&mut self, unit: &Unit) -> Result<(), Error> {
        let Some(keys) = self.unsaved.take() else { return Ok(()) };
        if !unit.has_secrets() || keys == self.read(unit)? || !unit.tools.is_leader()? {
            return Ok(());
        }
        if keys.is_empty() {
            return self.secret.empty(&unit.tools);
        }
        let values = keys.into_iter().map(|(name, key)| (name, key.0)).collect();
        self.secret.write(&unit.tools, SecretContent::new(values)?)
    }
}
