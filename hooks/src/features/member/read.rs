//! Reads the addresses that the member listens at and advertises, and whether its ports are free.

use std::collections::BTreeMap;

use juju::{AddressKind, Network};

use crate::machine::relations::live_relations;
use crate::machine::unit::Unit;
use crate::model::databag::{CLUSTER, ETCD_CLIENT};
use crate::model::error::Error;
use crate::model::facts::{Addresses, BINDABLE, Space};
use crate::model::options::Options;

/// Reads this unit's addresses. Once the member has run, an error fails the hook: a missing address would restart the
/// member with other URLs.
pub(crate) fn read(unit: &Unit, is_running: bool) -> Result<Addresses, Error> {
    // Without a relation, Juju would use that of the hook, which may be gone.
    let peer_relation = live_relations(unit, CLUSTER)?.into_iter().next();
    // Early in a unit's life, or without an address in its space, a binding has no network configuration.
    let network = |binding: &str| match unit.tools.network_get(binding, peer_relation.as_ref()) {
        Err(error) if is_running && !error.is_missing_address() => Err(error),
        result => Ok(unit.tolerate(result).unwrap_or_default()),
    };
    let machine = |kind| match unit.tools.unit_get(kind) {
        Err(error) if is_running && !error.is_missing_address() => Err(error),
        result => Ok(unit.tolerate(result).flatten()),
    };
    let bind = |network: &Network| network.bind_address().map(str::to_owned);
    let reached =
        |network: &Network| network.ingress_address().map(str::to_owned).or_else(|| bind(network));
    let (peer, client) = (network(CLUSTER)?, network("client")?);
    let mut addresses = Addresses {
        peer_bind: bind(&peer),
        peer: reached(&peer)
            .map_or_else(|| machine(AddressKind::Private), |address| Ok(Some(address)))?,
        client_bind: bind(&client),
        client: reached(&client),
        public: machine(AddressKind::Public)?,
        spaces: BTreeMap::new(),
    };
    for endpoint in BINDABLE {
        // The default binding of an unused endpoint must not open the member to another space.
        if endpoint == ETCD_CLIENT && live_relations(unit, endpoint)?.is_empty() {
            continue;
        }
        let network = network(endpoint)?;
        let space = Space {
            bind: bind(&network).filter(|own| Some(own) != addresses.client_bind.as_ref()),
            address: reached(&network).filter(|own| Some(own) != addresses.client.as_ref()),
        };
        if space != Space::default() {
            addresses.spaces.insert(endpoint, space);
        }
    }
    Ok(addresses)
}

/// The ports in `options` that are in use at this unit's addresses, including by a running member.
pub(super) fn ports_in_use(unit: &Unit, addresses: &Addresses, options: &Options) -> Vec<u16> {
    let peer = addresses.peer_bind.as_deref();
    let wanted = [
        (addresses.client_bind.as_deref().or(peer), options.port),
        (peer, options.management_port),
    ];
    let is_taken = |(host, port): &(Option<&str>, u16)| {
        host.is_some_and(|host| unit.host.is_port_taken(host, *port))
    };
    wanted.into_iter().filter(is_taken).map(|(_, port)| port).collect()
}
