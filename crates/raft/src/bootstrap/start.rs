//! Opens a member's storage and builds its components from the configuration.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use storage::{
    Backend, BackendOptions, BootRecord, DataDir, Identity, Incarnation, Log, LogOptions,
    LowSpaceObserver, MembershipStatus,
};
use store::{MemberId, SharedStore};
use thiserror::Error;

use crate::bootstrap::config::Config;
use crate::bootstrap::new_cluster::BootstrapPolicy;
use crate::bootstrap::recovery::{self, ClusterOrigin, RecoverError};
use crate::bootstrap::start_fault::StartFault;
use crate::log::snapshot_trigger::SnapshotTrigger;
use crate::log::{LogStore, WriteProgress};
use crate::model::hooks::Hooks;
use crate::model::ids::{cluster_id, initial_member_id};
use crate::model::marker::Marker;
use crate::model::member_info::{MemberInfo, listed};
use crate::model::owner::Owner;
use crate::model::types::Peer;
use crate::model::url::PeerAddress;
use crate::model::url_match::{DNS_WAIT, UrlMismatch, match_urls};
use crate::peer::{DiscoverError, Discovered, DiscoveredMember, discover};
use crate::state_machine::waiters::Waiters;
use crate::state_machine::{ClusterMembership, MachineState, stored_membership};

/// Why a member does not start. Each variant displays as one line for the operator.
#[derive(Debug, Error)]
pub enum StartError {
    /// The data directory cannot be used.
    #[error(transparent)]
    DataDir(#[from] storage::DataDirError),
    /// The database cannot be used.
    #[error(transparent)]
    Backend(#[from] storage::BackendError),
    /// Something stored does not have its documented form.
    #[error(
        "the stored raft state cannot be read: {0}; the data is left untouched; if the other members have a quorum, \
         replace this member"
    )]
    Stored(#[from] io::Error),
    /// A recovery cannot use the data directory.
    #[error(transparent)]
    Recover(RecoverError),
    /// The data of [`crate::BootSettings::restore`] cannot be restored. The data directory is unchanged.
    #[error("{0}")]
    Restore(String),
    /// The existing cluster does not answer.
    #[error(transparent)]
    Discover(#[from] DiscoverError),
    /// The existing cluster does not expect this member.
    #[error(
        "no member of cluster {cluster:x} has the peer URLs {urls}{detail}; add this member first (etcdctl member add) and start it with the same --initial-advertise-peer-urls"
    )]
    NotAMember {
        /// The cluster that was asked.
        cluster: u64,
        /// The URLs that this member advertises.
        urls: String,
        /// What prevented the comparison of the URLs, in parentheses after a space; usually empty.
        detail: String,
    },
    /// The data directory belongs to a different member than the one being started.
    #[error(
        "data directory {} belongs to member {owner}, but this member is named {name}; start {name} with its \
         own --data-dir, or use this directory with --name {owner}", path.display()
    )]
    OtherMember {
        /// The data directory.
        path: std::path::PathBuf,
        /// The name of the member that owns the directory.
        owner: String,
        /// `--name`.
        name: String,
    },
    /// This member was removed before its last shutdown.
    #[error("{}", crate::model::stop_reason::StopReason::Removed)]
    Removed,
    /// This member left the cluster before its last shutdown.
    #[error(
        "this member has left the cluster; to join again, start it with --join-seeds, or add it as a new member and start it with a new data directory"
    )]
    Left,
    /// The membership records a different incarnation for this member.
    #[error("{0}")]
    IncarnationMismatch(String),
    /// The seeds belong to a different cluster than this data directory.
    #[error(
        "the cluster at the seeds is {found:x}, but this directory belonged to a member of {own:x}; correct --join-seeds, or choose an empty data directory"
    )]
    OtherCluster {
        /// The cluster ID that the seeds report.
        found: u64,
        /// The cluster ID in the data directory.
        own: u64,
    },
    /// The data directory is empty, but the cluster has already seen this member with other data.
    #[error(
        "member {member} has already been bootstrapped: {at} has seen it with data, but this data directory \
         is empty; remove the member (etcdctl member remove {member}), add it again (etcdctl member add) and \
         start it with --initial-cluster-state existing, or start it with --join-seeds={at}"
    )]
    Bootstrapped {
        /// This member.
        member: MemberId,
        /// The URL of the peer that reported the conflict.
        at: String,
    },
    /// The directory is empty and [`Config::bootstrap_fault`] is set.
    #[error("{0}")]
    Bootstrap(String),
    /// The data directory is configured to bootstrap a cluster, but has belonged to a member before.
    #[error(
        "{} holds the archived data of an earlier member and must not bootstrap a cluster again; join the \
         existing cluster (--join-seeds, --initial-cluster-state existing), or choose an empty data directory", path.display()
    )]
    PreviouslyUsed {
        /// The data directory.
        path: std::path::PathBuf,
    },
    /// The data directory was initialized for joining and has no data yet, but is now configured to bootstrap.
    #[error(
        "{} was initialized to join an existing cluster and has no data yet; start it with \
         --initial-cluster-state existing, or choose an empty data directory", path.display()
    )]
    NotAnInitialMember {
        /// The data directory.
        path: std::path::PathBuf,
    },
    /// A quorum of the original cluster came back before the recovered member started.
    #[error(
        "{running} members of the original cluster are running again and form a quorum, so that cluster may \
         have accepted writes since the recovery. To keep the recovered cluster, stop those members and \
         start this one; to keep the original cluster, see \"Cancel a recovery\" in docs/guide/recovery.md"
    )]
    OriginalClusterRunning {
        /// How many members of the original cluster are running.
        running: usize,
    },
    /// The witness records that another survivor was recovered before this one.
    #[error(
        "another member has already recovered this cluster, as cluster {cluster:x}, which may have accepted writes \
         since; see \"Cancel a recovery\" in docs/guide/recovery.md, and this member then joins that cluster"
    )]
    RecoveredElsewhere {
        /// The cluster in the witness.
        cluster: u64,
    },
    /// `--force-new-cluster` was given, but the cluster has not lost its quorum.
    #[error("--force-new-cluster would create a second cluster: {0}")]
    QuorumNotLost(String),
    /// A self-managing member cannot continue without an operator.
    #[error("{reason}")]
    Refused {
        /// The class of the failure.
        fault: StartFault,
        /// The problem and its remedy.
        reason: String,
    },
    /// Joining must restart with a new configuration.
    #[error("the initial members have changed")]
    Outdated,
    /// The settings contradict each other.
    #[error("invalid raft settings: {0}")]
    Settings(String),
    /// openraft failed to start.
    #[error("cannot start raft: {0}")]
    Raft(String),
}

