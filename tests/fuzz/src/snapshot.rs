//! The snapshot that a member receives from the leader (docs/design/formats/snapshot.md): received, installed, loaded and used.
//!
//! Each piece is a record's kind and payload; an empty one ends a chunk. Lengths, checksums and the trailer are
//! computed. A record of the kind [`UNFRAMED`] goes into the chunk as it is.

use std::cell::RefCell;
use std::sync::{Arc, mpsc};

use api::etcdserverpb::{RangeRequest, ResponseHeader};
use storage::{Backend, BackendOptions, Batch, LogPosition};
use store::v2::{Path, UnixNanos, json};
use store::{Options, SharedStore, Store};
use tempfile::TempDir;

use crate::{Target, input, sample};

/// See the module.
pub const TARGET: Target = Target { run, seeds };

const TRAILER: u8 = 7;
const UNFRAMED: u8 = 0xff;
const CHUNK_HEADER_BYTES: usize = 16;
const CHUNK_BYTES: usize = 64 << 10;

thread_local! {
    /// Reused, because creating a database takes longer than checking most inputs. A snapshot replaces all its state.
    static RECEIVER: RefCell<Option<(Backend, TempDir)>> = const { RefCell::new(None) };
}

fn run(input: &[u8]) -> bool {
    let (backend, directory) = RECEIVER.take().unwrap_or_else(open);
    let mut writer = backend.receive(Options::default()).expect("the directory is writable");
    let received = chunks(input).iter().try_for_each(|chunk| writer.write(chunk));
    if received.and_then(|()| writer.finish()).is_err() {
        RECEIVER.set(Some((backend, directory)));
        return false;
    }
    // After a failure the database is marked as corrupt, so it is not reused.
    let is_loaded = backend.install(writer).map(|store| load_and_use(&backend, store)).is_ok();
    backend.drain();
    RECEIVER.set(is_loaded.then_some((backend, directory)));
    is_loaded
}

/// An installed state must load again after a restart, serve reads and take commands.
fn load_and_use(backend: &Backend, installed: Store) {
    let restarted = backend.load(Options::default()).expect("an installed state loads");
    let summary = |it: &Store| (it.current_revision(), it.keys_total(), it.bytes_in_use());
    assert_eq!(summary(&installed), summary(&restarted));
    let store = SharedStore::new(installed, Arc::new(backend.clone()));
    let all = RangeRequest { key: "\0".into(), range_end: "\0".into(), ..RangeRequest::default() };
    for revision in [0, store.compact_revision()] {
        let _ = store.range(&RangeRequest { revision, ..all.clone() }, &ResponseHeader::default());
    }
    let _ = store.hash_kv(0);
    if let Ok(listing) = store.read(|store| store.v2().get(&Path::root(), true, UnixNanos(0))) {
        json::listing(&listing);
    }
    // A restore may raise the revision to any value, and nothing guards the end of the range.
    if store.current_revision() < i64::MAX / 2 {
        let _ = store.apply(&sample::commands(), &mut Vec::new(), &mut Vec::new());
    }
}

fn chunks(input: &[u8]) -> Vec<Vec<u8>> {
    let framed = |kind: u8, payload: &[u8]| {
        [&[kind][..], &(payload.len() as u32).to_le_bytes(), payload].concat()
    };
    let (mut bodies, mut body) = (Vec::new(), Vec::new());
    let (mut records, mut checksum) = (0_u64, 0);
    for piece in input::pieces(input) {
        let record = match piece {
            [] => {
                bodies.push(std::mem::take(&mut body));
                continue;
            }
            [UNFRAMED, bytes @ ..] => bytes.to_vec(),
            [kind, payload @ ..] => framed(*kind, payload),
        };
        (records, checksum) = (records + 1, crc32c::crc32c_append(checksum, &record));
        body.extend(record);
    }
    body.extend(framed(TRAILER, &[&records.to_le_bytes()[..], &checksum.to_le_bytes()].concat()));
    bodies.push(body);
    let chunk = |(number, body): (u64, Vec<u8>)| {
        let checksum = crc32c::crc32c_append(crc32c::crc32c(&number.to_le_bytes()), &body);
        let length = body.len() as u32;
        [&length.to_le_bytes()[..], &checksum.to_le_bytes(), &number.to_le_bytes(), &body].concat()
    };
    (0..).zip(bodies).map(chunk).collect()
}

fn seeds() -> Vec<Vec<u8>> {
    let (backend, _directory) = open();
    let store = backend.load(Options::default()).expect("an empty database");
    let store = SharedStore::new(store, Arc::new(backend.clone()));
    let mut seeds = Vec::new();
    for (index, commands) in (1..).zip(sample::commands().chunks(7)) {
        let mut changes = Vec::new();
        store.apply(commands, &mut Vec::new(), &mut changes).expect("the history is readable");
        let (position, membership) = (LogPosition::new(1, index), Some("members".into()));
        backend.enqueue(Batch { position, membership, changes });
        let (sender, flushed) = mpsc::channel();
        backend.flush(Box::new(move |outcome| sender.send(outcome).expect("the caller waits")));
        flushed.recv().expect("an outcome").expect("the flush succeeds");
        let chunk = backend.snapshot().and_then(|mut reader| reader.next_chunk(CHUNK_BYTES));
        seeds.push(pieces_of(&chunk.expect("a snapshot").expect("a chunk")[CHUNK_HEADER_BYTES..]));
    }
    seeds
}

fn pieces_of(mut body: &[u8]) -> Vec<u8> {
    let mut pieces = Vec::new();
    while let Some((&[kind, length @ ..], rest)) = body.split_first_chunk::<5>() {
        let (payload, rest) = rest.split_at(u32::from_le_bytes(length) as usize);
        pieces.extend((kind != TRAILER).then(|| [&[kind], payload].concat()));
        body = rest;
    }
    input::join(pieces)
}

fn open() -> (Backend, TempDir) {
    let directory = tempfile::tempdir().expect("a temporary directory");
    (Backend::open(BackendOptions::new(directory.path())).expect("a new database"), directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROW: u8 = 6;
    const AUTH: u8 = 8;

    /// Regression test: each of these made a member panic after it had replaced its database with the snapshot.
    #[test]
    fn numbers_out_of_range_are_rejected() {
        let seed = seeds().pop().unwrap();
        let pieces = input::pieces(&seed);
        let with = |kind: u8, at: usize, number: u64| {
            let mut pieces: Vec<_> = pieces.iter().map(|piece| piece.to_vec()).collect();
            let last = pieces.iter_mut().rfind(|piece| piece[0] == kind).unwrap();
            last[at..at + 8].copy_from_slice(&number.to_le_bytes());
            input::join(pieces)
        };
        assert!(run(&with(ROW, 9, u32::MAX.into())));
        for (kind, at, number) in [(ROW, 9, 1 << 32), (ROW, 1, u64::MAX >> 1), (AUTH, 2, u64::MAX)]
        {
            assert!(!run(&with(kind, at, number)), "record {kind} with {number} at {at}");
        }
    }
}
