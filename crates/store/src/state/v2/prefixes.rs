//! The v2 share of a limited prefix: the nodes under the prefix, and the nodes that a write would add.

use std::ops::Bound;

use super::tree::Tree;
use crate::model::v2::{Content, Node, Path, Write, cost};
use crate::state::prefix_counters::PrefixUsage;

impl Tree {
    /// Scans the nodes whose path starts with `prefix`. Auth records are not counted.
    pub(crate) fn count_prefix(&self, prefix: &[u8]) -> PrefixUsage {
        let mut usage = PrefixUsage::default();
        let Some(text) = whole_characters(prefix) else { return usage };
        let nodes = self.nodes_from(Bound::Included(Path::lower_bound(text)));
        for (path, node) in nodes.take_while(|(path, _)| path.as_str().starts_with(text)) {
            if path.as_str().as_bytes().starts_with(prefix) && !path.is_auth_record() {
                usage = usage + PrefixUsage::of_key(Some(cost(path, node)));
            }
        }
        usage
    }

    /// The nodes that `write` would create or overwrite now, each with its growth. Comparisons are assumed to hold.
    /// Creating an existing node or updating a missing node adds nothing, so the client gets the usual error.
    pub(crate) fn growth(&self, write: &Write) -> Vec<(Path, PrefixUsage)> {
        let (path, new, is_directory) = match write {
            Write::Set(path, new) if !new.refresh => (path.clone(), new, new.directory),
            Write::Create(path, new) if !self.contains(path) => (path.clone(), new, new.directory),
            Write::CreateInOrder(directory, new) => {
                (self.next_in_order(directory), new, new.directory)
            }
            Write::Update(path, new) | Write::CompareAndSwap(path, _, new)
                if !new.refresh && self.contains(path) =>
            {
                (path.clone(), new, false)
            }
            _ => return Vec::new(),
        };
        if path.is_auth_record() {
            return Vec::new();
        }
        let usage = |path: &Path, node: &Node| PrefixUsage::of_key(Some(cost(path, node)));
        let content =
            if is_directory { Content::Directory } else { Content::File(new.value.clone()) };
        let before = self.find(&path).map(|node| usage(&path, node)).unwrap_or_default();
        let after = usage(&path, &Node { content, ..Node::ROOT });
        let mut above = path.parent();
        let mut growth = vec![(path, after - before)];
        while let Some(directory) = above.filter(|directory| !self.contains(directory)) {
            above = directory.parent();
            let added = usage(&directory, &Node::ROOT);
            growth.push((directory, added));
        }
        growth
    }
}

/// `prefix` without an incomplete last character; `None` if no text starts with `prefix`.
fn whole_characters(prefix: &[u8]) -> Option<&str> {
    match std::str::from_utf8(prefix) {
        Ok(text) => Some(text),
        Err(error) if error.error_len().is_some() => None,
        Err(error) => std::str::from_utf8(&prefix[..error.valid_up_to()]).ok(),
    }
}
