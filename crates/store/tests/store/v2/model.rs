//! The reference model of the v2 tree: a plain map of paths, searched by full scans.

use std::collections::BTreeMap;

use quorate_store::v2::{
    Action, DeleteScope, ErrorCode, Expected, Index, New, Node, UnixNanos, Write,
};

/// A file or directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// `None` for a directory.
    pub value: Option<String>,
    pub created: u64,
    pub modified: u64,
    pub expires: Option<UnixNanos>,
}

impl Item {
    pub fn of(node: &Node) -> Self {
        let (Index(created), Index(modified)) = (node.created, node.modified);
        let value = node.value().map(|value| value.to_string());
        Self { value, created, modified, expires: node.expires }
    }
}

/// A successful write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Done {
    pub action: Action,
    pub path: String,
    pub node: Item,
    pub previous: Option<Item>,
    pub is_refresh: bool,
}

/// An error code and its cause.
pub type Refused = (ErrorCode, String);

#[derive(Default)]
pub struct Model {
    pub items: BTreeMap<String, Item>,
    /// All successful writes; the first has index 1.
    pub done: Vec<Done>,
}

/// The paths of the node's ancestor directories and of the node itself.
fn steps(path: &str) -> Vec<String> {
    let ends = path.char_indices().filter(|(at, sign)| *sign == '/' && *at > 0).map(|(at, _)| at);
    let mut steps: Vec<String> = ends.map(|end| path[..end].to_owned()).collect();
    steps.extend((!path.is_empty()).then(|| path.to_owned()));
    steps
}

fn is_below(path: &str, directory: &str) -> bool {
    path.starts_with(&format!("{directory}/"))
}

fn parts(path: &str) -> Vec<&str> {
    path.split('/').collect()
}

impl Model {
    fn find(&self, path: &str) -> Result<Item, Refused> {
        let mut found = Item { value: None, created: 0, modified: 0, expires: None };
        let mut place = String::new();
        for step in steps(path) {
            if found.value.is_some() {
                return Err((ErrorCode::NotADirectory, place));
            }
            let item = self.items.get(&step);
            found = item.ok_or((ErrorCode::KeyNotFound, step.clone()))?.clone();
            place = step;
        }
        Ok(found)
    }

    pub fn apply(&mut self, write: &Write, now: UnixNanos) -> Result<Vec<Done>, Refused> {
        if let Write::Expire(count_max) = write {
            return Ok((0..*count_max).map_while(|_| self.expire(now)).collect());
        }
        let index = self.done.len() as u64 + 1;
        let done = match write {
            Write::CreateInOrder(path, new) => {
                self.put(Action::Create, &format!("{}/{index:020}", path.as_str()), new, index)
            }
            Write::Create(path, new) => self.put(Action::Create, path.as_str(), new, index),
            Write::Set(path, new) => self.put(Action::Set, path.as_str(), new, index),
            Write::Update(path, new) => self.update(path.as_str(), new, index),
            Write::CompareAndSwap(path, expected, new) => {
                self.swap(path.as_str(), expected, new, index)
            }
            Write::Delete(path, reach) => self.delete(path.as_str(), *reach, index),
            Write::CompareAndDelete(path, expected) => {
                self.compare(path.as_str(), expected)?;
                Ok(self.remove(Action::CompareAndDelete, path.as_str(), index))
            }
            Write::Expire(_) => unreachable!("answered above"),
        }?;
        Ok(vec![done])
    }

    fn put(&mut self, action: Action, path: &str, new: &New, index: u64) -> Result<Done, Refused> {
        check_not_root(path)?;
        let previous = match self.find(path) {
            Ok(_) if action == Action::Create => {
                return Err((ErrorCode::KeyExists, path.to_owned()));
            }
            Ok(item) if item.value.is_none() => return Err((ErrorCode::NotAFile, path.to_owned())),
            Ok(item) => Some(item),
            Err((ErrorCode::KeyNotFound, _)) if !new.refresh => None,
            Err(refused) => return Err(refused),
        };
        let kept = if new.refresh { previous.clone().and_then(|item| item.value) } else { None };
        let value = (!new.directory).then(|| kept.unwrap_or(new.value.to_string()));
        for step in steps(path) {
            let made = Item { value: None, created: index, modified: index, expires: None };
            self.items.entry(step).or_insert(made);
        }
        let node = Item { value, created: index, modified: index, expires: new.expires };
        self.items.insert(path.to_owned(), node.clone());
        Ok(self.note(action, path, node, previous, new.refresh))
    }

    fn update(&mut self, path: &str, new: &New, index: u64) -> Result<Done, Refused> {
        check_not_root(path)?;
        let before = self.find(path)?;
        if before.value.is_none() && !new.value.is_empty() {
            return Err((ErrorCode::NotAFile, path.to_owned()));
        }
        Ok(self.change(Action::Update, path, before, new, index))
    }

