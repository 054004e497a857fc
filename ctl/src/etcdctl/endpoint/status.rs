//! `endpoint status`

use std::io::{self, Write};

use api::etcdserverpb::{StatusRequest, StatusResponse};
use client::Answer;
use futures::future::join_all;

use super::{QueryError, endpoints};
use crate::model::failure::Failure;
use crate::model::quote::quoted;
use crate::output::{
    Format, Printer, ROWS, complain, field, header_fields, json_text, size, table,
};
use crate::session::context::Context;
use crate::session::target::Target;

const TITLES: [&str; 10] = [
    "endpoint",
    "ID",
    "version",
    "db size",
    "is leader",
    "is learner",
    "raft term",
    "raft index",
    "raft applied index",
    "errors",
];

/// An endpoint and what it answered.
type EndpointStatus = (String, Answer<StatusResponse>);

/// Queries all endpoints concurrently, and prints the responses in the given order.
pub async fn run(context: &mut Context, cluster: bool) -> Result<(), Failure> {
    context.printer.takes(ROWS)?;
    let target = context.target().await?;
    let endpoints = endpoints(&target, cluster).await?;
    let asked = endpoints.iter().map(|endpoint| ask(&target, endpoint));
    let mut found = Vec::new();
    for (endpoint, answer) in endpoints.iter().zip(join_all(asked).await) {
        match answer {
            Ok(answer) => found.push((endpoint.clone(), answer)),
            Err(why) => {
                complain(&format!("Failed to get the status of endpoint {endpoint} ({why})"))?;
            }
        }
    }
    show(&mut context.printer, &found)?;
    if found.len() < endpoints.len() { Err(Failure::AlreadyReported) } else { Ok(()) }
}

async fn ask(target: &Target, endpoint: &str) -> Result<Answer<StatusResponse>, QueryError> {
    let session = target.at(endpoint).open().await.map_err(QueryError::Open)?;
    session.ask(&StatusRequest {}).await.map_err(QueryError::Call)
}

fn show(printer: &mut Printer, found: &[EndpointStatus]) -> io::Result<()> {
    let rows = || found.iter().map(|(endpoint, answer)| row(endpoint, &answer.message));
    match printer.format {
        Format::Json => {
            let all = found.iter().map(|(endpoint, answer)| {
                let endpoint = json_text(endpoint);
                format!(r#"{{"Endpoint":{endpoint},"Status":{}}}"#, printer.as_json(answer))
            });
            let all = format!("[{}]", all.collect::<Vec<_>>().join(","));
            printer.line(&all)
        }
        Format::Table => table(printer.out(), &TITLES, &rows().collect::<Vec<_>>()),
        Format::Fields => found
            .iter()
            .try_for_each(|(endpoint, answer)| fields(printer.out(), endpoint, &answer.message)),
        Format::Simple | Format::Protobuf => {
            rows().try_for_each(|row| printer.line(&row.join(", ")))
        }
    }
}

fn row(endpoint: &str, status: &StatusResponse) -> Vec<String> {
    let member = status.header.unwrap_or_default().member_id;
    vec![
        endpoint.to_owned(),
        format!("{member:x}"),
        status.version.clone(),
        size(status.db_size.unsigned_abs()),
        (status.leader == member).to_string(),
        status.is_learner.to_string(),
        status.raft_term.to_string(),
        status.raft_index.to_string(),
        status.raft_applied_index.to_string(),
        status.errors.join(", "),
    ]
}

fn fields(out: &mut dyn Write, endpoint: &str, status: &StatusResponse) -> io::Result<()> {
    header_fields(out, status.header.as_ref())?;
    field(out, "Version", quoted(&status.version))?;
    field(out, "DBSize", status.db_size)?;
    field(out, "Leader", status.leader)?;
    field(out, "IsLearner", status.is_learner)?;
    field(out, "RaftIndex", status.raft_index)?;
    field(out, "RaftTerm", status.raft_term)?;
    field(out, "RaftAppliedIndex", status.raft_applied_index)?;
    field(out, "Errors", format!("[{}]", status.errors.join(" ")))?;
    field(out, "Endpoint", quoted(endpoint))?;
    writeln!(out)
}
