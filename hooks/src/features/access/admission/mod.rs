//! Decides which related applications get a user. Pure.
//!
//! A requirer of `etcd-client` chooses its certificate, and with it a user name, and its prefix. Each of the three is
//! checked so that it gives no access to what belongs to somebody else. The earlier request keeps what it has.
//! Only the operator's [`Policy`] gives more.

pub(crate) mod error;
mod prefixes;

use std::collections::BTreeSet;

use tls::make::{Inspected, Usage, inspect, verify_chain};

use super::etcd_client::requests::{Certificate, Refusal, Request, Requirer};
use super::policy::Policy;
use super::users::{Change, StoreAuth, UserOwnership};
use crate::model::auth::{AuthState, Grant, PrefixOwner, ROOT, is_reserved};
use crate::model::pem;
use crate::model::status::AccessText;
use error::AdmissionError;

/// Members send the subjects of all trusted certificates in each TLS handshake, which has room for 64 KiB.
const GRANTS_MAX: usize = 64;
const SUBJECT_BYTES_MAX: usize = 512;

/// Bounds the peer databag. An RSA 4096 certificate has about 2 KiB.
const CERTIFICATE_BYTES_MAX: usize = 8 << 10;

/// Limits of [`AuthState::names`]: in all, and for one application.
const NAMES_MAX: usize = 1024;
const NAMES_PER_APP_MAX: usize = 64;

/// What requests are checked against.
pub(super) struct Admission<'a> {
    pub(super) store: &'a StoreAuth,
    pub(super) policy: &'a Policy,
    /// The members' CA certificates, PEM.
    pub(super) authorities: &'a str,
    /// True if any application is related on `db`, `client` or `proxy`.
    pub(super) has_other_clients: bool,
    pub(super) now_s: i64,
}

/// Sets the administrators from the certificates that the charm hands out: the operator's, and one for each
/// application in `clients`. Returns a problem for the status, if any.
pub(super) fn admit_administrators(
    state: &mut AuthState,
    operator: Option<&str>,
    clients: &[(String, Option<String>)],
) -> Option<String> {
    state.administrators = BTreeSet::new();
    let mut problem = None;
    let operator = operator.map(|certificate| ("", certificate));
    let issued = clients.iter().filter_map(|(app, pem)| Some((app.as_str(), pem.as_deref()?)));
    for (app, certificate) in operator.into_iter().chain(issued) {
        // A provider may have changed the requested name.
        let Ok(Inspected { common_name: Some(name), not_after, .. }) = inspect(certificate) else {
            continue;
        };
        match state.names.get(&name) {
            Some(owner) if owner.is_requested && owner.app != app => {
                let text = AccessText::NameTaken { app, owner: &owner.app, name: &name };
                problem = Some(text.to_string());
            }
            _ if name == ROOT || (!app.is_empty() && is_reserved(&name)) => {}
            _ => {
                state.claim(&name, app, false, not_after);
                state.administrators.insert(name);
            }
        }
    }
    problem
}

