//! Certificate renewal at the operator's request.

use super::credentials::{CredentialStore, Issuer, MEMBER};
use crate::error::Error;
use crate::run::{Unit, reconcile};

/// The result of a renewal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RenewOutcome {
    /// The new certificates are in use.
    Done,
    /// The new certificates are requested, and a later hook installs them.
    Asked,
    /// Nothing changed. The message gives the reason and the remedy.
    Refused(String),
}

/// Requests new certificates for this unit. With `has_new_authority`, creates a new CA first.
///
/// # Errors
///
/// Only on unexpected failures.
pub fn renew(unit: &Unit, has_new_authority: bool) -> Result<RenewOutcome, Error> {
    let path = unit.paths.credential_store();
    let mut store = CredentialStore::read(&path)?;
    let before = certificate(&store);
    if let Some(line) = refusal(unit, &store, has_new_authority)? {
        return Ok(RenewOutcome::Refused(line));
    }
    store.is_renewal_asked = true;
    store.is_new_authority_asked = has_new_authority;
    store.write(&path)?;
    reconcile(unit)?;
    let is_new = certificate(&CredentialStore::read(&path)?) != before;
    Ok(if is_new { RenewOutcome::Done } else { RenewOutcome::Asked })
}

fn certificate(store: &CredentialStore) -> Option<String> {
    store.active(MEMBER).map(|active| active.certificate.clone())
}

fn refusal(
    unit: &Unit,
    store: &CredentialStore,
    has_new_authority: bool,
) -> Result<Option<String>, Error> {
    let request = store.credentials.get(MEMBER).and_then(|member| member.request.as_ref());
    let Some(request) = request else {
        let line = "this unit has no certificates: set option tls, or relate endpoint certificates";
        return Ok(Some(line.to_owned()));
    };
    if !has_new_authority {
        return Ok(None);
    }
    if request.issuer == Issuer::Provider {
        let line = "the CA belongs to the application related at endpoint certificates: renew the CA there";
        return Ok(Some(line.to_owned()));
    }
    if !unit.tools.is_leader()? {
        let app = unit.environment.unit.app();
        let line = format!(
            "only the Juju leader can replace the CA: juju run {app}/leader renew-certificates authority=true"
        );
        return Ok(Some(line));
    }
    Ok(None)
}
