//! Evaluates the comparisons of a transaction, and serves transactions that contain only ranges.

use std::cmp::Ordering;

use api::Error;
use api::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{
    Compare, RangeRequest, RangeResponse, RequestOp, ResponseHeader, ResponseOp, TxnRequest,
    TxnResponse,
};
use prost::Message;

use crate::index::Bounds;
use crate::model::history::{History, HistoryError, ReadError};
use crate::model::record::RecordView;
use crate::read::range::{self, Direct, QuickReadLimits, Shared, Stop, View, revision_in_txn};
use crate::read::reply::Reply;
use crate::read::response::{Collector, Delivery};
use crate::state::shared::SharedStore;
use crate::state::store::Store;

/// Which branch each transaction takes: the outer one first, then those nested in the branch
/// taken, in order.
pub(crate) type Path = Vec<bool>;

impl SharedStore {
    /// Serves a transaction that has only ranges, at one revision, with [`Reply::Txn`] or, past `inline_bytes_max`,
    /// [`Reply::Deferred`]. May wait for the history.
    ///
    /// # Errors
    /// As [`Self::range`]; `Internal` when the branch taken contains anything but ranges: such a transaction must go
    /// through the raft log.
    pub fn txn_read_only(
        &self,
        request: &TxnRequest,
        header: &ResponseHeader,
        inline_bytes_max: usize,
    ) -> Result<Reply, ReadError> {
        let view = Shared::new(self, None);
        let (now, succeeded) = view
            .with(|store| {
                let succeeded = self.choose_reads(store, request)?;
                let revisions = ranges(branch(request, succeeded))
                    .map(|range| revision_in_txn(range, store.current));
                view.pin(revisions.min().unwrap_or(store.current))?;
                Ok((store.current, succeeded))
            })
            .map_err(Stop::into_error)?;
        let mut collector = Collector::new(Delivery::Send { inline_bytes_max }, now);
        let mut responses = Vec::new();
        for op in branch(request, succeeded) {
            let Some(Request::RequestRange(range)) = &op.request else {
                let text = "a transaction with writes was given to the read path".to_owned();
                return Err(Error::Internal(text).into());
            };
            let response = collector.range(&view, range, now)?;
            collector.next_op();
            responses.push(ResponseOp { response: Some(Response::ResponseRange(response)) });
        }
        let header = Some(ResponseHeader { revision: now, ..*header });
        let reply = Reply::Txn(TxnResponse { header, succeeded, responses });
        Ok(collector.finish(reply, |_| view.into_pin()))
    }

    /// Like [`Self::txn_read_only`], but blocks only on the lock. Returns `None` unless the transaction compares and reads
    /// only single keys, and all of them together are within the limits of [`Self::range_quick`].
    ///
    /// # Errors
    /// As [`Self::range`].
    pub fn txn_quick(
        &self,
        request: &TxnRequest,
        header: &ResponseHeader,
        quick: QuickReadLimits,
    ) -> Result<Option<Reply>, ReadError> {
        match self.read_single_keys(request, header, quick) {
            Ok(response) => Ok(Some(Reply::Txn(response))),
            Err(Stop::NotQuick) => Ok(None),
            Err(Stop::Failed(error)) => Err(error),
        }
    }

    fn read_single_keys(
        &self,
        request: &TxnRequest,
        header: &ResponseHeader,
        quick: QuickReadLimits,
    ) -> Result<TxnResponse, Stop> {
        let store = self.store.read();
        let ops = || request.success.iter().chain(&request.failure);
        if request.compare.len() + ops().count() > quick.rows_max
            || !ops().all(is_get)
            || !request.compare.iter().all(|compare| store.is_quick_compare(compare))
        {
            return Err(Stop::NotQuick);
        }
        let (succeeded, now) = (self.choose_reads(&store, request)?, store.current);
        let view = Direct::quick(&store, self.history(), quick);
        let (mut responses, mut bytes_left) = (Vec::new(), quick.bytes_max);
        for range in ranges(branch(request, succeeded)) {
            let encoded = range::encode_at(&view, range, revision_in_txn(range, now), now, quick)?;
            bytes_left = bytes_left.checked_sub(encoded.len()).ok_or(Stop::NotQuick)?;
            let response = RangeResponse::decode(encoded).expect("encoded above");
            responses.push(ResponseOp { response: Some(Response::ResponseRange(response)) });
        }
        let header = Some(ResponseHeader { revision: now, ..*header });
        Ok(TxnResponse { header, succeeded, responses })
    }

    /// Evaluates the comparisons of a transaction that only reads, and checks the ranges of the branch that it takes.
    fn choose_reads(&self, store: &Store, request: &TxnRequest) -> Result<bool, Stop> {
        store.alarms.check_read()?;
        let mut path = Path::new();
        store
            .choose(request, self.history(), &mut path)
            .map_err(|error| Stop::Failed(self.read_error(error, None)))?;
        ranges(branch(request, path[0])).try_for_each(|range| store.check_range_in_txn(range))?;
        Ok(path[0])
    }
}

