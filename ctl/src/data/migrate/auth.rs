//! Synchronizes the target's users and roles with the source's.
//!
//! This runs once, at the end: watches do not report auth changes, and only a snapshot contains the password hashes.

use std::collections::BTreeMap;
use std::path::Path;

use api::Version;
use api::authpb::{Permission, User, UserAddOptions};
use api::etcdserverpb::*;
use backup::{BackupFile, ReadError};
use base64::prelude::{BASE64_STANDARD, Engine};
use client::MIGRATION_ROLE;
use tokio::try_join;

use super::limits::is_limit;
use super::seed::download;
use super::side::{AttemptError, ClusterClient};
use super::{blocking, failed, say};

/// The changes that end this run's own access to the target, and so come last.
pub struct Login {
    password: Option<AuthUserChangePasswordRequest>,
    enables: bool,
}

impl Login {
    /// Applies the deferred password change and enables authentication, as needed.
    pub async fn apply(self, target: &ClusterClient) -> Result<(), AttemptError> {
        if let Some(request) = &self.password {
            target.ask(request).await?;
        }
        if self.enables {
            target.ask(&AuthEnableRequest {}).await?;
        }
        Ok(())
    }
}

#[derive(Default)]
struct State {
    is_enabled: bool,
    users: BTreeMap<String, User>,
    roles: BTreeMap<String, Vec<Permission>>,
}

/// Applies the differences in users and roles, except for the deferred changes that it returns. Safe to repeat after an
/// interruption at any point.
pub async fn copy(
    source: &ClusterClient,
    target: &ClusterClient,
    beside: &Path,
    keeps_passwords: bool,
) -> Result<Login, AttemptError> {
    let (wanted, mut found) =
        try_join!(read(source, beside, "source"), read(target, beside, "target"))?;
    // A user's no-password option cannot be changed, so a user for whom it differs is deleted and recreated.
    let is_stale = |name: &String, user: &mut User| {
        wanted.users.get(name).is_none_or(|it| has_password(it) != has_password(user))
    };
    let mut stale = Vec::new();
    found.users.retain(|name, user| {
        if is_stale(name, user) {
            stale.push(name.clone());
        }
        !is_stale(name, user)
    });
    let passwords = passwords(&wanted, &found, keeps_passwords);
    check_takes_hashes(target, &passwords).await?;
    if found.is_enabled && !wanted.is_enabled {
        say("warning: disabling authentication on the target to match the source")?;
        target.ask(&AuthDisableRequest {}).await?;
    }
    for name in stale {
        target.ask(&AuthUserDeleteRequest { name }).await?;
    }
    for (name, permissions) in &wanted.roles {
        copy_role(target, name, permissions, found.roles.get(name)).await?;
    }
    for (name, user) in &wanted.users {
        copy_user(target, name, user, found.users.get(name)).await?;
    }
    for role in found.roles.into_keys().filter(|role| !wanted.roles.contains_key(role)) {
        target.ask(&AuthRoleDeleteRequest { role }).await?;
    }
    let mut login = Login { password: None, enables: wanted.is_enabled && !found.is_enabled };
    for request in passwords {
        if target.user.as_ref() == Some(&request.name) {
            login.password = Some(request);
        } else {
            target.ask(&request).await?;
        }
    }
    Ok(login)
}

async fn read(side: &ClusterClient, beside: &Path, suffix: &str) -> Result<State, AttemptError> {
    let roles = side.ask(&AuthRoleListRequest {}).await?.roles;
    if !roles.iter().any(|role| is_ordinary(role))
        && side.ask(&AuthUserListRequest {}).await?.users.is_empty()
    {
        return Ok(State::default());
    }
    let snapshot = download(side, beside, suffix).await?;
    Ok(blocking(move || parse(snapshot.path()).map_err(failed)).await?)
}

fn parse(snapshot: &Path) -> Result<State, ReadError> {
    let file = BackupFile::open(snapshot)?;
    let roles = file.roles()?.into_iter().filter(|role| is_ordinary(&role.name));
    Ok(State {
        is_enabled: file.auth()?.is_enabled,
        users: file.users()?.iter().map(|user| (user.name.clone(), user.to_message())).collect(),
        roles: roles.map(|role| (role.name, role.permissions.to_vec())).collect(),
    })
}

