//! A seeded sweep of 1,600 flipped bits. Every read must return what was written or fail, and nothing may panic.

use std::fs;
use std::ops::ControlFlow;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};

use api::etcdserverpb::AlarmMember;
use store::{AuthChange, Change, History, LeaseId, MemberId, Options, Revision};
use tempfile::TempDir;

use crate::backend::tests::{batch, directory, flush, history_files, image, open, row};
use crate::compression::{self, tests::text};
use crate::faulty_files::{Faulty, Unsynced};
use crate::sample::{self, COMPACTED, FIRST_KEPT, LAST, watched, written};
use crate::{
    Backend, BackendError, BackendOptions, DataDir, DataDirError, Health, Log, LogError,
    LogOptions, LogPosition, LogRecord,
};

/// Flips for each kind of file.
const AT_REST_FLIPS: usize = 350;
const SCHEMA_FLIPS: usize = 200;
const RUNNING_FLIPS: usize = 200;
const WRITE_AHEAD_FLIPS: usize = 50;
const LOG_FLIPS: usize = 300;
const HISTORY_FLIPS: usize = 100;
const IDENTITY_FLIPS: usize = 100;
const _: () = assert!(
    AT_REST_FLIPS
        + SCHEMA_FLIPS
        + RUNNING_FLIPS
        + WRITE_AHEAD_FLIPS
        + 2 * LOG_FLIPS
        + HISTORY_FLIPS
        + IDENTITY_FLIPS
        == 1_600
);

const PAGE_BYTES: usize = 4096;
/// The header of a b-tree page and its first cell pointers.
const PAGE_HEADER_BYTES: usize = 16;
/// The file header comes before the header of the first page.
const FILE_HEADER_BYTES: usize = 100;

/// A byte offset and the bit in it.
#[derive(Clone, Copy, Debug)]
struct Flip(usize, u8);

impl Flip {
    /// `count` different flips in the bytes at `offsets`. `QUORATE_FLIP_SEED` chooses another set.
    fn choose(offsets: impl Iterator<Item = usize>, count: usize) -> Vec<Self> {
        let seed = std::env::var("QUORATE_FLIP_SEED").unwrap_or_default();
        let rank = |flip: &Self| {
            let sum = crc32c::crc32c(format!("{seed} {count} {flip:?}").as_bytes());
            u64::from(sum).wrapping_mul(0x9e37_79b9_7f4a_7c15)
        };
        let mut all: Vec<_> = offsets.flat_map(|at| (0..8).map(move |bit| Self(at, bit))).collect();
        all.sort_by_cached_key(rank);
        all[..count].to_vec()
    }

    fn apply(self, path: &Path) {
        let file = fs::File::options().read(true).write(true).open(path).unwrap();
        let mut byte = [0];
        file.read_exact_at(&mut byte, self.0 as u64).unwrap();
        file.write_all_at(&[byte[0] ^ 1 << self.1], self.0 as u64).unwrap();
    }
}

fn database(place: &TempDir) -> PathBuf {
    place.path().join("state-00000001.db")
}

fn page_headers(place: &TempDir) -> impl Iterator<Item = usize> {
    let pages = (PAGE_BYTES..fs::read(database(place)).unwrap().len()).step_by(PAGE_BYTES);
    let later = pages.flat_map(|page| page..page + PAGE_HEADER_BYTES);
    (0..FILE_HEADER_BYTES + PAGE_HEADER_BYTES).chain(later)
}

/// The offsets of the statements that define the tables. No checksum covers them.
fn schema_text(place: &TempDir) -> impl Iterator<Item = usize> + use<> {
    let bytes = fs::read(database(place)).unwrap();
    let connection = rusqlite::Connection::open(database(place)).unwrap();
    let mut select =
        connection.prepare("SELECT sql FROM sqlite_schema WHERE sql NOT NULL").unwrap();
    let locate = |row: &rusqlite::Row<'_>| {
        let sql: String = row.get(0)?;
        let start = bytes.windows(sql.len()).position(|it| it == sql.as_bytes()).unwrap();
        Ok(start..start + sql.len())
    };
    let ranges: Vec<_> = select.query_map([], locate).unwrap().map(Result::unwrap).collect();
    ranges.into_iter().flatten()
}

