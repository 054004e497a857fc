//! A sink that cannot seek, such as a network stream.
//!
//! The meta pages come first in a file, but are known last. The same content is therefore written twice: the first pass
//! only finds the meta pages, and the second sends them in place of the blank ones.

use std::io::{self, Seek, SeekFrom, Write};

use crate::format::{META_PAGES, PAGE_BYTES};

const META_PAGES_BYTES: usize = META_PAGES as usize * PAGE_BYTES;

/// What must be known of a file before its first byte is sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outline {
    meta_pages: Vec<u8>,
    size_bytes: u64,
}

/// Adapts a sequential sink to [`super::Writer`]. Only the meta pages may be overwritten.
pub struct Sequential<W> {
    sink: W,
    /// What the sink gets as the meta pages.
    sent_meta_pages: Vec<u8>,
    /// The file as the writer has written it.
    written: Outline,
    position: u64,
}

impl Outline {
    /// The size of the file.
    pub fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    fn blank() -> Self {
        Self { meta_pages: vec![0; META_PAGES_BYTES], size_bytes: 0 }
    }
}

impl<W: Write> Sequential<W> {
    /// For the first pass. `discard` gets a file with blank meta pages, and can abort the pass with an error.
    pub fn first_pass(discard: W) -> Self {
        Self::second_pass(discard, &Outline::blank())
    }

    /// For the second pass. `sink` has got a valid file only if [`Self::into_outline`] then equals `outline`.
    pub fn second_pass(sink: W, outline: &Outline) -> Self {
        let sent_meta_pages = outline.meta_pages.clone();
        Self { sink, sent_meta_pages, written: Outline::blank(), position: 0 }
    }

    /// The outline of the finished file.
    pub fn into_outline(self) -> Outline {
        self.written
    }
}

impl<W: Write> Write for Sequential<W> {
    fn write(&mut self, mut bytes: &[u8]) -> io::Result<usize> {
        let is_appending = self.position == self.written.size_bytes;
        let mut sent = bytes;
        if self.position < META_PAGES_BYTES as u64 {
            let start = self.position as usize;
            let end = META_PAGES_BYTES.min(start + bytes.len());
            bytes = &bytes[..end - start];
            self.written.meta_pages[start..end].copy_from_slice(bytes);
            sent = &self.sent_meta_pages[start..end];
        } else if !is_appending {
            return Err(io::Error::other("a page that was sent cannot be overwritten"));
        }
        if is_appending {
            self.sink.write_all(sent)?;
            self.written.size_bytes += sent.len() as u64;
        }
        self.position += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.sink.flush()
    }
}

impl<W> Seek for Sequential<W> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        match to {
            SeekFrom::Start(position) if position == 0 || position == self.written.size_bytes => {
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
    use crate::Writer;

    fn write<W: Write + Seek>(sink: W, pairs: u32) -> W {
        let mut writer = Writer::new(sink).unwrap();
        let mut bucket = writer.bucket(b"key").unwrap();
        for number in 0..pairs {
            let value = vec![7; if number == 9 { 300_000 } else { 500 }];
            bucket.put(&number.to_be_bytes(), &value).unwrap();
        }
        bucket.finish().unwrap();
        writer.finish().unwrap().sink
    }

    #[test]
    fn second_pass_sends_the_bytes_of_a_file() {
        for pairs in [0, 1, 2_000] {
            let outline = write(Sequential::first_pass(io::sink()), pairs).into_outline();
            let mut sent = Vec::new();
            let second = write(Sequential::second_pass(&mut sent, &outline), pairs);
            assert_eq!(second.into_outline(), outline);
            assert_eq!(sent.len() as u64, outline.size_bytes());
            assert!(sent == write(Cursor::new(Vec::new()), pairs).into_inner(), "{pairs}");
        }
    }

    #[test]
    fn other_content_in_the_second_pass_shows_in_the_outline() {
        let outline = write(Sequential::first_pass(io::sink()), 100).into_outline();
        let second = write(Sequential::second_pass(io::sink(), &outline), 200);
        assert_ne!(second.into_outline(), outline);
    }
}
