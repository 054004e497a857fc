//! The v2 tree of a restore.

use std::fmt;

use store::v2::auth_paths::{ENABLED, ROLES, SWITCH_VERSION, USERS, place};
use store::v2::{DeleteScope, Event, Index, Malformed, New, Request, Tree, UnixNanos, Write};

use super::{V2Changes, V2Gap};
use crate::format::read::{BackupFile, ReadError};

/// The v2 data after a snapshot and some of its incremental backups.
#[derive(Default)]
pub(crate) struct V2State {
    pub tree: Tree,
    /// Why the last backup lacks v2 data, if it does. `tree` is then that of an earlier backup, or empty.
    pub gap: Option<V2Gap>,
}

/// What a v2 tree holds, for messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct V2Summary {
    /// Files and directories.
    pub keys: usize,
    /// v2 users.
    pub users: usize,
    /// v2 authentication is on.
    pub has_auth: bool,
}

/// How the v2 data of a backup is damaged.
#[derive(Debug, thiserror::Error)]
pub(crate) enum V2ChangesError {
    #[error(transparent)]
    Malformed(#[from] Malformed),
    #[error("the v2 data ends at index {found} instead of {expected}")]
    WrongIndex { found: Index, expected: Index },
}

impl V2State {
    /// The state after the changes of a snapshot, which were read from `file`.
    pub fn of(file: &BackupFile, changes: Option<V2Changes>) -> Result<Self, ReadError> {
        let mut state = Self::default();
        state.apply(changes).map_err(|error| ReadError::content(file.path(), error.to_string()))?;
        Ok(state)
    }

    /// Advances to the next backup.
    pub fn apply(&mut self, changes: Option<V2Changes>) -> Result<(), V2ChangesError> {
        // A member that sends no v2 data does not show that authentication has been disabled.
        if changes.is_some() || self.gap != Some(V2Gap::Withheld) {
            self.gap = V2Gap::of(changes.as_ref());
        }
        let Some(changes) = changes.filter(|changes| !changes.is_withheld) else { return Ok(()) };
        let expected = changes.position.index;
        self.load(changes)?;
        match self.tree.index() {
            Index(found) if found == expected => Ok(()),
            found => Err(V2ChangesError::WrongIndex { found, expected: Index(expected) }),
        }
    }

    fn load(&mut self, changes: V2Changes) -> Result<(), Malformed> {
        let mut events = changes.events.into_iter();
        if changes.is_delta {
            return events.try_for_each(|event| self.tree.replay(Event::from_bytes(&event)?));
        }
        self.tree = Tree::default();
        changes.nodes.into_iter().try_for_each(|it| self.tree.load_node(&it.path, &it.node))?;
        events.try_for_each(|event| self.tree.load_event(&event))
    }

    /// Prepares the tree for a new cluster and returns a warning about missing data.
    pub fn finish(&mut self) -> Option<String> {
        let index = self.tree.index();
        let mut warning = self.gap.map(|gap| {
            let cause = match gap {
                V2Gap::Withheld => "the backup was taken without the v2 root role (--v2-user)",
                V2Gap::Unsupported => "snapshots of etcd and of earlier releases have none",
            };
            match index {
                Index(0) => format!("no v2 keys or v2 users are restored: {cause}"),
                _ => format!("v2 keys and v2 users are those of an earlier backup: {cause}"),
            }
        });
        if self.gap == Some(V2Gap::Withheld) && !self.tree.contains(&place(&[ENABLED])) {
            self.close();
            warning.get_or_insert_default().push_str(
                "; v2 authentication stays on: get a password with quorate admin reset-password --v2",
            );
        }
        warning
    }

    /// Enables v2 authentication without any user or role, so that a protected API does not come back open.
    fn close(&mut self) {
        let value = SWITCH_VERSION.to_string().into();
        for write in [
            Write::Delete(place(&[USERS]), DeleteScope::Subtree),
            Write::Delete(place(&[ROLES]), DeleteScope::Subtree),
            Write::Set(place(&[ENABLED]), New { value, ..New::default() }),
        ] {
            // A deletion fails if there is nothing to delete.
            let _ = self.tree.apply(&Request { at: UnixNanos(0), write });
        }
    }
}

impl V2Summary {
    pub(crate) fn of(tree: &Tree) -> Self {
        let (auth, users) = (place(&[]), place(&[USERS]));
        let paths = || tree.nodes().map(|(path, _)| path);
        Self {
            keys: paths().filter(|path| **path != auth && !path.is_below(&auth)).count(),
            users: paths().filter(|path| path.is_below(&users)).count(),
            has_auth: tree.contains(&place(&[ENABLED])),
        }
    }
}

impl fmt::Display for V2Summary {
    /// `, 3 v2 keys, 2 v2 users, v2 authentication on`, without the parts that are zero or off.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (count, noun) in [(self.keys, "key"), (self.users, "user")] {
            if count > 0 {
                write!(f, ", {count} v2 {noun}{}", if count == 1 { "" } else { "s" })?;
            }
        }
        if self.has_auth { f.write_str(", v2 authentication on") } else { Ok(()) }
    }
}
