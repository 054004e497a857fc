//! Information that `quorate boot` gets from Kubernetes and from a discovery service. If a source does not
//! respond, its information is treated as unknown and triggers no action.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use parking_lot::Mutex;
use raft::{Timers, Witness};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};

use super::environment::Variables;
use super::kubernetes::{Api, ApiError, Observed, Owner, Workload, WorkloadError};
use super::registration::RegistrationError;
use super::witness::{ConfigMapWitness, DiscoveryWitness, FileWitness};
use super::{deis, registration};
use crate::config::{Config, Discovery, InitialMember, Url, WitnessLocation};
use crate::member::lifecycle::{Lifecycle, State};
use crate::roles::discovery_token::{Token, TokenError};
use crate::roles::member::StopPlan;

/// The polling interval before time scaling, and its lower bound.
const POLL_EVERY: Duration = Duration::from_secs(5);
const POLL_EVERY_MIN: Duration = Duration::from_millis(400);

/// Kubernetes' termination grace period for a pod that sets none.
const GRACE_DEFAULT: Duration = Duration::from_secs(30);

/// The part of the grace period that is kept for a `preStop` hook and for the shutdown itself.
const GRACE_RESERVE: Duration = Duration::from_secs(10);

/// The least time, and the pause between attempts, for asking Kubernetes why the pod is being stopped.
const STOP_QUERY_MIN: Duration = Duration::from_secs(2);
const STOP_QUERY_PAUSE: Duration = Duration::from_millis(250);

