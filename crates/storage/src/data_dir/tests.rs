//! Tests of the data directory.

use std::fs;
use std::path::Path;

use store::MemberId;
use tempfile::TempDir;

use super::*;
use crate::log::{LogError, LogOptions};

const MEMBER_ONE: MemberId = MemberId(0xabc);

fn directory() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

fn refusal(path: &Path) -> String {
    match DataDir::open(path) {
        Ok(_) => panic!("{} was accepted", path.display()),
        Err(error) => error.to_string(),
    }
}

#[test]
fn identity_persists_and_is_never_replaced() {
    let temporary = directory();
    let made = {
        let data = DataDir::open(temporary.path()).unwrap();
        assert_eq!(data.identity(), None);
        data.create_identity(7, MEMBER_ONE).unwrap()
    };
    let data = DataDir::open(temporary.path()).unwrap();
    assert_eq!(data.identity(), Some(made));
    assert!(matches!(data.create_identity(7, MEMBER_ONE), Err(DataDirError::HasIdentity { .. })));
}

#[test]
fn two_directories_of_one_member_are_two_incarnations() {
    let (one, two) = (directory(), directory());
    let make = |path: &TempDir| {
        DataDir::open(path.path()).unwrap().create_identity(1, MEMBER_ONE).unwrap().incarnation
    };
    assert_ne!(make(&one), make(&two));
}

#[test]
fn a_second_process_is_refused_in_one_line() {
    let temporary = directory();
    let _first = DataDir::open(temporary.path()).unwrap();
    let line = refusal(temporary.path());
    assert!(line.contains("in use by another process") && !line.contains('\n'), "{line}");
}

#[test]
fn lock_is_released_when_its_owner_is_dropped() {
    let temporary = directory();
    drop(DataDir::open(temporary.path()).unwrap());
    assert!(DataDir::open(temporary.path()).is_ok());
}

#[test]
fn etcd_data_is_recognised_and_left_unchanged() {
    let temporary = directory();
    let snap = temporary.path().join("member/snap");
    fs::create_dir_all(&snap).unwrap();
    fs::write(snap.join("db"), b"bbolt").unwrap();
    assert!(refusal(temporary.path()).contains("an etcd member"));
    assert!(!temporary.path().join("member/lock").exists());
}

#[test]
fn a_log_without_identity_is_refused() {
    let temporary = directory();
    let wal = temporary.path().join("member/wal");
    fs::create_dir_all(&wal).unwrap();
    fs::write(wal.join("0000000000000000-0000000000000000.wal"), b"").unwrap();
    assert!(refusal(temporary.path()).contains("no identity file"));
}

fn directory_with(files: &[&str]) -> tempfile::TempDir {
    let temporary = directory();
    for file in files {
        let path = temporary.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, b"x").unwrap();
    }
    temporary
}

#[test]
fn files_of_other_programs_do_not_prevent_a_first_start_and_are_kept() {
    let files = ["config", "name", ".gitkeep", "members.txt", "snapshot.db", "tls/member1/a.pem"];
    let temporary = directory_with(&files);
    fs::create_dir(temporary.path().join("wal")).unwrap();
    let data = DataDir::open(temporary.path()).unwrap();
    assert_eq!((data.identity(), data.past().unwrap()), (None, None));
    data.create_identity(1, MEMBER_ONE).unwrap();
    data.archive(100).unwrap();
    assert!(DataDir::open(temporary.path()).unwrap().past().unwrap().is_some());
    assert!(files.iter().all(|file| temporary.path().join(file).exists()));
}

