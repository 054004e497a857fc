//! A history file with its catalogue entry (docs/design/formats/database.md): opening, reading, appending and cleaning.
//!
//! The pieces are the entry's two revisions, the bitmap of dead rows, the blocks of rows and the blocks of the footer.
//! Checksums are repaired.

use std::fs;
use std::ops::ControlFlow;
use std::path::Path;

use storage::{
    Catalogue, CatalogueEntry, CleanerMode, CleanerStatus, DeadRows, HistoryFiles,
    HistoryFilesError, HistoryOptions,
};
use store::{Record, RecordView, Revision, RowKind};

use crate::{Target, input};

/// See the module.
pub const TARGET: Target = Target { run, seeds };

const NUMBER: u64 = 1;
const HEADER_BYTES: usize = 9;
const CHECKSUM_BYTES: usize = 4;

type Rows = Vec<(Revision, Vec<u8>)>;

fn run(input: &[u8]) -> bool {
    let pieces: Vec<&[u8]> = input::pieces(input);
    let [&[first, last], dead, rows, footer] = pieces[..] else { return false };
    let entry = CatalogueEntry {
        number: NUMBER,
        first: Revision::new(first.into(), 0),
        last: Revision::new(last.into(), 0),
        rows_bytes: rows.len() as u64,
        footer_bytes: footer.len() as u64,
        dead: DeadRows::from_bytes(dead.to_vec()),
    };
    let (directory, mut file) =
        (tempfile::tempdir().expect("a directory"), [rows, footer].concat());
    repair(&mut file);
    fs::write(directory.path().join(entry.file_name()), file).expect("the directory is writable");
    match exercise(directory.path(), &Catalogue { sequence: 0, files: vec![entry] }) {
        Ok(()) => true,
        Err(HistoryFilesError::Corrupt { .. } | HistoryFilesError::InvalidRow { .. }) => false,
        Err(error) => panic!("not reported as damage: {error}"),
    }
}

/// A file that can be read must take another row, and keep the earlier ones through a defragmentation.
fn exercise(directory: &Path, catalogue: &Catalogue) -> Result<(), HistoryFilesError> {
    let mut history = HistoryFiles::open(HistoryOptions::new(directory), catalogue)?;
    history.shared().reader().summaries(&mut |_| ControlFlow::Continue(()))?;
    let mut rows = scan(&history)?;
    for (revision, record) in &rows {
        assert_eq!(
            history.shared().load(*revision)?.expect("a scan has found it").as_bytes(),
            record
        );
    }
    let (next, record) = (Revision::new(1_000, 0), record(1_000));
    history.append([(next, RowKind::Put, record.as_bytes())])?;
    rows.push((next, record.as_bytes().to_vec()));
    history.defragment();
    while matches!(
        history.clean(CleanerMode::Normal)?,
        CleanerStatus::Working | CleanerStatus::UsingDisk
    ) {}
    assert_eq!(scan(&history)?, rows);
    Ok(())
}

fn scan(history: &HistoryFiles) -> Result<Rows, HistoryFilesError> {
    let mut rows = Rows::new();
    history.shared().reader().scan(Revision::default(), i64::MAX, &mut |(
        revision,
        _,
        record,
    )| {
        assert!(rows.last().is_none_or(|(last, _)| *last < revision), "rows ascend");
        rows.push((revision, record.to_vec()));
        ControlFlow::Continue(())
    })?;
    Ok(rows)
}

fn repair(file: &mut [u8]) {
    let mut offset = 0;
    while let Some(length) = file.get(offset + CHECKSUM_BYTES..).and_then(<[u8]>::first_chunk) {
        let end = offset + HEADER_BYTES + u32::from_le_bytes(*length) as usize;
        let Some(block) = file.get_mut(offset..end) else { return };
        let place = [NUMBER, offset as u64].map(u64::to_le_bytes);
        let parts = [place.as_flattened(), &block[CHECKSUM_BYTES..]];
        let checksum = parts.into_iter().fold(0, crc32c::crc32c_append);
        block[..CHECKSUM_BYTES].copy_from_slice(&checksum.to_le_bytes());
        offset = end;
    }
}

/// The value of every eighth row makes its block compressible.
fn record(main: i64) -> Record {
    let value = vec![7; if main % 8 == 0 { 600 } else { 3 }];
    Record::encode(&RecordView {
        key: b"key",
        value: &value,
        mod_revision: main,
        ..RecordView::default()
    })
}

fn seeds() -> Vec<Vec<u8>> {
    [false, true].map(written).into()
}

fn written(is_sealed: bool) -> Vec<u8> {
    let directory = tempfile::tempdir().expect("a directory");
    let options = HistoryOptions {
        block_bytes: 60,
        file_bytes_min: 1,
        ..HistoryOptions::new(directory.path())
    };
    let mut history = HistoryFiles::open(options, &Catalogue::default()).expect("a new history");
    // The second append seals the first file.
    for mains in [2..12, 12..13].into_iter().take(1 + usize::from(is_sealed)) {
        let rows: Vec<_> = mains.map(|main| (Revision::new(main, 0), record(main))).collect();
        let rows = rows.iter().map(|(revision, it)| (*revision, RowKind::Put, it.as_bytes()));
        history.append(rows).expect("written");
    }
    history.mark(&[Revision::new(4, 0)]);
    let entry = history.sync().expect("synced").files.remove(0);
    let file = fs::read(directory.path().join(entry.file_name())).expect("readable");
    let (rows, footer) = file.split_at(entry.rows_bytes as usize);
    let revisions = [entry.first.main as u8, entry.last.main as u8];
    input::join([&revisions, entry.dead.as_bytes(), rows, footer].map(<[u8]>::to_vec))
}
