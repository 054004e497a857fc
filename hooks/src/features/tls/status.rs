//! The effect of the TLS state on the member's settings and the unit's status.

use std::collections::BTreeMap;

use super::app_databag::AppDatabag;
use super::certificates;
use super::context::Context;
use super::handover::dying_members;
use super::issuer::ProviderState;
use super::provider::Refusal;
use super::unit_databag::UnitDatabag;
use crate::model::credentials::{
    Credential, CredentialStore, Issuer, MEMBER, OPERATOR, relation_purpose,
};
use crate::model::options::values::boolean;
use crate::model::phase::Phase;
use crate::model::security::Security;
use crate::model::status::{TlsChange, TlsText};

impl AppDatabag {
    /// True while a new or a retiring CA is in its grace period.
    pub(super) fn is_rotating_ca(&self) -> bool {
        let is_in_grace = !self.new_since_s.is_empty() || !self.unneeded_since_s.is_empty();
        is_in_grace && self.phase.accepts_tls()
    }
}

impl Context<'_> {
    pub(super) fn security(
        &self,
        store: &CredentialStore,
        app_databag: &AppDatabag,
        refused: Option<String>,
        refusals: &BTreeMap<String, Refusal>,
    ) -> Security {
        let active = store.active(MEMBER);
        let issuer = self.issuer_name();
        let is_plain = |env: &str| !env.contains("ETCD_CERT_FILE=");
        let running = self.facts.stored.running.as_ref();
        let phase = match active {
            Some(_) => Some(app_databag.phase),
            None if app_databag.phase == Phase::Plain => Some(Phase::Plain),
            // A member running without TLS keeps running until there is a certificate.
            None => running.filter(|one| is_plain(&one.member_env)).map(|_| Phase::Plain),
        };
        let is_served = active.is_some_and(|active| active.not_after_s > self.now_s);
        let problem = if is_served {
            None
        } else {
            refused.map(|why| {
                TlsText::UnusableCertificate { issuer: &issuer, reason: &why }.to_string()
            })
        };
        let (unsigned, is_transient) = self.unsigned(refusals).unzip();
        let (stopping, passing) = match is_transient {
            Some(false) if !is_served => (unsigned, None),
            _ => (None, unsigned),
        };
        let mut conflict = self
            .auth_conflict(app_databag.phase, active.is_none_or(|active| active.has_asked_name));
        // Once the option is reset, the Juju leader disables authentication, and then TLS is turned off.
        if boolean(&self.facts.config, "auth", false) == Ok(false) {
            conflict = None;
        }
        Security {
            phase,
            member_name: active
                .filter(|active| active.has_asked_name)
                .map(|active| active.names.common_name.clone()),
            lacks_peer_address: self.lacks_peer_address(store),
            identifies_users: self.auth.is_some(),
            has_client_ca: false,
            waiting: passing
                .or_else(|| self.waiting(store, app_databag))
                .or_else(|| self.unanswered(store)),
            problem: problem
                .or(stopping)
                .or_else(|| {
                    certificates::expiry(store.credentials.get(MEMBER), &issuer, self.now_s)
                })
                .or_else(|| conflict.map(|conflict| conflict.text().to_string())),
            progress: self
                .facts
                .is_juju_leader
                .then(|| self.progress(store, app_databag))
                .flatten(),
            is_rotating_ca: app_databag.is_rotating_ca(),
            has_packaged_credentials: store.packaged_authority.is_some(),
            is_packaged_ca_retired: app_databag.phase.accepts_tls()
                && store.is_packaged_ca_retired(),
            scheme: app_databag.phase.scheme(),
        }
    }

    /// Describes a CSR that the provider refused, and whether the error is transient. The member's CSR takes
    /// precedence.
    fn unsigned(&self, refusals: &BTreeMap<String, Refusal>) -> Option<(String, bool)> {
        let first = refusals.get_key_value(MEMBER).or_else(|| refusals.first_key_value());
        let (purpose, refusal) = first?;
        let subject = &self.subject(purpose);
        let text =
            TlsText::Refused { issuer: &self.provider_name(), subject, reason: &refusal.why };
        Some((text.to_string(), refusal.is_transient))
    }

    /// Describes a CSR to which an issuing provider has not responded, as when a person signs each CSR. The member's
    /// CSR takes precedence.
    fn unanswered(&self, store: &CredentialStore) -> Option<String> {
        if self.provider_state != ProviderState::Issuing {
            return None;
        }
        let answered = self.answered(store, &self.needs(store));
        let is_open = |(purpose, credential): &(&String, &Credential)| {
            let Some(request) = credential.to_provider() else { return false };
            let is_in_use =
                credential.active.as_ref().is_some_and(|active| active.key == request.key);
            !is_in_use && !answered.contains_key(*purpose)
        };
        let member = store.credentials.get_key_value(MEMBER);
        let (purpose, _) = member.into_iter().chain(&store.credentials).find(is_open)?;
        Some(
            TlsText::Unsigned { issuer: &self.provider_name(), subject: &self.subject(purpose) }
                .to_string(),
        )
    }

    /// Who gets the certificate of this purpose.
    fn subject(&self, purpose: &str) -> String {
        let related =
            self.relations.iter().find(|(relation, _)| relation_purpose(relation) == purpose);
        match (purpose, related) {
            (MEMBER, _) => "this unit".to_owned(),
            (OPERATOR, _) => "the operator".to_owned(),
            (_, Some((_, app))) => format!("application {app}"),
            (_, None) => purpose.to_owned(),
        }
    }

    fn waiting(&self, store: &CredentialStore, app_databag: &AppDatabag) -> Option<String> {
        let whom = match (self.provider_state, self.issuer) {
            (ProviderState::Silent, _) => self.provider_name(),
            _ if store.active(MEMBER).is_some() || !app_databag.phase.accepts_tls() => return None,

            (_, Some(Issuer::Own)) => self.issuer_name(),
            _ => self.provider_name(),
        };
        Some(TlsText::AwaitingCertificate { issuer: &whom }.to_string())
    }

    pub(super) fn progress(
        &self,
        store: &CredentialStore,
        app_databag: &AppDatabag,
    ) -> Option<String> {
        let target = self.target(app_databag.phase);
        if app_databag.phase == target {
            return None;
        }
        let change = if target == Phase::Tls { TlsChange::On } else { TlsChange::Off };
        let is_behind = |bag: &BTreeMap<String, String>| {
            UnitDatabag::of_member(bag).is_some_and(|databag| databag.phase != app_databag.phase)
        };
        let dying = dying_members(self.facts, self.peer);
        let staying = self.peer.units.iter().filter(|(unit, _)| self.facts.stays(unit));
        let others = staying.chain(dying).filter(|(_, bag)| is_behind(bag));
        let own = (store.phase != app_databag.phase).then_some(&self.facts.unit);
        let here = own.into_iter().chain(others.map(|(unit, _)| unit));
        let behind: Vec<String> = here.chain(&self.missing()).map(ToString::to_string).collect();
        let text = match (behind.is_empty(), app_databag.announced_since_s) {
            (false, _) => TlsText::AwaitingUnits(change, &behind),
            (true, Some(_)) => TlsText::AwaitingClients(change),
            (true, None) => TlsText::Changing(change),
        };
        Some(text.to_string())
    }
}
