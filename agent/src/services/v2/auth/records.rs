//! Stores v2 users and roles in the v2 key tree, under a path that clients cannot access.

use std::sync::{Arc, LazyLock};

use serde::Serialize;
use serde::de::DeserializeOwned;
use store::SharedStore;
use store::v2::auth_paths::{ENABLED, ROLES, SWITCH_VERSION, USERS, place};
use store::v2::{DeleteScope, Error, ErrorCode, Expected, Index, New, Path, Write};

use super::{GUEST, ROOT, Refusal, Role, User};
use crate::member::Member;
use crate::member::execute::v2::now;
use crate::member::identify::auth::passwords::Password;
use crate::member::model::caller::CallerId;
use crate::services::v2::{Principal, write};

/// Maximum number of retries after a conflicting concurrent change.
const ATTEMPTS_MAX: usize = 8;

/// The root of the auth records, and the node that exists while v2 authentication is enabled. Cached
/// because every request needs them.
static ALL: LazyLock<Path> = LazyLock::new(|| place(&[]));
static SWITCH: LazyLock<Path> = LazyLock::new(|| place(&[ENABLED]));

/// Whether `path` is within the auth records.
pub fn is_hidden(path: &Path) -> bool {
    *path == *ALL || path.is_below(&ALL)
}

/// Whether v2 authentication is enabled.
pub fn is_enabled(member: &Member) -> bool {
    is_enabled_in(&member.store)
}

/// As [`is_enabled`], for a store whose member may not serve yet.
pub fn is_enabled_in(store: &SharedStore) -> bool {
    store.read(|store| store.v2().contains(&SWITCH))
}

/// The user root, if v2 authentication is enabled.
pub fn enabled_root(store: &SharedStore) -> Option<User> {
    if !is_enabled_in(store) {
        return None;
    }
    read_in(store, &place(&[USERS, ROOT])).map(|(user, _)| user)
}

/// Whether the guest role applies. Beside v3 authentication it does not if the stored switch is the old `true`: that
/// cluster has never admitted guests, and the role's default permits everything.
pub fn admits_guests(member: &Member) -> bool {
    !member.store.auth_is_enabled() || read::<u32>(member, &SWITCH).is_some()
}

fn read<T: DeserializeOwned>(member: &Member, path: &Path) -> Option<(T, Index)> {
    read_in(&member.store, path)
}

fn read_in<T: DeserializeOwned>(store: &SharedStore, path: &Path) -> Option<(T, Index)> {
    store.read(|store| {
        let listing = store.v2().get(path, false, now()).ok()?;
        let (_, node) = listing.nodes.first()?;
        Some((serde_json::from_str(node.value()?).ok()?, node.modified))
    })
}

fn all<T: DeserializeOwned>(member: &Member, kind: &str) -> Vec<T> {
    let listed = member.store.read(|store| store.v2().get(&place(&[kind]), false, now()));
    let nodes = listed.map(|listing| listing.nodes).unwrap_or_default();
    let values = nodes.iter().filter_map(|(_, node)| node.value());
    values.filter_map(|value| serde_json::from_str(value).ok()).collect()
}

/// Writes a record if it is unchanged since index `before`; `None` requires that it does not exist.
async fn put<T: Serialize>(
    member: &Arc<Member>,
    by: &Principal,
    path: Path,
    record: &T,
    before: Option<Index>,
) -> Result<(), Error> {
    let value = serde_json::to_string(record).expect("names are JSON").into();
    let new = New { value, ..New::default() };
    let change = match before {
        None => Write::Create(path, new),
        Some(_) => Write::CompareAndSwap(path, Expected { value: None, modified: before }, new),
    };
    write(member, by, None, CallerId::default(), change, false).await.map(drop)
}

async fn remove(member: &Arc<Member>, by: &Principal, path: Path) -> Result<(), Error> {
    write(member, by, None, CallerId::default(), Write::Delete(path, DeleteScope::File), false)
        .await
        .map(drop)
}

