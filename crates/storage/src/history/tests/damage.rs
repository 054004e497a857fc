//! Files and catalogues that are not as they were written.

use super::*;

/// Starts and reads everything. Panics if a read returns wrong rows.
fn read_all(fs: &Faulty, catalogue: &Catalogue, model: &Model) -> Result<()> {
    check(&open(fs, catalogue)?.shared().reader(), model)
}

#[track_caller]
fn assert_corrupt<T>(outcome: Result<T>, context: &str) {
    let error = outcome.err();
    assert!(matches!(error, Some(HistoryFilesError::Corrupt { .. })), "{context}: {error:?}");
}

#[test]
fn flipped_bit_in_any_byte_is_reported() {
    let mut fixture = Fixture::new(3);
    while fixture.files().len() < 2 {
        fixture.append_random().unwrap();
    }
    fixture.commit_durably().unwrap();
    let catalogue = fixture.catalogue().clone();
    for entry in &catalogue.files {
        let (path, intact) = (path_of(entry), fixture.fs.contents(&path_of(entry)));
        for at in 0..entry.bytes() as usize {
            let mut damaged = intact.clone();
            damaged[at] ^= 1 << fixture.below(8);
            fixture.fs.set_contents(&path, damaged);
            assert_corrupt(
                read_all(&fixture.fs, &catalogue, &fixture.model),
                &format!("byte {at}"),
            );
        }
        fixture.fs.set_contents(&path, intact);
    }
}

#[test]
fn missing_short_or_exchanged_file_prevents_the_start_and_nothing_is_changed() {
    let mut fixture = Fixture::filled(60);
    (0..30).for_each(|_| fixture.put_noise(200).unwrap());
    let files = &fixture.catalogue().files;
    for (place, entry) in files.iter().enumerate() {
        let other = fixture.fs.contents(&path_of(&files[(place + 1) % files.len()]));
        let short = fixture.fs.contents(&path_of(entry))[..entry.bytes() as usize - 1].to_vec();
        for contents in [None, Some(short), Some(other)] {
            let fs = fixture.fs.after_crash(Unsynced::Kept);
            match contents {
                Some(contents) => fs.set_contents(&path_of(entry), contents),
                None => fs.remove_now(&path_of(entry)),
            }
            assert_corrupt(open(&fs, fixture.catalogue()), &entry.file_name());
            assert_eq!(fs.steps(), 0);
        }
    }
}

#[test]
fn catalogue_that_does_not_describe_its_files_prevents_the_start() {
    let fixture = Fixture::filled(60);
    let changes: [fn(&mut Vec<CatalogueEntry>); 8] = [
        |files| files.swap(0, 1),
        |files| files[1] = files[0].clone(),
        |files| files[0].first.main -= 1,
        |files| files[0].last.main -= 1,
        |files| files[0].rows_bytes -= 1,
        |files| files[0].footer_bytes -= 1,
        |files| files[0].footer_bytes = u64::MAX,
        |files| files[0].dead = DeadRows::from_bytes(vec![1; 100]),
    ];
    for (number, change) in changes.iter().enumerate() {
        let mut catalogue = fixture.catalogue().clone();
        change(&mut catalogue.files);
        assert_corrupt(open(&fixture.fs, &catalogue), &format!("change {number}"));
    }
}

#[test]
fn cleaner_reports_a_damaged_block_and_drops_nothing() {
    let mut fixture = Fixture::filled(10);
    let files = fixture.files();
    let mut damaged = fixture.fs.contents(&files[0]);
    damaged[100] ^= 1;
    fixture.fs.set_contents(&files[0], damaged);
    fixture.mark(|revision| revision.main > 3);
    assert_corrupt(fixture.clean_all(CleanerMode::Normal), "cleaning");
    assert_corrupt(fixture.history.shared().load(Revision::new(2, 0)), "loading");
    assert_eq!(fixture.files(), files);
}

#[test]
fn failed_read_is_not_corruption() {
    let fixture = Fixture::filled(30);
    fixture.fs.fail_reads();
    let loaded = fixture.history.shared().load(Revision::new(2, 0));
    for error in [loaded.err(), open(&fixture.fs, fixture.catalogue()).err()] {
        assert!(matches!(error, Some(HistoryFilesError::Io { .. })), "{error:?}");
    }
}
