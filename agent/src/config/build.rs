//! From settings to the typed configuration, with the checks that need more than one flag.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::time::Duration;

use host::memory::Buffer;
use raft::{BootstrapPolicy, WantedRole};

use super::auth::auth;
use super::boot::boot;
use super::certificates::certificates;
use super::discovery::discovery;
use super::error::ConfigError;
use super::placement::placement;
use super::settings::Settings;
use super::types::{
    AutoCompaction, Checks, ClusterState, Config, JoinSeeds, Keepalive, Limits, ProxyMode,
    ProxySettings, Quota, QuotaCompactionMode, SlowRequests, Timing, Tuning, Urls, Web,
};
use super::url::{Scheme, Url};
use super::value::{self, Value};
use super::{ReadFile, bootstrap, default_cluster, feature_gates, flags, log, paths, substitutes};

/// The memory that is assumed where it cannot be read, as on systems without /proc.
const UNKNOWN_MEMORY_BYTES: u64 = 1 << 30;

/// etcd's default quota.
const QUOTA_DEFAULT_BYTES: u64 = 2 << 30;
/// What `--backend-batch-interval` 0 stands for.
const BATCH_INTERVAL_DEFAULT: Duration = Duration::from_millis(100);
/// What `--backend-batch-limit` 0 stands for.
const BATCH_ROWS_DEFAULT: usize = 10_000;
/// The lower bound, which limits the load on the members.
const PROXY_REFRESH_MIN: Duration = Duration::from_millis(100);
const HOUR_NS: i128 = 3_600_000_000_000;

pub(super) const TCP: [Scheme; 2] = [Scheme::Http, Scheme::Https];
const ANY: [Scheme; 4] = [Scheme::Http, Scheme::Https, Scheme::Unix, Scheme::Unixs];

/// Builds the configuration.
pub(super) fn build(
    mut settings: Settings,
    read_file: ReadFile<'_>,
) -> Result<Config, ConfigError> {
    let gates = feature_gates::spread(&mut settings)?;
    let empty_advertised = substitutes::empty_advertised(&settings);
    substitutes::make_parsable(&mut settings);
    settings.settle()?;
    substitutes::apply(&mut settings)?;
    default_cluster::yield_to_discovery(&mut settings);
    let get = FlagReader { settings: &settings, warnings: RefCell::default() };
    let name = get.text("name")?;
    if name.is_empty() {
        return Err(settings.invalid("name", "expected a name".into()));
    }
    let urls = urls(&get)?;
    let data_dir = data_dir(&get, &name);
    let wal_dir = wal_dir(&get, &data_dir)?;
    let mut warnings = if is_proxy(&get)? { Vec::new() } else { unreachable(&get, &urls) };
    let certificates = certificates(&get, &data_dir, &urls, &mut warnings)?;
    let initial_members = initial_members(&get, &name, &urls)?;
    let placement = placement(&get)?;
    let cluster_state = match get.text("initial-cluster-state")?.as_str() {
        "existing" => ClusterState::Existing,
        // A replica of no cluster would bootstrap an empty one.
        _ if placement.role == WantedRole::Replica && initial_members.len() <= 1 => {
            ClusterState::Existing
        }
        _ => ClusterState::New,
    };
    let auto_compaction = auto_compaction(&get)?;
    Ok(Config {
        data_dir,
        certificates,
        wal_dir,
        initial_snapshot: None,
        memory_lock: get.bool("memory-mlock")?,
        name,
        urls,
        initial_members,
        discovery: discovery(&get)?,
        falls_back_to_proxy: get.text("discovery-fallback")? == "proxy",
        proxy: proxy(&get)?,
        cluster_state,
        force_new_cluster: get.bool("force-new-cluster")?,
        bootstrap_policy: match get.text("bootstrap-policy")?.as_str() {
            "majority" => BootstrapPolicy::Majority,
            "witness" => BootstrapPolicy::Witness,
            "force" => BootstrapPolicy::Force,
            "never" => BootstrapPolicy::Never,
            _ => BootstrapPolicy::Unanimous,
        },
        cluster_token: get.text("initial-cluster-token")?,
        join: join_seeds(&get)?,
        boot: boot(&get, empty_advertised)?,
        admin_socket: get.path("admin-socket")?.map(paths::of_socket),
        strict_reconfig_check: get.bool("strict-reconfig-check")?,
        sheds_clients: get.bool("shed-clients")?,
        placement,
        timing: timing(&get)?,
        limits: limits(&get)?,
        keepalive: Keepalive {
            min_time: get.duration("grpc-keepalive-min-time")?,
            interval: get.duration_or_never("grpc-keepalive-interval")?,
            timeout: get.duration_or_never("grpc-keepalive-timeout")?,
        },
        web: web(&get)?,
        auto_compaction,
        quota_compaction: quota_compaction(&get, auto_compaction)?,
        checks: checks(&get)?,
        downgrade_check: get.positive_duration("downgrade-check-time")?,
        tuning: tuning(&get, read_file)?,
        slow: SlowRequests {
            apply: get.duration("warning-apply-duration")?,
            unary: get.duration("warning-unary-request-duration")?,
        },
        extensive_metrics: get.text("metrics")? == "extensive",
        feature_gates: feature_gates::states(&gates, &get)?,
        auth: auth(&get)?,
        watch_progress_interval: get.positive_duration("watch-progress-notify-interval")?,
        log: log::log(&get)?,
        audit: super::audit::audit(&get)?,
        backups: super::backups::backups(&get)?,
        warnings: [settings.warnings.clone(), warnings, get.warnings.take()].concat(),
    })
}

