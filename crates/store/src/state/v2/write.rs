//! Applies v2 writes. A rejected write changes nothing.

use std::sync::Arc;

use super::tree::Tree;
use crate::model::v2::{
    Action, Applied, Content, DeleteScope, Error, ErrorCode, Event, Expected, Index, New, Node,
    Path, Request, UnixNanos, Write,
};

impl Tree {
    /// Applies a write. Returns one change, or for [`Write::Expire`] one per expired node.
    ///
    /// # Errors
    /// `KeyNotFound`, `CompareFailed`, `NotAFile`, `NotADirectory`, `KeyExists`, `RootIsReadOnly`,
    /// `DirectoryNotEmpty`, as etcd has them.
    pub fn apply(&mut self, request: &Request) -> Result<Vec<Applied>, Error> {
        let at = request.at;
        self.digest.remember(self.index());
        let applied = match &request.write {
            Write::Set(path, new) => self.set(path, new, at),
            Write::Create(path, new) => self.create(path.clone(), new, at),
            Write::CreateInOrder(directory, new) => {
                self.create(self.next_in_order(directory), new, at)
            }
            Write::Update(path, new) => self.update(path, new, at),
            Write::CompareAndSwap(path, expected, new) => self.swap(path, expected, new, at),
            Write::Delete(path, reach) => self.delete(path, *reach, at),
            Write::CompareAndDelete(path, expected) => self.compare_delete(path, expected, at),
            Write::Expire(count_max) => return Ok(self.expire(*count_max, at)),
        };
        applied.map(|applied| vec![applied])
    }

    /// The path that [`Write::CreateInOrder`] would create now.
    pub(super) fn next_in_order(&self, directory: &Path) -> Path {
        directory.child(&format!("{:020}", self.index().next().0))
    }

    fn set(&mut self, path: &Path, new: &New, at: UnixNanos) -> Result<Applied, Error> {
        self.check_not_root(path)?;
        let previous = match self.find(path) {
            Ok(node) => Some(node.clone()),
            Err(error) if error.code == ErrorCode::KeyNotFound && !new.refresh => None,
            Err(error) => return Err(error),
        };
        if previous.as_ref().is_some_and(Node::is_directory) {
            return Err(self.error(ErrorCode::NotAFile, path.as_str()));
        }
        let kept = if new.refresh { previous.as_ref().and_then(Node::value) } else { None };
        let content = if new.directory {
            Content::Directory
        } else {
            Content::File(kept.unwrap_or(&new.value).clone())
        };
        Ok(self.place(Action::Set, path.clone(), content, previous, new, at))
    }

    fn create(&mut self, path: Path, new: &New, at: UnixNanos) -> Result<Applied, Error> {
        self.check_not_root(&path)?;
        match self.find(&path) {
            Ok(_) => return Err(self.error(ErrorCode::KeyExists, path.as_str())),
            Err(error) if error.code == ErrorCode::KeyNotFound => {}
            Err(error) => return Err(error),
        }
        let content =
            if new.directory { Content::Directory } else { Content::File(new.value.clone()) };
        Ok(self.place(Action::Create, path, content, None, new, at))
    }

    /// Inserts a new node and creates any missing parent directories.
    fn place(
        &mut self,
        action: Action,
        path: Path,
        content: Content,
        previous: Option<Node>,
        new: &New,
        at: UnixNanos,
    ) -> Applied {
        let index = self.index().next();
        let mut written = Vec::new();
        let mut above = if previous.is_none() { path.parent() } else { None };
        while let Some(directory) = above.filter(|directory| !self.contains(directory)) {
            above = directory.parent();
            let node = Node { created: index, modified: index, ..Node::ROOT };
            written.push((directory, node));
        }
        written.reverse();
        let node = Node { content, created: index, modified: index, expires: new.expires };
        written.push((path.clone(), node.clone()));
        let is_refresh = new.refresh;
        self.finish(Event { action, path, node, previous, is_refresh, at }, written, Vec::new())
    }

    fn update(&mut self, path: &Path, new: &New, at: UnixNanos) -> Result<Applied, Error> {
        self.check_not_root(path)?;
        let before = self.find(path)?.clone();
        if before.is_directory() && !new.value.is_empty() {
            return Err(self.error(ErrorCode::NotAFile, path.as_str()));
        }
        Ok(self.change(Action::Update, path, before, new, at))
    }