/// Why the platform cannot determine the initial members yet.
#[derive(Debug, thiserror::Error)]
pub enum InitialMembersError {
    #[error(transparent)]
    Token(#[from] TokenError),
    #[error(transparent)]
    Registration(#[from] RegistrationError),
    #[error(transparent)]
    Workload(#[from] WorkloadError),
}

/// The deployment environment of one member.
pub struct Platform {
    own: InitialMember,
    timers: Timers,
    witness: Option<Arc<dyn Witness>>,
    token: Option<Token>,
    workload: Option<Workload>,
    /// The StatefulSet determines the initial members.
    founds_by_workload: bool,
    /// `--cluster-size`.
    size: Option<usize>,
    voters_max: Option<u8>,
    /// The peer URL of a Kubernetes Service in front of the members.
    service: Option<String>,
    /// Never held across a wait.
    learned: Mutex<PlatformCache>,
    facts: watch::Sender<raft::Platform>,
}

/// The latest responses. Stale seeds are harmless and kept; stale pod facts are dangerous and discarded.
#[derive(Default)]
struct PlatformCache {
    pod_seeds: Vec<Url>,
    registered: Vec<InitialMember>,
    token_size: Option<usize>,
    grace_period: Option<Duration>,
    /// Whether the last successful response excluded this pod from the StatefulSet.
    is_scaled_in: bool,
    pods: raft::Platform,
}

impl Platform {
    /// Sets up the sources without contacting them. Blocks.
    ///
    /// # Errors
    /// One line, if the settings name a source that is not available to this process.
    pub fn open(config: &Config) -> anyhow::Result<Arc<Self>> {
        let (boot, variables) = (&config.boot, Variables::of_process());
        let own = InitialMember {
            name: config.name.clone(),
            peer_urls: config.urls.advertise_peer.clone(),
        };
        let token = match &config.discovery {
            Some(Discovery::Registry { url, proxy }) => Some(Token::new(url, proxy.as_deref())?),
            _ => None,
        };
        let is_deis = token.as_ref().is_some_and(|token| deis::is_its_token(token.url()));
        let api = || Api::in_cluster(&variables, Some(&boot.kubernetes_service_account_dir));
        let workload = |owner| Workload::new(api()?, owner, own.clone());
        let workload = match boot.kubernetes_statefulset.clone().map(Owner::StatefulSet) {
            Some(set) => {
                Some(workload(set).map_err(|error| anyhow!("--kubernetes-statefulset: {error}"))?)
            }
            // deis/etcd pods also work without the API server, only more slowly.
            None if is_deis => workload(Owner::Labels(deis::SELECTOR)).ok(),
            None => None,
        };
        let pod_seeds = workload.iter().flat_map(|it| it.seeds(&Observed::default())).collect();
        let platform = Self {
            timers: Timers::new(boot.dead_after, boot.scaled_second.as_secs_f64()),
            witness: witness(boot.witness.as_ref(), token.as_ref(), api)?,
            founds_by_workload: !boot.has_initial_cluster && config.discovery.is_none(),
            size: boot.cluster_size,
            voters_max: config.placement.voters_max,
            service: if is_deis { deis::service_url(&variables) } else { None },
            learned: Mutex::default(),
            facts: watch::Sender::default(),
            own,
            token,
            workload,
        };
        platform.learn(|learned| learned.pod_seeds = pod_seeds);
        Ok(Arc::new(platform))
    }

    /// The witness, if the settings name or imply one.
    pub fn witness(&self) -> Option<Arc<dyn Witness>> {
        self.witness.clone()
    }

    /// Peer URLs at which other members may be, as last heard.
    pub fn seeds(&self) -> Vec<String> {
        let learned = self.learned.lock();
        // The address of a pod that is gone would cost a timeout in every round.
        let pods = learned.pods.existing_names.as_ref();
        let registered = learned.registered.iter().filter(|it| registration::may_exist(it, pods));
        let urls: BTreeSet<&Url> =
            registered.flat_map(|it| &it.peer_urls).chain(&learned.pod_seeds).collect();
        let others = urls.into_iter().filter(|url| !self.own.peer_urls.contains(url));
        self.service.iter().cloned().chain(others.map(Url::to_string)).collect()
    }

    /// The desired and the existing members, kept up to date by [`Platform::follow`].
    pub fn facts(&self) -> watch::Receiver<raft::Platform> {
        if self.workload.is_none() && self.token.is_none() {
            // A closed channel tells that nothing will change.
            return watch::channel(self.facts.borrow().clone()).1;
        }
        self.facts.subscribe()
    }

    /// Tries once to determine the initial members, which may not include this one; `None` if the settings
    /// list them.
    ///
    /// # Errors
    /// One line that says what is still missing. The member may still join a cluster through the seeds.
    pub async fn initial_members(&self) -> Result<Option<Vec<InitialMember>>, InitialMembersError> {
        match (&self.token, &self.workload) {
            (Some(token), workload) => {
                if let Some(workload) = workload {
                    // If the API server does not respond, every registration counts.
                    let _ = self.observe(workload).await;
                }
                self.read_token(token).await?;
                let pods = self.facts.borrow().existing_names.clone();
                Ok(Some(registration::initial_members(token, &self.own, pods.as_ref()).await?))
            }
            (None, Some(workload)) if self.founds_by_workload => {
                let observed = self.observe(workload).await?;
                Ok(Some(workload.initial_members(&observed, self.witness.is_some())?))
            }
            _ => Ok(None),
        }
    }

    /// Asks Kubernetes why this pod is being stopped. Retries for the whole grace period while the API server is
    /// unreachable, because a scaled-in pod that exits as a voter may take the quorum with it.
    pub async fn plan_stop(&self) -> StopPlan {
        let Some(workload) = &self.workload else { return StopPlan::Stop };
        let signaled_at = Instant::now();
        let deadline_of = |grace: Duration| {
            let limit = self.timers.scaled(grace.saturating_sub(GRACE_RESERVE));
            signaled_at + limit.max(STOP_QUERY_MIN)
        };
        let deadline = deadline_of(self.learned.lock().grace_period.unwrap_or(GRACE_DEFAULT));
        let Ok(is_scaled_in) = timeout_at(deadline, self.ask_if_scaled_in(workload)).await else {
            tracing::warn!(
                "the Kubernetes API did not respond within the grace period; stopping without leaving \
                 the cluster"
            );
            return StopPlan::Stop;
        };
        if is_scaled_in {
            return StopPlan::Leave(deadline.saturating_duration_since(Instant::now()));
        }
        let Ok(Ok(observed)) = timeout_at(deadline, workload.observe()).await else {
            return StopPlan::Stop;
        };
        let Some(grace) = workload.rollout_grace_period(&observed) else { return StopPlan::Stop };
        StopPlan::StopWhenSpare(deadline_of(grace).saturating_duration_since(Instant::now()))
    }

    /// The caller bounds the time.
    async fn ask_if_scaled_in(&self, workload: &Workload) -> bool {
        // An earlier response settles the question: if the set has grown again, the next pod rejoins.
        let was_scaled_in = self.learned.lock().is_scaled_in;
        let mut has_logged = false;
        loop {
            match workload.is_scaled_in().await {
                Ok(is_scaled_in) => return is_scaled_in,
                // An uninstall deletes the pod's permissions, and must not wait for them.
                Err(error) if was_scaled_in || !error.is_transient() => return was_scaled_in,
                Err(_) if has_logged => {}
                Err(error) => tracing::warn!(
                    error = error.to_string(),
                    "cannot tell a scale-in from a restart; retrying during the grace period"
                ),
            }
            has_logged = true;
            sleep(STOP_QUERY_PAUSE).await;
        }
    }

    /// Keeps seeds and facts fresh until it is dropped.
    pub async fn follow(self: Arc<Self>, lifecycle: Arc<Lifecycle>) {
        let status = async {
            if let Some(token) = self.token.as_ref().filter(|it| deis::is_its_token(it.url())) {
                deis::write_status(token, &lifecycle, self.timers).await;
            }
        };
        tokio::join!(self.follow_workload(), self.follow_token(&lifecycle), status);
        std::future::pending().await
    }

    async fn follow_workload(&self) {
        let Some(workload) = &self.workload else { return };
        let mut was_away = false;
        loop {
            let error = self.observe(workload).await.err();
            match &error {
                Some(error) if !was_away => {
                    tracing::warn!(
                        error = error.to_string(),
                        "cannot query the Kubernetes API; continuing without pod information"
                    )
                }
                None if was_away => tracing::info!("the Kubernetes API is reachable again"),
                _ => {}
            }
            was_away = error.is_some();
            self.pause().await;
        }
    }

    /// Polls the token until the member serves and the size is known. A serving member needs no seeds, and
    /// the size never changes.
    async fn follow_token(&self, lifecycle: &Lifecycle) {
        let Some(token) = &self.token else { return };
        loop {
            let is_needed = lifecycle.stage().state != State::Member
                || self.facts.borrow().admitted_size().is_none();
            if is_needed && let Err(error) = self.read_token(token).await {
                tracing::debug!(error = error.to_string(), "cannot read the discovery token");
            }
            self.pause().await;
        }
    }

    async fn pause(&self) {
        sleep(self.timers.scaled(POLL_EVERY).max(POLL_EVERY_MIN)).await;
    }

    async fn observe(&self, workload: &Workload) -> Result<Observed, WorkloadError> {
        let observed = workload.observe().await;
        self.learn(|learned| match &observed {
            Ok(observed) => {
                learned.grace_period = observed.grace_period();
                (learned.pods, learned.pod_seeds) =
                    (workload.facts(observed), workload.seeds(observed));
                let desired = learned.pods.desired_names.as_ref();
                learned.is_scaled_in = desired.is_some_and(|names| !names.contains(&self.own.name));
            }
            Err(_) => learned.pods = raft::Platform::default(),
        });
        observed
    }

    async fn read_token(&self, token: &Token) -> Result<(), TokenError> {
        let (size, members) = (token.size().await?, registration::registered(token).await?);
        self.learn(|learned| {
            // A StatefulSet may have grown since: the token's size must not stand in for its own.
            learned.token_size = if self.workload.is_none() { Some(size) } else { None };
            learned.registered = members;
        });
        Ok(())
    }

    fn learn(&self, change: impl FnOnce(&mut PlatformCache)) {
        let mut learned = self.learned.lock();
        change(&mut learned);
        let desired_size = self.size.or(learned.pods.desired_size);
        let facts = raft::Platform {
            desired_size,
            bootstrap_size: learned.token_size,
            ..learned.pods.clone()
        }
        .limited_to(self.voters_max);
        self.facts.send_if_modified(|known| std::mem::replace(known, facts) != *known);
    }
}

fn witness(
    place: Option<&WitnessLocation>,
    token: Option<&Token>,
    api: impl Fn() -> Result<Api, ApiError>,
) -> anyhow::Result<Option<Arc<dyn Witness>>> {
    let of_token = |token: Token| {
        Arc::new(DiscoveryWitness { is_volatile: deis::is_its_token(token.url()), token })
    };
    Ok(Some(match (place, token) {
        (Some(WitnessLocation::File(path)), _) => Arc::new(FileWitness::new(path)),
        (Some(WitnessLocation::Kubernetes(name)), _) => {
            let api = api().map_err(|error| anyhow!("--witness: {error}"))?;
            Arc::new(ConfigMapWitness { api, name: name.clone() })
        }
        (Some(WitnessLocation::Discovery(url)), _) => of_token(Token::new(url, None)?),
        (None, Some(token)) => of_token(token.clone()),
        (None, None) => return Ok(None),
    }))
}
