//! `backup create`

use std::path::PathBuf;
use std::time::Duration;

use api::etcdserverpb::MemberListRequest;
use backup::stores::{
    Capture, Captured, EncodingChoice, Error, Head, Session, SpaceGuard, Store, cluster, note,
    races, retention,
};
use clap::Args;
use serde_json::json;

use super::flags::To;
use crate::model::failure::{Failure, explained};
use crate::output::Format;
use crate::session::context::Context;
use crate::session::target::Target;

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
        let mut space = SpaceGuard::new(&store, self.keep, None);
        space.observe(&session).await;
        let mut job = Job { store, session, cluster, directory, encoding, space };
        let stored = job.back_up(self.incremental).await;
        let is_stopped = stored.as_ref().is_err_and(Error::is_lack_of_space);
        let outcome = match stored {
            Ok(captured) => job.finish(captured, self.keep, context).await,
            Err(error) => Err(error.into()),
        };
        if let Err(error) = job.space.restore_reserve(&job.store).await {
            note(format!("warning: cannot delete old backups to free disk space: {error}"));
        }
        // Without retention this is a single backup, whose disk says nothing about the regular ones.
        if self.keep > 0 && (outcome.is_ok() || is_stopped) {
            job.space.report(&job.session, is_stopped, None).await;
        }
        outcome
    }
}

/// One backup from a cluster to a store.
struct Job {
    store: Store,
    session: Session,
    cluster: u64,
    /// For temporary files.
    directory: PathBuf,
    encoding: EncodingChoice,
    space: SpaceGuard,
}

impl Job {
    /// Tries again if old chains had to be deleted first, or if another process has begun a chain meanwhile.
    async fn back_up(&mut self, is_incremental: bool) -> Result<Captured, Error> {
        for _ in 0..races::RELISTS_MAX {
            match self.attempt(is_incremental).await {
                Ok(captured) => {
                    if races::is_safe(&self.store, &captured.head.entry).await? {
                        return Ok(captured);
                    }
                }
                Err(error) => match self.space.make_space_after(&self.store, &error).await {
                    Ok(has_freed_space) if has_freed_space => {}
                    // Nothing can be deleted until a full backup replaces the damaged one.
                    Err(Error::Damaged { .. }) => break,
                    _ => return Err(error),
                },
            }
        }
        self.attempt(false).await
    }

    async fn attempt(&mut self, is_incremental: bool) -> Result<Captured, Error> {
        let (head, catalog) = Head::find(&self.store, self.cluster).await?;
        let is_full = self.space.needs_new_chain(&self.store, &catalog) || !is_incremental;
        let capture = Capture {
            session: &self.session,
            directory: &self.directory,
            headroom: self.store.headroom(),
            full_every: if is_full { Duration::ZERO } else { Duration::MAX },
            next_timeline: catalog.next_timeline(),
            encoder: self.encoding.encoder(catalog.encoding(), head.as_ref())?,
        };
        let mut captured = capture.next(head.as_ref()).await?;
        self.space.put(&self.store, &mut captured).await?;
        Ok(captured)
    }

    /// Reports and prints the stored backup, and applies retention.
    async fn finish(
        &self,
        captured: Captured,
        keep: usize,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let (entry, v2_gap) = (captured.head.entry, captured.v2_gap);
        v2_gap.iter().for_each(|gap| note(gap.warning()));
        if let Err(error) = cluster::report(&self.session, &entry, Duration::ZERO, None).await {
            note(format!(
                "warning: the cluster's status will not show this backup: {}",
                explained(&error)
            ));
        }
        let mut created = entry.description();
        // Against etcd, the object stays equal to that of `backup list`.
        if let Some(gap @ backup::V2Gap::Withheld) = v2_gap {
            created.warnings.push(gap.missing().to_owned());
        }
        context.printer.line(&match context.printer.format {
            Format::Json => json!(created).to_string(),
            _ => format!("stored {entry}"),
        })?;
        Ok(retention::apply(&self.store, entry.line, keep).await?)
    }
}

/// Opens a session, and returns it with the cluster ID. If the endpoints send their clients away, as a member with a
/// full disk does, the session is with the other members, unless they cannot serve. A sick member may fail to write a
/// snapshot.
async fn connect(target: &Target) -> Result<(Session, u64), Failure> {
    let session = Session::from(target.open().await?);
    session.set_alternative_known(true);
    let header = cluster::header(&session).await;
    session.set_alternative_known(false);
    let header = match header {
        Err(error) if error.is_timeout_after_refusal() => match connect_to_others(target).await {
            Some(connected) => return Ok(connected),
            None => cluster::header(&session).await?,
        },
        header => header?,
    };
    Ok((session, header.cluster_id))
}

/// As [`connect`], with the voters besides the responding member. `None` if they do not serve.
async fn connect_to_others(target: &Target) -> Option<(Session, u64)> {
    let (others, cluster) = other_members(target).await?;
    let session = Session::from(others.open().await.ok()?);
    // A URL such as localhost:2379 leads elsewhere from this host.
    if cluster::header(&session).await.ok()?.cluster_id != cluster {
        return None;
    }
    note(format!(
        "the member sends its clients to the others: taking the backup from {}",
        others.endpoints.join(",")
    ));
    Some((session, cluster))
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
