//! Adds objects to a store, and removes them.
//!
//! An object that exists is never written again: a write-once bucket would refuse, and a versioned one would keep both
//! copies. So every attempt starts by looking for the object, and an object that is found is read back. Conditional
//! requests are not used, because not every S3-compatible server has them. Two writers that race write the same bytes:
//! a backup's name contains the checksum of its content.

use std::fs::{self, File};
use std::io::{Cursor, Read};
use std::path::Path;
use std::time::Duration;

use object_store::path::Path as Key;
use object_store::{MultipartUpload, ObjectStoreExt, PutOptions};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::store::Store;
use crate::stores::catalog::entry::Entry;
use crate::stores::catalog::manifest::Manifest;
use crate::stores::error::Error;
use crate::stores::location::bucket::{Bucket, SendOnce, Transient};
use crate::stores::location::directory::{is_file, write_file};
use crate::stores::location::scratch::{link, path_of};
use crate::support::progress;
use linux::files::sync_directory;

/// The part size of multipart uploads. One part is in memory at a time.
const PART_BYTES: u64 = 8 << 20;
/// S3's limit for one object.
const PARTS_MAX: u64 = 10_000;
/// How long a failed upload waits for the server to discard its parts: the server may be hung.
const ABORT_MAX: Duration = Duration::from_secs(3);

