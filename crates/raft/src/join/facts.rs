//! Gathers the inputs of the join decision from the directory, the peers, the witness and the backups.

use std::time::Duration;

use storage::{BootRecord, DataDir, Identity, Note, Past};

use super::decide::{Memory, Situation, Surroundings};
use super::directory::{DirectoryState, state_of};
use super::probe::{Answer, PROBE_TIMEOUT, probe};
use super::{BootSettings, Finding, Joiner};
use crate::config::Config;
use crate::founding::BootstrapPolicy;
use crate::machine::blocking;
use crate::marker::{self, Agent, Id, Marker};
use crate::owner::{Owner, tokens_differ};
use crate::peer::{Founder, Holding, Presence};
use crate::start::{StartError, founder_identity, founders_of, peers};
use crate::url::PeerAddress;
use crate::witness::WitnessReading;

/// How long a valid directory waits for the witness, and then for its peers. The running member learns anything
/// that this misses.
const RESUME_PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// Minimum uptime, before scaling, of a volatile witness. A live leader publishes the marker three times in it.
const VOLATILE_UPTIME_MIN: Duration = Duration::from_secs(90);

/// For this many election timeouts, an incoming connection attempt proves that its cluster is running. A member
/// retries several times per timeout.
const CALL_COUNTS_FOR: u32 = 5;

/// The facts gathered in one round.
pub(super) struct Facts {
    pub(super) state: DirectoryState,
    identity: Option<Identity>,
    may_found: bool,
    has_seeds: bool,
    past: Option<Past>,
    pub(super) answers: Vec<Answer>,
    pub(super) boot: Option<Surroundings>,
    /// The expected value for a compare-and-swap at the witness.
    pub(super) reading: WitnessReading,
}

impl Facts {
    pub(super) fn situation(&self, config: &Config) -> Situation<'_> {
        Situation {
            state: self.state,
            may_found: self.may_found,
            founder: founder_identity(config),
            is_lone: config.initial_cluster.len() == 1,
            has_seeds: self.has_seeds,
            past: self.past,
            own: self.identity.map(|it| (it.cluster_id, it.member_id)),
            answers: &self.answers,
            boot: self.boot.as_ref(),
        }
    }

    /// A former peer's address may have been reassigned. Unless it is a seed, keep only responses from our cluster.
    fn drop_reused_addresses(&mut self, seeds: &[String]) {
        let own = self.identity.map(|it| it.cluster_id).or(self.past.and_then(|it| it.cluster));
        let seeds: Vec<_> = seeds.iter().filter_map(|url| PeerAddress::parse(url)).collect();
        self.answers.retain(|Answer { address, found, .. }| {
            seeds.contains(address)
                || own.is_some_and(|own| found.cluster == own || found.lineage.goes_on_for(own))
        });
    }

    pub(super) fn marker(&self) -> Option<&Marker> {
        self.boot.as_ref()?.memory.marker()
    }
}

