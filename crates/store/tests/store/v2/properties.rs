//! Property tests: under random writes the tree matches the model, and is unchanged by storing and loading.

use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use quorate_store::v2::{
    Applied, DeleteScope, Event, Expected, Index, New, Path, Request, Tree, UnixNanos, Write,
};

use super::model::{Done, Item, Model};

fn path() -> impl Strategy<Value = Path> {
    vec(select(vec!["a", "b", "a-b", "_h"]), 0..4)
        .prop_map(|parts| Path::parse(&parts.join("/")).unwrap())
}

fn value() -> impl Strategy<Value = Arc<str>> {
    select(vec!["", "x", "y"]).prop_map(Arc::from)
}

fn new() -> impl Strategy<Value = New> {
    (value(), any::<bool>(), proptest::option::of(0..40i64), prop::bool::weighted(0.2)).prop_map(
        |(value, directory, expires, refresh)| New {
            value,
            directory,
            expires: expires.map(UnixNanos),
            refresh,
        },
    )
}

fn expected() -> impl Strategy<Value = Expected> {
    (select(vec!["", "x", "y"]), 0..12u64)
        .prop_map(|(value, index)| Expected::from_parameters(value, index))
}

fn write() -> impl Strategy<Value = Write> {
    let reach = select(vec![DeleteScope::File, DeleteScope::EmptyDirectory, DeleteScope::Subtree]);
    let create = |new| New { refresh: false, ..new };
    prop_oneof![
        4 => (path(), new()).prop_map(|(path, new)| Write::Set(path, new)),
        2 => (path(), new()).prop_map(move |(path, new)| Write::Create(path, create(new))),
        1 => (path(), new()).prop_map(move |(path, new)| Write::CreateInOrder(path, create(new))),
        2 => (path(), new()).prop_map(|(path, new)| Write::Update(path, new)),
        2 => (path(), expected(), new())
            .prop_map(|(path, expected, new)| Write::CompareAndSwap(path, expected, new)),
        2 => (path(), reach).prop_map(|(path, reach)| Write::Delete(path, reach)),
        1 => (path(), expected())
            .prop_map(|(path, expected)| Write::CompareAndDelete(path, expected)),
        1 => (0..3u32).prop_map(Write::Expire),
    ]
}

/// The database contents after all changes have been applied.
#[derive(Default)]
struct Rows {
    nodes: BTreeMap<String, Vec<u8>>,
    events: BTreeMap<Index, Vec<u8>>,
}

impl Rows {
    fn take(&mut self, applied: &Applied) {
        for path in &applied.removed {
            assert!(self.nodes.remove(path.as_str()).is_some(), "{path} was there");
        }
        let written = applied.written.iter();
        self.nodes.extend(written.map(|(path, node)| (path.as_str().to_owned(), node.to_bytes())));
        self.events.insert(applied.event.index(), applied.event.to_bytes());
        self.events.retain(|index, _| *index >= applied.events_from);
    }

    fn load(&self) -> Tree {
        let mut tree = Tree::default();
        self.nodes.iter().for_each(|(path, node)| tree.load_node(path, node).unwrap());
        self.events.values().for_each(|event| tree.load_event(event).unwrap());
        tree
    }
}

fn done(event: &Event) -> Done {
    Done {
        action: event.action,
        path: event.path.as_str().to_owned(),
        node: Item::of(&event.node),
        previous: event.previous.as_ref().map(Item::of),
        is_refresh: event.is_refresh,
    }
}

fn assert_same_answers(tree: &Tree, model: &Model, now: UnixNanos) {
    let places = model.items.keys().map(String::as_str).chain(["", "/a/_h", "/no"]);
    for place in places {
        let path = Path::parse(place).unwrap();
        for recursive in [false, true] {
            if let Ok(listing) = tree.get(&path, recursive, now) {
                let nodes = listing.nodes[1..].iter();
                let nodes: Vec<_> =
                    nodes.map(|(path, node)| (path.as_str().to_owned(), Item::of(node))).collect();
                assert_eq!(nodes, model.list(place, recursive), "{place}");
                assert!(place.is_empty() || model.items[place] == Item::of(&listing.nodes[0].1));
            } else {
                assert!(!model.items.contains_key(place), "{place}");
            }
            for since in [1, tree.index().0 / 2 + 1, tree.index().0 + 1] {
                let found = tree.event_since(&path, recursive, Index(since)).unwrap();
                let found = found.map(|event| event.index().0);
                assert_eq!(found, model.first_event(place, recursive, since), "{place} {since}");
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..ProptestConfig::default() })]

    #[test]
    fn tree_matches_the_model(writes in vec(write(), 1..40), stored_every in 1..9usize) {
        let (mut tree, mut model, mut rows) = (Tree::default(), Model::default(), Rows::default());
        for (step, write) in writes.into_iter().enumerate() {
            let at = UnixNanos(step as i64);
            let expected = model.apply(&write, at);
            let request = Request { at, write };
            prop_assert_eq!(Request::from_bytes(&request.to_bytes()), Ok(request.clone()));
            let outcome = tree.apply(&request);
            if let Ok(applied) = &outcome {
                applied.iter().for_each(|applied| rows.take(applied));
            }
            let outcome = outcome
                .map(|applied| applied.iter().map(|one| done(&one.event)).collect::<Vec<_>>())
                .map_err(|error| (error.code, error.cause));
            prop_assert_eq!(outcome, expected);
            if step % stored_every == 0 {
                let loaded = rows.load();
                prop_assert!(loaded == tree, "the tree differs after it was stored and loaded");
                tree = loaded;
            }
        }
        prop_assert_eq!(tree.nodes_total(), model.items.len());
        assert_same_answers(&tree, &model, UnixNanos(100));
    }
}
