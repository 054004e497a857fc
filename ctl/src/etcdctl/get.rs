//! `get`

use std::ffi::OsString;

use api::etcdserverpb::range_request::{SortOrder, SortTarget};
use api::etcdserverpb::{RangeRequest, RangeResponse};
use clap::Args;
use client::{Answer, CallError, Fields, Method, encode};
use prost::Message;

use crate::flags::{bytes, number, wrong};
use crate::model::failure::Failure;
use crate::model::ranges;
use crate::output::{Format, MESSAGE, Pairs, Printer, field, pair_fields};
use crate::process::program::usage;
use crate::session::Session;
use crate::session::context::Context;

/// Reads keys.
#[derive(Args, Debug)]
#[command(override_usage = usage("get [flags] <key> [range_end]"))]
pub struct Get {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// l (linearizable) sees every acknowledged write; s (serializable) reads from one member and may be stale
    #[arg(long, default_value = "l", value_name = "l|s")]
    consistency: String,
    /// Sort order: ASCEND or DESCEND
    #[arg(long, default_value = "", value_name = "ORDER")]
    order: String,
    /// Sort target: CREATE, KEY, MODIFY, VALUE or VERSION
    #[arg(long, default_value = "", value_name = "WHAT")]
    sort_by: String,
    /// Maximum number of keys
    #[arg(long, default_value = "0", value_parser = number, value_name = "COUNT")]
    limit: i64,
    /// Get all keys with this prefix
    #[arg(long)]
    prefix: bool,
    /// Get all keys greater than or equal to the key
    #[arg(long)]
    from_key: bool,
    /// Read at this revision
    #[arg(long, default_value = "0", value_parser = number, value_name = "REVISION")]
    rev: i64,
    /// Get only the keys
    #[arg(long)]
    keys_only: bool,
    /// Get only the number of keys; requires --write-out fields
    #[arg(long)]
    count_only: bool,
    /// Print only the values; requires --write-out simple
    #[arg(long)]
    print_value_only: bool,
    /// Only keys created at this revision or later
    #[arg(long, default_value = "0", value_parser = number, value_name = "REVISION")]
    min_create_rev: i64,
    /// Only keys created at this revision or earlier
    #[arg(long, default_value = "0", value_parser = number, value_name = "REVISION")]
    max_create_rev: i64,
    /// Only keys modified at this revision or later
    #[arg(long, default_value = "0", value_parser = number, value_name = "REVISION")]
    min_mod_rev: i64,
    /// Only keys modified at this revision or earlier
    #[arg(long, default_value = "0", value_parser = number, value_name = "REVISION")]
    max_mod_rev: i64,
    /// Stream the keys in chunks, which uses less server memory; etcd supports this since 3.7
    #[arg(long)]
    stream: bool,
}

