//! Compresses and encrypts a backup's data, and reverses both. Data is streamed: memory use does not depend on its size.

use std::io::{self, BufWriter, PipeWriter, Read, Write};
use std::path::Path;
use std::thread;

use linux::files::WriteBack;
use rustix::process::{Resource, getrlimit};
use sha2::{Digest, Sha256};
use tokio::task::{JoinHandle, spawn_blocking};
use zstd::zstd_safe::CParameter;

use super::keys::{Identities, Recipients};
use crate::stores::catalog::encoding::Encoding;
use crate::stores::catalog::head::Head;
use crate::stores::catalog::manifest::{FORMAT_ENCODED, Manifest, hex};
use crate::stores::error::{Error, Problem, note};
use crate::stores::location::disk::Headroom;
use crate::stores::location::scratch::TempBackupFile;
use crate::support::progress;

/// The fastest regular level, so that compression takes about as long as the disk writes that it saves.
const ZSTD_LEVEL: i32 = 1;
/// A window of 4 MiB finds the earlier versions of a key that the level's own 512 KiB would miss.
const WINDOW_LOG: u32 = 22;
/// Limits the memory that a damaged object can make the decoder allocate to 32 MiB.
const WINDOW_LOG_MAX: u32 = 25;
const BLOCK_BYTES: usize = 1 << 20;
/// Each compressing thread takes one window at a time. With all their buffers and stacks, four need up to 100 MiB.
const THREADS_MAX: usize = 4;
/// A process with less memory compresses on one thread. A member's container or its limit for the backup runner may be that small.
const THREADS_MEMORY_BYTES_MIN: u64 = 1 << 30;

/// The operator's choice of encoding. What is not chosen follows the newest backup of the store.
#[derive(Clone, Default)]
pub struct EncodingChoice {
    /// Whether to compress.
    pub is_compressed: Option<bool>,
    /// The public keys to encrypt to; `Some(None)` turns encryption off.
    pub recipients: Option<Option<Recipients>>,
}

/// Encodes the backups of one chain.
#[derive(Clone, Default)]
pub struct Encoder {
    pub(crate) encoding: Encoding,
    recipients: Option<Recipients>,
}

/// Decodes the bytes that are written to it, on another thread.
pub(crate) struct Decoder {
    pub(crate) input: PipeWriter,
    thread: JoinHandle<io::Result<Decoded>>,
}

/// The file of an encoded backup while it is written, with its checksum so far.
struct EncodedFile {
    file: TempBackupFile,
    sum: Sha256,
    /// An encoded file is usually kept, and therefore synced.
    write_back: WriteBack,
}

/// What a [`Decoder`] wrote to its sink.
pub(crate) struct Decoded {
    pub(crate) bytes: u64,
    /// Why the input could not be decoded completely.
    pub(crate) damage: Option<String>,
}

impl EncodingChoice {
    /// The encoder for the backup after `head`, in a store whose newest backup has the encoding `newest`.
    pub fn encoder(&self, newest: Option<Encoding>, head: Option<&Head>) -> Result<Encoder, Error> {
        let newest = newest.max(head.map(|head| head.manifest.encoding));
        let encoding = self.encoding_after(newest)?;
        Ok(Encoder { encoding, recipients: self.recipients.clone().flatten() })
    }

    fn encoding_after(&self, newest: Option<Encoding>) -> Result<Encoding, Error> {
        let has_public_keys = matches!(self.recipients, Some(Some(_)));
        if has_public_keys {
            return Ok(Encoding::ZstdAge);
        }
        // The keys are never taken from the store: whoever can write to it could add their own.
        if self.recipients.is_none() && newest == Some(Encoding::ZstdAge) {
            return Err(Error::Key(Problem {
                cause: "the backup store is encrypted, and no public key was given".to_owned(),
                remedy: "pass --encrypt-to with the keys, or --encrypt-to none to stop encrypting",
            }));
        }
        if self.is_compressed == Some(false) {
            return Ok(Encoding::Plain);
        }
        // An uncompressed store stays so, because scripts may read it.
        if self.is_compressed.is_none() && newest == Some(Encoding::Plain) {
            return Ok(Encoding::Plain);
        }
        Ok(Encoding::Zstd)
    }
}

