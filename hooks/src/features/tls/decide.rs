//! Decides this round's CSRs, trusted CAs and certificates. No I/O, except that new keys are random.

use std::collections::BTreeMap;

use juju::{Level, RelationId};

use super::app_databag::{AppDatabag, LeaderView, is_trusted_by_all};
use super::authority::BuiltInCa;
use super::certificates::{self, OfferDecision};
use super::context::Context;
use super::crypto;
use super::handover::contains;
use super::provider::{self, Offer, Refusal};
use crate::model::auth::AuthState;
use crate::model::credentials::{
    ActiveCertificate, CredentialStore, Issuer, MEMBER, SubjectNames, relation_purpose,
};
use crate::model::databag::Entries;
use crate::model::error::Error;
use crate::model::pem::fingerprint;
use crate::model::phase::Phase;
use crate::model::security::Security;

/// The TLS state that a round works towards.
#[derive(Debug, Clone, Default)]
pub(super) struct Decision {
    pub(super) store: CredentialStore,
    pub(super) app_databag: AppDatabag,
    /// The built-in CA for the Juju leader to save.
    pub(super) built_in: Option<BuiltInCa>,
    /// Entries for this unit's databag in relation `certificates`.
    pub(super) requests: Entries,
    /// The certificates that are offered to this unit, and the provider's refusals, by purpose.
    pub(super) offers: BTreeMap<String, Offer>,
    pub(super) refusals: BTreeMap<String, Refusal>,
    pub(super) log: Vec<(Level, String)>,
}

