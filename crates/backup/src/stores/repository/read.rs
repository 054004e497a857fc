//! Reads a backup from a store: resumes an interrupted download, verifies the checksum, and decodes.

use std::io::{self, Write};

use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use indicatif::ProgressBar;
use object_store::{GetRange, GetResult, GetResultPayload};
use sha2::{Digest, Sha256};

use super::codec::Decoder;
use super::store::Store;
use crate::stores::catalog::entry::Entry;
use crate::stores::catalog::manifest::{MANIFEST_BYTES_MAX, Manifest, hex};
use crate::stores::error::Error;
use crate::stores::location::bucket::Transient;
use crate::stores::location::directory;
use crate::stores::location::scratch::TempBackupFile;

/// How often one download is resumed. Each resumption follows progress.
const RESUMES_MAX: usize = 1000;

/// What the pipe to a decoder holds. The decoder works on one such part while that part is hashed.
const PIPE_BYTES: usize = 64 << 10;

/// The size and SHA-256 of a downloaded object.
struct Received {
    bytes: u64,
    sha256: String,
}

impl Store {
    /// The manifest of a backup, verified.
    pub async fn manifest(&self, entry: &Entry) -> Result<Manifest, Error> {
        let mut retries = self.retries();
        loop {
            let object = self.get(entry, entry.manifest_name(), None).await?;
            if object.meta.size > MANIFEST_BYTES_MAX {
                let reason = format!("its manifest has more than {MANIFEST_BYTES_MAX} bytes");
                return Err(Error::Damaged { id: entry.id, reason });
            }
            let error = match object.bytes().await {
                Ok(bytes) => return Manifest::decode(entry, &bytes),
                Err(error) => error,
            };
            if !retries.wait(is_silence(&error)).await {
                return Err(self.failed(&error));
            }
        }
    }

    /// Appends a backup's decoded data to `sink`, then verifies its size and checksum. A missing key is reported
    /// before any data is read.
    pub async fn read(
        &self,
        entry: &Entry,
        sink: &mut TempBackupFile,
        bar: &ProgressBar,
    ) -> Result<Manifest, Error> {
        if entry.encoding.is_plain() {
            return self.read_stored(entry, sink, bar).await;
        }
        let manifest = self.manifest_to_decode(entry).await?;
        sink.headroom.check(&sink.directory, manifest.plain_bytes.unwrap_or(0))?;
        let appender = Box::new(sink.appender()?);
        self.decode(entry, manifest, appender, &mut sink.bytes, bar).await
    }

    /// Reads a backup only to verify its checksums, which needs no key.
    pub async fn verify(&self, entry: &Entry) -> Result<Manifest, Error> {
        self.read_stored(entry, &mut io::sink(), &ProgressBar::hidden()).await
    }

    /// Verifies a backup's data object against a manifest that need not be in the store.
    pub(crate) async fn verify_data(
        &self,
        entry: &Entry,
        manifest: &Manifest,
    ) -> Result<(), Error> {
        let received = self.download(entry, &mut io::sink(), &ProgressBar::hidden()).await?;
        received.check(entry, manifest.clone()).map(drop)
    }

    /// Verifies a backup's checksums and decodes its data. Returns false if the data could not be decrypted for lack of
    /// its key.
    pub async fn verify_content(&self, entry: &Entry, bar: &ProgressBar) -> Result<bool, Error> {
        if !entry.encoding.is_plain() {
            match self.manifest_to_decode(entry).await {
                Err(Error::Key(_)) => {}
                manifest => {
                    let decoded =
                        self.decode(entry, manifest?, Box::new(io::sink()), &mut 0, bar).await;
                    return decoded.map(|_| true);
                }
            }
        }
        self.read_stored(entry, &mut io::sink(), bar).await.map(|_| entry.encoding.is_plain())
    }

    /// The manifest of a backup, if one of the store's private keys fits or none is needed.
    pub async fn manifest_to_decode(&self, entry: &Entry) -> Result<Manifest, Error> {
        let manifest = self.manifest(entry).await?;
        if manifest.encoding.is_encrypted() {
            self.identities.check(entry, &manifest.sealed)?;
        }
        Ok(manifest)
    }

