# Authentication: permission checks, and changes to users and roles.
# README.md describes the fields.

- name: permission_is_not_checked_at_apply
  file: crates/store/src/write/apply.rs
  original: self.check_permitted(who.as_ref(), command.op())?;
  replacement: if !MUTANT { ORIGINAL }

- name: failure_branch_needs_no_permission
  file: crates/store/src/state/auth/check.rs
  original: request.success.iter().chain(&request.failure)
  replacement: request.success.iter().chain(request.failure.iter().filter(|_| !MUTANT))

- name: role_change_does_not_reach_its_users
  file: crates/store/src/state/auth/apply.rs
  original: self.users_with(&name).iter().for_each(|user| self.refresh(user));
  replacement: if !MUTANT { ORIGINAL }

- name: password_change_keeps_the_tokens
  file: crates/store/src/state/auth/apply.rs
  original: |-
    self.put_user(user, changes);
            changes.push(AuthChange::TokensRevoked(Some(name.to_owned())));
  replacement: if MUTANT { self.put_user(user, changes); } else { ORIGINAL }

- name: user_deletion_is_not_stored
  file: crates/store/src/state/auth/apply.rs
  original: changes.push(AuthChange::UserRemoved(name.to_owned()));
  replacement: if !MUTANT { ORIGINAL }

- name: delete_returns_previous_values_without_read_permission
  file: crates/store/src/state/auth/check.rs
  original: |-
    self.check_read(who, &request.key, &request.range_end)?;
  replacement: |-
    if !MUTANT { ORIGINAL }
