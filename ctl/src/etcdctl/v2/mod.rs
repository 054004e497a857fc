//! The commands of `ETCDCTL_API=2`, with the flags, outputs and exit codes of etcdctl 3.4.
//!
//! They share nothing with the v3 commands but the name of the program: flags, variables, error texts and exit codes
//! all differ in etcdctl too.
//!
//! - [`cli`]: the command line. [`connect`]: the connection that the flags select. [`error`]: messages and exit codes.
//! - [`keys`], [`watch`], [`members`], [`health`], [`auth`]: the commands. [`node`]: the output formats.

mod auth;
mod cli;
mod connect;
mod error;
mod health;
mod keys;
mod members;
mod node;
mod watch;

use std::ffi::OsString;

use clap::{Args, Subcommand};

use crate::output::{complain, print};
use cli::Global;
pub use cli::has_command;
use error::Error;

/// The v2 commands.
#[derive(Subcommand, Debug)]
enum Command {
    #[command(flatten)]
    Keys(keys::Keys),
    /// Print the next change of a key
    Watch(watch::Watch),
    /// Run a program for each change of a key
    ///
    /// The program gets ETCD_WATCH_ACTION, ETCD_WATCH_KEY, ETCD_WATCH_VALUE and ETCD_WATCH_MODIFIED_INDEX.
    ExecWatch(watch::ExecWatch),
    /// Check the health of every member
    ClusterHealth(health::ClusterHealth),
    /// List, add, remove and update members
    #[command(subcommand)]
    Member(members::Member),
    /// Manage the users of the v2 API
    #[command(subcommand)]
    User(auth::User),
    /// Manage the roles of the v2 API
    #[command(subcommand)]
    Role(auth::Role),
    /// Enable or disable authentication of the v2 API
    #[command(subcommand)]
    Auth(auth::Auth),
    /// Not supported: it rewrites etcd's own WAL files
    Backup(Backup),
}

/// The flags of etcdctl's `backup`, accepted so that the refusal can say what to use instead.
#[derive(Args, Debug)]
struct Backup {
    #[command(flatten)]
    ignored: Words,
    #[arg(long, aliases = ["wal-dir", "backup-dir", "backup-wal-dir"], hide = true)]
    data_dir: Option<OsString>,
    #[arg(long, hide = true)]
    with_v3: bool,
}

/// The arguments of a command. Each command checks their number itself, to give etcdctl's message.
#[derive(Args, Debug)]
pub struct Words {
    #[arg(hide = true)]
    words: Vec<OsString>,
}

impl Words {
    /// Exactly `N` arguments as text; otherwise `complaint` is the error.
    fn exactly<const N: usize>(&self, complaint: &str) -> Result<[String; N], Error> {
        let texts: Option<Vec<_>> =
            self.words.iter().map(|it| it.to_str().map(String::from)).collect();
        let texts = texts.ok_or_else(|| Error::plain("The arguments must be UTF-8"))?;
        texts.try_into().map_err(|_| Error::plain(complaint))
    }

    fn none(&self) -> Result<(), Error> {
        self.exactly::<0>("No arguments accepted").map(drop)
    }

    /// The first argument. As in etcdctl, surplus arguments are ignored.
    fn key(&self) -> Result<&OsString, Error> {
        self.words.first().ok_or_else(|| Error::arguments("key required"))
    }
}

/// Runs the command line of this process and returns its exit code.
pub fn main() -> i32 {
    let outcome = cli::read(std::env::args_os().collect()).and_then(|request| match request {
        cli::Request::Print(text) => Ok(print(&text)?),
        cli::Request::Run(global, command) => client::block_on(command.run(&global))?,
    });
    let Err(error) = outcome else { return 0 };
    if !error.text.is_empty() {
        // There is no other place to report to when stderr is closed.
        let _ = complain(&error.text);
    }
    error.code
}

impl Command {
    async fn run(self, global: &Global) -> Result<(), Error> {
        match self {
            Self::Keys(command) => command.run(global).await,
            Self::Watch(command) => until_interrupted(command.run(global)).await,
            Self::ExecWatch(command) => until_interrupted(command.run(global)).await,
            Self::ClusterHealth(command) => command.run(global).await,
            Self::Member(command) => command.run(global).await,
            Self::User(command) => command.run(global).await,
            Self::Role(command) => command.run(global).await,
            Self::Auth(command) => command.run(global).await,
            Self::Backup(_) => Err(Error::arguments(
                "backup of the v2 API is not supported, and nothing was saved; use ETCDCTL_API=3 snapshot \
                 save for v3 keys, and -o json ls --recursive for v2 keys",
            )),
        }
    }
}

/// Runs a command for which Ctrl-C is the normal way to end.
async fn until_interrupted(command: impl Future<Output = Result<(), Error>>) -> Result<(), Error> {
    tokio::select! {
        biased;
        Ok(()) = tokio::signal::ctrl_c() => Ok(()),
        outcome = command => outcome,
    }
}

/// Prints a line on stdout.
fn say(line: impl AsRef<str>) -> Result<(), Error> {
    Ok(print(&format!("{}\n", line.as_ref()))?)
}
