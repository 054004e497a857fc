//! The beginning of a request's first key and range end, for the traffic counts and the slow-request log.
//!
//! It is read from the encoded message and copied, so that the message is neither decoded twice nor kept.

use client::{Fields, Value, printable};
use transport::rpc::method::Method;

use super::mask_discovery_tokens;

/// The bytes that are kept of a key and of a range end.
const KEPT_BYTES_MAX: usize = 128;

/// Field numbers of `TxnRequest`: the comparisons and the two branches.
const TXN_COMPARE: u64 = 1;
const TXN_BRANCHES: [u64; 2] = [2, 3];

/// Field numbers of `RequestOp`.
const OP_PUT: u64 = 2;
const OP_TXN: u64 = 4;

/// Field numbers of the key, and of the range end in a range and a deletion.
const KEY: u64 = 1;
const RANGE_END: u64 = 2;

/// Field numbers of `Compare`.
const COMPARE_KEY: u64 = 3;
const COMPARE_RANGE_END: u64 = 64;

/// A key or range, cut to a fixed size.
#[derive(Clone, Debug)]
pub struct KeyExcerpt {
    key: Excerpt,
    range_end: Excerpt,
}

#[derive(Clone, Debug)]
struct Excerpt {
    bytes: [u8; KEPT_BYTES_MAX],
    /// The length before the cut.
    length: usize,
}

impl KeyExcerpt {
    /// `range_end` is empty for a single key.
    pub fn new(key: &[u8], range_end: &[u8]) -> Self {
        Self { key: Excerpt::of(key), range_end: Excerpt::of(range_end) }
    }

    /// The first key or range of an encoded request; `None` if the request names no key.
    pub fn of_message(method: Method, message: &[u8]) -> Option<Self> {
        match method {
            Method::Range | Method::RangeStream | Method::DeleteRange => {
                Self::of_fields(message, Some(RANGE_END))
            }
            Method::Put
            | Method::Lock
            | Method::Unlock
            | Method::ElectionCampaign
            | Method::ElectionLeader
            | Method::ElectionObserve => Self::of_fields(message, None),
            Method::ElectionProclaim | Method::ElectionResign => {
                Self::of_fields(Fields::bytes(message, KEY)?, None)
            }
            Method::Txn => Self::of_txn(message),
            _ => None,
        }
    }

    fn of_txn(message: &[u8]) -> Option<Self> {
        Fields::new(message).find_map(|field| match field {
            (TXN_COMPARE, Value::Bytes(compare)) => {
                let range_end = Fields::bytes(compare, COMPARE_RANGE_END).unwrap_or_default();
                Some(Self::new(Fields::bytes(compare, COMPARE_KEY)?, range_end))
            }
            (tag, Value::Bytes(op)) if TXN_BRANCHES.contains(&tag) => {
                match Fields::new(op).next()? {
                    // The second field of a put is its value.
                    (OP_PUT, Value::Bytes(put)) => Self::of_fields(put, None),
                    (1..OP_TXN, Value::Bytes(range)) => Self::of_fields(range, Some(RANGE_END)),
                    _ => None,
                }
            }
            _ => None,
        })
    }

    fn of_fields(message: &[u8], range_end_tag: Option<u64>) -> Option<Self> {
        let range_end = range_end_tag.and_then(|tag| Fields::bytes(message, tag));
        Some(Self::new(Fields::bytes(message, KEY)?, range_end.unwrap_or_default()))
    }

    /// The beginning of the key.
    pub fn key(&self) -> &[u8] {
        self.key.kept()
    }

    /// The key as text for a log line.
    pub fn key_text(&self) -> String {
        self.key.text()
    }

    /// The range end as text for a log line; `None` for a single key.
    pub fn range_end_text(&self) -> Option<String> {
        (self.range_end.length > 0).then(|| self.range_end.text())
    }
}

impl Excerpt {
    fn of(whole: &[u8]) -> Self {
        let mut bytes = [0; KEPT_BYTES_MAX];
        let kept = whole.len().min(KEPT_BYTES_MAX);
        bytes[..kept].copy_from_slice(&whole[..kept]);
        Self { bytes, length: whole.len() }
    }

    fn kept(&self) -> &[u8] {
        &self.bytes[..self.length.min(KEPT_BYTES_MAX)]
    }

    fn text(&self) -> String {
        let ellipsis = if self.length > KEPT_BYTES_MAX { "..." } else { "" };
        format!("{}{ellipsis}", mask_discovery_tokens(printable::escape(self.kept())))
    }
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::request_op::Request;
    use api::etcdserverpb::{Compare, PutRequest, RangeRequest, RequestOp, TxnRequest};
    use prost::Message;

    use super::*;

    fn texts(method: Method, message: &impl Message) -> (String, Option<String>) {
        let excerpt = KeyExcerpt::of_message(method, &message.encode_to_vec()).unwrap();
        (excerpt.key_text(), excerpt.range_end_text())
    }

    #[test]
    fn value_of_a_put_is_never_taken_for_a_range_end() {
        let put = PutRequest { key: "k".into(), value: "secret".into(), ..Default::default() };
        assert_eq!(texts(Method::Put, &put), ("k".into(), None));
        let success = vec![RequestOp { request: Some(Request::RequestPut(put)) }];
        let txn = TxnRequest { success, ..Default::default() };
        assert_eq!(texts(Method::Txn, &txn), ("k".into(), None));
    }

    #[test]
    fn transaction_is_known_by_its_first_comparison() {
        let compare =
            vec![Compare { key: "a".into(), range_end: "b".into(), ..Default::default() }];
        let txn = TxnRequest { compare, ..Default::default() };
        assert_eq!(texts(Method::Txn, &txn), ("a".into(), Some("b".into())));
    }

    #[test]
    fn discovery_token_in_a_v3_key_is_masked() {
        let [key, range_end] = ["/_etcd/registry/s3cret/members/", "/_etcd/registry/s3creu"];
        let range =
            RangeRequest { key: key.into(), range_end: range_end.into(), ..Default::default() };
        let masked = ("/_etcd/registry/***/members/".into(), Some("/_etcd/registry/***".into()));
        assert_eq!(texts(Method::Range, &range), masked);
    }

    #[test]
    fn long_keys_are_cut_and_control_characters_escaped() {
        let range = RangeRequest {
            key: "k".repeat(500).into(),
            range_end: "\n".into(),
            ..Default::default()
        };
        assert_eq!(texts(Method::Range, &range), ("k".repeat(128) + "...", Some(r"\x0a".into())));
    }
}
