//! Fixtures for corruption tests: a small state with rows in every table, and its snapshot and export.

use std::sync::{Arc, mpsc};

use api::etcdserverpb::AlarmMember;
use bytes::Bytes;
use store::v2::{New, Path, Request, Tree, UnixNanos, Write};
use store::{
    AuthChange, Change, LeaseId, MemberAttributes, MemberId, Options, PasswordHash, Revision, Role,
    User,
};
use tempfile::TempDir;

use crate::backend::tests::{batch, directory, open, row, row_with};
use crate::compression::tests::text;
use crate::{Backend, BackendError, BackendOptions, Batch};

/// Compaction has removed the rows before this main revision.
pub const FIRST_KEPT: i64 = 12;
pub const COMPACTED: i64 = 60;
pub const LAST: i64 = 150;

/// The value size for a revision: mostly short, with some long ones.
pub fn value_bytes(main: i64) -> usize {
    match main % 40 {
        7 => 1_500,
        19 => 4_500,
        _ => 200,
    }
}

/// A closed database with the sample state.
pub fn written() -> TempDir {
    let place = directory();
    let backend = open(&place);
    batches().into_iter().for_each(|batch| backend.enqueue(batch));
    backend.close();
    place
}

/// A loaded database, and the errors with which it would stop its member.
pub fn watched(place: &TempDir) -> (Backend, mpsc::Receiver<BackendError>) {
    let (sender, fatal) = mpsc::channel();
    let mut options = BackendOptions::new(place.path());
    options.on_fatal = Some(Arc::new(move |error| drop(sender.send(error.clone()))));
    let backend = Backend::open(options).unwrap();
    backend.load(Options::default()).unwrap();
    (backend, fatal)
}

/// Some values make their block shrink.
fn sample_row(main: i64) -> Change {
    match main % 40 {
        11 => row_with(main, &text(main.cast_unsigned(), 1_500)),
        31 => row_with(main, &text(main.cast_unsigned(), 4_500)),
        _ => row(main, value_bytes(main)),
    }
}

fn batches() -> Vec<Batch> {
    let mut changes: Vec<_> = (2..=LAST).map(sample_row).collect();
    let leases = (1..5).chain([i64::MIN, i64::MAX]);
    changes.extend(leases.map(|id| Change::Lease { id: LeaseId(id), ttl_s: 60 }));
    let mut tree = Tree::default();
    for number in 1..=3 {
        let name = format!("k{number}");
        let member = MemberId(number);
        let password = PasswordHash(Bytes::from_static(b"hash"));
        let user = User { name: name.clone(), password, no_password: false, roles: <_>::default() };
        let write = Write::Set(Path::parse(&format!("/{name}")).unwrap(), New::default());
        let applied = tree.apply(&Request { at: UnixNanos(5), write }).unwrap();
        changes.extend(applied.into_iter().map(|applied| Change::V2(Arc::new(applied))));
        changes.extend([
            Change::AlarmRaised(AlarmMember { member_id: number, alarm: 1 }),
            Change::Auth(AuthChange::User(user)),
            Change::Auth(AuthChange::Role(Role { name: name.clone(), ..Role::default() }.into())),
            Change::MemberAttributes(MemberAttributes { member, name, client_urls: Vec::new() }),
        ]);
    }
    changes.extend([Change::Auth(AuthChange::Enabled(true)), Change::Compacted(COMPACTED)]);
    let removed = (2..FIRST_KEPT).map(|main| Revision::new(main, 0)).collect();
    vec![
        Batch { membership: Some("members".into()), ..batch(1, changes) },
        batch(1, vec![Change::RowsRemoved(removed)]),
    ]
}

/// The chunks of a snapshot for a peer.
pub fn snapshot(backend: &Backend) -> Result<Vec<Bytes>, BackendError> {
    let mut reader = backend.snapshot()?;
    std::iter::from_fn(|| reader.next_chunk(16 << 10).transpose()).collect()
}

/// Everything that a snapshot for an operator is made of.
pub fn export(backend: &Backend) -> Result<Vec<u8>, BackendError> {
    let export = backend.export(None)?;
    let small = (export.position(), export.auth()?, export.alarms()?, export.members()?);
    let mut all = format!("{small:?}").into_bytes();
    let mut add = |bytes: &[u8]| {
        all.extend_from_slice(bytes);
        Ok::<_, BackendError>(())
    };
    export.each_row(|row| add(row.record))?;
    export.each_lease(|id, ttl_s| add(format!("{id:?} {ttl_s}").as_bytes()))?;
    export.each_user(|_, user| add(user))?;
    export.each_role(|_, role| add(role))?;
    Ok(all)
}