#[test]
fn misplaced_or_partly_lost_data_is_never_treated_as_an_empty_directory() {
    for (file, named) in [
        ("snap/db", "snap/db"),
        ("identity", "identity"),
        ("wal/0000000000000000-0000000000000000.wal", "0.wal"),
        ("logs/0123456789abcdef0123456789abcdef/00000001.wal", "1.wal"),
        ("state-00000001.db", "state-00000001.db"),
        ("default.etcd/member/snap/db", "default.etcd/member"),
        ("member.bak/identity", "member.bak"),
        ("member-old/snap/db", "member-old"),
        ("member.etcd-77/snap/db", "member.etcd-77"),
        ("member/acknowledged", "acknowledged"),
        ("proxy/cluster", "proxy/cluster"),
    ] {
        let temporary = directory_with(&["config", file]);
        let line = refusal(temporary.path());
        assert!(line.contains(named), "{file}: {line}");
        assert!(!temporary.path().join("member/lock").exists(), "{file}");
    }
    let temporary = directory();
    std::os::unix::fs::symlink("unmounted/wal", temporary.path().join("wal")).unwrap();
    assert!(refusal(temporary.path()).contains("wal looks like"));
}

#[test]
fn a_fresh_file_system_is_empty() {
    let temporary = directory();
    fs::create_dir(temporary.path().join("lost+found")).unwrap();
    assert!(DataDir::open(temporary.path()).is_ok());
}

/// Regression test: sockets are opened before the data directory, and one inside it prevented a member from
/// starting.
#[test]
fn socket_in_a_new_directory_is_not_treated_as_data() {
    let temporary = directory();
    let socket = temporary.path().join("client.sock");
    let _listener = std::os::unix::net::UnixListener::bind(&socket).unwrap();
    assert!(DataDir::open(temporary.path()).is_ok());
    assert!(socket.exists());
}

#[test]
fn path_that_is_a_file_is_reported_with_the_reason() {
    let temporary = directory();
    let path = temporary.path().join("file");
    fs::write(&path, b"").unwrap();
    let line = refusal(&path);
    assert!(line.contains("file") && line.contains("irectory"), "{line}");
}

#[test]
fn every_damaged_byte_of_the_identity_is_noticed() {
    let temporary = directory();
    DataDir::open(temporary.path()).unwrap().create_identity(1, MEMBER_ONE).unwrap();
    let path = temporary.path().join("member/identity");
    let good = fs::read(&path).unwrap();
    for at in 0..good.len() {
        let mut bad = good.clone();
        bad[at] ^= 1;
        fs::write(&path, &bad).unwrap();
        let outcome = DataDir::open(temporary.path());
        assert!(matches!(outcome, Err(DataDirError::Damaged { .. })), "byte {at}");
    }
    fs::write(&path, &good).unwrap();
    assert!(DataDir::open(temporary.path()).is_ok());
}

#[test]
fn identity_from_a_newer_release_is_not_reported_as_damaged() {
    let temporary = directory();
    fs::create_dir(temporary.path().join("member")).unwrap();
    sealed::write(&temporary.path().join("member/identity"), "quorate identity 2\nx\n").unwrap();
    assert!(refusal(temporary.path()).contains("upgrade"));
}

#[test]
fn an_interrupted_replacement_of_the_identity_changes_nothing() {
    let temporary = directory();
    let made = DataDir::open(temporary.path()).unwrap().create_identity(1, MEMBER_ONE).unwrap();
    fs::write(temporary.path().join("member/identity.new"), b"half").unwrap();
    assert_eq!(DataDir::open(temporary.path()).unwrap().identity(), Some(made));
}

#[test]
fn log_must_exist_once_it_was_created() {
    let temporary = directory();
    {
        let data = DataDir::open(temporary.path()).unwrap();
        assert!(matches!(
            data.open_log(None, LogOptions::new("")),
            Err(DataDirError::NoIdentity { .. })
        ));
        data.create_identity(1, MEMBER_ONE).unwrap();
        data.open_log(None, LogOptions::new("")).unwrap().0.close();
        data.open_log(None, LogOptions::new("")).unwrap().0.close();
    }
    fs::remove_dir_all(temporary.path().join("member/wal")).unwrap();
    let data = DataDir::open(temporary.path()).unwrap();
    let error = data.open_log(None, LogOptions::new("")).err().expect("the log is gone");
    assert!(matches!(error, DataDirError::Log(LogError::Missing { .. })), "{error}");
}

/// Opens the log below `root`, writes nothing, and closes it.
fn begin_log(data: &DataDir, root: Option<&Path>) -> Result<(), DataDirError> {
    data.open_log(root, LogOptions::new("")).map(|(log, _)| log.close())
}

