//! Runs random operations and crashes on history files outside the cluster, and compares them with a model.
//!
//! The workload plays the database: it keeps the committed catalogues, and a start finds any of them since the last synced one.

mod model;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use storage::{
    Catalogue, CleanerMode, HistoryFiles, HistoryFilesError, HistoryOptions, HistoryReader,
    SharedHistory,
};
use store::{Record, RecordView, Revision, RowKind};

use self::model::HistoryModel;
use crate::machine::disk::Disks;
use crate::machine::network::Network;
use crate::machine::process::{Hardware, Process};
use crate::setup::pick;

const DIRECTORY: &str = "history-workload";

const CRASHES: usize = 6;
const OPERATIONS_PER_PROCESS_MAX: usize = 120;
const ROWS_PER_APPEND_MAX: i64 = 5;
const CLEANER_STEPS_MAX: usize = 4;

struct Workload {
    hardware: Hardware,
    options: HistoryOptions,
    value_bytes_max: usize,
    /// The main revision of the newest row.
    main: i64,
    model: HistoryModel,
    /// The last synced commit, and each commit since.
    commits: Vec<(Catalogue, HistoryModel)>,
    /// Whether the cleaner may have ended the slow reader.
    was_low_on_space: bool,
}

pub fn run() -> Result<(), String> {
    let outcome = Workload::random().run();
    outcome.map_err(|violation| format!("in the history workload, {violation:#}"))
}

impl Workload {
    fn random() -> Self {
        let options = HistoryOptions {
            block_bytes: pick(&[100, 1000, 16_384]),
            file_bytes_min: pick(&[1024, 4096]),
            file_bytes_max: pick(&[4096, 32_768]),
            sync_bytes: pick(&[512, 4096, 65_536]),
            ..HistoryOptions::new(Path::new(DIRECTORY).join("history"))
        };
        Self {
            hardware: Hardware::new(0, Network::default()),
            options,
            value_bytes_max: pick(&[30, 300, 2000]),
            main: 1,
            model: HistoryModel::default(),
            commits: vec![Default::default()],
            was_low_on_space: false,
        }
    }

    fn run(mut self) -> Result<()> {
        fs::create_dir(DIRECTORY)?;
        for crashes in 0..CRASHES {
            self.run_process().with_context(|| format!("after {crashes} crashes"))?;
        }
        self.check_corruption().context("after the last crash")?;
        Ok(fs::remove_dir_all(DIRECTORY)?)
    }

    /// Opens the files in a new process, uses them, and then kills the process or cuts its power.
    fn run_process(&mut self) -> Result<()> {
        let (catalogue, model) = pick(&self.commits);
        self.main = catalogue.files.last().map_or(1, |entry| entry.last.main);
        self.commits = vec![(catalogue.clone(), model.clone())];
        self.model = model;
        let process = Process::new(self.hardware.clone(), Default::default());
        let mut opened = None;
        let outcome = process.enter(|| {
            let history = opened.insert(HistoryFiles::open(self.options.clone(), &catalogue)?);
            self.operate(history)
        });
        self.hardware.disk.close_all(rand::random_bool(0.8));
        process.kill(opened);
        self.hardware.disk.set_failing(false);
        self.hardware.disk.set_full(Disks::Database, false);
        outcome
    }

    fn operate(&mut self, history: &mut HistoryFiles) -> Result<()> {
        self.model.check_all(&history.shared().reader())?;
        let mut slow = self.slow_reader(history);
        let mut is_failing = false;
        for _ in 0..rand::random_range(1..=OPERATIONS_PER_PROCESS_MAX) {
            let outcome = match rand::random_range(0..12) {
                0 | 1 => self.commit(history),
                2 => self.mark(history),
                3..7 => self.append(history),
                _ => self.clean(history),
            };
            if let Err(error) = outcome {
                match error.downcast_ref::<HistoryFilesError>() {
                    Some(HistoryFilesError::DiskFull { .. }) => self.was_low_on_space = true,
                    Some(HistoryFilesError::Io { .. }) if is_failing => {
                        self.hardware.disk.set_failing(false);
                        ensure!(history.sync().is_err(), "an fsync succeeds after: {error}");
                        break;
                    }
                    _ => return Err(error),
                }
            }
            self.model.check_some(&history.shared().reader(), self.main)?;
            if rand::random_bool(0.05) {
                self.check_slow_reader(&slow)?;
                slow = self.slow_reader(history);
            }
            if rand::random_bool(0.1) {
                self.hardware.disk.set_full(Disks::Database, rand::random_bool(0.2));
            }
            if rand::random_bool(0.005) {
                is_failing = true;
                self.hardware.disk.set_failing(true);
            }
        }
        self.check_slow_reader(&slow)
    }