impl Context<'_> {
    /// Creates the CSRs that are due, signs them on the Juju leader, and chooses the CAs to trust.
    pub(super) fn decide(&self, store: CredentialStore) -> Result<Decision, Error> {
        let mut decision =
            Decision { store, app_databag: self.app_databag(), ..Decision::default() };
        let Decision { store, app_databag, .. } = &mut decision;
        // The secret has the credentials of a disk that was lost, or those of an earlier period with TLS on.
        for (purpose, mut credential) in self.saved.clone() {
            credential.active.take_if(|active| !contains(&app_databag.trust, &active.authority));
            store.credentials.insert(purpose, credential);
        }
        let needs = self.request(&mut decision)?;
        if self.facts.is_juju_leader {
            self.lead(&mut decision)?;
        }
        if self.issuer == Some(Issuer::Own) {
            decision.offers = decision.app_databag.offers(&decision.store.credentials);
        }
        self.take_over(&mut decision, &needs)?;
        self.choose_trust(&mut decision);
        Ok(decision)
    }

    /// Creates the CSRs that are due, and collects the provider's responses. Returns the needed certificates.
    pub(super) fn request(
        &self,
        decision: &mut Decision,
    ) -> Result<BTreeMap<String, SubjectNames>, Error> {
        let Decision { store, app_databag, .. } = decision;
        let clients = if self.facts.is_juju_leader { app_databag.clients.as_ref() } else { None };
        certificates::adopt_client_certificates(store, clients.unwrap_or(&BTreeMap::new()));
        let needs = self.needs(store);
        self.ask(store, &needs)?;
        decision.requests =
            provider::requests(&self.facts.unit, &decision.store.credentials, &needs);
        for (purpose, answer) in self.answered(&decision.store, &needs) {
            match answer {
                Ok(offer) => drop(decision.offers.insert(purpose, offer)),
                Err(refusal) => drop(decision.refusals.insert(purpose, refusal)),
            }
        }
        Ok(needs)
    }

    /// The Juju leader's step: the next phase and CAs, and the built-in CA's certificates.
    fn lead(&self, decision: &mut Decision) -> Result<(), Error> {
        let Decision { store, app_databag, built_in, offers, log, .. } = decision;
        let databags = self.databags(store, offers);
        if self.issuer.is_some() || app_databag.phase.accepts_tls() {
            let is_asked = std::mem::take(&mut store.is_new_authority_asked);
            *built_in = self
                .built_in
                .clone()
                .filter(|ca| !is_asked && !ca.is_due_for_replacement(self.now_s));
            if built_in.is_none() {
                *built_in = Some(BuiltInCa::new(self.facts.unit.app(), self.now_s)?);
                log.push((Level::Info, "created a new built-in CA".to_owned()));
            }
        }
        let authority = if self.issuer == Some(Issuer::Own) { built_in.as_ref() } else { None };
        let is_trusted = |trust: &[String]| {
            self.built_in.as_ref().is_some_and(|ca| contains(trust, &ca.pair.certificate))
        };
        let was_trusted = is_trusted(&app_databag.trust);
        *app_databag = app_databag.next_state(&LeaderView {
            databags: &databags,
            dying: &self.dying,
            target: self.target(app_databag.phase),
            authority: authority.map(|one| one.pair.certificate.as_str()),
            is_before_bootstrap: self.is_before_bootstrap(),
            has_missing_unit: !self.missing().is_empty(),
            now_s: self.facts.now_s,
            grace_s: self.options.map_or(u64::MAX, |options| options.tls_grace_s),
        });
        if let Some(authority) = authority {
            return self.sign(authority, &databags, app_databag, log);
        }
        // A hand-over trusts the built-in CA, which must not revive the certificates of a retired one.
        if was_trusted && !is_trusted(&app_databag.trust) {
            *built_in = Some(BuiltInCa::new(self.facts.unit.app(), self.now_s)?);
        }
        Ok(())
    }

    fn choose_trust(&self, decision: &mut Decision) {
        let Decision { store, app_databag, offers, .. } = decision;
        // An empty list while TLS is on means that the databag was lost. Installing it would break the cluster.
        let is_lost = app_databag.trust.is_empty() && store.phase.accepts_tls();
        let trust = if is_lost {
            store.trust.clone()
        } else {
            self.wanted_trust(store, offers, app_databag)
        };
        let client_trust = self.auth.as_ref().map(AuthState::certificates).unwrap_or_default();
        store.is_trust_read &= store.trust == trust && store.client_trust == client_trust;
        (store.trust, store.client_trust) = (trust, client_trust);
    }

    /// Chooses among the offers, once it is known whether the member has loaded the CAs.
    pub(super) fn conclude(
        &self,
        decision: &mut Decision,
    ) -> (Security, BTreeMap<RelationId, Entries>) {
        let refused = self.choose_certificates(decision);
        let Decision { store, app_databag, refusals, .. } = decision;
        self.clear_when_off(store, app_databag);
        if self.facts.is_juju_leader {
            let is_on = self.issuer.is_some() || app_databag.phase.accepts_tls();
            app_databag.clients = is_on.then(|| self.clients(store));
        }
        (
            self.security(store, app_databag, refused, refusals),
            self.client_entries(store, app_databag),
        )
    }

    /// Takes the usable offers. Returns the reason if the member's certificate is unusable.
    pub(super) fn choose_certificates(&self, decision: &mut Decision) -> Option<String> {
        let Decision { store, app_databag, offers, log, .. } = decision;
        let databags = self.databags(store, offers);
        let is_trusted = |authority: &str| {
            databags[0].trusts.contains(authority) && is_trusted_by_all(&databags[1..], authority)
        };
        let is_known_to_clients = |authority: &str| {
            app_databag.trust.iter().any(|pem| fingerprint(pem) == authority)
                && !app_databag.is_new(authority)
        };
        let mut taken = Vec::new();
        let mut refused = None;
        let candidates = certificates::candidates(store, offers);
        for candidate in &candidates {
            let details =
                crypto::check_certificate(&certificates::certificate_check(candidate, self.now_s));
            let purpose = candidate.0;
            let active = store.active(purpose);
            // A unit keeps its current certificate until clients know the CA of the new one.
            let is_known = |authority: &str| {
                is_trusted(authority)
                    && (purpose != MEMBER || self.is_trusted_by_dying(store, authority))
                    && (active.is_none() || is_known_to_clients(authority))
            };
            match certificates::judge(candidate, active, &details, is_known, self.now_s) {
                OfferDecision::Take(active) => taken.push((purpose.clone(), *active)),
                OfferDecision::Later => {}
                OfferDecision::Refuse(line) if purpose == MEMBER => refused = Some(line),
                OfferDecision::Refuse(line) => {
                    log.push((Level::Warning, format!("certificate for {purpose}: {line}")));
                }
            }
        }
        for (purpose, active) in taken {
            log.push((Level::Info, format!("installed a new certificate for {purpose}")));
            store.credentials.entry(purpose).or_default().active = Some(active);
        }
        refused
    }

    /// Removes all TLS state once TLS is off.
    fn clear_when_off(&self, store: &mut CredentialStore, app_databag: &AppDatabag) {
        let is_off = app_databag.phase == Phase::Plain && store.phase == Phase::Plain;
        if self.issuer.is_none() && is_off {
            store.credentials.clear();
            if store.trust.is_empty() {
                *store = CredentialStore::default();
            }
        }
    }

    /// The Juju leader's client certificates for all relations. Every unit publishes the same ones.
    pub(super) fn clients(&self, store: &CredentialStore) -> BTreeMap<String, ActiveCertificate> {
        let purposes = self.relations.keys().map(relation_purpose);
        purposes
            .filter_map(|purpose| Some((purpose.clone(), store.active(&purpose)?.clone())))
            .collect()
    }

    /// Databag entries that publish or clear the client credentials of each relation.
    pub(super) fn client_entries(
        &self,
        store: &CredentialStore,
        app_databag: &AppDatabag,
    ) -> BTreeMap<RelationId, Entries> {
        let entries = |relation: &RelationId| {
            let purpose = relation_purpose(relation);
            let active = app_databag.clients.as_ref().and_then(|clients| clients.get(&purpose));
            match active {
                Some(active) if app_databag.phase.accepts_tls() => Entries::from([
                    ("client_ca", store.trust.concat()),
                    ("client_cert", active.chain()),
                    ("client_key", active.key.0.clone()),
                ]),
                // While a requested certificate is pending, leave the published credentials unchanged.
                None if app_databag.phase.accepts_tls() => Entries::new(),
                _ => ["client_ca", "client_cert", "client_key"]
                    .map(|key| (key, String::new()))
                    .into(),
            }
        };
        self.relations.keys().map(|relation| (relation.clone(), entries(relation))).collect()
    }
}
