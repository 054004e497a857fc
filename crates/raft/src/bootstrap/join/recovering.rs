//! `--quorum-loss-policy auto`: the member performs the equivalent of `quorate recover` by itself.

use std::time::Duration;

use host::task::blocking;
use storage::DataDir;

use super::decide::{JoinAction, decide};
use super::facts::JoinFacts;
use super::probe::{PROBE_TIMEOUT, SeedResponse, probe};
use super::{Backup, BootSettings, JoinProcedure, RestartCause, RoundOutcome};
use crate::bootstrap::new_cluster::BootstrapPolicy;
use crate::bootstrap::recovery::{
    self, QuorumAssessment, REVISIONS_SKIPPED, Survivor, SurvivorSummary,
};
use crate::bootstrap::start::StartError;
use crate::model::fail_point::fail_point;
use crate::model::marker::{self, Marker, WITNESS_TIMEOUT};

/// More revisions than any cluster writes in a second. Multiplied by the Unix time, it stays exact in JSON.
const REVISIONS_PER_S_MAX: i64 = 1_000_000;

impl JoinProcedure<'_> {
    /// Recovers the cluster from this member's data, if the member stopped for that and the quorum is still lost.
    pub(super) async fn recover_if_due(&self) -> Result<(), StartError> {
        if self.settings.finding != Some(RestartCause::QuorumLost) {
            return Ok(());
        }
        // Any other problem with the directory is reported when the node starts.
        let open = || blocking(|| Survivor::open(self.config));
        let Ok(found) = open().map(|survivor| survivor.findings()) else { return Ok(()) };
        // Checking the backup may take long, so query the peers afterwards.
        let prefers_backup = self.prefers_backup(&found).await;
        let Ok(survivor) = open() else { return Ok(()) };
        let others = survivor.ask_others(self.config).await;
        if survivor.situation(&others) != QuorumAssessment::Lost {
            return Ok(());
        }
        if prefers_backup {
            // Once no member has data, the backup is restored.
            drop(survivor);
            return self.archive(self.open().await?).map(drop);
        }
        self.recover_from(survivor, 0, others.len() + 1).await
    }

    async fn prefers_backup(&self, found: &SurvivorSummary) -> bool {
        let Some(boot) = self.settings.boot.as_ref().filter(|_| self.may_bootstrap()) else {
            return false;
        };
        self.has_newer_backup(boot, found).await.unwrap_or_else(|error| {
            tracing::warn!(
                error,
                "recovering from this member's data, although a backup may be newer"
            );
            false
        })
    }

    /// Checks by restoring the backup: the newest one listed may be damaged, in which case an older one is
    /// restored.
    async fn has_newer_backup(
        &self,
        boot: &BootSettings,
        found: &SurvivorSummary,
    ) -> Result<bool, String> {
        let is_newer = |it: Backup| {
            it.cluster == found.cluster
                && may_be_ahead(it, found.revision, found.v2_index, found.entries_after_database)
        };
        let marker = match boot.witness.as_deref().filter(|_| boot.backups.is_some()) {
            Some(witness) => marker::read(witness, WITNESS_TIMEOUT).await?.1,
            None => None,
        };
        let owner = boot.backup_owner(self.config, marker.as_ref());
        if !boot.newest_backup(owner.clone()).await?.is_some_and(is_newer) {
            return Ok(false);
        }
        self.check_may_recreate(boot, found).await?;
        self.wait("verifying the newest backup".to_owned());
        let directory = self.open().await.map_err(|error| error.to_string())?;
        let clear = || blocking(|| directory.clear_scratch()).map_err(|error| error.to_string());
        let restored = boot.restore_backup(owner, clear()?).await;
        clear()?;
        restored.map(|it| is_newer(Backup { v2_index: it.v2_index.or(Some(0)), ..it }))
    }

    /// Fails if the backup could not be restored after this member's data has been archived.
    async fn check_may_recreate(
        &self,
        boot: &BootSettings,
        found: &SurvivorSummary,
    ) -> Result<(), String> {
        let config = self.config;
        let has_size = config.controller_config.platform.borrow().desired_size.is_some();
        if boot.witness.is_none() && (!has_size || config.bootstrap_fault.is_some()) {
            return Err("an automatic restore needs --witness, or the list of initial members and --cluster-size".to_owned());
        }
        let mut seeds = blocking(|| (self.settings.seeds)());
        seeds.extend(found.others.iter().flat_map(|member| member.peer_urls.clone()));
        let answers =
            probe(&self.dialer, &seeds, &config.advertise_peer_urls, None, PROBE_TIMEOUT).await;
        match answers.iter().find(|answer| answer.is_damaged()) {
            Some(peer) => {
                Err(format!("{} is keeping corrupt data until there is a quorum", peer.address))
            }
            None => Ok(()),
        }
    }

    /// Recreates the cluster from the newest backup, or empty, once all disks have been empty for long enough.
    pub(super) async fn recreate_cluster(
        &mut self,
        directory: DataDir,
        facts: &JoinFacts,
    ) -> Result<RoundOutcome, StartError> {
        let settings = self.settings.boot.as_ref().expect("only quorate boot recreates a cluster");
        let boot = facts.boot.as_ref().expect("only quorate boot recreates a cluster");
        let mut marker = facts.marker().expect("the marker of the lost cluster exists").clone();
        let parent = marker.cluster.0;
        let is_forced = boot.policy == BootstrapPolicy::Force && !marker.is_forced;
        let limit = settings.recovers_after.filter(|_| !is_forced).unwrap_or(Duration::ZERO);
        let limit = self.config.controller_config.timers.scaled(limit);
        if !self.debounce.has_lasted(&marker.to_text(), limit) {
            return Ok(RoundOutcome::after(format!(
                "all disks of cluster {parent:x} are lost; recreating the cluster if that lasts for \
                 {limit:.0?}"
            )));
        }
        if boot.has_backup {
            self.wait("restoring the newest backup".to_owned());
            let scratch = blocking(|| directory.clear_scratch())?;
            let witnessed = Some(&marker).filter(|_| !boot.is_backup_only);
            let owner = settings.backup_owner(self.config, witnessed);
            match settings.restore_backup(owner, scratch).await {
                Ok(backup) => marker.revision = marker.revision.max(backup.revision),
                Err(error) => {
                    return Ok(RoundOutcome::after(format!("cannot restore a backup: {error}")));
                }
            }
            // The restore took time, during which a member with data may have appeared.
            if decide(&self.gather(&directory).await?.situation(self.config))
                != JoinAction::Recreate
            {
                blocking(|| directory.clear_scratch())?;
                return Ok(RoundOutcome::AtOnce);
            }
        }
        // Fence the old cluster: it never runs again, and no other member recreates it while this one is
        // unresponsive.
        marker.supersede(parent);
        let present = facts.answers.iter().filter_map(SeedResponse::agent).chain([&boot.agent]);
        marker.members = present.cloned().collect();
        marker.members.sort_by(|one, other| one.name.cmp(&other.name));
        marker.members.dedup();
        // Recorded before the new cluster serves, because it may be lost before its leader updates the witness.
        marker.revision = self.first_revision(marker.revision).await;
        if let Err(reason) = self.swap(facts, &marker).await {
            return Ok(RoundOutcome::after(reason));
        }
        fail_point("recovery:fenced");
        let peer_urls = self.initial_spelling().await;
        blocking(|| {
            recovery::placeholder(self.config, directory, peer_urls, parent, boot.has_backup)
        })?;
        fail_point("recovery:prepared");
        let survivor = blocking(|| Survivor::open(self.config))?;
        self.rebuild(survivor, marker.revision, marker.members.len()).await?;
        Ok(RoundOutcome::Done)
    }

    /// Recovers the cluster from a real survivor. The old cluster had `size` members and is known to have reached
    /// revision `reached`.
    pub(super) async fn recover_from(
        &self,
        survivor: Survivor,
        reached: i64,
        size: usize,
    ) -> Result<(), StartError> {
        let found = survivor.findings();
        let reached =
            reached.max(found.revision.saturating_add_unsigned(found.entries_after_database));
        let witness = self.settings.boot.as_ref().and_then(|boot| boot.witness.as_deref());
        let read = match witness {
            Some(witness) => marker::read(witness, WITNESS_TIMEOUT).await.ok(),
            None => None,
        };
        let (reading, marker) = read.unwrap_or_default();
        let marker =
            marker.filter(|it| it.cluster.0 == found.cluster || it.supersedes(found.cluster));
        let revision =
            self.first_revision(reached.max(marker.as_ref().map_or(0, |it| it.revision))).await;
        if let Some((witness, marker)) = witness.zip(marker) {
            // If this fails, the new cluster's leader records its revision moments later.
            let _ = marker::swap(witness, &reading, &Marker { revision, ..marker }).await;
        }
        self.rebuild(survivor, revision, size).await
    }

    /// The first revision of the new cluster: far above `reached`, and above those of earlier restores and recoveries.
    async fn first_revision(&self, reached: i64) -> i64 {
        let lowest = reached.saturating_add(REVISIONS_SKIPPED);
        let Some(boot) = &self.settings.boot else { return lowest };
        boot.reserve(reached, REVISIONS_SKIPPED).await.unwrap_or_else(|error| {
            tracing::warn!(error, "cannot reserve revisions in the backup store");
            let now = i64::try_from(host::unix_time_s()).unwrap_or(0);
            // Without a witness, only the clock tells this restore from an earlier one of the same backup.
            if boot.witness.is_some() {
                lowest
            } else {
                lowest.max(now.saturating_mul(REVISIONS_PER_S_MAX))
            }
        })
    }

    /// Makes `survivor` the only member of a new cluster that starts at `revision` or shortly after.
    async fn rebuild(
        &self,
        mut survivor: Survivor,
        revision: i64,
        size: usize,
    ) -> Result<(), StartError> {
        let found = survivor.findings();
        self.wait(format!("recovering cluster {:x}", found.cluster));
        let skipped = REVISIONS_SKIPPED.max(revision - found.revision);
        let size = self.config.controller_config.platform.borrow().admitted_size().unwrap_or(size);
        survivor.quarantine = Some(size / 2 + 1);
        let recovered =
            survivor.recover(self.config.store.clone(), skipped, host::unix_time_s()).await?;
        fail_point("recovery:replaced");
        tracing::error!(
            parent = format!("{:x}", found.cluster),
            cluster = format!("{:x}", recovered.cluster),
            last_revision = recovered.last_revision,
            revision = recovered.revision,
            "recovered from quorum loss: writes after last_revision are lost"
        );
        recovery::check_parent(self.config).await
    }
}

/// Whether `backup` has writes beyond a database at `revision` and `v2_index` with `entries` more in its log. An unknown
/// v2 index may be ahead if the cluster uses the v2 API.
fn may_be_ahead(backup: Backup, revision: i64, v2_index: u64, entries: u64) -> bool {
    let has_later_v2 = backup.v2_index.is_none_or(|it| it > v2_index.saturating_add(entries));
    backup.revision > revision.saturating_add_unsigned(entries)
        || backup.revision >= revision && v2_index > 0 && has_later_v2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backup_is_ahead_by_revision_or_by_v2_index() {
        let backup = |revision, v2_index| Backup { cluster: 1, revision, v2_index };
        assert!(may_be_ahead(backup(8, Some(0)), 5, 0, 2));
        assert!(!may_be_ahead(backup(7, None), 5, 0, 2));
        assert!(may_be_ahead(backup(5, None), 5, 40, 2));
        assert!(may_be_ahead(backup(5, Some(43)), 5, 40, 2));
        assert!(!may_be_ahead(backup(5, Some(42)), 5, 40, 2));
        assert!(!may_be_ahead(backup(4, None), 5, 40, 2));
    }
}
