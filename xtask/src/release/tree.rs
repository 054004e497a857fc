//! Files to be packed, and the tar archive they make: the same bytes from the same files.

use std::collections::BTreeSet;
use std::io::{self, Write};

use flate2::{Compression, GzBuilder};
use tar::{Builder, EntryType, Header};

/// Time stamp of every entry: 1980-01-01, the first a zip archive can have too.
pub(super) const TIME_S: u64 = 315_532_800;

/// One file.
pub(super) struct File {
    /// From the top of the archive, without a slash in front.
    pub(super) path: String,
    pub(super) content: Vec<u8>,
    mode: u32,
}

impl File {
    pub(super) fn plain(path: &str, content: Vec<u8>) -> Self {
        Self { path: path.to_owned(), content, mode: 0o644 }
    }

    pub(super) fn executable(path: &str, content: Vec<u8>) -> Self {
        Self { path: path.to_owned(), content, mode: 0o755 }
    }

    /// Replaces the content by its gzip form.
    pub(super) fn compress(&mut self) -> io::Result<()> {
        let mut gzip = gzip(Compression::best());
        gzip.write_all(&self.content)?;
        self.content = gzip.finish()?;
        Ok(())
    }
}

/// The folders that the files are in, each before what is in it, with a slash at the end.
pub(super) fn folders<'a>(files: &'a [File]) -> BTreeSet<&'a str> {
    let of_file =
        |file: &'a File| file.path.match_indices('/').map(|(slash, _)| &file.path[..=slash]);
    files.iter().flat_map(of_file).collect()
}

/// A `.tar.gz` with the files below `top`, which ends with a slash. Everything belongs to user and group 0;
/// the header of gzip has neither time nor name.
pub(super) fn pack(top: &str, files: &[File], effort: Compression) -> io::Result<Vec<u8>> {
    let mut tar = Builder::new(gzip(effort));
    for folder in std::iter::once("").chain(folders(files)) {
        append(&mut tar, EntryType::Directory, 0o755, &format!("{top}{folder}"), &[])?;
    }
    for file in files {
        let path = format!("{top}{}", file.path);
        append(&mut tar, EntryType::Regular, file.mode, &path, &file.content)?;
    }
    tar.into_inner()?.finish()
}

/// A gzip encoder whose header has no timestamp or file name.
pub(crate) fn gzip(effort: Compression) -> flate2::write::GzEncoder<Vec<u8>> {
    GzBuilder::new().mtime(0).write(Vec::new(), effort)
}

/// Appends an entry with its path verbatim: the `tar` crate would strip the leading `./` that Debian packages use.
pub(crate) fn append<W: Write>(
    tar: &mut Builder<W>,
    kind: EntryType,
    mode: u32,
    path: &str,
    content: &[u8],
) -> io::Result<()> {
    let mut header = header(kind, mode, content.len() as u64);
    let name = &mut header.as_old_mut().name;
    let Some(place) = name.get_mut(..path.len()) else {
        return Err(io::Error::other(format!("{path} is too long for a tar archive")));
    };
    place.copy_from_slice(path.as_bytes());
    header.set_cksum();
    tar.append(&header, content)
}

/// A tar header for an entry owned by root, still without path and checksum.
pub(crate) fn header(kind: EntryType, mode: u32, bytes: u64) -> Header {
    let mut header = Header::new_ustar();
    header.set_entry_type(kind);
    header.set_size(bytes);
    header.set_mode(mode);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(TIME_S);
    header
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use flate2::read::GzDecoder;

    use super::*;

    fn packed() -> Vec<u8> {
        let files = [
            File::executable("quorate", b"a program".repeat(100)),
            File::plain("LICENSE", b"text".to_vec()),
            File::plain("completions/_quorate", b"x".to_vec()),
            File::plain("completions/quorate.fish", b"x".to_vec()),
        ];
        pack("quorate-1-linux-amd64/", &files, Compression::best()).unwrap()
    }

    #[test]
    fn the_archive_has_one_directory_with_the_program_in_it() {
        let packed = packed();
        let mut tar = tar::Archive::new(GzDecoder::new(&*packed));
        let mut found = Vec::new();
        for entry in tar.entries().unwrap() {
            let mut entry = entry.unwrap();
            let mut content = Vec::new();
            entry.read_to_end(&mut content).unwrap();
            let header = entry.header();
            assert_eq!((header.uid().unwrap(), header.mtime().unwrap()), (0, TIME_S));
            let path = entry.path().unwrap().to_string_lossy().into_owned();
            found.push((path, header.mode().unwrap(), content.len()));
        }
        let expected = [
            ("quorate-1-linux-amd64/", 0o755, 0),
            ("quorate-1-linux-amd64/completions/", 0o755, 0),
            ("quorate-1-linux-amd64/quorate", 0o755, 900),
            ("quorate-1-linux-amd64/LICENSE", 0o644, 4),
            ("quorate-1-linux-amd64/completions/_quorate", 0o644, 1),
            ("quorate-1-linux-amd64/completions/quorate.fish", 0o644, 1),
        ];
        assert_eq!(found, expected.map(|(path, mode, size)| (path.to_owned(), mode, size)));
    }

    #[test]
    fn the_same_files_give_the_same_bytes() {
        assert!(packed() == packed());
    }

    #[test]
    fn a_path_that_does_not_fit_is_refused() {
        let files = [File::plain(&"x".repeat(101), Vec::new())];
        assert!(pack("", &files, Compression::fast()).is_err());
    }
}
