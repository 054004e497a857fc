//! Counts the operations of a transaction before it is decoded: an empty operation takes two bytes
//! on the wire and more than a hundred in memory.

use api::Error;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};

/// Comparisons and operations allowed in addition to three full lists. etcd limits each list, but
/// not the total of nested transactions.
const NESTED_ITEMS_MAX: usize = 32_768;

/// Tag and length of an empty item.
const ITEM_BYTES_MIN: usize = 2;

/// prost decodes 100 levels of messages, and a nested transaction takes two.
const DEPTH_MAX: usize = 50;

const TAG_COMPARE: u32 = 1;
const TAG_SUCCESS: u32 = 2;
const TAG_FAILURE: u32 = 3;
const TAG_REQUEST_TXN: u32 = 4;

/// Checks that an encoded `TxnRequest` is safe to decode. Requests below 64 KiB are not read.
///
/// # Errors
/// `TooManyOps`; `Internal` when the bytes are not a protobuf message.
pub fn check_txn_size(encoded: &[u8], max_txn_ops: usize) -> Result<(), Error> {
    let mut items_left = max_txn_ops.saturating_mul(3).saturating_add(NESTED_ITEMS_MAX);
    if encoded.len() / ITEM_BYTES_MIN <= items_left {
        return Ok(());
    }
    count(encoded, 0, &mut items_left)
}

fn count(mut txn: &[u8], depth: usize, items_left: &mut usize) -> Result<(), Error> {
    if depth > DEPTH_MAX {
        return Err(malformed("recursion limit reached"));
    }
    while !txn.is_empty() {
        let Some((tag @ (TAG_COMPARE | TAG_SUCCESS | TAG_FAILURE), mut item)) = field(&mut txn)?
        else {
            continue;
        };
        *items_left = items_left.checked_sub(1).ok_or(Error::TooManyOps)?;
        while tag != TAG_COMPARE && !item.is_empty() {
            if let Some((TAG_REQUEST_TXN, nested)) = field(&mut item)? {
                count(nested, depth + 1, items_left)?;
            }
        }
    }
    Ok(())
}

/// Consumes one field, and returns its tag and content if it is length-delimited.
fn field<'a>(message: &mut &'a [u8]) -> Result<Option<(u32, &'a [u8])>, Error> {
    let (tag, wire_type) = decode_key(message).map_err(malformed)?;
    if wire_type != WireType::LengthDelimited {
        skip_field(wire_type, tag, message, DecodeContext::default()).map_err(malformed)?;
        return Ok(None);
    }
    let length = usize::try_from(decode_varint(message).map_err(malformed)?).unwrap_or(usize::MAX);
    let (content, rest) =
        message.split_at_checked(length).ok_or_else(|| malformed("buffer underflow"))?;
    *message = rest;
    Ok(Some((tag, content)))
}

fn malformed(reason: impl std::fmt::Display) -> Error {
    Error::Internal(format!("grpc: error unmarshalling request: {reason}"))
}
