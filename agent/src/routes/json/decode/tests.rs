use std::time::{Duration, Instant};

use api::etcdserverpb::compare::TargetUnion;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    Compare, PutRequest, RangeRequest, RequestOp, TxnRequest, WatchCreateRequest,
};
use api::schema;
use proptest::prelude::*;

use super::*;

fn read<M: prost::Message + Default>(message: &'static Message, json: &str) -> M {
    let encoded =
        decode(message, json.as_bytes()).unwrap_or_else(|error| panic!("{json}: {error}"));
    M::decode(&*encoded).expect("protobuf")
}

fn range(json: &str) -> RangeRequest {
    read(&schema::ETCDSERVERPB_RANGEREQUEST, json)
}

fn refusal(message: &'static Message, json: &[u8]) -> String {
    match decode(message, json) {
        Ok(encoded) => panic!("{} was read as {encoded:?}", String::from_utf8_lossy(json)),
        Err(error) => error.to_string(),
    }
}

#[test]
fn both_field_spellings_and_all_number_forms_are_decoded() {
    let expected = RangeRequest {
        key: "foo".into(),
        range_end: "fop".into(),
        limit: 5,
        revision: -1,
        sort_order: 2,
        sort_target: 77,
        serializable: true,
        ..Default::default()
    };
    for json in [
        r#"{"key":"Zm9v","range_end":"Zm9w","limit":5,"revision":-1,"sort_order":"DESCEND",
            "sort_target":77,"serializable":true,"keys_only":false}"#,
        r#" {"key":"Zm9v","rangeEnd":"Zm9w","limit":"5","revision":"-1","sortOrder":2,
            "sortTarget":77,"serializable":true,"keysOnly":null} behind it"#,
    ] {
        assert_eq!(range(json), expected);
    }
}

#[test]
fn unknown_fields_of_any_type_are_ignored() {
    let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    for unknown in ["1", "\"x\"", "{\"key\":{}}", "[1,[2]]", "null", "1e400", deep.as_str()] {
        let json = format!(r#"{{"zz":{unknown},"key":"Zm9v"}}"#);
        assert_eq!(range(&json).key, "foo");
    }
}

/// A client of a later release gets an answer, as with etcd.
#[test]
fn unknown_enum_name_is_ignored_alone_and_in_a_list() {
    let json = r#"{"key":"Zm9v","sort_order":"UP","sort_target":"VALUE"}"#;
    assert_eq!(
        range(json),
        RangeRequest { key: "foo".into(), sort_target: 4, ..Default::default() }
    );
    let json = r#"{"filters":["NOPUT","NOTHING","NODELETE"]}"#;
    let create = read::<WatchCreateRequest>(&schema::ETCDSERVERPB_WATCHCREATEREQUEST, json);
    assert_eq!(create.filters, [0, 1]);
}

#[test]
fn empty_input_is_an_empty_message() {
    for empty in ["", "  \n", "{}"] {
        assert_eq!(range(empty), RangeRequest::default());
    }
}

#[test]
fn transaction_is_decoded_with_its_oneof_fields() {
    let put = PutRequest { key: "a".into(), ..Default::default() };
    let nested = TxnRequest {
        success: vec![RequestOp { request: Some(Request::RequestPut(put)) }],
        ..Default::default()
    };
    let expected = TxnRequest {
        compare: vec![Compare {
            result: 1,
            target: 0,
            key: "k".into(),
            target_union: Some(TargetUnion::Version(0)),
            ..Default::default()
        }],
        success: vec![RequestOp { request: Some(Request::RequestTxn(nested)) }],
        failure: vec![RequestOp { request: None }],
    };
    let json = r#"{"compare":[{"result":"GREATER","key":"aw==","version":"0"}],
        "success":[{"requestTxn":{"success":[{"request_put":{"key":"YQ=="}}]}}],"failure":[{}]}"#;
    assert_eq!(read::<TxnRequest>(&schema::ETCDSERVERPB_TXNREQUEST, json), expected);
}

