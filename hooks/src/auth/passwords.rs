//! The generated passwords, in a secret of the application.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use juju::{Level, Scope, SecretContent, SecretOptions, SecretRef, SecretView, Tools};

use super::options::RootPassword;
use super::state::{BACKUP_USER, ROOT};
use super::users::StoreAuth;
use crate::certificates::credentials::RedactedString;
use crate::error::Error;
use crate::files::FileError;
use crate::run::Unit;

/// Label of the secret, whose keys are user names. The secret outlives option `auth`, as the user `root` does.
const LABEL: &str = "quorate-passwords";

/// Passwords of the charm's users.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Passwords {
    /// `None` leaves root's password as it is.
    pub(super) root: Option<RedactedString>,
    pub(super) backup: RedactedString,
}

impl Passwords {
    /// The passwords that the store must have, given these generated ones.
    pub(super) fn for_store(self, option: &RootPassword, store: &StoreAuth) -> Self {
        let root = match option {
            RootPassword::Given(password) => Some(password.clone()),
            _ => self.root.filter(|_| is_root_generated(option, store)),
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

/// `name:password` of the user for backups, while the charm manages authentication.
///
/// # Errors
///
/// When a hook tool fails.
pub(crate) fn backup_login(unit: &Unit) -> Result<Option<String>, Error> {
    if !super::is_enabled(unit)? {
        return Ok(None);
    }
    Ok(read(&unit.tools)?.map(|passwords| format!("{BACKUP_USER}:{}", passwords.backup.0)))
}

/// The generated passwords; `None` before the secret exists.
pub(super) fn read(tools: &Tools) -> Result<Option<Passwords>, Error> {
    let content = match tools.secret_get(&SecretRef::Label(LABEL.to_owned()), SecretView::Peek) {
        Err(juju::Error::Failed { stderr, .. }) if stderr.contains("not found") => return Ok(None),
        content => content?,
    };
    let of = |user| content.get(user).map(|password| RedactedString(password.to_owned()));
    Ok(of(BACKUP_USER).map(|backup| Passwords { root: of(ROOT), backup }))
}

/// Generates what is missing, and returns the passwords that the store must have. The secret has the key `root` only
/// while that password is in force. Juju leader only.
pub(super) fn provide(
    tools: &Tools,
    option: &RootPassword,
    store: &StoreAuth,
) -> Result<Passwords, Error> {
    let found = read(tools)?;
    let (root, backup) = found.clone().map_or((None, None), |one| (one.root, Some(one.backup)));
    let root = match option {
        _ if is_root_generated(option, store) => Some(root.map_or_else(generate, Ok)?),
        RootPassword::Invalid(_) => root,
        _ => None,
    };
    let passwords = Passwords { root, backup: backup.map_or_else(generate, Ok)? };
    if found.as_ref() != Some(&passwords) {
        write(tools, &passwords, found.is_some())?;
    }
    Ok(passwords.for_store(option, store))
}

fn write(tools: &Tools, passwords: &Passwords, exists: bool) -> Result<(), Error> {
    let mut values = BTreeMap::from([(BACKUP_USER.to_owned(), passwords.backup.0.clone())]);
    values.extend(passwords.root.iter().map(|root| (ROOT.to_owned(), root.0.clone())));
    let (content, mut options) = (SecretContent::new(values)?, SecretOptions::owned_by(Scope::App));
    let id = if exists {
        let id = tools.secret_info_get(&SecretRef::Label(LABEL.to_owned()))?.id;
        tools.secret_set(&id, &content, &options)?;
        id
    } else {
        options.label = Some(LABEL.to_owned());
        tools.secret_add(&content, &options)?
    };
    Ok(tools
        .juju_log(Level::Info, &format!("generated passwords: juju show-secret --reveal {id}"))?)
}

fn generate() -> Result<RedactedString, FileError> {
    Ok(RedactedString(format!("{:032x}", u128::from_le_bytes(random_bytes()?))))
}

/// Bytes from the kernel's random number generator.
pub(crate) fn random_bytes<const N: usize>() -> Result<[u8; N], FileError> {
    let (path, mut bytes) = (Path::new("/dev/urandom"), [0; N]);
    let read = |mut file: File| file.read_exact(&mut bytes);
    File::open(path).and_then(read).map_err(FileError::of("read", path))?;
    Ok(bytes)
}
