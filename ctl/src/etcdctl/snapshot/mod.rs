//! `snapshot`

mod file;
mod inspect;

use std::path::PathBuf;

use api::etcdserverpb::SnapshotResponse;
use api::v2_backup::{V2Query, V2Request};
use backup::command::RestoreFlags;
use backup::progress;
use backup::{BackupFile, V2Gap};
use clap::{Args, Subcommand};
use client::{CallError, Method, encode};
use prost::Message;
use tokio::time::{Instant, timeout};

use crate::flags::{NO_TIMEOUT, wrong};
use crate::model::failure::{Failure, without_errno};
use crate::output::complain;
use crate::process::program::usage;
use crate::session::Session;
use crate::session::context::Context;
use crate::session::target::Target;
pub use file::PartialFile;
use inspect::Inspect;

/// The subcommands of `snapshot`.
#[derive(Subcommand, Debug)]
pub enum Snapshot {
    /// Save a snapshot of one member to a file
    Save(Save),
    /// Restore a member's data directory from an etcd or Quorate snapshot
    Restore(Box<RestoreFlags>),
    /// Print the hash, revision, key count and size of a snapshot file
    Status(Inspect),
}

/// Saves a snapshot in etcd's file format. The file appears only once it is complete.
#[derive(Args, Debug)]
#[command(override_usage = usage("snapshot save [flags] <file>"))]
pub struct Save {
    #[arg(hide = true)]
    words: Vec<PathBuf>,
}

impl Snapshot {
    /// Runs the selected `snapshot` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Save(command) => command.run(context).await,
            Self::Restore(flags) => {
                let restore = backup::command::Snapshot::Restore(*flags);
                let restored = progress::during("restoring", || restore.run_with_warnings());
                let (told, warnings) =
                    restored.map_err(|error| Failure::Other(error.to_string()))?;
                context.printer.line(told.trim_end())?;
                if crate::output::failure_report::is_requested() {
                    context.printer.line(&serde_json::json!(warnings).to_string())?;
                }
                Ok(())
            }
            Self::Status(command) => command.run(context),
        }
    }
}

impl Save {
    async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let [path] = &self.words[..] else {
            return Err(wrong("snapshot save expects one argument"));
        };
        let target = context.target().await?;
        if target.endpoints.len() > 1 {
            let text = "snapshot must be requested to one selected node, not multiple";
            let endpoints = target.endpoints.join(" ");
            return Err(Failure::Interrupted(format!("{text} [{endpoints}] (see --endpoints)")));
        }
        let part =
            PartialFile::create(path).map_err(|error| Failure::Interrupted(error.to_string()))?;
        let session = log_in(&target).await?;
        // A snapshot has no timeout unless `--command-timeout` is given.
        let limit = context.global.command_timeout.unwrap_or(NO_TIMEOUT);
        let version = timeout(limit, fetch(&session, part)).await;
        let version = version.unwrap_or_else(|_| {
            let text =
                CallError::Late("the snapshot did not finish within --command-timeout".into());
            Err(Failure::Interrupted(text.to_string()))
        })?;
        let v2 = BackupFile::open(path).and_then(|file| file.v2_header());
        if let Some(gap) = v2.ok().and_then(|header| V2Gap::of(header.as_ref())) {
            complain(gap.warning())?;
        }
        context.printer.line(&format!("Snapshot saved at {}", path.display()))?;
        if !version.is_empty() {
            context.printer.line(&format!("Server version {version}"))?;
        }
        Ok(())
    }
}

/// Opens a session. A member without a quorum serves snapshots but cannot check a password, so the error for a login
/// that times out names the remaining way.
async fn log_in(target: &Target) -> Result<Session, Failure> {
    let session = Target { login: None, ..target.clone() }.open().await?;
    let Some(login) = &target.login else { return Ok(session) };
    let started = Instant::now();
    let Err(failure) = session.login(login, target.dial_max).await else { return Ok(session) };
    let is_late = started.elapsed() >= target.dial_max;
    let can_connect = async { target.is_reachable().await.unwrap_or(false) };
    if is_late && timeout(target.dial_max, can_connect).await.unwrap_or(false) {
        return Err(Failure::Connection(
            "the login timed out: a member cannot check a password without a quorum; on the member's machine, \
             run quorate admin snapshot FILE, which needs neither"
                .to_owned(),
        ));
    }
    Err(failure)
}

/// Downloads a snapshot into `part`. Returns its storage version, which is empty for members older than 3.6.
pub async fn fetch(session: &Session, part: PartialFile) -> Result<String, Failure> {
    fetch_with(session, part, V2Query::with_login(session.v2_login.as_ref())).await
}

/// As [`fetch`], with the given request for v2 data.
pub async fn fetch_with(
    session: &Session,
    part: PartialFile,
    query: V2Query,
) -> Result<String, Failure> {
    let way = |error: CallError| Failure::mid_operation(&error);
    let written = |error: std::io::Error| {
        Failure::Interrupted(format!(
            "cannot write the snapshot: {}",
            without_errno(&error.to_string())
        ))
    };
    let mut stream = session.stream(Method::Snapshot).await.map_err(way)?;
    stream.send(encode(&V2Request::from(query))).map_err(way)?;
    stream.finish().map_err(way)?;
    let (mut part, mut bar, mut version) = (part.writer(), None, String::new());
    while let Some(message) = stream.next().await.map_err(way)? {
        let piece = SnapshotResponse::decode(message);
        let piece = piece.map_err(|_| way(CallError::Reply("cannot decode the response")))?;
        let bytes = piece.blob.len() as u64;
        bar.get_or_insert_with(|| progress::bytes(bytes + piece.remaining_bytes)).inc(bytes);
        version = piece.version;
        if !part.write(piece.blob).await {
            break;
        }
    }
    part.finish()
        .await
        .map_err(written)?
        .map_err(|error| Failure::Interrupted(error.to_string()))?;
    bar.iter().for_each(|bar| bar.finish_and_clear());
    Ok(version)
}
