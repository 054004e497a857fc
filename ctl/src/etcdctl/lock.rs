//! `lock`

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;

use api::etcdserverpb::RangeRequest;
use api::v3lockpb::{LockRequest, LockResponse, UnlockRequest};
use clap::Args;

use super::get;
use crate::flags::{NO_TIMEOUT, bytes, number, wrong};
use crate::model::failure::Failure;
use crate::output::{MESSAGE, Printer};
use crate::process::program::usage;
use crate::process::{Interrupt, exec};
use crate::session::Session;
use crate::session::context::Context;
use crate::session::lease::SessionLease;

/// A lock, and what to run while it is held.
#[derive(Args, Debug)]
#[command(override_usage = usage("lock [flags] <name> [-- program [argument]...]"))]
pub struct Lock {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Session TTL: the lock is released this many seconds after this process dies
    #[arg(long, default_value = "10", value_parser = number, value_name = "SECONDS")]
    ttl: i64,
}

impl Lock {
    /// Acquires the lock and holds it until the given program exits or, without a program, until a signal arrives.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let Some((name, program)) = self.words.split_first() else {
            let text = "lock takes a lock name argument and an optional command to execute";
            return Err(wrong(text));
        };
        context.printer.takes(MESSAGE)?;
        let session = context.session().await?;
        let session_lease = SessionLease::begin(&session, self.ttl).await?;
        let request = LockRequest { name: bytes(name.clone()), lease: session_lease.lease };
        let work = hold(&session, &request, program, &mut context.printer);
        // A command started under the lock keeps running if the lease expires.
        let lost = "session expired (another client may hold the lock now)";
        session_lease.during(work, lost, !program.is_empty()).await
    }
}

async fn hold(
    session: &Session,
    request: &LockRequest,
    program: &[OsString],
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut interrupt = Interrupt::new()?;
    let lock = tokio::select! {
        lock = session.ask_within(request, NO_TIMEOUT) => lock?.message,
        () = interrupt.received() => return Err(Failure::Other("context canceled".to_owned())),
    };
    let done = if program.is_empty() {
        wait(session, &lock, &mut interrupt, printer).await
    } else {
        exec(program, &variables(&lock)).await
    };
    let unlocked = session.ask(&UnlockRequest { key: lock.key }).await;
    done.and(unlocked.map(drop).map_err(Failure::from))
}

async fn wait(
    session: &Session,
    lock: &LockResponse,
    interrupt: &mut Interrupt,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let request = RangeRequest { key: lock.key.clone(), ..RangeRequest::default() };
    let answer = session.ask(&request).await?;
    if answer.message.kvs.is_empty() {
        return Err(Failure::Other("lock lost on init".to_owned()));
    }
    get::show(printer, &answer, false)?;
    printer.flush()?;
    interrupt.received().await;
    Ok(())
}

fn variables(lock: &LockResponse) -> [(&'static str, OsString); 2] {
    let revision = lock.header.as_ref().map_or(0, |header| header.revision);
    [
        ("ETCD_LOCK_KEY", OsString::from_vec(lock.key.to_vec())),
        ("ETCD_LOCK_REV", revision.to_string().into()),
    ]
}
