//! A Juju secret owned by this charm, updated in a way that leaves no old keys behind.
//!
//! Old revisions of a secret keep the replaced keys, and removing a revision is unsafe: Juju 3.1 removes it before the
//! hook's new revision exists, which can delete the secret, and every 3.x also removes revisions whose numbers begin
//! with the same digits. So each change creates a new secret and removes the previous one. Two labels alternate; a
//! label is free once its secret is gone.
//!
//! Juju 4 removes a secret some time after the hook, so both labels can exist. A generation number in the content
//! identifies the newer secret, which is updated in place until the other label is free.

use std::collections::BTreeMap;

use juju::{Scope, SecretContent, SecretId, SecretOptions, SecretRef, SecretView, Tools};

use crate::error::Error;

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
    ///
    /// # Errors
    ///
    /// When a hook tool fails.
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
    ///
    /// # Errors
    ///
    /// When a hook tool fails.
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

    /// Removes the secrets that existed before this hook, unless the hook has written one.
    ///
    /// # Errors
    ///
    /// When a hook tool fails.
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
fn found<T>(result: Result<T, juju::Error>) -> Result<Option<T>, Error> {
    match result {
        Err(juju::Error::Failed { stderr, .. }) if stderr.contains("not found") => Ok(None),
        result => Ok(Some(result?)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    const LABELS: [&str; 2] = ["one", "two"];

    /// A fake Juju with one file per secret, named after its label and holding ID and content. If file `doomed` exists,
    /// removals are only recorded there.
    const JUJU: &str = r#"#!/bin/sh
cd "${0%/*}/secrets" || exit 1
label= last= values= id=
for word in "$@"; do
  [ "$last" = --label ] && label=$word
  case $word in
    *#file=*) values="$values,\"${word%%#*}\":\"$(cat "${word#*=}")\"" ;;
    [0-9]*) id=$word; label=$(grep -l "^$id " *) ;;
  esac
  last=$word
done
case ${0##*/} in
  secret-add) [ -e "$label" ] && exit 1
    id=$(printf '%020d' "1$(date +%s%N | tail -c 12)")
    echo "$id {${values#,}}" > "$label"; echo "secret:$id" ;;
  secret-set) echo "$id {${values#,}}" > "$label" ;;
  secret-remove) if [ -e ../doomed ]; then echo "$label" >> ../doomed; else rm "$label"; fi ;;
  *) [ -e "$label" ] || { echo "ERROR secret \"$label\" not found" >&2; exit 1; }
    read -r id json < "$label"
    case ${0##*/} in
      secret-get) echo "$json" ;;
      *) echo "{\"$id\":{\"revision\":1}}" ;;
    esac ;;
esac
"#;

    fn juju() -> (tempfile::TempDir, Tools) {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("secrets")).unwrap();
        for tool in ["secret-add", "secret-set", "secret-remove", "secret-get", "secret-info-get"] {
            let path = folder.path().join(tool);
            fs::write(&path, JUJU).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        }
        let tools = Tools::in_directory(folder.path()).with_scratch(folder.path());
        (folder, tools)
    }

    fn text(text: &str) -> SecretContent {
        SecretContent::new([("text".to_owned(), text.to_owned())].into()).unwrap()
    }

    fn labels(folder: &tempfile::TempDir) -> Vec<String> {
        let files = fs::read_dir(folder.path().join("secrets")).unwrap();
        files.map(|file| file.unwrap().file_name().into_string().unwrap()).collect()
    }

    #[test]
    fn replaced_secret_is_removed() {
        let (folder, tools) = juju();
        // Each round is a hook.
        for (round, label) in [(0, "one"), (1, "two"), (2, "one")] {
            let mut secret = OwnedSecret::new(LABELS, Scope::Unit);
            secret.write(&tools, text(&format!("key{round}"))).unwrap();
            assert_eq!(labels(&folder), [label]);
            let mut next = OwnedSecret::new(LABELS, Scope::Unit);
            assert_eq!(next.read(&tools).unwrap(), Some(&text(&format!("key{round}"))));
            next.write(&tools, text(&format!("key{round}"))).unwrap();
            assert_eq!(labels(&folder), [label], "unchanged content is not written");
        }
        OwnedSecret::new(LABELS, Scope::Unit).empty(&tools).unwrap();
        assert!(labels(&folder).is_empty());
        assert_eq!(OwnedSecret::new(LABELS, Scope::Unit).read(&tools).unwrap(), None);
    }

    #[test]
    fn a_secret_that_awaits_its_removal_is_neither_read_nor_reused() {
        let (folder, tools) = juju();
        let doomed = folder.path().join("doomed");
        fs::write(&doomed, "").unwrap();
        let read = || OwnedSecret::new(LABELS, Scope::App).read(&tools).unwrap().cloned();
        for key in ["first", "second", "third"] {
            OwnedSecret::new(LABELS, Scope::App).write(&tools, text(key)).unwrap();
            assert_eq!(read(), Some(text(key)));
        }
        assert!(fs::read_to_string(doomed).unwrap().lines().all(|label| label == "one"));
        fs::remove_file(folder.path().join("secrets/one")).unwrap();
        assert_eq!(read(), Some(text("third")));
    }
}
