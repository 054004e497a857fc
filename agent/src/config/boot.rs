//! The flags of self-healing mode.

use std::path::PathBuf;
use std::time::Duration;

use raft::BootstrapPolicy;

use super::build::{FlagReader, TCP};
use super::error::ConfigError;
use super::types::{Config, JoinSeeds};
use super::url::Url;

/// Flags that mean nothing without `quorate boot`.
const BOOT_ONLY_FLAGS: [&str; 11] = [
    "other-peers-client-urls",
    "witness",
    "kubernetes-statefulset",
    "quorum-loss-policy",
    "quorum-loss-after",
    "restore-from",
    "restore-line",
    "restore-identity-file",
    "restore-file",
    "initial-backup",
    "initial-backup-flags",
];

/// The lower bound, long enough that a rebooting machine is not considered dead.
const DEAD_AFTER_MIN: Duration = Duration::from_secs(60);

/// Credentials for reading the backup store that `--restore-from` names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreAccess {
    /// The file with the private key of encrypted backups.
    pub identity_file: Option<PathBuf>,
    /// Whether the credentials of the cloud instance may be used.
    pub may_ask_instance: bool,
}

/// The settings of self-healing mode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Boot {
    /// Client URLs of other members, used to look up their peer URLs.
    pub other_peers_client_urls: Vec<Url>,
    /// The desired number of members.
    pub cluster_size: Option<usize>,
    /// `--witness`; one that `--discovery` implies is not here.
    pub witness: Option<WitnessLocation>,
    /// The StatefulSet of this pod.
    pub kubernetes_statefulset: Option<String>,
    /// The directory with the pod's token, CA certificate and namespace.
    pub kubernetes_service_account_dir: PathBuf,
    /// `--initial-cluster` is given.
    pub has_initial_cluster: bool,
    /// `--initial-cluster-token`, when it is given.
    pub token: Option<String>,
    /// The delay before automatic recovery from quorum loss; `None` leaves recovery to the operator.
    pub recovers_after: Option<Duration>,
    /// The store of the cluster's backups.
    pub restore_from: Option<String>,
    /// A directory that does not exist counts as no store.
    pub is_restore_from_optional: bool,
    /// The timeline of that store that an operator has chosen.
    pub restore_line: Option<u64>,
    /// The key and credentials for that store.
    pub restore_access: StoreAccess,
    /// A snapshot that an operator may place here, to be restored at the next start.
    pub restore_file: Option<PathBuf>,
    /// The backup store from which a new cluster gets its data.
    pub initial_backup: Option<String>,
    /// Flags of `quoratectl backup restore` that select a backup of that store.
    pub initial_backup_flags: Vec<String>,
    /// How long a member may be unreachable before it can be replaced.
    pub dead_after: Duration,
    /// The controller changes nothing.
    pub is_paused: bool,
    /// How long a second of the controller's timers lasts.
    pub scaled_second: Duration,
    /// Exit when the member refuses to start, instead of waiting.
    pub exits_on_refusal: bool,
    /// The value of `--self-healing`.
    is_requested: bool,
    has_policy: bool,
    given: Vec<&'static str>,
    /// A flag for advertised URLs that was given with an empty value.
    empty_advertised: Option<&'static str>,
}

/// The location of a witness.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WitnessLocation {
    /// A file on a volume that all members share.
    File(PathBuf),
    /// The ConfigMap of this name.
    Kubernetes(String),
    /// The token of a discovery service at this URL.
    Discovery(String),
}

impl Config {
    /// Whether the member repairs itself: as `quorate boot`, with `--self-healing`, or with seeds.
    pub fn is_self_healing(&self) -> bool {
        self.join.is_some()
    }

    /// Completes the settings of a start or check without the word `boot`.
    ///
    /// # Errors
    /// When a setting conflicts with the chosen mode.
    pub fn select_mode(&mut self) -> Result<(), ConfigError> {
        if self.boot.is_requested || self.join.is_some() {
            self.for_boot()
        } else {
            self.without_boot()
        }
    }

