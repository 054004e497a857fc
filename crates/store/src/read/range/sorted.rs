//! Ranges with a sort order or revision bounds: rows are gathered, filtered, sorted and cut, in that order.

use api::etcdserverpb::RangeRequest;
use api::etcdserverpb::range_request::{SortOrder, SortTarget};

use super::candidate::Candidate;
use super::output::{Output, RowLengths, row_len};
use super::walk::CHUNK_KEYS_MAX;
use super::{Stop, View};
use crate::index::{Bounds, KeyFilter};
use crate::read::response::RowList;
use crate::state::budget::Reservation;
use crate::state::store::Store;

/// Rows in the first batch. Later batches double, so a small limit narrows the search early.
const FIRST_BATCH_ROWS: usize = 16;

/// The remaining rows of a response, after sorting and applying the limit.
pub(super) struct Sorted {
    rows: std::vec::IntoIter<Candidate>,
    keys_only: bool,
    more: bool,
    /// Covers `rows`, which a slow client keeps alive.
    reservation: Reservation,
}

impl Sorted {
    /// Gathers the rows as of `main`.
    pub fn gather<V: View>(view: &V, request: &RangeRequest, main: i64) -> Result<Self, Stop> {
        let budget = view.with(|store| store.response_budget.clone());
        let mut rows = gather(view, request, main, &mut budget.reserve())?;
        sort(&mut rows, request);
        let limit = limit(request);
        let more = limit.is_some_and(|limit| rows.len() > limit);
        rows.truncate(limit.unwrap_or(usize::MAX));
        rows.shrink_to_fit();
        let mut reservation = budget.reserve();
        reservation.grow(size_of_val(rows.as_slice()))?;
        let keys_only = request.keys_only;
        Ok(Self { rows: rows.into_iter(), keys_only, more, reservation })
    }

    /// Appends references to all rows.
    pub fn select(self, list: &mut RowList<'_>) {
        self.rows.for_each(|row| list.push(row.revision, row.size, row.record));
    }

    /// Frees records that were loaded only for sorting. Used when the rows are not sent all at once.
    pub fn shrink<V: View>(&mut self, view: &V) -> Result<(), Stop> {
        self.rows.as_mut_slice().iter_mut().try_for_each(|row| row.shrink(view, self.keys_only))
    }

    /// Whether the request's limit excluded any rows.
    pub fn more(&self) -> bool {
        self.more
    }

    /// What the rows take of the budget for responses.
    pub fn reserved_bytes(&self) -> usize {
        self.reservation.counted_bytes()
    }

    /// Rows still to come.
    pub fn rows_left(&self) -> u64 {
        self.rows.len() as u64
    }

    /// Encoded length of the remaining rows in the response. Call [`Self::shrink`] first.
    pub fn encoded_len(&self) -> RowLengths {
        self.rows.as_slice().iter().map(|row| row_len(row.size as usize)).collect()
    }

    /// Appends up to `rows_max` rows while `output` has capacity.
    pub fn fill<V: View>(
        &mut self,
        view: &V,
        rows_max: usize,
        output: &mut Output,
    ) -> Result<(), Stop> {
        for _ in 0..rows_max {
            let Some(row) = self.rows.as_slice().first() else { break };
            if !output.has_room_for(row.size) {
                break;
            }
            match &row.record {
                Some(record) => output.record(record, self.keys_only),
                None => output.cold(row.revision, row.size, self.keys_only),
            }
            self.rows.next();
        }
        output.load_cold(view)
    }
}

fn limit(request: &RangeRequest) -> Option<usize> {
    usize::try_from(request.limit).ok().filter(|limit| *limit > 0)
}

/// The rows that pass the filters and may be within the limit. Rows that sort as equal are in order of key. `loaded`
/// covers records read from the history.
fn gather<V: View>(
    view: &V,
    request: &RangeRequest,
    main: i64,
    loaded: &mut Reservation,
) -> Result<Vec<Candidate>, Stop> {
    let by_value = request.sort_target == SortTarget::Value as i32;
    let (rows_max, needs_records) = (rows_max(request), needs_records(request));
    let mut rest = Some(Bounds::new(&request.key, &request.range_end));
    let mut gathered = Vec::new();
    let mut filter = KeyFilter { main, created_before: created_before(request) };
    let mut batch_rows = FIRST_BATCH_ROWS;
    while let Some(bounds) = rest {
        let (rows, next) = view.with(|store| {
            view.check()?;
            Ok::<_, Stop>(candidates(store, &bounds, filter, batch_rows))
        })?;
        for mut row in rows {
            if gathered.len() >= rows_max {
                return Ok(gathered);
            }
            if needs_records {
                row.complete(view, by_value)?;
            }
            if !passes(&row, request) {
                continue;
            }
            if by_value {
                loaded.grow(row.loaded_bytes())?;
            } else if !loaded.grow_for_cache(row.loaded_bytes()) {
                row.record = None;
            }
            gathered.push(row);
        }
        if rows_max == usize::MAX {
            keep_first_rows(&mut gathered, request, &mut filter);
        }
        rest = next;
        batch_rows = (2 * batch_rows).min(super::CHUNK_ROWS_MAX);
    }
    Ok(gathered)
}

