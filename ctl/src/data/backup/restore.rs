//! `backup restore`

use std::path::{Path, PathBuf};

use backup::command::MemberFlags;
use backup::progress;
use backup::stores::{Download, Downloaded, Entry, Error, Headroom, Selection, note};
use backup::{PointInTime, UNKNOWN_LEASE_TTL_S};
use clap::{Args, Command, FromArgMatches};
use json_types::quoratectl::{Backup, Loss, Restored};
use serde_json::json;

use super::flags::Origin;
use super::into_cluster::{self, IntoClusterFlags, Options};
use crate::model::failure::Failure;
use crate::output::Format;
use crate::session::context::Context;

/// The flags of `backup restore`.
#[derive(Args, Debug)]
pub struct Restore {
    #[command(flatten)]
    store: Origin,
    #[command(flatten)]
    selection: Selection,
    /// Directory for downloaded backups; by default on the disk of the data directory, TMPDIR with --into-cluster, or an unencrypted directory store itself with --undo
    #[arg(long, value_name = "path")]
    spool_dir: Option<PathBuf>,
    #[command(flatten)]
    member: MemberFlags,
    #[command(flatten)]
    into_cluster: IntoClusterFlags,
}

impl Restore {
    /// Restores a backup. Writes nothing until every checksum has been verified.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(&[Format::Simple, Format::Json])?;
        match self.into_cluster.options()? {
            Some(options) => self.restore_keys(&options, context).await,
            None => self.restore_directory(context).await,
        }
    }

    async fn restore_keys(&self, options: &Options, context: &mut Context) -> Result<(), Failure> {
        if self.member != default_member_flags() {
            let text = "--into-cluster creates no data directory; remove --data-dir and the other flags of snapshot restore";
            return Err(Failure::Arguments(text.to_owned()));
        }
        let (mut store, mut place) = (self.store.open()?, self.spool_dir.clone());
        let mut selection = &self.selection;
        let whole_chains = Selection::default();
        if options.is_undo {
            if selection.names_a_backup() {
                let text = "--undo chooses the backup itself; remove --id, --time, --line and --cluster-id";
                return Err(Failure::Arguments(text.to_owned()));
            }
            selection = &whole_chains;
            // This runs beside a member, often on its disk.
            store = store.with_headroom(Headroom::Automatic);
            // Decrypted data must not reach the store.
            if place.is_none()
                && !store.catalog().await?.entries.iter().any(|it| it.encoding.is_encrypted())
            {
                place = store.directory().map(PathBuf::from);
            }
        }
        let place = place.unwrap_or_else(std::env::temp_dir);
        let download = Download {
            store,
            directory: nearest_directory(&place),
            selection,
            skip_hash_check: false,
        };
        into_cluster::run(options, &download, self.selection.revision, context).await
    }

    async fn restore_directory(&self, context: &mut Context) -> Result<(), Failure> {
        let failed = |error: backup::RestoreError| Failure::Other(error.to_string());
        let mut restore = self.member.restore(PathBuf::new()).map_err(failed)?;
        restore.check_directories().map_err(failed)?;
        let place = self.spool_dir.as_ref().unwrap_or(&restore.data_dir);
        let download = Download {
            store: self.store.open()?,
            directory: nearest_directory(place),
            selection: &self.selection,
            skip_hash_check: restore.skip_hash_check,
        };
        let catalog = download.store.catalog().await?;
        let (wanted, Downloaded { last, mut full, mut increments }) =
            download.best(&catalog).await?;
        let v2 = download.store.manifest(&last).await.ok().and_then(|manifest| manifest.v2);
        let revision = self.selection.revision.unwrap_or(last.revision);
        restore.file = full.path().map_err(Error::from)?;
        let increments = increments.path().map_err(Error::from)?;
        let (earlier_id, earlier_leases) =
            download.earlier_leases(&catalog, &last).await.unwrap_or_default();
        let point = PointInTime { increments, revision, earlier_leases, id: last.id ^ earlier_id };
        let restored = progress::during("restoring", || restore.run_to(Some(&point)));
        let restored = restored.map_err(failed)?;

        let unknown_leases = restored.unknown_leases.iter().copied().map(report_lease).collect();
        let mut warnings = restored.warnings.clone();
        warnings.extend(self.selection.age_warning(&wanted));
        warnings.iter().for_each(|warning| note(format!("warning: {warning}")));
        let report = Restored {
            backup: Backup { warnings, ..Entry { revision, ..last }.description() },
            restored_revision: restored.revision,
            restored_cluster_id: format!("{:x}", restored.cluster),
            v2_index: v2.map(|mark| mark.index).filter(|index| *index > 0),
            unknown_leases,
            lost: report_loss(&last, &wanted),
        };
        Ok(context.printer.line(&match context.printer.format {
            Format::Json => json!(report).to_string(),
            _ => format!(
                "{}from {last} of timeline {}",
                self.member.summary(&restored),
                last.line.number
            ),
        })?)
    }
}

fn nearest_directory(path: &Path) -> &Path {
    path.ancestors().find(|it| it.is_dir()).unwrap_or(Path::new("."))
}

fn default_member_flags() -> MemberFlags {
    let matches = MemberFlags::augment_args(Command::new("restore")).get_matches_from(["restore"]);
    MemberFlags::from_arg_matches(&matches).expect("no member flag is required")
}

/// Warns of the revisions that are lost if `used` is older than `wanted`.
pub fn report_loss(used: &Entry, wanted: &Entry) -> Option<Loss> {
    if used >= wanted {
        return None;
    }
    let (after_revision, after_time) = (used.revision, used.time());
    let (to_revision, to_time) = (wanted.revision, wanted.time());
    note(format!(
        "warning: lost all changes after revision {after_revision} ({after_time}) up to revision {to_revision} \
         ({to_time})"
    ));
    Some(Loss { after_revision, to_revision, after_time, to_time })
}

/// Warns that a lease's TTL is unknown and a default is used.
pub fn report_lease(id: i64) -> String {
    note(format!("warning: the TTL of lease {id:016x} is unknown; using {UNKNOWN_LEASE_TTL_S} s"));
    format!("{id:016x}")
}
