//! Every operation in every layout, with a crash at every step. Links stand in for mounts, which need root.

use std::cell::Cell;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

use store::MemberId;
use tempfile::TempDir;

use super::*;
use crate::data_dir::{ARCHIVES_KEPT, DataDir, StagedDir, marker};
use crate::{Backend, BackendOptions, Log, LogOptions};

/// The directories that are links, in each layout.
const LAYOUTS: [&[&str]; 4] =
    [&["member"], &["member/wal"], &["member/snap"], &["member", "member/snap", "member/wal"]];

/// More steps than any switch in these tests has.
const STEPS_MAX: usize = 40;

thread_local! {
    /// The steps that succeed before the crash.
    static STEPS_LEFT: Cell<Option<usize>> = const { Cell::new(None) };
}

pub(super) fn crash_point() -> Result<(), DataDirError> {
    if STEPS_LEFT.get() == Some(0) {
        return Err(DataDirError::io("switching", Path::new(""), &io::Error::other("crash")));
    }
    STEPS_LEFT.set(STEPS_LEFT.get().map(|steps| steps - 1));
    Ok(())
}

struct Machine {
    place: TempDir,
    data: PathBuf,
    links: &'static [&'static str],
}

impl Machine {
    fn new(links: &'static [&'static str]) -> Self {
        let place = tempfile::tempdir().unwrap();
        let machine = Self { data: place.path().join("data"), place, links };
        for link in links {
            let at = machine.data.join(link);
            fs::create_dir_all(machine.disk(link).join("lost+found")).unwrap();
            fs::create_dir_all(at.parent().unwrap()).unwrap();
            symlink(machine.disk(link), at).unwrap();
        }
        machine
    }

    fn disk(&self, link: &str) -> PathBuf {
        self.place.path().join(link.replace('/', "-"))
    }

    fn open(&self) -> DataDir {
        DataDir::open(&self.data).unwrap()
    }

    fn run_member(&self, id: u64) -> DataDir {
        let data = self.open();
        data.create_identity(7, MemberId(id)).unwrap();
        data.open_log(None, LogOptions::new("")).unwrap().0.close();
        Backend::open(BackendOptions::new(data.database_directory())).unwrap().close();
        data.mark_as_having_data();
        data
    }

    fn run_etcd(&self) {
        for file in ETCD_FILES {
            let path = self.data.join(MEMBER).join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, file).unwrap();
        }
    }

    fn stage(&self) -> StagedDir {
        let staged = StagedDir::begin(&self.data).unwrap();
        Backend::open(BackendOptions::new(staged.database_directory())).unwrap().close();
        staged.identify(8, MemberId(2), None).unwrap();
        staged
    }

    /// Checks that `member` is complete and still on its disks.
    fn assert_member_of(&self, cluster: u64) {
        let data = self.open();
        assert_eq!(data.identity().unwrap().cluster_id, cluster);
        data.check_log().unwrap();
        assert!(data.database_directory().join("state-00000001.db").exists());
        assert!(marker::is_marker(&data.database_directory().join(marker::FILE)));
        assert!(!self.data.join(MEMBER).join(JOURNAL).exists());
        for link in self.links {
            assert_eq!(fs::read_link(self.data.join(link)).unwrap(), self.disk(link));
            assert!(self.disk(link).join("lost+found").exists());
        }
    }
}

const ETCD_FILES: [&str; 4] = ["snap/db", "snap/1-1.snap", "wal/0-0.wal", "wal/1-9.wal"];

/// Runs `scenario` until it has no step left to crash at. The scenario returns whether it crashed.
fn with_crashes(scenario: impl Fn(&Machine, usize) -> bool) {
    for links in LAYOUTS {
        let last = (0..STEPS_MAX).find(|steps| !scenario(&Machine::new(links), *steps));
        assert!(last > Some(2), "{links:?}: {last:?}");
    }
}

fn crashes<T>(steps: usize, operation: impl FnOnce() -> Result<T, DataDirError>) -> bool {
    STEPS_LEFT.set(Some(steps));
    let outcome = operation();
    STEPS_LEFT.set(None);
    outcome.inspect_err(|error| assert!(error.to_string().ends_with("crash"), "{error}")).is_err()
}