    /// A reader of the last commit.
    fn slow_reader(&self, history: &HistoryFiles) -> (HistoryReader, HistoryModel) {
        let (catalogue, model) = self.commits.last().expect("a start has one");
        let reader = history.shared().reader_of(catalogue.sequence);
        (reader.expect("the last commit is readable"), model.clone())
    }

    fn check_slow_reader(&self, (reader, model): &(HistoryReader, HistoryModel)) -> Result<()> {
        let Err(error) = model.check_all(reader) else { return Ok(()) };
        let is_ended = matches!(error.downcast_ref(), Some(HistoryFilesError::ReaderEnded));
        ensure!(is_ended && self.was_low_on_space, "a slow reader fails: {error:#}");
        Ok(())
    }

    fn append(&mut self, history: &mut HistoryFiles) -> Result<()> {
        let main = self.main + pick(&[1_i64, 1, 1, 300]);
        let subs = 0..rand::random_range(1..=ROWS_PER_APPEND_MAX);
        let rows: Vec<_> =
            subs.map(|sub| (Revision::new(main, sub), self.random_row(main))).collect();
        history.append(
            rows.iter().map(|(revision, (kind, record))| (*revision, *kind, record.as_bytes())),
        )?;
        self.model.rows.extend(rows);
        self.main = main;
        Ok(())
    }

    fn random_row(&self, main: i64) -> (RowKind, Record) {
        let key = format!("/key/{}", rand::random::<u16>());
        if rand::random_bool(0.2) {
            return (RowKind::Delete, Record::tombstone(key.as_bytes(), main));
        }
        let length = rand::random_range(0..=self.value_bytes_max);
        let mut value = vec![0_u8; length];
        // The zeros that may be left make a block compressible.
        rand::fill(&mut value[..pick(&[length / 4, length])]);
        let view = RecordView {
            key: key.as_bytes(),
            mod_revision: main,
            value: &value,
            ..RecordView::default()
        };
        (RowKind::Put, Record::encode(&view))
    }

    fn mark(&mut self, history: &mut HistoryFiles) -> Result<()> {
        let share = pick(&[0.1, 0.5, 0.9]);
        let revisions = self.model.rows.keys().copied();
        let dead: Vec<Revision> = revisions.filter(|_| rand::random_bool(share)).collect();
        history.mark(&dead);
        self.model.rows.retain(|revision, _| dead.binary_search(revision).is_err());
        self.model.check_all(&history.shared().reader())
    }

    /// Half of the commits are synced.
    fn commit(&mut self, history: &mut HistoryFiles) -> Result<()> {
        let catalogue = history.sync()?;
        for entry in &catalogue.files {
            let path = self.options.directory.join(entry.file_name());
            let is_durable = self.hardware.disk.open_synced(&path).is_some();
            ensure!(is_durable, "the name of {} is listed before it is synced", path.display());
        }
        history.confirm_committed(&catalogue);
        if rand::random_bool(0.5) {
            history.confirm_durable(&catalogue);
            self.commits.clear();
        }
        self.commits.push((catalogue, self.model.clone()));
        Ok(())
    }

    fn clean(&mut self, history: &mut HistoryFiles) -> Result<()> {
        let mode =
            if rand::random_bool(0.02) { CleanerMode::LowSpace } else { CleanerMode::Normal };
        self.was_low_on_space |= mode == CleanerMode::LowSpace;
        if rand::random_bool(0.02) {
            history.defragment();
        }
        if self.was_low_on_space && rand::random_bool(0.05) {
            history.release_space()?;
        }
        for _ in 0..rand::random_range(1..=CLEANER_STEPS_MAX) {
            history.clean(mode)?;
        }
        Ok(())
    }

    /// A flipped bit is reported as corruption, unless it is in a block without live rows.
    fn check_corruption(&self) -> Result<()> {
        let (catalogue, model) = pick(&self.commits);
        let read = || -> Result<()> {
            let shared = SharedHistory::open_read_only(&self.options.directory, &catalogue)?;
            model.check_all(&shared.reader())
        };
        read()?;
        for entry in &catalogue.files {
            let path = self.options.directory.join(entry.file_name());
            let intact = fs::read(&path)?;
            let (mut damaged, offset) = (intact.clone(), rand::random_range(0..entry.bytes()));
            damaged[offset as usize] ^= 1_u8 << rand::random_range(0..u8::BITS);
            fs::write(&path, damaged)?;
            let outcome = read();
            let is_expected = match &outcome {
                Ok(()) => offset < entry.rows_bytes && !entry.dead.as_bytes().is_empty(),
                Err(error) => {
                    matches!(error.downcast_ref(), Some(HistoryFilesError::Corrupt { .. }))
                }
            };
            ensure!(
                is_expected,
                "a read returns {outcome:?} after a flipped bit at byte {offset} of {}",
                path.display()
            );
            fs::write(&path, intact)?;
        }
        Ok(())
    }
}
