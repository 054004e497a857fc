//! What a hook does about certificates.

use std::collections::BTreeMap;

use juju::{Level, RelationId, Scope, SecretContent, Version};

use super::app_databag::{AppDatabag, View};
use super::authority::{Authority, AuthorityStore, BAG_KEY};
use super::context::{Context, relations_of};
use super::credentials::{CredentialStore, Issuer};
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
use crate::facts::Facts;
use crate::run::Unit;

/// The first Juju whose secrets can be relied on.
const SECRETS_SINCE: Version = Version::new(3, 0, 3);

/// Labels of the unit's secret.
const LABELS: [&str; 2] = ["quorate-certificates", "quorate-certificates-next"];

/// What came of it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsOutcome {
    /// For the settings and the status.
    pub security: Security,
    /// What this unit has.
    pub store: CredentialStore,
    /// What the Juju leader publishes.
    pub app_databag: AppDatabag,
    /// For the application's bag of the peer relation, on the Juju leader.
    pub app_entries: Entries,
    /// This unit's bag of relation `certificates`: what it has, and what it is to have.
    pub provider_entries: Option<(RelationId, BTreeMap<String, String>, Entries)>,
    /// For this unit's bags of clients' relations.
    pub client_entries: BTreeMap<RelationId, Entries>,
    /// Certificates that are offered to this unit.
    offers: BTreeMap<String, Offer>,
    /// True when there is anything about certificates at all.
    is_concerned: bool,
    /// True for a unit that leaves or has left.
    is_leaving: bool,
    /// True when what this unit has, or how far it is, changed.
    is_changed: bool,
}

impl TlsOutcome {
    /// True when this unit, as Juju leader, has changed something that it can go on from.
    pub fn can_continue(&self, facts: &Facts) -> bool {
        let bag = facts.peer.as_ref().map(|peer| &peer.app);
        let found = bag.map(AppDatabag::read).unwrap_or_default();
        facts.is_juju_leader && (self.is_changed || self.app_databag != found)
    }

    /// For this unit's bag of the peer relation.
    pub fn unit_entries(&self) -> Entries {
        match self.is_concerned {
            _ if self.is_leaving => UnitDatabag::gone(),
            true => UnitDatabag::own(&self.store, &self.offers, true).entries(),
            false => UnitDatabag::default().entries(),
        }
    }
}

/// What is remembered about certificates during one hook, which may reconcile them more than once.
#[derive(Debug)]
pub struct Certificates {
    authority_store: AuthorityStore,
    /// The unit's secret.
    secret: OwnedSecret,
}

impl Default for Certificates {
    fn default() -> Self {
        Self {
            authority_store: AuthorityStore::default(),
            secret: OwnedSecret::new(LABELS, Scope::Unit),
        }
    }
}

