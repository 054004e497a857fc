//! Decides the client port's CSRs, CAs and certificates. No I/O, except that new keys are random.

use std::collections::BTreeMap;

use crate::features::tls::app_databag::{AppDatabag, LeaderView, is_trusted_by_all};
use crate::features::tls::context::Context;
use crate::features::tls::decide::Decision;
use crate::features::tls::handover::{contains, dying_members};
use crate::features::tls::issuer::ProviderState;
use crate::features::tls::provider::{Offer, Provider};
use crate::features::tls::unit_databag::UnitDatabag;
use crate::model::credentials::{ActiveCertificate, CredentialStore, Issuer, MEMBER};
use crate::model::error::Error;
use crate::model::facts::PeerRelation;
use crate::model::pem::fingerprint;
use crate::model::security::Security;
use crate::model::status::TlsText;

/// Inputs to the client port's decisions.
pub(super) struct ClientPort<'a> {
    /// Has an issuer while `client-certificates` is related.
    pub(super) context: Context<'a>,
    /// The state of the peer port after this round.
    members: CredentialStore,
}

impl<'a> ClientPort<'a> {
    /// `peer` has the client port's databags.
    pub(super) fn new(
        of_members: &Context<'a>,
        members: CredentialStore,
        peer: &'a PeerRelation,
        provider: Option<Provider>,
        is_related: bool,
    ) -> Self {
        let dying = dying_members(of_members.facts, peer).map(|(_, bag)| UnitDatabag::read(bag));
        let context = Context {
            peer,
            provider_state: provider.as_ref().map_or(ProviderState::None, Provider::provider_state),
            provider,
            is_own_wanted: false,
            issuer: is_related.then_some(Issuer::Provider),
            built_in: None,
            saved: BTreeMap::new(),
            client_keys: of_members.client_keys.clone(),
            dying: dying.collect(),
            relations: of_members.relations.clone(),
            auth: None,
            ..*of_members
        };
        Self { context, members }
    }

    /// Creates the CSRs that are due, and chooses the CAs to trust.
    pub(super) fn decide(&self, store: CredentialStore) -> Result<Decision, Error> {
        let context = &self.context;
        let mut app_databag = context.app_databag();
        let is_issuing = context.provider_state == ProviderState::Issuing;
        if context.facts.is_juju_leader && is_issuing && app_databag.trust.is_empty() {
            app_databag.trust.clone_from(&self.members.trust);
        }
        let mut decision = Decision { store, app_databag, ..Decision::default() };
        let needs = context.request(&mut decision)?;
        decision.store.credentials.retain(|purpose, _| needs.contains_key(purpose));
        for purpose in needs.keys() {
            self.borrow(purpose, &mut decision);
        }
        if context.facts.is_juju_leader && !decision.app_databag.trust.is_empty() {
            self.lead(&mut decision);
        }
        decision.store.trust.clone_from(&decision.app_databag.trust);
        Ok(decision)
    }

    /// Uses the certificate of the members' issuer while the provider has issued none, and after the provider is removed.
    /// Such a copy has [`Issuer::Own`].
    fn borrow(&self, purpose: &str, decision: &mut Decision) {
        let Decision { store, app_databag, offers, .. } = decision;
        let credential = store.credentials.entry(purpose.to_owned()).or_default();
        credential.active.take_if(|active| !contains(&app_databag.trust, &active.authority));
        let Some(shared) = self.members.active(purpose) else { return };
        let is_listed = contains(&app_databag.trust, &shared.authority);
        let is_wanted = match &credential.active {
            _ if self.context.issuer.is_none() => true,
            Some(active) => active.issuer == Issuer::Own && !offers.contains_key(purpose),
            // A new unit or relation must not bring the members' CA back.
            None => is_listed,
        };
        if !is_wanted {
            return;
        }
        let has_none = credential.active.is_none();
        let name = fingerprint(&shared.authority);
        let is_known = !app_databag.is_new(&name)
            && is_trusted_by_all(&self.context.databags(store, offers), &name);
        if is_listed && (has_none || is_known) {
            let copy = ActiveCertificate { issuer: Issuer::Own, ..shared.clone() };
            store.credentials.entry(purpose.to_owned()).or_default().active = Some(copy);
        } else {
            // The offer only announces the CA.
            let ActiveCertificate { certificate, intermediates, authority, key, .. } =
                shared.clone();
            offers.insert(
                format!("shared-{purpose}"),
                Offer { certificate, intermediates, authority, key: Some(key) },
            );
        }
    }

    /// The Juju leader's step: the next CAs, or none once the ports can share their files again.
    fn lead(&self, decision: &mut Decision) {
        let Decision { store, app_databag, offers, .. } = decision;
        let context = &self.context;
        let databags = context.databags(store, offers);
        // A member that has confirmed nothing may still serve clients with its peer certificate.
        let is_any_unconfirmed = databags.iter().any(|databag| databag.trusts.is_empty());
        let next = app_databag.next_state(&LeaderView {
            databags: &databags,
            dying: &context.dying,
            target: app_databag.phase,
            authority: None,
            is_before_bootstrap: false,
            has_missing_unit: is_any_unconfirmed || !context.missing().is_empty(),
            now_s: context.facts.now_s,
            grace_s: context.options.map_or(u64::MAX, |options| options.tls_grace_s),
        });
        let is_shared = next.trust.iter().all(|pem| contains(&self.members.trust, pem));
        if context.issuer.is_none() && is_shared && next.new_since_s.is_empty() {
            *app_databag = AppDatabag::default();
        } else if !next.trust.is_empty() {
            *app_databag = next;
        }
    }

    /// Takes the provider's usable certificates, and adds the client port's status to `security`.
    pub(super) fn conclude(&self, decision: &mut Decision, security: &mut Security) {
        let context = &self.context;
        let refused = context.choose_certificates(decision);
        let Decision { store, app_databag, offers, refusals, .. } = decision;
        if context.facts.is_juju_leader {
            app_databag.clients = Some(context.clients(store));
        }
        if context.provider.is_none() {
            return;
        }
        // For the status, a borrowed certificate counts as none.
        let mut provided = store.clone();
        for credential in provided.credentials.values_mut() {
            credential.active.take_if(|active| active.issuer == Issuer::Own);
        }
        let mut own = context.security(&provided, app_databag, refused, refusals);
        if provided.active(MEMBER).is_none() && offers.contains_key(MEMBER) {
            let name = context.provider_name();
            own.waiting = Some(TlsText::AwaitingTrust { issuer: &name }.to_string());
        }
        security.waiting = security.waiting.take().or(own.waiting);
        security.problem = security.problem.take().or(own.problem);
    }
}
