//! Authentication: option `auth`, root's password, and the users of related applications.
//!
//! The Juju leader publishes an [`AuthState`] in the peer relation and makes the store's users match it, through the
//! admin socket, which needs no credentials. Enabling takes three steps, so that no related application is locked out:
//!
//! 1. The state appears. Under TLS, each member restarts so that client certificates identify users.
//! 2. Each unit confirms that in its peer databag.
//! 3. The leader adds all users, and then enables authentication.
//!
//! Disabling reverses the order: authentication goes off only after no member trusts a requirer's certificate, and the
//! state disappears last. Which users the charm added, and whether it enabled authentication, is recorded in the store
//! itself ([`users`]).

mod admission;
mod leader;
mod options;
mod passwords;
mod state;
#[cfg(test)]
mod tests;
mod users;

use juju::{Bag, Scope, Status};

use crate::agent::{Agent, AgentStatus};
use crate::certificates::{Phase, TlsOutcome, has_secrets};
use crate::databag::{self, Entries};
use crate::decide::is_leaving;
use crate::error::Error;
use crate::facts::{Facts, PeerRelation};
use crate::option_values::boolean;
use crate::report::{Outcome, StatusMessage};
use crate::restore::Restore;
use crate::run::Unit;

use options::{AuthOptions, RootPassword};
pub(crate) use passwords::{backup_login, random_bytes};
pub(crate) use state::{AuthState, Grant, is_reserved};
use users::{Marker, StoreAuth};

/// Key in a unit's peer databag: the [`AuthState::trust_id`] that its member runs with.
const CONFIRMED: &str = "auth-trust";

/// The result of one round.
#[derive(Debug, Default)]
pub(crate) struct AuthOutcome {
    /// A problem, progress, or (as `active`) a warning.
    pub(crate) status: Option<StatusMessage>,
    /// True if the Juju leader published a new state, which it must act on without another hook.
    pub(crate) is_changed: bool,
}

/// The inputs of one round.
struct Context<'a> {
    unit: &'a Unit,
    facts: &'a Facts,
    peer: &'a PeerRelation,
    tls: &'a TlsOutcome,
    options: AuthOptions,
    /// This unit's member, if it is a ready voter of the application's cluster.
    member: Option<&'a AgentStatus>,
    /// This unit's value of [`CONFIRMED`].
    confirmed: String,
}

/// Reconciles authentication. `running` is the TLS phase of the member, if it is ready with this round's settings.
///
/// # Errors
///
/// Only on unexpected failures.
pub(crate) fn reconcile(
    unit: &Unit,
    facts: &Facts,
    outcome: &Outcome,
    tls: &TlsOutcome,
    running: Option<Phase>,
) -> Result<AuthOutcome, Error> {
    let Some(peer) = facts.peer.as_ref().filter(|_| !is_leaving(facts)) else {
        return Ok(AuthOutcome::default());
    };
    let state = AuthState::read(&peer.app);
    let confirmed = match (&state, running) {
        (None, _) => String::new(),
        (Some(state), Some(phase)) if !phase.accepts_tls() || tls.store.is_trust_read => {
            state.trust_id()
        }
        (Some(_), _) => peer.own.get(CONFIRMED).cloned().unwrap_or_default(),
    };
    let changes = databag::changes(&peer.own, &Entries::from([(CONFIRMED, confirmed.clone())]));
    unit.tools.relation_set(&peer.id, Scope::Unit, &changes)?;
    let options = match AuthOptions::read(&unit.tools.config_get()?, &unit.tools, has_secrets(unit))
    {
        Ok(options) => options,
        Err(line) => {
            return Ok(AuthOutcome { status: Some((Status::Blocked, line)), is_changed: false });
        }
    };
    let member = outcome.agent.as_ref().filter(|agent| is_serving(peer, agent));
    let context = Context { unit, facts, peer, tls, options, member, confirmed };
    if !facts.is_juju_leader {
        return Ok(AuthOutcome { status: context.follow(state.as_ref())?, is_changed: false });
    }
    match context.lead(state) {
        // Juju leadership was lost during the hook. The next leader repeats the work.
        Err(_) if matches!(unit.tools.is_leader(), Ok(false)) => Ok(AuthOutcome::default()),
        result => result,
    }
}

/// True if the application has authentication, but this unit's member serves without it, as after a restore of older
/// data.
///
/// # Errors
///
/// When a hook tool fails or the member does not respond.
pub fn lacks_authentication(unit: &Unit) -> Result<bool, Error> {
    let is_wanted = boolean(&unit.tools.config_get()?, "auth", false) == Ok(true);
    Ok(is_wanted && is_enabled(unit)? && !users::list(&Agent::new(&unit.paths))?.enabled)
}

/// True if the Juju leader has published that authentication is enabled.
fn is_enabled(unit: &Unit) -> Result<bool, Error> {
    let tools = &unit.tools;
    let Some(peer) = tools.relation_ids("cluster")?.into_iter().next() else { return Ok(false) };
    let bag = tools.relation_get(&peer, &Bag::App(unit.environment.unit.app().to_owned()))?;
    Ok(AuthState::read(&bag).is_some_and(|state| state.is_enabled))
}

fn is_serving(peer: &PeerRelation, agent: &AgentStatus) -> bool {
    let is_own =
        |id: String| Some(&id) == agent.cluster_id.as_ref() || agent.successor_of(&id).is_some();
    agent.is_ready && !agent.is_learner && peer.current_cluster_id().is_none_or(is_own)
}

impl Context<'_> {
    /// The step of a unit that is not the Juju leader.
    fn follow(&self, state: Option<&AuthState>) -> Result<Option<StatusMessage>, Error> {
        let enabled = state.filter(|state| state.is_enabled);
        if let Some(state) = enabled.filter(|_| self.options.is_on) {
            self.protect_restored(state)?;
        }
        Ok(match (&self.options.root, self.options.is_on, enabled) {
            (RootPassword::Invalid(line), ..) => Some((Status::Blocked, line.clone())),
            (_, true, None) => Some((Status::Waiting, "enabling authentication".to_owned())),
            _ => None,
        })
    }

    /// A backup may be older than authentication or its users. The unit that restored it is alone in the new cluster
    /// until the Juju leader follows, which takes long if the leader's machine is down.
    fn protect_restored(&self, state: &AuthState) -> Result<(), Error> {
        let is_alone = self.member.is_some_and(|member| member.members.len() == 1);
        if !is_alone || Restore::missing_in(self.peer, &self.peer.app).is_none() {
            return Ok(());
        }
        let (Some(marker), Ok(store)) = (self.marker(), self.store()) else { return Ok(()) };
        let Some(passwords) = passwords::read(&self.unit.tools)? else { return Ok(()) };
        let passwords = passwords.for_store(&self.options.root, &store);
        let changes = users::converge(&store, &marker, state, &passwords);
        if let Err(error) = users::apply(&self.unit.paths, &changes) {
            let line = format!("cannot update the users of the restored cluster: {error}");
            drop(self.unit.tools.juju_log(juju::Level::Warning, &line));
        }
        Ok(())
    }

    fn marker(&self) -> Option<Marker> {
        self.peer.app("token").map(Marker::new)
    }

    fn store(&self) -> Result<StoreAuth, crate::agent::AgentError> {
        users::list(&Agent::new(&self.unit.paths))
    }
}
