//! The files in which the charm keeps its unit's state and credentials between hooks. Only root can read them.

use std::path::Path;

use super::files::{self, PRIVATE_MODE};
use super::unit::Unit;
use crate::model::credentials::CredentialStore;
use crate::model::error::FileError;
use crate::model::stored_state::StoredState;

impl Unit {
    /// Reads the stored state. Returns the default if the file is missing or in an unknown format, because the charm can
    /// work without it.
    pub(crate) fn stored(&self) -> Result<StoredState, FileError> {
        let text = files::read(&self.paths.stored_state())?.unwrap_or_default();
        Ok(serde_json::from_str(&text).unwrap_or_default())
    }

    /// Writes the stored state atomically.
    pub(crate) fn save(&self, stored: &StoredState) -> Result<(), FileError> {
        let text =
            serde_json::to_string_pretty(stored).expect("the state always serializes to JSON");
        files::write(&self.paths.stored_state(), &text, PRIVATE_MODE).map(drop)
    }
}

impl CredentialStore {
    /// Reads the store. Returns an empty store if the file is missing or in an unknown format.
    ///
    /// # Errors
    ///
    /// When the file cannot be read.
    pub fn read(path: &Path) -> Result<Self, FileError> {
        let text = files::read(path)?.unwrap_or_default();
        Ok(Self::from_text(&text))
    }

    /// Writes the store, or removes the file if the store is empty.
    ///
    /// # Errors
    ///
    /// When the file cannot be written or removed.
    pub fn write(&self, path: &Path) -> Result<(), FileError> {
        if *self == Self::default() {
            return files::remove(path);
        }
        files::write(path, &self.text(), PRIVATE_MODE).map(drop)
    }
}
#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::model::credentials::{
        Credential, Issuer, KeyKind, MEMBER, RedactedString, Request, SubjectNames,
    };

    #[test]
    fn private_keys_are_readable_only_by_root_and_hidden_from_debug() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("certificates.json");
        let names = SubjectNames { common_name: "etcd".into(), sans: vec![] };
        let key = RedactedString("s3cret".into());
        let (text, kind) = ("csr".into(), KeyKind::Ecdsa);
        let request = Request { issuer: Issuer::Own, names, key, text, kind, replaces: None };
        let credential = Credential { request: Some(request), ..Credential::default() };
        let store = CredentialStore {
            credentials: [(MEMBER.to_owned(), credential)].into(),
            ..CredentialStore::default()
        };
        store.write(&path).unwrap();
        assert_eq!(CredentialStore::read(&path).unwrap(), store);
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert!(!format!("{store:?}").contains("s3cret"));
        assert_eq!(CredentialStore::from_text(&store.text()), store);
        CredentialStore::default().write(&path).unwrap();
        assert!(!path.exists());
    }
}