/// What a member serves from memory after a start.
fn loaded(backend: &Backend) -> Result<String, BackendError> {
    let store = backend.load_summaries_above(0, Options::default())?;
    let keys = (store.current_revision(), store.compact_revision(), store.keys_total());
    let (auth, members) = (store.auth(), (store.members(), backend.membership()));
    let auth = (auth.is_enabled(), auth.users().count(), auth.roles().count());
    let rest = (store.bytes_in_use(), store.leases(), store.alarms(), backend.position());
    Ok(format!("{keys:?} {auth:?} {members:?} {rest:?}"))
}

/// Reopens the database and returns its state as served to clients and as sent to a peer.
fn restarted(place: &TempDir) -> Result<(String, Vec<bytes::Bytes>), BackendError> {
    let backend = Backend::open(BackendOptions::new(place.path()))?;
    Ok((loaded(&backend)?, sample::snapshot(&backend)?))
}

/// Inserts, replaces and deletes, so that damage which reads do not notice gets its chance to spread.
fn write_more(backend: &Backend) {
    let mut changes: Vec<_> =
        (LAST + 1..LAST + 20).map(|main| row(main, sample::value_bytes(main + 20))).collect();
    changes.extend([Change::Lease { id: LeaseId(9), ttl_s: 5 }, Change::LeaseRemoved(LeaseId(2))]);
    changes.extend([
        Change::AlarmCleared(AlarmMember { member_id: 1, alarm: 1 }),
        Change::MemberRemoved(MemberId(1)),
        Change::Auth(AuthChange::UserRemoved("k1".to_owned())),
        Change::Auth(AuthChange::RoleRemoved("k1".to_owned())),
    ]);
    backend.enqueue(batch(2, changes));
    let removed = (FIRST_KEPT..COMPACTED).step_by(2).map(|main| Revision::new(main, 0));
    backend.enqueue(batch(2, vec![Change::RowsRemoved(removed.collect())]));
}

/// Whether the outcome is an error. The only allowed errors are corruption, which has the member rebuilt, and a
/// flip in the format version, which looks like a newer release.
#[track_caller]
fn is_refused<T: PartialEq>(outcome: Result<T, BackendError>, sound: &[&T], flip: Flip) -> bool {
    match &outcome {
        Ok(found) => assert!(sound.contains(&found), "{flip:?}: a wrong answer"),
        Err(BackendError::Corrupt { .. }) => {}
        Err(BackendError::Version { .. }) if (60..64).contains(&flip.0) => {}
        Err(error) => panic!("{flip:?} is not reported as damage: {error}"),
    }
    outcome.is_err()
}

#[test]
fn page_header_flips_in_a_stopped_member_are_detected_or_harmless() {
    let original = written();
    flip_at_rest(&original, database, &Flip::choose(page_headers(&original), AT_REST_FLIPS));
}

#[test]
fn schema_flips_are_detected_or_harmless() {
    let original = written();
    flip_at_rest(&original, database, &Flip::choose(schema_text(&original), SCHEMA_FLIPS));
}

#[test]
fn flips_in_a_history_file_are_detected_or_harmless() {
    let original = written();
    let file = |place: &TempDir| history_files(place).remove(0);
    let offsets = 0..fs::read(file(&original)).unwrap().len();
    flip_at_rest(&original, file, &Flip::choose(offsets, HISTORY_FLIPS));
}

/// Applies each flip to a copy of a closed database, then reads it, writes to it and reads it again.
fn flip_at_rest(original: &TempDir, file: fn(&TempDir) -> PathBuf, flips: &[Flip]) {
    let continued = written();
    write_more(&open(&continued));
    let (before, after) = (restarted(original).unwrap(), restarted(&continued).unwrap());
    let mut refusals = 0;
    for &flip in flips {
        let place = image(original);
        flip.apply(&file(&place));
        if is_refused(restarted(&place), &[&before], flip) {
            refusals += 1;
            continue;
        }
        let (backend, fatal) = watched(&place);
        write_more(&backend);
        backend.close();
        drop(backend);
        let outcome = fatal.try_recv().map_or_else(|_| restarted(&place), Err);
        is_refused(outcome, &[&after], flip);
    }
    assert!(refusals > flips.len() / 4, "only {refusals} flips did any harm");
}

