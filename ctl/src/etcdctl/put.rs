//! `put`

use std::ffi::OsString;
use std::io::Write;

use api::etcdserverpb::{PutRequest, PutResponse};
use bytes::Bytes;
use clap::Args;

use crate::flags::{bytes, hex, wrong};
use crate::model::failure::Failure;
use crate::output::{MESSAGE, Pairs, pair_fields};
use crate::process::program::usage;
use crate::session::context::Context;
use crate::session::too_large;

const WORDS: &str = "put command needs 1 argument and input from stdin or 2 arguments";

/// A key, and its value unless that comes on stdin.
#[derive(Args, Debug)]
#[command(override_usage = usage("put [flags] <key> [value]"))]
pub struct Put {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// ID of the lease to attach the key to, in hexadecimal
    #[arg(long, default_value = "0", value_name = "LEASE")]
    lease: String,
    /// Print the previous key-value pair
    #[arg(long)]
    prev_kv: bool,
    /// Keep the key's current value
    #[arg(long)]
    ignore_value: bool,
    /// Keep the key's current lease
    #[arg(long)]
    ignore_lease: bool,
}

impl Put {
    /// Writes the key and prints the response.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(MESSAGE)?;
        let request = self.request(|| stdin(context.global.max_request_bytes))?;
        let answer = context.session().await?.ask(&request).await?;
        let pairs = Pairs { hex: context.printer.hex, ..Pairs::default() };
        Ok(context.printer.answer(&answer, |out, put| simple(out, put, pairs), fields)?)
    }

    /// Builds the request. `read` supplies the value if it is not an argument.
    pub fn request(
        self,
        read: impl FnOnce() -> Result<Option<Bytes>, Failure>,
    ) -> Result<PutRequest, Failure> {
        let mut words = self.words.into_iter().map(bytes);
        let key = words.next().ok_or_else(|| wrong(WORDS))?;
        let given = words.next();
        if self.ignore_value && given.is_some() {
            return Err(wrong("put command needs only 1 argument when 'ignore-value' is set"));
        }
        let value = if self.ignore_value {
            Bytes::new()
        } else if let Some(value) = given {
            value
        } else {
            read()?.ok_or_else(|| wrong(WORDS))?
        };
        let lease = hex(&self.lease)
            .map_err(|why| wrong(format!("bad lease ID ({why}), expecting ID in Hex")))?;
        Ok(PutRequest {
            key,
            value,
            lease,
            prev_kv: self.prev_kv,
            ignore_value: self.ignore_value,
            ignore_lease: self.ignore_lease,
        })
    }
}

/// The value on stdin; `None` when stdin is empty or unreadable.
fn stdin(bytes_max: usize) -> Result<Option<Bytes>, Failure> {
    match bounded::read(std::io::stdin().lock(), bytes_max as u64) {
        Err(error) if bounded::is_too_large(&error) => {
            let sizes = format!("stdin has more than {bytes_max} bytes; see --max-request-bytes");
            Err(too_large(&sizes).into())
        }
        value => Ok(value.ok().filter(|value| !value.is_empty()).map(Bytes::from)),
    }
}

/// Prints the response in the `simple` format.
pub fn simple(out: &mut dyn Write, put: &PutResponse, pairs: Pairs) -> std::io::Result<()> {
    writeln!(out, "OK")?;
    pairs.write(out, &put.prev_kv)
}

/// Prints the response after its header, in the `fields` format.
pub fn fields(out: &mut dyn Write, put: &PutResponse) -> std::io::Result<()> {
    put.prev_kv.iter().try_for_each(|pair| pair_fields(out, "Prev", pair))
}