impl Store {
    /// Evaluates the comparisons of a transaction and of those nested in the branch it takes.
    pub(crate) fn choose(
        &self,
        request: &TxnRequest,
        history: &dyn History,
        path: &mut Path,
    ) -> Result<(), HistoryError> {
        let mut holds = true;
        for compare in &request.compare {
            holds = holds && self.compare_holds(compare, history)?;
        }
        path.push(holds);
        for op in branch(request, holds) {
            if let Some(Request::RequestTxn(nested)) = &op.request {
                self.choose(nested, history, path)?;
            }
        }
        Ok(())
    }

    /// Whether the comparison concerns one key, and needs nothing from the history.
    fn is_quick_compare(&self, compare: &Compare) -> bool {
        let is_in_memory =
            || self.live(&compare.key).is_none_or(|entry| self.newest_in_memory(entry).is_some());
        compare.range_end.is_empty()
            && (compare.target != CompareTarget::Value as i32 || is_in_memory())
    }

    /// Every key in the range must match. An empty range is compared as one missing key: its numeric fields are 0, and
    /// every comparison of its value fails.
    fn compare_holds(
        &self,
        compare: &Compare,
        history: &dyn History,
    ) -> Result<bool, HistoryError> {
        let bounds = Bounds::new(&compare.key, &compare.range_end);
        let by_value = compare.target == CompareTarget::Value as i32;
        let mut found = false;
        for entry in self.index.live_entries(&bounds) {
            found = true;
            let holds = if by_value {
                compare_matches(compare, &self.load(entry, history)?.view())
            } else {
                compare_matches(compare, &entry.view_without_value())
            };
            if !holds {
                return Ok(false);
            }
        }
        Ok(found || (!by_value && compare_matches(compare, &RecordView::default())))
    }

    /// Unlike a range on its own, one inside a transaction takes only 0 for "now": etcd compares
    /// negative revisions with the compacted one, which is -1 at first (observed on 3.4).
    pub(crate) fn check_range_in_txn(&self, range: &RangeRequest) -> Result<(), Error> {
        match range.revision {
            0 => Ok(()),
            revision if revision > self.current => Err(Error::FutureRevision),
            revision if revision < self.compacted => Err(Error::Compacted),
            _ => Ok(()),
        }
    }
}

pub(crate) fn branch(request: &TxnRequest, holds: bool) -> &[RequestOp] {
    if holds { &request.success } else { &request.failure }
}

fn is_get(op: &RequestOp) -> bool {
    matches!(&op.request, Some(Request::RequestRange(range)) if range.range_end.is_empty())
}

fn ranges(ops: &[RequestOp]) -> impl Iterator<Item = &RangeRequest> {
    ops.iter().filter_map(|op| match &op.request {
        Some(Request::RequestRange(range)) => Some(range),
        _ => None,
    })
}

fn compare_matches(compare: &Compare, view: &RecordView<'_>) -> bool {
    let ordering = compare_with(compare, view);
    match CompareResult::try_from(compare.result) {
        Ok(CompareResult::Equal) => ordering == Ordering::Equal,
        Ok(CompareResult::NotEqual) => ordering != Ordering::Equal,
        Ok(CompareResult::Greater) => ordering == Ordering::Greater,
        Ok(CompareResult::Less) => ordering == Ordering::Less,
        // As in etcd, an unknown comparison operator succeeds.
        Err(_) => true,
    }
}

/// How the key compares to the operand; an operand of another kind counts as zero or empty.
fn compare_with(compare: &Compare, view: &RecordView<'_>) -> Ordering {
    let union = compare.target_union.as_ref();
    match CompareTarget::try_from(compare.target) {
        Ok(CompareTarget::Version) => view.version.cmp(&match union {
            Some(TargetUnion::Version(version)) => *version,
            _ => 0,
        }),
        Ok(CompareTarget::Create) => view.create_revision.cmp(&match union {
            Some(TargetUnion::CreateRevision(revision)) => *revision,
            _ => 0,
        }),
        Ok(CompareTarget::Mod) => view.mod_revision.cmp(&match union {
            Some(TargetUnion::ModRevision(revision)) => *revision,
            _ => 0,
        }),
        Ok(CompareTarget::Lease) => view.lease.0.cmp(&match union {
            Some(TargetUnion::Lease(lease)) => *lease,
            _ => 0,
        }),
        Ok(CompareTarget::Value) => match union {
            Some(TargetUnion::Value(value)) => view.value.cmp(value.as_ref()),
            _ => view.value.cmp(&[]),
        },
        Err(_) => Ordering::Equal,
    }
}
