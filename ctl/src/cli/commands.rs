//! The top-level commands, and their dispatch.

use clap::Subcommand;

use super::tool;
use crate::data::{backup, limit, migrate, recover};
use crate::deploy::{hosts, takeover, tls};
use crate::etcdctl::{
    alarm, auth, check, compaction, defrag, del, downgrade, elect, endpoint, get, lease, lock,
    make_mirror, member, move_leader, offline, put, role, snapshot, txn, user, watch,
};
use crate::inspect::{audit, status, top, usage};
use crate::model::failure::Failure;
use crate::session::context::Context;

// The aliases are etcdctl's abbreviations that our additional commands would make ambiguous.
/// The top-level commands.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// Read a key or a range of keys
    Get(get::Get),
    /// Write a key
    ///
    /// Without a value argument, the value is read from stdin. Put -- before keys and values that begin with a dash.
    Put(put::Put),
    /// Delete a key or a range of keys
    Del(del::Del),
    /// Run a transaction read from stdin
    ///
    /// The input has three sections: comparisons, success requests and failure requests. Each section has one item per
    /// line and ends with an empty line.
    ///
    /// A comparison looks like mod("key") > "0", with create, mod, version, value or lease, and =, !=, < or >. A
    /// request is a get, put or del with that command's flags.
    #[command(alias = "t")]
    Txn(txn::Txn),
    /// Compact the key history before a revision
    #[command(aliases = ["co", "com", "comp"])]
    Compaction(compaction::Compaction),
    /// Watch keys and print their changes
    ///
    /// Runs until interrupted. A program given after -- is run for each event, with ETCD_WATCH_REVISION,
    /// ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE set.
    ///
    /// The key can also be set in ETCDCTL_WATCH_KEY, and range_end in ETCDCTL_WATCH_RANGE_END.
    Watch(watch::Watch),
    /// Grant, renew, revoke and list leases
    #[command(subcommand)]
    Lease(lease::Lease),
    /// Acquire a lock and hold it while a program runs, or until interrupted
    ///
    /// The program gets ETCD_LOCK_KEY and ETCD_LOCK_REV, and this command exits with the program's exit code. Without a
    /// program, the lock's key is printed once the lock is acquired.
    Lock(lock::Lock),
    /// Campaign in or observe a leader election
    ///
    /// With a proposal, prints the proposal once elected and stays leader until interrupted.
    Elect(elect::Elect),
    /// Add, remove, update, promote and list members
    #[command(subcommand)]
    Member(member::Member),
    /// Show the cluster's status and recommended actions
    ///
    /// Shows members, leader, lag, database sizes, alarms and certificate expiry. Exits with 0 if no action is needed.
    Status(status::Status),
    /// Set up and operate a cluster on plain hosts, over ssh
    #[command(subcommand)]
    Cluster(Box<hosts::Cluster>),
    /// Show which prefixes and keys take the most space, like du
    ///
    /// The member adds up the sizes, so no value is transferred. Only keys that the user may read are counted. LIVE is
    /// the size of the current versions. HISTORY is the size of older versions and deletions, which a compaction frees.
    Usage(usage::Usage),
    /// Show which clients and prefixes cause the most load, like top
    ///
    /// Adds up the last minute of all members. TIME is the sum of the requests' latencies. Needs the root role while
    /// authentication is enabled.
    Top(top::Top),
    /// Limit the size of a prefix, or the load of a user or address
    ///
    /// Limits are stored in the cluster and apply without a restart. Needs the root role while authentication is
    /// enabled.
    #[command(subcommand)]
    Limit(limit::LimitCommand),
    /// Search the members' audit logs, for example for who deleted a key
    ///
    /// Reads files written by --audit-log, also compressed ones, and prints the matching requests in order of time. Each
    /// member logs the requests that it serves, so give the files of all members. The file - is stdin.
    Audit(audit::Audit),
    /// Query each endpoint's health, status or key hash
    Endpoint(endpoint::Endpoint),
    /// List and clear alarms
    #[command(subcommand)]
    Alarm(alarm::Alarm),
    /// Defragment members to release disk space
    Defrag(defrag::Defrag),
    /// Transfer leadership to another member
    MoveLeader(move_leader::MoveLeader),
    /// Downgrade the cluster to the previous minor version
    #[command(subcommand)]
    Downgrade(downgrade::Downgrade),
    /// Manage full and incremental backups in a directory or S3, with point-in-time restore
    ///
    /// For s3://, these environment variables are read: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_ENDPOINT_URL,
    /// AWS_REGION, AWS_CA_BUNDLE and AWS_VIRTUAL_HOSTED_STYLE_REQUEST.
    #[command(subcommand)]
    Backup(backup::Backup),
    /// Save, restore and inspect snapshot files
    #[command(subcommand, alias = "s")]
    Snapshot(snapshot::Snapshot),
    #[command(flatten)]
    Offline(offline::Offline),
    /// Recover from permanent quorum loss by making a stopped member a single-member cluster
    ///
    /// Runs quorate recover; see quorate recover --help for the flags.
    Recover(recover::Recover),
    /// Continuously mirror keys to another cluster
    ///
    /// Prints the number of mirrored keys every 30 s. Leases are not copied.
    MakeMirror(make_mirror::MakeMirror),
    /// Migrate a running cluster from etcd to Quorate or back, with its revisions, leases and users
    ///
    /// If the target is not running, saves a snapshot to start it from. Then replays every revision and reports the
    /// lag. Rerun the same command to resume. To switch over, stop the clients and run it with --finish.
    Migrate(Box<migrate::Migrate>),
    /// Replace the etcd of Bitnami's Helm chart with Quorate, or go back, while clients keep running
    ///
    /// Saves a snapshot, runs the command after -- with the rollout held, shrinks the cluster to one member, converts
    /// that member, and grows the cluster again. Rerun the same command to resume. Needs kubectl.
    Takeover(takeover::Takeover),
    /// Enable or disable authentication
    #[command(subcommand, alias = "au")]
    Auth(auth::Auth),
    /// Manage users, their passwords and roles
    #[command(subcommand, aliases = ["u", "us"])]
    User(user::User),
    /// Manage roles and their permissions
    #[command(subcommand, alias = "r")]
    Role(role::Role),
    /// Create member and client certificates with a private CA
    ///
    /// All files are kept in one directory. Keep ca.key secret: it can issue certificates that the cluster trusts.
    /// Members and clients need only ca.pem from the CA.
    #[command(subcommand)]
    Tls(tls::Tls),
    /// Benchmark the cluster, or check a stopped etcd member's data
    #[command(subcommand)]
    Check(check::Check),
    /// Print a shell completion script
    ///
    /// For the current bash session: source <(quoratectl completion bash)
    Completion(tool::Completion),
    /// List the global flags
    Options,
    /// Print the version
    Version(tool::Version),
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
            Self::Cluster(command) => command.run(context).await,
            Self::Usage(command) => command.run(context).await,
            Self::Top(command) => command.run(context).await,
            Self::Limit(command) => command.run(context).await,
            Self::Audit(command) => command.run(context),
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
            Self::Takeover(command) => command.run(context).await,
            Self::Auth(command) => command.run(context).await,
            Self::User(command) => command.run(context).await,
            Self::Role(command) => command.run(context).await,
            Self::Tls(command) => command.run(context).await,
            Self::Check(command) => command.run(context).await,
            Self::Completion(command) => command.run(context),
            Self::Options => Ok(context.printer.line(crate::flags::options().trim_end())?),
            Self::Version(command) => command.run(context),
        }
    }
}
