//! Adds up the counts of all threads and time slices.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use client::top::{
    ClientLoad, ClientName, Load, OperationLoad, OperationName, PrefixLoad, PrefixName, TopResponse,
};

use super::counts::Counts;
use super::table::{ENTRIES_MAX, Table, weight};
use crate::member::model::identity::Api;

/// Names and their load, by the hash of the name.
type Sums<Name> = BTreeMap<u64, (Name, Load)>;

/// A sum of [`Counts`]. It is bounded by their number and size.
#[derive(Default)]
pub(super) struct Report {
    total: Load,
    clients: Sums<ClientName>,
    prefixes: Sums<PrefixName>,
    operations: Sums<OperationName>,
}

impl Report {
    pub(super) fn add(&mut self, counts: &Counts) {
        self.total += counts.total;
        add_table(&mut self.clients, &counts.clients);
        add_table(&mut self.prefixes, &counts.prefixes);
        add_table(&mut self.operations, &counts.operations);
    }

    pub(super) fn into_response(self, window_ms: u64, includes_v2: bool) -> TopResponse {
        let is_shown = |client: &ClientName| includes_v2 || client.api != Api::V2.as_str();
        let clients = busiest(self.clients, is_shown);
        let operations = busiest(self.operations, |name| is_shown(&name.client));
        let prefixes = busiest(self.prefixes, |prefix| includes_v2 || !prefix.is_v2);
        TopResponse {
            window_ms,
            total: self.total,
            clients: clients
                .into_iter()
                .map(|(client, load)| ClientLoad { client, load })
                .collect(),
            prefixes: prefixes
                .into_iter()
                .map(|(prefix, load)| PrefixLoad { prefix, load })
                .collect(),
            is_v2_withheld: !includes_v2,
            operations: operations
                .into_iter()
                .map(|(name, load)| OperationLoad { name, load })
                .collect(),
        }
    }
}

fn add_table<Name: Clone + Default>(sums: &mut Sums<Name>, table: &Table<Name>) {
    for (hash, name, load) in table.entries() {
        sums.entry(hash).or_insert_with(|| (name.clone(), Load::default())).1 += load;
    }
}

fn busiest<Name>(sums: Sums<Name>, is_shown: impl Fn(&Name) -> bool) -> Vec<(Name, Load)> {
    let mut rows: Vec<_> = sums.into_values().filter(|(name, _)| is_shown(name)).collect();
    rows.sort_by_key(|(_, load)| Reverse(weight(load)));
    rows.truncate(ENTRIES_MAX);
    rows
}
