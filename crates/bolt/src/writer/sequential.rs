//! A sink that cannot seek, such as a network stream.
//!
//! The meta pages come first in a file, but a writer knows them last. This sink takes them from an [`Outline`], which a
//! writer into [`io::Empty`] finds from the lengths of the values.

use std::io::{self, Seek, SeekFrom, Write};

use super::pages::Outline;

/// Adapts a sequential sink to [`super::Writer`]. Only the meta pages may be overwritten, and only with those of the
/// outline: a file with another outline cannot be finished.
pub struct Sequential<W> {
    sink: W,
    meta_pages: Vec<u8>,
    sent_bytes: u64,
    position: u64,
}

impl<W: Write> Sequential<W> {
    /// For a file with this outline.
    pub fn new(sink: W, outline: Outline) -> Self {
        Self { sink, meta_pages: outline.meta_pages(), sent_bytes: 0, position: 0 }
    }
}

impl<W: Write> Write for Sequential<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut sent = bytes;
        if self.position < self.meta_pages.len() as u64 {
            let rest = &self.meta_pages[self.position as usize..];
            sent = &rest[..rest.len().min(bytes.len())];
        } else if self.position != self.sent_bytes {
            return Err(io::Error::other("a page that was sent cannot be overwritten"));
        }
        if self.position == self.sent_bytes {
            self.sink.write_all(sent)?;
            self.sent_bytes += sent.len() as u64;
        } else if !bytes.starts_with(sent) {
            return Err(io::Error::other("the file differs from its outline"));
        }
        self.position += sent.len() as u64;
        Ok(sent.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.sink.flush()
    }
}

impl<W> Seek for Sequential<W> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        match to {
            SeekFrom::Start(position) if position == 0 || position == self.sent_bytes => {
                self.position = position;
                Ok(position)
            }
            _ => Err(io::Error::other("a sequential sink seeks only to its start and its end")),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;
    use crate::{WriteError, Writer};

    fn value_bytes(number: u32) -> usize {
        if number == 9 { 300_000 } else { number as usize * 97 % 6_000 }
    }

    fn write<W: Write + Seek>(sink: W, pairs: u32) -> Result<W, WriteError> {
        let mut writer = Writer::new(sink)?;
        let mut bucket = writer.bucket(b"key")?;
        for number in 0..pairs {
            bucket.put(&number.to_be_bytes(), &vec![7; value_bytes(number)])?;
        }
        bucket.finish()?;
        Ok(writer.finish()?.sink)
    }

    fn outline(pairs: u32) -> Outline {
        let mut writer = Writer::new(io::empty()).unwrap();
        let mut bucket = writer.bucket(b"key").unwrap();
        for number in 0..pairs {
            bucket.reserve(&number.to_be_bytes(), value_bytes(number)).unwrap();
        }
        bucket.finish().unwrap();
        writer.finish().unwrap().outline
    }

    #[test]
    fn outline_from_lengths_sends_the_bytes_of_a_file() {
        for pairs in [0, 1, 2_000] {
            let (outline, mut sent) = (outline(pairs), Vec::new());
            write(Sequential::new(&mut sent, outline), pairs).unwrap();
            assert_eq!(sent.len() as u64, outline.size_bytes());
            assert!(sent == write(Cursor::new(Vec::new()), pairs).unwrap().into_inner(), "{pairs}");
        }
    }

    #[test]
    fn file_with_another_outline_cannot_be_finished() {
        let error = write(Sequential::new(io::sink(), outline(100)), 200).err().unwrap();
        assert!(error.to_string().contains("differs from its outline"), "{error}");
    }
}