    /// Completes the settings for `quorate boot`.
    ///
    /// # Errors
    /// If a setting conflicts with self-healing mode.
    pub fn for_boot(&mut self) -> Result<(), ConfigError> {
        self.falls_back_to_proxy = false;
        self.join.get_or_insert(JoinSeeds { urls: Vec::new(), file: None });
        self.check_empty_advertised()?;
        let has_registry = matches!(self.discovery, Some(super::Discovery::Registry { .. }));
        let has_witness = has_registry || self.boot.witness.is_some();
        if has_witness && !self.boot.has_policy {
            self.bootstrap_policy = BootstrapPolicy::Witness;
        }
        if self.needs_witness() && !has_witness {
            let line = "--bootstrap-policy witness and force need --witness or --discovery";
            return Err(ConfigError::Rule(line.to_owned()));
        }
        self.check_initial_data()
    }

    /// Only a witness tells a first start from the loss of all disks, after which the initial data is out of date.
    fn check_initial_data(&self) -> Result<(), ConfigError> {
        let setting = match (&self.initial_snapshot, &self.boot.initial_backup) {
            (None, None) => return Ok(()),
            (Some(_), None) => "ETCD_START_FROM_SNAPSHOT",
            (None, Some(_)) => "--initial-backup",
            (Some(_), Some(_)) => {
                let line = "ETCD_START_FROM_SNAPSHOT and --initial-backup exclude each other; set only one";
                return Err(ConfigError::Rule(line.to_owned()));
            }
        };
        // The policy `force` would bootstrap an empty cluster.
        if self.boot.witness.is_none() || self.bootstrap_policy != BootstrapPolicy::Witness {
            return Err(ConfigError::Rule(format!(
                "{setting} is unsafe in self-healing mode without a witness: members that lost their disks \
                 would restore the old data; set --witness with --bootstrap-policy witness, or use --restore-file"
            )));
        }
        // The first member by name restores, so all members must have the same list.
        let has_list = self.boot.has_initial_cluster
            || self.boot.kubernetes_statefulset.is_some()
            || self.discovery.is_some();
        if self.names_other_members() && !has_list {
            return Err(ConfigError::Rule(format!(
                "{setting} needs the list of initial members, or each member would restore a cluster of its \
                 own; set --initial-cluster"
            )));
        }
        Ok(())
    }

    /// Whether seeds or a cluster size show that this member is one of several.
    pub fn names_other_members(&self) -> bool {
        self.join.iter().any(|seeds| !seeds.urls.is_empty() || seeds.file.is_some())
            || !self.boot.other_peers_client_urls.is_empty()
            || self.boot.cluster_size > Some(1)
    }

    /// Completes the settings for a member in etcd's mode.
    ///
    /// # Errors
    /// If a setting needs self-healing mode.
    pub fn without_boot(&mut self) -> Result<(), ConfigError> {
        if self.needs_witness() {
            let line = "--bootstrap-policy witness and force need self-healing mode: run quorate boot or set \
             --self-healing";
            return Err(ConfigError::Rule(line.to_owned()));
        }
        // Ignoring the flag would bootstrap an empty cluster.
        if self.boot.initial_backup.is_some() {
            let line =
                "--initial-backup needs self-healing mode: run quorate boot or set --self-healing";
            return Err(ConfigError::Rule(line.to_owned()));
        }
        if self.boot.is_requested {
            self.warnings.push("--self-healing is ignored by quorate discovery".to_owned());
        }
        let ignored = |flag| format!("--{flag} is ignored: only quorate boot uses it");
        self.warnings.extend(self.boot.given.iter().map(ignored));
        super::default_cluster::follow_name(self);
        Ok(())
    }

    /// An empty value means localhost, as in etcd. A self-healing member would announce that as its new address.
    fn check_empty_advertised(&self) -> Result<(), ConfigError> {
        if let Some(flag) = self.boot.empty_advertised {
            return Err(ConfigError::Rule(format!(
                "--{flag} is empty, so this member would announce localhost to its cluster; set \
                 the flag to this member's URLs"
            )));
        }
        Ok(())
    }

