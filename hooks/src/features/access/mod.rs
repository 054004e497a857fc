//! What clients get: the [`endpoints`], the open port, the operator's [`command`], and with option `auth`, users and
//! root's password.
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

pub(crate) mod admission;
mod all_keys;
pub(crate) mod command;
mod decide;
pub(crate) mod endpoints;
pub(crate) mod etcd_client;
mod execute;
pub(crate) mod options;
mod passwords;
pub(crate) mod policy;
mod read;
#[cfg(test)]
mod tests;
mod users;

use juju::{Level, Scope, Status};

use crate::machine::relations::write_entries;
use crate::machine::unit::Unit;
use crate::model::agent::AgentStatus;
use crate::model::databag::Entries;
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::options::values::boolean;
use crate::model::plan::{Outcome, StatusMessage};
use crate::model::security::TlsState;
use options::AuthOptions;
use read::{Context, Found};

pub(crate) use etcd_client::secrets::GrantLog;

/// Key in a unit's peer databag: the [`AuthState::trust_id`] that its member runs with.
const CONFIRMED: &str = "auth-trust";

/// The result of one round.
#[derive(Debug, Default)]
pub(crate) struct AuthOutcome {
    /// A problem, progress, or (as `active`) a warning.
    pub(crate) status: Option<StatusMessage>,
    /// True if the Juju leader published a new state, which it must act on without another hook.
    pub(crate) is_changed: bool,
    /// True if a request to the member failed, so that a later hook must repeat it.
    pub(crate) must_retry: bool,
}

/// Reconciles authentication.
pub(crate) fn reconcile(
    unit: &Unit,
    facts: &Facts,
    outcome: &Outcome,
    tls: &TlsState,
    grants: &mut GrantLog,
) -> Result<AuthOutcome, Error> {
    if facts.leaving().is_some() {
        return Ok(AuthOutcome::default());
    }
    let Some(peer) = &facts.peer else {
        return Ok(AuthOutcome::default());
    };
    let confirmed = decide::confirmed(peer, tls, outcome.phase);
    write_entries(
        unit,
        &peer.id,
        Scope::Unit,
        &peer.own,
        &Entries::from([(CONFIRMED, confirmed.clone())]),
    )?;
    let options = match AuthOptions::read(&facts.config, unit) {
        Ok(options) => options,
        Err(error) => {
            let status = Some((Status::Blocked, error.to_string()));
            return Ok(AuthOutcome { status, ..AuthOutcome::default() });
        }
    };
    let member = outcome.agent.as_ref().filter(|agent| is_serving(peer, agent));
    let context = Context { facts, peer, tls, options, member, confirmed, found: Found::default() };
    let done = read::read(unit, context)
        .and_then(|context| execute::execute(unit, &context, context.decide(), grants));
    match done {
        // Juju leadership was lost during the hook. The next leader repeats the work.
        Err(error) if facts.is_juju_leader && matches!(unit.tools.is_leader(), Ok(false)) => {
            unit.log(Level::Info, &error.to_string());
            Ok(AuthOutcome::default())
        }
        result => result,
    }
}

/// True if the application has authentication, but this unit's member serves without it, as after a restore of older
/// data.
///
/// # Errors
///
/// When the member does not respond.
pub fn lacks_authentication(unit: &Unit, facts: &Facts) -> Result<bool, Error> {
    let is_wanted = boolean(&facts.config, "auth", false) == Ok(true);
    Ok(is_wanted && facts.is_auth_enabled() && !read::store_auth(unit)?.enabled)
}

fn is_serving(peer: &PeerRelation, agent: &AgentStatus) -> bool {
    let is_own = |id: String| agent.continues(&id);
    agent.is_ready && !agent.is_plain_learner() && peer.current_cluster_id().is_none_or(is_own)
}