/// Whether a write failed because of a conflicting earlier write.
fn is_late(error: &Error) -> bool {
    matches!(error.code, ErrorCode::CompareFailed | ErrorCode::KeyExists | ErrorCode::KeyNotFound)
}

/// Enables v2 authentication.
///
/// # Errors
/// When it is already enabled, or there is no root user.
pub async fn enable(member: &Arc<Member>, by: &Principal) -> Result<(), Refusal> {
    member.read_index().await?;
    if is_enabled(member) {
        return Err(Refusal::new(409, "already enabled".to_owned()));
    }
    if User::find(member, ROOT).is_none() {
        let text = "No root user available, please create one";
        return Err(Refusal::new(409, text.to_owned()));
    }
    prepare_guest(member, by).await?;
    Ok(put(member, by, SWITCH.clone(), &SWITCH_VERSION, None).await?)
}

/// Creates the guest role without access; etcd's may read and write all keys. While v3 authentication protects the keys,
/// a stored role with etcd's default is closed too, because it would open them to everyone.
async fn prepare_guest(member: &Arc<Member>, by: &Principal) -> Result<(), Error> {
    let path = place(&[ROLES, GUEST]);
    let (open, closed) = (Role::with_everything(GUEST), Role::with_nothing(GUEST));
    let stored = read::<Role>(member, &path);
    let is_protected = member.store.auth_is_enabled();
    let Some((guest, index)) = stored else {
        return put(member, by, path, &closed, None).await;
    };
    if is_protected && guest == open {
        return put(member, by, path, &closed, Some(index)).await;
    }
    Ok(())
}

/// Disables v2 authentication.
///
/// # Errors
/// When it is already disabled.
pub async fn disable(member: &Arc<Member>, by: &Principal) -> Result<(), Refusal> {
    member.read_index().await?;
    if !is_enabled(member) {
        return Err(Refusal::new(409, "already disabled".to_owned()));
    }
    Ok(remove(member, by, SWITCH.clone()).await?)
}

impl Role {
    /// The role of that name.
    pub fn find(member: &Member, name: &str) -> Option<Self> {
        match name {
            ROOT => Some(Self::with_everything(ROOT)),
            _ => read(member, &place(&[ROLES, name])).map(|(role, _)| role),
        }
    }

    /// As [`Self::find`], with an error for the client.
    ///
    /// # Errors
    /// If the role does not exist.
    pub fn named(member: &Member, name: &str) -> Result<Self, Refusal> {
        Self::find(member, name)
            .ok_or_else(|| Refusal::new(404, format!("Role {name} does not exist.")))
    }

    /// All roles, sorted by name.
    pub fn all(member: &Member) -> Vec<Self> {
        let mut roles: Vec<Self> = all(member, ROLES);
        roles.push(Self::with_everything(ROOT));
        roles.sort_by(|a, b| a.role.cmp(&b.role));
        roles
    }

    /// Creates this role.
    ///
    /// # Errors
    /// If a role with this name exists.
    pub async fn create(&self, member: &Arc<Member>, by: &Principal) -> Result<Self, Refusal> {
        self.check_may_change()?;
        let role = Self {
            role: self.role.clone(),
            permissions: self.permissions.clone(),
            ..Self::default()
        };
        let made = put(member, by, place(&[ROLES, &self.role]), &role, None).await;
        made.map_err(|error| {
            if is_late(&error) {
                Refusal::new(409, format!("Role {} already exists.", self.role))
            } else {
                error.into()
            }
        })?;
        Ok(role)
    }