    fn swap(
        &mut self,
        path: &str,
        expected: &Expected,
        new: &New,
        index: u64,
    ) -> Result<Done, Refused> {
        check_not_root(path)?;
        let before = self.compare(path, expected)?;
        Ok(self.change(Action::CompareAndSwap, path, before, new, index))
    }

    fn change(&mut self, action: Action, path: &str, before: Item, new: &New, index: u64) -> Done {
        let value = match &before.value {
            Some(_) if !new.refresh => Some(new.value.to_string()),
            kept => kept.clone(),
        };
        let node = Item { value, created: before.created, modified: index, expires: new.expires };
        let stored = self.items.get_mut(path).unwrap();
        *stored = node.clone();
        if before.value.is_none() {
            stored.modified = before.modified;
        }
        self.note(action, path, node, Some(before), new.refresh)
    }

    fn compare(&self, path: &str, expected: &Expected) -> Result<Item, Refused> {
        let item = self.find(path)?;
        let value = item.value.clone().ok_or((ErrorCode::NotAFile, path.to_owned()))?;
        let mut unlike = Vec::new();
        if let Some(wanted) = expected.value.as_deref().filter(|wanted| **wanted != *value) {
            unlike.push(format!("[{wanted} != {value}]"));
        }
        if let Some(wanted) = expected.modified.filter(|wanted| wanted.0 != item.modified) {
            unlike.push(format!("[{wanted} != {}]", item.modified));
        }
        if unlike.is_empty() { Ok(item) } else { Err((ErrorCode::CompareFailed, unlike.join(" "))) }
    }

    fn delete(&mut self, path: &str, reach: DeleteScope, index: u64) -> Result<Done, Refused> {
        check_not_root(path)?;
        let is_directory = self.find(path)?.value.is_none();
        if is_directory && reach == DeleteScope::File {
            return Err((ErrorCode::NotAFile, path.to_owned()));
        }
        let is_empty = !self.items.keys().any(|other| is_below(other, path));
        if !is_empty && reach == DeleteScope::EmptyDirectory {
            return Err((ErrorCode::DirectoryNotEmpty, path.to_owned()));
        }
        Ok(self.remove(Action::Delete, path, index))
    }

    fn expire(&mut self, now: UnixNanos) -> Option<Done> {
        let ended =
            self.items.iter().filter(|(_, item)| item.expires.is_some_and(|end| end <= now));
        let first = ended.min_by_key(|(path, item)| (item.expires, parts(path)))?.0.clone();
        Some(self.remove(Action::Expire, &first, self.done.len() as u64 + 1))
    }

    fn remove(&mut self, action: Action, path: &str, index: u64) -> Done {
        let before = self.items[path].clone();
        self.items.retain(|other, _| other != path && !is_below(other, path));
        let value = before.value.as_ref().map(|_| String::new());
        let node = Item { value, created: before.created, modified: index, expires: None };
        self.note(action, path, node, Some(before), false)
    }

    fn note(
        &mut self,
        action: Action,
        path: &str,
        node: Item,
        previous: Option<Item>,
        is_refresh: bool,
    ) -> Done {
        self.done.push(Done { action, path: path.to_owned(), node, previous, is_refresh });
        self.done[self.done.len() - 1].clone()
    }

    /// The nodes that a GET lists below a path, in order.
    pub fn list(&self, top: &str, recursive: bool) -> Vec<(String, Item)> {
        let is_shown = |path: &str| {
            let rest = path.strip_prefix(top).unwrap_or_default();
            is_below(path, top)
                && !rest.contains("/_")
                && (recursive || rest.matches('/').count() == 1)
        };
        let shown = self.items.iter().filter(|(path, _)| is_shown(path));
        let mut shown: Vec<_> = shown.map(|(path, item)| (path.clone(), item.clone())).collect();
        shown.sort_by(|(one, _), (other, _)| parts(one).cmp(&parts(other)));
        shown
    }

    /// The index of the first event at or after `since` that matches a watch.
    pub fn first_event(&self, place: &str, recursive: bool, since: u64) -> Option<u64> {
        let concerns = |done: &Done| {
            let rest = done.path.strip_prefix(place).unwrap_or_default();
            let is_seen_below = is_below(&done.path, place) && !rest.contains("/_");
            let is_gone = done.action.removes() && is_below(place, &done.path);
            !done.is_refresh
                && (done.path == place
                    || (recursive && is_seen_below)
                    || (is_gone && done.node.value.is_none()))
        };
        let later = (since..).zip(self.done.iter().skip(since as usize - 1));
        later.into_iter().find(|(_, done)| concerns(done)).map(|(index, _)| index)
    }
}

fn check_not_root(path: &str) -> Result<(), Refused> {
    if path.is_empty() { Err((ErrorCode::RootIsReadOnly, "/".to_owned())) } else { Ok(()) }
}