/// Whether the request sorts or filters by a field that the index lacks for a key's earlier versions.
fn needs_records(request: &RangeRequest) -> bool {
    let is_sorted_by_index =
        matches!(SortTarget::try_from(request.sort_target), Ok(SortTarget::Key | SortTarget::Mod));
    !is_sorted_by_index || request.min_create_revision != 0 || request.max_create_revision != 0
}

/// The create revision from which the request's upper bounds exclude a key. No key is modified before its creation.
fn created_before(request: &RangeRequest) -> i64 {
    let bounds = [request.max_create_revision, request.max_mod_revision];
    let lowest = bounds.into_iter().filter(|bound| *bound != 0).min();
    lowest.map_or(i64::MAX, |bound| bound.saturating_add(1))
}

/// Drops rows that sort behind the limit and one more row, once they are at least half of `rows`. In ascending order
/// of revisions, also narrows `filter` to the keys that can still sort before the last remaining row.
fn keep_first_rows(rows: &mut Vec<Candidate>, request: &RangeRequest, filter: &mut KeyFilter) {
    let Ok(target) = SortTarget::try_from(request.sort_target) else { return };
    let Some(limit) = limit(request).filter(|limit| *limit < rows.len() / 2) else { return };
    if target == SortTarget::Key {
        // The order is descending: an ascending read stops at `rows_max`.
        rows.drain(..rows.len() - limit - 1);
        return;
    }
    sort(rows, request);
    rows.truncate(limit + 1);
    let last = match target {
        _ if request.sort_order == SortOrder::Descend as i32 => return,
        SortTarget::Create => rows[limit].create,
        SortTarget::Mod => rows[limit].revision.main,
        _ => return,
    };
    filter.created_before = filter.created_before.min(last);
}

/// How many rows to collect in key order. The limit plus one (to compute `more`) suffices if the result is in key
/// order. It also suffices without a sort order and filters, where etcd takes the first keys and sorts only those
/// (observed on 3.4, same in 3.7). Otherwise all rows are needed.
fn rows_max(request: &RangeRequest) -> usize {
    let is_by_key = request.sort_target == SortTarget::Key as i32
        && request.sort_order != SortOrder::Descend as i32;
    let sorts_first_keys =
        request.sort_order == SortOrder::None as i32 && !super::has_filters(request);
    match usize::try_from(request.limit) {
        Ok(limit @ 1..) if is_by_key || sorts_first_keys => limit.saturating_add(1),
        _ => usize::MAX,
    }
}

/// Collects one batch under a single lock acquisition. Also returns the range that remains to be read.
fn candidates(
    store: &Store,
    bounds: &Bounds,
    filter: KeyFilter,
    rows_max: usize,
) -> (Vec<Candidate>, Option<Bounds>) {
    let mut rows = Vec::new();
    let mut rest = None;
    for (seen, entry) in store.index.entries_for(bounds, filter).enumerate() {
        rows.extend(Candidate::new(store, entry, filter.main));
        if rows.len() >= rows_max || seen >= CHUNK_KEYS_MAX {
            rest = (!bounds.single).then(|| bounds.after(entry.key()));
            break;
        }
    }
    (rows, rest)
}

fn passes(row: &Candidate, request: &RangeRequest) -> bool {
    let below = |value: i64, max: i64| max == 0 || value <= max;
    let above = |value: i64, min: i64| min == 0 || value >= min;
    below(row.revision.main, request.max_mod_revision)
        && above(row.revision.main, request.min_mod_revision)
        && below(row.create, request.max_create_revision)
        && above(row.create, request.min_create_revision)
}

/// Sorts; equal ones stay in order of key in both directions.
fn sort(rows: &mut [Candidate], request: &RangeRequest) {
    let descending = request.sort_order == SortOrder::Descend as i32;
    match SortTarget::try_from(request.sort_target) {
        Ok(SortTarget::Key) | Err(_) => {
            if descending {
                rows.reverse();
            }
        }
        Ok(SortTarget::Version) => order(rows, descending, |row| row.version),
        Ok(SortTarget::Create) => order(rows, descending, |row| row.create),
        Ok(SortTarget::Mod) => order(rows, descending, |row| row.revision.main),
        Ok(SortTarget::Value) => rows.sort_by(|a, b| {
            let ascending = a.value().cmp(b.value());
            if descending { ascending.reverse() } else { ascending }
        }),
    }
}

fn order(rows: &mut [Candidate], descending: bool, by: impl Fn(&Candidate) -> i64) {
    rows.sort_by(|a, b| {
        let ascending = by(a).cmp(&by(b));
        if descending { ascending.reverse() } else { ascending }
    });
}
