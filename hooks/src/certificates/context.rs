//! A hook's TLS context, and the steps that create and sign CSRs.

use std::collections::BTreeMap;

use juju::{Bag, Level, RelationId, UnitName};

use super::app_databag::{AppDatabag, IssuedCertificate};
use super::auth_conflict::AuthConflict;
use super::authority::{BuiltInCa, CERTIFICATE_DAYS};
use super::credentials::{CredentialStore, Issuer, MEMBER, SubjectNames};
use super::crypto::{self, KeyAndRequest};
use super::extra_sans;
use super::handover::dying_members;
use super::issuer::ProviderState;
use super::pem::fingerprint;
use super::phase::Phase;
use super::provider::{self, Offer, Provider, Responses};
use super::reconcile::has_secrets;
use super::unit;
use super::unit_databag::UnitDatabag;
use crate::auth::{AuthState, is_reserved};
use crate::cos_agent;
use crate::databag::Endpoint;
use crate::error::Error;
use crate::facts::{Facts, PeerRelation};
use crate::options::Options;
use crate::relations::{listed, unless_gone};
use crate::run::Unit;

/// Inputs to a hook's TLS steps.
pub(super) struct Context<'a> {
    pub(super) unit: &'a Unit,
    pub(super) facts: &'a Facts,
    pub(super) peer: &'a PeerRelation,
    pub(super) options: Option<&'a Options>,
    pub(super) provider: Option<Provider>,
    pub(super) provider_state: ProviderState,
    pub(super) issuer: Option<Issuer>,
    /// The last databags of dying units that may still be members.
    pub(super) dying: Vec<UnitDatabag>,
    pub(super) relations: BTreeMap<RelationId, String>,
    pub(super) has_secrets: bool,
    pub(super) auth: Option<AuthState>,
    pub(super) now_s: i64,
}

impl<'a> Context<'a> {
    pub(super) fn new(
        unit: &'a Unit,
        facts: &'a Facts,
        peer: &'a PeerRelation,
        store: &CredentialStore,
        phase: Phase,
    ) -> Result<Self, Error> {
        let ids = listed(&unit.tools, &unit.environment, provider::ENDPOINT)?;
        let read = |id: &RelationId| unless_gone(read_provider(unit, id.clone())).transpose();
        let provider = ids.iter().find_map(read).transpose()?;
        // With invalid options, the last good options apply to TLS too.
        let options = facts.options.as_ref().ok().or(facts.stored.options.as_ref());
        let is_own_wanted = options.is_some_and(|options| options.is_tls);
        let provider_state = match &provider {
            Some(_) if store.is_provided() => ProviderState::Issuing,
            Some(provider) => provider.provider_state(),
            // A failed read never turns TLS off: that waits until Juju stops listing the relation.
            None if !ids.is_empty() && store.is_provided() && !is_own_wanted => {
                ProviderState::Issuing
            }
            None => ProviderState::None,
        };
        let dying: Vec<_> =
            dying_members(facts, peer).map(|(_, bag)| UnitDatabag::read(bag)).collect();
        // Turning TLS off waits for a dying member, so a unit that joins meanwhile needs an issuer.
        let lacks_certificate = store.active(MEMBER).is_none()
            || staying_units(facts, peer).any(|databag| databag.has_no_certificate);
        let is_own_needed = !dying.is_empty() && phase.accepts_tls() && lacks_certificate;
        Ok(Self {
            unit,
            facts,
            peer,
            options,
            relations: BTreeMap::new(),
            provider,
            provider_state,
            issuer: provider_state.issuer(is_own_wanted).or(is_own_needed.then_some(Issuer::Own)),
            dying,
            has_secrets: has_secrets(unit),
            auth: AuthState::read(&peer.app),
            now_s: i64::try_from(facts.now_s).unwrap_or(i64::MAX),
        })
    }

    /// The final target phase.
    pub(super) fn target(&self, current: Phase) -> Phase {
        if self.auth_conflict(current, true) == Some(AuthConflict::TlsOff) {
            return current;
        }
        self.configured_target(current)
    }

    /// What option `auth` objects to. `has_asked_name` is that of the member's certificate.
    pub(super) fn auth_conflict(
        &self,
        current: Phase,
        has_asked_name: bool,
    ) -> Option<AuthConflict> {
        self.auth.as_ref()?;
        AuthConflict::find(current, self.configured_target(current), has_asked_name)
    }

    fn configured_target(&self, current: Phase) -> Phase {
        let is_own_wanted = self.options.is_some_and(|options| options.is_tls);
        self.provider_state.target(is_own_wanted, self.is_before_bootstrap(), current)
    }

    /// True before the cluster is bootstrapped.
    pub(super) fn is_before_bootstrap(&self) -> bool {
        self.peer.bootstrap_unit().is_none() && self.peer.cluster_id().is_none()
    }

    /// The certificates that this unit needs, by purpose. The Juju leader also requests the client certificates.
    pub(super) fn needs(
        &self,
        store: &CredentialStore,
        app_databag: &AppDatabag,
    ) -> BTreeMap<String, SubjectNames> {
        let unit = &self.facts.unit;
        let nothing = BTreeMap::new();
        let is_mine = self.facts.is_juju_leader || app_databag.clients.is_none();
        let relations = if is_mine { &self.relations } else { &nothing };
        let mut needs =
            unit::needs(unit.app(), &unit.member_name(), &self.facts.addresses, relations);
        if let Some(member) = needs.get_mut(MEMBER) {
            extra_sans::add(member, &self.facts.extra_sans, store);
        }
        needs
    }