/// A member's opened storage and the state loaded from it.
pub(crate) struct OpenedStorage {
    pub(crate) cluster: u64,
    pub(crate) member: MemberId,
    pub(crate) incarnation: Incarnation,
    pub(crate) data_dir: Arc<DataDir>,
    pub(crate) log: Log,
    pub(crate) log_store: LogStore,
    pub(crate) write_progress: Arc<WriteProgress>,
    pub(crate) machine: Arc<MachineState>,
    pub(crate) raft_config: Arc<openraft::Config>,
    pub(crate) snapshot_trigger: Arc<SnapshotTrigger>,
    pub(crate) origin: Option<ClusterOrigin>,
    /// The initial membership, if this member is bootstrapping a cluster.
    pub(crate) initial_members: Option<BTreeMap<u64, Peer>>,
}

impl OpenedStorage {
    pub(crate) async fn open(config: &Config, hooks: Arc<dyn Hooks>) -> Result<Self, StartError> {
        let data_dir = DataDir::open(&config.data_dir)?;
        let (identity, may_bootstrap) = match data_dir.identity() {
            Some(identity) => (identity, data_dir.has_offered_to_bootstrap()?),
            None => (new_identity(config, &data_dir).await?, true),
        };
        match identity.standing {
            MembershipStatus::Member => {}
            MembershipStatus::Removed => return Err(StartError::Removed),
            MembershipStatus::Left => return Err(StartError::Left),
        }
        if recovery::is_placeholder(&data_dir)? {
            return Err(StartError::Removed);
        }
        let snapshot_trigger = Arc::new(SnapshotTrigger::new(config.snapshot_count, 0));
        let on_short: LowSpaceObserver = {
            let trigger = snapshot_trigger.clone();
            Arc::new(move || trigger.hurry())
        };
        let options = LogOptions {
            sync_observer: config.observers.log_synced.clone(),
            on_short: Some(on_short.clone()),
            ..LogOptions::new(data_dir.log_directory())
        };
        let (log, mut log_state) = data_dir.open_log(config.disk.log_dir.as_deref(), options)?;
        let fatal = hooks.clone();
        let backend = Backend::open(BackendOptions {
            on_fatal: Some(Arc::new(move |error| fatal.fatal(error.into()))),
            commit_observer: config.observers.database_committed.clone(),
            batching: config.disk.batching,
            on_short: Some(on_short),
            ..BackendOptions::new(data_dir.database_directory())
        })?;
        data_dir.check_agreement(&log_state, &backend)?;
        data_dir.mark_as_having_data();
        let history = Arc::new(backend.clone());
        let store = if config.force_new_cluster {
            // This is about to become the only copy.
            backend.load(config.store.clone())?
        } else {
            backend.load_to_serve(config.store.clone())?
        };
        let store = Arc::new(SharedStore::new(store, history));
        snapshot_trigger.reset(backend.position().map_or(0, |position| position.index));
        let membership = stored_membership(backend.membership())?;
        if membership.has_tombstone(identity.member_id.0) {
            data_dir.retire(MembershipStatus::Removed)?;
            return Err(StartError::Removed);
        }
        let members = listed(&membership.stored, &store.read(|store| store.members()));
        let members = respell_if_renamed(config, identity.member_id, members).await;
        check_name(config, identity.member_id, &members)?;
        if let Some(boot) = config.boot() {
            Owner::record(&data_dir, &config.name, boot.token.as_ref());
        }
        let origin = if config.force_new_cluster {
            Some(ClusterOrigin::Recovered)
        } else {
            ClusterOrigin::of_first_start(&log_state, backend.position(), &membership)
        };
        if origin == Some(ClusterOrigin::Restored) {
            recovery::quarantine_minority(config, &data_dir, &members)?;
            let position = backend.position().unwrap_or_default();
            log_state =
                recovery::save_first_vote(config, &identity, &members, position, (&log, log_state))
                    .await?;
        }
        let log_state = if config.force_new_cluster {
            recovery::become_only_member(config, &identity, &log, log_state, &membership)?
        } else {
            log_state
        };
        let initial_members =
            if log_state.last.is_none() && membership == ClusterMembership::default() {
                witnessed(&data_dir, &identity)?.or_else(|| initial_members(config, &identity))
            } else {
                None
            };
        // The peers would mistake this member for its former self from before the disk loss, or for a new member.
        if !may_bootstrap
            && initial_members.as_ref().is_some_and(|initial_members| initial_members.len() > 1)
        {
            return Err(StartError::NotAnInitialMember { path: config.data_dir.clone() });
        }
        let machine = Arc::new(MachineState::new(
            store,
            config.store.clone(),
            backend,
            Waiters::new(identity.member_id),
            hooks,
            membership,
            snapshot_trigger.clone(),
        ));
        let (leading, own) = (machine.clone(), identity.member_id.0);
        let raft_config = config
            .openraft(format!("{:x}", identity.cluster_id))
            .validate()
            .map_err(|error| StartError::Settings(error.to_string()))?;
        let log_store = LogStore::new(log.clone(), &log_state, snapshot_trigger.clone())?
            .beginning_terms_with(move |leader| {
                (leader == own).then(|| leading.first_command())?
            });
        Ok(Self {
            cluster: identity.cluster_id,
            member: identity.member_id,
            incarnation: identity.incarnation,
            data_dir: Arc::new(data_dir),
            write_progress: log_store.write_progress(),
            log_store,
            log,
            machine,
            raft_config: Arc::new(raft_config),
            snapshot_trigger,
            origin,
            initial_members,
        })
    }
}