impl Get {
    /// Reads the keys and prints them.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let (values_only, is_streamed) = (self.print_value_only, self.stream);
        context.printer.takes(MESSAGE)?;
        if self.count_only && context.printer.format != Format::Fields {
            return Err(wrong("--count-only is only for `--write-out=fields`"));
        }
        if values_only && context.printer.format != Format::Simple {
            return Err(wrong("print-value-only is only for `--write-out=simple`"));
        }
        let request = self.request()?;
        let session = context.session().await?;
        let answer = if is_streamed {
            streamed(&session, &request).await?
        } else {
            session.ask(&request).await?
        };
        show(&mut context.printer, &answer, values_only)
    }

    /// Builds the request from the flags and arguments.
    pub fn request(self) -> Result<RangeRequest, Failure> {
        let mut request = RangeRequest {
            limit: self.limit,
            revision: self.rev.max(0),
            serializable: self.serializable()?,
            keys_only: self.keys_only,
            count_only: self.count_only,
            min_create_revision: self.min_create_rev,
            max_create_revision: self.max_create_rev,
            min_mod_revision: self.min_mod_rev,
            max_mod_revision: self.max_mod_rev,
            ..RangeRequest::default()
        };
        let (target, order) = (self.target()?, self.order()?);
        // Results come in ascending key order anyway, and a limit is cheaper without an explicit sort.
        let order = match (target, order) {
            (SortTarget::Key, SortOrder::Ascend) => SortOrder::None,
            _ => order,
        };
        (request.sort_target, request.sort_order) = (target.into(), order.into());
        if self.prefix && self.from_key {
            return Err(both("--prefix", "--from-key"));
        }
        if self.keys_only && self.count_only {
            return Err(both("--keys-only", "--count-only"));
        }
        let mut words = self.words.into_iter().map(bytes);
        let need = "get command needs one argument as key and an optional argument as range_end";
        let key = words.next().ok_or_else(|| wrong(need))?;
        let end = words.next();
        if end.is_some() && (self.prefix || self.from_key) {
            return Err(range_end_conflict());
        }
        (request.key, request.range_end) = if self.prefix {
            ranges::prefixed(key)
        } else if self.from_key {
            ranges::from(key)
        } else {
            (key, end.unwrap_or_default())
        };
        Ok(request)
    }

    fn serializable(&self) -> Result<bool, Failure> {
        match self.consistency.as_str() {
            "l" => Ok(false),
            "s" => Ok(true),
            other => Err(Failure::Feature(format!("unknown consistency flag {other:?} (l or s)"))),
        }
    }

    fn order(&self) -> Result<SortOrder, Failure> {
        match self.order.to_uppercase().as_str() {
            "" => Ok(SortOrder::None),
            "ASCEND" => Ok(SortOrder::Ascend),
            "DESCEND" => Ok(SortOrder::Descend),
            _ => Err(Failure::Feature(format!("bad sort order {} (see get --help)", self.order))),
        }
    }

    fn target(&self) -> Result<SortTarget, Failure> {
        match self.sort_by.to_uppercase().as_str() {
            "" | "KEY" => Ok(SortTarget::Key),
            "CREATE" => Ok(SortTarget::Create),
            "MODIFY" => Ok(SortTarget::Mod),
            "VALUE" => Ok(SortTarget::Value),
            "VERSION" => Ok(SortTarget::Version),
            _ => {
                Err(Failure::Feature(format!("bad sort target {} (see get --help)", self.sort_by)))
            }
        }
    }
}

/// Merges the chunks of a RangeStream into one response. The command timeout applies to each chunk.
async fn streamed(
    session: &Session,
    request: &RangeRequest,
) -> Result<Answer<RangeResponse>, CallError> {
    /// RangeStreamResponse.range_response.
    const PIECE: u64 = 1;
    let (mut stream, mut next) =
        session.start(Method::RangeStream, encode(request), session.call_max).await?;
    let mut message = RangeResponse::default();
    while let Some(chunk) = next {
        let piece = Fields::bytes(&chunk, PIECE).unwrap_or_default();
        message.merge(piece).map_err(|_| CallError::Reply("cannot decode the response"))?;
        next = session.next_of(&mut stream).await?;
    }
    Ok(Answer { method: Method::Range, bytes: message.encode_to_vec().into(), message })
}

/// The error for two mutually exclusive flags.
pub fn both(one: &str, other: &str) -> Failure {
    wrong(format!("`{one}` and `{other}` cannot be set at the same time, choose one"))
}

/// The error for a `range_end` argument combined with `--prefix` or `--from-key`.
pub fn range_end_conflict() -> Failure {
    let text =
        "too many arguments, only accept one argument when `--prefix` or `--from-key` is set";
    wrong(text)
}

/// Prints keys.
pub fn show(
    printer: &mut Printer,
    answer: &Answer<RangeResponse>,
    values_only: bool,
) -> Result<(), Failure> {
    let pairs = Pairs { hex: printer.hex, values_only };
    let simple = |out: &mut dyn std::io::Write, found: &RangeResponse| pairs.write(out, &found.kvs);
    Ok(printer.answer(answer, simple, fields)?)
}

/// Prints a range response after its header, in the `fields` format.
pub fn fields(out: &mut dyn std::io::Write, found: &RangeResponse) -> std::io::Result<()> {
    found.kvs.iter().try_for_each(|pair| pair_fields(out, "", pair))?;
    field(out, "More", found.more)?;
    field(out, "Count", found.count)
}
