//! Where backups are kept: a directory or a bucket. Objects appear whole and are never changed.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt, future};
use object_store::local::LocalFileSystem;
use object_store::path::Path as Key;
use object_store::prefix::PrefixStore;
use object_store::{GetOptions, GetRange, ObjectStore};
use tokio::time::timeout;

use super::keys::Identities;
use crate::stores::catalog::entry::{Entry, Timeline, starts_with_revision};
use crate::stores::catalog::listing::Listing;
use crate::stores::catalog::{Catalog, Objects};
use crate::stores::error::{Error, Problem};
use crate::stores::location::bucket::{Access, Bucket, OpenError, Provider, Retries};
use crate::stores::location::directory::{NameFilter, entries, staged_name};
use crate::stores::location::disk::Headroom;
use crate::support::owner::Owner;

/// The objects of about two years of backups, one a minute, without retention.
const OBJECTS_MAX: usize = 2_000_000;
/// Limits the timelines and the reservations, which each gain one entry per restore.
const NAMES_MAX: usize = 100_000;
/// Ends a listing whose pages never end.
const LIST_MAX: Duration = Duration::from_secs(30 * 60);

/// The most that an error quotes of a server's response.
const CAUSE_CHARS_MAX: usize = 500;

/// A directory, or a prefix in a bucket.
pub struct Store {
    name: String,
    pub(crate) objects: Box<dyn ObjectStore>,
    directory: Option<PathBuf>,
    pub(crate) bucket: Option<Bucket>,
    pub(crate) identities: Identities,
    pub(crate) headroom: Headroom,
}

impl Store {
    /// Opens a store given as a path or URL, without accessing it yet.
    pub fn open(name: &str, access: Access) -> Result<Self, Error> {
        let wrong = |why: &str| Error::Other(format!("backup store {name}: {why}"));
        let unknown = || {
            wrong(
                "expected a path, file:///path, s3://bucket/prefix, az://container/prefix or gs://bucket/prefix",
            )
        };
        match name.split_once("://") {
            None if is_mistyped_url(name) => Err(wrong(&format!(
                "a URL needs :// after its scheme; if this is a directory, write ./{name}"
            ))),
            None if !name.is_empty() => Self::local(Path::new(name)),
            Some(("file", _)) => {
                let path = reqwest::Url::parse(name).ok().and_then(|url| url.to_file_path().ok());
                Self::local(&path.ok_or_else(unknown)?)
            }
            Some((scheme, place)) => {
                let provider = Provider::of(scheme).ok_or_else(unknown)?;
                let (bucket, prefix) = place.split_once('/').unwrap_or((place, ""));
                let is_legal = |it: char| it.is_ascii_alphanumeric() || "-._:".contains(it);
                if bucket.is_empty() || !bucket.chars().all(is_legal) {
                    return Err(unknown());
                }
                let prefix = Key::parse(prefix).map_err(|error| wrong(&error.to_string()))?;
                let (bucket, objects) = Bucket::open(provider, bucket, prefix, access).map_err(
                    |error| match error {
                        OpenError::Unset(variable) => Error::Credentials(Problem {
                            cause: format!("backup store {name}: {variable} is not set"),
                            remedy: "set it, or pass --instance-credentials",
                        }),
                        invalid => wrong(&invalid.to_string()),
                    },
                )?;
                let (name, identities) = (name.to_owned(), Identities::default());
                Ok(Self {
                    name,
                    objects,
                    directory: None,
                    bucket: Some(bucket),
                    identities,
                    headroom: Headroom::NONE,
                })
            }
            None => Err(unknown()),
        }
    }

    /// Lets the store decrypt backups with these private keys.
    #[must_use]
    pub fn with_identities(self, identities: Identities) -> Self {
        Self { identities, ..self }
    }

    /// Makes backups to this store leave disk space free, also where their temporary files are.
    #[must_use]
    pub fn with_headroom(self, headroom: Headroom) -> Self {
        Self { headroom, ..self }
    }

    /// The disk space that backups to this store leave free.
    pub fn headroom(&self) -> Headroom {
        self.headroom
    }

    /// Whether the store was given any private key.
    pub fn has_identities(&self) -> bool {
        !self.identities.is_empty()
    }

    /// A directory, which need not exist yet.
    pub fn local(path: &Path) -> Result<Self, Error> {
        let name = path.display().to_string();
        let path = std::path::absolute(path)?;
        // Before symlinks are resolved, which would hide whose they are.
        Owner::of(&path).map_err(|error| Error::Other(format!("backup store {name}: {error}")))?;
        let resolved =
            |there: &Path| Some(there.canonicalize().ok()?.join(path.strip_prefix(there).ok()?));
        let path = path.ancestors().find_map(resolved).unwrap_or_else(|| path.clone());
        let prefix = Key::from_absolute_path(&path);
        let prefix =
            prefix.map_err(|error| Error::Other(format!("backup store {name}: {error}")))?;
        let objects = Box::new(PrefixStore::new(LocalFileSystem::new(), prefix));
        Ok(Self {
            name,
            objects,
            directory: Some(path),
            bucket: None,
            identities: Identities::default(),
            headroom: Headroom::NONE,
        })
    }

