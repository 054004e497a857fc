//! The commands, one file for each.

mod alarm;
mod auth;
mod backup;
mod check;
mod compaction;
mod completion;
mod defrag;
mod del;
mod downgrade;
mod elect;
mod endpoint;
mod get;
mod lease;
mod lock;
mod make_mirror;
mod member;
mod migrate;
mod move_leader;
mod offline;
mod put;
mod recover;
mod role;
mod snapshot;
mod status;
mod tls;
mod txn;
mod user;
mod version;
mod watch;

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;

use bytes::Bytes;
use clap::Subcommand;

use crate::context::Context;
use crate::failure::Failure;

/// What can be done.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// Read a key, or the keys of a range
    Get(get::Get),
    /// Write a key
    ///
    /// Without a value, all of stdin is the value. Before keys and values that begin with a dash comes --.
    Put(put::Put),
    /// Delete a key, or the keys of a range
    Del(del::Del),
    /// Read and write several keys in one step, with conditions, from stdin
    ///
    /// Stdin has three parts: conditions; what to do when they hold; what to do when not. Each has one thing a line and
    /// ends with an empty line.
    ///
    /// A condition is mod("key") > "0", with create, mod, version, value or lease, and =, !=, < or >. What to do is a get,
    /// put or del with the flags that it has as a command.
    Txn(txn::Txn),
    /// Forget the history before a revision
    Compaction(compaction::Compaction),
    /// Print changes of keys as they happen
    ///
    /// Goes on until interrupted. A program behind -- is run for each change, which it finds in ETCD_WATCH_REVISION,
    /// ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE.
    ///
    /// The key may also be in ETCDCTL_WATCH_KEY, and range_end in ETCDCTL_WATCH_RANGE_END.
    Watch(watch::Watch),
    /// Leases: keys that go when nobody renews them
    #[command(subcommand)]
    Lease(lease::Lease),
    /// Take a lock, and hold it while a program runs or until interrupted
    ///
    /// The program has ETCD_LOCK_KEY and ETCD_LOCK_REV, and its exit code is ours. Without one the key of the lock is
    /// printed when it is held.
    Lock(lock::Lock),
    /// Take part in an election, or watch it
    ///
    /// With a proposal, prints it once elected, and holds the office until interrupted.
    Elect(elect::Elect),
    /// The members of the cluster
    #[command(subcommand)]
    Member(member::Member),
    /// The whole cluster on one screen, and what to do
    ///
    /// Members, leader, lag, sizes, alarms and ends of certificates. Ends with 0 when there is nothing to do.
    Status(status::Status),
    /// Each endpoint by itself: health, status, hash of its keys
    Endpoint(endpoint::Endpoint),
    /// Alarms: list them, take them back
    #[command(subcommand)]
    Alarm(alarm::Alarm),
    /// Have members give back room on their disks
    Defrag(defrag::Defrag),
    /// Hand the leadership to another member
    MoveLeader(move_leader::MoveLeader),
    /// Go back to the release before
    #[command(subcommand)]
    Downgrade(downgrade::Downgrade),
    /// Full and incremental backups in a directory or in S3, and restores to a point in time
    ///
    /// For s3:// these are read: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_ENDPOINT_URL, AWS_REGION, AWS_CA_BUNDLE and
    /// AWS_VIRTUAL_HOSTED_STYLE_REQUEST.
    #[command(subcommand)]
    Backup(backup::Backup),
    /// One backup in one file
    #[command(subcommand)]
    Snapshot(snapshot::Snapshot),
    #[command(flatten)]
    Offline(offline::Offline),
    /// Make a stopped member the only one of its cluster, when a majority is lost for good
    ///
    /// Runs quorate recover: quorate recover --help tells its flags.
    Recover(recover::Recover),
    /// Copy keys to another cluster, and go on with every change
    ///
    /// Prints every 30 s how many there were. Leases are not copied.
    MakeMirror(make_mirror::MakeMirror),
    /// Move a running cluster from etcd to Quorate or back, with its revisions, leases and users
    ///
    /// While the target does not run, saves a snapshot to start it from. Then replays every revision and reports the lag.
    /// The same command resumes. To switch, stop the clients and run it with --finish.
    Migrate(Box<migrate::Migrate>),
    /// Turn authentication on and off
    #[command(subcommand)]
    Auth(auth::Auth),
    /// Users, their passwords and roles
    #[command(subcommand)]
    User(user::User),
    /// Roles and what they may do
    #[command(subcommand)]
    Role(role::Role),
    /// Certificates for members and clients, from an authority of your own
    ///
    /// All are in one directory. Whoever has its ca.key can let anybody in: members and clients need only ca.pem.
    #[command(subcommand)]
    Tls(tls::Tls),
    /// Measure the cluster, or look into the data of a stopped etcd
    #[command(subcommand)]
    Check(check::Check),
    /// Print a script that completes commands in a shell
    ///
    /// For this session of bash: source <(quoratectl completion bash)
    Completion(completion::Completion),
    /// List the flags for all commands
    Options,
    /// Print the version
    Version(version::Version),
}

impl Command {
    /// Runs the selected command.
    ///
    /// # Errors
    /// When the command fails.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Get(command) => command.run(context).await,
            Self::Put(command) => command.run(context).await,
            Self::Del(command) => command.run(context).await,
            Self::Txn(command) => command.run(context).await,
            Self::Compaction(command) => command.run(context).await,
            Self::Watch(command) => command.run(context).await,
            Self::Lease(command) => command.run(context).await,
            Self::Lock(command) => command.run(context).await,
            Self::Elect(command) => command.run(context).await,
            Self::Member(command) => command.run(context).await,
            Self::Status(command) => command.run(context).await,
            Self::Endpoint(command) => command.run(context).await,
            Self::Alarm(command) => command.run(context).await,
            Self::Defrag(command) => command.run(context).await,
            Self::MoveLeader(command) => command.run(context).await,
            Self::Downgrade(command) => command.run(context).await,
            Self::Backup(command) => command.run(context).await,
            Self::Snapshot(command) => command.run(context).await,
            Self::Offline(command) => command.run(context),
            Self::Recover(command) => command.run(),
            Self::MakeMirror(command) => command.run(context).await,
            Self::Migrate(command) => command.run(context).await,
            Self::Auth(command) => command.run(context).await,
            Self::User(command) => command.run(context).await,
            Self::Role(command) => command.run(context).await,
            Self::Tls(command) => command.run(context),
            Self::Check(command) => command.run(context).await,
            Self::Completion(command) => command.run(context),
            Self::Options => Ok(context.printer.line(crate::cli::options().trim_end())?),
            Self::Version(command) => command.run(context),
        }
    }
}

/// The words behind a command that takes none. etcdctl lets most of them pass.
#[derive(clap::Args, Debug)]
pub struct Nothing {
    #[arg(hide = true)]
    words: Vec<OsString>,
}

impl Nothing {
    /// Rejects any positional argument.
    ///
    /// # Errors
    /// When there is an argument; `text` is the message.
    pub fn checked(&self, text: &str) -> Result<(), Failure> {
        if self.words.is_empty() { Ok(()) } else { Err(wrong(text)) }
    }
}

/// An error for invalid arguments.
fn wrong(text: impl Into<String>) -> Failure {
    Failure::Arguments(text.into())
}

/// A key or value, as it was typed.
fn bytes(word: OsString) -> Bytes {
    word.into_vec().into()
}
