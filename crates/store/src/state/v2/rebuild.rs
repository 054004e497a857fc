//! Rebuilds a tree from a backup or from imported data.

use std::sync::Arc;

use super::history::History;
use super::tree::Tree;
use crate::model::v2::{Action, Event, Index, Malformed, Node, Path, UnixNanos};

impl Tree {
    /// Repeats the write that `event` reports, with the same result.
    ///
    /// # Errors
    /// When the event does not have the next index.
    pub fn replay(&mut self, event: Event) -> Result<(), Malformed> {
        let index = event.index();
        if index != self.index().next() {
            return Err(Malformed::GAP);
        }
        if event.action.removes() {
            self.take(&event.path);
        } else if !event.path.is_root() {
            let mut above = event.path.parent();
            while let Some(directory) = above.filter(|directory| !self.contains(directory)) {
                above = directory.parent();
                self.put(directory, Node { created: index, modified: index, ..Node::ROOT });
            }
            // An update of a directory keeps its modified index.
            let directory = event.previous.as_ref().filter(|node| node.is_directory());
            let modified = directory.map_or(index, |node| node.modified);
            self.put(event.path.clone(), Node { modified, ..event.node.clone() });
        }
        self.history.push(Arc::new(event));
        Ok(())
    }

    /// Sets the index and discards all events, so that a watch from an earlier index fails and its client reads again.
    pub fn restart_history(&mut self, index: Index) {
        self.history = History::default();
        // The index is stored as that of the last event. No watcher receives a refresh.
        self.history.push(Arc::new(Event {
            action: Action::Update,
            path: Path::root(),
            node: Node { modified: index, ..Node::ROOT },
            previous: None,
            is_refresh: true,
            at: UnixNanos(0),
        }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::v2::{DeleteScope, Expected, New, Request, Write};

    #[test]
    fn replayed_events_and_loaded_nodes_give_the_same_tree_and_hash() {
        let (mut tree, mut replayed) = (Tree::default(), Tree::default());
        let mut seed = 7_u64;
        let mut random = |bound: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (seed >> 33) % bound
        };
        for step in 0..3000 {
            let path = (0..=random(3)).fold(Path::root(), |it, _| it.child(&random(3).to_string()));
            let new = New {
                value: "v".repeat(random(3) as usize).into(),
                directory: random(4) == 0,
                expires: (random(3) == 0).then_some(UnixNanos(step + 30)),
                refresh: random(6) == 0,
            };
            let write = match random(8) {
                0 => Write::Delete(path, DeleteScope::Subtree),
                1 => Write::Expire(5),
                2 => Write::CreateInOrder(path, new),
                3 => Write::Update(path, new),
                4 => Write::CompareAndSwap(path, Expected::from_parameters("v", 0), new),
                _ => Write::Set(path, new),
            };
            let before = (tree.index(), tree.hash_at(tree.index()));
            for applied in tree.apply(&Request { at: UnixNanos(step), write }).unwrap_or_default() {
                replayed.replay(Event::clone(&applied.event)).expect("in order");
            }
            assert!(tree.nodes().eq(replayed.nodes()), "step {step}");
            assert_eq!(tree.hash_at(before.0), before.1);
        }
        assert_eq!(tree, replayed);

        let mut loaded = Tree::default();
        tree.nodes().for_each(|(path, node)| loaded.put(path.clone(), node.clone()));
        loaded.restart_history(tree.index());
        assert_eq!(loaded.hash_at(tree.index()), tree.hash_at(tree.index()));
        assert_eq!(loaded.hash_at(Index(1)), None);
        assert!(loaded.event_since(&Path::root(), true, Index(tree.index().0 - 1)).is_err());
        let (path, node) = tree.nodes().next().expect("a node");
        loaded.put(path.clone(), Node { expires: Some(UnixNanos(1)), ..node.clone() });
        assert_ne!(loaded.hash_at(tree.index()), tree.hash_at(tree.index()));
    }
}
