//! Addresses.

use serde::{Deserialize, Deserializer};

use super::Tools;
use crate::error::{Error, Result};
use crate::names::RelationId;

/// Addresses for one binding.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Network {
    /// Interfaces of the machine in the binding's space, the preferred one first.
    #[serde(deserialize_with = "null_as_empty")]
    bind_addresses: Vec<Interface>,
    /// Addresses at which other units reach this unit, the preferred one first. They may be host names or a gateway's
    /// addresses.
    #[serde(deserialize_with = "null_as_empty")]
    ingress_addresses: Vec<String>,
}

/// An interface and its addresses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Interface {
    /// The interface's addresses.
    #[serde(deserialize_with = "null_as_empty")]
    addresses: Vec<InterfaceAddress>,
}

/// An address of an interface.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
struct InterfaceAddress {
    /// The IP address.
    value: String,
}

/// Selects the machine's private or public address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AddressKind {
    /// The address inside the cloud's network.
    Private,
    /// The externally reachable address.
    Public,
}

impl Network {
    /// The address to listen on.
    pub fn bind_address(&self) -> Option<&str> {
        let addresses = self.bind_addresses.iter().flat_map(|interface| &interface.addresses);
        first(addresses.map(|address| &address.value))
    }

    /// The address to advertise.
    pub fn ingress_address(&self) -> Option<&str> {
        first(self.ingress_addresses.iter())
    }
}

impl Tools {
    /// The addresses of an endpoint or extra binding: `network-get --format=json BINDING [-r ID]`.
    ///
    /// In a relation hook, Juju takes `None` for that hook's relation, and the call fails if that relation was removed by
    /// force. `relation` may belong to another endpoint.
    pub fn network_get(&self, binding: &str, relation: Option<&RelationId>) -> Result<Network> {
        let call = self.call("network-get").arg("--format=json").name(binding)?;
        Ok(call.option("-r", relation).json::<Option<_>>()?.unwrap_or_default())
    }

    /// False for a stale ID, whose relation the controller has deleted: `network-get --format=json ENDPOINT -r ID`.
    ///
    /// Only this tool sends the relation's number to the controller. The relation tools send its endpoints, so they reach
    /// the next relation of those endpoints.
    pub fn relation_exists(&self, relation: &RelationId) -> Result<bool> {
        let of_juju_3 = format!("relation {} not found", relation.number());
        let texts = [of_juju_3.as_str(), "relation not found", "permission denied"];
        match self.network_get(relation.endpoint(), Some(relation)) {
            Ok(_) => Ok(true),
            Err(Error::Failed { stderr, .. }) if texts.iter().any(|text| stderr.contains(text)) => {
                Ok(false)
            }
            // Juju looks for the relation before it looks for addresses.
            Err(error) if error.is_missing_address() => Ok(true),
            Err(error) => Err(error),
        }
    }

    /// A machine address, as a fallback when `network-get` returns none: `unit-get --format=json
    /// private-address|public-address`. Deprecated by Juju but still available.
    pub fn unit_get(&self, kind: AddressKind) -> Result<Option<String>> {
        let key = match kind {
            AddressKind::Private => "private-address",
            AddressKind::Public => "public-address",
        };
        let address: Option<String> = self.call("unit-get").args(["--format=json", key]).json()?;
        Ok(address.filter(|address| !address.is_empty()))
    }
}

fn first<'a>(mut addresses: impl Iterator<Item = &'a String>) -> Option<&'a str> {
    addresses.find(|address| !address.is_empty()).map(String::as_str)
}

/// Juju sometimes encodes an empty list as null.
fn null_as_empty<'de, D, T>(deserializer: D) -> Result<Vec<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}