#[test]
fn log_on_a_separate_disk_is_found_with_and_without_the_flag() {
    let (temporary, disk) = (directory(), directory());
    let root = disk.path().join("some/where");
    {
        let data = DataDir::open(temporary.path()).unwrap();
        let incarnation = data.create_identity(1, MEMBER_ONE).unwrap().incarnation.to_string();
        begin_log(&data, Some(&root)).unwrap();
        assert!(fs::read_dir(root.join(incarnation)).unwrap().count() > 0);
    }
    for asked in [None, Some(root.as_path())] {
        let data = DataDir::open(temporary.path()).unwrap();
        begin_log(&data, asked).unwrap();
    }
    let data = DataDir::open(temporary.path()).unwrap();
    let error = begin_log(&data, Some(disk.path())).unwrap_err();
    assert!(matches!(error, DataDirError::LogElsewhere { .. }), "{error}");
}

#[test]
fn log_created_in_the_data_directory_is_not_recreated_elsewhere() {
    let (temporary, disk) = (directory(), directory());
    let data = DataDir::open(temporary.path()).unwrap();
    data.create_identity(1, MEMBER_ONE).unwrap();
    begin_log(&data, None).unwrap();
    let error = begin_log(&data, Some(disk.path())).unwrap_err();
    assert!(matches!(error, DataDirError::LogElsewhere { .. }), "{error}");
    assert_eq!(fs::read_dir(disk.path()).unwrap().count(), 0);
}

#[test]
fn log_on_a_missing_disk_is_reported_and_not_recreated() {
    let (temporary, disk) = (directory(), directory());
    let data = DataDir::open(temporary.path()).unwrap();
    data.create_identity(1, MEMBER_ONE).unwrap();
    begin_log(&data, Some(disk.path())).unwrap();
    drop(data);
    let gone = temporary.path().join("away");
    fs::rename(disk.path(), &gone).unwrap();
    for asked in [None, Some(disk.path())] {
        let data = DataDir::open(temporary.path()).unwrap();
        begin_log(&data, asked).unwrap_err();
        assert!(!disk.path().exists(), "nothing is made in its place");
    }
    fs::rename(&gone, disk.path()).unwrap();
    begin_log(&DataDir::open(temporary.path()).unwrap(), Some(disk.path())).unwrap();
}

#[test]
fn a_copy_of_a_data_directory_cannot_write_to_the_same_log() {
    let (temporary, copy, disk) = (directory(), directory(), directory());
    let data = DataDir::open(temporary.path()).unwrap();
    data.create_identity(1, MEMBER_ONE).unwrap();
    begin_log(&data, Some(disk.path())).unwrap();
    let (from, to) = (temporary.path().join("member"), copy.path().join("member"));
    fs::create_dir(&to).unwrap();
    fs::copy(from.join("identity"), to.join("identity")).unwrap();
    std::os::unix::fs::symlink(fs::read_link(from.join("wal")).unwrap(), to.join("wal")).unwrap();
    let error = begin_log(&DataDir::open(copy.path()).unwrap(), None).unwrap_err();
    assert!(matches!(error, DataDirError::InUse { .. }), "{error}");
}

#[test]
fn external_log_is_deleted_with_its_archive() {
    let (temporary, disk) = (directory(), directory());
    for now_s in [1, 2, 3] {
        let data = DataDir::open(temporary.path()).unwrap();
        data.create_identity(7, MemberId(now_s)).unwrap();
        begin_log(&data, Some(disk.path())).unwrap();
        data.archive(now_s).unwrap();
    }
    assert_eq!(fs::read_dir(disk.path()).unwrap().count(), 3, "one log for each member");
    DataDir::open(temporary.path()).unwrap().prune_archives().unwrap();
    assert_eq!(fs::read_dir(disk.path()).unwrap().count(), ARCHIVES_KEPT);
}

