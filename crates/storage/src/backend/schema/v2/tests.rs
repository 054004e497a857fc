//! Tests of the keys of the v2 API in the database and in snapshots.

use std::sync::Arc;

use rusqlite::Connection;
use store::v2::{DeleteScope, Index, New, Path, Request, Tree, UnixNanos, Write};
use store::{Change, Options};

use crate::backend::tests::{batch, directory, flush, open, row};
use crate::{Backend, BackendError};

/// A v2 tree and the changes that it has produced for the database.
#[derive(Default)]
struct Written {
    tree: Tree,
    changes: Vec<Change>,
}

impl Written {
    fn write(&mut self, write: Write) {
        let applied = self.tree.apply(&Request { at: UnixNanos(5), write }).unwrap();
        self.changes.extend(applied.into_iter().map(|applied| Change::V2(Arc::new(applied))));
    }

    fn set(&mut self, path: &str, value: &str) {
        let new = New { value: value.into(), expires: Some(UnixNanos(9)), ..New::default() };
        self.write(Write::Set(Path::parse(path).unwrap(), new));
    }
}

/// Directories, hidden ones and values of many lengths; more events than are kept.
fn written(files: usize) -> Written {
    let mut written = Written::default();
    for number in 0..files {
        let value = "x".repeat(number * 7 % 3_000);
        written.set(&format!("/d{}/_h/k\0{number}", number % 9), &value);
    }
    written.write(Write::Delete(Path::parse("/d4").unwrap(), DeleteScope::Subtree));
    written.set("/d5/_h/k\u{0}5", "again");
    written
}

fn assert_is_there(backend: &Backend, tree: &Tree) {
    let store = backend.load(Options::default()).expect("readable");
    assert!(store.v2() == tree, "another tree, or other events");
}

#[test]
fn keys_and_events_survive_a_restart() {
    let temporary = directory();
    let written = written(1_500);
    let backend = open(&temporary);
    for (index, changes) in written.changes.chunks(100).enumerate() {
        backend.enqueue(batch(index as u64, changes.to_vec()));
    }
    flush(&backend);
    assert_is_there(&backend, &written.tree);
    backend.close();
    drop(backend);
    assert_is_there(&open(&temporary), &written.tree);
}

/// An automatic restore and a recovery once raised only the revision. A compare-and-swap with the index of a lost
/// write then succeeded on a later write.
#[test]
fn raising_the_revision_raises_the_index_as_far_and_keeps_the_keys() {
    let temporary = directory();
    let Written { mut tree, mut changes } = written(20);
    changes.push(row(2, 9));
    let backend = open(&temporary);
    backend.enqueue(batch(1, changes));
    backend.close();
    drop(backend);

    Backend::raise_revision(temporary.path(), 2).unwrap();
    assert_eq!(Backend::look(temporary.path()).unwrap().unwrap().v2_index, tree.index().0);

    Backend::raise_revision(temporary.path(), 1_002).unwrap();
    tree.restart_history(Index(tree.index().0 + 1_000));
    assert_is_there(&open(&temporary), &tree);
}

fn sent(from: &Backend, to: &Backend) {
    let mut reader = from.snapshot().unwrap();
    let mut chunks = Vec::new();
    while let Some(chunk) = reader.next_chunk(4 << 10).unwrap() {
        chunks.push(chunk);
    }
    let mut writer = to.receive(store::Options::default()).unwrap();
    chunks.iter().for_each(|chunk| writer.write(chunk).unwrap());
    writer.finish().unwrap();
    to.install(writer).unwrap();
}

#[test]
fn keys_and_events_are_included_in_a_snapshot() {
    let (here, there) = (directory(), directory());
    let (source, target) = (open(&here), open(&there));
    let (new, old) = (written(1_200), written(20));
    source.enqueue(batch(1, vec![row(2, 10)]));
    source.enqueue(batch(2, new.changes));
    flush(&source);
    target.enqueue(batch(1, old.changes));
    flush(&target);
    sent(&source, &target);
    assert_is_there(&target, &new.tree);
    target.close();
    drop(target);
    assert_is_there(&open(&there), &new.tree);
}

/// A member that skipped the damaged row would diverge from the others.
#[test]
fn corrupt_key_or_missing_event_prevents_startup() {
    for damage in [
        "UPDATE v2_node SET node = X'FF'",
        "UPDATE v2_node SET path = 'no/path' WHERE path = '/d1'",
        "UPDATE v2_event SET event = X'01' WHERE idx = 3",
        "DELETE FROM v2_event WHERE idx = 3",
    ] {
        let temporary = directory();
        let backend = open(&temporary);
        backend.enqueue(batch(1, written(9).changes));
        backend.close();
        drop(backend);
        let path = temporary.path().join("state-00000001.db");
        Connection::open(path).unwrap().execute_batch(damage).unwrap();
        let outcome = open(&temporary).load(Options::default()).map(drop);
        assert!(matches!(outcome, Err(BackendError::Corrupt { .. })), "{damage}: {outcome:?}");
    }
}
