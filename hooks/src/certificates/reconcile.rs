//! Reconciles certificates in a hook.

use std::collections::BTreeMap;

use juju::{Level, RelationId, Scope, SecretContent, Version};

use super::app_databag::{AppDatabag, LeaderView};
use super::authority::{BAG_KEY, BuiltInCa, CaStore};
use super::context::{Context, relations_of};
use super::credentials::{ActiveCertificate, CredentialStore, Issuer, MEMBER};
use super::handover;
use super::install::write_files;
use super::owned_secret::OwnedSecret;
use super::pem::fingerprint;
use super::phase::Phase;
use super::provider::{self, Offer, Refusal};
use super::secret_values;
use super::security::Security;
use super::unit;
use super::unit_databag::UnitDatabag;
use crate::databag::Entries;
use crate::decide;
use crate::error::Error;
use crate::facts::{Facts, PeerRelation};
use crate::run::Unit;

/// The first Juju version with reliable secrets.
const SECRETS_SINCE: Version = Version::new(3, 0, 3);

/// Labels of the unit's secret.
const LABELS: [&str; 2] = ["quorate-certificates", "quorate-certificates-next"];

/// The result of reconciling certificates.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsOutcome {
    /// Input to the member's settings and the unit's status.
    pub security: Security,
    /// This unit's stored TLS state.
    pub store: CredentialStore,
    /// What the Juju leader publishes.
    pub app_databag: AppDatabag,
    /// Entries for the peer relation's application databag; Juju leader only.
    pub app_entries: Entries,
    /// Relation `certificates`, with the current and the desired content of this unit's databag.
    pub provider_entries: Option<(RelationId, BTreeMap<String, String>, Entries)>,
    /// Entries for this unit's databag in each client relation.
    pub client_entries: BTreeMap<RelationId, Entries>,
    /// Certificates that are offered to this unit.
    offers: BTreeMap<String, Offer>,
    /// True if there is any TLS state to manage.
    is_concerned: bool,
    /// True for a unit that leaves or has left.
    is_leaving: bool,
    /// True if this unit's credentials or phase changed.
    is_changed: bool,
}

impl TlsOutcome {
    /// True if this unit, as Juju leader, made a change that allows another round at once.
    pub fn can_continue(&self, facts: &Facts) -> bool {
        let bag = facts.peer.as_ref().map(|peer| &peer.app);
        let found = bag.map(AppDatabag::read).unwrap_or_default();
        facts.is_juju_leader && (self.is_changed || self.app_databag != found)
    }

    /// Entries for this unit's peer databag.
    pub fn unit_entries(&self) -> Entries {
        match self.is_concerned {
            _ if self.is_leaving => UnitDatabag::gone(),
            true => UnitDatabag::own(&self.store, &self.offers, true).entries(),
            false => UnitDatabag::default().entries(),
        }
    }
}

/// TLS state cached during one hook, which may reconcile certificates more than once.
#[derive(Debug)]
pub struct Certificates {
    authority_store: CaStore,
    /// The unit's secret.
    secret: OwnedSecret,
}

impl Default for Certificates {
    fn default() -> Self {
        Self { authority_store: CaStore::default(), secret: OwnedSecret::new(LABELS, Scope::Unit) }
    }
}

impl Certificates {
    /// Requests certificates, signs them on the Juju leader, and installs the usable ones.
    ///
    /// # Errors
    ///
    /// On unexpected failures of hook tools, files or certificate generation.
    pub fn reconcile(&mut self, unit: &Unit, facts: &Facts) -> Result<TlsOutcome, Error> {
        let Some(peer) = &facts.peer else { return Ok(TlsOutcome::default()) };
        let mut store = CredentialStore::read(&unit.paths.credential_store())?;
        let found = store.clone();
        let app_databag = AppDatabag::read(&peer.app);
        if decide::is_leaving(facts) {
            self.follow_staying_units(unit, facts, peer, &mut store, &app_databag)?;
            return Ok(unchanged(store, app_databag));
        }
        let mut context = Context::new(unit, facts, peer, &store, app_databag.phase)?;
        let is_concerned = context.issuer.is_some()
            || app_databag != AppDatabag::default()
            || store != CredentialStore::default();
        if !is_concerned {
            return Ok(TlsOutcome::default());
        }
        let is_client_cert_required =
            context.options.is_some_and(|one| one.is_client_cert_demanded);
        context.relations = relations_of(unit, is_client_cert_required, context.auth.is_some())?;
        if store == CredentialStore::default() && context.issuer.is_some() {
            store = self.restored(&context, &app_databag)?;
        }
        let clients = app_databag.clients.as_ref().filter(|_| facts.is_juju_leader);
        unit::adopt_client_certificates(&mut store, clients.unwrap_or(&BTreeMap::new()));
        let needs = context.needs(&store, &app_databag);
        context.ask(&mut store, &needs)?;
        let (mut offers, refusals) = partitioned(context.answered(&store, &needs));
        let (mut app_databag, mut app_entries) = match facts.is_juju_leader {
            true => self.lead(&context, &mut store, &offers, app_databag)?,
            false => (app_databag, Entries::new()),
        };
        if context.issuer == Some(Issuer::Own) {
            offers = self.built_in_offers(&context, &store, &app_databag)?;
        }
        store.write(&unit.paths.credential_store())?;
        context.install_trust(&mut store, &offers, &app_databag)?;
        let refused = context.install_certificates(&mut store, &offers, &app_databag)?;
        context.clear_when_off(&mut store, &app_databag);
        store.write(&unit.paths.credential_store())?;
        write_files(&unit.paths, &store)?;
        if facts.is_juju_leader {
            let is_on = context.issuer.is_some() || app_databag.phase.accepts_tls();
            app_databag.clients = is_on.then(|| context.clients(&store));
            app_entries.extend(app_databag.entries());
        }
        let is_changed = store != found;
        let security = context.security(&store, &app_databag, refused, &refusals);
        let provider_entries = context.provider.as_ref().map(|provider| {
            let entries = provider::requests(&facts.unit, &store.credentials, &needs);
            (provider.relation.clone(), provider.own.clone(), entries)
        });
        let client_entries = context.client_entries(&store, &app_databag);
        Ok(TlsOutcome {
            security,
            store,
            app_databag,
            app_entries,
            provider_entries,
            client_entries,
            offers,
            is_concerned,
            is_leaving: false,
            is_changed,
        })
    }

