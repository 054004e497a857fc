//! The levels above the leaves: children in order of key, with totals over all below.

use super::entry::{Entry, NewVersion, Replaced};
use super::heads::Heads;
use super::leaf::Leaf;
use super::tally::{CountChange, KeyCountLog};

/// Maximum children of a branch. A count visits up to this many per level, and millions of keys need three levels.
const CHILDREN_MAX: usize = 64;

/// A branch with fewer children than this joins a neighbour when both fit into half a branch.
const CHILDREN_MIN: usize = CHILDREN_MAX / 4;

/// A leaf or a branch of leaves.
pub(super) enum Node {
    Leaf(Leaf),
    Branch(Branch),
}

/// An inner node of the index. Each child's separator key is at most the child's first key, and greater than every key
/// of the previous child.
pub(super) struct Branch {
    children: Vec<Child>,
    /// Search hints for the separators of all children but the first. A searched key is never below the first.
    heads: Heads,
    /// Keys whose newest version is a write.
    live: u64,
    /// Total length of the newest records of the live keys.
    live_bytes: u64,
    /// Main revision of the last key creation or deletion. `live` is the key count at this and all later revisions.
    changed: i64,
    /// No live key has a lower create revision. Deletions do not raise this bound.
    oldest: i64,
    /// Key counts at revisions before `changed`.
    tally: Box<KeyCountLog>,
}

struct Child {
    from: Box<[u8]>,
    node: Node,
}

/// The result of setting a key.
pub(super) struct SetOutcome {
    /// The live version before.
    pub replaced: Option<Replaced>,
    /// Set if the key was created or deleted.
    pub turn: Option<CountChange>,
    /// The new right sibling, if the node was split.
    pub right: Option<Node>,
}

impl Node {
    pub fn live(&self) -> u64 {
        match self {
            Self::Leaf(leaf) => u64::from(leaf.live()),
            Self::Branch(branch) => branch.live,
        }
    }

    fn changed(&self) -> i64 {
        match self {
            Self::Leaf(leaf) => leaf.changed(),
            Self::Branch(branch) => branch.changed,
        }
    }

    fn oldest(&self) -> i64 {
        match self {
            Self::Leaf(leaf) => leaf.oldest(),
            Self::Branch(branch) => branch.oldest,
        }
    }

    /// Whether the totals prove that no key of this node passes `filter`.
    fn is_excluded_by(&self, filter: KeyFilter) -> bool {
        self.changed() <= filter.main
            && (self.live() == 0 || self.oldest() >= filter.created_before)
    }

    fn set(&mut self, key: &[u8], make: impl FnOnce(Option<&Entry>) -> NewVersion) -> SetOutcome {
        match self {
            Self::Leaf(leaf) => leaf.set(key, make),
            Self::Branch(branch) => branch.set(key, make),
        }
    }

    /// Counts the keys in `from..to` that existed at revision `main`.
    fn count(&self, from: Option<&[u8]>, to: Option<&[u8]>, main: i64) -> u64 {
        match self {
            Self::Leaf(leaf) => leaf.count(from, to, main),
            Self::Branch(branch) => branch.count(from, to, main),
        }
    }

    fn live_bytes(&self, from: Option<&[u8]>, to: Option<&[u8]>) -> u64 {
        match self {
            Self::Leaf(leaf) => leaf.live_bytes(from, to),
            Self::Branch(branch) => branch.live_bytes(from, to),
        }
    }

    fn first_key(&self) -> Box<[u8]> {
        match self {
            Self::Leaf(leaf) => leaf.entries()[0].key().into(),
            Self::Branch(branch) => branch.children[0].from.clone(),
        }
    }

    fn is_small(&self) -> bool {
        match self {
            Self::Leaf(leaf) => leaf.is_small(),
            Self::Branch(branch) => branch.children.len() < CHILDREN_MIN,
        }
    }

