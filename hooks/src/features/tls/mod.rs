//! TLS: issuing this unit's certificates, choosing the trusted CAs, and moving a running cluster from plaintext to TLS,
//! from one CA to the next, and back, without a failed write.
//!
//! Three invariants hold at all times and can be checked from the databags alone:
//!
//! - A unit uses a certificate only when every member trusts its CA ([`certificates`], [`unit_databag`]) and clients have been
//!   given that CA.
//! - The Juju leader makes all units trust a CA from when any unit might use it, until no unit does and clients have
//!   been given its successor ([`app_databag`]).
//! - No two units are more than one phase apart ([`Phase`]).
//!
//! A dying unit confirms nothing, so the other units adapt to it ([`handover`]).
//!
//! Certificates come from relation [`certificates`](provider) or from the application's built-in CA ([`authority`]),
//! for which the Juju leader signs; [`issuer`] chooses between them. A member's key never leaves its unit, unless a
//! reactive (version 0) provider generates it. A client's key is published in the client's relation, identically by
//! every unit, and is shared among the units through a secret ([`client_keys`]). Its certificate is revoked when the
//! relation ends ([`revocations`]). Changing certificates or trusted CAs needs no restart, because the member reloads the
//! files. Changing the phase needs a rolling restart. Whether TLS is on without an option is decided in [`defaults`].
//!
//! The [`client_port`] can have a provider of its own. Keys and certificates are generated and parsed in [`crypto`].

pub(crate) mod app_databag;
mod auth_conflict;
mod authority;
pub(crate) mod certificates;
mod client_keys;
mod client_port;
mod context;
pub(crate) mod crypto;
mod deadline;
mod decide;
pub(crate) mod defaults;
mod execute;
mod handover;
pub(crate) mod issuer;
pub(crate) mod provider;
mod read;
mod revocations;
mod secret_values;
mod status;
pub(crate) mod unit_databag;

use std::collections::BTreeMap;

use juju::Scope;

use crate::machine::relations::{is_related, write_entries};
use crate::machine::unit::Unit;
use crate::model::credentials::{CredentialStore, MEMBER};
use crate::model::databag::Entries;
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::phase::Phase;
use crate::model::security::{Security, TlsState};
use crate::model::status::TlsText;
use app_databag::AppDatabag;
use authority::BAG_KEY;
use client_keys::ClientKeys;
use context::Context;
use decide::Decision;
use provider::Offer;
use unit_databag::UnitDatabag;

pub(crate) use execute::TlsSecrets;

/// The result of one round.
#[derive(Debug, Default)]
pub(crate) struct TlsOutcome {
    /// Input to the member's settings and the unit's status.
    pub(crate) security: Security,
    /// Input to the other features.
    pub(crate) state: TlsState,
    /// Entries for the peer relation's application databag; Juju leader only.
    pub(crate) app_entries: Entries,
    /// True if this unit, as Juju leader, made a change that allows another round at once.
    pub(crate) is_changed: bool,
    /// The next Unix time at which time alone changes a decision.
    pub(crate) due_s: Option<u64>,
    /// The certificates that are offered to this unit; `None` if it leaves, or has no TLS state to manage.
    offers: Option<BTreeMap<String, Offer>>,
    /// The same for the client port, while it has CAs of its own.
    client_offers: BTreeMap<String, Offer>,
    /// The private keys of the certificates in `app_entries`.
    client_keys: ClientKeys,
    /// True for a unit that leaves an application with TLS.
    is_leaving: bool,
    /// True without `goal-state`, which alone shows a removal in every hook.
    may_be_dying: bool,
}

/// Requests certificates, signs them on the Juju leader, and installs the usable ones.
pub(crate) fn reconcile(
    unit: &Unit,
    facts: &Facts,
    secrets: &mut TlsSecrets,
) -> Result<TlsOutcome, Error> {
    let found = CredentialStore::read(&unit.paths.credential_store())?;
    if facts.leaving().is_some() {
        return leave(unit, facts, found, secrets);
    }
    let Some(peer) = &facts.peer else { return Ok(TlsOutcome::default()) };
    let has_client_provider = is_related(unit, provider::CLIENT_ENDPOINT)?;
    let context = read::read(unit, facts, peer, &found, has_client_provider, secrets)?;
    let mut outcome = TlsOutcome::default();
    if let Some(context) = &context {
        outcome = reconcile_members(unit, context, &found, secrets)?;
        client_port::reconcile(unit, context, found.is_renewal_asked, &mut outcome)?;
        revocations::reconcile(unit, context, &mut outcome)?;
        if facts.is_juju_leader {
            secrets.client_keys.set(outcome.client_keys.clone());
        }
    }
    if has_client_provider && context.is_none_or(|context| context.issuer.is_none()) {
        outcome.security.problem.get_or_insert_with(|| TlsText::ClientPortNeedsTls.to_string());
    }
    Ok(outcome)
}

