//! Users and roles as rows.

use std::collections::BTreeMap;

use api::authpb;
use prost::Message;
use rusqlite::Connection;
use store::{AuthChange, Loader, Role, User};

use super::digest::Digests;
use super::meta::{meta, set_meta};
use super::names::{META_AUTH_ENABLED, META_AUTH_REVISION};
use super::table::Table;
use super::tables::Tables;
use crate::backend::error::damaged;

/// The auth revision of a database that records none.
const FIRST_REVISION: u64 = 1;

/// No jump raises the auth revision above this, so that it stays exact in the JSON of a token.
const SKIPPED_REVISION_MAX: u64 = 1 << 52;

/// The auth changes of one transaction. Each grant repeats its whole role, so only a row's last change is written.
#[derive(Default)]
pub(crate) struct Changes<'a>(BTreeMap<Subject<'a>, &'a AuthChange>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Subject<'a> {
    Enabled,
    Revision,
    User(&'a str),
    Role(&'a str),
}

impl<'a> Changes<'a> {
    /// Tokens are not stored.
    pub fn add(&mut self, change: &'a AuthChange) {
        let subject = match change {
            AuthChange::Enabled(_) => Subject::Enabled,
            AuthChange::Revision(_) => Subject::Revision,
            AuthChange::User(User { name, .. }) | AuthChange::UserRemoved(name) => {
                Subject::User(name)
            }
            AuthChange::Role(role) => Subject::Role(&role.name),
            AuthChange::RoleRemoved(name) => Subject::Role(name),
            AuthChange::TokenAssigned { .. } | AuthChange::TokensRevoked(_) => return,
        };
        self.0.insert(subject, change);
    }

    pub fn write(&self, connection: &Tables) -> rusqlite::Result<()> {
        self.0.values().try_for_each(|change| write(connection, change))
    }
}

fn write(connection: &Tables, change: &AuthChange) -> rusqlite::Result<()> {
    match change {
        AuthChange::Enabled(enabled) => set_enabled(connection, *enabled),
        AuthChange::Revision(revision) => set_revision(connection, *revision),
        AuthChange::User(user) => {
            insert_user(connection, &user.name, &user.to_message().encode_to_vec())
        }
        AuthChange::UserRemoved(name) => connection.remove(Table::USER, &[name.as_str().into()]),
        AuthChange::Role(role) => {
            insert_role(connection, &role.name, &role.to_message().encode_to_vec())
        }
        AuthChange::RoleRemoved(name) => connection.remove(Table::ROLE, &[name.as_str().into()]),
        AuthChange::TokenAssigned { .. } | AuthChange::TokensRevoked(_) => Ok(()),
    }
}

pub(crate) fn set_enabled(connection: &Tables, enabled: bool) -> rusqlite::Result<()> {
    set_meta(connection, META_AUTH_ENABLED, enabled)
}

pub(crate) fn set_revision(connection: &Tables, revision: u64) -> rusqlite::Result<()> {
    set_meta(connection, META_AUTH_REVISION, revision.cast_signed())
}

/// Raises the auth revision for a cluster that skips `revisions` v3 revisions. Clients may hold tokens with the auth
/// revisions of lost changes, and such a token would stay valid through the next changes.
pub(crate) fn skip_revisions(connection: &Tables, revisions: u64) -> rusqlite::Result<()> {
    let current = standing(connection)?.1.unwrap_or(FIRST_REVISION);
    let raised = current.saturating_add(revisions).min(SKIPPED_REVISION_MAX);
    if raised > current { set_revision(connection, raised) } else { Ok(()) }
}

/// Whether authentication is enabled, and the auth revision; as in a new store when never set.
pub(crate) fn standing(connection: &Connection) -> rusqlite::Result<(bool, Option<u64>)> {
    let enabled = meta(connection, META_AUTH_ENABLED)?.unwrap_or(false);
    let revision: Option<i64> = meta(connection, META_AUTH_REVISION)?;
    Ok((enabled, revision.map(i64::cast_unsigned)))
}

pub(crate) fn insert_user(connection: &Tables, name: &str, user: &[u8]) -> rusqlite::Result<()> {
    connection.put(Table::USER, name.into(), user.into())
}

pub(crate) fn insert_role(connection: &Tables, name: &str, role: &[u8]) -> rusqlite::Result<()> {
    connection.put(Table::ROLE, name.into(), role.into())
}

/// Loads the auth state into the store.
pub(crate) fn load(
    connection: &Connection,
    loader: &mut Loader,
    found: &mut Digests,
) -> rusqlite::Result<()> {
    let (enabled, revision) = standing(connection)?;
    loader.auth(AuthChange::Enabled(enabled));
    if let Some(revision) = revision {
        loader.auth(AuthChange::Revision(revision));
    }
    // A damaged row is an error, never skipped: a user without its roles could do too much or nothing.
    let malformed = || damaged(1, "a user or role is malformed");
    Table::USER.each(connection, found, |row| {
        loader.auth(AuthChange::User(user(row.get_ref(1)?.as_blob()?).ok_or_else(malformed)?));
        Ok(())
    })?;
    Table::ROLE.each(connection, found, |row| {
        let role = role(row.get_ref(1)?.as_blob()?).ok_or_else(malformed)?;
        loader.auth(AuthChange::Role(role.into()));
        Ok(())
    })
}

/// Reads a stored user; `None` when it is damaged.
pub(crate) fn user(bytes: &[u8]) -> Option<User> {
    User::from_message(authpb::User::decode(bytes).ok()?)
}

/// Reads a stored role; `None` when it is damaged.
pub(crate) fn role(bytes: &[u8]) -> Option<Role> {
    Role::from_message(authpb::Role::decode(bytes).ok()?)
}

#[cfg(test)]
mod tests {
    use api::authpb::Permission;
    use bytes::Bytes;
    use store::{Change, Options, PasswordHash, Store};
    use tempfile::TempDir;

    use super::*;
    use crate::backend::tests::{batch, flush, row};
    use crate::{Backend, BackendError, BackendOptions, SnapshotReader};

    fn open(directory: &TempDir) -> Backend {
        Backend::open(BackendOptions::new(directory.path())).expect("the database opens")
    }

    fn some_user(name: &str, roles: &[&str]) -> User {
        User {
            name: name.to_owned(),
            password: PasswordHash(Bytes::from(format!("hash of {name}"))),
            no_password: name == "cert",
            roles: roles.iter().map(|&role| role.to_owned()).collect(),
        }
    }

    fn some_role(name: &str, keys: &[&'static str]) -> Role {
        let permission = |&key: &&'static str| Permission {
            perm_type: 2,
            key: key.into(),
            range_end: "\0".into(),
        };
        Role { name: name.to_owned(), permissions: keys.iter().map(permission).collect() }
    }

    fn changes(users: usize) -> Vec<Change> {
        let mut changes: Vec<_> = (0..users)
            .map(|number| AuthChange::User(some_user(&format!("user-{number:05}"), &["r"])))
            .collect();
        changes.extend([
            AuthChange::User(some_user("gone", &[])),
            AuthChange::User(some_user("cert", &["r"])),
            AuthChange::User(some_user("cert", &["r", "s"])),
            AuthChange::UserRemoved("gone".to_owned()),
            AuthChange::Role(some_role("r", &["a"]).into()),
            AuthChange::Role(some_role("r", &["a", "b"]).into()),
            AuthChange::Role(some_role("s", &[]).into()),
            AuthChange::Role(some_role("t", &[]).into()),
            AuthChange::RoleRemoved("t".to_owned()),
            AuthChange::Enabled(true),
            AuthChange::Revision(7),
            AuthChange::Revision(u64::MAX / 2),
            AuthChange::TokensRevoked(None),
        ]);
        changes.into_iter().map(Change::Auth).collect()
    }

    fn assert_is_there(backend: &Backend, users: usize) {
        let store = backend.load(Options::default()).expect("readable");
        let auth = store.auth();
        assert!(auth.is_enabled());
        assert_eq!((auth.revision(), auth.users().count()), (u64::MAX / 2, users + 1));
        assert_eq!(auth.user("cert"), Some(&some_user("cert", &["r", "s"])));
        let roles: Vec<_> = auth.roles().cloned().collect();
        assert_eq!(roles, [some_role("r", &["a", "b"]), some_role("s", &[])]);
    }

    #[test]
    fn users_and_roles_survive_a_restart() {
        let temporary = tempfile::tempdir().unwrap();
        let backend = open(&temporary);
        backend.enqueue(batch(1, changes(3)));
        flush(&backend);
        assert_is_there(&backend, 3);
        backend.close();
        drop(backend);
        assert_is_there(&open(&temporary), 3);
    }

    fn chunks(reader: &mut SnapshotReader, bytes: usize) -> Vec<Bytes> {
        std::iter::from_fn(|| reader.next_chunk(bytes).expect("readable")).collect()
    }

    /// Uses enough users and roles to need more than one chunk.
    #[test]
    fn users_and_roles_are_included_in_a_snapshot() {
        let (here, there) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (source, target) = (open(&here), open(&there));
        let mut all = changes(2_000);
        all.extend((2..100).map(|main| row(main, 10)));
        source.enqueue(batch(1, all));
        flush(&source);
        target.enqueue(batch(1, vec![Change::Auth(AuthChange::User(some_user("old", &[])))]));
        flush(&target);
        let mut reader = source.snapshot().unwrap();
        let chunks = chunks(&mut reader, 4 << 10);
        assert!(chunks.len() > 20 && chunks.iter().all(|chunk| chunk.len() < 8 << 10));
        let mut writer = target.receive(store::Options::default()).unwrap();
        chunks.iter().for_each(|chunk| writer.write(chunk).unwrap());
        writer.finish().unwrap();
        target.install(writer).unwrap();
        assert_is_there(&target, 2_000);
        target.close();
        drop(target);
        assert_is_there(&open(&there), 2_000);
    }

    #[test]
    fn new_database_and_its_snapshot_have_no_users_and_auth_disabled() {
        let (here, there) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (source, target) = (open(&here), open(&there));
        source.enqueue(batch(1, vec![row(2, 10)]));
        flush(&source);
        let mut writer = target.receive(store::Options::default()).unwrap();
        let all = chunks(&mut source.snapshot().unwrap(), 4 << 10);
        all.iter().for_each(|chunk| writer.write(chunk).unwrap());
        writer.finish().unwrap();
        target.install(writer).unwrap();
        for backend in [source, target] {
            let store: Store = backend.load(Options::default()).unwrap();
            assert!(!store.auth().is_enabled() && store.auth().users().next().is_none());
            assert_eq!(store.auth().revision(), 1);
        }
    }

    fn with_connection(directory: &TempDir, sql: &str) {
        let path = directory.path().join("state-00000001.db");
        Connection::open(path).unwrap().execute_batch(sql).unwrap();
    }

    /// Skipping a damaged row could leave a user with revoked permissions, or lock the user out.
    #[test]
    fn corrupt_user_or_role_prevents_startup() {
        for table in ["auth_user(name, user)", "auth_role(name, role)"] {
            let temporary = tempfile::tempdir().unwrap();
            open(&temporary).close();
            let damaged = format!("INSERT INTO {table} VALUES('x', X'FFFFFF')");
            with_connection(&temporary, &damaged);
            let outcome = open(&temporary).load(Options::default()).map(drop);
            assert!(matches!(outcome, Err(BackendError::Corrupt { .. })), "{outcome:?}");
        }
    }
}
