//! The Juju leader's step: advances the [`AuthState`], changes the store's users, and answers `etcd-client`.

use std::collections::BTreeMap;

use juju::{Level, Scope, Status, UnitName};

use super::admission::{Admission, admit_administrators};
use super::options::RootPassword;
use super::state::{AuthState, KEY, is_reserved};
use super::users::{self, Change, Marker, StoreAuth};
use super::{AuthOutcome, CONFIRMED, Context, passwords};
use crate::agent::{AgentStatus, Member};
use crate::certificates::credentials::OPERATOR;
use crate::certificates::unit::relation_purpose;
use crate::certificates::{Phase, relations_of};
use crate::databag::{self, Entries};
use crate::decide::is_broken;
use crate::error::Error;
use crate::etcd_client::{self, Connection, Refusal, Requirer};
use crate::relations::listed;
use crate::report::StatusMessage;

/// The applications on `db`, `client` and `proxy`, each with its certificate once it is issued.
type Clients = Vec<(String, Option<String>)>;

fn blocked(line: impl Into<String>) -> Option<StatusMessage> {
    Some((Status::Blocked, line.into()))
}

fn waiting(line: impl Into<String>) -> Option<StatusMessage> {
    Some((Status::Waiting, line.into()))
}

impl Context<'_> {
    pub(super) fn lead(&self, found: Option<AuthState>) -> Result<AuthOutcome, Error> {
        let mut state = found.clone();
        let status = match self.options.is_on {
            true => self.turn_on(&mut state)?,
            false => self.turn_off(&mut state)?,
        };
        let entries =
            Entries::from([(KEY, state.as_ref().map(AuthState::text).unwrap_or_default())]);
        let changes = databag::changes(&self.peer.app, &entries);
        self.unit.tools.relation_set(&self.peer.id, Scope::App, &changes)?;
        Ok(AuthOutcome { status, is_changed: state != found })
    }

    fn turn_on(&self, state: &mut Option<AuthState>) -> Result<Option<StatusMessage>, Error> {
        let store = match self.member.map(|_| self.store()) {
            Some(Err(error)) if error.code() == "unknown-path" => {
                return Ok(blocked(
                    "option auth needs a newer release: reset option bin-source or source-sum",
                ));
            }
            store => store.and_then(Result::ok),
        };
        let invalid = match &self.options.root {
            RootPassword::Invalid(line) => blocked(line),
            _ => None,
        };
        if invalid.is_some() && !state.as_ref().is_some_and(|state| state.is_enabled) {
            return Ok(invalid);
        }
        let Some(state) = state else {
            *state = Some(AuthState::default());
            return Ok(waiting("enabling authentication"));
        };
        let (Some(member), Some(store), Some(marker)) = (self.member, store, self.marker()) else {
            // The other members can stop trusting a requirer even while this one is down.
            let environment = &self.unit.environment;
            let broken = environment.relation.as_ref().filter(|_| is_broken(&environment.hook));
            state.grants.retain(|grant| broken.is_none_or(|one| one.id.number() != grant.relation));
            return Ok(waiting("cannot update users: waiting for quorum"));
        };
        let status = self.update(state, member, &store, &marker)?;
        Ok(invalid.or(status))
    }

    fn update(
        &self,
        state: &mut AuthState,
        member: &AgentStatus,
        store: &StoreAuth,
        marker: &Marker,
    ) -> Result<Option<StatusMessage>, Error> {
        let clients = self.clients()?;
        let locked_out = self.locked_out(&clients);
        if !state.is_enabled {
            let behind: Vec<_> = self.behind(state, member).map(|one| one.name.as_str()).collect();
            if locked_out.is_some() {
                return Ok(locked_out);
            } else if !behind.is_empty() {
                return Ok(waiting(format!(
                    "enabling authentication: waiting for {}",
                    behind.join(", ")
                )));
            }
        }
        let operator = self.tls.store.active(OPERATOR).map(|one| one.certificate.as_str());
        let conflict = admit_administrators(state, operator, &clients);
        let requirers = etcd_client::requirers(self.unit, &mut state.secrets)?;
        let authorities = self.tls.store.trust.concat();
        let now_s = i64::try_from(self.facts.now_s).unwrap_or(i64::MAX);
        let admission = Admission {
            store,
            authorities: &authorities,
            has_other_clients: !clients.is_empty(),
            now_s,
        };
        let refusals = self.admit(&admission, state, &requirers);
        let passwords = passwords::provide(&self.unit.tools, &self.options.root, store)?;
        if let Some(failure) = self.apply(&users::converge(store, marker, state, &passwords))? {
            return Ok(Some(failure));
        }
        if !state.is_enabled && self.is_tls_off() {
            let line = "authentication is on without TLS, so the peer port accepts anyone and passwords are sent in \
                clear text: set option tls or relate endpoint certificates";
            self.unit.tools.juju_log(Level::Warning, line)?;
        }
        state.is_enabled = true;
        self.note_confirmations(state, member);
        let connection = Connection::new(member, &authorities);
        etcd_client::respond(
            self.unit,
            &requirers,
            &state.grants,
            &refusals,
            &connection,
            &mut state.secrets,
        )?;
        let refused = refusals
            .first()
            .map(|one| format!("etcd-client: application {}: {}", one.app, one.reason));
        let warning = warning(store, state, &admission).map(|line| (Status::Active, line));
        Ok(conflict.or(refused).and_then(blocked).or(locked_out).or(warning))
    }

    fn admit(
        &self,
        admission: &Admission<'_>,
        state: &mut AuthState,
        requirers: &[Requirer],
    ) -> Vec<Refusal> {
        if self.tls.app_databag.phase == Phase::Tls {
            // A certificate is trusted only once authentication restricts it.
            return if admission.store.enabled || state.is_enabled {
                admission.admit(state, requirers)
            } else {
                Vec::new()
            };
        }
        state.grants.clear();
        let reason = "the relation needs TLS: set option tls or relate endpoint certificates";
        let refused = requirers.iter().filter(|_| self.is_tls_off());
        refused.map(|requirer| requirer.refusal(reason.to_owned())).collect()
    }

    /// Acts on the units' confirmations. A member that is down does not delay requirers.
    fn note_confirmations(&self, state: &mut AuthState, member: &AgentStatus) {
        let behind: Vec<&Member> = self.behind(state, member).collect();
        if behind.iter().all(|one| one.is_alive == Some(false)) {
            state.grants.iter_mut().for_each(|grant| grant.is_ready = true);
        }
        if behind.is_empty() {
            let others = member.members.iter().filter(|one| one.name != member.name);
            let began = |one| self.bag_of(one)?.get("began")?.parse().ok();
            let started_s =
                others.map(|one| began(one).unwrap_or(0)).fold(member.began_s, u64::min);
            state.release_names(self.facts.now_s, started_s);
        }
    }

    fn turn_off(&self, state: &mut Option<AuthState>) -> Result<Option<StatusMessage>, Error> {
        match (self.member.map(|member| (member, self.store())), self.marker()) {
            (Some((member, Ok(store))), Some(marker)) => {
                if let Some(state) = state.as_mut()
                    && state.revoke_grants()
                {
                    let behind: Vec<_> =
                        self.behind(state, member).map(|one| one.name.as_str()).collect();
                    if !behind.is_empty() {
                        return Ok(waiting(format!(
                            "disabling authentication: waiting for {}",
                            behind.join(", ")
                        )));
                    }
                }
                if let Some(failure) = self.apply(&users::withdraw(&store, &marker))? {
                    return Ok(Some(failure));
                }
            }
            _ if state.as_ref().is_some_and(|state| state.is_enabled) => {
                return Ok(waiting("disabling authentication: waiting for quorum"));
            }
            _ => {}
        }
        if let Some(mut state) = state.take() {
            etcd_client::withdraw(self.unit, &mut state.secrets)?;
        }
        let requirers = listed(&self.unit.tools, &self.unit.environment, etcd_client::ENDPOINT)?;
        Ok(requirers
            .first()
            .and_then(|_| blocked("relation etcd-client needs authentication: set option auth")))
    }

    /// Returns the status if the member rejects a change.
    fn apply(&self, changes: &[Change]) -> Result<Option<StatusMessage>, Error> {
        match users::apply(&self.unit.paths, changes) {
            Err(Error::Agent(error)) => {
                return Ok(blocked(format!("cannot update users: {error}")));
            }
            result => result?,
        }
        for (change, line) in [
            (Change::Enable, "enabled authentication"),
            (Change::Disable, "disabled authentication"),
        ] {
            if changes.contains(&change) {
                self.unit.tools.juju_log(Level::Info, line)?;
            }
        }
        Ok(None)
    }

    fn clients(&self) -> Result<Clients, Error> {
        let issued = self.tls.app_databag.clients.as_ref();
        let clients = relations_of(self.unit, false, false)?.into_iter().map(|(relation, app)| {
            let active = issued.and_then(|all| all.get(&relation_purpose(&relation)));
            // A certificate with a reserved name is about to be replaced.
            let active = active.filter(|active| !is_reserved(&active.names.common_name));
            (app, active.map(|active| active.certificate.clone()))
        });
        Ok(clients.collect())
    }

    /// Names an application that cannot authenticate. Interfaces `etcd` and `etcd-proxy` have no key for a password.
    fn locked_out(&self, clients: &Clients) -> Option<StatusMessage> {
        let is_tls = self.tls.app_databag.phase == Phase::Tls;
        let (app, _) = clients.iter().find(|(_, certificate)| !is_tls || certificate.is_none())?;
        match self.is_tls_off() {
            true => blocked(format!(
                "option auth: application {app} can authenticate only by certificate: set option tls or relate \
                 endpoint certificates"
            )),
            false => waiting(format!(
                "authentication: waiting until application {app} uses its certificate"
            )),
        }
    }

    /// True if TLS is neither on nor being turned on.
    fn is_tls_off(&self) -> bool {
        let security = &self.tls.security;
        self.tls.app_databag.phase == Phase::Plain
            && security.progress.is_none()
            && security.waiting.is_none()
    }

    /// The members that have not confirmed the certificates of `state`, without those of removed units.
    fn behind<'m>(
        &'m self,
        state: &AuthState,
        member: &'m AgentStatus,
    ) -> impl Iterator<Item = &'m Member> + use<'m> {
        let id = state.trust_id();
        member.members.iter().filter(move |one| {
            let confirmed = match one.name == member.name {
                true => Some(&self.confirmed),
                false => self.bag_of(one).and_then(|bag| bag.get(CONFIRMED)),
            };
            let unit = UnitName::from_member_name(&one.name);
            confirmed != Some(&id) && unit.is_some_and(|unit| self.facts.stays(&unit))
        })
    }

    fn bag_of(&self, member: &Member) -> Option<&BTreeMap<String, String>> {
        self.peer.units.get(&UnitName::from_member_name(&member.name)?)
    }
}

/// Something that only the operator can judge.
fn warning(store: &StoreAuth, state: &AuthState, admission: &Admission<'_>) -> Option<String> {
    if store.v2_guest_access {
        return Some(
            "v2 keys are open without credentials: revoke the permissions of v2 role guest"
                .to_owned(),
        );
    }
    let taken = state.administrators.iter().find(|name| !store.is_user_available(name));
    if let Some(name) = taken.filter(|_| !store.is_enabled_by_hand()) {
        return Some(format!(
            "user {name} was added by hand and keeps its roles: delete it to give it role root"
        ));
    }
    let is_signed = |name: &str| {
        state.names.get(name).is_some_and(|owner| owner.signed_until_s > admission.now_s)
    };
    let grant = state
        .grants
        .iter()
        .find(|grant| is_signed(&grant.user) && !state.administrators.contains(&grant.user))?;
    Some(format!(
        "application {} shares the members' CA, which must not sign other names for it",
        grant.app
    ))
}
