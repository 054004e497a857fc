//! Secrets (Juju 3 and later). Values travel in files and on standard output, never in arguments.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::secret_files::SecretFiles;
use super::{Scope, Tools, invalid};
use crate::call::Call;
use crate::error::{Error, Result};
use crate::names::{RelationId, SecretId};

/// Keys and values of a secret. Its debug output shows keys only.
///
/// A key begins with a lower-case letter, has at least three lower-case letters and digits, and
/// single hyphens between them.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretContent(BTreeMap<String, String>);

/// A secret's metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretOptions {
    /// A name that the owner chooses for looking up the secret.
    pub label: Option<String>,
    /// A human-readable description.
    pub description: Option<String>,

    /// The owner. Only the Juju leader may create an application-owned secret.
    pub owner: Scope,
}

/// Identifies a secret by ID or by label.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretRef {
    /// By the secret's ID.
    Id(SecretId),
    /// By the caller's own label.
    Label(String),
}

/// Which revision a consumer reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SecretView {
    /// The latest revision, without changing the tracked revision.
    Peek,
    /// The latest revision, which becomes the tracked revision.
    Refresh,
}

/// The metadata that a secret's owner can read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretInfo {
    /// The secret's ID.
    pub id: SecretId,
    /// The newest revision.
    pub revision: u64,

    /// The secret's description; may be empty.
    pub description: String,
    /// True if Juju lists a grant. Before 3.3 it lists none.
    pub is_granted: bool,
}

impl SecretContent {
    /// Validates the keys.
    ///
    /// # Errors
    ///
    /// [`Error::Invalid`] when `content` is empty or a key is malformed.
    pub fn new(content: BTreeMap<String, String>) -> Result<Self> {
        let why = match content.keys().find(|key| !is_key(key)) {
            Some(key) => {
                format!(
                    "`{key}` is not a valid secret key: use at least three characters from a-z and 0-9"
                )
            }
            None if content.is_empty() => "a secret needs at least one key".to_owned(),
            None => return Ok(Self(content)),
        };
        Err(invalid("secret-add", why))
    }

    /// The value of a key.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// Every key and its value, by key.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value.as_str()))
    }
}

impl fmt::Debug for SecretContent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SecretContent").field(&self.0.keys()).finish()
    }
}

impl SecretOptions {
    /// Options with only the owner set.
    pub fn owned_by(owner: Scope) -> Self {
        Self { label: None, description: None, owner }
    }
}

impl Tools {
    /// Creates a secret once the hook succeeds, and returns its ID immediately: `secret-add [--label L] [--description
    /// D] --owner application|unit KEY#file=PATH...`.
    pub fn secret_add(&self, content: &SecretContent, options: &SecretOptions) -> Result<SecretId> {
        let tool = "secret-add";
        let files = self.secret_files(tool, content)?;
        let output = with_files(described(self.call(tool), options), content, &files).bytes()?;
        let not_understood = |why: String| Error::UnexpectedOutput { tool, why };
        let id =
            str::from_utf8(&output).map_err(|_| not_understood("it is not UTF-8".to_owned()))?;
        id.trim().parse().map_err(|error: crate::ParseError| not_understood(error.to_string()))
    }

    /// Makes a new revision of a secret when the hook has succeeded: `secret-set [options as in
    /// secret-add] --owner application|unit ID KEY#file=PATH...`.
    pub fn secret_set(
        &self,
        secret: &SecretId,
        content: &SecretContent,
        options: &SecretOptions,
    ) -> Result<()> {
        let tool = "secret-set";
        let files = self.secret_files(tool, content)?;
        let call = described(self.call(tool), options).arg(secret.as_str());
        with_files(call, content, &files).done()
    }

    /// Reads a secret:
    /// `secret-get --format=json [ID] [--label L] [--refresh|--peek]`.
    pub fn secret_get(&self, secret: &SecretRef, view: SecretView) -> Result<SecretContent> {
        let tool = "secret-get";
        let call = named(self.call(tool).arg("--format=json"), secret).arg(match view {
            SecretView::Peek => "--peek",
            SecretView::Refresh => "--refresh",
        });
        // Discard serde's error, which may quote a secret value.
        let content = serde_json::from_slice(&call.bytes()?).ok().map(SecretContent);
        let why = || "expected a map of strings".to_owned();
        content.ok_or_else(|| Error::UnexpectedOutput { tool, why: why() })
    }

