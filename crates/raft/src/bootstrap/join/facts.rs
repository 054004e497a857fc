//! Gathers the inputs of the join decision from the directory, the peers, the witness and the backups.

use std::time::Duration;

use host::task::blocking;
use lineage::History;
use storage::{
    Backend, BootRecord, DataDir, Identity, KnownCluster, LogError, MembershipStatus, Note,
    PriorMembership, StoredLog,
};

use super::decide::{
    BootInputs, ClusterRecord, DirectoryMarks, JoinInputs, PlainInputs, RestoreInputs,
};
use super::directory::{DirectoryState, state_of};
use super::probe::{PROBE_TIMEOUT, SeedFailure, SeedResponse, probe_all};
use super::{BootSettings, JoinProcedure, RestartCause, RestoreKind};
use crate::bootstrap::config::{BootstrapPolicy, Config};
use crate::bootstrap::error::StartError;
use crate::bootstrap::initial::{
    find_own_urls, initial_member_identity, initial_members_of, peers,
};
use crate::bootstrap::recovery::stored_history;
use crate::model::marker::{self, HexId, Marker, ProcessIdentity};
use crate::model::owner::{Owner, tokens_differ};
use crate::model::placement::WantedRole;
use crate::model::surroundings::Sighting;
use crate::model::url::PeerAddress;
use crate::model::witness::WitnessReading;
use crate::peer::{
    Discovered, DiskState, InitialMemberIdentity, Presence, RestoreOffer, discover, is_refusal,
};
use crate::state_machine::{ClusterMembership, stored_membership};

/// How long a valid directory waits for the witness, and then for its peers. The running member learns anything
/// that this misses.
const RESUME_PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// Minimum uptime, before scaling, of a volatile witness. A live leader publishes the marker three times in it.
const VOLATILE_UPTIME_MIN: Duration = Duration::from_secs(90);

/// For this many election timeouts, an incoming connection attempt proves that its cluster is running. A member
/// retries several times per timeout.
const CONTACT_VALID_FOR: u32 = 5;

/// The facts gathered in one round.
pub(super) struct JoinFacts {
    pub(super) state: DirectoryState,
    marks: DirectoryMarks,
    pub(super) identity: Option<Identity>,
    /// Read only if another cluster responds, or one that was forced.
    pub(super) history: Option<History>,
    successor: Option<KnownCluster>,
    may_bootstrap: bool,
    has_seeds: bool,
    past: Option<PriorMembership>,
    pub(super) answers: Vec<SeedResponse>,
    /// The peers that run, and reject this member's certificate.
    pub(super) rejections: Vec<SeedFailure>,
    /// The addresses that gave no usable response.
    silent: Vec<String>,
    pub(super) boot: BootInputs,
    /// The expected value for a compare-and-swap at the witness.
    pub(super) reading: WitnessReading,
}

impl JoinFacts {
    pub(super) fn situation(&self, config: &Config) -> JoinInputs<'_> {
        JoinInputs {
            state: self.state,
            marks: self.marks,
            may_bootstrap: self.may_bootstrap,
            initial_member: initial_member_identity(config),
            is_lone: config.initial_cluster.len() == 1,
            has_seeds: self.has_seeds,
            past: self.past,
            own: self.identity.map(|identity| (identity.cluster_id, identity.member_id)),
            history: self.history.as_ref(),
            successor: self.successor.as_ref(),
            answers: &self.answers,
            boot: &self.boot,
        }
    }

    /// A former peer's address may have been reassigned. Unless it is a seed, keep only responses from our cluster.
    fn drop_reused_addresses(&mut self, seeds: &[String]) {
        let own = self
            .identity
            .map(|identity| identity.cluster_id)
            .or(self.past.and_then(|past| past.cluster));
        let seeds: Vec<_> = seeds.iter().filter_map(|url| PeerAddress::parse(url)).collect();
        self.answers.retain(|SeedResponse { address, found, .. }| {
            seeds.contains(address)
                || own.is_some_and(|own| found.cluster == own || found.replaces(own))
        });
    }

    /// What a restore on this member would replace.
    pub(super) fn sighting(&self) -> Sighting {
        let marker = self.marker();
        let named = [
            self.past.and_then(|past| past.cluster),
            self.identity.map(|identity| identity.cluster_id),
            self.successor.as_ref().map(|successor| successor.cluster),
            marker.map(|marker| marker.cluster.0),
        ];
        let superseded = marker.into_iter().flat_map(|marker| &marker.superseded).map(|id| id.0);
        let damaged = self.answers.iter().filter(|peer| peer.is_damaged());
        let all = superseded
            .chain(damaged.map(|peer| peer.found.cluster))
            .chain(named.into_iter().flatten());
        let mut clusters = Vec::new();
        for cluster in all.filter(|cluster| *cluster != 0) {
            clusters.retain(|earlier| *earlier != cluster);
            clusters.push(cluster);
        }
        let running = self.answers.iter().find(|peer| {
            !peer.found.members.is_empty() || peer.holding() == Some(&DiskState::Starting)
        });
        Sighting {
            clusters,
            revision: marker.map_or(0, |marker| marker.revision),
            silent: self.silent.clone(),
            is_alone: self.answers.is_empty() && self.silent.is_empty(),
            running_at: running.map(|peer| peer.address.to_string()),
        }
    }

    pub(super) fn marker(&self) -> Option<&Marker> {
        self.boot.memory.marker()
    }
}

