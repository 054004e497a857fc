//! How a store is named and accessed on the command line.

use std::path::PathBuf;
use std::time::Duration;

use backup::stores::{Access, EncodingChoice, Error, Headroom, Identities, Recipients, Store};
use clap::{Args, ValueEnum};

use crate::flags::duration;

/// How long a command that has no spool retries a failing request.
const RETRY_FOR: Duration = Duration::from_secs(180);

/// The backup store to write to.
#[derive(Args, Debug)]
pub struct To {
    /// Backup store: a directory, s3://bucket/prefix, az://container/prefix or gs://bucket/prefix
    #[arg(long, value_name = "store")]
    to: String,
    /// Compression of new backups; by default that of the newest backup, or zstd in a new store
    #[arg(long, value_name = "method")]
    compression: Option<Compression>,
    /// Encrypt to this age public key, or to the keys in this file; may be repeated; none stops encrypting a store
    #[arg(long, value_name = "key", conflicts_with = "compression")]
    encrypt_to: Vec<String>,
    /// Disk space that backups leave free, deleting old ones early unless --keep is 0; by default up to 1 GiB plus 1.5 times the database; 0 turns this off
    #[arg(long, value_name = "bytes", value_parser = size::of_flag)]
    min_free_bytes: Option<u64>,
    #[command(flatten)]
    access: AccessFlags,
}

/// The backup store to read from.
#[derive(Args, Debug)]
pub struct Origin {
    /// Backup store: a directory, s3://bucket/prefix, az://container/prefix or gs://bucket/prefix
    #[arg(long, value_name = "store")]
    from: String,
    /// File with an age private key, for encrypted backups; may be repeated; QUORATE_BACKUP_IDENTITY may hold the key instead
    #[arg(long, value_name = "path")]
    identity_file: Vec<PathBuf>,
    #[command(flatten)]
    access: AccessFlags,
}

#[derive(Args, Debug)]
struct AccessFlags {
    /// If the environment has no credentials, use those of this cloud instance
    #[arg(long)]
    instance_credentials: bool,
    /// How long to retry a failing request to a bucket; by default 3m, or 3s for backup run, which then uses its spool
    #[arg(long, value_name = "duration", value_parser = duration)]
    retry_for: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Compression {
    Zstd,
    None,
}

impl To {
    /// Opens the store given by `--to`.
    pub fn open(&self) -> Result<Store, Error> {
        self.open_retrying_for(RETRY_FOR)
    }

    /// As [`Self::open`], with another default for `--retry-for`.
    pub fn open_retrying_for(&self, default: Duration) -> Result<Store, Error> {
        let headroom = self.min_free_bytes.map_or(Headroom::Automatic, Headroom::Bytes);
        Ok(Store::open(&self.to, self.access.with_default(default))?.with_headroom(headroom))
    }

    /// Checks the public keys that are not given as files.
    pub fn check_inline_keys(&self) -> Result<(), Error> {
        for key in self.encrypt_to.iter().filter(|value| value.starts_with("age1")) {
            Recipients::parse(std::slice::from_ref(key))?;
        }
        Ok(())
    }

    /// Reads the public keys.
    pub fn encoding(&self) -> Result<EncodingChoice, Error> {
        let recipients = match &self.encrypt_to[..] {
            [] => None,
            [word] if word == "none" => Some(None),
            keys => Some(Some(Recipients::parse(keys)?)),
        };
        let is_compressed = self.compression.map(|method| method == Compression::Zstd);
        Ok(EncodingChoice { is_compressed, recipients })
    }
}

impl Origin {
    /// Opens the store given by `--from`, with the private keys.
    pub fn open(&self) -> Result<Store, Error> {
        let store = Store::open(&self.from, self.access.with_default(RETRY_FOR))?;
        Ok(store.with_identities(Identities::read(&self.identity_file)?))
    }
}

impl AccessFlags {
    fn with_default(&self, retry_for: Duration) -> Access {
        let retry_for = self.retry_for.unwrap_or(retry_for);
        Access { may_ask_instance: self.instance_credentials, retry_for }
    }
}
