//! Addresses.

use serde::{Deserialize, Deserializer};

use super::Tools;
use crate::error::Result;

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
    /// The addresses of an endpoint or extra binding: `network-get --format=json BINDING`.
    pub fn network_get(&self, binding: &str) -> Result<Network> {
        let network: Option<Network> =
            self.call("network-get").arg("--format=json").name(binding)?.json()?;
        Ok(network.unwrap_or_default())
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
