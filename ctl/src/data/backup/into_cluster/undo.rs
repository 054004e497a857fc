//! `--undo`: finds the state just before the last deletion under a prefix.

use backup::stores::{Catalog, Download, Downloaded, Error, Session, note};
use backup::{BackupFile, KeyHistory, PointInTime, progress};

use super::ClusterState;
use super::backup_keys::{BackupKeys, Deletion};
use super::flags::Options;
use super::key_list::keys;
use crate::model::failure::Failure;
use crate::model::quote::quoted;

/// Returns the revision to restore, which is `revision` if that is given, and a chain that has it. Goes back through
/// the cluster's chains, because a full backup lacks the history that was compacted before it.
pub async fn fetch(
    session: &Session,
    download: &Download<'_>,
    catalog: &Catalog,
    (options, mut revision): (&Options, Option<i64>),
    cluster: &ClusterState,
) -> Result<(i64, Downloaded), Failure> {
    let Some(newest) = catalog.newest_of(cluster.id) else {
        return Err(Failure::Other(format!(
            "the backup store has no backup of cluster {:x}; check --from and --endpoints, or wait for the first backup",
            cluster.id
        )));
    };
    if newest.revision > cluster.revision {
        return Err(Failure::Other(format!(
            "{newest} is ahead of the cluster, so it is of another history; check --from and --endpoints"
        )));
    }
    if let Some(revision) = revision.filter(|revision| *revision > cluster.revision) {
        let text =
            format!("revision {revision} is in the future: the cluster is at {}", cluster.revision);
        return Err(Failure::Other(text));
    }
    // The history after this revision has been searched.
    let mut searched = None;
    for (age, end) in catalog.chain_ends(newest.line).into_iter().enumerate() {
        if let Some(searched) =
            searched.filter(|searched| revision.is_none() && *searched > end.revision)
        {
            let last = end.revision;
            return Err(Failure::Other(format!(
                "revisions {} to {searched} were compacted before a backup had them, and may hold the last deletion; \
                 --revision {last} restores the keys from before them",
                last + 1
            )));
        }
        let mut chain = download.chain(catalog, &catalog.chain(end)?).await?;
        let mut last = end.revision;
        if age == 0 && revision.is_none_or(|revision| revision > last) {
            if !chain.continue_to(session, cluster.revision).await? {
                return Err(Failure::Other(format!(
                    "the history since the last backup, of {}, is compacted; --into-cluster instead of --undo \
                     restores that backup's keys",
                    end.time()
                )));
            }
            last = last.max(cluster.revision);
        }
        let file =
            BackupFile::open(&chain.full.path().map_err(Error::from)?).map_err(Error::from)?;
        if revision.is_none() {
            revision = last_deletion(&file, &mut chain, options)?.map(|deletion| {
                note(format!(
                    "revision {} deleted {}",
                    deletion.revision,
                    keys(deletion.key_count)
                ));
                deletion.revision - 1
            });
        }
        let compacted = file.compacted_revision().map_err(Error::from)?.unwrap_or(0);
        if let Some(revision) = revision.filter(|revision| *revision >= compacted) {
            if revision > last {
                note(format!("warning: no backup has revision {revision}; using revision {last}"));
            }
            return Ok((revision.min(last), chain));
        }
        searched = Some(compacted);
    }
    Err(Failure::Other(match revision {
        Some(revision) => {
            format!("revision {revision} is older than all backups (see backup list)")
        }
        None => format!(
            "neither the backups nor the cluster's history have a deletion under the prefix {}; check --prefix. For one \
 from before a restore or recovery, use --into-cluster and --line",
            quoted(&options.prefix)
        ),
    }))
}

fn last_deletion(
    file: &BackupFile,
    chain: &mut Downloaded,
    options: &Options,
) -> Result<Option<Deletion>, Error> {
    let (increments, id) = (chain.increments.path()?, chain.last.id);
    let point = PointInTime { increments, revision: i64::MAX, earlier_leases: [].into(), id };
    progress::during("searching the backup", || {
        Ok(BackupKeys::find(KeyHistory::open(file, &point)?, options.prefix.clone())?.last_deletion)
    })
}
