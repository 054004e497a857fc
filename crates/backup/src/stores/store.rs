//! Where backups are kept: a directory or a bucket. Objects appear whole and are never changed.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{Read, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::StreamExt;
use indicatif::ProgressBar;
use object_store::local::LocalFileSystem;
use object_store::path::Path as Key;
use object_store::prefix::PrefixStore;
use object_store::{MultipartUpload, ObjectStore, ObjectStoreExt};
use sha2::{Digest, Sha256};

use super::catalog::{Catalog, Objects};
use super::entry::Entry;
use super::error::Error;
use super::manifest::{MANIFEST_BYTES_MAX, Manifest, hex};
use super::s3;
use super::scratch::check_disk_space;
use crate::progress;

/// The part size of multipart uploads. One part is in memory at a time.
const PART_BYTES: u64 = 8 << 20;
/// S3's limit for one object.
const PARTS_MAX: u64 = 10_000;

/// A directory, or a prefix in a bucket.
pub struct Store {
    name: String,
    objects: Box<dyn ObjectStore>,
    directory: Option<PathBuf>,
}

impl Store {
    /// Opens a store given as a path, `file://` URL or `s3://` URL, without accessing it yet.
    pub fn open(name: &str, may_ask_instance: bool) -> Result<Self, Error> {
        let wrong = |why: &str| Error::Other(format!("backup store {name}: {why}"));
        let unknown = || wrong("expected a path, file:///path or s3://bucket/prefix");
        match name.split_once("://") {
            None if !name.is_empty() => Self::local(Path::new(name)),
            Some(("file", _)) => {
                let path = reqwest::Url::parse(name).ok().and_then(|url| url.to_file_path().ok());
                Self::local(&path.ok_or_else(unknown)?)
            }
            Some(("s3", place)) => {
                let (bucket, prefix) = place.split_once('/').unwrap_or((place, ""));
                let is_legal = |it: char| it.is_ascii_alphanumeric() || "-._:".contains(it);
                if bucket.is_empty() || !bucket.chars().all(is_legal) {
                    return Err(unknown());
                }
                let prefix = Key::parse(prefix).map_err(|error| wrong(&error.to_string()))?;
                let bucket = s3::open(bucket, may_ask_instance).map_err(|why| wrong(&why))?;
                let objects = Box::new(PrefixStore::new(bucket, prefix));
                Ok(Self { name: name.to_owned(), objects, directory: None })
            }
            _ => Err(unknown()),
        }
    }

    /// A directory, which need not exist yet.
    pub fn local(path: &Path) -> Result<Self, Error> {
        let name = path.display().to_string();
        let path = std::path::absolute(path)?;
        let resolved =
            |there: &Path| Some(there.canonicalize().ok()?.join(path.strip_prefix(there).ok()?));
        let path = path.ancestors().find_map(resolved).unwrap_or_else(|| path.clone());
        let prefix = Key::from_absolute_path(&path);
        let prefix =
            prefix.map_err(|error| Error::Other(format!("backup store {name}: {error}")))?;
        let objects = Box::new(PrefixStore::new(LocalFileSystem::new().with_fsync(true), prefix));
        Ok(Self { name, objects, directory: Some(path) })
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
        let top = self.objects.list_with_delimiter(None).await.map_err(|it| self.failed(&it))?;
        let is_line = |key: &&Key| key.as_ref().starts_with(|it: char| it.is_ascii_digit());
        let mut listed = BTreeMap::<Entry, Objects>::new();
        for line in top.common_prefixes.iter().filter(is_line) {
            let mut objects = self.objects.list(Some(line));
            while let Some(object) = objects.next().await {
                let object = object.map_err(|error| self.failed(&error))?;
                let Some(entry) = Entry::parse(object.location.as_ref()) else { continue };
                let found = listed.entry(entry).or_default();
                match object.location.extension() {
                    Some("json") => found.has_manifest = true,
                    _ => found.data_bytes = Some(object.size),
                }
            }
        }
        self.check_is_there()?;
        Ok((Catalog::new(listed), top.common_prefixes.iter().filter(is_line).count()))
    }

    /// Stores a backup durably. Idempotent.
    pub async fn put(&self, entry: &Entry, manifest: &Manifest, data: &Path) -> Result<(), Error> {
        if let Some(directory) = &self.directory {
            self.check_is_there()?;
            check_disk_space(directory, entry.bytes)?;
            let path = directory.join(entry.data_name());
            self.create_private(
                path.parent().expect("a backup is inside its timeline's directory"),
            )?;
            File::open(directory).and_then(|it| it.sync_all()).map_err(|it| self.failed(&it))?;
        }
        let key = Key::from(entry.data_name());
        if entry.bytes <= PART_BYTES {
            self.objects.put(&key, fs::read(data)?.into()).await.map_err(|it| self.failed(&it))?;
        } else {
            let mut upload =
                self.objects.put_multipart(&key).await.map_err(|it| self.failed(&it))?;
            if let Err(error) = self.put_parts(&mut *upload, data, entry.bytes).await {
                // Report the upload's error, not the abort's.
                let _ = upload.abort().await;
                return Err(error);
            }
        }
        let put = self.objects.put(&entry.manifest_name().into(), manifest.encode().into()).await;
        put.map(drop).map_err(|error| self.failed(&error))
    }

