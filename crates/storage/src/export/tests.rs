//! Tests of the export.

use api::etcdserverpb::AlarmType;
use store::v2::{DeleteScope, New, Path, Request, Tree, UnixNanos, Write};
use store::{AuthChange, Change, LeaseId, Previous, Record, Role, Row as StoreRow};
use tempfile::TempDir;

use super::*;
use crate::backend::tests::{batch, damage_value, flush, until};
use crate::{BackendOptions, Health};

fn open(directory: &TempDir) -> Backend {
    Backend::open(BackendOptions::new(directory.path())).expect("the database opens")
}

fn put(main: i64, key: &str) -> Change {
    let record = Record::encode(&RecordView {
        key: key.as_bytes(),
        create_revision: main,
        mod_revision: main,
        version: 1,
        value: b"value",
        lease: LeaseId::NONE,
    });
    row(main, RowKind::Put, record)
}

fn delete(main: i64, key: &str) -> Change {
    row(main, RowKind::Delete, Record::tombstone(key.as_bytes(), main))
}

fn row(main: i64, kind: RowKind, record: Record) -> Change {
    let revision = Revision::new(main, 0);
    Change::Row(StoreRow { revision, kind, record, previous: Previous::None })
}

/// `a` at 2, 3 and 6; `b` at 4 and gone at 5; `c` at 7 and gone at 8.
fn history() -> Vec<Change> {
    let rows = [put(2, "a"), put(3, "a"), put(4, "b"), delete(5, "b"), put(6, "a"), put(7, "c")];
    rows.into_iter().chain([delete(8, "c")]).collect()
}

fn compacted(directory: &TempDir, revision: i64) -> Backend {
    let backend = open(directory);
    let mut changes = history();
    changes.push(Change::Compacted(revision));
    backend.enqueue(batch(1, changes));
    flush(&backend);
    backend
}

fn mains(export: &Export) -> Vec<i64> {
    let mut found = Vec::new();
    let visit = |row: ExportedRow<'_>| {
        found.push(row.revision.main);
        Ok::<_, BackendError>(())
    };
    export.each_row(visit).expect("readable");
    found
}

#[test]
fn rows_come_with_their_keys_in_order() {
    let temporary = tempfile::tempdir().unwrap();
    let backend = open(&temporary);
    backend.enqueue(batch(1, history()));
    flush(&backend);
    let export = backend.export(None).unwrap();
    assert_eq!(mains(&export), [2, 3, 4, 5, 6, 7, 8]);
    let mut deleted = Vec::new();
    let visit = |row: ExportedRow<'_>| {
        if row.kind == RowKind::Delete {
            deleted.push((row.revision.main, row.key.to_vec()));
        }
        Ok::<_, BackendError>(())
    };
    export.each_row(visit).unwrap();
    assert_eq!(deleted, [(5, b"b".to_vec()), (8, b"c".to_vec())]);
}

#[test]
fn compacted_rows_awaiting_removal_are_omitted() {
    for (revision, expected) in [
        (2, vec![2, 3, 4, 5, 6, 7, 8]),
        (3, vec![3, 4, 5, 6, 7, 8]),
        (4, vec![3, 4, 5, 6, 7, 8]),
        // The deletion at the compacted revision itself stays, because a watch from that revision reports it.
        (5, vec![3, 5, 6, 7, 8]),
        (6, vec![6, 7, 8]),
        (8, vec![6, 8]),
    ] {
        let temporary = tempfile::tempdir().unwrap();
        let backend = compacted(&temporary, revision);
        let export = backend.export(None).unwrap();
        assert_eq!(export.compacted_revision(), Some(revision));
        assert_eq!(mains(&export), expected, "compacted at {revision}");
        // Removed up to an earlier compaction only.
        assert_eq!(mains(&backend.export(Some(revision - 1)).unwrap()), expected);
    }
}

#[test]
fn rows_of_a_finished_compaction_are_not_scanned_twice() {
    let temporary = tempfile::tempdir().unwrap();
    let backend = compacted(&temporary, 5);
    // The superseded rows appear only because this test passes a false `trimmed_at`.
    assert_eq!(mains(&backend.export(Some(5)).unwrap()), [2, 3, 4, 5, 6, 7, 8]);
}

#[test]
fn export_is_isolated_from_later_writes() {
    let temporary = tempfile::tempdir().unwrap();
    let backend = open(&temporary);
    backend.enqueue(batch(1, history()));
    flush(&backend);
    let export = backend.export(None).unwrap();
    backend.enqueue(batch(2, vec![put(9, "d"), Change::Compacted(8)]));
    flush(&backend);
    backend.enqueue(batch(2, vec![Change::RowsRemoved(vec![Revision::new(2, 0)])]));
    flush(&backend);
    assert_eq!(mains(&export), [2, 3, 4, 5, 6, 7, 8]);
    assert_eq!(
        (export.position(), export.compacted_revision()),
        (Some(LogPosition::new(1, 1)), None)
    );
    assert_eq!(mains(&backend.export(None).unwrap()), [6, 8, 9]);
}

