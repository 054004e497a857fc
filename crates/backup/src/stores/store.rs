//! Where backups are kept: a directory or a bucket. Objects appear whole and are never changed.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::Read;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt, future};
use object_store::local::LocalFileSystem;
use object_store::path::Path as Key;
use object_store::prefix::PrefixStore;
use object_store::{GetOptions, GetRange, MultipartUpload, ObjectStore, ObjectStoreExt};
use tokio::time::timeout;

use super::bucket::{Access, Bucket, OpenError, Provider};
use super::catalog::{Catalog, Objects};
use super::directory::{is_numbered, numbered_entries};
use super::entry::Entry;
use super::error::{Error, Problem};
use super::keys::Identities;
use super::listing::Listing;
use super::manifest::{MANIFEST_BYTES_MAX, Manifest};
use super::scratch::{check_disk_space, link, path_of};
use crate::{Owner, progress};

/// The part size of multipart uploads. One part is in memory at a time.
const PART_BYTES: u64 = 8 << 20;
/// S3's limit for one object.
const PARTS_MAX: u64 = 10_000;
/// How long a failed upload waits for the server to discard its parts: the server may be hung.
const ABORT_MAX: Duration = Duration::from_secs(3);
/// The objects of about two years of backups, one a minute, without retention.
const OBJECTS_MAX: usize = 2_000_000;
/// Limits the listing of a folder that gains one entry per restore.
const NAMES_MAX: usize = 100_000;
/// Ends a listing whose pages never end.
const LIST_MAX: Duration = Duration::from_secs(30 * 60);

/// The most that an error quotes of a server's response.
const CAUSE_CHARS_MAX: usize = 500;