    fn swap(
        &mut self,
        path: &Path,
        expected: &Expected,
        new: &New,
        at: UnixNanos,
    ) -> Result<Applied, Error> {
        self.check_not_root(path)?;
        let before = self.compare(path, expected)?;
        Ok(self.change(Action::CompareAndSwap, path, before, new, at))
    }

    /// Updates a node in place, keeping its creation index.
    fn change(
        &mut self,
        action: Action,
        path: &Path,
        before: Node,
        new: &New,
        at: UnixNanos,
    ) -> Applied {
        let content = match &before.content {
            Content::File(_) if !new.refresh => Content::File(new.value.clone()),
            kept => kept.clone(),
        };
        let index = self.index().next();
        let node = Node { content, created: before.created, modified: index, expires: new.expires };
        // A directory's stored modified index does not change; only the event has the new index.
        let modified = if node.is_directory() { before.modified } else { index };
        let written = vec![(path.clone(), Node { modified, ..node.clone() })];
        let (path, previous, is_refresh) = (path.clone(), Some(before), new.refresh);
        self.finish(Event { action, path, node, previous, is_refresh, at }, written, Vec::new())
    }

    fn delete(&mut self, path: &Path, reach: DeleteScope, at: UnixNanos) -> Result<Applied, Error> {
        self.check_not_root(path)?;
        if self.find(path)?.is_directory() {
            match reach {
                DeleteScope::File => return Err(self.error(ErrorCode::NotAFile, path.as_str())),
                DeleteScope::EmptyDirectory if !self.is_empty(path) => {
                    return Err(self.error(ErrorCode::DirectoryNotEmpty, path.as_str()));
                }
                DeleteScope::EmptyDirectory | DeleteScope::Subtree => {}
            }
        }
        self.remove(Action::Delete, path, at)
    }

    fn compare_delete(
        &mut self,
        path: &Path,
        expected: &Expected,
        at: UnixNanos,
    ) -> Result<Applied, Error> {
        self.compare(path, expected)?;
        self.remove(Action::CompareAndDelete, path, at)
    }

    fn remove(&mut self, action: Action, path: &Path, at: UnixNanos) -> Result<Applied, Error> {
        let before = self.find(path)?.clone();
        let content = match before.content {
            Content::File(_) => Content::File(Arc::from("")),
            Content::Directory => Content::Directory,
        };
        let modified = self.index().next();
        let node = Node { content, created: before.created, modified, expires: None };
        let removed = self.take(path);
        let (path, previous) = (path.clone(), Some(before));
        let event = Event { action, path, node, previous, is_refresh: false, at };
        Ok(self.finish(event, Vec::new(), removed))
    }

    fn expire(&mut self, count_max: u32, now: UnixNanos) -> Vec<Applied> {
        let mut applied = Vec::new();
        while applied.len() < count_max as usize
            && let Some(path) = self.first_expired(now)
        {
            let expired = self.remove(Action::Expire, &path, now);
            applied.push(expired.expect("a node with an expiry time exists"));
        }
        applied
    }

    /// Returns the file at `path` if it meets the conditions.
    fn compare(&self, path: &Path, expected: &Expected) -> Result<Node, Error> {
        let node = self.find(path)?;
        let Some(value) = node.value() else {
            return Err(self.error(ErrorCode::NotAFile, path.as_str()));
        };
        let unlike = mismatches(expected, value, node.modified);
        if unlike.is_empty() {
            Ok(node.clone())
        } else {
            Err(self.error(ErrorCode::CompareFailed, &unlike))
        }
    }

    fn check_not_root(&self, path: &Path) -> Result<(), Error> {
        if path.is_root() { Err(self.error(ErrorCode::RootIsReadOnly, "/")) } else { Ok(()) }
    }

    fn finish(&mut self, event: Event, written: Vec<(Path, Node)>, removed: Vec<Path>) -> Applied {
        for (path, node) in &written {
            self.put(path.clone(), node.clone());
        }
        let event = Arc::new(event);
        self.history.push(event.clone());
        Applied { event, written, removed, events_from: self.history.first() }
    }
}

/// Describes the failed conditions in etcd's format; empty if all hold.
fn mismatches(expected: &Expected, value: &str, modified: Index) -> String {
    let value = expected
        .value
        .as_deref()
        .filter(|expected| *expected != value)
        .map(|expected| format!("[{expected} != {value}]"));
    let index = expected
        .modified
        .filter(|expected| *expected != modified)
        .map(|expected| format!("[{expected} != {modified}]"));
    value.into_iter().chain(index).collect::<Vec<_>>().join(" ")
}
