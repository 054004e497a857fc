//! `quoratectl`: the command-line client, with the commands and output formats of etcdctl.
//!
//! It reaches a cluster only through etcd's API (`crates/client`), so it works with etcd too. When invoked as `etcdctl`
//! it uses that name. Its use of stdout and stderr and its exit codes match etcdctl's; an error is one line that begins
//! with etcd's own error text.
//!
//! A layer uses only those listed before it; `cargo xtask lint` refuses an import that points the other way.
//!
//! | layer | |
//! |---|---|
//! | `model` | errors and exit codes, key ranges, Go's quoting |
//! | `output`, `process` | the output formats; program name, clock, signals, child processes, prompts |
//! | `flags` | the global flags; flag syntax, value parsers and positional arguments |
//! | `session` | connections: RPCs, v2 requests, metrics, and watches and leases that survive reconnects |
//! | `etcdctl` | the commands of etcdctl and etcdutl, and the separate command set of `ETCDCTL_API=2` |
//! | `inspect`, `data` | `status`, `top`, `usage`, `audit`; `backup`, `limit`, `migrate`, `recover` |
//! | `deploy` | `tls`, `cluster` (in `hosts`), `takeover` |
//! | `cli` | the list of commands; parsing the command line and the environment |

mod cli;
mod data;
mod deploy;
mod etcdctl;
mod flags;
mod inspect;
mod model;
mod output;
mod process;
mod session;

use std::process::exit;

use cli::Request;
use model::failure::Failure;
use output::failure_report;
use process::program;
use session::context::Context;

/// Runs the command of this process and exits. `commit` is the git commit that the version output names.
pub fn run(commit: &'static str) -> ! {
    program::set_commit(commit);
    if cli::is_v2() {
        exit(etcdctl::v2::main());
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
