//! Where v2 users and roles are kept in the tree. Clients cannot access these paths.

use crate::model::v2::{AUTH_DIRECTORY, Path, Write};

/// The file that exists while v2 authentication is enabled.
pub const ENABLED: &str = "enabled";
/// The directory of users, each a file of JSON.
pub const USERS: &str = "users";
/// The directory of roles, each a file of JSON.
pub const ROLES: &str = "roles";

/// The value of [`ENABLED`]. Old data has `true` instead.
pub const SWITCH_VERSION: u32 = 2;

/// The path of `parts` below the directory of all auth records.
pub fn place(parts: &[&str]) -> Path {
    parts.iter().fold(Path::root().child(AUTH_DIRECTORY), |path, part| path.child(part))
}

/// Whether `write` changes a user, a role or the switch.
pub fn is_changed_by(write: &Write) -> bool {
    match write {
        // The hidden first write creates only the empty directory.
        Write::Create(path, _) if *path == place(&[]) => false,
        Write::Set(path, _)
        | Write::Create(path, _)
        | Write::CompareAndSwap(path, ..)
        | Write::Delete(path, _) => {
            path.as_str().strip_prefix('/').is_some_and(|name| name.starts_with(AUTH_DIRECTORY))
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::v2::New;

    #[test]
    fn creating_the_directory_changes_no_user() {
        let creates = |parts: &[&str]| is_changed_by(&Write::Create(place(parts), New::default()));
        assert!(!creates(&[]));
        assert!(creates(&[USERS, "root"]) && creates(&[ENABLED]));
    }
}
