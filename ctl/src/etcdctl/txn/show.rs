//! Prints the response to a transaction.

use std::io::{self, Write};

use api::etcdserverpb::TxnResponse;
use api::etcdserverpb::response_op::Response;
use client::Answer;

use crate::etcdctl::{del, get, put};
use crate::output::{Pairs, Printer, field, header_fields};

/// Prints the response in the selected format.
pub fn show(printer: &mut Printer, answer: &Answer<TxnResponse>) -> io::Result<()> {
    let pairs = Pairs { hex: printer.hex, ..Pairs::default() };
    printer.answer(answer, |out, txn| simple(out, txn, pairs), fields)
}

fn simple(out: &mut dyn Write, txn: &TxnResponse, pairs: Pairs) -> io::Result<()> {
    writeln!(out, "{}", if txn.succeeded { "SUCCESS" } else { "FAILURE" })?;
    for response in txn.responses.iter().filter_map(|response| response.response.as_ref()) {
        writeln!(out)?;
        match response {
            Response::ResponseRange(found) => pairs.write(out, &found.kvs)?,
            Response::ResponsePut(put) => put::simple(out, put, pairs)?,
            Response::ResponseDeleteRange(gone) => del::simple(out, gone, pairs)?,
            Response::ResponseTxn(inner) => simple(out, inner, pairs)?,
        }
    }
    Ok(())
}

fn fields(out: &mut dyn Write, txn: &TxnResponse) -> io::Result<()> {
    field(out, "Succeeded", txn.succeeded)?;
    for response in txn.responses.iter().filter_map(|response| response.response.as_ref()) {
        match response {
            Response::ResponseRange(found) => {
                header_fields(out, found.header.as_ref())?;
                get::fields(out, found)?;
            }
            Response::ResponsePut(put) => {
                header_fields(out, put.header.as_ref())?;
                put::fields(out, put)?;
            }
            Response::ResponseDeleteRange(gone) => {
                header_fields(out, gone.header.as_ref())?;
                del::fields(out, gone)?;
            }
            Response::ResponseTxn(inner) => {
                header_fields(out, inner.header.as_ref())?;
                fields(out, inner)?;
            }
        }
    }
    Ok(())
}
