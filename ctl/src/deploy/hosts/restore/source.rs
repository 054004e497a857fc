//! Stages the data to restore as a verified snapshot on one host.

use std::path::PathBuf;

use clap::Args;

use super::selection::{Offer, Selection};
use crate::deploy::hosts::console::{failure, say, warn};
use crate::deploy::hosts::deployment::Deployment;
use crate::deploy::hosts::new_file::credentials_of_shell;
use crate::deploy::hosts::remote::backups::{Backup, Store};
use crate::deploy::hosts::remote::package::Programs;
use crate::deploy::hosts::survey::{Report, Survey};
use crate::deploy::tls::files;
use crate::model::failure::Failure;

const BACKUP_FLAGS: [&str; 7] =
    ["id", "revision", "time", "line", "identity_file", "from", "from_host"];

/// Which data to restore. By default the newest backup.
#[derive(Args, Debug)]
pub struct Source {
    /// Restore this snapshot file instead of a backup
    #[arg(long, value_name = "path", conflicts_with_all = BACKUP_FLAGS)]
    snapshot: Option<PathBuf>,
    /// Stop the etcd.service that runs on the hosts, and take over its data
    #[arg(long, conflicts_with_all = BACKUP_FLAGS, conflicts_with = "snapshot")]
    pub from_etcd: bool,
    #[command(flatten)]
    selection: Selection,
    /// File with the age private key of encrypted backups
    #[arg(long, value_name = "path")]
    identity_file: Option<PathBuf>,
    /// Read this backup store instead of the cluster's own; the credentials are taken from the environment
    #[arg(long, value_name = "store")]
    from: Option<String>,
    /// Read the backups on this host; by default on the host that has the best match
    #[arg(long, value_name = "host")]
    from_host: Option<String>,
}

impl Source {
    /// Returns the host that has the snapshot, and what the snapshot holds.
    pub async fn stage<'a>(
        &self,
        deployment: &Deployment,
        survey: &'a Survey,
    ) -> Result<(&'a Report, String), Failure> {
        if let Some(path) = &self.snapshot {
            let report = survey.wanted().next().expect("every host of the file has responded");
            say(&format!("{}: upload and verify the snapshot", report.host()));
            let revision = report.remote.upload_snapshot(path).await?;
            return Ok((report, format!("revision {revision} from {}", path.display())));
        }
        let store = self.store(deployment, survey)?;
        let offers = self.offers(survey, &store).await?;
        let (report, exported) = self.export_best(&offers, &store).await?;
        warn(&exported.warnings);
        let Backup { revision, time, .. } = exported;
        Ok((
            report,
            format!("revision {revision} from the backup of {time} in {}", store.backups.to),
        ))
    }

    fn store(&self, deployment: &Deployment, survey: &Survey) -> Result<Store, Failure> {
        // Once a cluster exists beside a store that it only reads, its own backups are the newer ones. New hosts have none.
        let has_own =
            deployment.state.cluster_id.is_some() && survey.wanted().any(Report::has_data);
        let mut backups =
            if has_own { deployment.backups() } else { deployment.file.backup.clone() };
        let mut variables = deployment.credentials.clone();
        if let Some(from) = &self.from {
            backups.to.clone_from(from);
            backups.check()?;
            if *from != deployment.file.backup.to {
                variables = credentials_of_shell(&mut backups);
            }
        }
        if let Some(path) = &self.identity_file {
            variables.insert("QUORATE_BACKUP_IDENTITY".to_owned(), files::read(path)?);
        }
        Ok(Store { backups, variables })
    }

    /// What each host would restore, best first. All hosts see the same bucket.
    async fn offers<'a>(
        &self,
        survey: &'a Survey,
        store: &Store,
    ) -> Result<Vec<(&'a Report, Offer)>, Failure> {
        let mut hosts = Vec::from_iter(survey.wanted());
        if let Some(name) = &self.from_host {
            hosts.retain(|report| {
                report.host().member.name == *name || report.host().member.address == *name
            });
            if hosts.is_empty() {
                return Err(Failure::Arguments(format!("cluster.yaml has no host {name:?}")));
            }
        }
        if store.backups.directory().is_none() {
            hosts.truncate(1);
        }
        let mut offers = Vec::new();
        for report in hosts {
            let listed = report.remote.list_backups(Programs::Installed, store).await;
            let backups = listed
                .map_err(|error| failure(format!("{error}. --from-host reads on another host")))?;
            if let Some(offer) = self.selection.offer(&backups)? {
                offers.push((report, offer));
            }
        }
        offers.sort_by(|(_, one), (_, other)| other.cmp(one));
        let Some((_, best)) = offers.first() else {
            return Err(failure(format!(
                "no host finds such a backup in {}; see quoratectl backup list there. --line selects an earlier \
                 timeline, and --from another store",
                store.backups.to
            )));
        };
        if self.selection.line.is_some()
            && offers.iter().any(|(_, offer)| offer.cluster_id != best.cluster_id)
        {
            return Err(failure(
                "the hosts number their timelines differently; name the host of that list with --from-host",
            ));
        }
        Ok(offers)
    }

    /// An export falls back to an older backup if the best one is damaged. Another host may then do better.
    async fn export_best<'a>(
        &self,
        offers: &[(&'a Report, Offer)],
        store: &Store,
    ) -> Result<(&'a Report, Backup), Failure> {
        let promised = offers[0].1.revision;
        let mut best: Option<(&Report, Backup)> = None;
        let mut errors = Vec::new();
        for &(report, ref offer) in offers {
            let revision_min = match &best {
                Some((_, exported)) => exported.revision + 1,
                None => promised,
            };
            if offer.revision < revision_min {
                break;
            }
            say(&format!("{}: read and verify the backup", report.host()));
            match report.remote.export_backup(store, &self.selection.flags()).await {
                Ok(exported) if best.is_none() || exported.revision >= revision_min => {
                    best = Some((report, exported));
                }
                Ok(_) => {}
                Err(error) => errors.push(error.to_string()),
            }
        }
        let Some((report, exported)) = best else {
            if errors.len() < offers.len() {
                errors.push("--from-host reads the older backups of another host".to_owned());
            }
            return Err(failure(errors.join("\n")));
        };
        warn(&errors);
        if exported.revision < promised {
            say("Warning: a newer backup is damaged, so an older one is used");
        }
        Ok((report, exported))
    }
}