impl JoinProcedure<'_> {
    /// Writes nothing, and queries the peers only for an empty directory that is to join an existing cluster.
    pub(super) async fn gather_plain(
        &self,
        directory: &DataDir,
    ) -> Result<PlainInputs, StartError> {
        let mut inputs = PlainInputs {
            has_successor: blocking(|| directory.successor_cluster())?.is_some(),
            has_identity: directory.identity().is_some(),
            joins_existing: self.config.join_existing,
            missed_by: None,
        };
        if inputs.joins_existing && !inputs.has_identity && !inputs.has_successor {
            inputs.missed_by = find_recovered_cluster(self.config).await;
        }
        Ok(inputs)
    }

    /// With `is_beginning`, the peers are told from now on that this member is starting with data.
    pub(super) async fn gather(
        &self,
        directory: &DataDir,
        is_beginning: bool,
    ) -> Result<JoinFacts, StartError> {
        let config = self.config;
        let identity = directory.identity();
        let marks = self.marks(directory)?;
        let is_corrupt = marks.has_lost_log_disk
            || matches!(self.settings.finding, Some(RestartCause::Corrupt(_)));
        let successor_cluster = blocking(|| directory.successor_cluster())?;
        let rollback = blocking(|| directory.boot_record(BootRecord::RolledBack))?;
        let mut facts = JoinFacts {
            state: state_of(
                identity.as_ref(),
                rollback.as_deref(),
                successor_cluster.as_ref().map(|successor| successor.cluster),
                is_corrupt,
            ),
            marks,
            identity,
            history: None,
            successor: successor_cluster.clone(),
            may_bootstrap: self.may_bootstrap() && successor_cluster.is_none(),
            has_seeds: false,
            past: blocking(|| directory.past())?,
            answers: Vec::new(),
            rejections: Vec::new(),
            silent: Vec::new(),
            boot: BootInputs::default(),
            reading: WitnessReading::default(),
        };
        let restore = self.restore_inputs(facts.state)?;
        // A member that is to restore data takes no part in the bootstrap of an empty cluster.
        let own = if restore.is_some() { None } else { self.as_initial_member(directory, &facts)? };
        // After its first start, a restored directory can no longer change its cluster ID.
        let is_resuming = facts.state == DirectoryState::Valid && !marks.is_unstarted_restore;
        let limit = if is_resuming { RESUME_PROBE_TIMEOUT } else { PROBE_TIMEOUT };
        let settings = &self.settings.boot;
        facts.boot = self.boot_inputs(directory, own);
        // Only the witness tells whether a restore is due.
        if restore.is_none() {
            self.show(&facts, is_beginning);
        }
        (facts.reading, facts.boot.memory) = self.ask_witness(limit).await;
        if let Some(restore) = restore {
            let is_due = is_restore_due(&restore, &facts);
            facts.boot.restore = Some(RestoreInputs { is_due, ..restore });
            self.show(&facts, is_beginning);
        }
        let mut seeds = blocking(|| (self.settings.seeds)());
        seeds.extend(
            successor_cluster.into_iter().flat_map(|successor_cluster| successor_cluster.peer_urls),
        );
        seeds.extend(facts.marker().into_iter().flat_map(Marker::peer_urls));
        facts.has_seeds = seeds.iter().any(|url| !config.advertise_peer_urls.contains(url));
        // An initial member may know of a cluster that no seed points to.
        seeds.extend(peers(config));
        let former = former_peers(directory, facts.state);
        facts.has_seeds |= !former.is_empty();
        let (all, urls) = ([&seeds[..], &former].concat(), &config.advertise_peer_urls);
        let (answers, silent) = probe_all(&self.dialer, &all, urls, own.as_ref(), limit).await;
        facts.boot.silent_seed = settings.silent_seed(&silent);
        facts.answers = answers;
        facts.silent = silent.iter().map(|failure| failure.address.to_string()).collect();
        facts.rejections =
            silent.into_iter().filter(|failure| is_refusal(&failure.error)).collect();
        facts.drop_reused_addresses(&seeds);
        let may_lack_writes = |peer: &SeedResponse, cluster_id: u64| {
            let is_other = peer.found.cluster != cluster_id;
            // A removed member may itself have been forced.
            let is_forced = facts.state == DirectoryState::Removed
                || (facts.state != DirectoryState::Valid && peer.found.history().was_forced());
            !peer.found.members.is_empty() && (is_other || is_forced)
        };
        if let Some(Identity { cluster_id, .. }) = identity
            && facts.answers.iter().any(|peer| may_lack_writes(peer, cluster_id))
        {
            facts.history = blocking(|| stored_history(directory, cluster_id))?;
            facts.marks.awaits_data = is_resuming && blocking(|| awaits_data(directory));
        }
        let successor = facts.successor.as_ref().map(|successor| successor.cluster);
        drop_foreign_peers(&mut facts.answers, &mut facts.boot, successor);
        let has_holder = facts.answers.iter().any(SeedResponse::has_data);
        if facts.state.needs_member_id() && !has_holder && !outranks_backups(settings, &facts.boot)
        {
            ask_backups(settings, config, &mut facts.boot).await;
        }
        facts.boot.callers =
            self.discovery_server.callers(CONTACT_VALID_FOR * config.election_timeout);
        Ok(facts)
    }

    fn marks(&self, directory: &DataDir) -> Result<DirectoryMarks, StartError> {
        Ok(DirectoryMarks {
            is_copy: blocking(|| directory.boot_record(BootRecord::Copy))?.is_some(),
            has_lost_log_disk: blocking(|| directory.has_lost_log_disk()),
            awaits_restore: blocking(|| directory.boot_record(BootRecord::AwaitsRestore))?
                .is_some(),
            is_recovery_due: self.settings.finding == Some(RestartCause::QuorumLost),
            is_unstarted_restore: blocking(|| is_unstarted_restore(directory)),
            holds_writes: blocking(|| directory.boot_record(BootRecord::Diverged))?.is_some(),
            awaits_data: false,
        })
    }

    pub(super) fn may_bootstrap(&self) -> bool {
        !self.config.join_existing && self.config.bootstrap_policy != BootstrapPolicy::Never
    }

    /// What an empty directory was told to restore.
    ///
    /// # Errors
    /// If a requested source cannot be read, for example because the operator has withdrawn it.
    fn restore_inputs(&self, state: DirectoryState) -> Result<Option<RestoreInputs>, StartError> {
        if state != DirectoryState::New {
            return Ok(None);
        }
        let Some(source) = &self.settings.boot.restore else { return Ok(None) };
        let (name, is_requested) = (source.describe(), source.kind() == RestoreKind::Requested);
        let fingerprint = match blocking(|| source.fingerprint()) {
            Err(error) if is_requested => {
                return Err(StartError::Restore(format!("cannot start from {name}: {error}")));
            }
            read => read.ok(),
        };
        let offer = RestoreOffer { fingerprint, is_requested };
        Ok(Some(RestoreInputs { name, offer, is_due: false }))
    }

    /// This member's identity as an initial member, for peers that may have bootstrapped the cluster without it.
    fn as_initial_member(
        &self,
        directory: &DataDir,
        facts: &JoinFacts,
    ) -> Result<Option<InitialMemberIdentity>, StartError> {
        let (cluster, member) = initial_member_identity(self.config);
        let is_listed = initial_members_of(self.config).any(|(id, ..)| id == member);
        if !facts.may_bootstrap || !is_listed || facts.past.is_some() || facts.identity.is_some() {
            return Ok(None);
        }
        let incarnation = blocking(|| directory.bootstrap_incarnation())?;
        Ok(Some(InitialMemberIdentity { cluster, member: member.0, incarnation }))
    }

    fn boot_inputs(&self, directory: &DataDir, own: Option<InitialMemberIdentity>) -> BootInputs {
        let (config, settings) = (self.config, &self.settings.boot);
        let agent = |name: &str, urls: &[String]| ProcessIdentity {
            name: name.to_owned(),
            peer_urls: urls.to_vec(),
        };
        BootInputs {
            agent: agent(&config.name, &config.advertise_peer_urls),
            token: settings.token.clone(),
            owner: blocking(|| Owner::of(directory)),
            was_removed_without_data: blocking(|| was_removed_without_data(directory)),
            offer: own.map(|own| own.incarnation.0),
            initial_members: config
                .initial_cluster
                .iter()
                .map(|(name, urls)| agent(name, urls))
                .collect(),
            fault: config.bootstrap_fault.clone(),
            policy: config.bootstrap_policy,
            memory: ClusterRecord::None,
            witness_may_be_new: settings
                .witness
                .iter()
                .any(|witness| witness.is_deleted_on_uninstall()),
            platform: config.controller_config.platform.borrow().clone(),
            recovers: settings.recovers_after.is_some(),
            is_listening: self.started.elapsed() < config.election_timeout,
            ..BootInputs::default()
        }
    }

    fn show(&self, facts: &JoinFacts, is_beginning: bool) {
        let boot = &facts.boot;
        let holding = match facts.state {
            DirectoryState::New if is_beginning => DiskState::Starting,
            DirectoryState::New if boot.fault.is_some() => DiskState::Empty { offer: None },
            DirectoryState::New => DiskState::Empty { offer: boot.offer },
            DirectoryState::Valid => DiskState::Starting,
            // Unusable data: no peer may bootstrap an empty cluster next to it, and no recovery waits for it.
            DirectoryState::Corrupt | DirectoryState::Superseded { .. } => DiskState::Corrupt,
            DirectoryState::RolledBack { last } => DiskState::RolledBack { last },
            DirectoryState::Removed | DirectoryState::Left => DiskState::Retired,
        };
        let restores =
            boot.restore.as_ref().filter(|restore| restore.is_due).map(|restore| restore.offer);
        let (agent, token) = (boot.agent.clone(), boot.token.clone());
        let lacks_log_disk = facts.marks.has_lost_log_disk;
        let is_replica = self.config.placement.role == WantedRole::Replica;
        let presence = Presence { agent, token, holding, restores, lacks_log_disk, is_replica };
        self.discovery_server
            .show(facts.identity.map_or(0, |identity| identity.cluster_id), presence);
    }

    async fn ask_witness(&self, limit: Duration) -> (WitnessReading, ClusterRecord) {
        let Some(witness) = self.settings.boot.witness.as_deref() else {
            return Default::default();
        };
        let (reading, marker) = match marker::read(witness, limit).await {
            Ok(read) => read,
            Err(error) => {
                return (WitnessReading::default(), ClusterRecord::Unknown(error.to_string()));
            }
        };
        if let Some(marker) = marker {
            return (reading, ClusterRecord::Formed(marker));
        }
        if let Some(doubt) = reading.doubt.clone() {
            return (reading, ClusterRecord::Unknown(doubt));
        }
        let uptime_min = self.config.controller_config.timers.scaled(VOLATILE_UPTIME_MIN);
        if reading.volatile_uptime.is_some_and(|uptime| uptime < uptime_min) {
            let doubt = format!(
                "the witness {} has just started and may have forgotten a cluster; it is trusted after \
                 {uptime_min:.0?} of uptime",
                witness.place()
            );
            return (reading, ClusterRecord::Unknown(doubt));
        }
        let is_durable = reading.volatile_uptime.is_none();
        (reading, ClusterRecord::Absent { is_durable })
    }
}