impl Admission<'_> {
    /// Updates the grants, and returns the refused requests. A refused change leaves the earlier grant in place.
    pub(super) fn admit(&self, state: &mut AuthState, requirers: &[Requirer]) -> Vec<Refusal> {
        let requests = || {
            requirers.iter().flat_map(|one| one.requests.iter().map(move |request| (one, request)))
        };
        state
            .prefixes
            .retain(|owner| requirers.iter().any(|one| one.relation.number() == owner.relation));
        state.grants.retain(|grant| {
            let mut open =
                requests().filter(|(_, request)| request.certificate != Certificate::Absent);
            let is_permitted = if grant.has_all_keys() {
                self.policy.all_keys.contains(&grant.app)
            } else {
                !self.overlaps_other_clients(&grant.prefix)
            };
            (self.store.is_available(&grant.user) || self.may_adopt(&grant.app, &grant.user))
                && is_permitted
                && open.any(|(requirer, request)| grant.is_for(requirer, request))
        });
        let mut refusals: Vec<_> = requirers
            .iter()
            .filter_map(|one| Some(one.refusal(one.error.as_ref()?.to_string())))
            .collect();
        for (requirer, request) in requests() {
            let result = match &request.certificate {
                Certificate::Absent => Ok(()),
                Certificate::Unreadable(error) => Err(AdmissionError::Unreadable(error.clone())),
                Certificate::Pem(text) => self.grant(state, requirer, request, text),
            };
            refusals.extend(result.err().map(|error| requirer.refusal(error.to_string())));
        }
        refusals
    }

    /// The changes that hand existing users over to the requirers that were granted them, and the store afterwards.
    pub(super) fn adopt(&self, state: &AuthState) -> (Vec<Change>, StoreAuth) {
        let grants = state.grants.iter().filter(|grant| self.may_adopt(&grant.app, &grant.user));
        let users: BTreeSet<_> = grants.map(|grant| &grant.user).collect();
        let mut store = self.store.clone();
        (users.into_iter().map(|user| store.adopt(user)).collect(), store)
    }

    fn may_adopt(&self, app: &str, user: &str) -> bool {
        self.policy.owner_of(user) == Some(app) && self.store.is_adoptable(user)
    }

    /// True if the members' CA issued this certificate, so its holder has access to their certificate provider.
    fn is_from_own_ca(&self, certificate: &str) -> bool {
        verify_chain(certificate, self.authorities, Usage::Client, self.now_s).is_ok()
    }

    fn grant(
        &self,
        state: &mut AuthState,
        requirer: &Requirer,
        request: &Request,
        text: &str,
    ) -> Result<(), AdmissionError> {
        let (certificate, user, not_after_s) = leaf(text, self.now_s)?;
        let place = state.grants.iter().position(|grant| grant.is_for(requirer, request));
        if place.is_none() && state.grants.len() >= GRANTS_MAX {
            return Err(AdmissionError::TooManyUsers);
        }
        self.check_name(state, &requirer.app, &user)?;
        let owner = PrefixOwner {
            relation: requirer.relation.number(),
            app: requirer.app.clone(),
            prefix: request.prefix.clone(),
        };
        let prefix = self.reserve(state, owner)?;
        let signed_until_s = if self.is_from_own_ca(text) { not_after_s } else { 0 };
        state.claim(&user, &requirer.app, true, signed_until_s);
        let grant = Grant {
            relation: requirer.relation.number(),
            request: request.id.clone(),
            app: requirer.app.clone(),
            user,
            prefix,
            certificate,
            is_ready: place.is_some_and(|at| state.grants[at].is_ready),
        };
        match place {
            Some(at) => state.grants[at] = grant,
            None => state.grants.push(grant),
        }
        Ok(())
    }

    fn check_name(&self, state: &AuthState, app: &str, name: &str) -> Result<(), AdmissionError> {
        let (owner, assignee) = (state.names.get(name), self.policy.owner_of(name));
        let is_taken = is_reserved(name)
            || owner.is_some_and(|owner| owner.app != app)
            || assignee.is_some_and(|assignee| assignee != app);
        if !is_taken && assignee.is_none() && self.store.is_adoptable(name) {
            return Err(AdmissionError::UserExists { name: name.to_owned() });
        }
        if is_taken || !(self.store.is_available(name) || self.may_adopt(app, name)) {
            return Err(AdmissionError::NameTaken { name: name.to_owned() });
        }
        if owner.is_none() && self.policy.problem.is_some() {
            return Err(AdmissionError::InvalidPolicy);
        }
        let own = state.names.values().filter(|owner| owner.app == app).count();
        if owner.is_none() && (own >= NAMES_PER_APP_MAX || state.names.len() >= NAMES_MAX) {
            return Err(AdmissionError::TooManyNames);
        }
        Ok(())
    }
}

impl Grant {
    pub(crate) fn is_for(&self, requirer: &Requirer, request: &Request) -> bool {
        self.relation == requirer.relation.number() && self.request == request.id
    }
}

/// The first certificate of `text` with its common name and expiry time, if members can safely trust it.
fn leaf(text: &str, now_s: i64) -> Result<(String, String, i64), AdmissionError> {
    let certificate = pem::blocks(text)
        .ok()
        .and_then(|all| all.into_iter().next())
        .ok_or(AdmissionError::NotPem)?;
    let fields = inspect(&certificate).map_err(|_| AdmissionError::NotPem)?;
    if certificate.len() > CERTIFICATE_BYTES_MAX || fields.subject_bytes > SUBJECT_BYTES_MAX {
        return Err(AdmissionError::CertificateTooLarge);
    }
    if fields.is_ca || fields.may_issue {
        return Err(AdmissionError::CaCertificate);
    }
    // This loads the certificate as the member does. One that it cannot load would invalidate the whole trust file.
    verify_chain(&certificate, &certificate, Usage::Client, now_s)
        .map_err(AdmissionError::Unverifiable)?;
    let name =
        fields.common_name.filter(|name| !name.is_empty() && !name.contains(char::is_control));
    let name = name.ok_or(AdmissionError::InvalidCommonName)?;
    Ok((certificate, name, fields.not_after))
}