    /// Records that the member is ready in `phase`.
    ///
    /// # Errors
    ///
    /// When the file cannot be written.
    pub fn confirm(&self, unit: &Unit, tls: &mut TlsOutcome, phase: Phase) -> Result<(), Error> {
        if tls.store.phase != phase {
            tls.is_changed = true;
            tls.store.phase = phase;
            tls.store.write(&unit.paths.credential_store())?;
        }
        Ok(())
    }

    /// Copies this unit's credentials into its secret, if Juju supports secrets. Called once at the end of a hook.
    ///
    /// # Errors
    ///
    /// When Juju rejects the secret.
    pub fn save(&mut self, unit: &Unit, tls: &TlsOutcome) -> Result<(), Error> {
        if !has_secrets(unit) || !tls.is_concerned {
            return Ok(());
        }
        let values = secret_values::values(&tls.store.credentials);
        match values.is_empty() {
            true => self.secret.empty(&unit.tools),
            false => self.secret.write(&unit.tools, SecretContent::new(values)?),
        }
    }

    /// Keeps a leaving unit's member reachable for the units that stay. The member reloads the files by itself.
    fn follow_staying_units(
        &mut self,
        unit: &Unit,
        facts: &Facts,
        peer: &PeerRelation,
        store: &mut CredentialStore,
        app_databag: &AppDatabag,
    ) -> Result<(), Error> {
        let active = store.active(MEMBER).filter(|_| facts.stored.leaving.is_none());
        let Some(active) = active.cloned() else { return Ok(()) };
        handover::trust_staying_units(facts, peer, store);
        let trust = &app_databag.trust;
        if !handover::contains(trust, &active.authority)
            && let Some(trusted) = self.trusted_certificate(unit, facts, peer, &active, trust)?
        {
            store.credentials.entry(MEMBER.to_owned()).or_default().active = Some(trusted);
        }
        store.write(&unit.paths.credential_store())?;
        write_files(&unit.paths, store)
    }

    /// A replacement for `active` from a CA in `trust`: the last certificate that Juju committed to the unit's secret,
    /// or a new one from the built-in CA. An unreadable secret must not block the unit's removal.
    fn trusted_certificate(
        &mut self,
        unit: &Unit,
        facts: &Facts,
        peer: &PeerRelation,
        active: &ActiveCertificate,
        trust: &[String],
    ) -> Result<Option<ActiveCertificate>, Error> {
        let now_s = i64::try_from(facts.now_s).unwrap_or(i64::MAX);
        let has_secrets = has_secrets(unit);
        let content = if has_secrets { self.secret.read(&unit.tools).ok().flatten() } else { None };
        let saved = content.and_then(|one| secret_values::credentials(one).remove(MEMBER)?.active);
        let is_usable = |saved: &ActiveCertificate| {
            handover::contains(trust, &saved.authority) && saved.not_after_s > now_s
        };
        if let Some(saved) = saved.filter(is_usable) {
            return Ok(Some(saved));
        }
        match self.authority_store.read(&unit.tools, has_secrets, &peer.app) {
            Ok(Some(ca)) if handover::contains(trust, &ca.pair.certificate) => {
                handover::reissue(ca, active, now_s)
            }
            _ => Ok(None),
        }
    }

