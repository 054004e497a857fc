//! Root changes a directory store as the user who owns it ([`Owner`]).
//!
//! Each change looks at the folder that it goes to, so folders that root has created earlier stay usable.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::store::Store;
use crate::stores::error::Error;
use crate::stores::location::scratch::unnamed_file;
use crate::support::owner::Owner;

impl Store {
    /// The owner of the folder of the object `name`; `None` for a bucket, or if no other user is involved.
    pub(crate) fn other_owner(&self, name: &str) -> Result<Option<Owner>, Error> {
        let Some(directory) = self.directory() else { return Ok(None) };
        let path = directory.join(name);
        let owner = Owner::of(path.parent().unwrap_or(&path)).map_err(|it| self.failed(&it))?;
        Ok(Some(owner).filter(Owner::is_other_user))
    }

    /// Runs `change`, which writes or deletes the object `name`. For another user this blocks, because the change
    /// needs a runtime whose threads are that user's.
    pub(crate) async fn as_owner<T: Send>(
        &self,
        name: &str,
        change: impl AsyncFnOnce() -> Result<T, Error> + Send,
    ) -> Result<T, Error> {
        match self.other_owner(name)? {
            None => change().await,
            Some(owner) => owner.run(move || client::block_on(change())?),
        }
    }

    /// A file of `owner` with the content of `data`: that file itself if it is an unnamed one or already the
    /// owner's, and otherwise a copy on the store's disk.
    pub(crate) fn hand_over(&self, owner: &Owner, data: &Path) -> Result<File, Error> {
        let mut file = File::open(data)?;
        let metadata = file.metadata()?;
        if owner.owns(&metadata) {
            return Ok(file);
        }
        let is_unnamed = metadata.nlink() == 0;
        if is_unnamed && owner.take(&file).is_ok() {
            return Ok(file);
        }
        let directory = self.directory().expect("only a directory has an owner");
        self.headroom.check(directory, metadata.len())?;
        let copy = owner.run(|| unnamed_file(directory));
        let mut copy = copy.map_err(|error| self.failed(&error))?;
        io::copy(&mut file, &mut copy).map_err(|error| self.failed(&error))?;
        Ok(copy)
    }
}
