//! Tests of the history files, over the file system that fails on demand.

mod behaviour;
mod cleaner;
mod crashes;
mod damage;

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;

use store::{Record, RecordView, Revision, RowKind};

use super::error::Result;
use super::*;
use crate::compression::tests::{noise, text};
use crate::faulty_files::{Faulty, Unsynced};

const DIRECTORY: &str = "/history";
const FILE_BYTES: u64 = 4 << 10;
/// More steps than the cleaner needs in any test.
const CLEANER_STEPS_MAX: usize = 10_000;

/// The unmarked rows.
type Model = BTreeMap<Revision, (RowKind, Record)>;

/// History files with their model, and the commits of a caller.
struct Fixture {
    fs: Faulty,
    history: HistoryFiles,
    model: Model,
    /// The last durable commit and all later ones. A start may find any of them.
    commits: Vec<(Catalogue, Model)>,
    next_main: i64,
    seed: u64,
}

fn options() -> HistoryOptions {
    HistoryOptions {
        block_bytes: 700,
        file_bytes_min: FILE_BYTES,
        file_bytes_max: FILE_BYTES,
        sync_bytes: 600,
        ..HistoryOptions::new(DIRECTORY)
    }
}

fn open(fs: &Faulty, catalogue: &Catalogue) -> Result<HistoryFiles> {
    HistoryFiles::open_in(Arc::new(fs.clone()), options(), catalogue)
}

fn path_of(entry: &CatalogueEntry) -> PathBuf {
    PathBuf::from(DIRECTORY).join(entry.file_name())
}

fn put(main: i64, value: &[u8]) -> Record {
    let key = format!("/key/{main}");
    let view = RecordView { key: key.as_bytes(), value, ..RecordView::default() };
    Record::encode(&RecordView { create_revision: main, mod_revision: main, version: 1, ..view })
}

