//! Decides for each operation whether its rows are copied, referred to or left out.

use api::Error;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{RangeRequest, RangeResponse};
use api::mvccpb::KeyValue;
use prost::Message;

use super::RowList;
use super::pieces::{Deferred, DeferredRows, OpRows};
use crate::index::Bounds;
use crate::model::history::{History, HistoryError, ReadError};
use crate::read::range::{self, QuickReadLimits, Stop, View};
use crate::read::reply::{Reply, header};
use crate::state::budget::Reservation;
use crate::state::pins::Pin;
use crate::state::store::Store;

/// Memory of a copied pair in addition to its encoding, bytes.
const PAIR_BYTES: usize = size_of::<KeyValue>();

/// What this member does with the response of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// No client waits here: the reply has no key-value pairs, and ranges are not read.
    Discard,
    /// A client waits.
    Send {
        /// Memory for the pairs copied into the reply. The rest makes it [`Reply::Deferred`].
        inline_bytes_max: usize,
    },
}

/// Collects the rows of one response.
pub(crate) struct Collector {
    /// Bytes that may still be copied; `None` when rows are not, or no longer, collected.
    inline_bytes_left: Option<usize>,
    /// Position of the current operation, counted depth first without the transactions.
    op: usize,
    /// The oldest main revision at which a row was read.
    oldest: i64,
    deferred: Vec<OpRows>,
    reservation: Option<Reservation>,
    /// Why the response cannot be built. The command is applied regardless.
    refusal: Option<Error>,
}

impl Collector {
    /// Creates a collector for a command that starts at main revision `current`.
    pub fn new(delivery: Delivery, current: i64) -> Self {
        let inline_bytes_left = match delivery {
            Delivery::Discard => None,
            Delivery::Send { inline_bytes_max } => Some(inline_bytes_max),
        };
        Self {
            inline_bytes_left,
            op: 0,
            oldest: current,
            deferred: Vec::new(),
            reservation: None,
            refusal: None,
        }
    }

    /// Bytes that may still be copied into the reply.
    pub fn inline_bytes_left(&self) -> usize {
        self.inline_bytes_left.unwrap_or(0)
    }

    /// Ends a range, put or deletion of a transaction.
    pub fn next_op(&mut self) {
        self.op += 1;
    }

    /// Reads a range of a transaction that has reached main revision `now`.
    pub fn range<V: View>(
        &mut self,
        view: &V,
        request: &RangeRequest,
        now: i64,
    ) -> Result<RangeResponse, HistoryError> {
        let Some(bytes_left) = self.inline_bytes_left else { return Ok(RangeResponse::default()) };
        let main = range::revision_in_txn(request, now);
        let read = match self.copy_range(view, request, main, now, bytes_left) {
            Err(Stop::NotQuick) => self.defer_range(view, request, main, now),
            read => read,
        };
        match read.map_err(Stop::into_error) {
            Ok(response) => Ok(response),
            Err(ReadError::History(error)) => Err(error),
            Err(ReadError::Etcd(error)) => {
                self.refuse(error);
                Ok(RangeResponse::default())
            }
        }
    }

    fn copy_range<V: View>(
        &mut self,
        view: &V,
        request: &RangeRequest,
        main: i64,
        now: i64,
        bytes_left: usize,
    ) -> Result<RangeResponse, Stop> {
        let limits = QuickReadLimits { rows_max: bytes_left / PAIR_BYTES, bytes_max: bytes_left };
        // One row may exceed `bytes_max`. Later operations then do not copy one in vain too.
        self.inline_bytes_left = Some(0);
        let encoded = range::encode_at(view, request, main, now, limits)?;
        let encoded_bytes = encoded.len();
        let response = RangeResponse::decode(encoded).expect("encoded above");
        let bytes = match response.kvs.len() {
            0 => 0,
            pairs => encoded_bytes + pairs * PAIR_BYTES,
        };
        self.inline_bytes_left = Some(bytes_left.checked_sub(bytes).ok_or(Stop::NotQuick)?);
        Ok(response)
    }

    fn defer_range<V: View>(
        &mut self,
        view: &V,
        request: &RangeRequest,
        main: i64,
        now: i64,
    ) -> Result<RangeResponse, Stop> {
        let reserve = || view.with(|store| store.response_budget.reserve());
        let mut list = RowList::new(self.reservation.get_or_insert_with(reserve));
        let (more, count) = range::select(view, request, main, &mut list)?;
        self.deferred.push(OpRows { op: self.op, keys_only: request.keys_only, rows: list.rows });
        self.oldest = self.oldest.min(main);
        Ok(RangeResponse { header: header(now), kvs: Vec::new(), more, count: count as i64 })
    }

    /// The pairs that a put or deletion of `bounds` is about to replace, for `prev_kv`; empty when they are deferred.
    pub fn previous(
        &mut self,
        store: &Store,
        bounds: &Bounds,
        history: &dyn History,
    ) -> Result<Vec<KeyValue>, HistoryError> {
        let Some(bytes_left) = self.inline_bytes_left else { return Ok(Vec::new()) };
        let replaced = || store.index.live_entries(bounds);
        let (rows, bytes) = replaced().fold((0_usize, 0_usize), |(rows, bytes), entry| {
            (rows + 1, bytes + entry.size() as usize + PAIR_BYTES)
        });
        if let Some(bytes_left) = bytes_left.checked_sub(bytes) {
            self.inline_bytes_left = Some(bytes_left);
            return replaced()
                .map(|entry| Ok(store.load(entry, history)?.to_key_value()))
                .collect();
        }
        let reserve = || store.response_budget.reserve();
        let mut list = RowList::new(self.reservation.get_or_insert_with(reserve));
        match list.reserve(rows) {
            Ok(()) => {
                for entry in replaced() {
                    list.push(entry.revision(), entry.size(), entry.record().cloned());
                }
                self.deferred.push(OpRows { op: self.op, keys_only: false, rows: list.rows });
            }
            Err(error) => self.refuse(error),
        }
        Ok(Vec::new())
    }

    /// Gives up the response and releases its memory.
    fn refuse(&mut self, error: Error) {
        self.inline_bytes_left = None;
        self.deferred = Vec::new();
        self.reservation = None;
        self.refusal = Some(error);
    }

    /// Completes `reply`. `pin` protects the given main revision from physical compaction.
    pub fn finish(self, reply: Reply, pin: impl FnOnce(i64) -> Option<Pin>) -> Reply {
        let rows = match (self.refusal, self.reservation) {
            (None, None) => return reply,
            (Some(error), _) => Err(error),
            (None, Some(reservation)) => pin(self.oldest)
                .map(|pin| DeferredRows::new(self.deferred, pin, reservation))
                .ok_or(Error::TooManyRequests),
        };
        let response = match reply {
            Reply::Put(response) => Response::ResponsePut(response),
            Reply::DeleteRange(response) => Response::ResponseDeleteRange(response),
            Reply::Txn(response) => Response::ResponseTxn(response),
            _ => unreachable!("no other command returns rows"),
        };
        Reply::Deferred(Box::new(Deferred::new(response, rows)))
    }
}
