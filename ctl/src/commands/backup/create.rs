//! `backup create`

use std::path::PathBuf;
use std::time::Duration;

use backup::stores::{Capture, Head, Session, Store, cluster, note, races, retention};
use clap::Args;

use super::flags::To;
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
        let session = Session::from(context.session().await?);
        let cluster = cluster::header(&session).await?.cluster_id;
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