#[test]
fn decode_errors_give_cause_and_position() {
    let message = &schema::ETCDSERVERPB_RANGEREQUEST;
    for (json, expected) in [
        ("{", "EOF while parsing an object at line 1 column 1"),
        ("}", "expected value at line 1 column 1"),
        (r#"{"key":5}"#, "invalid value for field key: expected base64"),
        (r#"{"key":"!"}"#, "invalid value for field key: expected base64"),
        (r#"{"key":{}}"#, "invalid type: map, expected base64 for field key"),
        (r#"{"limit":"x"}"#, "invalid value for field limit: expected a 64-bit integer"),
        (r#"{"limit":1.5}"#, "invalid value for field limit: expected a 64-bit integer"),
        (r#"{"limit":true}"#, "invalid value for field limit: expected a 64-bit integer"),
        (r#"{"serializable":"true"}"#, "invalid value for field serializable: expected true or"),
        (r#"{"sort_order":true}"#, "invalid value for field sort_order: expected an enum name"),
        (r#"{"key":"YQ==","key":"Yg=="}"#, "field key is given twice"),
        (r#"{"range_end":"YQ==","rangeEnd":"Yg=="}"#, "field range_end is given twice"),
        ("[]", "invalid type: sequence, expected an object of type etcdserverpb.RangeRequest"),
        ("null", "invalid type: null, expected an object"),
        (r#""x""#, "invalid type: string \"x\", expected an object"),
    ] {
        let text = refusal(message, json.as_bytes());
        assert!(text.starts_with(expected), "{json}: {text}");
        assert!(text.contains(" at line 1 column "), "{text}");
    }
    for bytes in [&b"{\"key\":\"\xff\"}"[..], b"{\"\xff\":1}", b"{\"key\":\"\\ud800\"}", b"\xff"] {
        refusal(message, bytes);
    }
}

#[test]
fn duplicate_oneof_and_null_list_element_are_rejected() {
    let message = &schema::ETCDSERVERPB_TXNREQUEST;
    let two = br#"{"success":[{"requestPut":{"key":"YQ=="},"requestRange":{"key":"YQ=="}}]}"#;
    assert!(refusal(message, two).starts_with("field request_range conflicts with another"));
    for json in [&br#"{"success":[null]}"#[..], br#"{"success":{}}"#, br#"{"success":[[]]}"#] {
        refusal(message, json);
    }
}

#[test]
fn nesting_is_bounded() {
    let nested = |depth: usize| {
        let open = r#"{"success":[{"requestTxn":"#.repeat(depth);
        format!("{open}{{}}{}", "}]}".repeat(depth))
    };
    let read = |depth| decode(&schema::ETCDSERVERPB_TXNREQUEST, nested(depth).as_bytes());
    assert!(read(40).is_ok());
    for depth in [50, 1000, 50_000] {
        let text = read(depth).expect_err("too deep").to_string();
        assert!(text.starts_with("recursion limit exceeded"), "{text}");
    }
}

/// The bits of [`Seen`].
#[test]
fn every_message_fits_the_seen_fields_bitmask() {
    for call in schema::CALLS {
        for message in [call.request, call.response] {
            assert!(message.fields.len() <= 64, "{}", message.name);
        }
    }
}

/// A negative number is two letters and a comma in JSON, and eleven bytes in a list that is not
/// packed: nothing grows more.
const GROWTH_MAX: usize = 4;

/// What a decoder may turn a text into: protobuf of bounded size.
fn check(json: &[u8]) -> Result<(), TestCaseError> {
    for call in schema::CALLS {
        if let Ok(encoded) = decode(call.request, json) {
            prop_assert!(
                encoded.len() <= json.len() * GROWTH_MAX + 16,
                "{} of {}",
                encoded.len(),
                json.len()
            );
        }
    }
    Ok(())
}

/// Texts that look like requests, with something changed in the middle.
fn nearly_json() -> impl Strategy<Value = Vec<u8>> {
    let fields = prop_oneof![
        Just("key"),
        Just("rangeEnd"),
        Just("limit"),
        Just("success"),
        Just("requestTxn"),
        Just("compare"),
        Just("create_request"),
        Just("filters"),
        Just("ID"),
        Just("zz"),
    ];
    let leaf = prop_oneof![
        Just("null".to_owned()),
        Just("true".to_owned()),
        Just("\"YQ==\"".to_owned()),
        Just("\"DESCEND\"".to_owned()),
        Just("\"\\ud800\"".to_owned()),
        any::<i64>().prop_map(|number| number.to_string()),
        any::<f64>().prop_map(|number| number.to_string()),
        "[0-9]{1,400}".prop_map(|digits| digits),
        "[0-9]{1,30}e[0-9]{1,9}".prop_map(|number| number),
    ];
    let value = leaf.prop_recursive(12, 200, 6, move |inner| {
        prop_oneof![
            proptest::collection::vec(inner.clone(), 0..6)
                .prop_map(|items| format!("[{}]", items.join(","))),
            proptest::collection::vec((fields.clone(), inner), 0..6).prop_map(|fields| {
                let fields = fields.iter().map(|(name, value)| format!("\"{name}\":{value}"));
                format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
            }),
        ]
    });
    let change = (any::<prop::sample::Index>(), any::<u8>(), 0u8..4);
    (value, proptest::collection::vec(change, 0..4)).prop_map(|(text, changes)| {
        let mut bytes = text.into_bytes();
        for (index, byte, what) in changes {
            let at = index.index(bytes.len().max(1));
            match what {
                0 if at < bytes.len() => bytes[at] = byte,
                1 if at < bytes.len() => drop(bytes.remove(at)),
                2 => bytes.insert(at.min(bytes.len()), byte),
                _ => bytes.truncate(at),
            }
        }
        bytes
    })
}

/// Long runs are asked for by `QUORATE_EXTENDED=1`.
fn cases() -> u32 {
    if std::env::var("QUORATE_EXTENDED").is_ok_and(|value| value == "1") { 200_000 } else { 500 }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), ..ProptestConfig::default() })]

    #[test]
    fn arbitrary_bytes_never_panic(json in proptest::collection::vec(any::<u8>(), 0..400)) {
        check(&json)?;
    }

    #[test]
    fn mutated_requests_never_panic(json in nearly_json()) {
        check(&json)?;
    }
}

#[test]
fn the_longest_nested_request_takes_bounded_time() {
    // Lengths are put in front of what they measure: the deepest, longest message is the worst case.
    let (open, depth) = (r#"{"success":[{"requestTxn":"#, 40);
    let value = "YWFh".repeat(700_000);
    let put = format!(r#"{{"success":[{{"requestPut":{{"key":"YQ==","value":"{value}"}}}}]}}"#);
    let json = format!("{}{put}{}", open.repeat(depth), "}]}".repeat(depth));
    let started = Instant::now();
    let encoded = decode(&schema::ETCDSERVERPB_TXNREQUEST, json.as_bytes()).expect("well formed");
    assert!(encoded.len() > 2_000_000);
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
}
