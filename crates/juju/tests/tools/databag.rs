//! Round trips through `relation_set` and `relation_get`.

use std::collections::BTreeMap;

use crate::fake::Fake;
use juju::{Bag, Changes, RelationId, Scope, UnitName};
use proptest::prelude::*;

/// Simulates Juju's handling of a unit databag: input is parsed as YAML, and an empty value deletes its key.
struct Databag {
    held: BTreeMap<String, String>,
}

impl Databag {
    fn new() -> Self {
        Self { held: BTreeMap::new() }
    }

    fn set(&mut self, changes: &Changes) {
        let fake = Fake::answering("");
        fake.tools().relation_set(&relation(), Scope::Unit, changes).unwrap();
        let yaml = fake.last().map_or("{}".to_owned(), |call| call.stdin);
        let settings: BTreeMap<String, String> = serde_yaml::from_str(&yaml).expect(&yaml);
        self.held.extend(settings);
        self.held.retain(|_, value| !value.is_empty());
    }

    fn get(&self) -> BTreeMap<String, String> {
        let json = serde_json::to_string(&self.held).unwrap();

        let unit: UnitName = "etcd/0".parse().unwrap();
        Fake::answering(json).tools().relation_get(&relation(), &Bag::Unit(unit)).unwrap()
    }
}

fn relation() -> RelationId {
    "cluster:0".parse().unwrap()
}

/// Generates strings that mix arbitrary characters with those that are special in YAML or JSON.
fn value() -> impl Strategy<Value = String> {
    let special = proptest::sample::select(
        "\0\t\n\r\u{7f}\u{85}\u{a0}\u{2028}\u{2029}\u{feff}\u{fffe}\u{ffff}\u{1fffe}\"'\\:-#{}[],&*!|>%@` =~"
            .chars()
            .collect::<Vec<_>>(),
    );
    let character = prop_oneof![special, any::<char>()];
    proptest::collection::vec(character, 0..24).prop_map(|value| value.into_iter().collect())
}

fn changes() -> impl Strategy<Value = Changes> {
    let key =
        prop_oneof![Just("a".to_owned()), Just("null".to_owned()), "[a-z~#-][a-z0-9._: -]{0,12}"];
    proptest::collection::btree_map(key, proptest::option::weighted(0.8, value()), 0..6)
}

/// The reference implementation: the expected databag after `changes`.
fn changed(mut bag: BTreeMap<String, String>, changes: &Changes) -> BTreeMap<String, String> {
    for (key, value) in changes {
        match value {
            Some(value) if !value.is_empty() => bag.insert(key.clone(), value.clone()),
            _ => bag.remove(key),
        };
    }
    bag
}

proptest! {


    #[test]
    fn databag_values_round_trip(first in changes(), second in changes()) {
        let mut databag = Databag::new();
        databag.set(&first);
        let expected = changed(BTreeMap::new(), &first);
        prop_assert_eq!(databag.get(), expected.clone());
        databag.set(&second);
        prop_assert_eq!(databag.get(), changed(expected, &second));
    }
}

#[test]
fn text_that_yaml_would_fold_or_retype_stays_as_it_is() {
    let values =
        ["yes", "0x10", "1e3", "null", "~", "a: b", "- x", "line\n\n  two", "\u{85}\u{2028}x"];
    let changes: Changes = values
        .iter()
        .enumerate()
        .map(|(at, value)| (format!("key-{at}"), Some((*value).to_owned())))
        .collect();
    let mut databag = Databag::new();
    databag.set(&changes);
    assert_eq!(databag.get().into_values().collect::<Vec<_>>(), values);
}