impl Encoder {
    /// Prepares `head` to be continued. A chain has one encoding and one set of keys, so a change ends the chain.
    /// Returns `None` if the timeline cannot be compared with the cluster, because all keys have changed.
    pub(crate) fn resume(&self, head: &Head) -> Option<Head> {
        let mut head = head.clone();
        let sealed = std::mem::take(&mut head.manifest.sealed);
        if head.manifest.encoding.is_encrypted() {
            let state = self.recipients.as_ref().and_then(|keys| keys.unseal(&sealed));
            let Some(state) = state.and_then(|state| serde_json::from_slice(&state).ok()) else {
                note(format!("{} is encrypted to other keys: starting a new timeline", head.entry));
                return None;
            };
            (head.manifest.tail, head.manifest.samples) = state;
        }
        let has_same_keys = self.recipients.as_ref().is_none_or(|keys| keys.are_those_of(&sealed));
        if head.manifest.encoding != self.encoding || !has_same_keys {
            head.full_time_ms = None;
        }
        Some(head)
    }

    /// Creates a temporary file for data that is not encoded yet.
    pub(crate) fn scratch(
        &self,
        headroom: Headroom,
        directory: &Path,
        bytes: u64,
    ) -> Result<TempBackupFile, Error> {
        let file = TempBackupFile::leaving(headroom, directory, bytes)?;
        Ok(if self.encoding.is_encrypted() { file.encrypted()? } else { file })
    }

    /// Encodes `data` into a temporary file beside it, and describes the result in `manifest`. Blocks.
    pub(crate) fn encode(
        &self,
        mut data: TempBackupFile,
        manifest: &mut Manifest,
    ) -> Result<TempBackupFile, Error> {
        if self.encoding.is_plain() {
            manifest.sha256 = sha256(&mut data)?;
            return Ok(data);
        }
        (manifest.format, manifest.encoding) = (FORMAT_ENCODED, self.encoding);
        manifest.plain_bytes = Some(data.bytes);
        let file = TempBackupFile::leaving(data.headroom, &data.directory, 0)?;
        let mut encoded =
            EncodedFile { file, sum: Sha256::new(), write_back: WriteBack::default() };
        match &self.recipients {
            None => drop(compress(data, &mut encoded)?),
            Some(recipients) => {
                compress(data, recipients.encrypt(&mut encoded)?)?.finish()?;
                // Samples contain key names, and a CRC confirms a guess of a value.
                let state =
                    (std::mem::take(&mut manifest.tail), std::mem::take(&mut manifest.samples));
                manifest.sealed =
                    recipients.seal(&serde_json::to_vec(&state).map_err(io::Error::other)?)?;
            }
        }
        manifest.sha256 = hex(encoded.sum);
        Ok(encoded.file)
    }
}

impl Write for EncodedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write_all(bytes)?;
        self.sum.update(bytes);
        self.file.advance(&mut self.write_back);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Decoder {
    /// Starts to decode the data that `manifest` describes into `sink`.
    pub(crate) fn start(
        manifest: &Manifest,
        identities: &Identities,
        sink: Box<dyn Write + Send>,
    ) -> io::Result<Self> {
        let (mut source, input) = io::pipe()?;
        let identities = manifest.encoding.is_encrypted().then(|| identities.clone());
        let plain_bytes = manifest.plain_bytes.unwrap_or(0);
        let thread = spawn_blocking(move || {
            let mut sink = BufWriter::with_capacity(BLOCK_BYTES, sink);
            let decoded = match identities.map(|keys| keys.decrypt(&source)) {
                None => decompress(&source, plain_bytes, &mut sink)?,
                Some(Ok(compressed)) => decompress(compressed, plain_bytes, &mut sink)?,
                Some(Err(error)) => Decoded { bytes: 0, damage: Some(error.to_string()) },
            };
            sink.flush()?;
            // Accept the rest, so that the download completes and its checksum is compared.
            io::copy(&mut source, &mut io::sink())?;
            Ok(decoded)
        });
        Ok(Self { input, thread })
    }

    /// Ends the input and waits for the output. Fails only if the sink does.
    pub(crate) async fn finish(self) -> io::Result<Decoded> {
        drop(self.input);
        self.thread.await.map_err(io::Error::other)?
    }
}

/// Frees the disk space of `data` as it goes, so that the two files together are no larger than the larger one.
fn compress<W: Write>(mut data: TempBackupFile, sink: W) -> io::Result<W> {
    let mut encoder = zstd::Encoder::new(sink, ZSTD_LEVEL)?;
    encoder.window_log(WINDOW_LOG)?;
    encoder.include_checksum(true)?;
    if let threads @ 2.. = compressing_threads() {
        encoder.multithread(threads as u32)?;
        encoder.set_parameter(CParameter::JobSize(1 << WINDOW_LOG))?;
    }
    encoder.set_pledged_src_size(Some(data.bytes))?;
    let bar = progress::bytes(data.bytes);
    data.consume(BLOCK_BYTES, |block| {
        bar.inc(block.len() as u64);
        encoder.write_all(block)
    })?;
    encoder.finish()
}

