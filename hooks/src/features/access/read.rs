//! Reads the store's users, the passwords, and the related applications.

use juju::{Level, RelationId};

use super::etcd_client::requests::{Requirer, requirers};
use super::options::AuthOptions;
use super::users::StoreAuth;
use crate::machine::host::random_bytes;
use crate::machine::relations::{broken, client_relations, live_relations};
use crate::machine::secrets::generated_passwords;
use crate::machine::unit::Unit;
use crate::model::agent::AgentStatus;
use crate::model::auth::{AuthState, Passwords, is_reserved};
use crate::model::credentials::{RedactedString, relation_purpose};
use crate::model::databag::ETCD_CLIENT;
use crate::model::error::{AgentError, Error, FileError};
use crate::model::facts::{Facts, PeerRelation};
use crate::model::security::TlsState;

/// The inputs of one round.
pub(super) struct Context<'a> {
    pub(super) facts: &'a Facts,
    pub(super) peer: &'a PeerRelation,
    pub(super) tls: &'a TlsState,
    pub(super) options: AuthOptions,
    /// This unit's member, if it is a ready voter of the application's cluster.
    pub(super) member: Option<&'a AgentStatus>,
    /// This unit's value of [`CONFIRMED`](super::CONFIRMED).
    pub(super) confirmed: String,
    pub(super) found: Found,
}

/// What was read for a unit that may change users. Empty on other units.
#[derive(Default)]
pub(super) struct Found {
    /// The users and roles; `None` without a ready member.
    pub(super) store: Option<Result<StoreAuth, AgentError>>,
    /// The content of the passwords' secret, and new passwords in case it lacks any.
    pub(super) passwords: Option<Passwords>,
    pub(super) fresh: Passwords,
    /// The applications on `db`, `client` and `proxy`, each with its certificate once it is issued.
    pub(super) clients: Vec<(String, Option<String>)>,
    /// The relations of `etcd-client`, and their requests while option `auth` is on.
    pub(super) relations: Vec<RelationId>,
    pub(super) requirers: Vec<Requirer>,
    /// The number of the relation whose `-relation-broken` hook is running.
    pub(super) broken: Option<u32>,
}

/// Fills in [`Context::found`].
pub(super) fn read<'a>(unit: &Unit, mut context: Context<'a>) -> Result<Context<'a>, Error> {
    let is_leader = context.facts.is_juju_leader;
    if !is_leader && !context.has_restored() {
        return Ok(context);
    }
    let found = &mut context.found;
    found.store = context.member.map(|_| store_auth(unit));
    if context.options.is_on
        && let Some(Err(error)) = &found.store
    {
        unit.log(Level::Warning, &format!("cannot list users: {error}"));
    }
    found.broken = broken(unit).map(RelationId::number);
    found.relations = live_relations(unit, ETCD_CLIENT)?;
    if !context.options.is_on {
        return Ok(context);
    }
    let Some(state) = AuthState::read(&context.peer.app) else {
        return Ok(context);
    };
    found.passwords = generated_passwords(&unit.tools)?;
    if is_leader {
        found.fresh = Passwords { root: Some(generate()?), backup: generate()? };
        found.requirers = requirers(unit, &found.relations, &state.secrets)?;
        for (relation, app) in client_relations(unit, false, false)? {
            // A certificate with a reserved name is about to be replaced.
            let active = context
                .tls
                .clients
                .get(&relation_purpose(&relation))
                .filter(|active| !is_reserved(&active.names.common_name));
            found.clients.push((app, active.map(|active| active.certificate.clone())));
        }
    }
    Ok(context)
}

/// Reads the store's users and roles.
pub(super) fn store_auth(unit: &Unit) -> Result<StoreAuth, AgentError> {
    unit.agent().auth()
}

fn generate() -> Result<RedactedString, FileError> {
    Ok(RedactedString(format!("{:032x}", u128::from_le_bytes(random_bytes()?))))
}