#[test]
fn the_first_incarnation_of_a_peer_stays_until_it_is_unpinned() {
    let temporary = directory();
    let (first, second) = (Incarnation([1; 16]), Incarnation([2; 16]));
    {
        let data = DataDir::open(temporary.path()).unwrap();
        data.pin(MEMBER_ONE, first).unwrap();
        data.pin(MEMBER_ONE, first).unwrap();
    }
    let data = DataDir::open(temporary.path()).unwrap();
    assert_eq!(data.pins(), [(MEMBER_ONE, first)]);
    assert!(matches!(data.pin(MEMBER_ONE, second), Err(PinMismatch::Different { .. })));
    data.unpin(MEMBER_ONE).unwrap();
    data.pin(MEMBER_ONE, second).unwrap();
    assert_eq!(data.pins(), [(MEMBER_ONE, second)]);
}

#[test]
fn join_request_keeps_its_incarnation_across_a_crash_and_passes_it_to_the_identity() {
    let temporary = directory();
    let drawn = DataDir::open(temporary.path()).unwrap().claimant().unwrap();
    let data = DataDir::open(temporary.path()).unwrap();
    assert_eq!(data.claimant().unwrap(), drawn);
    assert_eq!(data.create_identity(7, MEMBER_ONE).unwrap().incarnation, drawn);
    assert!(matches!(data.claimant(), Err(DataDirError::HasIdentity { .. })));
}

#[test]
fn bootstrap_incarnation_survives_a_crash_and_is_not_prior_membership() {
    let temporary = directory();
    let drawn = DataDir::open(temporary.path()).unwrap().bootstrap_incarnation().unwrap();
    let data = DataDir::open(temporary.path()).unwrap();
    assert_eq!((data.bootstrap_incarnation().unwrap(), data.past().unwrap()), (drawn, None));
    assert_eq!(data.create_identity(7, MEMBER_ONE).unwrap().incarnation, drawn);
}

#[test]
fn initial_member_that_later_joins_uses_the_join_incarnation() {
    let temporary = directory();
    let data = DataDir::open(temporary.path()).unwrap();
    let (offered, claimed) = (data.bootstrap_incarnation().unwrap(), data.claimant().unwrap());
    assert_ne!(offered, claimed);
    assert_eq!(data.create_identity(7, MEMBER_ONE).unwrap().incarnation, claimed);
}

#[test]
fn damaged_join_request_is_rejected_rather_than_regenerated() {
    let temporary = directory();
    DataDir::open(temporary.path()).unwrap().claimant().unwrap();
    let path = temporary.path().join("member/claim");
    fs::write(&path, fs::read_to_string(&path).unwrap().replace("incarnation", "incarnatiom"))
        .unwrap();
    let data = DataDir::open(temporary.path()).unwrap();
    assert!(matches!(data.claimant(), Err(DataDirError::Damaged { .. })));
}

#[test]
fn retired_directory_keeps_its_first_membership_state() {
    let temporary = directory();
    {
        let data = DataDir::open(temporary.path()).unwrap();
        assert!(matches!(
            data.retire(MembershipStatus::Left),
            Err(DataDirError::NoIdentity { .. })
        ));
        data.create_identity(7, MEMBER_ONE).unwrap();
        data.retire(MembershipStatus::Left).unwrap();
        data.retire(MembershipStatus::Removed).unwrap();
    }
    let identity = DataDir::open(temporary.path()).unwrap().identity().unwrap();
    assert_eq!(identity.standing, MembershipStatus::Left);
}

#[test]
fn archive_is_kept_beside_the_new_member_and_only_old_archives_are_pruned() {
    let temporary = directory();
    let mut made = Vec::new();
    // The clock is set back, and then stands still.
    for (member, now_s) in [(3, 100), (2, 20), (1, 20)] {
        let data = DataDir::open(temporary.path()).unwrap();
        assert_eq!(data.identity(), None, "a new directory after the archive");
        data.create_identity(7, MemberId(member)).unwrap();
        made.push(data.archive(now_s).unwrap());
    }
    let data = DataDir::open(temporary.path()).unwrap();
    assert_eq!(data.archives().unwrap(), made);
    assert!(made[2].join("identity").is_file());
    data.prune_archives().unwrap();
    assert_eq!(data.archives().unwrap(), made[1..]);
}

