//! Advances the [`AuthState`], and decides the changes to the store's users and the responses on `etcd-client`. Pure.

use std::collections::BTreeMap;

use juju::{Status, UnitName};

use super::admission::{Admission, admit_administrators};
use super::etcd_client::requests::{Certificate, Refusal, Request, Requirer};
use super::options::RootPassword;
use super::policy::Policy;
use super::read::{Context, Found};
use super::users::{self, Change, Marker, StoreAuth, UserOwnership};
use super::{CONFIRMED, passwords};
use crate::model::agent::{AgentStatus, Member};
use crate::model::auth::{AuthState, Passwords};
use crate::model::credentials::{OPERATOR, RedactedString};
use crate::model::facts::PeerRelation;
use crate::model::phase::Phase;
use crate::model::plan::StatusMessage;
use crate::model::restore::Restore;
use crate::model::security::TlsState;
use crate::model::status::{AccessText, AuthChange};

/// The steps of one round, and the status once all of them have succeeded.
pub(super) struct Decision {
    pub(super) steps: Vec<Step>,
    pub(super) status: Option<StatusMessage>,
}

pub(super) enum Step {
    /// Publishes this state at the end of the round, unless a later step replaces it.
    Publish(Option<AuthState>),
    SavePasswords(Passwords),
    /// If the member rejects a change, the remaining steps are skipped.
    ChangeUsers(Vec<Change>),
    /// Gives the role for all keys its permission, with the backup user's password, and then applies the changes.
    /// A failure does not delay the responses to other requirers.
    GrantAllKeys(RedactedString, Vec<Change>),
    Warn(&'static str),
    /// Answers the requirers by the grants of the state.
    Respond(Vec<Refusal>),
    /// Removes all responses and their secrets.
    Withdraw,
}

/// This unit's value of [`CONFIRMED`]. `running` is the TLS phase of the member, if it is ready with this round's settings.
pub(super) fn confirmed(peer: &PeerRelation, tls: &TlsState, running: Option<Phase>) -> String {
    match (AuthState::read(&peer.app), running) {
        (None, _) => String::new(),
        (Some(state), Some(phase)) if !phase.accepts_tls() || tls.store.is_trust_read => {
            state.trust_id()
        }
        (Some(_), _) => peer.own.get(CONFIRMED).cloned().unwrap_or_default(),
    }
}

fn blocked(text: impl ToString) -> Option<StatusMessage> {
    Some((Status::Blocked, text.to_string()))
}

fn waiting(text: impl ToString) -> Option<StatusMessage> {
    Some((Status::Waiting, text.to_string()))
}

impl Context<'_> {
    pub(super) fn decide(&self) -> Decision {
        let (state, mut steps) = (AuthState::read(&self.peer.app), Vec::new());
        let status = if !self.facts.is_juju_leader {
            self.follow(state, &mut steps)
        } else if self.options.is_on {
            self.turn_on(state, &mut steps)
        } else {
            self.turn_off(state, &mut steps)
        };
        Decision { steps, status }
    }

    /// A backup may be older than authentication or its users. The unit that announces the new cluster does not wait for
    /// the Juju leader, whose machine may be down.
    pub(super) fn has_restored(&self) -> bool {
        let unrecorded = Restore::missing_in(self.peer, &self.peer.app);
        let Some(replacement) = unrecorded.and_then(|restore| restore.replacement) else {
            return false;
        };
        self.options.is_on
            && self.member.is_some()
            && replacement.unit == self.facts.unit.to_string()
    }

    /// The member, its users and this application's marker roles, if the member has answered.
    fn store(&self) -> Option<(&AgentStatus, &StoreAuth, Marker)> {
        Some((
            self.member?,
            self.found.store.as_ref()?.as_ref().ok()?,
            Marker::new(self.peer.app("token")?),
        ))
    }

    /// The step of a unit that is not the Juju leader.
    fn follow(&self, state: Option<AuthState>, steps: &mut Vec<Step>) -> Option<StatusMessage> {
        let enabled = state.filter(|state| state.is_enabled);
        if let (Some(state), Some((_, store, marker)), Some(passwords)) =
            (&enabled, self.store(), &self.found.passwords)
        {
            let passwords = passwords.clone().for_store(&self.options.root, store);
            steps.push(Step::ChangeUsers(users::converge(store, &marker, state, &passwords)));
        }
        if let RootPassword::Invalid(line) = &self.options.root {
            return blocked(line);
        }
        if self.options.is_on && enabled.is_none() {
            return waiting(AccessText::Changing(AuthChange::Enabling));
        }
        None
    }

