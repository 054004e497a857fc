//! Range reads: selects and orders rows, and encodes the `RangeResponse` directly without building the struct.

mod ahead;
mod candidate;
mod chunks;
mod output;
mod pieces;
mod rows;
mod sorted;
mod view;
mod walk;

use api::Error;
use api::etcdserverpb::range_request::{SortOrder, SortTarget};
use api::etcdserverpb::{RangeRequest, ResponseHeader};
use bytes::Bytes;
pub use chunks::RangeChunks;
use output::Output;
pub(crate) use output::{RowLengths, row_len};
pub use pieces::RangePieces;
use sorted::Sorted;
pub use view::QuickReadLimits;
pub(crate) use view::{Direct, Shared, View};
use walk::Walk;

use crate::model::history::{HistoryError, ReadError};
use crate::read::reply::header;
use crate::read::response::RowList;
use crate::state::store::Store;

/// Most rows copied under one hold of the lock.
pub(crate) const CHUNK_ROWS_MAX: usize = 1000;

/// Why a range read stops.
pub(crate) enum Stop {
    /// The read failed.
    Failed(ReadError),
    /// The read exceeds the [`QuickReadLimits`] limits or would wait for the disk.
    NotQuick,
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Failed(ReadError::Etcd(error))
    }
}

impl From<HistoryError> for Stop {
    fn from(error: HistoryError) -> Self {
        Self::Failed(ReadError::History(error))
    }
}

impl Stop {
    /// Converts to a [`ReadError`]. Only for reads without [`QuickReadLimits`] limits: panics on `NotQuick`.
    pub fn into_error(self) -> ReadError {
        match self {
            Self::Failed(error) => error,
            Self::NotQuick => unreachable!("only quick reads have a size limit"),
        }
    }
}

/// Serves a range outside a transaction, at the requested revision or else the current one.
pub(crate) fn respond<V: View>(
    view: &V,
    request: &RangeRequest,
    header: &ResponseHeader,
) -> Result<Bytes, Stop> {
    encode(view, request, header, view.bounds(), |store| {
        let main = readable_revision(store, request)?;
        Ok((main, store.current))
    })
}

/// Encodes the response to a range inside a transaction: as of `main`, with `now` in the header.
pub(crate) fn encode_at<V: View>(
    view: &V,
    request: &RangeRequest,
    main: i64,
    now: i64,
    bounds: QuickReadLimits,
) -> Result<Bytes, Stop> {
    encode(
        view,
        request,
        &header(now).expect("the header callback always returns a header"),
        bounds,
        |_| Ok((main, now)),
    )
}

/// Lists the rows of a range as of `main` without copying them. Returns `more` and `count`.
pub(crate) fn select<V: View>(
    view: &V,
    request: &RangeRequest,
    main: i64,
    list: &mut RowList<'_>,
) -> Result<(bool, u64), Stop> {
    let mut walk = view.with(|store| Walk::start(store, request, main));
    if is_custom(request) {
        let sorted = Sorted::gather(view, request, main)?;
        let more = sorted.more();
        list.reserve(sorted.rows_left() as usize)?;
        sorted.select(list);
        return Ok((more, walk.count()));
    }
    list.reserve(walk.rows_left() as usize)?;
    while walk.rows_left() > 0 {
        view.with(|store| view.check().map(|()| walk.select(store, list)))?;
    }
    Ok((walk.more(), walk.count()))
}

/// The revision to read at; 0 and below mean now.
pub(crate) fn readable_revision(store: &Store, request: &RangeRequest) -> Result<i64, Error> {
    store.alarms.check_read()?;
    match request.revision {
        ..=0 => Ok(store.current),
        revision if revision > store.current => Err(Error::FutureRevision),
        revision if revision < store.compacted => Err(Error::Compacted),
        revision => Ok(revision),
    }
}

/// The revision to read at, in a transaction that has reached the main revision `now`.
pub(crate) fn revision_in_txn(request: &RangeRequest, now: i64) -> i64 {
    if request.revision > 0 { request.revision } else { now }
}

fn encode<V: View>(
    view: &V,
    request: &RangeRequest,
    header: &ResponseHeader,
    bounds: QuickReadLimits,
    when: impl FnOnce(&Store) -> Result<(i64, i64), Error>,
) -> Result<Bytes, Stop> {
    let mut output = Output::new(bounds.bytes_max);
    let mut walk = view.with(|store| {
        let (main, now) = when(store)?;
        output.header(header, now);
        let mut walk = Walk::start(store, request, main);
        if walk.rows_left() > bounds.rows_max as u64 {
            return Err(Stop::NotQuick);
        }
        if is_custom(request) {
            view.pin(main)?;
        } else {
            if walk.is_known_to_exceed(store, bounds.bytes_max) {
                return Err(Stop::NotQuick);
            }
            let first_rows = walk.rows_left().min(CHUNK_ROWS_MAX as u64);
            output.expect_first_rows(first_rows, store.index.mean_record_bytes());
            walk.fill(store, CHUNK_ROWS_MAX, &mut output);
            if walk.rows_left() > 0 || output.has_cold() {
                view.pin(main)?;
            }
        }
        Ok(walk)
    })?;
    let more = if is_custom(request) {
        let mut sorted = Sorted::gather(view, request, walk.main())?;
        sorted.fill(view, usize::MAX, &mut output)?;
        sorted.more()
    } else {
        output.load_cold(view)?;
        if walk.rows_left() > 0 && !output.is_full() {
            output.expect_rows(walk.rows_left());
        }
        while walk.rows_left() > 0 && !output.is_full() {
            walk.fill_through(view, CHUNK_ROWS_MAX, &mut output)?;
        }
        walk.more()
    };
    if output.is_full() {
        return Err(Stop::NotQuick);
    }
    output.end(more, walk.count());
    Ok(output.into_bytes())
}

/// Whether the request needs sorting or filtering instead of a plain scan in key order.
pub(crate) fn is_custom(request: &RangeRequest) -> bool {
    !request.count_only && (has_custom_order(request) || has_filters(request))
}

fn has_custom_order(request: &RangeRequest) -> bool {
    request.sort_target != SortTarget::Key as i32 || request.sort_order == SortOrder::Descend as i32
}

fn has_filters(request: &RangeRequest) -> bool {
    [
        request.min_mod_revision,
        request.max_mod_revision,
        request.min_create_revision,
        request.max_create_revision,
    ]
    .iter()
    .any(|bound| *bound != 0)
}

/// Rejects options that `RangeStream` does not support, with etcd's error texts. Like etcd, accepts a sort target
/// without a sort order, although the result is the same as for ascending order.
pub(crate) fn check_streamable(request: &RangeRequest) -> Result<(), Error> {
    let is_unordered = request.sort_order == SortOrder::None as i32;
    let refused = match () {
        () if has_custom_order(request) && !is_unordered => "custom sort orders",
        () if has_filters(request) => "revision filters",
        () => return Ok(()),
    };
    Err(Error::Unimplemented(format!("RangeStream does not support {refused}")))
}