#[test]
fn import_survives_every_crash_and_etcd_data_is_restored_by_a_rename() {
    with_crashes(|machine, steps| {
        machine.run_etcd();
        let staged = machine.stage();
        let has_crashed = crashes(steps, || staged.replace_etcd_member(9));
        let waits = StagedDir::waits(&machine.data).unwrap();
        assert_eq!(StagedDir::resume(&machine.data).unwrap(), waits);
        if has_crashed && !waits {
            machine.stage().replace_etcd_member(9).unwrap();
        }
        machine.assert_member_of(8);
        // An imported member can rejoin.
        machine.open().archive(10).unwrap();
        assert_eq!(machine.open().identity(), None);

        let member = machine.data.join(MEMBER);
        fs::rename(&member, machine.data.join("away")).unwrap();
        fs::rename(machine.data.join("member.etcd-9"), &member).unwrap();
        for file in ETCD_FILES {
            assert_eq!(fs::read_to_string(member.join(file)).unwrap(), file);
        }
        has_crashed
    });
}

#[test]
fn restore_survives_every_crash() {
    with_crashes(|machine, steps| {
        StagedDir::check_is_free(&machine.data).unwrap();
        let staged = machine.stage();
        let has_crashed = crashes(steps, || staged.put_in_place());
        if has_crashed && !StagedDir::resume(&machine.data).unwrap() {
            StagedDir::check_is_free(&machine.data).unwrap();
            machine.stage().put_in_place().unwrap();
        }
        machine.assert_member_of(8);
        has_crashed
    });
}

#[test]
fn recovery_survives_every_crash() {
    with_crashes(|machine, steps| {
        let data = machine.run_member(1);
        let made = data.begin_replacement(8, Vec::new()).unwrap();
        Log::open(made.log_options()).unwrap().0.close();
        let has_crashed = crashes(steps, || data.replace(made, 9));
        drop(data);
        let is_done = DataDir::finish_replacement(&machine.data).unwrap() || !has_crashed;
        machine.assert_member_of(if is_done { 8 } else { 7 });
        machine.open().prune_archives().unwrap();
        let kept = layout::locate(&machine.data, "member.before-recovery-9");
        assert_eq!(kept.exists(), is_done);
        assert_eq!(kept.join("snap/state-00000001.db").exists(), is_done);
        has_crashed
    });
}

#[test]
fn interrupted_recovery_never_hides_the_parent_cluster() {
    with_crashes(|machine, steps| {
        let data = machine.run_member(1);
        let made = data.begin_replacement(8, Vec::new()).unwrap();
        Log::open(made.log_options()).unwrap().0.close();
        let has_crashed = crashes(steps, || data.replace(made, 9));
        drop(data);
        let parent = DataDir::parent(&machine.data).unwrap();
        machine.assert_member_of(if parent.is_some() { 8 } else { 7 });
        has_crashed
    });
}

#[test]
fn archive_survives_every_crash_and_can_be_restored() {
    with_crashes(|machine, steps| {
        let data = machine.run_member(1);
        let has_crashed = crashes(steps, || data.archive(9));
        let inspected = DataDir::inspect(&machine.data, None).unwrap().and_then(|it| it.identity());
        let data = machine.open();
        assert_eq!(data.identity(), inspected);
        let archive = data.archives().unwrap().pop();
        assert_eq!(archive.is_some(), inspected.is_none());
        match archive {
            Some(archive) => data.restore_archive(&archive).unwrap(),
            None => drop(data),
        }
        machine.assert_member_of(7);
        assert_eq!(machine.open().past().unwrap(), None);
        has_crashed
    });
}

#[test]
fn pruning_and_emptying_archives_free_every_disk() {
    for links in LAYOUTS {
        let machine = Machine::new(links);
        for id in 1..=3 {
            machine.run_member(id).archive(id).unwrap();
        }
        let data = machine.run_member(4);
        data.prune_archives().unwrap();
        let archives_on = |link: &str| {
            disk::names(&machine.disk(link)).unwrap().iter().filter(|it| is_archive(it)).count()
        };
        assert!(links.iter().all(|link| archives_on(link) == ARCHIVES_KEPT), "{links:?}");
        assert!(DataDir::empty_archives(&machine.data, 7, u64::MAX).unwrap() > 0);
        assert!(links.iter().all(|link| *link == MEMBER || archives_on(link) == 0), "{links:?}");
        drop(data);
        machine.assert_member_of(7);
    }
}