    fn turn_on(&self, state: Option<AuthState>, steps: &mut Vec<Step>) -> Option<StatusMessage> {
        let invalid = match &self.options.root {
            RootPassword::Invalid(line) => blocked(line),
            _ => None,
        };
        if invalid.is_some() && !state.as_ref().is_some_and(|state| state.is_enabled) {
            return invalid;
        }
        let Some(mut state) = state else {
            steps.push(Step::Publish(Some(AuthState::default())));
            return waiting(AccessText::Changing(AuthChange::Enabling));
        };
        let Some((member, store, marker)) = self.store() else {
            // The other members can stop trusting a requirer even while this one is down.
            state.grants.retain(|grant| Some(grant.relation) != self.found.broken);
            steps.push(Step::Publish(Some(state)));
            return waiting(AccessText::UpdateAwaitsQuorum);
        };
        let status = self.update(state, member, store, &marker, steps);
        invalid.or(status)
    }

    fn update(
        &self,
        mut state: AuthState,
        member: &AgentStatus,
        store: &StoreAuth,
        marker: &Marker,
        steps: &mut Vec<Step>,
    ) -> Option<StatusMessage> {
        let Found { clients, requirers, passwords: found, fresh, .. } = &self.found;
        let locked_out = self.locked_out();
        if !state.is_enabled
            && let Some(status) =
                locked_out.clone().or_else(|| self.awaited(AuthChange::Enabling, &state, member))
        {
            return Some(status);
        }
        let operator =
            self.tls.store.for_clients().active(OPERATOR).map(|one| one.certificate.as_str());
        let conflict = admit_administrators(&mut state, operator, clients);
        let authorities = self.tls.store.for_clients().trust.concat();
        let policy = Policy::read(&self.facts.config, &state);
        let admission = Admission {
            store,
            policy: &policy,
            authorities: &authorities,
            has_other_clients: !clients.is_empty(),
            now_s: self.facts.now_s.cast_signed(),
        };
        let refusals = self.admit(&admission, &mut state, requirers);
        let generated = passwords::generated(found.as_ref(), fresh, &self.options.root, store);
        steps.extend(
            (found.as_ref() != Some(&generated)).then(|| Step::SavePasswords(generated.clone())),
        );
        let passwords = generated.for_store(&self.options.root, store);
        steps.extend(change_users(&admission, marker, &state, passwords));
        if !state.is_enabled && self.is_tls_off() {
            steps.push(Step::Warn(
                "authentication is on without TLS, so passwords and keys are sent in clear text: \
                 set option tls or relate endpoint certificates",
            ));
        }
        state.is_enabled = true;
        self.note_confirmations(&mut state, member);
        let refused = refusals.first().map(|one| {
            AccessText::RequestRefused { app: &one.app, reason: &one.reason }.to_string()
        });
        let warning = incomplete_request(requirers)
            .or_else(|| warning(store, &state, &admission))
            .map(|line| (Status::Active, line));
        steps.extend([Step::Publish(Some(state)), Step::Respond(refusals)]);
        let invalid_policy = policy.problem.as_ref().map(ToString::to_string);
        invalid_policy.or(conflict).or(refused).and_then(blocked).or(locked_out).or(warning)
    }

    /// The status while any member has not confirmed the certificates of `state`.
    fn awaited(
        &self,
        change: AuthChange,
        state: &AuthState,
        member: &AgentStatus,
    ) -> Option<StatusMessage> {
        let behind: Vec<_> = self.behind(state, member).map(|one| one.name.as_str()).collect();
        if behind.is_empty() {
            return None;
        }
        waiting(AccessText::AwaitingMembers(change, &behind))
    }

