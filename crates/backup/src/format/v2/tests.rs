//! v2 data on its way from a database through snapshot files into a restore.

use std::fs::File;

use bytes::Bytes;
use raft::FrozenState;
use storage::{Backend, BackendOptions, DatabaseBuilder, DatabaseMetadata};
use store::v2::auth_paths::{ENABLED, ROLES, place};
use store::v2::{New, Path, Request, Tree, UnixNanos, Write};

use super::*;
use crate::format::read::BackupFile;
use crate::format::write::write_for;

fn set(tree: &mut Tree, path: Path) {
    let at = UnixNanos(tree.index().0.cast_signed() + 100);
    let new = New { value: "secret".into(), expires: at.after_s(60), ..New::default() };
    tree.apply(&Request { at, write: Write::Set(path, new) }).expect("a valid write");
}

fn key(name: &str) -> Path {
    Path::parse(name).expect("a path")
}

/// The v2 data in a snapshot of a member that holds `tree`, and the bytes of the file.
fn snapshot(tree: &Tree, scope: V2Scope) -> (V2Changes, Vec<u8>) {
    let place = tempfile::tempdir().expect("a directory");
    let database = DatabaseBuilder::create(place.path()).expect("created");
    database.v2(tree).expect("written");
    let (position, membership) = (raft::restored_position(), Bytes::new());
    let metadata = DatabaseMetadata { position, membership, compacted: None, current: 1 };
    database.finish(&metadata).expect("written");
    let backend = Backend::open(BackendOptions::new(place.path())).expect("opens");
    let rows = backend.export(None).expect("readable");
    let state = FrozenState { rows, members: Vec::new(), removed: Vec::new(), lineage: None };
    let path = place.path().join("snapshot");
    write_for(&state, &scope, File::create(&path).expect("created")).expect("written");
    let changes = BackupFile::open(&path).expect("opens").v2().expect("readable");
    (changes.expect("the bucket"), std::fs::read(path).expect("readable"))
}

#[test]
fn snapshot_and_changes_rebuild_the_tree() {
    let (mut tree, mut state) = (Tree::default(), V2State::default());
    assert_eq!(snapshot(&tree, V2Scope::default()).0, V2Changes::default());
    set(&mut tree, key(&format!("/_hidden/{}", "x".repeat(40_000))));
    let mut changes = snapshot(&tree, V2Scope::default()).0;
    // The second batch of writes pushes the previous position out of the member's history.
    for (writes, is_delta) in [(5, true), (1001, false), (0, true)] {
        let since = Some(changes.position);
        state.apply(Some(changes)).expect("intact");
        assert_eq!(state.tree, tree);
        (0..writes).for_each(|number| set(&mut tree, key(&format!("/a/{}", number % 9))));
        changes = snapshot(&tree, V2Scope { is_v2_only: true, since, ..V2Scope::default() }).0;
        assert_eq!(changes.is_delta, is_delta);
    }
    let since = Some(V2Position { time_ns: 1, ..changes.position });
    let other_history = V2Scope { is_v2_only: true, since, ..V2Scope::default() };
    assert!(!snapshot(&tree, other_history).0.is_delta);
    assert!(V2State::default().apply(Some(changes)).is_err(), "a delta without its base");

    assert_eq!(state.finish(), None);
}

#[test]
fn protected_data_is_withheld_and_the_restored_api_stays_closed() {
    let (mut tree, mut state) = (Tree::default(), V2State::default());
    set(&mut tree, key("/a"));
    set(&mut tree, place(&[ROLES, "guest"]));
    state.apply(Some(snapshot(&tree, V2Scope::default()).0)).expect("intact");
    set(&mut tree, place(&[ENABLED]));
    let has_secret = |bytes: &[u8]| bytes.windows(6).any(|window| window == b"secret");
    assert!(has_secret(&snapshot(&tree, V2Scope { is_v2_root: true, ..V2Scope::default() }).1));
    let (changes, bytes) = snapshot(&tree, V2Scope::default());
    assert!(changes.is_withheld && !has_secret(&bytes));

    state.apply(Some(changes)).expect("intact");
    state.apply(None).expect("intact");
    let warning = state.finish().expect("a warning");
    assert!(warning.contains("earlier backup") && warning.contains("reset-password"), "{warning}");
    assert_eq!(V2Summary::of(&state.tree), V2Summary { keys: 1, users: 0, has_auth: true });
    assert!(!state.tree.contains(&place(&[ROLES, "guest"])));
}
