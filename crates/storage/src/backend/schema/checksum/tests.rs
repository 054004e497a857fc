//! Bits that flip in the file.

use std::collections::HashSet;
use std::fs;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, mpsc};

use rusqlite::Connection;
use store::{AuthChange, Change, History, LeaseId, MemberAttributes, MemberId, Options, Revision};
use tempfile::TempDir;

use crate::backend::files;
use crate::backend::tests::{batch, directory, open, row, row_with};
use crate::compression::tests::noise;
use crate::{Backend, BackendError, BackendOptions};

/// The revision whose value is damaged.
const MAIN: u8 = 0xa5;

/// A value that is stored uncompressed, and in which every run of 16 bytes can be found in the file.
fn value(bytes: usize) -> Vec<u8> {
    noise(MAIN.into(), bytes)
}

fn written(changes: Vec<Change>) -> TempDir {
    let place = directory();
    open(&place).enqueue(batch(1, changes));
    place
}

/// Flips a bit near the first, or the last, place of the file that has some of the value.
fn flip(place: &TempDir, is_last: bool) {
    let path = files::state_path(place.path(), 1);
    let bytes = fs::read(&path).unwrap();
    let longest = value(20_000);
    let runs_of_value: HashSet<&[u8]> = longest.windows(16).collect();
    let (mut runs, is_value) = (bytes.windows(16), |run: &[u8]| runs_of_value.contains(run));
    let at = if is_last { runs.rposition(is_value) } else { runs.position(is_value) };
    let file = fs::File::options().write(true).open(&path).unwrap();
    let at = at.unwrap() + 8;
    file.write_all_at(&[bytes[at] ^ 4], at as u64).unwrap();
}

fn send_snapshot(backend: &Backend) -> Result<(), BackendError> {
    let mut snapshot = backend.snapshot()?;
    while snapshot.next_chunk(1 << 20)?.is_some() {}
    Ok(())
}

#[test]
fn flipped_bit_in_a_row_tail_or_overflow_page_prevents_startup() {
    for (value_bytes, is_last) in [(100, false), (1_500, false), (1_500, true), (20_000, true)] {
        let place = written(vec![row_with(MAIN.into(), &value(value_bytes))]);
        flip(&place, is_last);
        let error = open(&place).load(Options::default()).err().expect("refused");
        assert!(matches!(error, BackendError::Corrupt { .. }), "{error}");
        assert!(error.to_string().contains("revision 165 does not match its checksum"), "{error}");
    }
}

#[test]
fn bit_flip_at_runtime_is_never_served_and_stops_the_member() {
    let refusals: [fn(&Backend) -> bool; 4] = [
        |backend| History::load(backend, Revision::new(MAIN.into(), 0)).is_err(),
        |backend| backend.scan(0, i64::MAX, &mut |_, _, _| panic!("it was served")).is_err(),
        |backend| send_snapshot(backend).is_err(),
        |backend| backend.export(None).unwrap().each_row(|_| Ok::<_, BackendError>(())).is_err(),
    ];
    for refuses in refusals {
        let place = written(vec![row_with(MAIN.into(), &value(100))]);
        let (sender, fatal) = mpsc::channel();
        let mut options = BackendOptions::new(place.path());
        options.on_fatal = Some(Arc::new(move |error| sender.send(error.clone()).unwrap()));
        let backend = Backend::open(options).unwrap();
        flip(&place, false);
        assert!(refuses(&backend));
        assert!(fatal.try_recv().unwrap().to_string().contains("checksum"));
    }
}

#[test]
fn metadata_and_key_columns_are_checksummed() {
    for damage in [
        "UPDATE lease SET ttl_s = 61",
        "UPDATE lease SET id = 6",
        "UPDATE member SET id = 2",
        "UPDATE meta SET value = 0 WHERE name = 'auth_enabled'",
        "UPDATE meta SET name = 'auth_enablee' WHERE name = 'auth_enabled'",
        "UPDATE version SET main = 3",
        "UPDATE version SET kind = kind + 1",
        "UPDATE version SET sum = 'text'",
        "UPDATE tail SET bytes = 7",
        "DELETE FROM tail",
    ] {
        let (member, name) = (MemberId(3), "a".to_owned());
        let place = written(vec![
            row(2, 1_500),
            Change::Lease { id: LeaseId(7), ttl_s: 60 },
            Change::MemberAttributes(MemberAttributes { member, name, client_urls: Vec::new() }),
            Change::Auth(AuthChange::Enabled(true)),
        ]);
        let connection = Connection::open(files::state_path(place.path(), 1)).unwrap();
        assert_eq!(connection.execute(damage, []).unwrap(), 1);
        drop(connection);
        let opened = || Backend::open(BackendOptions::new(place.path()));
        let loaded = opened().and_then(|backend| backend.load(Options::default()).map(drop));
        for outcome in [loaded, opened().and_then(|backend| send_snapshot(&backend))] {
            assert!(matches!(outcome, Err(BackendError::Corrupt { .. })), "{damage}: {outcome:?}");
        }
    }
}