/// The round of the members' issuer, which serves both ports unless `client-certificates` is related.
fn reconcile_members(
    unit: &Unit,
    context: &Context<'_>,
    found: &CredentialStore,
    secrets: &mut TlsSecrets,
) -> Result<TlsOutcome, Error> {
    let facts = context.facts;
    let mut decision = context.decide(found.clone())?;
    let mut app_entries = Entries::new();
    if let Some(built_in) = &decision.built_in {
        app_entries.insert(BAG_KEY, secrets.authority.write(unit, built_in)?);
    }
    execute::execute(unit, &mut decision)?;
    execute::reload_trust(unit, facts, &mut decision.store)?;
    let (security, client_entries) = context.conclude(&mut decision);
    execute::execute(unit, &mut decision)?;
    let Decision { store, app_databag, offers, requests, .. } = decision;
    if store.active(MEMBER) != found.active(MEMBER) {
        execute::reload_certificate(unit, facts, &store);
    }
    if let Some(provider) = &context.provider {
        write_entries(unit, &provider.relation, Scope::Unit, &provider.own, &requests)?;
    }
    let mut client_keys = ClientKeys::new();
    if facts.is_juju_leader {
        app_entries.extend(app_entries_of(unit, &app_databag, &mut client_keys));
    }
    let is_changed =
        facts.is_juju_leader && (store != *found || app_databag != context.app_databag());
    let due_s = context.due_s(&store, &app_databag);
    let state = TlsState {
        store,
        phase: app_databag.phase,
        clients: app_databag.clients.unwrap_or_default(),
        client_entries,
    };
    Ok(TlsOutcome {
        security,
        state,
        app_entries,
        is_changed,
        due_s,
        offers: Some(offers),
        client_offers: BTreeMap::new(),
        client_keys,
        is_leaving: false,
        may_be_dying: facts.goal.is_none(),
    })
}

/// The entries of `app_databag`. Where Juju has secrets, the clients' private keys go to `keys` instead.
fn app_entries_of(unit: &Unit, app_databag: &AppDatabag, keys: &mut ClientKeys) -> Entries {
    if unit.has_secrets() { app_databag.entries_without_keys(keys) } else { app_databag.entries() }
}

/// A leaving unit requests no certificates. An unreadable secret must not block its removal.
fn leave(
    unit: &Unit,
    facts: &Facts,
    mut store: CredentialStore,
    secrets: &mut TlsSecrets,
) -> Result<TlsOutcome, Error> {
    if store.active(MEMBER).is_some() && handover::is_handing_over(facts) {
        let built_in = unit.tolerate(secrets.authority.read(unit, facts.peer.as_ref())).flatten();
        if let Some(mut saved) = unit.tolerate(secrets.saved(unit)) {
            handover::prepare(
                facts,
                &mut store,
                built_in.as_ref(),
                saved.remove(MEMBER).and_then(|one| one.active),
            )?;
            // The member reloads the files by itself.
            execute::write_files(&unit.paths, &store)?;
        }
    }
    let has_tls = |peer: &PeerRelation| AppDatabag::read(&peer.app) != AppDatabag::default();
    Ok(TlsOutcome {
        security: Security { phase: Some(store.phase), ..Security::default() },
        is_leaving: store != CredentialStore::default() || facts.peer.as_ref().is_some_and(has_tls),
        state: TlsState { store, ..TlsState::default() },
        ..TlsOutcome::default()
    })
}

impl TlsOutcome {
    /// Records that the member is ready in `phase`, with this round's settings.
    pub(crate) fn confirm(
        &mut self,
        unit: &Unit,
        facts: &Facts,
        phase: Phase,
    ) -> Result<(), Error> {
        let store = &mut self.state.store;
        let before = store.clone();
        store.phase = phase;
        if self.security.has_client_ca
            && phase.accepts_tls()
            && let Some(port) = &mut store.client_port
        {
            port.is_trust_read = store.is_trust_read;
        }
        if *store != before {
            self.is_changed |= facts.is_juju_leader;
            store.write(&unit.paths.credential_store())?;
        }
        Ok(())
    }

    /// True if the member has not yet confirmed that it loaded the trusted CAs.
    pub(crate) fn awaits_reload(&self) -> bool {
        self.state.store.phase.accepts_tls() && !self.state.store.is_trust_read
    }

    /// Entries for this unit's peer databag.
    pub(crate) fn unit_entries(&self) -> Entries {
        let mut entries = match &self.offers {
            Some(offers) => UnitDatabag::own(&self.state.store, offers, true).entries(),
            None if self.is_leaving => UnitDatabag::gone(),
            None => UnitDatabag::default().entries(),
        };
        entries.insert(client_port::KEY, client_port::unit_entry(self));
        entries
    }
}
