//! Publishes how clients reach the cluster: on `client`, `db` and `proxy`, and as an open port.

use juju::{Bag, Level, Scope};

use crate::machine::ports::{self, OpenPortError};
use crate::machine::relations::{live_relations, unless_gone, write_entries};
use crate::machine::unit::Unit;
use crate::model::agent::AgentStatus;
use crate::model::credentials::MEMBER;
use crate::model::databag::{self, Endpoint, Entries};
use crate::model::error::Error;
use crate::model::facts::{BINDABLE, Facts};
use crate::model::security::TlsState;
use crate::model::status::MemberText;

/// Writes this unit's databag in every client relation, once the member is ready.
pub(crate) fn publish(
    unit: &Unit,
    facts: &Facts,
    tls: &TlsState,
    agent: Option<&AgentStatus>,
    port: u16,
) -> Result<(), Error> {
    let Some(agent) = agent.filter(|agent| agent.is_ready) else { return Ok(()) };
    for endpoint in Endpoint::ALL {
        let in_db_space =
            (endpoint == Endpoint::Db).then(|| in_space(facts, tls, agent, endpoint.name()));
        let entries = endpoint.entries(
            in_db_space.as_ref().unwrap_or(agent),
            &facts.addresses,
            port,
            facts.security.scheme,
        );
        for id in live_relations(unit, endpoint.name())? {
            let own = unit.tools.relation_get(&id, &Bag::Unit(facts.unit.clone()));
            let Some(bag) = unless_gone(own)? else { continue };
            let mut entries = entries.clone();
            entries.extend(tls.client_entries.get(&id).cloned().unwrap_or_default());
            write_entries(unit, &id, Scope::Unit, &bag, &entries)?;
        }
    }
    Ok(())
}

/// Entries for this unit's peer databag: its addresses in the spaces of other endpoints than `client`.
pub(crate) fn peer_entries(facts: &Facts, tls: &TlsState) -> Entries {
    let entry = |endpoint| {
        (databag::address_key(endpoint), address(facts, tls, endpoint).cloned().unwrap_or_default())
    };
    BINDABLE.map(entry).into()
}

/// The cluster as clients of `endpoint` reach it.
pub(super) fn in_space(
    facts: &Facts,
    tls: &TlsState,
    agent: &AgentStatus,
    endpoint: &str,
) -> AgentStatus {
    databag::in_space(facts, agent, endpoint, address(facts, tls, endpoint))
}

/// This unit's separate address for `endpoint`. Under TLS it is withheld until the member's certificate has it as a SAN.
fn address<'a>(facts: &'a Facts, tls: &TlsState, endpoint: &str) -> Option<&'a String> {
    let address = facts.addresses.spaces.get(endpoint)?.address.as_ref()?;
    let certificate = tls.store.for_clients().active(MEMBER);
    certificate.is_none_or(|one| one.names.sans.contains(address)).then_some(address)
}

/// Opens the client port and closes any other port that this unit opened. Returns the problem if another unit of the
/// machine has opened that port.
pub(crate) fn open_port(unit: &Unit, port: u16) -> Result<Option<String>, Error> {
    let opened = unit.tools.opened_ports()?;
    for other in opened.iter().filter(|other| **other != port) {
        unit.tools.close_port(*other)?;
    }
    if opened.contains(&port) {
        return Ok(None);
    }
    match ports::open(unit, port) {
        Ok(()) => Ok(None),
        Err(OpenPortError::Conflict(error)) => {
            unit.log(Level::Warning, &error.to_string());
            Ok(Some(MemberText::PortOpenedByOtherUnit(port).to_string()))
        }
        Err(OpenPortError::Tool(error)) => Err(error.into()),
    }
}