fn history(backend: &Backend) -> Option<Vec<u8>> {
    let mut all = Vec::new();
    let scanned = backend.scan(COMPACTED, i64::MAX, &mut |_, _, record| {
        all.extend_from_slice(record.as_bytes());
        ControlFlow::Continue(())
    });
    scanned.ok().map(|()| all)
}

fn cold_value(backend: &Backend, main: i64) -> Option<Vec<u8>> {
    History::load(backend, Revision::new(main, 0)).ok().map(|record| record.as_bytes().to_vec())
}

#[test]
fn page_header_flips_in_a_running_member_are_detected_or_harmless() {
    let original = written();
    let sound = open(&original);
    let (snapshot, export) = (sample::snapshot(&sound).unwrap(), sample::export(&sound).unwrap());
    let values: Vec<_> = (FIRST_KEPT..=LAST).map(|main| (main, cold_value(&sound, main))).collect();
    let events = history(&sound);
    drop(sound);
    // The file header is only read when the file is opened.
    let offsets = page_headers(&original).skip(FILE_HEADER_BYTES);
    let mut refusals = 0;
    for flip in Flip::choose(offsets, RUNNING_FLIPS) {
        let place = image(&original);
        let backend = open(&place);
        backend.load(Options::default()).unwrap();
        flip.apply(&database(&place));
        let found = history(&backend);
        assert!(
            found == events || (found.is_none() && backend.health() != Health::Good),
            "{flip:?}"
        );
        for (main, value) in &values {
            let found = cold_value(&backend, *main);
            assert!(found.is_none() || found == *value, "{flip:?}: revision {main}");
        }
        is_refused(sample::export(&backend), &[&export], flip);
        refusals += usize::from(is_refused(sample::snapshot(&backend), &[&snapshot], flip));
    }
    assert!(refusals > RUNNING_FLIPS / 4, "only {refusals} flips did any harm");
}

/// SQLite drops a damaged frame and all after it. The state must then be that of an earlier commit, position
/// included, from which the raft log replays.
#[test]
fn wal_flips_in_a_killed_member_never_yield_wrong_data() {
    let place = written();
    let mut commits = vec![restarted(&place).unwrap()];
    let backend = open(&place);
    for index in 2..5 {
        backend.enqueue(batch(index, vec![row(LAST + index as i64, 3_000)]));
        flush(&backend);
        commits.push(restarted(&image(&place)).unwrap());
    }
    let wal = |place: &TempDir| database(place).with_extension("db-wal");
    let (header_bytes, frame_header_bytes) = (32, 24);
    let frames = header_bytes..fs::read(wal(&place)).unwrap().len();
    let frames = frames.step_by(frame_header_bytes + PAGE_BYTES);
    let offsets = frames.flat_map(|frame| frame..frame + frame_header_bytes + PAGE_HEADER_BYTES);
    for flip in Flip::choose((0..header_bytes).chain(offsets), WRITE_AHEAD_FLIPS) {
        let killed = image(&place);
        flip.apply(&wal(&killed));
        is_refused(restarted(&killed), &commits.iter().collect::<Vec<_>>(), flip);
    }
}

