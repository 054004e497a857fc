//! Relation `client-certificates`: CAs for the client port that the peer port does not trust.
//!
//! The client port gets a second credential store and a second set of databag keys, to which the ordinary rules of a CA
//! rotation apply:
//!
//! 1. Once the provider issues, the Juju leader publishes the members' CAs as those of the client port. Each unit copies
//!    its certificates, and restarts its member with separate files. Clients notice nothing.
//! 2. The client port rotates to the provider's CA.
//! 3. After the relation is removed, the client port rotates back to copies, and the leader removes its keys.
//!
//! Nothing here changes what the peer port presents or trusts.

mod databags;
mod decide;

use juju::Scope;

use super::context::Context;
use super::decide::Decision;
use super::provider::CLIENT_ENDPOINT;
use super::unit_databag::UnitDatabag;
use super::{TlsOutcome, app_entries_of, execute, read};
use crate::machine::relations::write_entries;
use crate::machine::unit::Unit;
use crate::model::credentials::{CredentialStore, MEMBER};
use crate::model::error::Error;
use crate::model::facts::Facts;
use decide::ClientPort;

pub(super) use databags::KEY;

/// Amends the `outcome` of the peer port's round.
pub(super) fn reconcile(
    unit: &Unit,
    members: &Context<'_>,
    is_renewal_asked: bool,
    outcome: &mut TlsOutcome,
) -> Result<(), Error> {
    let (facts, is_related) = (members.facts, members.has_client_provider);
    let found = outcome.state.store.client_port.clone();
    let published = members.peer.app(KEY).unwrap_or_default();
    if facts.is_juju_leader {
        outcome.app_entries.insert(KEY, String::new());
    }
    let is_unused = !is_related && published.is_empty();
    if !outcome.state.phase.accepts_tls() || is_unused {
        return install(unit, facts, &mut outcome.state.store, None);
    }
    let peer = databags::unnested(members.peer);
    let provider = read::provider_at(unit, CLIENT_ENDPOINT)?;
    let port = ClientPort::new(members, outcome.state.store.clone(), &peer, provider, is_related);
    let stored = *found.clone().unwrap_or_default();
    let mut decision = port.decide(CredentialStore { is_renewal_asked, ..stored })?;
    let store = &mut outcome.state.store;
    install(unit, facts, store, Some(&decision.store))?;
    decision.store.is_trust_read = store.is_trust_read && uses_separate_files(facts);
    port.conclude(&mut decision, &mut outcome.security);
    install(unit, facts, store, Some(&decision.store))?;
    outcome.is_changed |= facts.is_juju_leader && store.client_port != found;

    let Decision { store, app_databag, requests, offers, log, .. } = decision;
    outcome.due_s = outcome.due_s.into_iter().chain(port.context.due_s(&store, &app_databag)).min();
    for (level, line) in log {
        unit.log(level, &format!("client port: {line}"));
    }
    if let Some(provider) = &port.context.provider {
        write_entries(unit, &provider.relation, Scope::Unit, &provider.own, &requests)?;
    }
    if !outcome.state.store.has_client_ca() {
        return Ok(());
    }
    if facts.is_juju_leader {
        let text = databags::nested(app_entries_of(unit, &app_databag, &mut outcome.client_keys));
        outcome.is_changed |= text != published;
        outcome.app_entries.insert(KEY, text);
    }
    outcome.security.has_client_ca = true;
    outcome.security.is_rotating_ca = app_databag.is_rotating_ca();
    outcome.client_offers = offers;
    outcome.state.client_entries = port.context.client_entries(&store, &app_databag);
    outcome.state.clients = app_databag.clients.unwrap_or_default();
    Ok(())
}

/// This unit's value of [`KEY`].
pub(super) fn unit_entry(outcome: &TlsOutcome) -> String {
    if !outcome.security.has_client_ca {
        return String::new();
    }
    let store = outcome.state.store.for_clients();
    databags::nested(UnitDatabag::own(store, &outcome.client_offers, true).entries())
}

/// Saves the client port's state, writes its files, and makes the member reload those that have changed.
fn install(
    unit: &Unit,
    facts: &Facts,
    store: &mut CredentialStore,
    port: Option<&CredentialStore>,
) -> Result<(), Error> {
    if store.client_port.as_deref() == port {
        return Ok(());
    }
    let before = store.for_clients().clone();
    store.client_port = port.cloned().map(Box::new);
    let after = store.for_clients();
    if after.trust != before.trust || after.active(MEMBER) != before.active(MEMBER) {
        store.is_trust_read = false;
        execute::write_files(&unit.paths, store)?;
        execute::reload_trust(unit, facts, store)?;
    }
    execute::write_files(&unit.paths, store)
}

/// False for a member that was started before the client port had its own files.
fn uses_separate_files(facts: &Facts) -> bool {
    let file = facts.paths.server_pem().display().to_string();
    facts.stored.running.as_ref().is_none_or(|running| running.member_env.contains(&file))
}