    /// Creates the CSRs that are due.
    pub(super) fn ask(
        &self,
        store: &mut CredentialStore,
        needs: &BTreeMap<String, SubjectNames>,
    ) -> Result<(), Error> {
        let Some(issuer) = self.issuer else { return Ok(()) };
        // Until Juju reports an address, the certificate would have no usable SAN.
        if self.facts.addresses.peer.is_none() {
            return Ok(());
        }
        if issuer == Issuer::Provider {
            unit::switch_to_provider(store);
        }
        let new = self.requested(unit::due(store, needs, issuer, self.now_s), needs, issuer)?;
        unit::request(store, needs, issuer, new);
        match issuer {
            Issuer::Own if self.provider.is_some() => {
                let new =
                    self.requested(unit::not_requested(store, needs), needs, Issuer::Provider)?;
                unit::ask(store, needs, new);
            }
            _ => store
                .credentials
                .values_mut()
                .for_each(|credential| credential.provider_request = None),
        }
        Ok(())
    }

    /// Generates new keys and CSRs, by purpose.
    fn requested(
        &self,
        purposes: Vec<String>,
        needs: &BTreeMap<String, SubjectNames>,
        issuer: Issuer,
    ) -> Result<Vec<(String, KeyAndRequest)>, Error> {
        let names: Vec<SubjectNames> =
            purposes.iter().filter_map(|one| needs.get(one).cloned()).collect();
        let made = crypto::request(&names, issuer.key_kind())?;
        Ok(purposes.into_iter().zip(made).collect())
    }

    /// The provider's responses to this unit's CSRs.
    pub(super) fn answered(
        &self,
        store: &CredentialStore,
        needs: &BTreeMap<String, SubjectNames>,
    ) -> Responses {
        let answers =
            |provider: &Provider| provider.answers(&self.facts.unit, &store.credentials, needs);
        self.provider.as_ref().map(answers).unwrap_or_default()
    }

    /// The databags of the units that stay, starting with this unit's.
    pub(super) fn databags(
        &self,
        store: &CredentialStore,
        offers: &BTreeMap<String, Offer>,
    ) -> Vec<UnitDatabag> {
        let has_run = self.peer.own.contains_key("state");
        let own = UnitDatabag::own(store, offers, has_run);
        std::iter::once(own).chain(staying_units(self.facts, self.peer)).collect()
    }

    /// Units that Juju expects but that have published nothing in the peer relation.
    pub(super) fn missing(&self) -> Vec<UnitName> {
        let is_missing =
            |unit: &UnitName| *unit != self.facts.unit && !self.peer.units.contains_key(unit);
        self.facts.expected_units().into_iter().flatten().filter(is_missing).collect()
    }

    pub(super) fn sign(
        &self,
        authority: &BuiltInCa,
        databags: &[UnitDatabag],
        app_databag: &mut AppDatabag,
    ) -> Result<(), Error> {
        let open = app_databag.unanswered(databags, &authority.pair.certificate);
        if open.is_empty() {
            return Ok(());
        }
        let requests: Vec<_> = open.iter().map(|(_, text, usage)| (text.clone(), *usage)).collect();
        let signed = crypto::sign(&authority.pair, &requests, CERTIFICATE_DAYS, self.now_s)?;
        let by = fingerprint(&authority.pair.certificate);
        for ((request, _, _), signed) in open.into_iter().zip(signed) {
            match signed {
                Ok(certificate) => {
                    let issued = IssuedCertificate { certificate, authority: by.clone() };
                    app_databag.issued.insert(request, issued);
                }
                Err(line) => self.log(Level::Warning, &format!("cannot sign a CSR: {line}")),
            }
        }
        Ok(())
    }

    /// The current issuer's name, for status messages.
    pub(super) fn issuer_name(&self) -> String {
        match (self.issuer, &self.provider) {
            (Some(Issuer::Provider), Some(_)) => self.provider_name(),
            _ => "the Juju leader".to_owned(),
        }
    }

    pub(super) fn provider_name(&self) -> String {
        let app = self.provider.as_ref().map(|provider| provider.app.as_str());
        format!("application {}", app.unwrap_or("at endpoint certificates"))
    }

    pub(super) fn log(&self, level: Level, line: &str) {
        // Ignore errors so that logging cannot fail the hook.
        drop(self.unit.tools.juju_log(level, line));
    }
}

/// The databags of the other units that are not being removed.
fn staying_units(facts: &Facts, peer: &PeerRelation) -> impl Iterator<Item = UnitDatabag> {
    let staying = peer.units.iter().filter(|(unit, _)| facts.stays(unit));
    staying.filter_map(|(_, bag)| UnitDatabag::of_member(bag))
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

/// Client relations and their remote applications. The metrics collector counts as a client when client certificates
/// are required. Where names identify users, an application named like one of the charm's users gets a suffix.
pub(crate) fn relations_of(
    unit: &Unit,
    is_client_cert_required: bool,
    identifies_users: bool,
) -> Result<BTreeMap<RelationId, String>, Error> {
    let mut relations = BTreeMap::new();
    if is_client_cert_required {
        let ids = listed(&unit.tools, &unit.environment, cos_agent::ENDPOINT)?;
        relations.extend(ids.into_iter().map(|id| (id, cos_agent::ENDPOINT.to_owned())));
    }
    for endpoint in Endpoint::ALL {
        for id in listed(&unit.tools, &unit.environment, endpoint.name())? {
            if let Some(app) = unless_gone(unit.tools.relation_app(&id))? {
                let app = app.unwrap_or_else(|| "client".to_owned());
                let suffix = if identifies_users && is_reserved(&app) { ".client" } else { "" };
                relations.insert(id, app + suffix);
            }
        }
    }
    Ok(relations)
}
