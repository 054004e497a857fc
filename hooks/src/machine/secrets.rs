//! The secrets that this charm owns.
//!
//! An [`OwnedSecret`] is updated in a way that leaves no old keys behind.
//!
//! Old revisions of a secret keep the replaced keys, and removing a revision is unsafe: Juju 3.1 removes it before the
//! hook's new revision exists, which can delete the secret, and every 3.x also removes revisions whose numbers begin
//! with the same digits. So each change creates a new secret and removes the previous one. Two labels alternate; a
//! label is free once its secret is gone.
//!
//! Juju 4 removes a secret some time after the hook, so both labels can exist. A generation number in the content
//! identifies the newer secret, which is updated in place until the other label is free.

use std::collections::BTreeMap;

use juju::{
    Scope, SecretContent, SecretContext, SecretId, SecretOptions, SecretRef, SecretView, Tools,
};

use super::files::{self, PRIVATE_MODE};
use super::unit::Unit;
use crate::model::auth::{BACKUP_USER, Passwords, ROOT};
use crate::model::credentials::RedactedString;
use crate::model::error::Error;

/// Key of the generation number. Secrets of earlier revisions of the charm lack it and count as 0.
const GENERATION: &str = "generation";

/// State of the secret during one hook.
#[derive(Debug)]
pub struct OwnedSecret {
    labels: [&'static str; 2],
    owner: Scope,
    is_read: bool,
    /// For each label, whether a secret had it when the hook began.
    is_taken: [bool; 2],
    current: Option<Current>,
}

/// The newest secret.
#[derive(Debug)]
struct Current {
    /// Index of its label.
    label: usize,
    generation: u64,
    /// The content without the generation number.
    content: SecretContent,
    /// Its ID once this hook has written it. Juju commits the write when the hook succeeds.
    written: Option<SecretId>,
}

impl OwnedSecret {
    /// A secret owned by this unit or, on the Juju leader, by the application.
    pub fn new(labels: [&'static str; 2], owner: Scope) -> Self {
        Self { labels, owner, is_read: false, is_taken: [false; 2], current: None }
    }

    /// Returns the secret's content.
    pub fn read(&mut self, tools: &Tools) -> Result<Option<&SecretContent>, Error> {
        if !self.is_read {
            for (label, name) in self.labels.into_iter().enumerate() {
                let Some(stored) = labelled(tools, name)? else { continue };
                self.is_taken[label] = true;
                let generation = stored.get(GENERATION).and_then(|text| text.parse().ok());
                let generation = generation.unwrap_or(0);
                if self.current.as_ref().is_none_or(|other| other.generation < generation) {
                    let content = with_generation(&stored, None)?;
                    self.current = Some(Current { label, generation, content, written: None });
                }
            }
            self.is_read = true;
        }
        Ok(self.current.as_ref().map(|current| &current.content))
    }

    /// Replaces the secret's content.
    pub fn write(&mut self, tools: &Tools, content: SecretContent) -> Result<(), Error> {
        if self.read(tools)? == Some(&content) {
            return Ok(());
        }
        let generation = self.current.as_ref().map_or(0, |one| one.generation).saturating_add(1);
        let stored = with_generation(&content, Some(generation))?;
        let (label, id) = match self.current.take() {
            Some(Current { label, written: Some(id), .. }) => (label, Some(id)),
            current => {
                let label = match current {
                    Some(Current { label, .. }) if self.is_taken[1 - label] => label,
                    Some(Current { label, .. }) => 1 - label,
                    None => 0,
                };
                self.remove(tools, 1 - label)?;
                (label, self.id(tools, label)?)
            }
        };
        let mut options = SecretOptions::owned_by(self.owner);
        let id = match id {
            Some(id) => tools.secret_set(&id, &stored, &options).map(|()| id)?,
            None => {
                options.label = Some(self.labels[label].to_owned());
                tools.secret_add(&stored, &options)?
            }
        };
        self.current = Some(Current { label, generation, content, written: Some(id) });
        Ok(())
    }

    /// Like [`Self::write`], but only updates an existing secret, in place.
    pub fn update(&mut self, tools: &Tools, content: SecretContent) -> Result<(), Error> {
        self.read(tools)?;
        let Some(mut current) = self.current.take() else { return Ok(()) };
        current.written = self.id(tools, current.label)?;
        self.current = Some(current).filter(|current| current.written.is_some());
        if self.current.is_some() { self.write(tools, content) } else { Ok(()) }
    }

    /// Removes the secrets that existed before this hook, unless the hook has written one.
    pub fn empty(&mut self, tools: &Tools) -> Result<(), Error> {
        self.read(tools)?;
        if self.current.take_if(|current| current.written.is_none()).is_some() {
            self.remove(tools, 0)?;
            self.remove(tools, 1)?;
        }
        Ok(())
    }

    fn remove(&self, tools: &Tools, label: usize) -> Result<(), Error> {
        let Some(id) = self.id(tools, label)? else { return Ok(()) };
        found(tools.secret_remove(&id, None)).map(drop)
    }

    fn id(&self, tools: &Tools, label: usize) -> Result<Option<SecretId>, Error> {
        if !self.is_taken[label] {
            return Ok(None);
        }
        let label = SecretRef::Label(self.labels[label].to_owned());
        Ok(found(tools.secret_info_get(&label))?.map(|info| info.id))
    }
}

fn with_generation(content: &SecretContent, number: Option<u64>) -> Result<SecretContent, Error> {
    let values = content.iter().filter(|(key, _)| *key != GENERATION);
    let mut values: BTreeMap<_, _> =
        values.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    values.extend(number.map(|number| (GENERATION.to_owned(), number.to_string())));
    Ok(SecretContent::new(values)?)
}

/// The newest content: without `--peek` Juju gives an owner the revision that it read first.
fn labelled(tools: &Tools, label: &str) -> Result<Option<SecretContent>, Error> {
    found(tools.secret_get(&SecretRef::Label(label.to_owned()), SecretView::Peek))
}

/// `None` when the secret does not exist; a scheduled removal can run between any two calls.
pub(crate) fn found<T>(result: Result<T, juju::Error>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.is_not_found() => Ok(None),
        result => Ok(Some(result?)),
    }
}

/// Label of the secret, whose keys are user names. The secret outlives option `auth`, as the user `root` does.
pub(crate) const PASSWORDS_LABEL: &str = "quorate-passwords";

/// The generated passwords; `None` before the secret exists.
pub(crate) fn generated_passwords(tools: &Tools) -> Result<Option<Passwords>, Error> {
    let Some(content) = labelled(tools, PASSWORDS_LABEL)? else { return Ok(None) };
    let of = |user| content.get(user).map(|password| RedactedString(password.to_owned()));
    Ok(of(BACKUP_USER).map(|backup| Passwords { root: of(ROOT), backup }))
}

/// Reads a secret that an operator or a related application names by its URI. `None`, with a log line, if that fails.
pub(crate) fn foreign_secret(unit: &Unit, uri: &str, view: SecretView) -> Option<SecretContent> {
    if !uri.starts_with("secret:") {
        return None;
    }
    let id = uri.parse().ok()?;
    unit.tolerate(unit.tools.secret_get(&SecretRef::Id(id), view))
}

/// Runs hook `secret-remove`: removes a revision that no unit reads any more, of a secret that is updated in place.
pub(crate) fn remove_revision(unit: &Unit) -> Result<(), Error> {
    let Some(SecretContext { id, revision: Some(revision) }) = &unit.environment.secret else {
        return Ok(());
    };
    let Some(info) = found(unit.tools.secret_info_get(&SecretRef::Id(id.clone())))? else {
        return Ok(());
    };
    // Juju 3 would also remove revisions 10 to 19 with revision 1.
    let is_prefix = revision.saturating_mul(10) <= info.revision;
    if *revision >= info.revision || is_prefix {
        return Ok(());
    }
    // Juju 3 may repeat this hook, and refuses at every retry to remove a revision that is gone.
    let last_removal = unit.paths.charm_state().join("removed-revision");
    if files::write(&last_removal, &format!("{id} {revision}"), PRIVATE_MODE)? {
        unit.tools.secret_remove(id, Some(*revision))?;
    }
    Ok(())
}
