//! `lease keep-alive`

use std::io;

use api::etcdserverpb::LeaseKeepAliveResponse;
use clap::Args;
use client::Method;
use tokio::time::{Duration, sleep};

use super::{SingleArg, id_and_ttl, json, show_as_etcd};
use crate::model::failure::Failure;
use crate::output::{Format, header_fields};
use crate::session::context::Context;
use crate::session::lease::renew;

/// The delay before reconnecting.
const PAUSE: Duration = Duration::from_millis(200);

/// The arguments of `lease keep-alive`.
#[derive(Args, Debug)]
pub struct KeepAlive {
    #[command(flatten)]
    lease: SingleArg,
    /// Renew the lease once and exit
    #[arg(long)]
    once: bool,
}

impl KeepAlive {
    /// Keeps the lease alive, printing its TTL after each renewal.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let id = self.lease.id("lease keep-alive command needs lease ID as argument")?;
        let session = context.session().await?;
        let mut stream = None;
        // `--once` tries each endpoint once.
        let mut retries = if self.once { session.endpoint_count() - 1 } else { usize::MAX };
        loop {
            if stream.is_none() {
                stream = Some(session.stream(Method::LeaseKeepAlive).await?);
            }
            let open = stream.as_mut().expect("opened above");
            let outcome = renew(open, id).await;
            let renewed = match outcome {
                Err(error) if retries > 0 && session.fail_over(open, &error) => {
                    retries -= 1;
                    stream = None;
                    sleep(PAUSE).await;
                    continue;
                }
                outcome => outcome?,
            };
            if renewed.ttl <= 0 {
                return self.gone(context, id);
            }
            show_renewed(context, &renewed)?;
            if self.once {
                return Ok(());
            }
            sleep(Duration::from_secs(renewed.ttl.unsigned_abs()) / 3).await;
        }
    }

    fn gone(&self, context: &mut Context, id: i64) -> Result<(), Failure> {
        if self.once {
            let text = api::Error::LeaseNotFound.text();
            return Err(Failure::Connection(format!("{text} (it has expired or was revoked)")));
        }
        Ok(context.printer.line(&format!("lease {id:016x} expired or revoked."))?)
    }
}

fn show_renewed(context: &mut Context, renewed: &LeaseKeepAliveResponse) -> io::Result<()> {
    let LeaseKeepAliveResponse { header, id, ttl } = renewed;
    if !show_as_etcd(context, header, || json::renewed(renewed))? {
        if context.printer.format == Format::Fields {
            header_fields(context.printer.out(), header.as_ref())?;
            id_and_ttl(context.printer.out(), *id, *ttl)?;
        } else {
            context.printer.line(&format!("lease {id:016x} keepalived with TTL({ttl})"))?;
        }
    }
    context.printer.flush()
}