fn data_dir(get: &FlagReader<'_>, name: &str) -> PathBuf {
    match get.settings.text("data-dir") {
        Some(path) if !path.is_empty() => PathBuf::from(path),
        given => {
            if given.is_some() {
                get.warn("data-dir", &format!("empty, so the data directory is {name}.etcd"));
            }
            PathBuf::from(format!("{name}.etcd"))
        }
    }
}

fn wal_dir(get: &FlagReader<'_>, data_dir: &Path) -> Result<Option<PathBuf>, ConfigError> {
    let wal_dir = get.path("wal-dir")?.filter(|path| !paths::is_default_wal(data_dir, path));
    match wal_dir.as_ref().filter(|path| paths::is_of_member(data_dir, path)) {
        None => Ok(wal_dir),
        Some(path) => Err(ConfigError::Rule(format!(
            "{}: {} is inside the member subdirectory of --data-dir {}; omit the setting to keep the WAL \
             there, or use a directory on a separate disk",
            get.settings.place("wal-dir"),
            path.display(),
            data_dir.display()
        ))),
    }
}

fn urls(get: &FlagReader<'_>) -> Result<Urls, ConfigError> {
    // etcd requires this only for flags and variables, and existing configuration files rely on that.
    let listen_given = get.settings.is_given("listen-client-urls");
    if listen_given
        && !is_proxy(get)?
        && !get.settings.are_from_file()
        && !get.settings.is_given("advertise-client-urls")
    {
        // etcd exempts a member that may become a proxy, which is its default with --discovery.
        if get.text("discovery")?.is_empty() {
            return Err(ConfigError::Rule(format!(
                "--advertise-client-urls is required when --listen-client-urls is set explicitly: \
                 clients must be told an address that reaches this member (set by {})",
                get.settings.place("listen-client-urls")
            )));
        }
        get.warn("advertise-client-urls", "not set, so localhost is advertised to clients");
    }
    let advertise_peer = get.reachable("initial-advertise-peer-urls", &ANY)?;
    let sets_local_address = get.bool("experimental-set-member-localaddr")?;
    Ok(Urls {
        peer_local_address: if sets_local_address {
            advertise_peer.iter().find_map(Url::source_address)
        } else {
            None
        },
        listen_peer: get.listen("listen-peer-urls")?,
        listen_client: get.listen("listen-client-urls")?,
        listen_client_http: get.listen("listen-client-http-urls")?,
        listen_metrics: get.listen("listen-metrics-urls")?,
        // Advertised schemes need not match the listen URLs: while TLS is being enabled, a member listens
        // on both and advertises the old one, and there may be a proxy.
        advertise_peer,
        advertise_client: get.reachable("advertise-client-urls", &ANY)?,
        reuse_port: get.bool("socket-reuse-port")?,
        reuse_address: get.bool("socket-reuse-address")?,
    })
}

