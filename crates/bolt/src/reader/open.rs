//! Finds the current meta page and validates it against the file size.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::Cipher;
use super::error::ReadError;
use crate::format::{HEADER_BYTES, META_BYTES, META_PAGES, Meta, MetaError, PAGE_BYTES_READ};

/// Returns the newer valid meta page. If the first is corrupt the page size is unknown, so the second is searched for
/// at every supported page size.
pub(super) fn newest_meta(
    file: &File,
    path: &Path,
    cipher: Option<&dyn Cipher>,
) -> Result<Meta, ReadError> {
    let bytes = file
        .metadata()
        .map_err(|error| ReadError::io("reading the metadata of", path, error))?
        .len();
    let read = |page_bytes: u32, page: u64| -> Result<Result<Meta, MetaError>, ReadError> {
        let mut meta = [0; META_BYTES];
        let at = page * u64::from(page_bytes) + HEADER_BYTES as u64;
        if at + META_BYTES as u64 > bytes {
            return Ok(Err(MetaError::Truncated { file_bytes: bytes }));
        }
        file.read_exact_at(&mut meta, at).map_err(|error| ReadError::io("reading", path, error))?;
        cipher.iter().for_each(|cipher| cipher.apply(at, &mut meta));
        Ok(Meta::from_bytes(&meta))
    };
    let meta = match read(*PAGE_BYTES_READ.start(), 0)? {
        Ok(first) => {
            check_page_size(&first, path)?;
            let second = read(first.page_bytes, 1)?;
            second.ok().filter(|second| is_newer(second, &first)).unwrap_or(first)
        }
        Err(reason) => {
            let mut found = None;
            for page_bytes in page_sizes() {
                let second = read(page_bytes, 1)?.ok();
                found = found.or(second.filter(|second| second.page_bytes == page_bytes));
            }
            let none = || ReadError::not_bolt(path, format!("invalid first meta page: {reason}"));
            found.ok_or_else(none)?
        }
    };
    check_layout(&meta, bytes, path)?;
    Ok(meta)
}

fn page_sizes() -> impl Iterator<Item = u32> {
    std::iter::successors(Some(*PAGE_BYTES_READ.start()), |size| size.checked_mul(2))
        .take_while(|size| PAGE_BYTES_READ.contains(size))
}

fn is_newer(second: &Meta, first: &Meta) -> bool {
    second.page_bytes == first.page_bytes && second.transaction > first.transaction
}

fn check_page_size(meta: &Meta, path: &Path) -> Result<(), ReadError> {
    if page_sizes().any(|size| size == meta.page_bytes) {
        return Ok(());
    }
    let (least, most) = (PAGE_BYTES_READ.start(), PAGE_BYTES_READ.end());
    let reason =
        format!("unsupported page size of {} bytes (expected {least} to {most})", meta.page_bytes);
    Err(ReadError::not_bolt(path, reason))
}

fn check_layout(meta: &Meta, file_bytes: u64, path: &Path) -> Result<(), ReadError> {
    let needed = meta.pages.checked_mul(u64::from(meta.page_bytes));
    if needed.is_none_or(|needed| needed > file_bytes) {
        let reason = format!(
            "the file is truncated: its {} pages of {} bytes do not fit in {file_bytes} bytes",
            meta.pages, meta.page_bytes
        );
        return Err(ReadError::not_bolt(path, reason));
    }
    let lists = [("root", Some(meta.root)), ("free list", meta.freelist)];
    for (name, page) in lists {
        if page.is_some_and(|page| !(META_PAGES..meta.pages).contains(&page.0)) {
            let reason = format!("its {name} page is outside its {} pages", meta.pages);
            return Err(ReadError::not_bolt(path, reason));
        }
    }
    Ok(())
}