/// Creates the identity of a new data directory. It is durable before raft writes anything.
async fn new_identity(config: &Config, data_dir: &DataDir) -> Result<Identity, StartError> {
    let (cluster, member) = if config.join_existing {
        check_listed(config)?;
        let answers = discover(&config.dialer(), &other_members(config)).await?;
        joining_member(config, &answers).await?
    } else {
        check_may_bootstrap(config, data_dir)?;
        initial_member_identity(config)
    };
    Ok(data_dir.create_identity(cluster, member)?)
}

/// Checks that the configuration is valid for an empty data directory.
pub(crate) fn check_listed(config: &Config) -> Result<(), StartError> {
    match &config.bootstrap_fault {
        Some(fault) => Err(StartError::Bootstrap(fault.clone())),
        None => Ok(()),
    }
}

/// Checks that this data directory, which belongs to no member, may bootstrap a cluster if the peers agree.
pub(crate) fn check_may_bootstrap(config: &Config, data_dir: &DataDir) -> Result<(), StartError> {
    check_listed(config)?;
    if config.bootstrap_policy == BootstrapPolicy::Never {
        let fault =
            "the data directory is empty and --bootstrap-policy is never; give --join-seeds";
        return Err(StartError::Bootstrap(fault.to_owned()));
    }
    if data_dir.past()?.is_some() {
        return Err(StartError::PreviouslyUsed { path: config.data_dir.clone() });
    }
    Ok(())
}