/// Warns if a member listens on all addresses but advertises localhost by default. etcd advertises the
/// machine's first address in that case.
fn unreachable(get: &FlagReader<'_>, urls: &Urls) -> Vec<String> {
    let pairs = [
        ("listen-client-urls", &urls.listen_client, "advertise-client-urls", "clients"),
        ("listen-peer-urls", &urls.listen_peer, "initial-advertise-peer-urls", "members"),
    ];
    let is_unsaid = |(_, listening, advertise, _): &(_, &Vec<Url>, &str, _)| {
        listening.iter().any(Url::is_for_all_addresses) && !get.settings.is_given(advertise)
    };
    let warning = |(listen, _, advertise, whom)| {
        let place = get.settings.place(listen);
        format!(
            "{place} listens on all addresses, but localhost is advertised to {whom}: set --{advertise}"
        )
    };
    pairs.into_iter().filter(is_unsaid).map(warning).collect()
}

/// Without `--initial-cluster`, the cluster consists of this member with its own name and URLs.
fn initial_members(
    get: &FlagReader<'_>,
    name: &str,
    urls: &Urls,
) -> Result<Vec<super::InitialMember>, ConfigError> {
    let flag = "initial-cluster";
    match get.settings.text(flag) {
        Some(text) => {
            bootstrap::parse(text).map_err(|error| get.settings.invalid(flag, error.to_string()))
        }
        None => Ok(vec![super::InitialMember {
            name: name.to_owned(),
            peer_urls: urls.advertise_peer.clone(),
        }]),
    }
}

/// A proxy advertises no address.
fn is_proxy(get: &FlagReader<'_>) -> Result<bool, ConfigError> {
    Ok(get.text("proxy")? != "off")
}

fn proxy(get: &FlagReader<'_>) -> Result<ProxySettings, ConfigError> {
    let duration = |flag| get.count(flag).map(Duration::from_millis);
    let restrictions = [
        ("client-cert-auth", get.bool("client-cert-auth")?),
        ("client-crl-file", get.path("client-crl-file")?.is_some()),
        ("client-cert-allowed-hostname", !get.list("client-cert-allowed-hostname")?.is_empty()),
    ];
    Ok(ProxySettings {
        client_restriction: restrictions.iter().find(|(_, is_on)| *is_on).map(|(flag, _)| *flag),
        mode: match get.text("proxy")?.as_str() {
            "on" => ProxyMode::On,
            "readonly" => ProxyMode::ReadOnly,
            _ => ProxyMode::Off,
        },
        failure_wait: duration("proxy-failure-wait")?,
        refresh: duration("proxy-refresh-interval")?.max(PROXY_REFRESH_MIN),
        connect_limit: duration("proxy-dial-timeout")?.max(Duration::from_millis(1)),
    })
}

/// Either flag turns joining on; an empty one counts as not given, as for every variable.
fn join_seeds(get: &FlagReader<'_>) -> Result<Option<JoinSeeds>, ConfigError> {
    let urls = get.reachable("join-seeds", &ANY)?;
    let file = get.path("join-seeds-file")?;
    let is_on = !urls.is_empty() || file.is_some();
    Ok(is_on.then_some(JoinSeeds { urls, file }))
}

fn timing(get: &FlagReader<'_>) -> Result<Timing, ConfigError> {
    let timing = Timing {
        heartbeat_ms: get.count("heartbeat-interval")?,
        election_ms: get.count("election-timeout")?,
        initial_election_advance: get.bool("initial-election-tick-advance")?,
        pre_vote: get.bool("pre-vote")?,
    };
    if timing.election_ms < 5 * timing.heartbeat_ms {
        return Err(ConfigError::Rule(format!(
            "--election-timeout[{}ms] must be at least 5 times --heartbeat-interval[{}ms]",
            timing.election_ms, timing.heartbeat_ms
        )));
    }
    Ok(timing)
}

