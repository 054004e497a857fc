//! `backup export`

use std::path::{Path, PathBuf};

use backup::progress;
use backup::stores::{Download, Downloaded, Entry, Error, Selection, export, note};
use backup::{BackupFile, PointInTime, V2Gap};
use clap::Args;
use json_types::quoratectl::{Backup, Exported};
use serde_json::json;

use super::flags::Origin;
use super::restore::{report_lease, report_loss};
use crate::model::failure::Failure;
use crate::output::Format;
use crate::session::context::Context;

/// The flags of `backup export`.
#[derive(Args, Debug)]
pub struct Export {
    /// Snapshot file to create
    #[arg(value_name = "file")]
    file: PathBuf,
    #[command(flatten)]
    store: Origin,
    #[command(flatten)]
    selection: Selection,
}

impl Export {
    /// Writes the selected backup as an etcd snapshot, neither compressed nor encrypted.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(&[Format::Simple, Format::Json])?;
        let (output, name) =
            (std::path::absolute(&self.file).map_err(Error::from)?, self.file.display());
        let directory = output.parent().unwrap_or(Path::new("/"));
        if output.symlink_metadata().is_ok() {
            return Err(Failure::Other(format!("{name} already exists; choose another file")));
        } else if !directory.is_dir() {
            return Err(Failure::Other(format!(
                "the directory of {name} does not exist; create it"
            )));
        }
        let (store, selection) = (self.store.open()?, &self.selection);
        let download = Download { store, directory, selection, skip_hash_check: false };
        let catalog = download.store.catalog().await?;
        let (wanted, Downloaded { last, mut full, mut increments }) =
            download.best(&catalog).await?;
        let revision = selection.revision.unwrap_or(last.revision);
        let (_, earlier_leases) =
            download.earlier_leases(&catalog, &last).await.unwrap_or_default();
        let increments = increments.path().map_err(Error::from)?;
        let point = PointInTime { increments, revision, earlier_leases, id: last.id };
        let point = (!last.is_full() || revision != last.revision).then_some(&point);
        let v2 = BackupFile::open(&full.path().map_err(Error::from)?).and_then(|it| it.v2_header());
        let v2_gap = v2.ok().and_then(|header| V2Gap::of(header.as_ref()));
        let restored = progress::during("exporting", || export(full, point, &output))?;

        let (mut warnings, unknown_leases) = match restored {
            Some(restored) => (restored.warnings, restored.unknown_leases),
            None => (v2_gap.iter().map(|gap| gap.missing().to_owned()).collect(), Vec::new()),
        };
        warnings.extend(selection.age_warning(&wanted));
        warnings.iter().for_each(|warning| note(format!("warning: {warning}")));
        let exported = Exported {
            backup: Backup { warnings, ..Entry { revision, ..last }.description() },
            unknown_leases: unknown_leases.into_iter().map(report_lease).collect(),
            lost: report_loss(&last, &wanted),
        };
        Ok(context.printer.line(&match context.printer.format {
            Format::Json => json!(exported).to_string(),
            _ => format!("exported revision {revision} from {last} to {name}"),
        })?)
    }
}
