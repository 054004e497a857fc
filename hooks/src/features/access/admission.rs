//! Decides which related applications get a user. Pure.
//!
//! A requirer of `etcd-client` chooses its certificate, and with it a user name, and its prefix. Each of the three is
//! checked so that it gives no access to what belongs to somebody else. The earlier request keeps what it has.

use std::collections::BTreeSet;

use tls::make::{Inspected, Usage, inspect, verify_chain};

use super::etcd_client::requests::{Certificate, Refusal, Request, Requirer};
use super::users::StoreAuth;
use crate::model::auth::{AuthState, Grant, PrefixOwner, ROOT, is_reserved};
use crate::model::options::values::shown;
use crate::model::pem;

/// Members send the subjects of all trusted certificates in each TLS handshake, which has room for 64 KiB.
const GRANTS_MAX: usize = 64;
const SUBJECT_BYTES_MAX: usize = 512;

/// Bounds the peer databag. An RSA 4096 certificate has about 2 KiB.
const CERTIFICATE_BYTES_MAX: usize = 8 << 10;
const PREFIX_BYTES_MAX: usize = 512;

/// Limits of [`AuthState::names`]: in all, and for one application.
const NAMES_MAX: usize = 1024;
const NAMES_PER_APP_MAX: usize = 64;

/// Limit of [`AuthState::prefixes`] for one relation: twice its number of requests.
const PREFIXES_PER_RELATION_MAX: usize = 32;

/// Where Kubernetes, Calico and flannel keep their keys. Applications on `db`, `client` and `proxy` name no prefix.
const KNOWN_PREFIXES: [&str; 3] = ["/registry/", "/calico/", "/coreos.com/"];

/// What requests are checked against.
pub(super) struct Admission<'a> {
    pub(super) store: &'a StoreAuth,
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
                problem = Some(format!(
                    "application {app} gets no user: application {} took the name {} on etcd-client",
                    owner.app,
                    shown(&name)
                ));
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
            self.store.is_available(&grant.user)
                && !self.overlaps_other_clients(&grant.prefix)
                && open.any(|(requirer, request)| grant.is_for(requirer, request))
        });
        let mut refusals: Vec<_> =
            requirers.iter().filter_map(|one| Some(one.refusal(one.error.clone()?))).collect();
        for (requirer, request) in requests() {
            let result = match &request.certificate {
                Certificate::Absent => Ok(()),
                Certificate::Unreadable(reason) => Err((*reason).to_owned()),
                Certificate::Pem(text) => self.grant(state, requirer, request, text),
            };
            refusals.extend(result.err().map(|reason| requirer.refusal(reason)));
        }
        refusals
    }

    /// Also applies to existing grants, because Kubernetes may be related after the requirer.
    fn overlaps_other_clients(&self, prefix: &str) -> bool {
        self.has_other_clients && KNOWN_PREFIXES.iter().any(|known| overlaps(known, prefix))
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
    ) -> Result<(), String> {
        let (certificate, user, not_after_s) = leaf(text, self.now_s)?;
        let place = state.grants.iter().position(|grant| grant.is_for(requirer, request));
        if place.is_none() && state.grants.len() >= GRANTS_MAX {
            return Err(format!("there are already {GRANTS_MAX} users: remove a relation"));
        }
        self.check_name(state, &requirer.app, &user)?;
        let owner = PrefixOwner {
            relation: requirer.relation.number(),
            app: requirer.app.clone(),
            prefix: request.prefix.clone(),
        };
        self.check_prefix(state, &owner)?;
        state.prefixes.insert(owner);
        let signed_until_s = if self.is_from_own_ca(text) { not_after_s } else { 0 };
        state.claim(&user, &requirer.app, true, signed_until_s);
        let grant = Grant {
            relation: requirer.relation.number(),
            request: request.id.clone(),
            app: requirer.app.clone(),
            user,
            prefix: request.prefix.clone(),
            certificate,
            is_ready: place.is_some_and(|at| state.grants[at].is_ready),
        };
        match place {
            Some(at) => state.grants[at] = grant,
            None => state.grants.push(grant),
        }
        Ok(())
    }

    fn check_name(&self, state: &AuthState, app: &str, name: &str) -> Result<(), String> {
        let owner = state.names.get(name);
        if is_reserved(name)
            || !self.store.is_available(name)
            || owner.is_some_and(|owner| owner.app != app)
        {
            return Err(format!(
                "common name `{}` belongs to another user: use another name",
                shown(name)
            ));
        }
        let own = state.names.values().filter(|owner| owner.app == app).count();
        if owner.is_none() && (own >= NAMES_PER_APP_MAX || state.names.len() >= NAMES_MAX) {
            return Err(
                "too many common names were used since the members started: use an earlier one"
                    .to_owned(),
            );
        }
        Ok(())
    }

    fn check_prefix(&self, state: &AuthState, wanted: &PrefixOwner) -> Result<(), String> {
        let prefix = wanted.prefix.as_str();
        // The members' own keys begin with a zero byte.
        if !(1..=PREFIX_BYTES_MAX).contains(&prefix.len()) || prefix.contains(char::is_control) {
            return Err(format!(
                "the prefix must have 1 to {PREFIX_BYTES_MAX} bytes and no control character"
            ));
        }
        let own = state.prefixes.iter().filter(|one| one.relation == wanted.relation).count();
        if own >= PREFIXES_PER_RELATION_MAX && !state.prefixes.contains(wanted) {
            return Err(format!(
                "the relation has used {PREFIXES_PER_RELATION_MAX} prefixes: use an earlier one, or relate again"
            ));
        }
        let mut others = state.prefixes.iter().filter(|one| one.app != wanted.app);
        if self.overlaps_other_clients(prefix) || others.any(|one| overlaps(&one.prefix, prefix)) {
            Err(format!(
                "prefix `{}` overlaps that of another application: use another prefix",
                shown(prefix)
            ))
        } else {
            Ok(())
        }
    }
}

fn overlaps(one: &str, other: &str) -> bool {
    one.starts_with(other) || other.starts_with(one)
}

impl Grant {
    pub(crate) fn is_for(&self, requirer: &Requirer, request: &Request) -> bool {
        self.relation == requirer.relation.number() && self.request == request.id
    }
}

/// The first certificate of `text` with its common name and expiry time, if members can safely trust it.
fn leaf(text: &str, now_s: i64) -> Result<(String, String, i64), String> {
    let unreadable = || "mtls-cert is not a PEM certificate".to_owned();
    let certificate =
        pem::blocks(text).ok().and_then(|all| all.into_iter().next()).ok_or_else(unreadable)?;
    let fields = inspect(&certificate).map_err(|_| unreadable())?;
    if certificate.len() > CERTIFICATE_BYTES_MAX || fields.subject_bytes > SUBJECT_BYTES_MAX {
        return Err(format!(
            "the certificate is too large: use at most {CERTIFICATE_BYTES_MAX} bytes, and {SUBJECT_BYTES_MAX} for its subject"
        ));
    }
    if fields.is_ca || fields.may_issue {
        return Err("mtls-cert is a CA certificate, or X.509 version 1: use a client certificate"
            .to_owned());
    }
    // This loads the certificate as the member does. One that it cannot load would invalidate the whole trust file.
    verify_chain(&certificate, &certificate, Usage::Client, now_s)
        .map_err(|error| error.to_string())?;
    let name =
        fields.common_name.filter(|name| !name.is_empty() && !name.contains(char::is_control));
    let name = name.ok_or("the certificate needs a common name without control characters")?;
    Ok((certificate, name, fields.not_after))
}