    fn admit(
        &self,
        admission: &Admission<'_>,
        state: &mut AuthState,
        requirers: &[Requirer],
    ) -> Vec<Refusal> {
        if self.tls.phase == Phase::Tls {
            // A certificate is trusted only once authentication restricts it.
            return if admission.store.enabled || state.is_enabled {
                admission.admit(state, requirers)
            } else {
                Vec::new()
            };
        }
        state.grants.clear();
        if !self.is_tls_off() {
            return Vec::new();
        }
        let reason = "the relation needs TLS: set option tls or relate endpoint certificates";
        requirers.iter().map(|requirer| requirer.refusal(reason.to_owned())).collect()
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

    fn turn_off(
        &self,
        mut state: Option<AuthState>,
        steps: &mut Vec<Step>,
    ) -> Option<StatusMessage> {
        if let Some((member, store, marker)) = self.store() {
            if let Some(state) = &mut state {
                let may_be_trusted = state.revoke_grants();
                steps.push(Step::Publish(Some(state.clone())));
                if may_be_trusted
                    && let Some(status) = self.awaited(AuthChange::Disabling, state, member)
                {
                    return Some(status);
                }
            }
            steps.push(Step::ChangeUsers(users::withdraw(store, &marker)));
        } else if state.as_ref().is_some_and(|state| state.is_enabled) {
            return waiting(AccessText::DisablingAwaitsQuorum);
        }
        if state.is_some() {
            steps.extend([Step::Withdraw, Step::Publish(None)]);
        }
        if self.found.relations.is_empty() {
            return None;
        }
        blocked(AccessText::RelationNeedsAuth)
    }

    /// Names an application that cannot authenticate. Interfaces `etcd` and `etcd-proxy` have no key for a password.
    fn locked_out(&self) -> Option<StatusMessage> {
        let is_tls = self.tls.phase == Phase::Tls;
        let (app, _) =
            self.found.clients.iter().find(|(_, certificate)| !is_tls || certificate.is_none())?;
        if self.is_tls_off() {
            blocked(AccessText::ClientNeedsTls { app })
        } else {
            waiting(AccessText::AwaitingClientCertificate { app })
        }
    }

    /// True if TLS is neither on nor being turned on.
    fn is_tls_off(&self) -> bool {
        let security = &self.facts.security;
        self.tls.phase == Phase::Plain && security.progress.is_none() && security.waiting.is_none()
    }

    /// The members that have not confirmed the certificates of `state`, without those of removed units.
    fn behind<'m>(
        &'m self,
        state: &AuthState,
        member: &'m AgentStatus,
    ) -> impl Iterator<Item = &'m Member> + use<'m> {
        let id = state.trust_id();
        member.members.iter().filter(move |one| {
            let confirmed = if one.name == member.name {
                Some(&self.confirmed)
            } else {
                self.bag_of(one).and_then(|bag| bag.get(CONFIRMED))
            };
            let unit = UnitName::from_member_name(&one.name);
            confirmed != Some(&id) && unit.is_some_and(|unit| self.facts.stays(&unit))
        })
    }

    fn bag_of(&self, member: &Member) -> Option<&BTreeMap<String, String>> {
        self.peer.units.get(&UnitName::from_member_name(&member.name)?)
    }
}

/// An adopted user loses its earlier permissions before any member trusts the new certificate.
fn change_users(
    admission: &Admission<'_>,
    marker: &Marker,
    state: &AuthState,
    passwords: Passwords,
) -> Vec<Step> {
    let (adoptions, store) = admission.adopt(state);
    let mut steps = vec![
        Step::ChangeUsers(adoptions),
        Step::Publish(Some(state.clone())),
        Step::ChangeUsers(users::converge(&store, marker, state, &passwords)),
    ];
    let all_keys = users::grant_all_keys(&store, state);
    if !all_keys.is_empty() {
        steps.push(Step::GrantAllKeys(passwords.backup, all_keys));
    }
    steps
}

/// Names an application that asks for a prefix without a certificate. That is no refusal, because the certificate may
/// still come.
fn incomplete_request(requirers: &[Requirer]) -> Option<String> {
    let requirer = requirers.iter().find(|requirer| {
        // Version 0 has no list of requests, so an empty databag also reads as a request.
        let is_made = |request: &&Request| requirer.is_v1 || !request.prefix.is_empty();
        requirer
            .requests
            .iter()
            .filter(is_made)
            .any(|request| request.certificate == Certificate::Absent)
    })?;
    Some(AccessText::RequestWithoutCertificate { app: &requirer.app }.to_string())
}

/// Something that only the operator can judge.
fn warning(store: &StoreAuth, state: &AuthState, admission: &Admission<'_>) -> Option<String> {
    if store.v2_guest_access {
        return Some(AccessText::V2GuestAccess.to_string());
    }
    let taken = state.administrators.iter().find(|name| !store.is_user_available(name));
    if let Some(name) = taken
        && !store.is_enabled_by_hand()
    {
        return Some(AccessText::UserAddedByHand { name }.to_string());
    }
    let is_signed = |name: &str| {
        state.names.get(name).is_some_and(|owner| owner.signed_until_s > admission.now_s)
    };
    let grant = state
        .grants
        .iter()
        .find(|grant| is_signed(&grant.user) && !state.administrators.contains(&grant.user))?;
    Some(AccessText::SharedCa { app: &grant.app }.to_string())
}