/// The content of a new object.
#[derive(Clone, Copy)]
enum Content<'a> {
    Bytes(&'a [u8]),
    File { path: &'a Path, bytes: u64 },
}

/// The outcome of adding an object.
#[derive(PartialEq, Eq)]
enum Added {
    Written,
    /// An object of this name exists. Its content is unknown.
    Found,
}

impl Store {
    /// Stores a backup durably. Idempotent. Fails with [`Error::Damaged`] if an object with one of the backup's names
    /// has other content.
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
        path: &Path,
    ) -> Result<(), Error> {
        let data = Content::File { path, bytes: entry.bytes };
        if self.add(&entry.data_name(), data).await? == Added::Found {
            self.verify_data(entry, manifest).await?;
        }
        let encoded = manifest.encode();
        if self.add(&entry.manifest_name(), Content::Bytes(&encoded)).await? == Added::Found {
            self.manifest(entry).await?;
        }
        Ok(())
    }

    /// Durably creates an object whose name is all that matters. Idempotent.
    pub(crate) async fn put_name(&self, folder: &str, name: &str) -> Result<(), Error> {
        let name = format!("{folder}/{name}");
        self.as_owner(&name, async || self.add(&name, Content::Bytes(b"\n")).await.map(drop)).await
    }

    async fn add(&self, name: &str, content: Content<'_>) -> Result<Added, Error> {
        match &self.bucket {
            Some(bucket) => self.add_object(bucket, &Key::from(name), content).await,
            None => self.add_file(name, content).await,
        }
    }

    async fn add_file(&self, name: &str, content: Content<'_>) -> Result<Added, Error> {
        let root = self.directory().expect("a store is a bucket or a directory");
        let target = root.join(name);
        let folder = target.parent().expect("every object is inside a folder");
        self.check_is_there()?;
        self.create_private(folder)?;
        sync_directory(root).map_err(|error| self.failed(&error))?;
        if is_file(&target).map_err(|error| self.failed(&error))? {
            // The file's writer may have been killed before its fsync.
            sync_directory(folder).map_err(|error| self.failed(&error))?;
            return Ok(Added::Found);
        }
        let source: Box<dyn Read + Send> = match content {
            Content::Bytes(bytes) => Box::new(Cursor::new(bytes.to_vec())),
            Content::File { path, bytes } => {
                if link(path, &target).map_err(|error| self.failed(&error))? {
                    return Ok(Added::Written);
                }
                self.headroom.check(root, bytes)?;
                Box::new(File::open(path)?)
            }
        };
        let written = spawn_blocking(move || write_file(&target, source)).await;
        written.map_err(|error| self.failed(&error))?.map_err(|error| self.failed(&error))?;
        Ok(Added::Written)
    }

    async fn add_object(
        &self,
        bucket: &Bucket,
        key: &Key,
        content: Content<'_>,
    ) -> Result<Added, Error> {
        let mut retries = self.retries();
        let error = loop {
            if self.exists(bucket, key).await? {
                return Ok(Added::Found);
            }
            let body = match content {
                Content::Bytes(bytes) => bytes.to_vec(),
                Content::File { path, bytes } if bytes <= PART_BYTES => fs::read(path)?,
                Content::File { path, bytes } => match self.upload(key, path, bytes).await {
                    Ok(()) => return Ok(Added::Written),
                    Err(error) => break error,
                },
            };
            let mut options = PutOptions::default();
            options.extensions.insert(SendOnce);
            let Err(error) = self.objects.put_opts(key, body.into(), options).await else {
                return Ok(Added::Written);
            };
            let Some(failure) = Transient::within(&error) else { break self.failed(&error) };
            if !retries.wait(failure.is_unreachable).await {
                return Err(self.failed(&error));
            }
        };
        // The bucket may have refused because an earlier attempt or another writer has just created the object.
        if matches!(self.exists(bucket, key).await, Ok(true)) {
            Ok(Added::Found)
        } else {
            Err(error)
        }
    }

    async fn exists(&self, bucket: &Bucket, key: &Key) -> Result<bool, Error> {
        match self.objects.get(key).await {
            Ok(_) => Ok(true),
            Err(object_store::Error::NotFound { .. }) => Ok(false),
            // S3 responds so for a missing object if the caller may list only a prefix of the bucket.
            Err(object_store::Error::PermissionDenied { .. }) => {
                bucket.is_listed(key).await.map_err(|error| self.failed(&error))
            }
            Err(error) => Err(self.failed(&error)),
        }
    }

    /// Uploads a file in parts. The HTTP client retries each part.
    async fn upload(&self, key: &Key, data: &Path, bytes: u64) -> Result<(), Error> {
        let mut upload = self.objects.put_multipart(key).await.map_err(|it| self.failed(&it))?;
        let outcome = self.put_parts(&mut *upload, data, bytes).await;
        if outcome.is_err() {
            // Report the upload's error, not the abort's.
            let _ = timeout(ABORT_MAX, upload.abort()).await;
        }
        outcome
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

    /// Removes a backup; the manifest first, so that a crash leaves nothing that looks like one.
    pub async fn remove(&self, entry: &Entry) -> Result<(), Error> {
        self.try_remove(entry).await?.map_or(Ok(()), Err)
    }

    /// As [`Self::remove`], but fails only if the store is unavailable. Returns the error of a store that refuses.
    pub(crate) async fn try_remove(&self, entry: &Entry) -> Result<Option<Error>, Error> {
        self.as_owner(&entry.data_name(), async || self.remove_objects(entry).await).await
    }

    async fn remove_objects(&self, entry: &Entry) -> Result<Option<Error>, Error> {
        for name in [entry.manifest_name(), entry.data_name()] {
            match self.objects.delete(&name.into()).await {
                Ok(()) | Err(object_store::Error::NotFound { .. }) => {}
                Err(error) if Transient::within(&error).is_some() => {
                    return Err(self.failed(&error));
                }
                Err(error) => return Ok(Some(self.failed(&error))),
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use super::*;
    use crate::stores::jobs::retention::tests::put;

    #[tokio::test]
    async fn an_existing_file_is_verified_and_never_replaced() {
        let place = tempfile::tempdir().unwrap();
        let store = Store::local(place.path()).unwrap();
        let entry = put(&store, 1, None, 0, false).await;
        let manifest = store.manifest(&entry).await.unwrap();
        let data = place.path().join("source");
        fs::write(&data, "data").unwrap();
        for name in [entry.manifest_name(), entry.data_name()] {
            let path = place.path().join(name);
            let inode = fs::metadata(&path).unwrap().ino();
            let content = fs::read(&path).unwrap();
            store.put(&entry, &manifest, &data).await.unwrap();
            assert_eq!(fs::metadata(&path).unwrap().ino(), inode);

            fs::write(&path, "junk").unwrap();
            let outcome = store.put(&entry, &manifest, &data).await;
            assert!(matches!(outcome, Err(Error::Damaged { .. })), "{outcome:?}");
            assert_eq!(fs::read(&path).unwrap(), b"junk");
            fs::write(&path, content).unwrap();
        }
    }
}
