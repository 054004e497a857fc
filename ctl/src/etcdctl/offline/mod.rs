//! The commands of etcdutl: on backups, and on the files of a member that is stopped.

mod decode;
mod hashkv;

use std::path::{Path, PathBuf};

use backup::EtcdDir;
use backup::command::given;
use backup::offline::{self, Database, OfflineError};
use backup::progress;
use clap::{Args, Subcommand};

use crate::flags::{NoArgs, integer, path, wrong};
use crate::model::failure::Failure;
use crate::session::context::Context;

#[derive(Subcommand, Debug)]
pub enum Offline {
    /// Print the hash of the keys in a snapshot or a stopped member's data directory
    Hashkv(hashkv::HashKv),
    /// Print the hash of all buckets of a file in etcd's format
    Hash(Source),
    /// List the buckets of a file in etcd's format
    // `limit` would make this abbreviation of etcdutl ambiguous.
    #[command(alias = "li")]
    ListBucket(Source),
    /// Print the key-value pairs of a bucket in reverse order
    IterateBucket(IterateBucket),
}

/// A database in etcd's format.
#[derive(Args, Debug)]
pub struct Source {
    /// A snapshot, or the database or data directory of a stopped etcd
    path: PathBuf,
}

/// The arguments of `iterate-bucket`.
#[derive(Args, Debug)]
pub struct IterateBucket {
    #[command(flatten)]
    source: Source,
    /// Bucket name
    bucket: String,
    /// Maximum number of key-value pairs; 0 for all
    #[arg(long, default_value = "0", value_name = "NUMBER", value_parser = integer::<usize>)]
    limit: usize,
    /// Decode keys, leases, users and roles instead of printing raw bytes
    #[arg(long)]
    decode: bool,
}

/// The flags of `check v2store`.
#[derive(Args, Debug)]
pub struct V2Store {
    #[command(flatten)]
    nothing: NoArgs,
    /// Data directory of the stopped etcd member
    #[arg(long, value_name = "DIR", value_parser = path())]
    data_dir: PathBuf,
    /// WAL directory, if it is outside the data directory
    #[arg(long, value_name = "DIR", value_parser = path())]
    wal_dir: Option<PathBuf>,
}

impl Offline {
    /// Runs the selected command. Blocks.
    pub fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Hashkv(command) => command.run(context),
            Self::Hash(Source { path }) => {
                let database = Database::open(&path)?;
                let hash = progress::during("hashing", || database.hash())?;
                let path = database.path().display();
                Ok(context.printer.line(&format!("db path: {path}\nHash: {hash}"))?)
            }
            Self::ListBucket(Source { path }) => {
                for name in Database::open(&path)?.buckets()? {
                    context.printer.line(&String::from_utf8_lossy(&name))?;
                }
                Ok(())
            }
            Self::IterateBucket(command) => command.run(context),
        }
    }
}

/// `defrag --data-dir`. Blocks.
pub fn defragment(data_dir: &Path) -> Result<(), Failure> {
    progress::during("defragmenting", || offline::defragment(data_dir)).map_err(|error| {
        Failure::Other(format!("Failed to defragment etcd data[{}] ({error})", data_dir.display()))
    })
}

impl IterateBucket {
    fn run(self, context: &mut Context) -> Result<(), Failure> {
        let database = Database::open(&self.source.path)?;
        let mut left = if self.limit == 0 { usize::MAX } else { self.limit };
        for part in database.reversed(self.bucket.as_bytes())? {
            for (key, value) in part? {
                let decoded = self.decode.then(|| decode::fields(&self.bucket, &key, &value));
                let line = decoded.flatten().unwrap_or_else(|| decode::plain(&key, &value));
                context.printer.line(&line)?;
                left -= 1;
                if left == 0 {
                    return Ok(());
                }
            }
        }
        Ok(())
    }
}

impl V2Store {
    /// Fails if the data directory holds v2 keys. Blocks.
    pub fn run(self, context: &mut Context) -> Result<(), Failure> {
        if self.data_dir.as_os_str().is_empty() {
            return Err(wrong("--data-dir is empty (pass the data directory of a stopped etcd)"));
        }
        // Reject anything but a stopped etcd member's directory, with the same errors as the other commands.
        drop(Database::open(&self.data_dir)?);
        let found = EtcdDir::has_v2_keys(&self.data_dir, given(&self.wal_dir).as_deref());
        if found.map_err(|error| Failure::Other(error.to_string()))? {
            let text = "detected custom content in v2store (the snapshot or WAL has v2 API keys, which etcd's \
             snapshots do not include; Quorate imports them from the data directory)";
            return Err(Failure::Other(text.to_owned()));
        }
        Ok(context.printer.line("No custom content found in both v2store and WAL records.")?)
    }
}

impl From<OfflineError> for Failure {
    fn from(error: OfflineError) -> Self {
        Self::Other(error.to_string())
    }
}
