//! `lease`

mod json;
mod keep_alive;

use std::io::{self, Write};

use api::etcdserverpb::{
    LeaseGrantRequest, LeaseLeasesRequest, LeaseLeasesResponse, LeaseRevokeRequest,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, ResponseHeader,
};
use clap::{Args, Subcommand};
use client::CallError;

use crate::flags::{NoArgs, decimal, hex, wrong};
use crate::model::failure::{Failure, plain};
use crate::model::quote::quoted;
use crate::output::{Format, MESSAGE, field};
use crate::process::program::usage;
use crate::session::context::Context;

/// The subcommands of `lease`.
#[derive(Subcommand, Debug)]
pub enum Lease {
    /// Create a lease with a TTL in seconds
    #[command(override_usage = usage("lease grant <seconds>"))]
    Grant(SingleArg),
    /// Revoke a lease and delete its keys
    #[command(override_usage = usage("lease revoke <lease>"))]
    Revoke(SingleArg),
    /// Print the remaining TTL of a lease
    #[command(override_usage = usage("lease timetolive [flags] <lease>"))]
    Timetolive(TimeToLive),
    /// List all leases
    List(NoArgs),
    /// Renew a lease until interrupted
    #[command(override_usage = usage("lease keep-alive [flags] <lease>"))]
    KeepAlive(keep_alive::KeepAlive),
}

/// A single argument: a lease ID or a TTL.
#[derive(Args, Debug)]
pub struct SingleArg {
    #[arg(hide = true, allow_negative_numbers = true)]
    words: Vec<String>,
}

/// The arguments of `lease timetolive`.
#[derive(Args, Debug)]
pub struct TimeToLive {
    #[command(flatten)]
    lease: SingleArg,
    /// Also print the keys attached to the lease
    #[arg(long)]
    keys: bool,
}

impl SingleArg {
    fn word(&self, need: &str) -> Result<&str, Failure> {
        match &self.words[..] {
            [word] => Ok(word),
            _ => Err(wrong(need)),
        }
    }

    fn id(&self, need: &str) -> Result<i64, Failure> {
        let id = hex(self.word(need)?);
        id.map_err(|why| wrong(format!("bad lease ID arg ({why}), expecting ID in Hex")))
    }
}

impl Lease {
    /// Runs the selected `lease` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(MESSAGE)?;
        match self {
            Self::Grant(seconds) => grant(context, &seconds).await,
            Self::Revoke(lease) => revoke(context, &lease).await,
            Self::Timetolive(command) => time_to_live(context, &command).await,
            Self::List(_) => list(context).await,
            Self::KeepAlive(command) => command.run(context).await,
        }
    }
}

async fn grant(context: &mut Context, seconds: &SingleArg) -> Result<(), Failure> {
    let ttl = decimal(seconds.word("lease grant command needs TTL argument")?);
    let ttl = ttl.map_err(|why| wrong(format!("bad TTL ({why})")))?;
    let answer = context.session().await?.ask(&LeaseGrantRequest { ttl, id: 0 }).await;
    let answer = answer.map_err(|error| failed("grant", &error))?;
    let granted = &answer.message;
    if show_as_etcd(context, &granted.header, || json::granted(granted))? {
        return Ok(());
    }
    let line = format!("lease {:016x} granted with TTL({}s)", granted.id, granted.ttl);
    let fields = |out: &mut dyn Write, _: &_| id_and_ttl(out, granted.id, granted.ttl);
    Ok(context.printer.answer(&answer, |out, _| writeln!(out, "{line}"), fields)?)
}

async fn revoke(context: &mut Context, lease: &SingleArg) -> Result<(), Failure> {
    let id = lease.id("lease revoke command needs 1 argument")?;
    let answer = context.session().await?.ask(&LeaseRevokeRequest { id }).await;
    let answer = answer.map_err(|error| failed("revoke", &error))?;
    Ok(context.printer.done(&answer, &format!("lease {id:016x} revoked"))?)
}

fn failed(what: &str, error: &CallError) -> Failure {
    Failure::Other(format!("failed to {what} lease ({})", plain(error)))
}

async fn time_to_live(context: &mut Context, command: &TimeToLive) -> Result<(), Failure> {
    let id = command.lease.id("lease timetolive command needs lease ID as argument")?;
    let request = LeaseTimeToLiveRequest { id, keys: command.keys };
    let answer = context.session().await?.ask(&request).await;
    let answer = answer.map_err(|error| Failure::while_connecting(&error))?;
    let message = &answer.message;
    if show_as_etcd(context, &message.header, || json::time_to_live(message))? {
        return Ok(());
    }
    let simple = |out: &mut dyn Write, found: &_| describe(out, found, command.keys);
    Ok(context.printer.answer(&answer, simple, |out, found| {
        id_and_ttl(out, found.id, found.ttl)?;
        field(out, "GrantedTTL", found.granted_ttl)?;
        found.keys.iter().try_for_each(|key| field(out, "Key", quoted(key)))
    })?)
}

fn describe(out: &mut dyn Write, found: &LeaseTimeToLiveResponse, keys: bool) -> io::Result<()> {
    if found.granted_ttl == 0 && found.ttl == -1 {
        return writeln!(out, "lease {:016x} already expired", found.id);
    }
    let (id, granted, ttl) = (found.id, found.granted_ttl, found.ttl);
    write!(out, "lease {id:016x} granted with TTL({granted}s), remaining({ttl}s)")?;
    if keys {
        out.write_all(b", attached keys([")?;
        out.write_all(&found.keys.join(&b' '))?;
        out.write_all(b"])")?;
    }
    writeln!(out)
}

async fn list(context: &mut Context) -> Result<(), Failure> {
    let answer = context.session().await?.ask(&LeaseLeasesRequest {}).await?;
    let message = &answer.message;
    if show_as_etcd(context, &message.header, || json::leases(message))? {
        return Ok(());
    }
    let simple = |out: &mut dyn Write, found: &LeaseLeasesResponse| {
        writeln!(out, "found {} leases", found.leases.len())?;
        found.leases.iter().try_for_each(|lease| writeln!(out, "{:016x}", lease.id))
    };
    Ok(context.printer.answer(&answer, simple, |out, found| {
        found.leases.iter().try_for_each(|lease| field(out, "ID", lease.id))
    })?)
}

/// Prints the response if the format is JSON or protobuf, and returns whether it did. etcd's Go client has its own
/// lease types, of which only the header is a protobuf message.
fn show_as_etcd(
    context: &mut Context,
    header: &Option<ResponseHeader>,
    json: impl FnOnce() -> String,
) -> io::Result<bool> {
    match context.printer.format {
        Format::Json => context.printer.line(&json())?,
        Format::Protobuf => context.printer.protobuf(&header.unwrap_or_default())?,
        Format::Simple | Format::Fields | Format::Table => return Ok(false),
    }
    Ok(true)
}

fn id_and_ttl(out: &mut dyn Write, id: i64, ttl: i64) -> io::Result<()> {
    field(out, "ID", id)?;
    field(out, "TTL", ttl)
}
