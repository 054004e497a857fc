//! Starts the parts of a member in order, and stops them in the opposite one.

use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use host::task::SpawnBoxed;
use raft::{Hooks, LeaveError, Node, Restriction, StopReason};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::joining;
use super::listeners::Sockets;
use super::probes::Probes;
use super::startup_page;
use super::supervisor::Supervisor;
use super::{
    backups, importing, initial_snapshot, peer_trust, peer_urls, publish, readiness, restart,
    root_password, settings,
};
use crate::background::{
    backup_record, cluster_version, compaction, corruption, disk_full, fork_alarm, latency_samples,
    leader_log, lease_expiry, quota_alarm, stale_alarms, v2_expiry,
};
use crate::config::Config;
use crate::member::admit::lease_pause::LeasePause;
use crate::member::admit::quota_compaction::QuotaCompaction;
use crate::member::execute::lessor::{CheckpointSettings, Lessor};
use crate::member::execute::watch::{Hub, WatchService};
use crate::member::identify::auth::Authenticator;
use crate::member::identify::certificates::Certificates;
use crate::member::lifecycle::{Lifecycle, State};
use crate::member::model::state::AppliedState;
use crate::member::record::request::RequestRecorder;
use crate::member::{Member, SharedComponents};
use crate::metrics::Metrics;
use crate::process::signals;
use crate::process::systemd;
use crate::roles::{bind, discovery};
use crate::routes::Routes;
use crate::routes::peer::AgentHooks;
use crate::services::watch::MemberSource;
use crate::services::{after_restore, kept_tokens};
use transport::listener::{Acceptor, DRAIN_MAX, Listener, Port};
use transport::threads::ConnectionThreads;

/// How long closed connections get to release their reference to the member.
const RELEASE_WAIT_MAX: Duration = Duration::from_millis(500);

/// Set by `quoratectl takeover --undo` for the member that exports the data. No client can reach it to renew a lease.
const KEEP_LEASES: &str = "QUORATE_EXPORT_KEEPS_LEASES";

/// etcd's exact log text, which other tools wait for.
const READY: &str = "ready to serve client requests";

/// A member that serves.
pub struct Running {
    member: Arc<Member>,
    lifecycle: Arc<Lifecycle>,
    fatal: watch::Receiver<Option<StopReason>>,
    acceptors: JoinSet<()>,
    tasks: JoinSet<()>,
    addresses: Vec<SocketAddr>,
}