    async fn read_stored(
        &self,
        entry: &Entry,
        sink: &mut impl Write,
        bar: &ProgressBar,
    ) -> Result<Manifest, Error> {
        let received = self.download(entry, sink, bar).await?;
        received.check(entry, self.manifest(entry).await?)
    }

    /// Adds the number of bytes that `sink` got to `written`, even if the data is damaged.
    async fn decode(
        &self,
        entry: &Entry,
        manifest: Manifest,
        sink: Box<dyn Write + Send>,
        written: &mut u64,
        bar: &ProgressBar,
    ) -> Result<Manifest, Error> {
        let mut decoder = Decoder::start(&manifest, &self.identities, sink)?;
        let received = self.download(entry, &mut decoder.input, bar).await;
        // A failing sink breaks the pipe, so its error comes first.
        let decoded = decoder.finish().await?;
        *written += decoded.bytes;
        let manifest = received?.check(entry, manifest)?;
        decoded.damage.map_or(Ok(manifest), |damage| {
            Err(Error::Damaged {
                id: entry.id,
                reason: format!("its data cannot be decoded: {damage}"),
            })
        })
    }

    /// Copies the data object to `sink`. Resumes for as long as the download makes progress, and otherwise retries it
    /// like any request.
    async fn download(
        &self,
        entry: &Entry,
        sink: &mut impl Write,
        bar: &ProgressBar,
    ) -> Result<Received, Error> {
        let (mut sum, mut bytes, mut resumes) = (Sha256::new(), 0, 0);
        let mut retries = self.retries();
        'resume: loop {
            let start = bytes;
            let range = (start > 0).then_some(GetRange::Offset(start));
            let object = self.get(entry, entry.data_name(), range).await?;
            let mut found = object.meta.size;
            let mut pieces = pieces_of(object);
            while found <= entry.bytes && bytes < found {
                let piece = match pieces.next().await {
                    None => break,
                    Some(Ok(piece)) => piece,
                    Some(Err(_)) if bytes > start && resumes < RESUMES_MAX => {
                        (resumes, retries) = (resumes + 1, self.retries());
                        continue 'resume;
                    }
                    Some(Err(error)) => {
                        if resumes < RESUMES_MAX && retries.wait(is_silence(&error)).await {
                            continue 'resume;
                        }
                        return Err(self.failed(&error));
                    }
                };
                for part in piece.chunks(PIPE_BYTES) {
                    sink.write_all(part)?;
                    sum.update(part);
                }
                bytes += piece.len() as u64;
                found = found.max(bytes);
                bar.inc(piece.len() as u64);
            }
            if found > entry.bytes {
                return Err(wrong_size(entry, found));
            }
            return Ok(Received { bytes, sha256: hex(sum) });
        }
    }
}

impl Received {
    fn check(self, entry: &Entry, manifest: Manifest) -> Result<Manifest, Error> {
        let reason = if self.bytes != entry.bytes {
            return Err(wrong_size(entry, self.bytes));
        } else if self.sha256 != manifest.sha256 {
            "its data has a wrong SHA-256".to_owned()
        } else if manifest.encoding != entry.encoding {
            format!("{} is missing", Entry { encoding: manifest.encoding, ..*entry }.data_name())
        } else {
            return Ok(manifest);
        };
        Err(Error::Damaged { id: entry.id, reason })
    }
}

fn pieces_of(object: GetResult) -> BoxStream<'static, object_store::Result<Bytes>> {
    match object.payload {
        GetResultPayload::Stream(pieces) => pieces,
        GetResultPayload::File(file, path) => {
            let failed = move |error| {
                let source = format!("reading {}: {error}", path.display()).into();
                object_store::Error::Generic { store: "LocalFileSystem", source }
            };
            directory::read_pieces(file, object.range).map_err(failed).boxed()
        }
    }
}

fn is_silence(error: &object_store::Error) -> bool {
    Transient::within(error).is_some_and(|failure| failure.is_unreachable)
}

fn wrong_size(entry: &Entry, bytes: u64) -> Error {
    Error::Damaged {
        id: entry.id,
        reason: format!("it has {bytes} bytes instead of {}", entry.bytes),
    }
}
