//! What the cleaner frees, and when.

use super::*;
use crate::history::CleanerMode::{LowSpace, Normal};

fn listed_bytes(fixture: &Fixture) -> u64 {
    fixture.catalogue().files.iter().map(CatalogueEntry::bytes).sum()
}

#[test]
fn less_than_a_third_is_cleaned_only_when_disk_space_is_low() {
    let mut fixture = Fixture::filled(200);
    let (files, bytes) = (fixture.files(), listed_bytes(&fixture));
    fixture.mark(|revision| revision.main % 4 == 0);
    fixture.clean_all(Normal).unwrap();
    assert_eq!(fixture.files(), files);
    fixture.clean_all(LowSpace).unwrap();
    assert!(listed_bytes(&fixture) < bytes * 5 / 6);
    fixture.check();
}

#[test]
fn few_live_rows_end_up_in_few_files_and_none_in_none() {
    let mut fixture = Fixture::filled(300);
    let files = fixture.files().len();
    fixture.mark(|revision| revision.main % 20 != 0);
    assert_eq!(fixture.clean_all(Normal).unwrap(), CleanerStatus::Done);
    assert!(fixture.files().len() <= files / 2, "{} of {files} files", fixture.files().len());
    fixture.check_crash(Unsynced::Lost);
    fixture.mark(|_| true);
    fixture.clean_all(Normal).unwrap();
    assert_eq!((fixture.history.bytes_on_disk(), fixture.fs.paths("")), (0, Vec::new()));
}

#[test]
fn rows_that_are_marked_while_they_are_copied_stay_marked() {
    for steps in 1..12 {
        let mut fixture = Fixture::filled(40);
        fixture.mark(|revision| revision.main % 2 == 0);
        for _ in 0..steps {
            fixture.history.clean(Normal).unwrap();
        }
        fixture.mark(|revision| revision.main % 3 == 0);
        fixture.clean_all(Normal).unwrap();
        fixture.check();
    }
}

#[test]
fn dropped_file_stays_until_its_commit_is_durable_and_its_reader_has_ended() {
    let mut fixture = Fixture::filled(60);
    let (reader, model) = (fixture.history.shared().reader(), fixture.model.clone());
    let (before, entry) = (fixture.catalogue().clone(), fixture.catalogue().files[0].clone());
    fixture.mark(|revision| revision <= entry.last);
    let mut statuses = (0..CLEANER_STEPS_MAX).map(|_| fixture.history.clean(Normal).unwrap());
    let status = statuses.find(|status| *status != CleanerStatus::Working);
    assert_eq!(status, Some(CleanerStatus::AwaitsCommit));
    fixture.commit().unwrap();
    fixture.history.confirm_durable(&before);
    assert_eq!(fixture.history.clean(LowSpace).unwrap(), CleanerStatus::AwaitsCommit);
    assert_eq!(fixture.clean_all(Normal).unwrap(), CleanerStatus::AwaitsReader);
    check(&reader, &model).unwrap();
    assert!(fixture.files().contains(&path_of(&entry)));
    drop(reader);
    assert_eq!(fixture.clean_all(Normal).unwrap(), CleanerStatus::Done);
    assert!(!fixture.files().contains(&path_of(&entry)));
}

#[test]
fn reader_keeps_no_file_that_is_newer_than_itself() {
    let mut fixture = Fixture::filled(30);
    let (_reader, files) = (fixture.history.shared().reader(), fixture.files());
    (0..200).for_each(|_| fixture.put_noise(200).unwrap());
    fixture.mark(|_| true);
    fixture.clean_all(Normal).unwrap();
    assert_eq!(fixture.files(), files);
}