fn limits(get: &FlagReader<'_>) -> Result<Limits, ConfigError> {
    let quota = match get.integer("quota-backend-bytes")? {
        0 => Quota::Bytes(QUOTA_DEFAULT_BYTES),
        bytes => u64::try_from(bytes).map_or(Quota::Unlimited, Quota::Bytes),
    };
    Ok(Limits {
        quota,
        request_bytes_max: get.size("max-request-bytes")?,
        txn_ops_max: get.size("max-txn-ops")?,
        concurrent_streams_max: u32::try_from(get.count("max-concurrent-streams")?)
            .unwrap_or(u32::MAX),
        learners_max: get.size("max-learners")?,
    })
}

fn tuning(get: &FlagReader<'_>, read_file: ReadFile<'_>) -> Result<Tuning, ConfigError> {
    let batch_interval = get.duration_or_never("backend-batch-interval")?;
    let batch_rows = get.size("backend-batch-limit")?;
    let memory_bytes = linux::memory::available_bytes(read_file).unwrap_or(UNKNOWN_MEMORY_BYTES);
    let cache_bytes = get.count("value-cache-bytes")?;
    let cache_bytes_max = Buffer::FixedValueCache.bytes_under(memory_bytes);
    if cache_bytes > cache_bytes_max {
        let effect =
            format!("{cache_bytes} is over half of the memory limit, using {cache_bytes_max}");
        get.warn("value-cache-bytes", &effect);
    }
    Ok(Tuning {
        snapshot_count: get.count("snapshot-count")?,
        snapshot_catchup_entries: get.count("snapshot-catchup-entries")?,
        batch_interval: batch_interval.unwrap_or(BATCH_INTERVAL_DEFAULT),
        batch_rows_max: if batch_rows == 0 { BATCH_ROWS_DEFAULT } else { batch_rows },
        compaction_rows_max: get.size("compaction-batch-limit")?,
        compaction_pause: get.duration("compaction-sleep-interval")?,
        memory_bytes,
        fixed_cache_bytes: Some(cache_bytes).filter(|bytes| *bytes > 0),
        has_backup_runner: !get.text("backup-to")?.is_empty(),
        lease_checkpoint_interval: lease_checkpoint_interval(get)?,
        lease_checkpoints_persist: get.bool("experimental-enable-lease-checkpoint-persist")?,
    })
}

fn lease_checkpoint_interval(get: &FlagReader<'_>) -> Result<Option<Duration>, ConfigError> {
    let interval = get.duration("lease-checkpoint-interval")?;
    if interval < Duration::from_secs(1) {
        let expected =
            "expected at least 1s; --feature-gates LeaseCheckpoint=false turns checkpoints off";
        return Err(get.settings.invalid("lease-checkpoint-interval", expected.to_owned()));
    }
    Ok(get.bool("experimental-enable-lease-checkpoint")?.then_some(interval))
}

/// Reads the HTTP settings. A CORS origin must be scheme, host and optional port, as browsers send it;
/// anything else would never match.
fn web(get: &FlagReader<'_>) -> Result<Web, ConfigError> {
    let origins = get.list("cors")?;
    if let Some(word) = origins.iter().find(|word| *word != "*" && !is_origin(word)) {
        let expected =
            format!("expected * or origins such as https://example.com:8443, not {word:?}");
        return Err(get.settings.invalid("cors", expected));
    }
    Ok(Web {
        origins,
        hosts: get.list("host-whitelist")?,
        gateway: get.bool("enable-grpc-gateway")?,
        v2: get.bool("enable-v2")?,
        is_v2_requested: get.bool("enable-v2")? && get.settings.is_given("enable-v2"),
        // Set by the `discovery` subcommand, not by a flag.
        discovery: false,
    })
}

