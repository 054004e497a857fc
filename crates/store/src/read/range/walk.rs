//! A range in order of key, resumable between holds of the lock.

use api::etcdserverpb::RangeRequest;

use super::candidate::Candidate;
use super::output::{Output, RowLengths, row_len};
use super::view::ColdRow;
use super::{CHUNK_ROWS_MAX, Stop, View};
use crate::index::{At, Bounds, Entry};
use crate::model::record::{Record, RecordView};
use crate::read::response::RowList;
use crate::state::store::Store;

/// Maximum keys visited per lock acquisition, including keys that are not part of the response.
pub(super) const CHUNK_KEYS_MAX: usize = 16 * CHUNK_ROWS_MAX;

/// What is left to read of a range at a fixed revision.
#[derive(Clone)]
pub(super) struct Walk {
    rest: Bounds,
    main: i64,
    keys_only: bool,
    count: u64,
    rows_left: u64,
    more: bool,
}

impl Walk {
    /// Counts the keys and knows from then on how many rows there will be.
    pub fn start(store: &Store, request: &RangeRequest, main: i64) -> Self {
        let rest = Bounds::new(&request.key, &request.range_end);
        let count = store.index.count(&rest, main);
        let limit = u64::try_from(request.limit).ok().filter(|limit| *limit > 0);
        let rows_left = if request.count_only {
            0
        } else if super::is_custom(request) {
            count
        } else {
            limit.map_or(count, |limit| limit.min(count))
        };
        let more = !request.count_only && rows_left < count;
        Self { rest, main, keys_only: request.keys_only, count, rows_left, more }
    }

    /// The revision read at.
    pub fn main(&self) -> i64 {
        self.main
    }

    /// Keys in the range, whatever the limit.
    pub fn count(&self) -> u64 {
        self.count
    }

    pub fn is_keys_only(&self) -> bool {
        self.keys_only
    }

    /// Rows still to come.
    pub fn rows_left(&self) -> u64 {
        self.rows_left
    }

    /// Whether the limit cuts keys off.
    pub fn more(&self) -> bool {
        self.more
    }

    /// Whether the remaining rows certainly overflow an [`Output`] of `bytes_max`, so that copying them would be wasted.
    /// Visits the index only if the store's mean record size suggests so.
    pub fn is_known_to_exceed(&self, store: &Store, bytes_max: usize) -> bool {
        // An output accepts a single row of any size.
        if self.keys_only || self.rows_left <= 1 {
            return false;
        }
        if self.rows_left.saturating_mul(store.index.mean_record_bytes()) <= bytes_max as u64 {
            return false;
        }
        let mut bytes = 0;
        self.clone().advance(store, CHUNK_ROWS_MAX, |entry| {
            bytes += match entry.at(self.main) {
                At::Absent => return None,
                At::Newest => entry.size() as usize,
                At::Past { size, .. } => size as usize,
            };
            Some(if bytes > bytes_max { Taken::Nothing } else { Taken::Row })
        });
        bytes > bytes_max
    }

    /// Acquires the lock and appends up to `rows_max` rows while `output` has capacity.
    pub fn fill_through<V: View>(
        &mut self,
        view: &V,
        rows_max: usize,
        output: &mut Output,
    ) -> Result<(), Stop> {
        view.with(|store| {
            view.check()?;
            self.fill(store, rows_max, output);
            Ok::<_, Stop>(())
        })?;
        output.load_cold(view)
    }

    /// Appends up to `rows_max` rows while `output` has capacity.
    pub fn fill(&mut self, store: &Store, rows_max: usize, output: &mut Output) {
        let (main, keys_only) = (self.main, self.keys_only);
        self.advance(store, rows_max, |entry| append(store, entry, main, keys_only, output));
    }

    /// Appends references to the next rows, as many as one hold of the lock allows.
    pub fn select(&mut self, store: &Store, list: &mut RowList<'_>) {
        let main = self.main;
        self.advance(store, CHUNK_ROWS_MAX, |entry| {
            let row = Candidate::new(store, entry, main)?;
            list.push(row.revision, row.size, row.record);
            Some(Taken::Row)
        });
    }