#[test]
fn low_disk_space_ends_only_the_readers_that_keep_dropped_files_even_within_a_scan() {
    let mut fixture = Fixture::filled(60);
    let slow = fixture.slow_reader();
    fixture.mark(|revision| revision.main < 50);
    assert_eq!(fixture.clean_all(Normal).unwrap(), CleanerStatus::AwaitsReader);
    fixture.mark(|_| true);
    let outcome = slow.scan(Revision::default(), i64::MAX, &mut |_| {
        assert_eq!(fixture.clean_all(LowSpace).unwrap(), CleanerStatus::Done);
        ControlFlow::Continue(())
    });
    assert!(matches!(outcome, Err(HistoryFilesError::ReaderEnded)), "{outcome:?}");
    assert!(fixture.files().is_empty());

    fixture.put_noise(200).unwrap();
    fixture.commit_durably().unwrap();
    let recent = fixture.slow_reader();
    fixture.clean_all(LowSpace).unwrap();
    check(&recent, &fixture.model).unwrap();
}

#[test]
fn reader_of_a_catalogue_sees_no_later_change_even_while_that_is_committed() {
    let mut fixture = Fixture::filled(30);
    let (sequence, model) = (fixture.catalogue().sequence, fixture.model.clone());
    fixture.put_noise(200).unwrap();
    fixture.mark(|revision| revision.main % 2 == 0);
    // The first commit fails, and the second is under way.
    (0..2).for_each(|_| fixture.commit().unwrap());
    check(&fixture.history.shared().reader_of(sequence).unwrap(), &model).unwrap();
    check(&fixture.slow_reader(), &fixture.model).unwrap();
    fixture.history.confirm_committed(&fixture.commits[2].0);
    assert!(fixture.history.shared().reader_of(sequence).is_none());
    check(&fixture.slow_reader(), &fixture.model).unwrap();
}

#[test]
fn defragmentation_leaves_no_dead_row_and_then_ends() {
    let mut fixture = Fixture::filled(200);
    fixture.mark(|revision| revision.main % 30 == 0);
    assert!(fixture.history.live_bytes() < fixture.history.bytes_on_disk());
    fixture.history.defragment();
    fixture.clean_all(Normal).unwrap();
    assert_eq!(fixture.history.live_bytes(), fixture.history.bytes_on_disk());
    fixture.check_crash(Unsynced::Lost);
    let files = fixture.files();
    fixture.mark(|revision| revision.main % 31 == 0);
    fixture.clean_all(Normal).unwrap();
    assert_eq!(fixture.files(), files);
}

#[test]
fn full_disk_gets_back_an_unfinished_copy_and_the_files_of_slow_readers() {
    let mut fixture = Fixture::filled(200);
    let slow = fixture.slow_reader();
    fixture.mark(|revision| revision.main < 50);
    assert_eq!(fixture.clean_all(Normal).unwrap(), CleanerStatus::AwaitsReader);
    fixture.mark(|revision| revision.main % 2 == 0);
    let mut statuses = (0..CLEANER_STEPS_MAX).map(|_| fixture.history.clean(Normal).unwrap());
    assert!(statuses.any(|status| status == CleanerStatus::UsingDisk));
    fixture.history.release_space().unwrap();
    assert_eq!(fixture.files().len(), fixture.catalogue().files.len());
    assert!(matches!(slow.load(Revision::new(60, 0)), Err(HistoryFilesError::ReaderEnded)));
    fixture.clean_all(Normal).unwrap();
    fixture.check_crash(Unsynced::Lost);
}

#[test]
fn cleaner_reports_a_full_disk_and_continues_later() {
    let mut fixture = Fixture::filled(100);
    let (files, bytes) = (fixture.files(), listed_bytes(&fixture));
    // Enough for a copy, but not certainly for its commit.
    fixture.fs.set_free_space(Some(2 * FILE_BYTES));
    fixture.mark(|revision| revision.main % 2 == 0 && revision.main < 90);
    let outcome = fixture.clean_all(LowSpace);
    assert!(matches!(outcome, Err(HistoryFilesError::DiskFull { .. })), "{outcome:?}");
    assert_eq!(fixture.files(), files);
    fixture.fs.set_free_space(None);
    fixture.put_noise(200).unwrap();
    fixture.clean_all(LowSpace).unwrap();
    assert!(listed_bytes(&fixture) < bytes * 3 / 4);
    fixture.check_crash(Unsynced::Lost);
}
