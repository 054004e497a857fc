//! Reads the provider, the client relations and the secrets.

use std::collections::BTreeMap;

use juju::{Bag, RelationId};

use super::app_databag::AppDatabag;
use super::context::Context;
use super::execute::TlsSecrets;
use super::handover::dying_members;
use super::issuer::ProviderState;
use super::provider::{self, Provider};
use super::unit_databag::UnitDatabag;
use crate::machine::relations::{client_relations, is_related, live_relations, unless_gone};
use crate::machine::unit::Unit;
use crate::model::auth::AuthState;
use crate::model::credentials::{CredentialStore, MEMBER};
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::options::values::boolean;

/// Reads the inputs of a unit that stays. `None` if there is no TLS state to manage.
pub(super) fn read<'a>(
    unit: &Unit,
    facts: &'a Facts,
    peer: &'a PeerRelation,
    store: &CredentialStore,
    has_client_provider: bool,
    secrets: &mut TlsSecrets,
) -> Result<Option<Context<'a>>, Error> {
    let has_relation = is_related(unit, provider::ENDPOINT)?;
    let provider = if has_relation { provider_at(unit, provider::ENDPOINT)? } else { None };
    let options = facts.options.as_ref().ok().or(facts.stored.options.as_ref());
    let is_set = |option: &str| boolean(&facts.config, option, false) == Ok(true);
    let auth = AuthState::read(&peer.app);
    // TLS stays on until the Juju leader has disabled authentication, for which it needs a member and so a certificate.
    let is_needed_by_leader = facts.is_juju_leader
        && store.active(MEMBER).is_none()
        && auth.is_some()
        && !is_set("auth")
        && !has_relation;
    // An invalid option never turns TLS off, also on a unit that has no last good options or older ones.
    let is_on = AppDatabag::read(&peer.app).phase.accepts_tls();
    let must_stay_on = is_on && (is_set("tls") || is_needed_by_leader);
    // Without any valid options the Juju leader still chooses the first phase, which must not be the plain one.
    let is_own_wanted = options.map_or(is_set("tls"), |options| options.is_tls) || must_stay_on;
    let provider_state = match &provider {
        Some(_) if store.is_provided() => ProviderState::Issuing,
        Some(provider) => provider.provider_state(),
        // A failed read never turns TLS off: that waits until Juju stops listing the relation.
        None if has_relation && store.is_provided() && !is_own_wanted => ProviderState::Issuing,
        None => ProviderState::None,
    };
    let (issuer, is_empty) =
        (provider_state.issuer(is_own_wanted), *store == CredentialStore::default());
    if issuer.is_none() && is_empty && AppDatabag::read(&peer.app) == AppDatabag::default() {
        return Ok(None);
    }
    let is_client_cert_required = options.is_some_and(|one| one.is_client_cert_demanded);
    let dying: Vec<_> = dying_members(facts, peer).map(|(_, bag)| UnitDatabag::read(bag)).collect();
    let built_in = if facts.is_juju_leader {
        // A failed read must not be mistaken for a missing CA, or the leader would create a second one.
        secrets.authority.read(unit, Some(peer))?
    } else if dying.is_empty() {
        None
    } else {
        unit.tolerate(secrets.authority.read(unit, Some(peer))).flatten()
    };
    Ok(Some(Context {
        facts,
        peer,
        options,
        provider,
        provider_state,
        has_client_provider,
        is_own_wanted,
        issuer,
        built_in,
        saved: if is_empty && issuer.is_some() { secrets.saved(unit)? } else { BTreeMap::new() },
        client_keys: secrets.client_keys.read(unit)?,
        dying,
        relations: client_relations(unit, is_client_cert_required, auth.is_some())?,
        auth,
        now_s: facts.now_s.cast_signed(),
    }))
}

/// The provider at `endpoint`, unless its relation was removed by force.
pub(super) fn provider_at(unit: &Unit, endpoint: &str) -> Result<Option<Provider>, juju::Error> {
    let read = |id: &RelationId| unless_gone(read_provider(unit, id.clone())).transpose();
    live_relations(unit, endpoint)?.iter().find_map(read).transpose()
}

fn read_provider(unit: &Unit, relation: RelationId) -> Result<Provider, juju::Error> {
    let tools = &unit.tools;
    let app = tools.relation_app(&relation)?.unwrap_or_default();
    let bag = |bag: &Bag| tools.relation_get(&relation, bag);
    let app_bag = if app.is_empty() { BTreeMap::new() } else { bag(&Bag::App(app.clone()))? };
    let mut unit_bags = Vec::new();
    for remote in tools.relation_list(&relation)? {
        unit_bags.push(bag(&Bag::Unit(remote))?);
    }
    let own = bag(&Bag::Unit(unit.environment.unit.clone()))?;
    Ok(Provider { relation, app, app_bag, unit_bags, own })
}