/// Whether an empty directory restores its source: on the operator's request, or in place of bootstrapping an empty
/// cluster.
fn is_restore_due(restore: &RestoreInputs, facts: &JoinFacts) -> bool {
    if !restore.applies_to(&facts.boot.memory) {
        return false;
    }
    if restore.offer.is_requested {
        return true;
    }
    facts.may_bootstrap && facts.past.is_none() && facts.boot.fault.is_none()
}

/// The existing cluster, if it was recovered and has lost a member with this member's peer URLs. `None` also if no
/// peer responds; the start of the node then reports that error.
async fn find_recovered_cluster(config: &Config) -> Option<KnownCluster> {
    let answers = discover(&config.dialer(), &peers(config)).await.ok()?;
    let missing = missing_urls(&answers);
    let own = find_own_urls(config, &missing, Duration::ZERO).await;
    let own = own.unwrap_or_else(|_| config.advertise_peer_urls.clone());
    // No member has ID 0, so this matches by URL only.
    let (at, found) = answers.into_iter().find(|(_, found)| found.lineage.misses(0, &own))?;
    Some(KnownCluster { cluster: found.cluster, peer_urls: vec![at.to_string()] })
}

/// The peer URLs of each member that a recovered cluster misses.
fn missing_urls(answers: &[(PeerAddress, Discovered)]) -> Vec<Vec<String>> {
    let missing = answers.iter().flat_map(|(_, found)| &found.lineage.missing);
    missing.map(|member| member.peer_urls.clone()).collect()
}

