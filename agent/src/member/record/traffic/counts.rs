//! The load of one slice of time, by client, prefix and operation.

use std::fmt::Write;
use std::hash::BuildHasher;

use client::top::{ClientName, Load, OperationName, PrefixName};
use foldhash::fast::RandomState;

use super::table::Table;
use crate::member::model::identity::{Api, ClientIdentity};

/// The levels of a key that form its prefix. Deeper levels usually name single objects, and would flood the table.
const PREFIX_LEVELS: usize = 2;

/// A prefix is taken from this many bytes of a key.
const PREFIX_BYTES_MAX: usize = 128;

/// The total load, and its busiest clients, prefixes and operations.
#[derive(Default)]
pub(super) struct Counts {
    pub(super) total: Load,
    pub(super) clients: Table<ClientName>,
    pub(super) prefixes: Table<PrefixName>,
    pub(super) operations: Table<OperationName>,
}

impl Counts {
    pub(super) fn add(
        &mut self,
        hasher: &RandomState,
        client: &ClientIdentity,
        operation: &str,
        key: Option<&[u8]>,
        load: Load,
    ) {
        self.total += load;
        let address = client.address.map(|address| address.ip());
        let (user, certificate, user_agent) =
            (client.user_name(), client.certificate(), client.user_agent());
        let client_hash = hasher.hash_one((client.api, address, user, certificate, user_agent));
        let write_client = |name: &mut ClientName| {
            client.api.as_str().clone_into(&mut name.api);
            user.clone_into(&mut name.user);
            certificate.clone_into(&mut name.certificate);
            user_agent.clone_into(&mut name.user_agent);
            name.address.clear();
            if let Some(address) = address {
                write!(name.address, "{address}").expect("writing to a string cannot fail");
            }
        };
        self.clients.add(client_hash, load, write_client);
        let is_v2 = client.api == Api::V2;
        let prefix = key.map(|key| prefix_of(key, is_v2));
        let prefix_hash = hasher.hash_one((prefix, is_v2));
        let write_prefix = |name: &mut PrefixName| {
            prefix.unwrap_or_default().clone_into(&mut name.prefix);
            name.is_v2 = is_v2;
        };
        if prefix.is_some() {
            self.prefixes.add(prefix_hash, load, write_prefix);
        }
        self.operations.add(hasher.hash_one((client_hash, prefix_hash, operation)), load, |name| {
            operation.clone_into(&mut name.operation);
            write_client(&mut name.client);
            match prefix {
                Some(_) => write_prefix(name.prefix.get_or_insert_default()),
                None => name.prefix = None,
            }
        });
    }

    pub(super) fn clear(&mut self) {
        self.total = Load::default();
        self.clients.clear();
        self.prefixes.clear();
        self.operations.clear();
    }
}

/// The key up to the `/` that ends its second level, or else up to its last `/`. A v2 prefix ends before a hidden name,
/// which only those who know the name may see.
fn prefix_of(key: &[u8], is_v2: bool) -> &[u8] {
    let key = &key[..key.len().min(PREFIX_BYTES_MAX)];
    let (mut end, mut levels) = (0, 0);
    for (at, _) in key.iter().enumerate().filter(|(_, byte)| **byte == b'/') {
        end = at + 1;
        levels += usize::from(at > 0);
        if levels == PREFIX_LEVELS || (is_v2 && key.get(end) == Some(&b'_')) {
            break;
        }
    }
    &key[..end]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefix_has_at_most_two_levels() {
        for (key, prefix) in [
            ("/registry/pods/default/web", "/registry/pods/"),
            ("registry/pods/default/web", "registry/pods/"),
            ("/app/", "/app/"),
            ("/app/key", "/app/"),
            ("/key", "/"),
            ("key", ""),
        ] {
            assert_eq!(prefix_of(key.as_bytes(), false), prefix.as_bytes(), "{key}");
        }
        assert_eq!(prefix_of(b"/app/_hidden/key", true), b"/app/");
    }
}