fn is_origin(word: &str) -> bool {
    word.split_once("://").is_some_and(|(scheme, host)| {
        !scheme.is_empty() && !host.is_empty() && !host.contains(['/', '?', '#', '@', ' '])
    })
}

fn checks(get: &FlagReader<'_>) -> Result<Checks, ConfigError> {
    let every = get.positive_duration("compact-hash-check-time")?;
    let is_on = get.bool("experimental-compact-hash-check-enabled")?;
    Ok(Checks {
        initial: get.bool("experimental-initial-corrupt-check")?,
        periodic: get.duration_or_never("corrupt-check-time")?,
        at_compactions: is_on.then_some(every),
    })
}

/// A retention that is set to 0 asks for all history, so the default leaves that history alone.
fn quota_compaction(
    get: &FlagReader<'_>,
    retention: AutoCompaction,
) -> Result<QuotaCompactionMode, ConfigError> {
    let is_set = get.settings.text("auto-compaction-retention").is_some_and(|it| !it.is_empty());
    Ok(match get.text("quota-compaction")?.as_str() {
        "on" => QuotaCompactionMode::On,
        "off" => QuotaCompactionMode::Off,
        _ if is_set && retention == AutoCompaction::Off => QuotaCompactionMode::Off,
        _ => QuotaCompactionMode::Auto,
    })
}

/// A bare number is hours, as in etcd; with `revision` it is revisions.
fn auto_compaction(get: &FlagReader<'_>) -> Result<AutoCompaction, ConfigError> {
    let flag = "auto-compaction-retention";
    let text = get.text(flag)?;
    let counts_revisions = get.text("auto-compaction-mode")? == "revision";
    // As in etcd, a leading zero does not mean octal here.
    let number = text.parse::<i128>().ok().or_else(|| value::whole(&text));
    let retention = match (number, duration::parse(&text)) {
        (Some(revisions), _) if counts_revisions => revisions,
        (Some(hours), _) => hours.saturating_mul(HOUR_NS),
        (None, Some(nanoseconds)) => {
            if counts_revisions && nanoseconds > 0 {
                let effect = format!(
                    "{text} keeps {nanoseconds} revisions, as in etcd; to keep a duration, set \
                     --auto-compaction-mode=periodic"
                );
                get.warn(flag, &effect);
            }
            i128::from(nanoseconds)
        }
        (None, None) => {
            let expected = if counts_revisions {
                "expected a number of revisions, because --auto-compaction-mode is revision"
            } else {
                "expected a number of hours, or a duration such as 5m or 1h30m"
            };
            return Err(get.settings.invalid(flag, expected.to_owned()));
        }
    };
    Ok(match i64::try_from(retention).ok().and_then(|it| u64::try_from(it).ok()) {
        Some(0) => AutoCompaction::Off,
        Some(revisions) if counts_revisions => AutoCompaction::Revisions(revisions),
        Some(nanoseconds) => AutoCompaction::Periodic(Duration::from_nanos(nanoseconds)),
        None => {
            get.warn(flag, &format!("{text} is out of range, so auto compaction is off"));
            AutoCompaction::Off
        }
    })
}

/// Typed access to settings by flag name. An unknown flag or a wrong type is a bug in this file, which any
/// test would catch.
pub(super) struct FlagReader<'a> {
    pub(super) settings: &'a Settings,
    warnings: RefCell<Vec<String>>,
}