impl Joiner<'_> {
    pub(super) async fn gather(&self, directory: &DataDir) -> Result<Facts, StartError> {
        let config = self.config;
        let identity = directory.identity();
        let is_corrupt = matches!(self.settings.finding, Some(Finding::Corrupt(_)));
        let heir = blocking(|| directory.heir())?;
        let rollback = blocking(|| directory.boot_record(BootRecord::RolledBack))?;
        let mut facts = Facts {
            state: state_of(
                identity.as_ref(),
                rollback.as_deref(),
                heir.as_ref().map(|it| it.cluster),
                is_corrupt,
            ),
            identity,
            may_found: self.may_found() && heir.is_none(),
            has_seeds: false,
            past: blocking(|| directory.past())?,
            answers: Vec::new(),
            boot: None,
            reading: WitnessReading::default(),
        };
        let own = self.as_founder(directory, &facts)?;
        let limit =
            if facts.state == DirectoryState::Valid { RESUME_PROBE_TIMEOUT } else { PROBE_TIMEOUT };
        if let Some(settings) = &self.settings.boot {
            let mut boot = self.surroundings(settings, directory, own);
            self.show(&facts, &boot);
            (facts.reading, boot.memory) = self.ask_witness(settings, limit).await;
            facts.boot = Some(boot);
        }
        let mut seeds = blocking(|| (self.settings.seeds)());
        seeds.extend(heir.into_iter().flat_map(|heir| heir.peer_urls));
        seeds.extend(facts.marker().into_iter().flat_map(Marker::peer_urls));
        facts.has_seeds = seeds.iter().any(|url| !config.advertise_peer_urls.contains(url));
        // An initial member may know of a cluster that no seed points to.
        if facts.may_found || facts.boot.is_some() || is_corrupt || rollback.is_some() {
            seeds.extend(peers(config));
        }
        let needs_place = facts.state.needs_place();
        if needs_place || facts.boot.is_some() {
            let former = former_peers(directory, facts.state);
            facts.has_seeds |= !former.is_empty();
            let (all, urls) = ([&seeds[..], &former].concat(), &config.advertise_peer_urls);
            facts.answers = probe(&self.dialer, &all, urls, own.as_ref(), limit).await;
            facts.drop_reused_addresses(&seeds);
        }
        if let Some((settings, boot)) = self.settings.boot.as_ref().zip(facts.boot.as_mut()) {
            drop_strangers(&mut facts.answers, boot);
            if needs_place && !facts.answers.iter().any(Answer::has_data) {
                ask_backups(settings, boot).await;
            }
            boot.callers = self.reception.callers(CALL_COUNTS_FOR * config.election_timeout);
        }
        Ok(facts)
    }

    pub(super) fn may_found(&self) -> bool {
        !self.config.join_existing && self.config.bootstrap_policy != BootstrapPolicy::Never
    }

    /// This member's identity as an initial member, for peers that may have bootstrapped the cluster without it.
    fn as_founder(
        &self,
        directory: &DataDir,
        facts: &Facts,
    ) -> Result<Option<Founder>, StartError> {
        let (cluster, member) = founder_identity(self.config);
        let is_listed = founders_of(self.config).any(|(id, ..)| id == member);
        if !facts.may_found || !is_listed || facts.past.is_some() || facts.identity.is_some() {
            return Ok(None);
        }
        let incarnation = blocking(|| directory.founder())?;
        Ok(Some(Founder { cluster, member: member.0, incarnation }))
    }

    fn surroundings(
        &self,
        settings: &BootSettings,
        directory: &DataDir,
        own: Option<Founder>,
    ) -> Surroundings {
        let config = self.config;
        let agent =
            |name: &str, urls: &[String]| Agent { name: name.to_owned(), peer_urls: urls.to_vec() };
        Surroundings {
            agent: agent(&config.name, &config.advertise_peer_urls),
            token: settings.token.clone(),
            owner: blocking(|| Owner::of(directory)),
            offer: own.map(|own| own.incarnation.0),
            founders: config.initial_cluster.iter().map(|(name, urls)| agent(name, urls)).collect(),
            fault: config.bootstrap_fault.clone(),
            policy: config.bootstrap_policy,
            memory: Memory::None,
            platform: config.upkeep.platform.borrow().clone(),
            recovers: settings.recovers_after.is_some(),
            ..Surroundings::default()
        }
    }

    fn show(&self, facts: &Facts, boot: &Surroundings) {
        let holding = match facts.state {
            DirectoryState::New => {
                Holding::Empty { offer: boot.offer.filter(|_| boot.fault.is_none()) }
            }
            DirectoryState::Valid => Holding::Starting,
            // Unusable data: no peer may bootstrap an empty cluster next to it, and no recovery waits for it.
            DirectoryState::Corrupt | DirectoryState::Superseded { .. } => Holding::Corrupt,
            DirectoryState::RolledBack { last } => Holding::RolledBack { last },
            DirectoryState::Removed | DirectoryState::Left => Holding::Retired,
        };
        let presence = Presence { agent: boot.agent.clone(), token: boot.token.clone(), holding };
        self.reception.show(facts.identity.map_or(0, |it| it.cluster_id), presence);
    }

    async fn ask_witness(
        &self,
        settings: &BootSettings,
        limit: Duration,
    ) -> (WitnessReading, Memory) {
        let Some(witness) = settings.witness.as_deref() else { return Default::default() };
        let (reading, marker) = match marker::read(witness, limit).await {
            Ok(read) => read,
            Err(reason) => return (WitnessReading::default(), Memory::Unknown(reason)),
        };
        let uptime_min = self.config.upkeep.timers.scaled(VOLATILE_UPTIME_MIN);
        let memory = match (marker, reading.volatile_uptime) {
            (Some(marker), _) => Memory::Formed(marker),
            (None, _) if reading.doubt.is_some() => {
                Memory::Unknown(reading.doubt.clone().unwrap_or_default())
            }
            (None, Some(uptime)) if uptime < uptime_min => Memory::Unknown(format!(
                "the witness {} has just started and may have forgotten a cluster; it is trusted after \
                 {uptime_min:.0?} of uptime",
                witness.place()
            )),
            (None, uptime) => Memory::Absent { is_durable: uptime.is_none() },
        };
        (reading, memory)
    }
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
/// bootstrap.
fn drop_strangers(answers: &mut Vec<Answer>, boot: &mut Surroundings) {
    answers.retain(|answer| {
        let token = answer.presence.as_ref().and_then(|it| it.token.as_ref());
        let is_stranger = tokens_differ(token, boot.token.as_ref());
        if is_stranger {
            boot.fault = Some(format!("{} has another --initial-cluster-token", answer.address));
        }
        !is_stranger
    });
}

/// Like a marker, a backup proves that a cluster has existed.
async fn ask_backups(settings: &BootSettings, boot: &mut Surroundings) {
    match settings.newest_backup().await {
        Ok(None) => {}
        Ok(Some(backup)) => {
            boot.has_backup = true;
            if matches!(boot.memory, Memory::None | Memory::Absent { .. }) {
                boot.is_backup_only = true;
                boot.memory = match &boot.fault {
                    // Without the initial members, it is unknown which members may still have data.
                    Some(fault) => Memory::Unknown(fault.clone()),
                    None => Memory::Formed(Marker {
                        cluster: Id(backup.cluster),
                        members: boot.founders.clone(),
                        revision: backup.revision,
                        ..Marker::default()
                    }),
                };
            }
        }
        Err(error) => boot.memory = Memory::Unknown(format!("waiting for the backup store: {error}")),
    }
}
