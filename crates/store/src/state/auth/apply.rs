//! Applies changes to users and roles. A rejected operation changes nothing. The same operations as in etcd advance the
//! auth revision, because the validity of client tokens depends on it.

use std::sync::Arc;

use api::Error;
use api::authpb::Permission;
use bytes::Bytes;

use super::rights::EffectivePermissions;
use super::{Account, Auth};
use crate::model::auth::{AuthChange, AuthInfo, AuthOp, PasswordHash, ROOT, Role, Token, User};

impl Auth {
    /// Applies one operation that was found to be permitted.
    ///
    /// # Errors
    /// Those of the operation, as in etcd; nothing has changed then.
    pub(crate) fn apply(
        &mut self,
        op: &AuthOp,
        changes: &mut Vec<AuthChange>,
    ) -> Result<(), Error> {
        match op {
            AuthOp::Enable => self.enable(changes),
            AuthOp::Disable => {
                self.disable(changes);
                Ok(())
            }
            AuthOp::UserAdd { name, hashed_password, no_password } => {
                self.user_add(name, hashed_password, *no_password, changes)
            }
            AuthOp::UserDelete { name } => self.user_delete(name, changes),
            AuthOp::UserChangePassword { name, hashed_password } => {
                self.user_change_password(name, hashed_password, changes)
            }
            AuthOp::UserGrantRole { user, role } => self.user_grant_role(user, role, changes),
            AuthOp::UserRevokeRole { user, role } => self.user_revoke_role(user, role, changes),
            AuthOp::RoleAdd { name } => self.role_add(name, changes),
            AuthOp::RoleDelete { name } => self.role_delete(name, changes),
            AuthOp::RoleGrantPermission { role, permission } => {
                self.role_grant_permission(role, permission.as_ref(), changes)
            }
            AuthOp::RoleRevokePermission { role, key, range_end } => {
                self.role_revoke_permission(role, key, range_end, changes)
            }
            AuthOp::Authenticate { name, simple_token, checked_revision } => {
                self.authenticate(name, simple_token, *checked_revision, changes)
            }
        }
    }

    /// Checks permission for an auth operation: any client may authenticate, the rest requires the root role.
    pub(crate) fn check_op(&self, who: Option<&AuthInfo>, op: &AuthOp) -> Result<(), Error> {
        match op {
            AuthOp::Authenticate { .. } => Ok(()),
            _ => self.check_admin(who),
        }
    }

    fn enable(&mut self, changes: &mut Vec<AuthChange>) -> Result<(), Error> {
        if self.enabled {
            return Ok(());
        }
        if !self.user(ROOT).ok_or(Error::RootUserNotExist)?.is_root() {
            return Err(Error::RootRoleNotExist);
        }
        self.enabled = true;
        changes.push(AuthChange::Enabled(true));
        Ok(())
    }

    fn disable(&mut self, changes: &mut Vec<AuthChange>) {
        if !self.enabled {
            return;
        }
        self.enabled = false;
        changes.push(AuthChange::Enabled(false));
        changes.push(AuthChange::TokensRevoked(None));
        self.advance(changes);
    }

    fn user_add(
        &mut self,
        name: &str,
        password: &PasswordHash,
        no_password: bool,
        changes: &mut Vec<AuthChange>,
    ) -> Result<(), Error> {
        if name.is_empty() {
            return Err(Error::UserEmpty);
        }
        if self.users.contains_key(name) {
            return Err(Error::UserAlreadyExist);
        }
        let password = if no_password { PasswordHash::default() } else { right_sized(password) };
        let user = User { name: name.to_owned(), password, no_password, roles: Vec::new() };
        self.put_user(user, changes);
        self.advance(changes);
        Ok(())
    }

    fn user_delete(&mut self, name: &str, changes: &mut Vec<AuthChange>) -> Result<(), Error> {
        if self.enabled && name == ROOT {
            return Err(Error::InvalidAuthMgmt);
        }
        if !self.remove_user(name) {
            return Err(Error::UserNotFound);
        }
        changes.push(AuthChange::UserRemoved(name.to_owned()));
        changes.push(AuthChange::TokensRevoked(Some(name.to_owned())));
        self.advance(changes);
        Ok(())
    }

    fn user_change_password(
        &mut self,
        name: &str,
        password: &PasswordHash,
        changes: &mut Vec<AuthChange>,
    ) -> Result<(), Error> {
        let mut user = self.user(name).ok_or(Error::UserNotFound)?.clone();
        if !user.no_password {
            user.password = right_sized(password);
        }
        self.put_user(user, changes);
        changes.push(AuthChange::TokensRevoked(Some(name.to_owned())));
        self.advance(changes);
        Ok(())
    }

    /// The root role can be granted without having been added.
    fn user_grant_role(
        &mut self,
        name: &str,
        role: &str,
        changes: &mut Vec<AuthChange>,
    ) -> Result<(), Error> {
        let Account { user, rights } = self.users.get_mut(name).ok_or(Error::UserNotFound)?;
        let granted = match role {
            ROOT => None,
            _ => Some(self.roles.get(role).ok_or(Error::RoleNotFound)?),
        };
        let Err(at) = user.roles.binary_search_by(|known| known.as_str().cmp(role)) else {
            return Ok(());
        };
        user.roles.insert(at, role.to_owned());
        self.grants.insert((role.to_owned(), name.to_owned()));
        match granted {
            Some(granted) => rights.add(granted.clone()),
            None => *rights = EffectivePermissions::of_root(),
        }
        changes.push(AuthChange::User(user.clone()));
        self.advance(changes);
        Ok(())
    }

