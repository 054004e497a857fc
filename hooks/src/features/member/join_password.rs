//! The password with which a member joins over a peer port without certificates.
//!
//! A cluster with authentication, whether from option `auth` or enabled by hand, admits only members that prove who they
//! are. So all members have the same random password in a file, which they read at each join. The Juju leader generates it
//! once. It is in a secret of the application, or on Juju 2.9 in the peer databag.

use std::collections::BTreeMap;

use juju::{Level, Scope, SecretContent};

use crate::machine::files::{self, MEMBER_MODE};
use crate::machine::host::random_bytes;
use crate::machine::relations::write_entries;
use crate::machine::secrets::OwnedSecret;
use crate::machine::unit::Unit;
use crate::model::databag::Entries;
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::pem::fingerprint;
use crate::model::phase::Phase;

/// Labels of the secret.
const LABELS: [&str; 2] = ["quorate-join-password", "quorate-join-password-next"];

/// Key of the password in the secret, or in the application databag.
const PASSWORD: &str = "join-password";

/// Key in the application databag. It gives the other units a hook, and saves them reading the secret in every hook.
const FINGERPRINT: &str = "join-password-fingerprint";

/// Brings the member's file up to date. `phase` is the one that the Juju leader publishes.
pub(crate) fn reconcile(unit: &Unit, facts: &Facts, phase: Phase) -> Result<(), Error> {
    let Some(peer) = &facts.peer else { return Ok(()) };
    if facts.leaving().is_some() || !phase.accepts_plain() {
        return Ok(());
    }
    let path = facts.paths.join_password();
    let password = match peer.app(FINGERPRINT) {
        Some(published) if fingerprint(&files::read(&path)?.unwrap_or_default()) == published => {
            return Ok(());
        }
        Some(_) => read(unit, peer)?,
        None if facts.is_juju_leader => match generate(unit, peer) {
            // Juju leadership was lost during the hook. The next leader repeats the work.
            Err(error) if matches!(unit.tools.is_leader(), Ok(false)) => {
                unit.log(Level::Info, &error.to_string());
                None
            }
            generated => Some(generated?),
        },
        None => None,
    };
    if let Some(password) = password {
        files::write_for_group(&path, &password, MEMBER_MODE)?;
    }
    Ok(())
}

fn read(unit: &Unit, peer: &PeerRelation) -> Result<Option<String>, Error> {
    if let Some(password) = peer.app(PASSWORD) {
        return Ok(Some(password.to_owned()));
    }
    let mut secret = OwnedSecret::new(LABELS, Scope::App);
    Ok(secret.read(&unit.tools)?.and_then(|content| content.get(PASSWORD)).map(str::to_owned))
}

fn generate(unit: &Unit, peer: &PeerRelation) -> Result<String, Error> {
    let password = format!("{:032x}", u128::from_le_bytes(random_bytes()?));
    let mut entries = Entries::from([(FINGERPRINT, fingerprint(&password))]);
    if unit.has_secrets() {
        let content =
            SecretContent::new(BTreeMap::from([(PASSWORD.to_owned(), password.clone())]))?;
        OwnedSecret::new(LABELS, Scope::App).write(&unit.tools, content)?;
    } else {
        entries.insert(PASSWORD, password.clone());
    }
    write_entries(unit, &peer.id, Scope::App, &peer.app, &entries)?;
    Ok(password)
}
