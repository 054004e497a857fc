//! `quoratectl`: what people ask of a cluster, with the commands and outputs of etcdctl.
//!
//! It knows a cluster only through etcd's API (`crates/client`), so it works with etcd too. Called as `etcdctl`
//! it says that name. What goes to stdout, what to stderr and the exit codes are etcdctl's; a failure is one
//! line that begins with etcd's own words.
//!
//! - [`cli`]: flags and variables. [`commands`]: one file for each command. [`output`]: the formats.
//! - [`session`]: the way to a cluster; [`watcher`] and [`tenure`]: streams that outlive a connection.
//! - [`v2`]: the separate command set of `ETCDCTL_API=2`.

mod cli;
mod commands;
mod context;
mod exec;
mod failure;
mod metrics;
mod output;
mod password;
mod program;
mod progress;
mod quote;
mod ranges;
mod session;
mod signals;
mod target;
mod tenure;
mod v2;
mod watcher;
mod words;

use std::process::exit;

use cli::Request;
use context::Context;
use failure::Failure;

fn main() {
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
    // Not by returning: a thread may still wait for stdin.
    exit(outcome.map_or_else(|failure| report(&failure), |()| 0));
}

/// Says what went wrong and gives the exit code.
fn report(failure: &Failure) -> i32 {
    if failure.is_to_be_said() {
        // Nobody is left to be told when stderr is closed.
        let _ = output::complain(&format!("Error: {failure}"));
    }
    failure.code()
}
