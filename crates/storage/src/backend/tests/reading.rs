//! Loads of several rows at once, and loads that must not wait.

use store::{History, HistoryError, Revision};

use super::{batch, directory, flush, open, row, row_with};
use crate::compression::tests::text;

#[test]
fn rows_of_the_files_and_the_overlay_are_loaded_in_the_order_asked_for() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.enqueue(batch(1, (2..200).map(|main| row(main, 300)).collect()));
    flush(&backend);
    backend.enqueue(batch(2, vec![row(200, 300)]));
    let mains = [150, 200, 2, 199, 2, 3];
    let records = backend.load_many(&mains.map(|main| Revision::new(main, 0))).unwrap();
    assert!(records.iter().map(|record| record.view().mod_revision).eq(mains));
    let outcome = backend.load_many(&[Revision::new(2, 0), Revision::new(2, 1)]);
    assert!(matches!(outcome, Err(HistoryError::Missing(at)) if at == Revision::new(2, 1)));
}

#[test]
fn load_without_waiting_gives_the_stored_record_or_nothing() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.enqueue(batch(1, vec![row(1, 300), row(2, 300), row_with(3, &text(3, 20_000))]));
    flush(&backend);
    for revision in [Revision::new(2, 0), Revision::new(3, 0)] {
        let found = backend.load_without_waiting(revision);
        // Some file systems, such as tmpfs, cannot read without waiting.
        assert!(found.is_none_or(|found| found == History::load(&backend, revision).unwrap()));
    }
    // The block of short rows is still in memory.
    assert!(backend.load_without_waiting(Revision::new(2, 0)).is_some());
    assert_eq!(backend.load_without_waiting(Revision::new(4, 0)), None);
}