    /// The store's directory; `None` for a bucket.
    pub fn directory(&self) -> Option<&Path> {
        self.directory.as_deref()
    }

    /// Creates the store's directory; does nothing for a bucket.
    pub fn create(&self) -> Result<(), Error> {
        self.directory().map_or(Ok(()), |directory| self.create_private(directory))
    }

    /// Lists the store's backups.
    pub async fn catalog(&self) -> Result<Catalog, Error> {
        let (mut catalog, folders) = self.list_once().await?;
        // A listing can miss both a chain that is being deleted and the new one that replaces it.
        if catalog.timelines_with_a_full_backup() < folders {
            catalog = self.list_once().await?.0;
        }
        Ok(catalog)
    }

    /// Also returns the number of timeline folders.
    async fn list_once(&self) -> Result<(Catalog, usize), Error> {
        self.check_is_there()?;
        let listed = timeout(LIST_MAX, self.list()).await;
        let (listed, folders) =
            listed.map_err(|_| self.too_large("the listing takes more than 30 min"))??;
        self.check_is_there()?;
        Ok((Catalog::new(listed), folders))
    }

    async fn list(&self) -> Result<(BTreeMap<Entry, Objects>, usize), Error> {
        let top = self.children("", Timeline::is_folder_name);
        let folders =
            top.try_filter_map(|(name, bytes)| future::ok(bytes.is_none().then_some(name)));
        let folders: Vec<String> = folders.take(NAMES_MAX + 1).try_collect().await?;
        if folders.len() > NAMES_MAX {
            return Err(self.too_large(&format!("it has more than {NAMES_MAX} timelines")));
        }
        let (mut listing, mut count) = (Listing::default(), 0);
        for folder in &folders {
            let mut children = self.children(folder, starts_with_revision);
            while let Some((name, bytes)) = children.try_next().await? {
                let Some(bytes) = bytes else { continue };
                listing.add(&format!("{folder}/{name}"), bytes);
                count += 1;
                if count > OBJECTS_MAX {
                    return Err(self.too_large(&format!("it has more than {OBJECTS_MAX} objects")));
                }
            }
        }
        Ok((listing.finish(), folders.len()))
    }

