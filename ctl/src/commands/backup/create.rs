//! `backup create`

use std::path::PathBuf;
use std::time::Duration;

use api::etcdserverpb::MemberListRequest;
use backup::stores::{Capture, Head, Session, Store, cluster, note, races, retention};
use clap::Args;
use client::{CallError, REFUSED};

use super::flags::To;
use crate::cluster::target::Target;
use crate::commands::context::Context;
use crate::model::failure::{Failure, explained};
use crate::output::Format;

/// The flags of `backup create`.
#[derive(Args, Debug)]
pub struct Create {
    #[command(flatten)]
    store: To,
    /// Back up only the changes since the newest backup; falls back to a full backup if that is not possible
    #[arg(long)]
    incremental: bool,
    /// Number of full backups to keep afterwards, with their incremental backups; 0 keeps all
    #[arg(long, value_name = "number", default_value_t = 0)]
    keep: usize,
    /// Directory for temporary files; by default the backup store if it is a directory, otherwise TMPDIR
    #[arg(long, value_name = "path")]
    spool_dir: Option<PathBuf>,
}

impl Create {
    /// Takes one backup and returns once it is stored durably.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(&[Format::Simple, Format::Json])?;
        let (store, encoding) = (self.store.open()?, self.store.encoding()?);
        let (session, cluster) = connect(&context.target().await?).await?;
        store.create()?;
        let directory = self.spool_dir.or_else(|| store.directory().map(PathBuf::from));
        let directory = directory.unwrap_or_else(std::env::temp_dir);
        Store::local(&directory)?.create()?;
        let mut increments_left = if self.incremental { races::RELISTS_MAX } else { 0 };
        let (entry, v2_gap) = loop {
            let (head, catalog) = Head::find(&store, cluster).await?;
            let capture = Capture {
                session: &session,
                directory: &directory,
                full_every: if increments_left > 0 { Duration::MAX } else { Duration::ZERO },
                next_timeline: catalog.next_timeline(),
                encoder: encoding.encoder(catalog.encoding(), head.as_ref())?,
            };
            let mut captured = capture.next(head.as_ref()).await?;
            captured.put(&store).await?;
            if races::is_safe(&store, &captured.head.entry).await? {
                captured.v2_gap.iter().for_each(|gap| note(gap.warning()));
                break (captured.head.entry, captured.v2_gap);
            }
            increments_left -= 1;
        };
        if let Err(error) = cluster::report(&session, &entry, Duration::ZERO, None).await {
            note(format!(
                "warning: the cluster's status will not show this backup: {}",
                explained(&error)
            ));
        }
        let mut object = entry.json();
        // Against etcd and earlier releases, the object stays equal to that of `backup list`.
        if let Some(gap @ backup::V2Gap::Withheld) = v2_gap {
            object["warnings"] = vec![gap.missing()].into();
        }
        context.printer.line(&match context.printer.format {
            Format::Json => object.to_string(),
            _ => format!("stored {entry}"),
        })?;
        Ok(retention::apply(&store, entry.line, self.keep).await?)
    }
}

/// Opens a session, and returns it with the cluster ID. If the endpoints send their clients away, as a member with a
/// full disk does, the session is with the other members. A backup of the sick member could be older than the last one.
async fn connect(target: &Target) -> Result<(Session, u64), Failure> {
    let session = Session::from(target.open().await?);
    let refusal = match cluster::header(&session).await {
        Ok(header) => return Ok((session, header.cluster_id)),
        Err(CallError::Late(reason)) if reason.contains(REFUSED) => CallError::Late(reason),
        Err(error) => return Err(error.into()),
    };
    let Some((others, cluster)) = other_members(target).await else { return Err(refusal.into()) };
    note(format!(
        "the member sends its clients to the others: taking the backup from {}",
        others.endpoints.join(",")
    ));
    let session = Session::from(others.open().await?);
    // A URL such as localhost:2379 leads elsewhere from this host.
    if cluster::header(&session).await?.cluster_id != cluster {
        return Err(refusal.into());
    }
    Ok((session, cluster))
}

/// The voters besides the responding member, and their cluster ID. A session with TLS never continues without it.
async fn other_members(target: &Target) -> Option<(Target, u64)> {
    let session = target.open().await.ok()?;
    let list = session.ask(&MemberListRequest { linearizable: false }).await.ok()?.message;
    let header = list.header?;
    let needs_tls = target.endpoints.iter().any(|endpoint| target.is_tls(endpoint));
    let others = list.members.into_iter().filter(|it| it.id != header.member_id && !it.is_learner);
    let urls = others.flat_map(|member| member.client_ur_ls);
    let endpoints: Vec<String> = urls.filter(|url| !needs_tls || target.is_tls(url)).collect();
    if endpoints.is_empty() {
        return None;
    }
    Some((Target { endpoints, ..target.clone() }, header.cluster_id))
}