    fn has_room_for(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Leaf(left), Self::Leaf(right)) => left.has_room_for(right),
            (Self::Branch(left), Self::Branch(right)) => {
                left.children.len() + right.children.len() <= CHILDREN_MAX / 2
            }
            _ => unreachable!("all leaves are on one level"),
        }
    }

    /// Merges the right sibling into this node.
    fn absorb(&mut self, right: Self) {
        match (self, right) {
            (Self::Leaf(left), Self::Leaf(right)) => left.absorb(right),
            (Self::Branch(left), Self::Branch(right)) => left.absorb(right),
            _ => unreachable!("all leaves are on one level"),
        }
    }
}

impl Branch {
    /// One empty leaf.
    pub fn new() -> Self {
        Self::of(vec![Child { from: Box::default(), node: Node::Leaf(Leaf::default()) }], 0)
    }

    /// Builds a branch over `children` that keeps key counts from revision `from` on.
    ///
    /// A branch over leaves computes past counts from the entries. For a higher branch that would hold the lock too
    /// long, so it starts from the current count and delegates earlier revisions to its children. Such a branch splits
    /// only once per several hundred thousand new keys.
    fn of(children: Vec<Child>, from: i64) -> Self {
        let live = children.iter().map(|child| child.node.live()).sum();
        let live_bytes = children.iter().map(|child| child.node.live_bytes(None, None)).sum();
        let changed = children.iter().map(|child| child.node.changed()).max().unwrap_or(0);
        let oldest = children.iter().map(|child| child.node.oldest()).min().unwrap_or(i64::MAX);
        let mut turns = Vec::new();
        let mut over_leaves = true;
        for child in &children {
            match &child.node {
                Node::Leaf(leaf) => leaf.turns(&mut turns),
                Node::Branch(_) => over_leaves = false,
            }
        }
        // Within a revision, sort creations before deletions so that the running count never goes negative.
        turns.sort_unstable_by_key(|turn: &CountChange| (turn.main, !turn.appeared));
        let tally = if over_leaves {
            KeyCountLog::of(&turns, from)
        } else {
            KeyCountLog::new(changed, live)
        };
        Self {
            heads: heads_of(&children),
            children,
            live,
            live_bytes,
            changed,
            oldest,
            tally: Box::new(tally),
        }
    }

    /// Keys that exist now.
    pub fn live(&self) -> u64 {
        self.live
    }

    fn position(&self, key: &[u8]) -> usize {
        let candidates = self.heads.candidates(key);
        candidates.start
            + self.children[1..][candidates].partition_point(|child| child.from.as_ref() <= key)
    }

    /// The leaf that `key` belongs to.
    pub fn leaf(&self, key: &[u8]) -> &Leaf {
        let mut branch = self;
        loop {
            match &branch.children[branch.position(key)].node {
                Node::Leaf(leaf) => return leaf,
                Node::Branch(below) => branch = below,
            }
        }
    }

    /// The leaf that `key` belongs to. The caller must not change which keys are live.
    pub fn leaf_mut(&mut self, key: &[u8]) -> &mut Leaf {
        let position = self.position(key);
        match &mut self.children[position].node {
            Node::Leaf(leaf) => leaf,
            Node::Branch(below) => below.leaf_mut(key),
        }
    }

    /// The separator key of the leaf that follows the leaf of `key`.
    pub fn next_leaf(&self, key: &[u8]) -> Option<&[u8]> {
        let position = self.position(key);
        let below = match &self.children[position].node {
            Node::Leaf(_) => None,
            Node::Branch(below) => below.next_leaf(key),
        };
        below.or_else(|| self.children.get(position + 1).map(|next| next.from.as_ref()))
    }