/// The peer URLs from this directory's last run. Empty for a valid directory, which has them in its log.
fn former_peers(directory: &DataDir, state: DirectoryState) -> Vec<String> {
    if state == DirectoryState::Valid {
        return Vec::new();
    }
    let note = blocking(|| directory.note(Note::Peers)).unwrap_or_default();
    note.lines().map(str::to_owned).collect()
}

/// Drops responses from peers with a different token. The difference may be a typo, so it also prevents a
/// bootstrap. A rolling update may change the token, so a pod of a StatefulSet keeps the peers of its witness's cluster.
/// So may a restore, so the members of the recorded `successor` are kept too.
fn drop_foreign_peers(
    answers: &mut Vec<SeedResponse>,
    boot: &mut BootInputs,
    successor: Option<u64>,
) {
    let witnessed = boot.memory.marker().map(|marker| marker.cluster.0);
    answers.retain(|answer| {
        if boot.platform.desired_names.is_some() && witnessed == Some(answer.found.cluster) {
            return true;
        }
        if successor == Some(answer.found.cluster) {
            return true;
        }
        let token = answer.presence.as_ref().and_then(|presence| presence.token.as_ref());
        let is_stranger = tokens_differ(token, boot.token.as_ref());
        if is_stranger {
            boot.fault = Some(format!("{} has another --initial-cluster-token", answer.address));
        }
        !is_stranger
    });
}