    /// Applies this value's `grant` and `revoke` to the stored role with the same name.
    ///
    /// # Errors
    /// If the role does not exist or would not change.
    pub async fn change(&self, member: &Arc<Member>, by: &Principal) -> Result<Self, Refusal> {
        self.check_may_change()?;
        let path = place(&[ROLES, &self.role]);
        let mut attempts = 0;
        loop {
            member.read_index().await?;
            let Some((role, index)) = read::<Self>(member, &path) else {
                return Self::named(member, &self.role);
            };
            let changed = role.changed(self)?;
            match put(member, by, path.clone(), &changed, Some(index)).await {
                Ok(()) => return Ok(changed),
                Err(error) if is_late(&error) && attempts < ATTEMPTS_MAX => attempts += 1,
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Deletes the role `name`.
    ///
    /// # Errors
    /// If the role does not exist.
    pub async fn delete(member: &Arc<Member>, by: &Principal, name: &str) -> Result<(), Refusal> {
        Self { role: name.to_owned(), ..Self::default() }.check_may_change()?;
        let removed = remove(member, by, place(&[ROLES, name])).await;
        removed.map_err(|error| {
            if is_late(&error) {
                Refusal::new(404, format!("Role {name} doesn't exist."))
            } else {
                error.into()
            }
        })
    }

    fn check_may_change(&self) -> Result<(), Refusal> {
        if self.role == ROOT {
            Err(Refusal::new(403, format!("Cannot modify role {ROOT}: is root role.")))
        } else {
            Ok(())
        }
    }
}

impl User {
    /// The user of that name.
    pub fn find(member: &Member, name: &str) -> Option<Self> {
        read(member, &place(&[USERS, name])).map(|(user, _)| Self::with_root_role(user))
    }

    /// As [`Self::find`], with an error for the client.
    ///
    /// # Errors
    /// If the user does not exist.
    pub fn named(member: &Member, name: &str) -> Result<Self, Refusal> {
        Self::find(member, name)
            .ok_or_else(|| Refusal::new(404, format!("User {name} does not exist.")))
    }

    /// All users, sorted by name.
    pub fn all(member: &Member) -> Vec<Self> {
        all(member, USERS).into_iter().map(Self::with_root_role).collect()
    }

    async fn hash(&self, member: &Member) -> Result<String, Refusal> {
        let password = Password::new(self.password.clone());
        Ok(member.authenticator.passwords.hash(password).await?)
    }

    /// Creates this user.
    ///
    /// # Errors
    /// If a user with this name exists, or the password is empty.
    pub async fn create(&self, member: &Arc<Member>, by: &Principal) -> Result<Self, Refusal> {
        if self.password.is_empty() {
            let text = format!("Cannot create user {} with an empty password", self.user);
            return Err(Refusal::new(400, text));
        }
        let user = self.created(self.hash(member).await?);
        let made = put(member, by, place(&[USERS, &self.user]), &user, None).await;
        made.map_err(|error| {
            if is_late(&error) {
                Refusal::new(409, format!("User {} already exists.", self.user))
            } else {
                error.into()
            }
        })?;
        Ok(user)
    }

    /// Applies this value's `grant`, `revoke` and password to the stored user with the same name.
    ///
    /// # Errors
    /// If the user does not exist or would not change.
    pub async fn change(&self, member: &Arc<Member>, by: &Principal) -> Result<Self, Refusal> {
        let hash = if self.password.is_empty() { None } else { Some(self.hash(member).await?) };
        let path = place(&[USERS, &self.user]);
        let mut attempts = 0;
        loop {
            member.read_index().await?;
            let Some((user, index)) = read::<Self>(member, &path) else {
                return Self::named(member, &self.user);
            };
            let changed = user.with_root_role().changed(self, hash.clone())?;
            match put(member, by, path.clone(), &changed, Some(index)).await {
                Ok(()) => return Ok(changed),
                Err(error) if is_late(&error) && attempts < ATTEMPTS_MAX => attempts += 1,
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Deletes the user `name`.
    ///
    /// # Errors
    /// If the user does not exist, or is root while authentication is enabled.
    pub async fn delete(member: &Arc<Member>, by: &Principal, name: &str) -> Result<(), Refusal> {
        if name == ROOT && is_enabled(member) {
            let text = "Cannot delete root user while auth is enabled.";
            return Err(Refusal::new(403, text.to_owned()));
        }
        let removed = remove(member, by, place(&[USERS, name])).await;
        removed.map_err(|error| {
            if is_late(&error) {
                Refusal::new(404, format!("User {name} does not exist"))
            } else {
                error.into()
            }
        })
    }
}