    /// Iterates over the leaves, starting with the leaf of `key`.
    pub fn leaves_from(&self, key: &[u8]) -> Leaves<'_> {
        let (mut path, mut branch) = (Vec::new(), self);
        loop {
            let mut children = branch.children[branch.position(key)..].iter();
            match children.as_slice() {
                [Child { node: Node::Branch(below), .. }, ..] => {
                    children.next();
                    path.push(children);
                    branch = below;
                }
                _ => {
                    path.push(children);
                    return Leaves { path, filter: None };
                }
            }
        }
    }

    /// Makes a version the newest of `key`; `make` sees the entry as it was.
    pub fn set(
        &mut self,
        key: &[u8],
        make: impl FnOnce(Option<&Entry>) -> NewVersion,
    ) -> SetOutcome {
        let position = self.position(key);
        let child = &mut self.children[position].node;
        self.live_bytes -= child.live_bytes(None, None);
        let mut outcome = child.set(key, make);
        self.live_bytes += child.live_bytes(None, None);
        self.oldest = self.oldest.min(child.oldest());
        if let Some(turn) = outcome.turn {
            self.tally.record(turn, self.live);
            self.live = turn.applied_to(self.live);
            self.changed = turn.main;
        }
        if let Some(node) = outcome.right.take() {
            self.live_bytes += node.live_bytes(None, None);
            self.oldest = self.oldest.min(node.oldest());
            let from = node.first_key();
            assert!(self.children[position].from < from, "the index's separators are out of order");
            self.children.insert(position + 1, Child { from, node });
            if !self.heads.insert(position, &self.children[position + 1].from) {
                self.heads = heads_of(&self.children);
            }
            outcome.right = self.split(position + 1).map(Node::Branch);
        }
        outcome
    }

    /// Splits the branch if it has too many children. If the new child is the last, only that child is split off, so
    /// that ascending inserts leave full branches.
    fn split(&mut self, new: usize) -> Option<Self> {
        let children = self.children.len();
        if children <= CHILDREN_MAX {
            return None;
        }
        let at = if new + 1 == children { new } else { children / 2 };
        let live = self.live;
        let right = Self::of(self.children.split_off(at), self.tally.from());
        *self = Self::of(std::mem::take(&mut self.children), self.tally.from());
        assert_eq!(self.live + right.live, live, "a branch has miscounted its keys");
        Some(right)
    }

    /// Puts a new root above this one, which has just been split.
    pub fn grow(&mut self, right: Node) {
        let left = std::mem::replace(self, Self::new());
        let left = Child { from: Box::default(), node: Node::Branch(left) };
        *self = Self::of(vec![left, Child { from: right.first_key(), node: right }], 0);
    }

    /// Counts the keys in `from..to` that existed at revision `main`. Descends along the two ends of the range and uses
    /// the totals of the children in between.
    pub fn count(&self, from: Option<&[u8]>, to: Option<&[u8]>, main: i64) -> u64 {
        if from.is_none() && to.is_none() {
            if self.changed <= main {
                return self.live;
            }
            if let Some(live) = self.tally.at(main) {
                return live;
            }
        }
        let first = from.map_or(0, |key| self.position(key));
        let last = to.map_or(self.children.len() - 1, |key| self.position(key));
        let count = |position: usize, from, to| self.children[position].node.count(from, to, main);
        if first == last {
            return count(first, from, to);
        }
        let between: u64 = (first + 1..last).map(|position| count(position, None, None)).sum();
        count(first, from, None) + between + count(last, None, to)
    }

    /// Total length of the newest records of the live keys in `from..to`. Descends as [`Self::count`] does.
    pub fn live_bytes(&self, from: Option<&[u8]>, to: Option<&[u8]>) -> u64 {
        if from.is_none() && to.is_none() {
            return self.live_bytes;
        }
        let first = from.map_or(0, |key| self.position(key));
        let last = to.map_or(self.children.len() - 1, |key| self.position(key));
        let bytes = |position: usize, from, to| self.children[position].node.live_bytes(from, to);
        if first == last {
            return bytes(first, from, to);
        }
        let between: u64 = (first + 1..last).map(|position| bytes(position, None, None)).sum();
        bytes(first, from, None) + between + bytes(last, None, to)
    }

    /// Drops key counts for revisions below `main` from the branches on the path to `key`.
    pub fn forget(&mut self, key: &[u8], main: i64) {
        self.tally.forget(main);
        let position = self.position(key);
        if let Node::Branch(below) = &mut self.children[position].node {
            below.forget(key, main);
        }
    }

    /// Joins the leaf of `key` and the branches above it with a neighbour, where they have become
    /// small.
    pub fn join_small(&mut self, key: &[u8]) {
        let position = self.position(key);
        if let Node::Branch(below) = &mut self.children[position].node {
            below.join_small(key);
        }
        if self.children[position].node.is_small() {
            self.join(position.saturating_sub(1));
        }
    }

    fn join(&mut self, left: usize) {
        let fits = match &self.children[left..] {
            [left, right, ..] => left.node.has_room_for(&right.node),
            _ => false,
        };
        if fits {
            let right = self.children.remove(left + 1);
            self.heads = heads_of(&self.children);
            self.children[left].node.absorb(right.node);
        }
    }

    fn absorb(&mut self, right: Self) {
        let from = self.tally.from().max(right.tally.from());
        self.children.extend(right.children);
        *self = Self::of(std::mem::take(&mut self.children), from);
    }

    /// While the root's only child is a branch, makes that child the root.
    pub fn shrink(&mut self) {
        while let [Child { node: Node::Branch(_), .. }] = self.children.as_slice() {
            if let Some(Child { node: Node::Branch(below), .. }) = self.children.pop() {
                *self = below;
            }
        }
        assert!(self.children[0].from.is_empty(), "the index does not begin at the empty key");
    }
}