    /// The names of the objects in a folder that holds no backups.
    pub(super) async fn names_in(&self, folder: &str) -> Result<Vec<String>, Error> {
        let listed = self.objects.list_with_delimiter(Some(&folder.into())).await;
        let objects = listed.map_err(|error| self.failed(&error))?.objects;
        Ok(objects.iter().filter_map(|it| it.location.filename()).map(str::to_owned).collect())
    }

    /// Durably creates an object whose name is all that matters.
    pub(super) async fn put_name(&self, folder: &str, name: &str) -> Result<(), Error> {
        if let Some(directory) = &self.directory {
            self.create_private(&directory.join(folder))?;
            File::open(directory).and_then(|it| it.sync_all()).map_err(|it| self.failed(&it))?;
        }
        let put = self.objects.put(&format!("{folder}/{name}").into(), "\n".into()).await;
        put.map(drop).map_err(|error| self.failed(&error))
    }

    /// The manifest of a backup, verified.
    pub async fn manifest(&self, entry: &Entry) -> Result<Manifest, Error> {
        let object = self.get(entry, entry.manifest_name()).await?;
        if object.meta.size > MANIFEST_BYTES_MAX {
            let reason = format!("its manifest has more than {MANIFEST_BYTES_MAX} bytes");
            return Err(Error::Damaged { id: entry.id, reason });
        }
        Manifest::decode(entry, &object.bytes().await.map_err(|error| self.failed(&error))?)
    }

    /// Copies a backup's data to `sink`, then verifies its size and checksum.
    pub async fn read(
        &self,
        entry: &Entry,
        sink: &mut impl Write,
        bar: &ProgressBar,
    ) -> Result<Manifest, Error> {
        let object = self.get(entry, entry.data_name()).await?;
        if object.meta.size > entry.bytes {
            let reason = format!("it has {} bytes instead of {}", object.meta.size, entry.bytes);
            return Err(Error::Damaged { id: entry.id, reason });
        }
        let mut pieces = object.into_stream();
        let (mut sum, mut bytes) = (Sha256::new(), 0);
        while let Some(piece) = pieces.next().await {
            let piece = piece.map_err(|error| self.failed(&error))?;
            sink.write_all(&piece)?;
            sum.update(&piece);
            bytes += piece.len() as u64;
            bar.inc(piece.len() as u64);
        }
        let manifest = self.manifest(entry).await?;
        let reason = if bytes != entry.bytes {
            format!("it has {bytes} bytes instead of {}", entry.bytes)
        } else if hex(sum) != manifest.sha256 {
            "its data has a wrong SHA-256".to_owned()
        } else {
            return Ok(manifest);
        };
        Err(Error::Damaged { id: entry.id, reason })
    }

    /// Reads a backup only to verify its checksums.
    pub async fn verify(&self, entry: &Entry) -> Result<Manifest, Error> {
        self.read(entry, &mut std::io::sink(), &ProgressBar::hidden()).await
    }

    /// Removes a backup; the manifest first, so that a crash leaves nothing that looks like one.
    pub async fn remove(&self, entry: &Entry) -> Result<(), Error> {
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
                let _ = fs::remove_file(&path);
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

    async fn get(&self, entry: &Entry, name: String) -> Result<object_store::GetResult, Error> {
        self.objects.get(&name.as_str().into()).await.map_err(|error| match error {
            object_store::Error::NotFound { .. } => {
                let missing = Error::Damaged { id: entry.id, reason: format!("{name} is missing") };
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
        DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(|it| self.failed(&it))
    }

    /// Builds a one-line error from the root cause. Of an XML error response, only the message is kept.
    fn failed(&self, error: &(dyn std::error::Error + 'static)) -> Error {
        let cause = std::iter::successors(Some(error), |error| error.source()).last();
        let text = cause.unwrap_or(error).to_string().replace(['\r', '\n'], " ");
        let message = text.split_once("<Message>").and_then(|it| it.1.split_once("</Message>"));
        let cause = message.map_or(&*text, |(message, _)| message);
        let remedy = match self.directory {
            Some(_) => "check the path and its permissions",
            None => "check the bucket and the AWS_* variables",
        };
        Error::Store(format!("backup store {}: {cause}; {remedy}", self.name))
    }
}