impl FlagReader<'_> {
    /// Records a warning about a flag's value, once however often the flag is read.
    pub(super) fn warn(&self, name: &str, text: &str) {
        let warning = format!("{}: {text}", self.settings.place(name));
        let mut warnings = self.warnings.borrow_mut();
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }

    fn value(&self, name: &str) -> Result<Value, ConfigError> {
        let flag =
            flags::find(name).expect("build.rs only reads flags that are in the flag tables");
        self.settings.value(flag)
    }

    pub(super) fn text(&self, name: &str) -> Result<String, ConfigError> {
        match self.value(name)? {
            Value::Text(text) => Ok(text),
            other => unreachable!("--{name} is text, not {other:?}"),
        }
    }

    /// Empty is `None`.
    pub(super) fn path(&self, name: &str) -> Result<Option<PathBuf>, ConfigError> {
        let text = self.text(name)?;
        Ok((!text.is_empty()).then(|| PathBuf::from(text)))
    }

    pub(super) fn bool(&self, name: &str) -> Result<bool, ConfigError> {
        match self.value(name)? {
            Value::Bool(value) => Ok(value),
            other => unreachable!("--{name} is true or false, not {other:?}"),
        }
    }

    pub(super) fn integer(&self, name: &str) -> Result<i64, ConfigError> {
        match self.value(name)? {
            Value::Integer(number) => Ok(number),
            other => unreachable!("--{name} is a number, not {other:?}"),
        }
    }

    pub(super) fn count(&self, name: &str) -> Result<u64, ConfigError> {
        let number = self.integer(name)?;
        u64::try_from(number)
            .map_err(|_| self.settings.invalid(name, "expected a non-negative number".into()))
    }

    pub(super) fn size(&self, name: &str) -> Result<usize, ConfigError> {
        let number = self.count(name)?;
        usize::try_from(number)
            .map_err(|_| self.settings.invalid(name, "too large for this machine".into()))
    }

    pub(super) fn list(&self, name: &str) -> Result<Vec<String>, ConfigError> {
        match self.value(name)? {
            Value::List(words) => Ok(words),
            other => unreachable!("--{name} is a list, not {other:?}"),
        }
    }

    pub(super) fn duration(&self, name: &str) -> Result<Duration, ConfigError> {
        match self.value(name)? {
            Value::Duration(nanoseconds) => Ok(Duration::from_nanos(nanoseconds)),
            other => unreachable!("--{name} is a duration, not {other:?}"),
        }
    }

    /// Zero is `None`.
    pub(super) fn duration_or_never(&self, name: &str) -> Result<Option<Duration>, ConfigError> {
        Ok(Some(self.duration(name)?).filter(|duration| !duration.is_zero()))
    }

    pub(super) fn positive_duration(&self, name: &str) -> Result<Duration, ConfigError> {
        self.duration_or_never(name)?
            .ok_or_else(|| self.settings.invalid(name, "expected more than 0".into()))
    }

    fn urls(&self, name: &str) -> Result<Vec<Url>, ConfigError> {
        match self.value(name)? {
            Value::Urls(urls) => Ok(urls),
            other => unreachable!("--{name} is a list of URLs, not {other:?}"),
        }
    }

    fn check_schemes(
        &self,
        name: &str,
        urls: &[Url],
        accepted: &[Scheme],
    ) -> Result<(), ConfigError> {
        let Some(url) = urls.iter().find(|url| !accepted.contains(&url.scheme())) else {
            return Ok(());
        };
        let place = format!("{} has {url}", self.settings.place(name));
        let reason = "only http:// and https:// are accepted here".into();
        Err(ConfigError::Unavailable { place, reason })
    }

    /// Addresses to bind: a socket cannot be bound to a name that may stand for several hosts.
    fn listen(&self, name: &str) -> Result<Vec<Url>, ConfigError> {
        let urls = self.urls(name)?;
        if let Some(url) = urls.iter().find(|url| !url.can_be_bound()) {
            let expected = format!("expected an IP address or localhost to listen on in {url}");
            return Err(self.settings.invalid(name, expected));
        }
        Ok(urls)
    }

    /// Reads URLs that others connect to, and so need a host. The list may be empty.
    pub(super) fn reachable(
        &self,
        name: &str,
        accepted: &[Scheme],
    ) -> Result<Vec<Url>, ConfigError> {
        let urls = self.urls(name)?;
        self.check_schemes(name, &urls, accepted)?;
        if let Some(url) = urls.iter().find(|url| url.host().is_empty()) {
            let expected = format!("expected a reachable host in {url}");
            return Err(self.settings.invalid(name, expected));
        }
        Ok(urls)
    }
}