/// Finds this member in the cluster's member list by its peer URLs. A member that has started before must have lost
/// its disk, and fails here: the peers would reject its new incarnation anyway.
async fn joining_member(
    config: &Config,
    answers: &[(PeerAddress, Discovered)],
) -> Result<(u64, MemberId), StartError> {
    let listed = current_members(answers);
    let candidates: Vec<Vec<String>> =
        listed.iter().map(|(.., member)| member.peer_urls.clone()).collect();
    let own = find_own_urls(config, &candidates, DNS_WAIT).await;
    let own = own.map_err(|mismatch| StartError::NotAMember {
        cluster: answers.first().map_or(0, |(_, found)| found.cluster),
        urls: config.advertise_peer_urls.join(", "),
        detail: match mismatch {
            UrlMismatch::Different | UrlMismatch::ResolvedElsewhere => String::new(),
            cause => format!(" ({cause})"),
        },
    })?;
    let matching: Vec<_> =
        listed.into_iter().filter(|(.., member)| member.peer_urls == own).collect();
    if let Some((at, _, member)) = matching.iter().find(|(.., member)| member.is_pinned) {
        let (member, at) = (MemberId(member.id), at.to_string());
        return Err(StartError::Bootstrapped { member, at });
    }
    let (_, cluster, member) = matching.first().expect("the match is one of the candidates");
    Ok((*cluster, MemberId(member.id)))
}

/// Each listed member, with the address and the cluster ID of the peer that lists it.
fn current_members(
    answers: &[(PeerAddress, Discovered)],
) -> Vec<(&PeerAddress, u64, &DiscoveredMember)> {
    // A lagging peer may list a member that has since been removed.
    let is_gone = |id: u64| answers.iter().any(|(_, found)| found.removed.contains(&id));
    let listed = answers.iter().flat_map(|(at, found)| {
        found.members.iter().map(move |member| (at, found.cluster, member))
    });
    listed.filter(|(.., member)| !is_gone(member.id)).collect()
}

/// Finds this member's peer URLs among the `candidates` of an existing cluster. As in etcd, the member's entry in
/// `--initial-cluster` identifies it too, whatever it advertises.
pub(crate) async fn find_own_urls(
    config: &Config,
    candidates: &[Vec<String>],
    wait: Duration,
) -> Result<Vec<String>, UrlMismatch> {
    let (advertised, initial) = (config.advertise_peer_urls.as_slice(), config.initial_peer_urls());
    let is_listed_as_text = candidates.iter().any(|urls| sorted(urls) == sorted(advertised));
    if is_listed_as_text || advertised == initial {
        return match_urls(advertised, candidates, wait).await;
    }
    let by_entry = match_urls(initial, candidates, wait).await;
    match by_entry {
        Ok(urls) => Ok(urls),
        Err(_) => match_urls(advertised, candidates, Duration::ZERO).await,
    }
}