/// Whether a role is about access. The marker and the limits are handled separately.
fn is_ordinary(role: &str) -> bool {
    role != MIGRATION_ROLE && !is_limit(role)
}

fn has_password(user: &User) -> bool {
    !user.options.is_some_and(|options| options.no_password)
}

fn passwords(wanted: &State, found: &State, keeps: bool) -> Vec<AuthUserChangePasswordRequest> {
    let changed = wanted
        .users
        .iter()
        .filter(|(name, user)| must_set_password(user, found.users.get(*name), keeps));
    let requests = changed.map(|(name, user)| AuthUserChangePasswordRequest {
        name: name.clone(),
        password: String::new(),
        hashed_password: BASE64_STANDARD.encode(&user.password),
    });
    requests.collect()
}

/// Whether the target gets the password hash of the source's user.
fn must_set_password(in_source: &User, in_target: Option<&User>, keeps_passwords: bool) -> bool {
    if !has_password(in_source) {
        return false;
    }
    let Some(in_target) = in_target else {
        return true;
    };
    !keeps_passwords && in_target.password != in_source.password
}

/// Fails if password hashes must be set on a target older than 3.5: etcd 3.4 would ignore the hash and set an empty
/// password.
async fn check_takes_hashes(
    target: &ClusterClient,
    passwords: &[AuthUserChangePasswordRequest],
) -> Result<(), AttemptError> {
    let version = target.ask(&StatusRequest {}).await?.version;
    if passwords.is_empty() || Version::parse(&version) >= Version::parse("3.5") {
        return Ok(());
    }
    let names: Vec<_> = passwords.iter().map(|request| request.name.as_str()).collect();
    Err(AttemptError::fatal(format!(
        "cannot copy the changed passwords of {} to etcd {version} (set them on the target with `user add` \
         or `user passwd`, then rerun with --keep-passwords)",
        names.join(", ")
    )))
}

async fn copy_role(
    target: &ClusterClient,
    name: &str,
    wanted: &[Permission],
    found: Option<&Vec<Permission>>,
) -> Result<(), AttemptError> {
    if found.is_none() {
        target.ask(&AuthRoleAddRequest { name: name.into() }).await?;
    }
    let mut found = found.cloned().unwrap_or_default();
    while let Some(Permission { key, range_end, .. }) =
        found.iter().find(|it| !wanted.contains(it)).cloned()
    {
        found.retain(|it| it.key != key || it.range_end != range_end);
        target.ask(&AuthRoleRevokePermissionRequest { role: name.into(), key, range_end }).await?;
    }
    for permission in wanted.iter().filter(|it| !found.contains(it)) {
        let perm = Some(permission.clone());
        target.ask(&AuthRoleGrantPermissionRequest { name: name.into(), perm }).await?;
    }
    Ok(())
}

async fn copy_user(
    target: &ClusterClient,
    name: &str,
    wanted: &User,
    found: Option<&User>,
) -> Result<(), AttemptError> {
    if found.is_none() {
        // A hash can be set only by a password change, so the user starts with a random password.
        let password = has_password(wanted).then(|| format!("{:x}", rand::random::<u128>()));
        let options = Some(UserAddOptions { no_password: password.is_none() });
        let password = password.unwrap_or_default();
        target
            .ask(&AuthUserAddRequest { name: name.into(), password, options, ..Default::default() })
            .await?;
    }
    let roles = found.map_or(&[][..], |user| &user.roles);
    for role in
        wanted.roles.iter().filter(|role| is_ordinary(role) && !roles.contains(role)).cloned()
    {
        target.ask(&AuthUserGrantRoleRequest { user: name.into(), role }).await?;
    }
    for role in roles.iter().filter(|role| !wanted.roles.contains(role)).cloned() {
        target.ask(&AuthUserRevokeRoleRequest { name: name.into(), role }).await?;
    }
    Ok(())
}