    /// The wanted names directly in `folder`, or at the top level if it is empty. Each object comes with its size in
    /// bytes, and each folder without one.
    fn children(
        &self,
        folder: &str,
        is_wanted: NameFilter,
    ) -> BoxStream<'_, Result<(String, Option<u64>), Error>> {
        let Some(bucket) = &self.bucket else {
            let root = self.directory().expect("a store is a bucket or a directory");
            let found = entries(root.join(folder), is_wanted).try_filter_map(|(name, metadata)| {
                let bytes = metadata.is_file().then_some(metadata.len());
                future::ok((bytes.is_some() || metadata.is_dir()).then_some((name, bytes)))
            });
            return found.map_err(|error| self.failed(&error)).boxed();
        };
        let pages = bucket.list(folder).map_err(|error| self.failed(&error)).map_ok(move |page| {
            let folders = page.common_prefixes.into_iter().map(|key| (key, None));
            let objects = page.objects.into_iter().map(|it| (it.location, Some(it.size)));
            let mut wanted = Vec::new();
            for (key, bytes) in folders.chain(objects) {
                let name = key.filename().filter(|name| is_wanted(name));
                wanted.extend(name.map(|name| Ok::<_, Error>((name.to_owned(), bytes))));
            }
            stream::iter(wanted)
        });
        pages.try_flatten().boxed()
    }

    /// The names that begin with a revision, in a folder that holds no backups.
    pub(crate) async fn names_in(&self, folder: &str) -> Result<Vec<String>, Error> {
        let listed = self.children(folder, starts_with_revision).take(NAMES_MAX + 1);
        let names =
            timeout(LIST_MAX, listed.map_ok(|(name, _)| name).try_collect::<Vec<_>>()).await;
        let names = names.map_err(|_| self.too_large("the listing takes more than 30 min"))??;
        if names.len() > NAMES_MAX {
            Err(self.too_large(&format!("{folder}/ has more than {NAMES_MAX} objects")))
        } else {
            Ok(names)
        }
    }

    /// In a directory store, removes the staging files (`name#1`) that killed writers left behind
    /// and that have been unmodified for `idle`.
    pub fn sweep(&self, idle: Duration) {
        let Some(directory) = &self.directory else { return };
        let within = |path: PathBuf| fs::read_dir(path).into_iter().flatten().flatten();
        for file in within(directory.clone()).flat_map(|line| within(line.path())) {
            let path = file.path();
            let name = path.strip_prefix(directory).unwrap_or(&path).to_string_lossy();
            let is_staging_file = staged_name(&name).and_then(Entry::parse).is_some();
            if !is_staging_file {
                continue;
            }
            let Ok(modified) = file.metadata().and_then(|metadata| metadata.modified()) else {
                continue;
            };
            let is_abandoned = modified.elapsed().is_ok_and(|age| age >= idle);
            if !is_abandoned {
                continue;
            }
            // A leftover file only wastes disk space; the next sweep retries.
            let owner = Owner::of(path.parent().unwrap_or(&path));
            let _ = owner.and_then(|owner| owner.run(|| fs::remove_file(&path)));
        }
    }

    /// The retries of a request that starts now. A directory gets none.
    pub(crate) fn retries(&self) -> Retries {
        Retries::new(self.bucket.as_ref().map_or(Duration::ZERO, |bucket| bucket.retry_for))
    }

    pub(crate) async fn get(
        &self,
        entry: &Entry,
        name: String,
        range: Option<GetRange>,
    ) -> Result<object_store::GetResult, Error> {
        self.objects
            .get_opts(&name.as_str().into(), GetOptions::new().with_range(range))
            .await
            .map_err(|error| match error {
                object_store::Error::NotFound { .. } => {
                    let missing =
                        Error::Damaged { id: entry.id, reason: format!("{name} is missing") };
                    self.check_is_there().err().unwrap_or(missing)
                }
                other => self.failed(&other),
            })
    }

    /// Fails if the store's directory is missing, which must not be mistaken for an empty store.
    pub(crate) fn check_is_there(&self) -> Result<(), Error> {
        self.directory().map(fs::read_dir).transpose().map(drop).map_err(|it| self.failed(&it))
    }

    /// Creates a directory that only its owner can access: backups hold every secret of the cluster.
    pub(crate) fn create_private(&self, path: &Path) -> Result<(), Error> {
        let create = || DirBuilder::new().recursive(true).mode(0o700).create(path);
        Owner::of(path).and_then(|owner| owner.run(create)).map_err(|it| self.failed(&it))
    }

    /// Builds a one-line error from the root cause. Of an XML error response, only the message is kept.
    pub(crate) fn failed(&self, error: &(dyn std::error::Error + 'static)) -> Error {
        let cause = std::iter::successors(Some(error), |error| error.source()).last();
        let text = cause.unwrap_or(error).to_string().replace(['\r', '\n'], " ");
        let message = text.split_once("<Message>").and_then(|it| it.1.split_once("</Message>"));
        let cause = message.map_or(&*text, |(message, _)| message);
        let remedy = match &self.bucket {
            None => "check the path and its permissions",
            Some(bucket) => bucket.provider.remedy(),
        };
        let cause: String =
            cause.chars().filter(|it| !it.is_control()).take(CAUSE_CHARS_MAX).collect();
        Error::Store(Problem { cause: format!("backup store {}: {cause}", self.name), remedy })
    }

    fn too_large(&self, what: &str) -> Error {
        let remedy = "move other data and old timelines out of the store";
        Error::Store(Problem { cause: format!("backup store {}: {what}", self.name), remedy })
    }
}

/// Whether `name`, which has no `://`, is like `s3:/bucket` or `s3//bucket`.
fn is_mistyped_url(name: &str) -> bool {
    let scheme = |separator| Some(name.split_once(separator)?.0.trim().to_lowercase());
    let is_known = |scheme: String| scheme == "file" || Provider::of(&scheme).is_some();
    [":", "//"].into_iter().filter_map(scheme).any(is_known)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stores::jobs::reservation::reserve;
    use crate::stores::jobs::retention::{self, tests::put};

    #[tokio::test]
    async fn foreign_files_are_neither_examined_nor_deleted() {
        let place = tempfile::tempdir().unwrap();
        let store = Store::local(place.path()).unwrap();
        let old = put(&store, 1, None, 0, false).await;
        let new = put(&store, 2, None, 0, false).await;
        let data = old.data_name();
        let (folder, _) = data.split_once('/').unwrap();
        let links = ["2026-01".to_owned(), "lost+found".to_owned(), format!("{folder}/1.json")];
        for link in &links {
            std::os::unix::fs::symlink("unmounted", place.path().join(link)).unwrap();
        }
        fs::create_dir(place.path().join("reserved")).unwrap();
        let decoded = Entry { sequence: 0, ..old }.data_name();
        let files = [decoded, format!("{data}#copy"), "reserved/20260131".to_owned()];
        for file in &files {
            fs::write(place.path().join(file), "not a backup").unwrap();
        }

        retention::apply(&store, new.line, 1).await.unwrap();
        store.sweep(Duration::ZERO);
        assert_eq!(store.catalog().await.unwrap().entries, [new]);
        assert_eq!(reserve(&store, 0, 10).await.unwrap(), 11);
        for name in links.iter().chain(&files) {
            assert!(place.path().join(name).symlink_metadata().is_ok(), "{name}");
        }
    }
}
