//! How a store is named on the command line.

use backup::stores::{Error, Store};
use clap::Args;

/// The backup store to write to.
#[derive(Args, Debug)]
pub struct To {
    /// Backup store: a directory, or s3://bucket/prefix
    #[arg(long, value_name = "store")]
    to: String,
    #[command(flatten)]
    access: Access,
}

/// The backup store to read from.
#[derive(Args, Debug)]
pub struct Origin {
    /// Backup store: a directory, or s3://bucket/prefix
    #[arg(long, value_name = "store")]
    from: String,
    #[command(flatten)]
    access: Access,
}

#[derive(Args, Debug)]
struct Access {
    /// If AWS_ACCESS_KEY_ID is not set, use the IAM role of this instance, task or pod
    #[arg(long)]
    instance_credentials: bool,
}

impl To {
    /// Opens the store given by `--to`.
    pub fn open(&self) -> Result<Store, Error> {
        Store::open(&self.to, self.access.instance_credentials)
    }
}

impl Origin {
    /// Opens the store given by `--from`.
    pub fn open(&self) -> Result<Store, Error> {
        Store::open(&self.from, self.access.instance_credentials)
    }
}
