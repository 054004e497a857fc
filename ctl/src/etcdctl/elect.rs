//! `elect`

use std::ffi::OsString;

use api::etcdserverpb::{RangeRequest, RangeResponse};
use api::v3electionpb::{CampaignRequest, LeaderRequest, LeaderResponse, ResignRequest};
use bytes::Bytes;
use clap::Args;
use client::{Answer, CallError, Method, encode};
use prost::Message;

use super::get;
use crate::flags::{NO_TIMEOUT, bytes, wrong};
use crate::model::failure::Failure;
use crate::output::{MESSAGE, Printer};
use crate::process::Interrupt;
use crate::process::program::usage;
use crate::session::Session;
use crate::session::context::Context;
use crate::session::lease::SessionLease;

/// The candidate's lease TTL: other candidates can win this many seconds after this process dies.
const TTL_S: i64 = 60;

/// The arguments of `elect`.
#[derive(Args, Debug)]
#[command(override_usage = usage("elect [flags] <election> [proposal]"))]
pub struct Elect {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Observe the election and print each leader, without campaigning
    #[arg(short, long)]
    listen: bool,
}

impl Elect {
    /// Campaigns in the election, or observes it with `--listen`.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let mut words = self.words.into_iter().map(bytes);
        let (Some(election), proposal, None) = (words.next(), words.next(), words.next()) else {
            let text = "elect takes one election name argument and an optional proposal argument";
            return Err(wrong(text));
        };
        context.printer.takes(MESSAGE)?;
        if self.listen && proposal.is_some() {
            return Err(wrong("proposal given but -l is set"));
        }
        if self.listen {
            return observe(context, election).await;
        }
        let Some(proposal) = proposal else {
            return Err(wrong("no proposal argument but -l not set"));
        };
        let session = context.session().await?;
        let session_lease = SessionLease::begin(&session, TTL_S).await?;
        let request =
            CampaignRequest { name: election, lease: session_lease.lease, value: proposal };
        let work = campaign(&session, &request, &mut context.printer);
        session_lease.during(work, "elect: session expired", false).await
    }
}

async fn campaign(
    session: &Session,
    request: &CampaignRequest,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut interrupt = Interrupt::new()?;
    let elected = tokio::select! {
        elected = session.ask_within(request, NO_TIMEOUT) => elected?.message,
        () = interrupt.received() => return Err(Failure::Other("context canceled".to_owned())),
    };
    let key = elected.leader.as_ref().map(|leader| leader.key.clone()).unwrap_or_default();
    let answer = session.ask(&RangeRequest { key, ..RangeRequest::default() }).await?;
    get::show(printer, &answer, false)?;
    printer.flush()?;
    interrupt.received().await;
    session.ask(&ResignRequest { leader: elected.leader }).await?;
    Ok(())
}

async fn observe(context: &mut Context, election: Bytes) -> Result<(), Failure> {
    let session = context.session().await?;
    let mut interrupt = Interrupt::new()?;
    let request = encode(&LeaderRequest { name: election });
    let (mut stream, mut next) = tokio::select! {
        started = session.start(Method::Observe, request, NO_TIMEOUT) => started?,
        () = interrupt.received() => return Ok(()),
    };
    loop {
        let message = next.ok_or_else(|| Failure::Other("elect: observer lost".to_owned()))?;
        let elected = LeaderResponse::decode(message);
        let elected = elected.map_err(|_| CallError::Reply("cannot decode the response"))?;
        // Print the leader key in the format of `get`.
        let kvs = elected.kv.into_iter().collect();
        let found = RangeResponse { header: elected.header, kvs, ..RangeResponse::default() };
        let bytes = found.encode_to_vec().into();
        let answer = Answer { method: Method::Range, bytes, message: found };
        get::show(&mut context.printer, &answer, false)?;
        context.printer.flush()?;
        next = tokio::select! {
            message = stream.next() => message?,
            () = interrupt.received() => return Ok(()),
        };
    }
}