    /// Restores credentials from the unit's secret, in case the file was lost with its disk.
    fn restored(
        &mut self,
        context: &Context<'_>,
        app_databag: &AppDatabag,
    ) -> Result<CredentialStore, Error> {
        if !context.has_secrets {
            return Ok(CredentialStore::default());
        }
        // Trusted CAs and the phase describe this machine, so they are not restored from the secret.
        let content = self.secret.read(&context.unit.tools)?;
        let mut credentials = content.map(secret_values::credentials).unwrap_or_default();
        let is_trusted = |authority: &str| {
            app_databag.trust.iter().any(|pem| fingerprint(pem) == fingerprint(authority))
        };
        // Do not reuse leftovers from an earlier period with TLS on.
        for credential in credentials.values_mut() {
            credential.active =
                credential.active.take().filter(|active| is_trusted(&active.authority));
        }
        Ok(CredentialStore { credentials, ..CredentialStore::default() })
    }

    /// The Juju leader's step: computes the next TLS state and the other entries of the application databag.
    fn lead(
        &mut self,
        context: &Context<'_>,
        store: &mut CredentialStore,
        offers: &BTreeMap<String, Offer>,
        app_databag: AppDatabag,
    ) -> Result<(AppDatabag, Entries), Error> {
        let databags = context.databags(store, offers);
        let authority = match context.issuer {
            Some(Issuer::Own) => Some(self.authority(context, store)?),
            _ => None,
        };
        let view = LeaderView {
            databags: &databags,
            dying: &context.dying,
            target: context.target(app_databag.phase),
            authority: authority.as_ref().map(|one| one.pair.certificate.as_str()),
            is_before_bootstrap: context.is_before_bootstrap(),
            has_missing_unit: !context.missing().is_empty(),
            now_s: context.facts.now_s,
            grace_s: context.options.map_or(0, |options| options.tls_grace_s),
        };
        let mut app_databag = app_databag.next_state(&view);
        let mut entries = Entries::new();
        if let Some(authority) = &authority {
            context.sign(authority, &databags, &mut app_databag)?;
            let text = self.authority_store.bag_text(&context.unit.tools, context.has_secrets)?;
            entries.insert(BAG_KEY, text);
        }
        Ok((app_databag, entries))
    }

    /// This unit's certificates from the built-in CA. Signed locally if the Juju leader may be dying.
    fn built_in_offers(
        &mut self,
        context: &Context<'_>,
        store: &CredentialStore,
        app_databag: &AppDatabag,
    ) -> Result<BTreeMap<String, Offer>, Error> {
        let offers = app_databag.offers(&store.credentials);
        if !offers.is_empty() || !context.may_lack_a_signer(store, app_databag) {
            return Ok(offers);
        }
        let tools = &context.unit.tools;
        match self.authority_store.read(tools, context.has_secrets, &context.peer.app) {
            Ok(Some(authority)) => context.sign_locally(authority, store),
            Ok(None) => Ok(offers),
            // The Juju leader may still sign, so a failed read must not fail the hook.
            Err(error) => {
                context.log(Level::Warning, &format!("cannot read the built-in CA: {error}"));
                Ok(offers)
            }
        }
    }

    /// Returns the built-in CA, creating or replacing it when due.
    fn authority(
        &mut self,
        context: &Context<'_>,
        store: &mut CredentialStore,
    ) -> Result<BuiltInCa, Error> {
        let tools = &context.unit.tools;
        let found =
            self.authority_store.read(tools, context.has_secrets, &context.peer.app)?.cloned();
        if let Some(found) = found
            && !found.is_due_for_replacement(context.now_s)
            && !store.is_new_authority_asked
        {
            return Ok(found);
        }
        let authority = BuiltInCa::new(context.facts.unit.app(), context.now_s)?;
        context.log(Level::Info, "created a new CA");
        self.authority_store.write(tools, context.has_secrets, authority.clone())?;
        store.is_new_authority_asked = false;
        Ok(authority)
    }
}

/// Splits the provider's responses into offers and refusals.
fn partitioned(
    answers: provider::Responses,
) -> (BTreeMap<String, Offer>, BTreeMap<String, Refusal>) {
    let (mut offers, mut refusals) = (BTreeMap::new(), BTreeMap::new());
    for (purpose, answer) in answers {
        match answer {
            Ok(offer) => drop(offers.insert(purpose, offer)),
            Err(refusal) => drop(refusals.insert(purpose, refusal)),
        }
    }
    (offers, refusals)
}

/// A leaving unit requests no certificates and decides nothing.
fn unchanged(store: CredentialStore, app_databag: AppDatabag) -> TlsOutcome {
    let security = Security { phase: Some(store.phase), ..Security::default() };
    let is_leaving = store != CredentialStore::default() || app_databag != AppDatabag::default();
    TlsOutcome { security, store, app_databag, is_leaving, ..TlsOutcome::default() }
}

/// True when Juju's secrets can be relied on.
pub(crate) fn has_secrets(unit: &Unit) -> bool {
    unit.environment.juju_version >= SECRETS_SINCE
}