    /// Reads the metadata of an owned secret: `secret-info-get --format=json ID|--label L`.
    pub fn secret_info_get(&self, secret: &SecretRef) -> Result<SecretInfo> {
        #[derive(Default, Deserialize)]
        struct Answer {
            revision: u64,
            description: Option<String>,
            access: Option<Vec<IgnoredAny>>,
        }
        let tool = "secret-info-get";
        let answers: Option<BTreeMap<SecretId, Answer>> =
            named(self.call(tool).arg("--format=json"), secret).json()?;
        let why = || "expected one secret, got none".to_owned();
        let (id, answer) = answers
            .and_then(|answers| answers.into_iter().next())
            .ok_or_else(|| Error::UnexpectedOutput { tool, why: why() })?;
        let Answer { revision, description, access } = answer;
        let is_granted = access.is_some_and(|access| !access.is_empty());
        Ok(SecretInfo { id, revision, description: description.unwrap_or_default(), is_granted })
    }

    /// Secrets this application or unit owns: `secret-ids --format=json`.
    pub fn secret_ids(&self) -> Result<Vec<SecretId>> {
        let call = self.call("secret-ids").arg("--format=json");
        Ok(call.json::<Option<_>>()?.unwrap_or_default())
    }

    /// Lets the other side of a relation read a secret when the hook has succeeded: `secret-grant --relation ID SECRET`.
    pub fn secret_grant(&self, secret: &SecretId, relation: &RelationId) -> Result<()> {
        self.call("secret-grant").option("--relation", Some(relation)).arg(secret.as_str()).done()
    }

    /// Removes a secret, or one revision of it, when the hook has succeeded:
    /// `secret-remove SECRET [--revision N]`.
    pub fn secret_remove(&self, secret: &SecretId, revision: Option<u64>) -> Result<()> {
        let call = self.call("secret-remove").arg(secret.as_str());
        call.option("--revision", revision).done()
    }

    fn secret_files(&self, tool: &'static str, content: &SecretContent) -> Result<SecretFiles> {
        SecretFiles::write(&std::env::temp_dir(), content)
            .map_err(|source| Error::NotRun { tool, source })
    }
}

fn described<'a>(call: Call<'a>, options: &SecretOptions) -> Call<'a> {
    let owner = match options.owner {
        Scope::Unit => "unit",
        Scope::App => "application",
    };
    call.option("--label", options.label.as_ref())
        .option("--description", options.description.as_ref())
        .args(["--owner", owner])
}

fn with_files<'a>(call: Call<'a>, content: &SecretContent, files: &SecretFiles) -> Call<'a> {
    let argument = |key: &str| {
        let mut argument = OsString::from(format!("{key}#file="));
        argument.push(files.path(key));
        argument
    };
    content.iter().fold(call, |call, (key, _)| call.arg(argument(key)))
}

fn named<'a>(call: Call<'a>, secret: &SecretRef) -> Call<'a> {
    match secret {
        SecretRef::Id(id) => call.arg(id.as_str()),
        SecretRef::Label(label) => call.option("--label", Some(label)),
    }
}

/// `[a-z](-?[a-z0-9]){2,}`
fn is_key(key: &str) -> bool {
    let is_letter = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    key.starts_with(|c: char| c.is_ascii_lowercase())
        && key.split('-').all(|word| !word.is_empty() && word.bytes().all(is_letter))
        && key.bytes().filter(|byte| *byte != b'-').count() >= 3
}

#[cfg(test)]
mod tests {
    use super::*;

    fn content(key: &str) -> Result<SecretContent> {
        SecretContent::new(BTreeMap::from([(key.to_owned(), "s3cret".to_owned())]))
    }

    #[test]
    fn keys_follow_the_rule_of_juju() {
        for key in ["abc", "a-b-c", "a1b2", "user-password"] {
            assert!(content(key).is_ok(), "{key}");
        }
        for key in ["", "ab", "a-b", "1bc", "a--bc", "abc-", "-abc", "Abc", "a.bc", "../abc"] {
            assert!(content(key).is_err(), "{key}");
        }
        assert!(SecretContent::new(BTreeMap::new()).is_err());
    }

    #[test]
    fn debug_output_shows_keys_and_no_values() {
        let text = format!("{:?}", content("password").unwrap());
        assert!(text.contains("password") && !text.contains("s3cret"), "{text}");
    }
}