/// Starts a member whose client connections run on `threads`, joining a cluster first if so configured.
/// Dropping the future midway leaves the data directory consistent, as a crash would.
///
/// # Errors
/// One line that says what is wrong and what to do.
pub async fn start(
    mut config: Config,
    threads: ConnectionThreads,
    lifecycle: Arc<Lifecycle>,
    supervisor: Option<Arc<dyn Supervisor>>,
) -> anyhow::Result<Running> {
    // Sockets first: a port in use must not leave a trace in the data directory.
    let Sockets { clients, peers, certificates } = Sockets::open(&config).await?;
    lifecycle.set_certificates(certificates.clone());
    let probes = Probes::on(&clients, &config, &lifecycle).context("cannot serve health probes")?;
    let clients = startup_page::serve(clients, &config, &lifecycle)?;
    let recorder = RequestRecorder::open(&config)?;
    back_off(&config, &lifecycle).await;
    let is_imported = prepare(&mut config, &lifecycle, supervisor.is_some()).await?;

    let authenticator = Authenticator::new(&config.auth).context("--auth-token")?;
    let authenticator = Arc::new(authenticator);
    let parts = SharedComponents {
        applied: Arc::new(AppliedState::default()),
        lessor: Arc::new(Lessor::new(checkpoint_settings(&config))),
        metrics: Arc::new(Metrics::new((&config).into())),
        watchers: Arc::new(Hub::new(settings::watching(&config))),
        v2: Arc::default(),
        web: Arc::new(settings::web(&config)),
        authenticator,
        certificates: certificates.clone(),
    };
    let (fatal_sender, fatal) = watch::channel(None);
    let hooks = Arc::new(AgentHooks::new(parts.clone(), fatal_sender));
    let mut raft =
        settings::raft(&config, peers, certificates.outgoing(), parts.metrics.disk.observers());
    raft.controller_config.waits = lifecycle.waits().clone();
    raft.controller_config.surroundings = lifecycle.surroundings().clone();
    match &supervisor {
        Some(supervisor) => {
            raft.controller_config.platform = supervisor.platform();
            supervisor.join(&mut raft, &lifecycle).await?;
        }
        None => joining::join(&raft, &lifecycle).await?,
    }
    lifecycle.enter(State::Starting, "");
    let platform = raft.controller_config.platform.clone();
    let join_guard = raft.controller_config.join_guard.clone();
    let node = Node::start(raft, hooks.clone()).await.context("cannot start")?;
    hooks.attach(node.store().clone());
    // Before anything can fail: once raft has written an entry, no later start knows where the data came from.
    if let Some(audit) = &recorder.audit {
        audit.data_replaced(&node, is_imported);
    }
    if config.checks.initial
        && let Err(differs) = corruption::check_before_serving(&node).await
    {
        node.shutdown().await;
        return Err(differs);
    }

    let source = MemberSource::new(node.clone(), {
        let hooks = hooks.clone();
        move |reason| hooks.fatal(StopReason::Failed(reason))
    });
    let source = Arc::new(source);
    let watch_service = WatchService::new(parts.watchers.clone(), source.clone());
    let mut member = Member::new(node, settings::limits(&config), parts, watch_service);
    if config.has_quota_compaction() {
        member.space.compaction =
            QuotaCompaction::new(member.limits.quota_bytes, config.auto_compaction);
    }
    member.lease_pause = LeasePause::load(member.node.data_dir());
    member.recorder = recorder;
    member.reachable_ports = peer_trust::reachable_ports(&config);
    member.join_guard = join_guard;
    member.rejoins_without_proof = peer_trust::rejoins_without_proof(&config);
    member.platform = platform;
    member.cluster_token.clone_from(&config.boot.token);
    member.awaits_authentication = config.auth.root_password.is_some().into();
    let member = Arc::new(member);
    hooks.introduce(&member);
    tracing::info!(
        name = config.name,
        member = %member.node.member_id(),
        cluster = format!("{:x}", member.node.cluster_id()),
        data_dir = %config.data_dir.display(),
        "started"
    );

    lifecycle.set_member(Some(member.clone()));
    let mut tasks = JoinSet::new();
    tasks.spawn_boxed(member.watchers.clone().run(source));
    spawn_background_tasks(&mut tasks, &member, &config);
    let (routes, stop) = (Routes(member.clone()), member.stop.subscribe());
    let acceptor = Acceptor::new(routes, bind::http2(&config), stop, Arc::new(threads));
    let (opens, opened) = watch::channel(OpenPorts::Nothing);
    let mut acceptors = JoinSet::new();
    let addresses = clients.iter().filter_map(|(_, listener)| listener.socket.address()).collect();
    for (port, listener) in clients {
        tracing::info!(at = listener.socket.place(), ?port, "listening");
        acceptors.spawn_boxed(accept(acceptor.clone(), listener, port, opened.clone()));
    }
    if let Some(backups) = config.backups.clone() {
        let mut opened = opened.clone();
        let is_open = async move { opened.wait_for(|open| *open == OpenPorts::All).await.is_ok() };
        tasks.spawn_boxed(backups::run(member.clone(), acceptor, backups, is_open));
    }
    tasks.spawn_boxed(reload_on_sighup(certificates));
    tasks.spawn_boxed(announce(member.clone(), lifecycle.clone(), config, opens, probes));
    Ok(Running { member, lifecycle, fatal, acceptors, tasks, addresses })
}

/// Completes the data directory and the configuration from which `raft::join` decides. Returns whether etcd's data
/// was imported.
///
/// Each step depends on the earlier ones: an imported directory needs no snapshot, the restored member's ID depends on
/// its peer URLs, and a directory with data skips discovery. A supervisor finds the initial members itself.
async fn prepare(
    config: &mut Config,
    lifecycle: &Arc<Lifecycle>,
    is_supervised: bool,
) -> anyhow::Result<bool> {
    let is_imported = importing::import(config, lifecycle).await?;
    if !is_supervised {
        peer_urls::reconcile(config).await?;
    }
    initial_snapshot::restore(config, lifecycle).await?;
    if !is_supervised {
        discovery::find_initial_members(config, lifecycle).await?;
    }
    Ok(is_imported)
}

