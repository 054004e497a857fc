//! `make-mirror`

mod batch;
mod copy;

use std::path::PathBuf;

use clap::{ArgAction, Args};

use super::wrong;
use crate::cli::{number, path, switch};
use crate::context::Context;
use crate::failure::Failure;
use crate::password;
use crate::program::usage;
use crate::target::{Target, files};
use copy::Copying;

/// Which keys, and where to.
#[derive(Args, Debug)]
#[command(override_usage = usage("make-mirror [flags] <endpoint of the other cluster>"))]
pub struct MakeMirror {
    #[arg(hide = true)]
    words: Vec<String>,
    /// Only keys that begin so
    #[arg(long, default_value = "", value_name = "PREFIX")]
    prefix: String,
    /// Copy no keys that are there, only changes from this revision on
    #[arg(long, default_value = "0", value_parser = number, value_name = "REVISION")]
    rev: i64,
    /// Changes in one transaction; what the other cluster takes
    #[arg(long, default_value = "128", value_name = "COUNT")]
    max_txn_ops: usize,
    /// What they begin with there, instead of --prefix
    #[arg(long, default_value = "", value_name = "PREFIX")]
    dest_prefix: String,
    /// Without --prefix there
    #[arg(long)]
    no_dest_prefix: bool,
    /// Certificate to show there
    #[arg(long, value_name = "FILE", value_parser = path())]
    dest_cert: Option<PathBuf>,
    /// Its key
    #[arg(long, value_name = "FILE", value_parser = path())]
    dest_key: Option<PathBuf>,
    /// Authorities that vouch for the members there
    #[arg(long, value_name = "FILE", value_parser = path())]
    dest_cacert: Option<PathBuf>,
    /// No TLS there, unless certificates are named
    #[arg(long, action = ArgAction::Set, default_value = "true", value_name = "BOOL")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(value_parser = switch)]
    dest_insecure_transport: bool,
    /// Who is asking there
    #[arg(long, default_value = "", value_name = "NAME[:PASSWORD]")]
    dest_user: String,
    /// The password there
    #[arg(long, value_name = "PASSWORD")]
    dest_password: Option<String>,
}

impl MakeMirror {
    /// Mirrors keys until an error occurs.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let [destination] = &self.words[..] else {
            return Err(wrong("make-mirror takes one destination argument"));
        };
        if self.no_dest_prefix && !self.dest_prefix.is_empty() {
            return Err(super::get::both("--dest-prefix", "--no-dest-prefix"));
        }
        if self.max_txn_ops == 0 {
            return Err(wrong("--max-txn-ops is at least 1"));
        }
        let here = context.target().await?;
        let there = self.destination(destination, &here)?.open().await?;
        let prefix = match self.dest_prefix.as_str() {
            "" if !self.no_dest_prefix => self.prefix.clone(),
            other => other.to_owned(),
        };
        let copying = Copying {
            from: here.open().await?,
            to: there,
            prefix: self.prefix.into(),
            new_prefix: prefix.into(),
            changes_max: self.max_txn_ops,
        };
        copying.run(self.rev, &mut context.printer).await
    }

    fn destination(&self, endpoint: &str, here: &Target) -> Result<Target, Failure> {
        let files = files(&self.dest_cert, &self.dest_key, &self.dest_cacert)?;
        let named = files.ca.is_some() || files.cert_and_key.is_some();
        let password = self.dest_password.as_deref();
        Ok(Target {
            endpoints: vec![endpoint.to_owned()],
            files,
            secure: named || !self.dest_insecure_transport,
            login: password::login(&self.dest_user, password, "Destination Password: ")?,
            token: None,
            ..here.clone()
        })
    }
}