    fn needs_witness(&self) -> bool {
        matches!(self.bootstrap_policy, BootstrapPolicy::Witness | BootstrapPolicy::Force)
    }
}

pub(super) fn boot(
    get: &FlagReader<'_>,
    empty_advertised: Option<&'static str>,
) -> Result<Boot, ConfigError> {
    let given = |flag| get.settings.text(flag).filter(|it| !it.is_empty()).map(str::to_owned);
    let dead_after = get.duration("agent-dead-after")?;
    if dead_after < DEAD_AFTER_MIN {
        return Err(get.settings.invalid("agent-dead-after", "expected 1m or more".to_owned()));
    }
    let is_auto = get.text("quorum-loss-policy")? == "auto";
    Ok(Boot {
        other_peers_client_urls: get.reachable("other-peers-client-urls", &TCP)?,
        cluster_size: Some(get.size("cluster-size")?).filter(|size| *size > 0),
        witness: witness(get)?,
        kubernetes_statefulset: given("kubernetes-statefulset"),
        kubernetes_service_account_dir: get.text("kubernetes-service-account-dir")?.into(),
        has_initial_cluster: given("initial-cluster").is_some(),
        token: given("initial-cluster-token"),
        // A replica may lack writes that nobody can tell it of, so only an operator recovers on it.
        recovers_after: (is_auto && !get.bool("replica")?)
            .then_some(get.positive_duration("quorum-loss-after")?),
        restore_from: given("restore-from"),
        is_restore_from_optional: get.bool("restore-from-optional")?,
        restore_line: Some(get.count("restore-line")?).filter(|line| *line > 0),
        restore_access: StoreAccess {
            identity_file: given("restore-identity-file").map(PathBuf::from),
            may_ask_instance: get.bool("restore-instance-credentials")?,
        },
        restore_file: given("restore-file").map(PathBuf::from),
        initial_backup: given("initial-backup"),
        initial_backup_flags: get.list("initial-backup-flags")?,
        dead_after,
        is_paused: get.bool("agent-pause")?,
        scaled_second: scaled_second(get)?,
        exits_on_refusal: get.bool("agent-exit-on-refuse")?,
        is_requested: get.bool("self-healing")?,
        has_policy: given("bootstrap-policy").is_some(),
        given: BOOT_ONLY_FLAGS.into_iter().filter(|flag| given(flag).is_some()).collect(),
        empty_advertised,
    })
}

fn witness(get: &FlagReader<'_>) -> Result<Option<WitnessLocation>, ConfigError> {
    let text = get.text("witness")?;
    let text = text.trim();
    Ok(Some(match text.split_once(':').filter(|(_, rest)| !rest.is_empty()) {
        None if text.is_empty() => return Ok(None),
        Some(("file", path)) => {
            WitnessLocation::File(path.strip_prefix("//").unwrap_or(path).into())
        }
        Some(("kubernetes", name)) => WitnessLocation::Kubernetes(name.to_owned()),
        Some(("http" | "https", rest)) if rest.trim_matches('/').contains('/') => {
            WitnessLocation::Discovery(text.trim_end_matches('/').to_owned())
        }
        _ => {
            let expected = "expected file:PATH, kubernetes:CONFIGMAP or a discovery token's URL";
            return Err(get.settings.invalid("witness", expected.to_owned()));
        }
    }))
}

fn scaled_second(get: &FlagReader<'_>) -> Result<Duration, ConfigError> {
    let scale = get.text("agent-time-scale")?.trim().parse::<f64>().ok();
    let expected = || "expected a number from 0.001 to 100".to_owned();
    let scale = scale.filter(|scale| (0.001..=100.0).contains(scale));
    let scale = scale.ok_or_else(|| get.settings.invalid("agent-time-scale", expected()))?;
    Ok(Duration::from_secs_f64(scale))
}