/// Whether a restore goes ahead whatever the backup store holds.
fn outranks_backups(settings: &BootSettings, boot: &BootInputs) -> bool {
    let kind = settings.restore.as_ref().map(|source| source.kind());
    boot.restore.as_ref().is_some_and(|restore| restore.is_due)
        && (kind != Some(RestoreKind::Initial) || boot.memory.marker().is_some())
}

/// Like a marker, a backup proves that a cluster has existed.
async fn ask_backups(settings: &BootSettings, config: &Config, boot: &mut BootInputs) {
    // Without the witness's marker, another cluster's backups could be taken for our own.
    if matches!(boot.memory, ClusterRecord::Unknown(_)) {
        return;
    }
    match settings.newest_backup(settings.backup_owner(config, boot.memory.marker())).await {
        Ok(None) => {}
        Ok(Some(backup)) => {
            boot.has_backup = true;
            if matches!(boot.memory, ClusterRecord::None | ClusterRecord::Absent { .. }) {
                boot.is_backup_only = true;
                boot.memory = match &boot.fault {
                    // Without the initial members, it is unknown which members may still have data.
                    Some(fault) => ClusterRecord::Unknown(fault.clone()),
                    None => ClusterRecord::Formed(Marker {
                        cluster: HexId(backup.cluster),
                        members: boot.initial_members.clone(),
                        revision: backup.revision,
                        ..Marker::default()
                    }),
                };
            }
        }
        Err(error) => {
            boot.memory = ClusterRecord::Unknown(format!("waiting for the backup store: {error}"))
        }
    }
}

/// Any other member creates its log before its database.
fn is_unstarted_restore(directory: &DataDir) -> bool {
    directory
        .identity()
        .is_some_and(|identity| identity.standing == MembershipStatus::Member && !identity.has_log)
        && matches!(Backend::look(&directory.database_directory()), Ok(Some(_)))
}

fn was_removed_without_data(directory: &DataDir) -> bool {
    directory.identity().is_some_and(|identity| identity.standing == MembershipStatus::Removed)
        && has_received_nothing(directory)
}

/// A restored directory has an empty log too, but its database has a membership.
fn awaits_data(directory: &DataDir) -> bool {
    let has_no_membership =
        |blob| stored_membership(blob).is_ok_and(|it| it == ClusterMembership::default());
    has_received_nothing(directory)
        && Backend::look(&directory.database_directory())
            .is_ok_and(|found| found.is_none_or(|database| has_no_membership(database.membership)))
}

fn has_received_nothing(directory: &DataDir) -> bool {
    let is_log_empty = || match StoredLog::open(directory.log_directory()) {
        Ok(log) => log.state().last.is_none(),
        Err(error) => matches!(error, LogError::Missing { .. }),
    };
    // A member that has noted its peers has data, so its log, which may be long, need not be read.
    directory.note(Note::Peers).is_ok_and(|peers| peers.is_empty()) && is_log_empty()
}