impl Certificates {
    /// Does what can be done now: asks for certificates, signs them on the Juju leader, and
    /// installs what can be used.
    ///
    /// # Errors
    ///
    /// Surprises: Juju's tools, files, what a certificate cannot say.
    pub fn reconcile(&mut self, unit: &Unit, facts: &Facts) -> Result<TlsOutcome, Error> {
        let Some(peer) = &facts.peer else { return Ok(TlsOutcome::default()) };
        let mut store = CredentialStore::read(&unit.paths.credential_store())?;
        let found = store.clone();
        let app_databag = AppDatabag::read(&peer.app);
        if decide::is_leaving(facts) {
            return Ok(unchanged(store, app_databag));
        }
        let mut context = Context::new(unit, facts, peer, &store)?;
        let is_concerned = context.issuer.is_some()
            || app_databag != AppDatabag::default()
            || store != CredentialStore::default();
        if !is_concerned {
            return Ok(TlsOutcome::default());
        }
        let is_everybody_asked = context.options.is_some_and(|one| one.is_client_cert_demanded);
        context.relations = relations_of(unit, is_everybody_asked)?;
        if store == CredentialStore::default() && context.issuer.is_some() {
            store = self.restored(&context, &app_databag)?;
        }
        let clients = app_databag.clients.as_ref().filter(|_| facts.is_juju_leader);
        unit::adopt_client_certificates(&mut store, clients.unwrap_or(&BTreeMap::new()));
        let needs = context.needs(&app_databag);
        context.ask(&mut store, &needs)?;
        let (mut offers, refusals) = partitioned(context.answered(&store, &needs));
        let (mut app_databag, mut app_entries) = match facts.is_juju_leader {
            true => self.lead(&context, &mut store, &offers, app_databag)?,
            false => (app_databag, Entries::new()),
        };
        if context.issuer == Some(Issuer::Own) {
            offers = app_databag.offers(&store.credentials);
        }
        store.write(&unit.paths.credential_store())?;
        context.install_trust(&mut store, &app_databag)?;
        let refused = context.install_certificates(&mut store, &offers, &app_databag)?;
        context.clear_when_off(&mut store, &app_databag);
        store.write(&unit.paths.credential_store())?;
        context.write_files(&store)?;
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

    /// Notes that the member is ready in a phase.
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

    /// Puts what this unit has into its secret, where Juju has them: once, at the end of a hook.
    ///
    /// # Errors
    ///
    /// When Juju does not take it.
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

    /// What the unit's secret has: the file may have gone with its disk.
    fn restored(
        &mut self,
        context: &Context<'_>,
        app_databag: &AppDatabag,
    ) -> Result<CredentialStore, Error> {
        if !context.has_secrets {
            return Ok(CredentialStore::default());
        }
        // Whom to trust and how far the member is are not the secret's to say: both are this
        // machine's.
        let content = self.secret.read(&context.unit.tools)?;
        let mut credentials = content.map(secret_values::credentials).unwrap_or_default();
        let is_trusted = |authority: &str| {
            app_databag.trust.iter().any(|pem| fingerprint(pem) == fingerprint(authority))
        };
        // What is left from an earlier time of TLS is not the beginning of the next.
        for credential in credentials.values_mut() {
            credential.active =
                credential.active.take().filter(|active| is_trusted(&active.authority));
        }
        Ok(CredentialStore { credentials, ..CredentialStore::default() })
    }

    /// The Juju leader's part: what it publishes next, and what the application's bag has beside it.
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
        let view = View {
            databags: &databags,
            target: context.target(app_databag.phase),
            authority: authority.as_ref().map(|one| one.pair.certificate.as_str()),
            is_unfounded: context.is_unfounded(),
            is_somebody_missing: !context.missing().is_empty(),
            now_s: context.facts.now_s,
            grace_s: context.options.map_or(0, |options| options.tls_grace_s),
        };
        let mut app_databag = app_databag.led(&view);
        let mut entries = Entries::new();
        if let Some(authority) = &authority {
            context.sign(authority, &databags, &mut app_databag)?;
            let text = self.authority_store.bag_text(&context.unit.tools, context.has_secrets)?;
            entries.insert(BAG_KEY, text);
        }
        Ok((app_databag, entries))
    }

    /// The own authority: the one there is, or its successor.
    fn authority(
        &mut self,
        context: &Context<'_>,
        store: &mut CredentialStore,
    ) -> Result<Authority, Error> {
        let tools = &context.unit.tools;
        let found =
            self.authority_store.read(tools, context.has_secrets, &context.peer.app)?.cloned();
        if let Some(found) = found
            && !found.is_spent(context.now_s)
            && !store.is_new_authority_asked
        {
            return Ok(found);
        }
        let authority = Authority::new(context.facts.unit.app(), context.now_s)?;
        context.log(Level::Info, "made a new certificate authority");
        self.authority_store.write(tools, context.has_secrets, authority.clone())?;
        store.is_new_authority_asked = false;
        Ok(authority)
    }
}

/// What can be used, and why the rest cannot.
fn partitioned(answers: provider::Answers) -> (BTreeMap<String, Offer>, BTreeMap<String, Refusal>) {
    let (mut offers, mut refusals) = (BTreeMap::new(), BTreeMap::new());
    for (purpose, answer) in answers {
        match answer {
            Ok(offer) => drop(offers.insert(purpose, offer)),
            Err(refusal) => drop(refusals.insert(purpose, refusal)),
        }
    }
    (offers, refusals)
}

/// A unit that leaves changes nothing about its certificates.
fn unchanged(store: CredentialStore, app_databag: AppDatabag) -> TlsOutcome {
    let security = Security { phase: Some(store.phase), ..Security::default() };
    let is_leaving = store != CredentialStore::default() || app_databag != AppDatabag::default();
    TlsOutcome { security, store, app_databag, is_leaving, ..TlsOutcome::default() }
}

/// True when Juju's secrets can be relied on.
pub(crate) fn has_secrets(unit: &Unit) -> bool {
    unit.environment.juju_version >= SECRETS_SINCE
}