/// If this member was renamed, gives its advertised URLs to the member that is listed with another spelling of them.
/// [`check_name`] can then tell by text whether this member is at its own address, another member's, or a new one.
async fn respell_if_renamed(
    config: &Config,
    own: MemberId,
    mut members: Vec<MemberInfo>,
) -> Vec<MemberInfo> {
    if !members.iter().any(|member| member.id == own && member.name != config.name) {
        return members;
    }
    let advertised = &config.advertise_peer_urls;
    // A member at its own address is not affected by another member's stale DNS record.
    for is_own in [true, false] {
        let listed = members.iter().filter(|member| (member.id == own) == is_own);
        let listed: Vec<Vec<String>> = listed.map(|member| member.peer_urls.clone()).collect();
        if let Ok(found) = match_urls(advertised, &listed, Duration::ZERO).await {
            for member in members.iter_mut().filter(|member| member.peer_urls == found) {
                member.peer_urls.clone_from(advertised);
            }
            break;
        }
    }
    members
}

/// Detects a start on another member's data directory, which would give two members one identity. Renaming and
/// moving a member are allowed. Starting under another member's name is not, nor is starting with a new name and a
/// new address in a directory that is named after the old member.
///
/// # Errors
/// [`StartError::OtherMember`], if the directory of the member `own` is not that of the configured member.
pub fn check_name(
    config: &Config,
    own: MemberId,
    members: &[MemberInfo],
) -> Result<(), StartError> {
    let owner = listed_owner(config, own).or_else(|| recorded_owner(config, own, members));
    match owner {
        None => Ok(()),
        Some(owner) => Err(StartError::OtherMember {
            path: config.data_dir.clone(),
            owner: owner.to_owned(),
            name: config.name.clone(),
        }),
    }
}

/// The directory's owner according to `--initial-cluster`, if that lists this member's name under another ID.
fn listed_owner(config: &Config, own: MemberId) -> Option<&str> {
    let is_other = initial_members_of(config).any(|(id, name, _)| name == config.name && id != own);
    if !is_other {
        return None;
    }
    let mut initial_members = initial_members_of(config);
    let (_, owner, _) = initial_members.find(|(id, name, _)| *id == own && *name != config.name)?;
    Some(owner)
}

/// The directory's owner according to the members' published names, if it is another member.
fn recorded_owner<'a>(
    config: &Config,
    own: MemberId,
    members: &'a [MemberInfo],
) -> Option<&'a str> {
    let owner = members.iter().find(|member| member.id == own)?;
    if owner.name == config.name || owner.name.is_empty() || config.name.is_empty() {
        return None;
    }
    // A member that has not started yet has no name, so compare its peer URLs too.
    let is_taken = members.iter().any(|member| {
        let is_there = || is_any_of(&member.peer_urls, &config.advertise_peer_urls);
        member.name == config.name || (member.id != own && is_there())
    });
    if is_taken {
        return Some(&owner.name);
    }
    let is_in_place = is_any_of(&owner.peer_urls, &config.advertise_peer_urls);
    let is_called_after_owner = config
        .data_dir
        .file_name()
        .is_some_and(|folder| *folder == *format!("{}.etcd", owner.name));
    if !is_in_place && is_called_after_owner {
        return Some(&owner.name);
    }
    None
}

fn is_any_of(urls: &[String], others: &[String]) -> bool {
    urls.iter().any(|url| others.contains(url))
}

/// The initial membership, if this member is an initial member. Used while no raft state is on disk, which includes
/// a restart after a crash between writing the identity and the first entry.
fn initial_members(config: &Config, identity: &Identity) -> Option<BTreeMap<u64, Peer>> {
    if config.join_existing {
        return None;
    }
    // All initial members must write the same entry, and they do not know each other's incarnations. Only a
    // single-member cluster can record one.
    let is_alone = config.initial_cluster.len() == 1;
    let initial_members: BTreeMap<u64, Peer> = initial_members_of(config)
        .map(|(id, _, urls)| {
            let incarnation = is_alone.then_some(identity.incarnation.0);
            (id.0, Peer { peer_urls: urls.clone(), becomes_voter: true, incarnation })
        })
        .collect();
    let ids: Vec<MemberId> = initial_members.keys().map(|id| MemberId(*id)).collect();
    let is_own_cluster = cluster_id(&ids) == identity.cluster_id;
    if is_own_cluster && initial_members.contains_key(&identity.member_id.0) {
        return Some(initial_members);
    }
    None
}