fn heads_of(children: &[Child]) -> Heads {
    Heads::of(children[1..].iter().map(|child| &*child.from))
}

/// Leaves in order of key.
pub(super) struct Leaves<'a> {
    /// The unvisited children on each level, starting with the root.
    path: Vec<std::slice::Iter<'a, Child>>,
    filter: Option<KeyFilter>,
}

/// Selects the keys that existed at revision `main` and have a create revision below `created_before`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeyFilter {
    pub main: i64,
    pub created_before: i64,
}

impl KeyFilter {
    /// The keys that exist now.
    pub const LIVE: Self = Self { main: i64::MAX, created_before: i64::MAX };
}

impl Leaves<'_> {
    /// Skips leaves and branches whose totals show that no key passes `filter`.
    pub fn narrowed_by(self, filter: KeyFilter) -> Self {
        Self { filter: Some(filter), ..self }
    }
}

impl<'a> Iterator for Leaves<'a> {
    type Item = &'a Leaf;

    fn next(&mut self) -> Option<&'a Leaf> {
        loop {
            match self.path.last_mut()?.next() {
                Some(Child { node, .. })
                    if self.filter.is_some_and(|filter| node.is_excluded_by(filter)) => {}
                Some(Child { node: Node::Leaf(leaf), .. }) => return Some(leaf),
                Some(Child { node: Node::Branch(below), .. }) => {
                    self.path.push(below.children.iter());
                }
                None => drop(self.path.pop()),
            }
        }
    }
}

#[cfg(test)]
impl Branch {
    /// Asserts that totals match the children's totals and that keys are consistent with their separators.
    pub fn assert_sound(&self) {
        assert!((1..=CHILDREN_MAX).contains(&self.children.len()));
        assert!(self.children.is_sorted_by(|left, right| left.from < right.from));
        assert_eq!(self.live, self.children.iter().map(|child| child.node.live()).sum());
        let live_bytes = self.children.iter().map(|child| child.node.live_bytes(None, None));
        assert_eq!(self.live_bytes, live_bytes.sum::<u64>());
        let changed = self.changed.max(self.tally.from());
        assert_eq!(self.tally.at(changed), Some(self.live));
        assert_eq!(self.tally.at(i64::MAX), Some(self.live));
        for Child { from, node } in &self.children {
            assert!(self.oldest <= node.oldest());
            match node {
                Node::Leaf(leaf) => {
                    assert!(
                        leaf.entries().first().is_none_or(|first| first.key() >= from.as_ref())
                    );
                }
                Node::Branch(below) => {
                    assert_eq!(below.children[0].from, *from);
                    below.assert_sound();
                }
            }
        }
    }
}
