//! `endpoint hashkv`

use std::ffi::OsString;
use std::io::{self, Write};

use api::etcdserverpb::{HashKvRequest, HashKvResponse};
use clap::Args;
use client::Answer;

use super::{QueryError, endpoints};
use crate::flags::number;
use crate::model::failure::Failure;
use crate::model::quote::quoted;
use crate::output::{Format, Printer, ROWS, complain, field, header_fields, json_text, table};
use crate::session::context::Context;
use crate::session::target::Target;

/// The flags of `endpoint hashkv`.
#[derive(Args, Debug)]
pub struct HashKv {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Hash up to this revision; 0 for the latest
    #[arg(long, default_value = "0", value_parser = number, value_name = "REVISION")]
    rev: i64,
}

impl HashKv {
    /// Queries the endpoints one at a time, because hashing loads a member.
    pub async fn run(self, context: &mut Context, cluster: bool) -> Result<(), Failure> {
        context.printer.takes(ROWS)?;
        let target = context.target().await?;
        let (mut found, mut failed) = (Vec::new(), None);
        for endpoint in endpoints(&target, cluster).await? {
            match ask(&target, &endpoint, self.rev).await {
                Ok(answer) => found.push((endpoint, answer)),
                Err(why) => {
                    complain(&format!("Failed to get the hash of endpoint {endpoint} ({why})"))?;
                    failed = Some(why);
                }
            }
        }
        show(&mut context.printer, &found)?;
        context.printer.flush()?;
        failed.map_or(Ok(()), |why| Err(Failure::Other(why.to_string())))
    }
}

async fn ask(
    target: &Target,
    endpoint: &str,
    revision: i64,
) -> Result<Answer<HashKvResponse>, QueryError> {
    let session = target.at(endpoint).open().await.map_err(QueryError::Open)?;
    session.ask(&HashKvRequest { revision }).await.map_err(QueryError::Call)
}

fn show(printer: &mut Printer, found: &[(String, Answer<HashKvResponse>)]) -> io::Result<()> {
    let rows = found
        .iter()
        .map(|(endpoint, answer)| vec![endpoint.clone(), answer.message.hash.to_string()]);
    match printer.format {
        Format::Json => {
            let all = found.iter().map(|(endpoint, answer)| {
                let endpoint = json_text(endpoint);
                format!(r#"{{"Endpoint":{endpoint},"HashKV":{}}}"#, printer.as_json(answer))
            });
            let all = format!("[{}]", all.collect::<Vec<_>>().join(","));
            printer.line(&all)
        }
        Format::Table => table(printer.out(), &["endpoint", "hash"], &rows.collect::<Vec<_>>()),
        Format::Fields => found
            .iter()
            .try_for_each(|(endpoint, answer)| fields(printer.out(), endpoint, &answer.message)),
        Format::Simple | Format::Protobuf => {
            rows.into_iter().try_for_each(|row| printer.line(&row.join(", ")))
        }
    }
}

fn fields(out: &mut dyn Write, endpoint: &str, answer: &HashKvResponse) -> io::Result<()> {
    header_fields(out, answer.header.as_ref())?;
    field(out, "Endpoint", quoted(endpoint))?;
    field(out, "Hash", answer.hash)?;
    writeln!(out)
}