#[test]
fn archive_with_the_only_copy_outlasts_newer_redundant_archives() {
    let temporary = directory();
    let member_of = |cluster| {
        let data = DataDir::open(temporary.path()).unwrap();
        data.create_identity(cluster, MEMBER_ONE).unwrap();
        data
    };
    let [superseded, _, _, newest] = [6, 7, 7, 7].map(|it| member_of(it).archive(1).unwrap());
    let data = member_of(7);
    data.prune_archives().unwrap();
    assert_eq!(data.archives().unwrap(), [superseded, newest]);
}

#[test]
fn data_from_before_a_recovery_is_restored_until_the_successor_has_its_own() {
    let temporary = directory();
    let open = || DataDir::open(temporary.path()).unwrap();
    open().create_identity(7, MEMBER_ONE).unwrap();
    open().write_note(Note::Peers, "http://b:1\n").unwrap();
    open().record_successor(&KnownCluster { cluster: 8, peer_urls: Vec::new() }).unwrap();
    for successor in [None, Some(MemberId(2))] {
        let archive = open().archive(100).unwrap();
        successor.inspect(|id| assert!(open().create_identity(8, *id).is_ok()));
        assert_eq!(open().unreplaced_archive().unwrap().as_ref(), Some(&archive));
        open().restore_archive(&archive).unwrap();
        assert_eq!(open().identity().map(|it| it.member_id), Some(MEMBER_ONE));
        assert_eq!(open().unreplaced_archive().unwrap(), None);
    }
    open().archive(100).unwrap();
    open().create_identity(8, MemberId(3)).unwrap();
    open().write_note(Note::Peers, "http://b:1\n").unwrap();
    assert_eq!(open().unreplaced_archive().unwrap(), None);

    // A file that cannot be examined does not count as absent.
    let (data, peers) = (open(), temporary.path().join("member").join(Note::Peers.file()));
    fs::remove_file(&peers).unwrap();
    std::os::unix::fs::symlink(&peers, &peers).unwrap();
    assert!(matches!(data.unreplaced_archive(), Err(DataDirError::Io { .. })));
}

#[test]
fn a_name_that_only_looks_like_an_archive_is_foreign() {
    let temporary = directory();
    fs::create_dir(temporary.path().join("member.old-yesterday")).unwrap();
    assert!(refusal(temporary.path()).contains("not empty"));
}

#[test]
fn prior_membership_is_visible_to_every_process() {
    let temporary = directory();
    let past = || DataDir::open(temporary.path()).unwrap().past().unwrap();
    assert_eq!(past(), None);
    DataDir::open(temporary.path()).unwrap().claimant().unwrap();
    assert_eq!(past(), Some(PriorMembership { cluster: None }), "it knows of a cluster");
    let data = DataDir::open(temporary.path()).unwrap();
    data.create_identity(7, MEMBER_ONE).unwrap();
    let archive = data.archive(100).unwrap();
    assert_eq!(past(), Some(PriorMembership { cluster: Some(7) }));
    fs::write(archive.join("identity"), "torn").unwrap();
    assert_eq!(past(), Some(PriorMembership { cluster: None }));
}

#[test]
fn a_lock_that_was_archived_with_its_member_locks_nothing() {
    let temporary = directory();
    let data = DataDir::open(temporary.path()).unwrap();
    data.create_identity(7, MEMBER_ONE).unwrap();
    let path = temporary.path().join("member/lock");
    // Another process opens the file, and gets the lock when the member has been archived.
    let opened = || fs::File::options().write(true).open(&path).unwrap();
    let (one, other) = (opened(), opened());
    data.archive(100).unwrap();
    let refused = disk::take_lock(one, temporary.path(), &path);
    assert!(matches!(refused, Err(DataDirError::InUse { .. })), "{refused:?}");
    let _new = DataDir::open(temporary.path()).unwrap();
    let refused = disk::take_lock(other, temporary.path(), &path);
    assert!(matches!(refused, Err(DataDirError::InUse { .. })), "{refused:?}");
}