/// Damage in the very last write cannot be told from a write that a power cut tore, so that one entry may be cut.
#[test]
fn raft_log_flips_never_yield_wrong_entries() {
    const ENTRIES: u64 = 60;
    let options = || LogOptions { segment_bytes: 4 << 10, ..LogOptions::new("/log") };
    let open = |fs: &Faulty| Log::open_in(Arc::new(fs.clone()), options());
    let entry = |index: u64| LogRecord {
        position: LogPosition::new(1, index),
        kind: 1,
        payload: vec![index as u8; 60].into(),
    };
    let (entries, original) = ((0..ENTRIES).map(entry).collect::<Vec<_>>(), Faulty::default());
    let (log, _) = open(&original).unwrap();
    log.save_vote("vote".into(), Box::new(Result::unwrap));
    for entry in &entries {
        let (sender, synced) = mpsc::channel();
        log.append(vec![entry.clone()], Box::new(move |outcome| sender.send(outcome).unwrap()));
        synced.recv().unwrap().unwrap();
    }
    log.close();
    let segments = original.paths(".wal");
    assert_eq!(segments.len(), 2);
    for path in &segments {
        let whole = original.contents(path);
        let end = whole.iter().rposition(|byte| *byte != 0).unwrap() + 1;
        // A record header has 40 bytes.
        let last_write = if *path == segments[1] { end - 60 - 40 } else { usize::MAX };
        for flip in Flip::choose(0..end, LOG_FLIPS / 2) {
            let (fs, mut bytes) = (original.after_crash(Unsynced::Kept), whole.clone());
            bytes[flip.0] ^= 1 << flip.1;
            fs.set_contents(path, bytes);
            match open(&fs) {
                Ok((log, state)) => {
                    let kept = entries.len() - usize::from(flip.0 >= last_write);
                    assert!(
                        log.read(0, u64::MAX, u64::MAX).unwrap() == entries[..kept],
                        "{flip:?}"
                    );
                    assert_eq!(state.vote.as_deref(), Some(&b"vote"[..]), "{flip:?}");
                }
                Err(error) => {
                    assert!(matches!(error, LogError::Corrupt { .. }), "{flip:?}: {error}")
                }
            }
        }
    }
}

#[test]
fn flips_in_compressed_log_records_are_detected_at_a_start_and_by_a_read() {
    let options = || LogOptions {
        segment_bytes: 64 << 10,
        tail_cache_bytes_max: 0,
        ..LogOptions::new("/log")
    };
    let open = |fs: &Faulty| Log::open_in(Arc::new(fs.clone()), options());
    let entry = |index: u64| LogRecord {
        position: LogPosition::new(1, index),
        kind: 1,
        payload: text(index % 3, 1_000).into(),
    };
    let (entries, original) = ((0..20).map(entry).collect::<Vec<_>>(), Faulty::default());
    let (log, _) = open(&original).unwrap();
    for batch in entries.chunks(10) {
        let (sender, synced) = mpsc::channel();
        log.append(batch.to_vec(), Box::new(move |outcome| sender.send(outcome).unwrap()));
        synced.recv().unwrap().unwrap();
    }
    // A later write, so that no damage can pass for a torn one.
    log.save_vote("vote".into(), Box::new(Result::unwrap));
    log.close();
    let path = &original.paths(".wal")[0];
    let whole = original.contents(path);
    let frames: Vec<_> =
        (0..whole.len()).filter(|at| compression::is_frame(&whole[*at..])).collect();
    assert_eq!(frames.len(), 2);
    // A record header has 40 bytes.
    let offsets = frames.iter().flat_map(|frame| frame - 40..frame + 200);
    for flip in Flip::choose(offsets, LOG_FLIPS) {
        let fs = original.after_crash(Unsynced::Kept);
        let (running, _) = open(&fs).unwrap();
        let mut bytes = fs.contents(path);
        bytes[flip.0] ^= 1 << flip.1;
        fs.set_contents(path, bytes);
        let read = running.read(0, u64::MAX, u64::MAX).err();
        assert!(matches!(read, Some(LogError::Corrupt { .. })), "{flip:?}: {read:?}");
        running.close();
        assert!(matches!(open(&fs).err(), Some(LogError::Corrupt { .. })), "{flip:?}");
    }
}

#[test]
fn identity_file_flips_are_detected() {
    let place = directory();
    let identity = DataDir::open(place.path()).unwrap().create_identity(7, MemberId(9)).unwrap();
    let path = place.path().join("member/identity");
    for flip in Flip::choose(0..fs::read(&path).unwrap().len(), IDENTITY_FLIPS) {
        flip.apply(&path);
        match DataDir::open(place.path()) {
            // The case of a hexadecimal digit in the checksum does not matter.
            Ok(opened) => assert_eq!(opened.identity(), Some(identity), "{flip:?}"),
            Err(error) => {
                assert!(matches!(error, DataDirError::Damaged { .. }), "{flip:?}: {error}")
            }
        }
        flip.apply(&path);
    }
}