fn compressing_threads() -> usize {
    let available = linux::memory::available_bytes(&|path| std::fs::read_to_string(path));
    let mut limits = [available, getrlimit(Resource::Data).current].into_iter().flatten();
    if limits.any(|bytes| bytes < THREADS_MEMORY_BYTES_MIN) {
        return 1;
    }
    thread::available_parallelism().map_or(1, usize::from).min(THREADS_MAX)
}

/// Writes at most `plain_bytes`. Fails only if `sink` does.
fn decompress(source: impl Read, plain_bytes: u64, sink: &mut impl Write) -> io::Result<Decoded> {
    let mut decoder = zstd::Decoder::new(source)?;
    decoder.window_log_max(WINDOW_LOG_MAX)?;
    let (mut block, mut bytes) = (vec![0; BLOCK_BYTES], 0);
    let damage = loop {
        match decoder.read(&mut block) {
            Ok(0) if bytes == plain_bytes => break None,
            Ok(count) if count > 0 && bytes + count as u64 <= plain_bytes => {
                sink.write_all(&block[..count])?;
                bytes += count as u64;
            }
            Ok(_) => break Some(format!("the result does not have {plain_bytes} bytes")),
            Err(error) => break Some(error.to_string()),
        }
    };
    Ok(Decoded { bytes, damage })
}

fn sha256(data: &mut TempBackupFile) -> io::Result<String> {
    let mut sum = Sha256::new();
    data.read_blocks(BLOCK_BYTES, |_, block| {
        sum.update(block);
        Ok(())
    })?;
    Ok(hex(sum))
}

#[cfg(test)]
mod tests {
    use super::super::keys::tests::{identities, pair};
    use super::*;

    fn to(key: &str) -> EncodingChoice {
        let keys = Recipients::parse(&[key.to_owned()]).expect("a public key");
        EncodingChoice { recipients: Some(Some(keys)), ..EncodingChoice::default() }
    }

    #[test]
    fn a_store_keeps_its_encoding_and_never_drops_encryption_silently() {
        use Encoding::*;
        let after = |choice: &EncodingChoice| {
            [None, Some(Plain), Some(Zstd), Some(ZstdAge)]
                .map(|newest| choice.encoder(newest, None).ok().map(|it| it.encoding))
        };
        let mut choice = EncodingChoice::default();
        assert_eq!(after(&choice), [Some(Zstd), Some(Plain), Some(Zstd), None]);
        choice.is_compressed = Some(false);
        assert_eq!(after(&choice), [Some(Plain), Some(Plain), Some(Plain), None]);
        choice = EncodingChoice { is_compressed: Some(true), recipients: Some(None) };
        assert_eq!(after(&choice), [Some(Zstd); 4]);
        assert_eq!(after(&to(&pair().0)), [Some(ZstdAge); 4]);
    }

    #[tokio::test]
    async fn encrypted_data_decodes_only_when_whole_and_of_the_recorded_size() {
        let ((public, private), place) = (pair(), tempfile::tempdir().expect("a directory"));
        let encoder = to(&public).encoder(None, None).expect("an encoder");
        let plain = b"a secret value ".repeat(100_000);
        let mut data = encoder.scratch(Headroom::NONE, place.path(), 0).expect("a file");
        plain.chunks(5000).try_for_each(|piece| data.write_all(piece)).expect("written");
        let on_disk = std::fs::read(data.path().expect("flushed")).expect("readable");
        assert!(!on_disk.windows(6).any(|it| it == b"secret"), "the temporary file is encrypted");

        let mut manifest = Manifest::default();
        let mut encoded = encoder.encode(data, &mut manifest).expect("encoded");
        let stored = std::fs::read(encoded.path().expect("flushed")).expect("readable");
        let decode = async |manifest: &Manifest, stored: &[u8]| {
            let path = place.path().join("plain");
            let sink = Box::new(std::fs::File::create(&path).expect("a file"));
            let mut decoder =
                Decoder::start(manifest, &identities(&private), sink).expect("a pipe");
            decoder.input.write_all(stored).expect("accepted");
            let is_whole = decoder.finish().await.expect("written").damage.is_none();
            is_whole.then(|| std::fs::read(path).expect("readable"))
        };
        assert!(decode(&manifest, &stored).await == Some(plain));
        assert!(decode(&manifest, &stored[..stored.len() - 1]).await.is_none());
        assert!(decode(&Manifest { plain_bytes: Some(9), ..manifest }, &stored).await.is_none());
    }
}