async fn back_off(config: &Config, lifecycle: &Lifecycle) {
    let pause = restart::pause(settings::timers(config));
    if !pause.is_zero() {
        let reason = format!("restarted several times in a row; backing off for {pause:.0?}");
        tracing::warn!("{reason}");
        lifecycle.enter(State::Joining, reason);
        tokio::time::sleep(pause).await;
    }
}

fn spawn_background_tasks(tasks: &mut JoinSet<()>, member: &Arc<Member>, config: &Config) {
    let steps = compaction::Steps {
        rows_max: host::limit("compaction step rows", config.tuning.compaction_rows_max, 2..=32),
        pause: config.tuning.compaction_pause,
    };
    tasks.spawn_boxed(compaction::run_physical(member.clone(), steps));
    tasks.spawn_boxed(compaction::run_auto(member.clone(), config.auto_compaction));
    tasks.spawn_boxed(compaction::run_near_quota(member.clone()));
    if std::env::var_os(KEEP_LEASES).is_none() {
        tasks.spawn_boxed(lease_expiry::run(member.clone()));
    }
    tasks.spawn_boxed(lease_expiry::run_takeover(member.clone(), checkpoint_settings(config)));
    tasks.spawn_boxed(leader_log::run(member.clone()));
    tasks.spawn_boxed(latency_samples::run(member.clone()));
    tasks.spawn_boxed(quota_alarm::run(member.clone()));
    tasks.spawn_boxed(super::memory_limit::follow(member.store.clone(), config.tuning));
    tasks.spawn_boxed(corruption::run_periodic(member.clone(), config.checks.periodic));
    tasks.spawn_boxed(corruption::run_at_compactions(member.clone(), config.checks.at_compactions));
    tasks.spawn_boxed(backup_record::run(member.clone()));
    tasks.spawn_boxed(fork_alarm::run(member.clone()));
    tasks.spawn_boxed(stale_alarms::run(member.clone()));
    tasks.spawn_boxed(disk_full::run(member.clone()));
    tasks.spawn_boxed(v2_expiry::run(member.clone()));
    tasks.spawn_boxed(cluster_version::run_monitor(member.clone(), config.downgrade_check));
    if let Some(password) =
        config.auth.root_password.clone().filter(|password| password.is_followed)
    {
        tasks.spawn_boxed(crate::background::root_password::run(member.clone(), password));
    }
}

fn checkpoint_settings(config: &Config) -> Option<CheckpointSettings> {
    let interval = config.tuning.lease_checkpoint_interval?;
    Some(CheckpointSettings { interval, persists: config.tuning.lease_checkpoints_persist })
}

/// Reloads the certificates on SIGHUP, without waiting for the periodic check.
async fn reload_on_sighup(certificates: Arc<Certificates>) {
    let Ok(mut hangups) = signals::hangups() else { return };
    while hangups.recv().await.is_some() {
        tracing::info!("received SIGHUP; reloading the certificates");
        certificates.poll_now();
    }
}

/// Which ports are being served so far.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum OpenPorts {
    Nothing,
    Metrics,
    All,
}

/// Serves a socket once the member may serve clients; earlier connections wait. Metrics and health wait
/// only for the end of a quarantine.
async fn accept(
    acceptor: Acceptor<Routes>,
    listener: Listener,
    port: Port,
    mut opened: watch::Receiver<OpenPorts>,
) {
    let needed = if port == Port::Metrics { OpenPorts::Metrics } else { OpenPorts::All };
    // The sender is dropped if the member stops first.
    if opened.wait_for(|open| *open >= needed).await.is_ok() {
        acceptor.run(listener, port).await;
    }
}

