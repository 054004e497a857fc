//! The JSON gateway: splitting a body into values, JSON to protobuf, and protobuf to JSON.
//!
//! The first byte selects the request or response type of a call. The second is the size of the parts in which the body
//! arrives, or 0 if the body is protobuf.

use agent::routes::json::fuzzing::{read, write};
use api::schema::{CALLS, Kind, Message};
use serde_json::{Value, json};

use crate::{Target, block_on};

/// See the module.
pub const TARGET: Target = Target { run, seeds };

/// The levels of messages in a seed.
const SEED_DEPTH: usize = 3;

fn run(input: &[u8]) -> bool {
    let [selector, part_bytes, body @ ..] = input else { return false };
    let schema = schema(*selector);
    if *part_bytes == 0 {
        return write(schema, body).inspect(|json| assert_is_json(json)).is_some();
    }
    block_on(check_body(schema, body, usize::from(*part_bytes)))
}

async fn check_body(schema: &'static Message, body: &[u8], part_bytes: usize) -> bool {
    let (messages, is_valid) = read(schema, body, part_bytes).await;
    let whole = read(schema, body, usize::MAX).await;
    assert_eq!((&whole.0, whole.1), (&messages, is_valid), "the size of the parts matters");
    for message in messages {
        let json = write(schema, &message).expect("the decoder's output matches the schema");
        assert_is_json(&json);
        let again = read(schema, &json, usize::MAX).await;
        assert_eq!(again, (vec![message], true), "{}", json.escape_ascii());
    }
    is_valid
}

fn schema(selector: u8) -> &'static Message {
    let call = &CALLS[usize::from(selector / 2) % CALLS.len()];
    if selector.is_multiple_of(2) { call.request } else { call.response }
}

/// A response may nest deeper than serde_json reads.
fn assert_is_json(json: &[u8]) {
    if let Err(error) = serde_json::from_slice::<Value>(json) {
        assert!(error.to_string().contains("recursion limit"), "{error}: {}", json.escape_ascii());
    }
}

fn seeds() -> Vec<Vec<u8>> {
    let selectors = (0..2 * CALLS.len()).map(|it| u8::try_from(it).expect("fewer than 128 calls"));
    let seed = |selector| {
        let json = example(schema(selector), SEED_DEPTH);
        [vec![selector, 7], format!("{json}\n{{}}").into_bytes()].concat()
    };
    let mut seeds: Vec<_> = selectors.map(seed).collect();
    let (messages, _) = block_on(read(schema(1), &seeds[1][2..], usize::MAX));
    seeds.push([&[1, 0], &messages[0][..]].concat());
    seeds
}

/// An object with every field of the message, and the first field of each oneof.
fn example(message: &Message, depth: usize) -> Value {
    let mut oneofs = Vec::new();
    let fields = message.fields.iter().filter(|_| depth > 0).filter_map(|field| {
        if field.oneof.is_some() && oneofs.contains(&field.oneof) {
            return None;
        }
        oneofs.push(field.oneof);
        let value = match field.kind {
            Kind::Bool => json!(true),
            Kind::Int32 | Kind::Uint32 => json!(1),
            Kind::Int64 => json!("-2"),
            Kind::Uint64 => json!(3e0),
            Kind::String => json!("a\n\u{e9}"),
            Kind::Bytes => json!("YQ=="),
            Kind::Enum(names) => json!(names.values.last().map(|(_, name)| name)),
            Kind::Message(nested) => example(nested, depth - 1),
        };
        Some((field.name.to_owned(), if field.repeated { json!([value]) } else { value }))
    });
    Value::Object(fields.collect())
}