/// A directory, or a prefix in a bucket.
pub struct Store {
    name: String,
    objects: Box<dyn ObjectStore>,
    directory: Option<PathBuf>,
    bucket: Option<Bucket>,
    pub(super) identities: Identities,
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
                        OpenError::Invalid(why) => wrong(&why),
                        OpenError::Unset(variable) => Error::Credentials(Problem {
                            cause: format!("backup store {name}: {variable} is not set"),
                            remedy: "set it, or pass --instance-credentials",
                        }),
                    },
                )?;
                let (name, identities) = (name.to_owned(), Identities::default());
                Ok(Self { name, objects, directory: None, bucket: Some(bucket), identities })
            }
            None => Err(unknown()),
        }
    }

    /// Lets the store decrypt backups with these private keys.
    #[must_use]
    pub fn with_identities(self, identities: Identities) -> Self {
        Self { identities, ..self }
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
        let objects = Box::new(PrefixStore::new(LocalFileSystem::new().with_fsync(true), prefix));
        Ok(Self {
            name,
            objects,
            directory: Some(path),
            bucket: None,
            identities: Identities::default(),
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
        let folders = self.timeline_folders().await?;
        let (mut listing, mut count) = (Listing::default(), 0);
        for folder in &folders {
            let mut objects = self.objects_in(folder);
            while let Some((name, bytes)) = objects.try_next().await? {
                listing.add(&name, bytes);
                count += 1;
                if count > OBJECTS_MAX {
                    return Err(self.too_large(&format!("it has more than {OBJECTS_MAX} objects")));
                }
            }
        }
        Ok((listing.finish(), folders.len()))
    }

    async fn timeline_folders(&self) -> Result<Vec<Key>, Error> {
        let folders = match &self.bucket {
            Some(bucket) => bucket.folders().await.map_err(|error| self.failed(&error))?,
            None => {
                let root = self.directory.clone().expect("a store is a bucket or a directory");
                let folders = numbered_entries(root).try_filter_map(|(name, metadata)| {
                    future::ok(Key::parse(name).ok().filter(|_| metadata.is_dir()))
                });
                let folders = folders.take(NAMES_MAX + 1).try_collect::<Vec<_>>().await;
                Some(folders.map_err(|error| self.failed(&error))?)
                    .filter(|it| it.len() <= NAMES_MAX)
            }
        };
        let folders = folders.ok_or_else(|| self.too_large("its top level has too many names"))?;
        Ok(folders.into_iter().filter(|folder| is_numbered(folder.as_ref())).collect())
    }

    /// The name, with its folder, and the size in bytes of each object in `folder`.
    fn objects_in<'a>(&'a self, folder: &'a Key) -> BoxStream<'a, Result<(String, u64), Error>> {
        let Some(root) = &self.directory else {
            let objects =
                self.objects.list(Some(folder)).map_ok(|it| (it.location.to_string(), it.size));
            return objects.map_err(|error| self.failed(&error)).boxed();
        };
        let files =
            numbered_entries(root.join(folder.as_ref())).try_filter_map(move |(name, metadata)| {
                future::ok(metadata.is_file().then(|| (format!("{folder}/{name}"), metadata.len())))
            });
        files.map_err(|error| self.failed(&error)).boxed()
    }

    /// Stores a backup durably. Idempotent.
    pub async fn put(&self, entry: &Entry, manifest: &Manifest, data: &Path) -> Result<(), Error> {
        let name = entry.data_name();
        let file =
            self.other_owner(&name)?.map(|owner| self.hand_over(&owner, data)).transpose()?;
        let data = file.as_ref().map_or_else(|| data.to_owned(), path_of);
        self.as_owner(&name, async || self.put_objects(entry, manifest, &data).await).await
    }

    async fn put_objects(
        &self,
        entry: &Entry,
        manifest: &Manifest,
        data: &Path,
    ) -> Result<(), Error> {
        if !self.link(entry, data)? {
            self.upload(entry, data).await?;
        }
        let put = self.objects.put(&entry.manifest_name().into(), manifest.encode().into()).await;
        put.map(drop).map_err(|error| self.failed(&error))
    }

    /// In a directory store, adds `data` without a copy if it is on the same disk. Returns false if it has to be copied.
    fn link(&self, entry: &Entry, data: &Path) -> Result<bool, Error> {
        let Some(directory) = &self.directory else { return Ok(false) };
        self.check_is_there()?;
        let path = directory.join(entry.data_name());
        self.create_private(path.parent().expect("a backup is inside its timeline's directory"))?;
        File::open(directory).and_then(|it| it.sync_all()).map_err(|it| self.failed(&it))?;
        if link(data, &path).map_err(|error| self.failed(&error))? {
            return Ok(true);
        }
        check_disk_space(directory, entry.bytes).map(|()| false)
    }

    async fn upload(&self, entry: &Entry, data: &Path) -> Result<(), Error> {
        let key = Key::from(entry.data_name());
        if entry.bytes <= PART_BYTES {
            self.objects.put(&key, fs::read(data)?.into()).await.map_err(|it| self.failed(&it))?;
        } else {
            let mut upload =
                self.objects.put_multipart(&key).await.map_err(|it| self.failed(&it))?;
            if let Err(error) = self.put_parts(&mut *upload, data, entry.bytes).await {
                // Report the upload's error, not the abort's.
                let _ = timeout(ABORT_MAX, upload.abort()).await;
                return Err(error);
            }
        }
        Ok(())
    }

    /// The names of the objects in a folder that holds no backups. Names that do not begin with a digit may be omitted.
    pub(super) async fn names_in(&self, folder: &str) -> Result<Vec<String>, Error> {
        let key = Key::from(folder);
        let listed = self.objects_in(&key).take(NAMES_MAX + 1);
        let names =
            listed.map_ok(|(name, _)| name.rsplit('/').next().unwrap_or_default().to_owned());
        let names = timeout(LIST_MAX, names.try_collect::<Vec<_>>()).await;
        let names = names.map_err(|_| self.too_large("the listing takes more than 30 min"))??;
        match names.len() > NAMES_MAX {
            true => Err(self.too_large(&format!("{folder}/ has more than {NAMES_MAX} objects"))),
            false => Ok(names),
        }
    }

    /// Durably creates an object whose name is all that matters.
    pub(super) async fn put_name(&self, folder: &str, name: &str) -> Result<(), Error> {
        if let Some(directory) = &self.directory {
            self.create_private(&directory.join(folder))?;
            File::open(directory).and_then(|it| it.sync_all()).map_err(|it| self.failed(&it))?;
        }
        let name = format!("{folder}/{name}");
        self.as_owner(&name, async || {
            let put = self.objects.put(&name.as_str().into(), "\n".into()).await;
            put.map(drop).map_err(|error| self.failed(&error))
        })
        .await
    }

    /// The manifest of a backup, verified.
    pub async fn manifest(&self, entry: &Entry) -> Result<Manifest, Error> {
        let object = self.get(entry, entry.manifest_name(), None).await?;
        if object.meta.size > MANIFEST_BYTES_MAX {
            let reason = format!("its manifest has more than {MANIFEST_BYTES_MAX} bytes");
            return Err(Error::Damaged { id: entry.id, reason });
        }
        Manifest::decode(entry, &object.bytes().await.map_err(|error| self.failed(&error))?)
    }

    /// Removes a backup; the manifest first, so that a crash leaves nothing that looks like one.
    pub async fn remove(&self, entry: &Entry) -> Result<(), Error> {
        self.as_owner(&entry.data_name(), async || self.remove_objects(entry).await).await
    }

    async fn remove_objects(&self, entry: &Entry) -> Result<(), Error> {
        for name in [entry.manifest_name(), entry.data_name()] {
            match self.objects.delete(&name.into()).await {
                Ok(()) | Err(object_store::Error::NotFound { .. }) => {}
                Err(error) => return Err(self.failed(&error)),
            }
        }
        Ok(())
    }

    /// In a directory store, removes the staging files (`name#1`, from `object_store`) that killed writers left behind
    /// and that have been unmodified for `idle`.
    pub fn sweep(&self, idle: Duration) {
        let Some(directory) = &self.directory else { return };
        let within = |path: PathBuf| fs::read_dir(path).into_iter().flatten().flatten();
        for file in within(directory.clone()).flat_map(|line| within(line.path())) {
            let path = file.path();
            let name = path.strip_prefix(directory).unwrap_or(&path).to_string_lossy();
            let is_staged = name.split_once('#').and_then(|it| Entry::parse(it.0)).is_some();
            let age = || file.metadata().ok()?.modified().ok()?.elapsed().ok();
            if is_staged && age().is_some_and(|age| age >= idle) {
                // A leftover file only wastes disk space; the next sweep retries.
                let owner = Owner::of(path.parent().unwrap_or(&path));
                let _ = owner.and_then(|owner| owner.run(|| fs::remove_file(&path)));
            }
        }
    }

    async fn put_parts(
        &self,
        upload: &mut dyn MultipartUpload,
        data: &Path,
        bytes: u64,
    ) -> Result<(), Error> {
        let (file, bar) = (File::open(data)?, progress::bytes(bytes));
        let part_bytes = PART_BYTES.max(bytes.div_ceil(PARTS_MAX));
        for _ in 0..bytes.div_ceil(part_bytes) {
            let mut part = Vec::with_capacity(part_bytes as usize);
            let count = (&file).take(part_bytes).read_to_end(&mut part)?;
            upload.put_part(part.into()).await.map_err(|error| self.failed(&error))?;
            bar.inc(count as u64);
        }
        upload.complete().await.map(drop).map_err(|error| self.failed(&error))
    }

    pub(super) async fn get(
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
    fn check_is_there(&self) -> Result<(), Error> {
        self.directory().map(fs::read_dir).transpose().map(drop).map_err(|it| self.failed(&it))
    }

    /// Creates a directory that only its owner can access: backups hold every secret of the cluster.
    fn create_private(&self, path: &Path) -> Result<(), Error> {
        let create = || DirBuilder::new().recursive(true).mode(0o700).create(path);
        Owner::of(path).and_then(|owner| owner.run(create)).map_err(|it| self.failed(&it))
    }

    /// Builds a one-line error from the root cause. Of an XML error response, only the message is kept.
    pub(super) fn failed(&self, error: &(dyn std::error::Error + 'static)) -> Error {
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