#[test]
fn archive_that_links_to_the_current_member_is_not_deleted_through() {
    for links in LAYOUTS {
        let machine = Machine::new(links);
        let data = machine.run_member(1);
        // Earlier releases renamed `member`, whether it was a link or held links.
        let member = machine.data.join(MEMBER);
        symlink(member.canonicalize().unwrap(), machine.data.join("member.old-1-01")).unwrap();
        let renamed = machine.data.join("member.old-2-02");
        fs::create_dir(&renamed).unwrap();
        fs::copy(member.join(IDENTITY), renamed.join(IDENTITY)).unwrap();
        for part in PARTS {
            symlink(member.join(part).canonicalize().unwrap(), renamed.join(part)).unwrap();
        }
        for newer in 0..ARCHIVES_KEPT {
            fs::create_dir(machine.data.join(format!("member.old-9-{newer}"))).unwrap();
        }
        assert_eq!(DataDir::empty_archives(&machine.data, 7, u64::MAX).unwrap(), 0);
        data.prune_archives().unwrap();
        assert!(!renamed.exists());
        drop(data);
        machine.assert_member_of(7);
    }
}

#[test]
fn backup_is_restored_on_the_disk_of_the_database() {
    let machine = Machine::new(&["member/snap"]);
    let scratch = machine.open().clear_scratch().unwrap();
    let staged = StagedDir::begin(&scratch).unwrap();
    Backend::open(BackendOptions::new(staged.database_directory())).unwrap().close();
    staged.put_in_place().unwrap();
    let data = machine.open();
    let made = data.begin_first_member(7, MemberId(1), None).unwrap();
    assert!(Backend::look(&made.database_directory()).unwrap().is_some());
    Log::open(made.log_options()).unwrap().0.close();
    data.install(made).unwrap();
    machine.assert_member_of(7);
}

#[test]
fn missing_disk_is_refused_by_the_start_and_the_check() {
    let refusals = |path: &Path| {
        [DataDir::open(path).err(), DataDir::inspect(path, None).err()]
            .map(|it| it.unwrap().to_string())
    };
    for link in ["member", "member/snap", "member/wal"] {
        let place = tempfile::tempdir().unwrap();
        let at = place.path().join(link);
        fs::create_dir_all(&at).unwrap();
        let list = place.path().join(mounts::LIST);
        sealed::write(&list, &format!("quorate mounts 1\n{link}\n")).unwrap();
        assert!(refusals(place.path()).iter().all(|it| it.contains("not mounted")), "{link}");
        assert!(DataDir::lacks_disk(place.path()), "{link}");
        fs::remove_file(list).unwrap();
        assert!(!DataDir::lacks_disk(place.path()), "{link}");
        fs::remove_dir(&at).unwrap();
        symlink("unmounted", &at).unwrap();
        assert!(refusals(place.path()).iter().all(|it| it.contains("dangling")), "{link}");
        assert!(DataDir::lacks_disk(place.path()), "{link}");
    }
}

#[test]
fn damaged_list_of_mounts_stops_only_a_directory_without_an_identity() {
    let machine = Machine::new(&[]);
    drop(machine.run_member(1));
    fs::write(machine.data.join(mounts::LIST), "damaged").unwrap();
    machine.assert_member_of(7);
    machine.open().archive(9).unwrap();
    let refusal = DataDir::open(&machine.data).err().unwrap().to_string();
    assert!(refusal.contains("damaged list of its mounts"), "{refusal}");
}

#[test]
fn wal_dir_may_be_inside_the_data_directory() {
    for wal_dir in ["member/wal", "wal"] {
        let machine = Machine::new(&[]);
        let wal_dir = machine.data.join(wal_dir);
        fs::create_dir_all(&wal_dir).unwrap();
        StagedDir::check_is_free(&machine.data).unwrap();
        for id in 1..=2 {
            let data = machine.open();
            data.create_identity(7, MemberId(id)).unwrap();
            data.open_log(Some(&wal_dir), LogOptions::new("")).unwrap().0.close();
            let log = data.log_directory().canonicalize().unwrap();
            assert!(log.starts_with(wal_dir.canonicalize().unwrap()));
            drop(data);
            DataDir::inspect(&machine.data, Some(&wal_dir)).unwrap().unwrap().archive(id).unwrap();
        }
    }
}