/// Publishes this member's name and URLs, and opens the client ports once that entry is applied locally and,
/// with a root password, authentication is enabled. Reports readiness only when the member can serve writes.
async fn announce(
    member: Arc<Member>,
    lifecycle: Arc<Lifecycle>,
    config: Config,
    opens: watch::Sender<OpenPorts>,
    probes: Probes,
) {
    let mut stop = member.stop.subscribe();
    // Clients, proxies and the charm all take their endpoints from the member list.
    let published =
        if config.placement.is_tiebreaker() { &[][..] } else { &config.urls.advertise_client };
    let client_urls = settings::texts(published);
    let mut publishing = pin!(publish::publish(member.clone(), config.name, client_urls));
    let readiness = async {
        let quarantine = async {
            member.node.leave_quarantine().await;
            drop(probes);
            opens.send_replace(OpenPorts::Metrics);
        };
        let password = config.auth.root_password.as_ref();
        let catching_up = async {
            let is_ready = readiness::wait(&member, publishing.as_mut()).await;
            if is_ready {
                after_restore::learn(&member).await;
                kept_tokens::take_over(&member).await;
            }
            let replacing = root_password::replace_restored(&member, password);
            while_publishing(replacing, publishing.as_mut(), is_ready).await
        };
        // The member publishes its name meanwhile: the leader adds no voter beside members that seem unstarted.
        let ((), is_ready) = tokio::join!(quarantine, catching_up);
        let Some(password) = password else { return is_ready };
        let enabling = root_password::enable_authentication(&member, password);
        while_publishing(enabling, publishing.as_mut(), is_ready).await
    };
    let is_ready = systemd::while_starting(async {
        tokio::select! {
            is_ready = readiness => Some(is_ready),
            _ = stop.wait_for(|stop| *stop) => None,
        }
    });
    let Some(is_ready) = is_ready.await else { return };
    drop(stop);
    member.node.restrict(Restriction::NotCaughtUp, false);
    opens.send_replace(OpenPorts::All);
    if !is_ready {
        // No start timeout: a restart would not bring the other members back.
        systemd::while_starting(publishing).await;
    }
    lifecycle.serves();
    systemd::while_starting(readiness::promoted(&member.node)).await;
    tracing::info!("{READY}");
    systemd::ready();
    member.lease_pause.finish(member.node.data_dir()).await;
}

/// Runs `work`, and `publishing` beside it unless that is complete. Returns whether `publishing` is complete now.
async fn while_publishing(
    work: impl Future<Output = ()>,
    publishing: Pin<&mut impl Future<Output = ()>>,
    is_published: bool,
) -> bool {
    let mut work = pin!(work);
    tokio::select! {
        () = &mut work => is_published,
        () = publishing, if !is_published => {
            work.await;
            true
        }
    }
}

impl Running {
    /// The client listen addresses, with the actual port where port 0 was configured.
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    pub(super) fn member(&self) -> &Member {
        &self.member
    }

    /// A handle that outlives [`Self::stop`].
    pub fn node(&self) -> Node {
        self.member.node.clone()
    }

    /// Waits until the member cannot go on and says why.
    pub async fn fatal(&self) -> StopReason {
        let reason =
            self.fatal.clone().wait_for(Option::is_some).await.map(|reason| reason.clone());
        let ended = || StopReason::Failed("the consensus layer has stopped".to_owned());
        reason.ok().flatten().unwrap_or_else(ended)
    }

    /// Leaves the cluster. Afterwards the member can only be stopped.
    ///
    /// # Errors
    /// If the member cannot leave; it then keeps serving.
    pub async fn leave(&self) -> Result<(), LeaveError> {
        self.member.node.leave().await?;
        // Turn clients away first: no request could complete from here on.
        self.member.stop.send_replace(true);
        self.member.node.shutdown().await;
        Ok(())
    }

    /// Shuts down gracefully: stops accepting requests, drains those in progress, transfers leadership, and
    /// flushes and closes storage.
    pub async fn stop(mut self) {
        self.lifecycle.set_member(None);
        kept_tokens::hand_over(&self.member).await;
        self.member.stop.send_replace(true);
        self.member.watchers.stop();
        let drained = async {
            while self.acceptors.join_next().await.is_some() {}
            // Every connection holds a receiver until it ends.
            self.member.stop.closed().await;
        };
        if tokio::time::timeout(DRAIN_MAX + RELEASE_WAIT_MAX, drained).await.is_err() {
            tracing::info!("aborting requests that are still in progress");
        }
        self.tasks.shutdown().await;
        kept_tokens::save(&self.member);
        self.member.node.shutdown().await;
        self.member.recorder.flush().await;
    }
}
