//! A server under test and the path of its program.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde::Serialize;

use crate::compare::fetch;
use crate::compare::options::Options;

/// Who takes part. The order is that of the table's columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum ServerKind {
    /// Quorate.
    Ours,
    /// An earlier build of Quorate; takes part when its program is given.
    #[value(skip)]
    Earlier,
    /// etcd 3.4: weak at reads and transactions, frugal otherwise.
    Etcd34,
    /// etcd 3.5: the quickest etcd in most cases.
    Etcd35,
    /// One more release of etcd; takes part when its program is given.
    #[value(skip)]
    OtherEtcd,
}

impl ServerKind {
    /// Head of the column.
    pub fn label(self) -> &'static str {
        match self {
            Self::Ours => "ours",
            Self::Earlier => "earlier",
            Self::Etcd34 => "etcd 3.4",
            Self::Etcd35 => "etcd 3.5",
            Self::OtherEtcd => "other etcd",
        }
    }

    /// Whether this is an etcd release, and so a baseline.
    pub fn is_etcd(self) -> bool {
        !matches!(self, Self::Ours | Self::Earlier)
    }
}

/// A server program that was found and can be run.
#[derive(Clone, Debug)]
pub struct Server {
    /// Which of the compared servers this is.
    pub kind: ServerKind,
    /// The path of the server's executable.
    pub program: PathBuf,
    /// The first line of the server's `--version` output.
    pub version: String,
}

impl Server {
    /// Finds the program and asks for its version.
    ///
    /// # Errors
    /// When the program is missing; the message names the option that sets its path.
    pub fn find(kind: ServerKind, options: &Options) -> Result<Self> {
        let (program, option) = match kind {
            ServerKind::Ours => (options.ours.clone(), "--ours"),
            ServerKind::Earlier => (options.earlier.clone().unwrap_or_default(), "--earlier"),
            ServerKind::OtherEtcd => {
                (options.other_etcd.clone().unwrap_or_default(), "--other-etcd")
            }
            ServerKind::Etcd34 => (options.etcd34.clone(), "--etcd34"),
            ServerKind::Etcd35 => match &options.etcd35 {
                Some(program) => (program.clone(), "--etcd35"),
                None => (fetch::etcd35()?, "--etcd35"),
            },
        };
        let version = version(&program).with_context(|| {
            let name = kind.label();
            let list = if options.servers.contains(&kind) { " of --servers" } else { "" };
            format!("{name} not found: pass its binary with {option}, or leave it out{list}")
        })?;
        Ok(Self { kind, program, version })
    }
}

fn version(program: &Path) -> Result<String> {
    let asked = Command::new(program).arg("--version").output();
    let asked = asked.with_context(|| format!("cannot run {}", program.display()))?;
    ensure!(asked.status.success(), "{} --version: {}", program.display(), asked.status);
    let text = String::from_utf8_lossy(&asked.stdout);
    Ok(text.lines().next().unwrap_or("unknown").to_owned())
}
