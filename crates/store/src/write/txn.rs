//! Transactions: evaluates all comparisons, then validates the chosen operations, then runs them in order.

use api::Error;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{ResponseHeader, ResponseOp, TxnRequest, TxnResponse};

use crate::model::change::Change;
use crate::model::history::{History, HistoryError};
use crate::read::range::Direct;
use crate::read::reply::header;
use crate::read::response::Collector;
use crate::read::txn::{Path, branch};
use crate::state::store::Store;
use crate::write::apply::Failure;
use crate::write::transaction::Transaction;

impl Store {
    pub(crate) fn apply_txn(
        &mut self,
        request: &TxnRequest,
        history: &dyn History,
        changes: &mut Vec<Change>,
        collector: &mut Collector,
    ) -> Result<TxnResponse, Failure> {
        let mut path = Path::new();
        self.choose(request, history, &mut path)?;
        self.check_branch(request, &mut path.iter(), &Self::check_put_op)?;
        self.check_branch(request, &mut path.iter(), &Self::check_range_op)?;
        let mut transaction = Transaction::begin(self, history, changes);
        let mut response = execute(&mut transaction, request, &mut path.iter(), collector)?;
        response.header = header(transaction.end());
        Ok(response)
    }

    fn check_branch(
        &self,
        request: &TxnRequest,
        path: &mut std::slice::Iter<'_, bool>,
        check: &dyn Fn(&Self, &Request) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let holds = *path.next().expect("the path has one step per nested transaction");
        for op in branch(request, holds) {
            match &op.request {
                Some(Request::RequestTxn(nested)) => self.check_branch(nested, path, check)?,
                Some(op) => check(self, op)?,
                None => {}
            }
        }
        Ok(())
    }

    fn check_put_op(&self, op: &Request) -> Result<(), Error> {
        match op {
            Request::RequestPut(put) => self.check_put_against_state(put),
            _ => Ok(()),
        }
    }

    fn check_range_op(&self, op: &Request) -> Result<(), Error> {
        match op {
            Request::RequestRange(range) => self.check_range_in_txn(range),
            _ => Ok(()),
        }
    }
}

fn execute(
    transaction: &mut Transaction<'_>,
    request: &TxnRequest,
    path: &mut std::slice::Iter<'_, bool>,
    collector: &mut Collector,
) -> Result<TxnResponse, HistoryError> {
    let succeeded = *path.next().expect("the path has one step per nested transaction");
    let ops = branch(request, succeeded);
    let mut responses = Vec::with_capacity(ops.len());
    for op in ops {
        let response = match &op.request {
            Some(Request::RequestRange(range)) => {
                let view = Direct::new(transaction.store, transaction.history);
                Some(Response::ResponseRange(collector.range(
                    &view,
                    range,
                    transaction.revision(),
                )?))
            }
            Some(Request::RequestPut(put)) => {
                Some(Response::ResponsePut(transaction.put(put, collector)?))
            }
            Some(Request::RequestDeleteRange(delete)) => {
                Some(Response::ResponseDeleteRange(transaction.delete_range(delete, collector)?))
            }
            Some(Request::RequestTxn(nested)) => {
                Some(Response::ResponseTxn(execute(transaction, nested, path, collector)?))
            }
            None => None,
        };
        if !matches!(response, None | Some(Response::ResponseTxn(_))) {
            collector.next_op();
        }
        responses.push(ResponseOp { response });
    }
    // The header of a nested response stays empty, as etcd leaves it (observed on 3.4).
    Ok(TxnResponse { header: Some(ResponseHeader::default()), succeeded, responses })
}