fn scan(reader: &HistoryReader, first: Revision, to: i64) -> Result<Model> {
    let mut found = Model::new();
    reader.scan(first, to, &mut |(revision, kind, record)| {
        assert!(found.keys().next_back().is_none_or(|last| *last < revision), "rows ascend");
        found.insert(revision, (kind, Record::from_encoded(record).unwrap()));
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// Returns the error of a read. Panics if a read succeeds with anything but the model's rows.
fn check(reader: &HistoryReader, model: &Model) -> Result<()> {
    assert!(
        scan(reader, Revision::default(), i64::MAX)? == *model,
        "a scan finds the model's rows"
    );
    let mut expected = model.iter();
    reader.summaries(&mut |summary| {
        let (revision, (kind, record)) = expected.next().expect("no further summary");
        assert_eq!((summary.revision, summary.kind), (*revision, *kind));
        assert_eq!(summary.record.len() + summary.skipped_bytes, record.as_bytes().len());
        let value = if summary.skipped_bytes == 0 { record.view().value } else { &[] };
        assert_eq!(RecordView::parse(summary.record), Ok(RecordView { value, ..record.view() }));
        ControlFlow::Continue(())
    })?;
    assert_eq!(expected.next(), None);
    Ok(())
}

impl Fixture {
    fn new(seed: u64) -> Self {
        Self::start(&Faulty::default(), &Default::default(), seed).unwrap()
    }

    fn start(fs: &Faulty, commit: &(Catalogue, Model), seed: u64) -> Result<Self> {
        let (catalogue, model) = commit;
        Ok(Self {
            fs: fs.clone(),
            history: open(fs, catalogue)?,
            model: model.clone(),
            commits: vec![commit.clone()],
            next_main: catalogue.files.last().map_or(2, |entry| entry.last.main + 1),
            seed,
        })
    }

    /// A history with this many random values of 200 bytes, which is committed.
    fn filled(rows: usize) -> Self {
        let mut fixture = Self::new(1);
        for _ in 0..rows {
            fixture.put_noise(200).unwrap();
        }
        fixture.commit_durably().unwrap();
        fixture
    }

    fn below(&mut self, end: usize) -> usize {
        self.seed = self.seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.seed >> 33) as usize % end
    }

    /// Appends one main revision.
    fn append(&mut self, records: Vec<(RowKind, Record)>) -> Result<()> {
        let revisions = (0..).map(|sub| Revision::new(self.next_main, sub));
        let rows: Model = revisions.zip(records).collect();
        let borrowed =
            rows.iter().map(|(revision, (kind, record))| (*revision, *kind, record.as_bytes()));
        self.history.append(borrowed)?;
        self.model.extend(rows);
        self.next_main += 1;
        Ok(())
    }

    fn put_noise(&mut self, bytes: usize) -> Result<()> {
        self.append(vec![(RowKind::Put, put(self.next_main, &noise(self.next_main as u64, bytes)))])
    }

    fn append_random(&mut self) -> Result<()> {
        let (main, mut records) = (self.next_main, Vec::new());
        for _ in 0..=self.below(5) {
            let bytes = [0, 30, 200, 1_500][self.below(4)];
            records.push(match self.below(3) {
                0 => (RowKind::Delete, Record::tombstone(b"/deleted", main)),
                1 => (RowKind::Put, put(main, &text(self.seed, bytes))),
                _ => (RowKind::Put, put(main, &noise(self.seed, bytes))),
            });
        }
        self.append(records)
    }

    fn mark(&mut self, mut is_dead: impl FnMut(Revision) -> bool) {
        let dead: Vec<Revision> = self.model.keys().copied().filter(|row| is_dead(*row)).collect();
        self.history.mark(&dead);
        self.model.retain(|revision, _| dead.binary_search(revision).is_err());
    }

    fn commit(&mut self) -> Result<()> {
        self.commits.push((self.history.sync()?, self.model.clone()));
        Ok(())
    }

    fn commit_durably(&mut self) -> Result<()> {
        self.commit()?;
        self.commits.drain(..self.commits.len() - 1);
        self.history.confirm_durable(&self.commits[0].0);
        Ok(())
    }

    fn catalogue(&self) -> &Catalogue {
        &self.commits.last().unwrap().0
    }

    /// Cleans and commits until the cleaner is done or waits for a reader.
    fn clean_all(&mut self, mode: CleanerMode) -> Result<CleanerStatus> {
        for _ in 0..CLEANER_STEPS_MAX {
            match self.history.clean(mode)? {
                CleanerStatus::Working | CleanerStatus::UsingDisk => {}
                CleanerStatus::AwaitsCommit => self.commit_durably()?,
                status => return Ok(status),
            }
        }
        panic!("the cleaner does not finish");
    }

    fn random_call(&mut self) -> Result<()> {
        match self.below(12) {
            0 => self.commit(),
            1 => self.commit_durably(),
            2 => {
                let (divisor, rest) = (2 + self.below(3) as i64, self.below(2) as i64);
                self.mark(|revision| (revision.main + revision.sub) % divisor != rest);
                Ok(())
            }
            3..7 => self.append_random(),
            _ => self.history.clean(CleanerMode::Normal).map(drop),
        }
    }

    /// A reader of the last commit, which the cleaner may end.
    fn slow_reader(&self) -> HistoryReader {
        self.history.shared().reader_of(self.catalogue().sequence).unwrap()
    }

    fn check(&self) {
        check(&self.history.shared().reader(), &self.model).unwrap();
    }

    /// Every commit that a start may find has all its rows after a crash, and the history works from there.
    fn check_crash(&self, unsynced: Unsynced) {
        for commit in &self.commits {
            let mut restarted = Self::start(&self.fs.after_crash(unsynced), commit, !self.seed)
                .unwrap_or_else(|error| {
                    panic!("{unsynced:?} at step {}: {error}", self.fs.steps())
                });
            restarted.check();
            restarted.append_random().unwrap();
            restarted.commit_durably().unwrap();
            let fs = restarted.fs.after_crash(Unsynced::Lost);
            Self::start(&fs, &restarted.commits[0], 0).unwrap().check();
        }
    }

    fn files(&self) -> Vec<PathBuf> {
        self.fs.paths(".rows")
    }
}
