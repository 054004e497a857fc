//! Which passwords the charm's users have. The generated ones are in a secret of the application.

use super::options::RootPassword;
use super::users::{StoreAuth, UserOwnership};
use crate::model::auth::Passwords;

impl Passwords {
    /// The passwords that the store must have, given these generated ones.
    pub(super) fn for_store(self, option: &RootPassword, store: &StoreAuth) -> Self {
        let root = match option {
            RootPassword::Given(password) => Some(password.clone()),
            _ if is_root_generated(option, store) => self.root,
            _ => None,
        };
        Self { root, ..self }
    }
}

/// A generated password never replaces that of an operator who enabled authentication by hand, nor one whose secret
/// has become unreadable.
fn is_root_generated(option: &RootPassword, store: &StoreAuth) -> bool {
    match option {
        RootPassword::Given(_) => false,
        RootPassword::Unset => !store.is_enabled_by_hand(),
        RootPassword::Invalid(_) => !store.enabled,
    }
}

/// The content of the secret: the passwords that it has, and `fresh` ones for those that are missing. It has the key
/// `root` only while that password is in force.
pub(super) fn generated(
    found: Option<&Passwords>,
    fresh: &Passwords,
    option: &RootPassword,
    store: &StoreAuth,
) -> Passwords {
    let root = found.and_then(|one| one.root.clone());
    let root = match option {
        _ if is_root_generated(option, store) => root.or_else(|| fresh.root.clone()),
        RootPassword::Invalid(_) => root,
        _ => None,
    };
    Passwords { root, backup: found.unwrap_or(fresh).backup.clone() }
}