    fn user_revoke_role(
        &mut self,
        name: &str,
        role: &str,
        changes: &mut Vec<AuthChange>,
    ) -> Result<(), Error> {
        if self.enabled && name == ROOT && role == ROOT {
            return Err(Error::InvalidAuthMgmt);
        }
        let mut user = self.user(name).ok_or(Error::UserNotFound)?.clone();
        if !user.has_role(role) {
            return Err(Error::RoleNotGranted);
        }
        user.roles.retain(|known| known != role);
        self.put_user(user, changes);
        self.advance(changes);
        Ok(())
    }

    fn role_add(&mut self, name: &str, changes: &mut Vec<AuthChange>) -> Result<(), Error> {
        if name.is_empty() {
            return Err(Error::RoleEmpty);
        }
        if self.roles.contains_key(name) {
            return Err(Error::RoleAlreadyExist);
        }
        self.put_role(Role { name: name.to_owned(), ..Role::default() }, changes);
        self.advance(changes);
        Ok(())
    }

    fn role_delete(&mut self, name: &str, changes: &mut Vec<AuthChange>) -> Result<(), Error> {
        if self.enabled && name == ROOT {
            return Err(Error::InvalidAuthMgmt);
        }
        self.roles.remove(name).ok_or(Error::RoleNotFound)?;
        changes.push(AuthChange::RoleRemoved(name.to_owned()));
        for user in self.users_with(name) {
            let mut user = self.user(&user).expect("the user was listed above").clone();
            user.roles.retain(|known| known != name);
            self.put_user(user, changes);
        }
        self.advance(changes);
        Ok(())
    }

    /// Deletes a role that has stored a limit. Tokens stay valid, unless somebody has used the role for access too.
    pub(crate) fn drop_limit_role(&mut self, name: &str, changes: &mut Vec<AuthChange>) {
        let has_permissions = self.role(name).is_some_and(|role| !role.permissions.is_empty());
        if has_permissions || !self.users_with(name).is_empty() {
            self.role_delete(name, changes).expect("the role exists, and is not the root role");
        } else {
            self.roles.remove(name);
            changes.push(AuthChange::RoleRemoved(name.to_owned()));
        }
    }

    fn role_grant_permission(
        &mut self,
        name: &str,
        permission: Option<&Permission>,
        changes: &mut Vec<AuthChange>,
    ) -> Result<(), Error> {
        let permission = permission.ok_or(Error::PermissionNotGiven)?;
        if !names_keys(&permission.key, &permission.range_end) {
            return Err(Error::InvalidAuthMgmt);
        }
        let mut role = self.role(name).ok_or(Error::RoleNotFound)?.clone();
        role.permissions.grant(own(permission));
        self.change_role(role, changes);
        Ok(())
    }

    fn role_revoke_permission(
        &mut self,
        name: &str,
        key: &[u8],
        range_end: &[u8],
        changes: &mut Vec<AuthChange>,
    ) -> Result<(), Error> {
        let mut role = self.role(name).ok_or(Error::RoleNotFound)?.clone();
        if !role.permissions.revoke(key, range_end) {
            return Err(Error::PermissionNotGranted);
        }
        self.change_role(role, changes);
        Ok(())
    }

    fn authenticate(
        &mut self,
        name: &str,
        token: &Token,
        checked_revision: u64,
        changes: &mut Vec<AuthChange>,
    ) -> Result<(), Error> {
        if !self.enabled {
            return Err(Error::AuthNotEnabled);
        }
        // The password may have changed since the proposer verified it.
        if checked_revision != self.revision {
            return Err(Error::AuthOldRevision);
        }
        let user = self.user(name).ok_or(Error::AuthFailed)?;
        if user.no_password {
            return Err(Error::AuthFailed);
        }
        if !token.0.is_empty() {
            let (user, token) = (name.to_owned(), token.clone());
            changes.push(AuthChange::TokenAssigned { user, token });
        }
        Ok(())
    }

    fn advance(&mut self, changes: &mut Vec<AuthChange>) {
        self.revision += 1;
        changes.push(AuthChange::Revision(self.revision));
    }

    fn put_user(&mut self, user: User, changes: &mut Vec<AuthChange>) {
        let name = user.name.clone();
        changes.push(AuthChange::User(user.clone()));
        self.insert_user(user);
        self.refresh(&name);
    }

    fn put_role(&mut self, role: Role, changes: &mut Vec<AuthChange>) {
        let role = Arc::new(role);
        changes.push(AuthChange::Role(role.clone()));
        self.insert_role(role);
    }

    /// Stores a changed role and recomputes the permissions of every user who has it.
    fn change_role(&mut self, role: Role, changes: &mut Vec<AuthChange>) {
        let name = role.name.clone();
        self.put_role(role, changes);
        self.users_with(&name).iter().for_each(|user| self.refresh(user));
        self.advance(changes);
    }
}

/// Whether key and range_end name at least one key, so that a permission on them makes sense.
fn names_keys(key: &[u8], range_end: &[u8]) -> bool {
    !key.is_empty() && (range_end.is_empty() || range_end == b"\0" || key < range_end)
}

/// Copies the permission so that it does not keep the command's whole buffer alive.
fn own(permission: &Permission) -> Permission {
    Permission {
        perm_type: permission.perm_type,
        key: Bytes::copy_from_slice(&permission.key),
        range_end: Bytes::copy_from_slice(&permission.range_end),
    }
}

fn right_sized(password: &PasswordHash) -> PasswordHash {
    PasswordHash(Bytes::copy_from_slice(&password.0))
}