/// Like [`initial_members`], for initial members that were agreed through a witness.
fn witnessed(
    data_dir: &DataDir,
    identity: &Identity,
) -> Result<Option<BTreeMap<u64, Peer>>, StartError> {
    let Some(line) = data_dir.boot_record(BootRecord::Genesis)? else { return Ok(None) };
    let marker: Marker = serde_json::from_str(&line).map_err(io::Error::other)?;
    let initial_members = marker.first_membership();
    if initial_members.contains_key(&identity.member_id.0) {
        return Ok(Some(initial_members));
    }
    Ok(None)
}

/// The cluster ID and member ID that this member has as an initial member.
pub(crate) fn initial_member_identity(config: &Config) -> (u64, MemberId) {
    let ids: Vec<MemberId> = initial_members_of(config).map(|(id, ..)| id).collect();
    // Prefer the URLs in `--initial-cluster`: the advertised URLs may spell the same address differently.
    let listed =
        initial_members_of(config).find(|(_, name, _)| *name == config.name).map(|(id, ..)| id);
    let advertised =
        || initial_member_id(&config.advertise_peer_urls, &config.initial_cluster_token);
    (cluster_id(&ids), listed.unwrap_or_else(advertised))
}

/// The IDs, names and peer URLs of the initial members.
pub(crate) fn initial_members_of(
    config: &Config,
) -> impl Iterator<Item = (MemberId, &str, &Vec<String>)> {
    let initial_members = config.initial_cluster.iter();
    initial_members.map(|(name, urls)| {
        (initial_member_id(urls, &config.initial_cluster_token), name.as_str(), urls)
    })
}

/// The peer URLs in `--initial-cluster`, except this member's.
pub(crate) fn peers(config: &Config) -> Vec<String> {
    config
        .initial_cluster
        .iter()
        .flat_map(|(_, urls)| urls)
        .filter(|url| !config.advertise_peer_urls.contains(url))
        .cloned()
        .collect()
}

/// As [`peers`], also without another spelling of this member's URLs.
fn other_members(config: &Config) -> Vec<String> {
    let mut urls = peers(config);
    urls.retain(|url| !config.initial_peer_urls().contains(url));
    urls
}

fn sorted(urls: &[String]) -> Vec<String> {
    let mut urls = urls.to_vec();
    urls.sort_unstable();
    urls
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::harness::{Plan, config, listeners};

    #[tokio::test]
    async fn directory_may_change_name_and_address_but_not_become_another_member() {
        let (listener, url) = listeners(1).await.pop().expect("one");
        let plan = Plan { initial_members: Vec::new(), join: true, snapshot_count: 1, catchup: 1 };
        let member = |id, name: &str, url: &str| MemberInfo {
            id: MemberId(id),
            name: name.to_owned(),
            peer_urls: vec![url.to_owned()],
            client_urls: Vec::new(),
            is_learner: false,
            votes: true,
            is_to_vote: true,
        };
        let members = [member(1, "a", "http://127.0.0.1:1"), member(2, "b", "http://127.0.0.1:2")];
        let mut config = config(&plan, Path::new("/var/lib/data"), listener, &url);
        let mut owner = |name: &str, folder: &str| {
            (config.name, config.data_dir) = (name.to_owned(), folder.into());
            recorded_owner(&config, MemberId(1), &members).map(str::to_owned)
        };
        assert_eq!(owner("7f3d776b", "/var/lib/data"), None, "a container recreated on its volume");
        assert_eq!(owner("b", "/var/lib/data").as_deref(), Some("a"), "there is a member b");
        assert_eq!(owner("c", "a.etcd").as_deref(), Some("a"), "the directory is named after a");
        assert_eq!(owner("a", "a.etcd"), None);
        config.advertise_peer_urls = vec!["http://127.0.0.1:2".to_owned()];
        config.name = "d".to_owned();
        let owner = recorded_owner(&config, MemberId(1), &members);
        assert_eq!(owner, Some("a"), "it would serve at another member's address");
        config.advertise_peer_urls = vec!["http://localhost:2".to_owned()];
        let members = respell_if_renamed(&config, MemberId(1), members.to_vec()).await;
        let owner = recorded_owner(&config, MemberId(1), &members);
        assert_eq!(owner, Some("a"), "the same address in another spelling");
    }
}