    /// Encoded length of the remaining rows in the response. Visits every key once and, for `keys_only` at an old
    /// revision, also loads records.
    pub fn encoded_len<V: View>(&self, view: &V) -> Result<RowLengths, Stop> {
        let (mut ahead, mut lengths) = (self.clone(), RowLengths::default());
        while ahead.rows_left > 0 {
            let mut unknown = Vec::new();
            view.with(|store| {
                view.check()?;
                ahead.advance(store, CHUNK_KEYS_MAX, |entry| {
                    let len = length(store, entry, self.main, self.keys_only, &mut unknown)?;
                    lengths.add(len);
                    Some(Taken::Row)
                });
                Ok::<_, Stop>(())
            })?;
            view.load_each(&unknown, |_, record| lengths.add(key_len(record)))?;
        }
        Ok(lengths)
    }

    /// Visits the next keys until `rows_max` rows are taken. `visit` returns whether it took the row, or `None` if the
    /// key did not exist at the read revision.
    fn advance(
        &mut self,
        store: &Store,
        rows_max: usize,
        mut visit: impl FnMut(&Entry) -> Option<Taken>,
    ) {
        if self.rows_left == 0 {
            return;
        }
        if self.rest.single {
            self.rows_left = 0;
            store.index.get(&self.rest.start).and_then(visit);
            return;
        }
        let rows_max = self.rows_left.min(rows_max as u64);
        let mut rows = 0;
        let (mut last, mut is_full) = (None, false);
        for entry in store.index.entries(&self.rest).take(CHUNK_KEYS_MAX) {
            match visit(entry) {
                Some(Taken::Nothing) => {
                    is_full = true;
                    break;
                }
                Some(Taken::Row) => rows += 1,
                None => {}
            }
            last = Some(entry);
            if rows == rows_max {
                break;
            }
        }
        self.rows_left -= rows;
        match last {
            Some(last) if self.rows_left > 0 => self.rest = self.rest.after(last.key()),
            None if is_full => {}
            _ => self.rows_left = 0,
        }
    }
}

/// Whether a row was added to the response.
enum Taken {
    Row,
    /// The output is full; the row is visited again in the next batch.
    Nothing,
}

/// Appends the version of `entry` as of `main`, if there was one.
fn append(
    store: &Store,
    entry: &Entry,
    main: i64,
    keys_only: bool,
    output: &mut Output,
) -> Option<Taken> {
    let at = entry.at(main);
    let size = match at {
        At::Absent => return None,
        At::Newest => entry.size(),
        At::Past { size, .. } => size,
    };
    if !output.has_room_for(size) {
        return Some(Taken::Nothing);
    }
    match at {
        At::Newest if keys_only => output.view(&entry.view_without_value()),
        At::Newest => match store.newest_in_memory(entry) {
            Some(record) => output.record(record, false),
            None => output.cold(entry.revision(), size, false),
        },
        At::Past { revision, .. } => match store.fresh(revision) {
            Some(record) => output.record(record, keys_only),
            None => output.cold(revision, size, keys_only),
        },
        At::Absent => unreachable!("returned above"),
    }
    Some(Taken::Row)
}

/// Encoded length of the version of `entry` at `main`, if there was one. For `keys_only`, the length of an older
/// version that is not in memory is unknown: returns 0 and adds it to `unknown`.
fn length(
    store: &Store,
    entry: &Entry,
    main: i64,
    keys_only: bool,
    unknown: &mut Vec<ColdRow>,
) -> Option<u64> {
    Some(match entry.at(main) {
        At::Absent => return None,
        At::Newest if keys_only => row_len(entry.view_without_value().encoded_len()),
        At::Newest => row_len(entry.size() as usize),
        At::Past { revision, size } if keys_only => match store.fresh(revision) {
            Some(record) => key_len(record),
            None => {
                unknown.push(ColdRow { revision, record_bytes: size });
                0
            }
        },
        At::Past { size, .. } => row_len(size as usize),
    })
}

/// Length of a row without its value.
fn key_len(record: &Record) -> u64 {
    row_len(RecordView { value: &[], ..record.view() }.encoded_len())
}
