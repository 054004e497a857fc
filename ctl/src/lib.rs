//! `quoratectl`: the command-line client, with the commands and output formats of etcdctl.
//!
//! It reaches a cluster only through etcd's API (`crates/client`), so it works with etcd too. When invoked as `etcdctl`
//! it uses that name. Its use of stdout and stderr and its exit codes match etcdctl's; an error is one line that begins
//! with etcd's own error text.
//!
//! - `cli`: flags and environment variables. `commands`: one module per command. `output`: the output formats.
//! - `session`: RPCs to a cluster; `watcher` and `session_lease`: watches and leases that survive reconnects.
//! - `v2`: the separate command set of `ETCDCTL_API=2`.

mod cli;
mod commands;
mod context;
mod exec;
mod failure;
mod failure_report;
mod metrics;
mod output;
mod password;
mod program;
mod quote;
mod ranges;
mod session;
mod session_lease;
mod signals;
mod target;
mod v2;
mod watcher;
mod words;

use std::process::exit;

use backup::progress;
use cli::Request;
use context::Context;
use failure::Failure;

/// Runs the command of this process and exits. `commit` is the git commit that the version output names.
pub fn run(commit: &'static str) -> ! {
    program::set_commit(commit);
    if cli::is_v2() {
        exit(v2::main());
    }
    let outcome = cli::read().and_then(|request| match request {
        Request::Print(text) => Ok(output::print(&text)?),
        Request::Run(global, command) => {
            let mut context = Context::new(*global)?;
            let ran = client::block_on(command.run(&mut context))?;
            ran.and_then(|()| Ok(context.printer.flush()?))
        }
    });
    // Exit instead of returning: a thread may still be blocked on stdin.
    exit(outcome.map_or_else(|failure| report(&failure), |()| 0))
}

/// Prints the error and returns the exit code.
fn report(failure: &Failure) -> i32 {
    if failure.should_print() {
        // If stderr is closed, the error cannot be reported anywhere.
        let _ = output::complain(&format!("Error: {failure}"));
        let _ = failure_report::requested(failure).map(|line| output::print(&format!("{line}\n")));
    }
    failure.code()
}