#[test]
fn leases_are_ordered_by_their_encoded_ids() {
    let temporary = tempfile::tempdir().unwrap();
    let backend = open(&temporary);
    let ids = [-1, 7, i64::MIN, i64::MAX, 1];
    let leases = ids.map(|id| Change::Lease { id: LeaseId(id), ttl_s: 60 });
    backend.enqueue(batch(1, leases.to_vec()));
    flush(&backend);
    let mut found = Vec::new();
    let visit = |LeaseId(id), ttl_s| {
        found.push((id.to_be_bytes(), ttl_s));
        Ok::<_, BackendError>(())
    };
    backend.export(None).unwrap().each_lease(visit).unwrap();
    assert!(found.is_sorted() && found.len() == ids.len(), "{found:?}");
    assert!(found.iter().all(|(_, ttl_s)| *ttl_s == 60));
}

#[test]
fn metadata_is_exported_or_reported_absent() {
    let temporary = tempfile::tempdir().unwrap();
    let backend = open(&temporary);
    let empty = backend.export(None).unwrap();
    assert_eq!(empty.auth().unwrap(), ExportedAuth { enabled: None, revision: None });
    assert_eq!((empty.position(), empty.compacted_revision()), (None, None));
    assert_eq!(empty.cluster_version().unwrap(), None);
    assert!(empty.alarms().unwrap().is_empty() && empty.members().unwrap().is_empty());
    drop(empty);

    let alarm = AlarmMember { member_id: u64::MAX, alarm: AlarmType::Nospace.into() };
    let member = MemberAttributes {
        member: MemberId(u64::MAX),
        name: "m1".to_owned(),
        client_urls: vec!["http://127.0.0.1:2379".to_owned()],
    };
    let role = |name: &str| Role { name: name.to_owned(), ..Role::default() };
    backend.enqueue(batch(
        1,
        vec![
            Change::AlarmRaised(alarm),
            Change::MemberAttributes(member.clone()),
            Change::ClusterVersion("3.7.0".to_owned()),
            Change::Auth(AuthChange::Enabled(false)),
            Change::Auth(AuthChange::Revision(u64::MAX)),
            Change::Auth(AuthChange::Role(role("b").into())),
            Change::Auth(AuthChange::Role(role("a").into())),
        ],
    ));
    flush(&backend);
    let export = backend.export(None).unwrap();
    let auth = ExportedAuth { enabled: Some(false), revision: Some(u64::MAX) };
    assert_eq!(export.auth().unwrap(), auth);
    assert_eq!(export.cluster_version().unwrap().as_deref(), Some("3.7.0"));
    assert_eq!(export.alarms().unwrap(), [alarm]);
    assert_eq!(export.members().unwrap(), [member]);
    let mut roles = Vec::new();
    let visit = |name: &str, _: &[u8]| {
        roles.push(name.to_owned());
        Ok::<_, BackendError>(())
    };
    export.each_role(visit).unwrap();
    assert_eq!(roles, ["a", "b"]);
}

/// Skipping the row would produce a backup that silently lacks it.
#[test]
fn corrupt_row_fails_the_export() {
    let temporary = tempfile::tempdir().unwrap();
    let backend = open(&temporary);
    backend.enqueue(batch(1, history()));
    flush(&backend);
    backend.enqueue(batch(2, vec![crate::backend::tests::row(9, 100)]));
    flush(&backend);
    damage_value(&temporary, 9);
    let mut seen = 0;
    let visit = |_: ExportedRow<'_>| {
        seen += 1;
        Ok::<_, BackendError>(())
    };
    let outcome = backend.export(None).unwrap().each_row(visit);
    assert!(matches!(outcome, Err(BackendError::Corrupt { .. })), "{outcome:?}");
    assert_eq!(seen, 7, "only the rows before the damaged one are visited");
}

#[test]
fn visitor_can_stop_the_export() {
    let temporary = tempfile::tempdir().unwrap();
    let backend = open(&temporary);
    backend.enqueue(batch(1, history()));
    flush(&backend);
    let mut seen = 0;
    let visit = |_: ExportedRow<'_>| {
        seen += 1;
        if seen == 3 { Err(BackendError::Closed) } else { Ok(()) }
    };
    let outcome = backend.export(None).unwrap().each_row(visit);
    assert!(matches!(outcome, Err(BackendError::Closed)), "{outcome:?}");
    assert_eq!(seen, 3);
}

#[test]
fn scratch_file_of_an_earlier_release_is_removed() {
    let temporary = tempfile::tempdir().unwrap();
    let leftover = temporary.path().join("scratch-00000001");
    std::fs::write(&leftover, b"left").unwrap();
    drop(open(&temporary));
    assert!(!leftover.exists());
}

/// Everything that an export holds, as lines.
fn described(export: &Export) -> Vec<String> {
    let (mut alarms, mut members) = (export.alarms().unwrap(), export.members().unwrap());
    alarms.sort_by_key(|alarm| alarm.member_id);
    members.sort_by_key(|attributes| attributes.member);
    let has_v2_node = |path| export.has_v2_node(&Path::parse(path).unwrap()).unwrap();
    let mut lines = vec![
        format!("{:?} {:?}", export.position(), export.membership()),
        format!("{:?} {:?}", export.compacted_revision(), export.cluster_version().unwrap()),
        format!("{:?} {alarms:?} {members:?}", export.auth().unwrap()),
        format!("{:?}", ["/1", "/2", "/3", "/4"].map(has_v2_node)),
    ];
    let mut note = |line: String| {
        lines.push(line);
        Ok::<_, BackendError>(())
    };
    export.each_lease(|id, ttl_s| note(format!("lease {} {ttl_s}", id.0))).unwrap();
    export.each_user(|name, user| note(format!("user {name} {user:?}"))).unwrap();
    export.each_role(|name, role| note(format!("role {name} {role:?}"))).unwrap();
    export.each_v2_node(|path, node| note(format!("node {path} {node:?}"))).unwrap();
    export.each_v2_event(|event| note(format!("{event:?}"))).unwrap();
    export.each_row(|row| note(format!("{row:?}"))).unwrap();
    export.each_row(|row| note(format!("{row:?}"))).unwrap();
    lines
}

/// Writes the entries `written` of every small table with a value that depends on `round`, and deletes `deleted`.
fn table_changes(tree: &mut Tree, round: i64, written: &[i64], deleted: &[i64]) -> Vec<Change> {
    let mut v2 = |write| {
        let applied = tree.apply(&Request { at: UnixNanos(5), write }).unwrap();
        applied.into_iter().map(|applied| Change::V2(applied.into())).collect::<Vec<_>>()
    };
    let path = |number: i64| Path::parse(&format!("/{number}")).unwrap();
    let alarm = |number: i64| AlarmMember { member_id: number.cast_unsigned(), alarm: 1 };
    let mut changes = vec![
        Change::ClusterVersion(format!("3.{round}.0")),
        Change::Auth(AuthChange::Enabled(round == 2)),
        Change::Auth(AuthChange::Revision(round.cast_unsigned())),
    ];
    for &number in written {
        let (name, member) = (number.to_string(), MemberId(number.cast_unsigned()));
        let password = store::PasswordHash(round.to_string().into());
        let (no_password, roles) = (false, Default::default());
        let user = store::User { name: name.clone(), password, no_password, roles };
        let client_urls = vec![round.to_string()];
        changes.extend([
            Change::Lease { id: LeaseId(number), ttl_s: round },
            Change::AlarmRaised(alarm(number)),
            Change::Auth(AuthChange::User(user)),
            Change::Auth(AuthChange::Role(Role { name: name.clone(), ..Role::default() }.into())),
            Change::MemberAttributes(MemberAttributes { member, name, client_urls }),
        ]);
        let new = New { value: round.to_string().as_str().into(), ..New::default() };
        changes.extend(v2(Write::Set(path(number), new)));
    }
    for &number in deleted {
        changes.extend([
            Change::LeaseRemoved(LeaseId(number)),
            Change::AlarmCleared(alarm(number)),
            Change::Auth(AuthChange::UserRemoved(number.to_string())),
            Change::Auth(AuthChange::RoleRemoved(number.to_string())),
            Change::MemberRemoved(MemberId(number.cast_unsigned())),
        ]);
        changes.extend(v2(Write::Delete(path(number), DeleteScope::Subtree)));
    }
    changes
}

#[test]
fn export_on_a_full_disk_equals_the_one_after_space_is_freed() {
    let (temporary, mut tree) = (tempfile::tempdir().unwrap(), Tree::default());
    let backend = open(&temporary);
    backend.enqueue(batch(1, history()));
    backend.enqueue(batch(2, table_changes(&mut tree, 1, &[2, 4, 6, -5], &[])));
    flush(&backend);

    backend.set_disk_full(true);
    backend.enqueue(batch(3, (9..2_000).map(|main| put(main, "c")).collect()));
    until("the commit fails", || backend.health() == Health::DiskFull);
    backend.enqueue(batch(4, table_changes(&mut tree, 2, &[1, 3, 4, 7, -9, -1], &[2, 3])));
    let changes = vec![Change::Compacted(1_998)];
    backend.enqueue(Batch { membership: Some("members".into()), ..batch(5, changes) });
    backend.enqueue(batch(5, vec![Change::RowsRemoved(vec![Revision::new(2, 0)])]));
    let export = backend.export(Some(1_998)).unwrap();
    assert_eq!(backend.durable(), Some(LogPosition::new(1, 2)));
    assert_eq!(mains(&export), [6, 1_998, 1_999]);

    backend.set_disk_full(false);
    assert_eq!(flush(&backend), Some(LogPosition::new(1, 5)));
    assert_eq!(described(&export), described(&backend.export(None).unwrap()));
}
