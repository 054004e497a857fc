//! Cluster bootstrap. An empty data directory bootstraps only after every other initial member has responded that
//! it is empty too. A lost disk looks the same as a first start, and two lost disks would otherwise form a second
//! cluster next to the member that still has the data.
//!
//! - [`mod@response`]: interpreting the responses and deciding.
//! - here: querying the peers, reporting missing ones, and initializing the data directory.
//!
//! Each initial member generates and persists its incarnation before it responds. A member that bootstraps first
//! pins the others' incarnations, so the cluster can tell a late initial member from one whose disk was wiped.

mod response;
#[cfg(test)]
mod tests;

use std::time::Duration;

use futures::future::join_all;
use host::task::blocking;
use storage::DataDir;
use store::MemberId;
use tokio::time::Instant;

use self::response::{BootstrapDecision, BootstrapResponse, ResponseHistory, judge, weigh};
use crate::bootstrap::config::{BootstrapPolicy, Config};
use crate::bootstrap::error::StartError;
use crate::bootstrap::initial::{initial_member_identity, initial_members_of};
use crate::model::url::PeerAddress;
use crate::peer::{Dialer, DiscoveryServer, InitialMemberIdentity, discover_as};

/// The shortest pause between two rounds of queries; it doubles up to [`PAUSE_MAX`]. A query from a newly started
/// initial member ends the pause early.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Delay before the first warning, so that members that start together cause none.
const SILENT_FOR: Duration = Duration::from_secs(2);

/// Interval between warnings about missing initial members.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// The outcome of querying the other initial members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BootstrapAgreement {
    /// The data directory now has the identity of an initial member.
    Reached,
    /// Some members have not responded. Holds a one-line message that names them.
    Missing(String),
    /// This member has been in the cluster before, according to the peer at this address.
    Bootstrapped(PeerAddress),
    /// The cluster was recovered without this member, which can rejoin through the peer at this address.
    Recovered { cluster: u64, at: PeerAddress },
}

/// An initial member's bootstrap state, kept until this process has a cluster.
pub(crate) struct InitialClusterBootstrap<'a> {
    config: &'a Config,
    dialer: Dialer,
    others: Vec<InitialPeer>,
    /// When to log the next warning about missing members.
    told_next: Instant,
}

struct InitialPeer {
    member: MemberId,
    name: String,
    addresses: Vec<PeerAddress>,
    heard: ResponseHistory,
    /// Where the last answer came from.
    at: Option<PeerAddress>,
}

impl<'a> InitialClusterBootstrap<'a> {
    /// Creates the state without querying any peer yet.
    pub(crate) fn new(config: &'a Config) -> Self {
        let (_, own) = initial_member_identity(config);
        let others = initial_members_of(config).filter(|(member, ..)| *member != own);
        let others = others.map(|(member, name, urls)| InitialPeer {
            member,
            name: name.to_owned(),
            addresses: urls.iter().filter_map(|url| PeerAddress::parse(url)).collect(),
            heard: ResponseHistory {
                now: BootstrapResponse::Silent(String::new()),
                has_spoken: false,
            },
            at: None,
        });
        let (dialer, others) = (config.dialer(), others.collect());
        Self { config, dialer, others, told_next: Instant::now() + SILENT_FOR }
    }

    /// Records that the peer `name` has reported an empty data directory when it was queried as a seed. A peer that has
    /// lost its disk does not respond to [`Self::agree`], so that it cannot help to bootstrap a second cluster. The
    /// report counts only while another initial member runs the cluster and expects the local member.
    pub(crate) fn note_empty(&mut self, name: &str) {
        for other in self.others.iter_mut().filter(|other| other.name == name) {
            other.heard.has_spoken = true;
        }
    }

    /// Queries the other initial members until all have responded, one reports an existing cluster, or `limit` has
    /// passed. `discovery_server` responds to their queries from then on. `tell` receives the missing members whenever
    /// they are logged.
    ///
    /// # Errors
    /// When the directory cannot be written.
    pub(crate) async fn agree(
        &mut self,
        directory: &DataDir,
        discovery_server: &DiscoveryServer,
        limit: Duration,
        tell: impl Fn(String),
    ) -> Result<BootstrapAgreement, StartError> {
        let (cluster, member) = initial_member_identity(self.config);
        if !self.others.is_empty() {
            let incarnation = blocking(|| directory.bootstrap_incarnation())?;
            let own = InitialMemberIdentity { cluster, member: member.0, incarnation };
            discovery_server.present(Some(own));
            let agreement = self.ask_until(&own, discovery_server, limit, tell).await;
            if agreement != BootstrapAgreement::Reached {
                return Ok(agreement);
            }
        }
        blocking(|| self.begin(directory, cluster, member))?;
        Ok(BootstrapAgreement::Reached)
    }

    async fn ask_until(
        &mut self,
        own: &InitialMemberIdentity,
        discovery_server: &DiscoveryServer,
        limit: Duration,
        tell: impl Fn(String),
    ) -> BootstrapAgreement {
        let deadline = Instant::now() + limit;
        let is_majority_enough = self.config.bootstrap_policy == BootstrapPolicy::Majority;
        let mut pause = PAUSE_MIN;
        loop {
            let (dialer, urls) = (&self.dialer, &self.config.advertise_peer_urls);
            join_all(self.others.iter_mut().map(|other| other.ask(dialer, own, urls))).await;
            let heard: Vec<ResponseHistory> =
                self.others.iter().map(|other| other.heard.clone()).collect();
            match judge(&heard, is_majority_enough) {
                BootstrapDecision::Begin => return BootstrapAgreement::Reached,
                BootstrapDecision::Bootstrapped(initial_member) => {
                    let at = self.others[initial_member].at.clone();
                    return BootstrapAgreement::Bootstrapped(at.expect("the peer has responded"));
                }
                BootstrapDecision::Recovered(initial_member, cluster) => {
                    let at =
                        self.others[initial_member].at.clone().expect("the peer has responded");
                    return BootstrapAgreement::Recovered { cluster, at };
                }
                BootstrapDecision::Wait => {}
            }
            let now = Instant::now();
            if now >= self.told_next {
                self.told_next = now + REPORT_INTERVAL;
                let missing = self.missing();
                tracing::warn!(
                    missing,
                    "waiting for all initial members before bootstrapping a new cluster"
                );
                tell(format!("waiting for initial members: {missing}"));
            }
            if now >= deadline {
                return BootstrapAgreement::Missing(format!(
                    "waiting for initial members: {}; start them, or correct --initial-cluster",
                    self.missing()
                ));
            }
            tokio::time::sleep(PAUSE_MIN).await;
            match tokio::time::timeout(pause, discovery_server.joining_member()).await {
                Ok(()) => pause = PAUSE_MIN,
                Err(_) => pause = (2 * pause).min(PAUSE_MAX),
            }
        }
    }

    /// Lists the members that have not confirmed the bootstrap, with name, address and reason.
    fn missing(&self) -> String {
        let missing = self.others.iter().filter_map(|other| {
            let BootstrapResponse::Silent(reason) = &other.heard.now else { return None };
            let at: Vec<String> = other.addresses.iter().map(ToString::to_string).collect();
            Some(format!("{} at {} {reason}", other.name, at.join(" or ")))
        });
        missing.collect::<Vec<_>>().join("; ")
    }

    /// Pins the peers' incarnations before writing the identity, because the identity marks the cluster as started.
    /// Only the latest responses count: a peer that was empty earlier may since have started with another disk.
    fn begin(&self, directory: &DataDir, cluster: u64, member: MemberId) -> Result<(), StartError> {
        for other in &self.others {
            // An attempt that stopped before it wrote the identity may have left a pin. No peer depends on it.
            directory.unpin(other.member)?;
            if let BootstrapResponse::Empty(incarnation) = other.heard.now {
                directory.pin(other.member, incarnation).map_err(std::io::Error::other)?;
            }
        }
        directory.create_identity(cluster, member)?;
        Ok(())
    }
}

impl InitialPeer {
    /// Queries the peer at each of its addresses in turn, until one gives a usable response.
    async fn ask(&mut self, dialer: &Dialer, own: &InitialMemberIdentity, own_urls: &[String]) {
        let mut silence = "has no usable peer URL".to_owned();
        for at in &self.addresses {
            let response = match discover_as(dialer, at, Some(own)).await {
                Ok(found) => weigh(own, own_urls, self.member, &found),
                Err(error) => BootstrapResponse::Silent(format!("does not answer ({error})")),
            };
            if let BootstrapResponse::Silent(reason) = response {
                silence = reason;
                continue;
            }
            self.at = Some(at.clone());
            let knows_better = matches!(
                response,
                BootstrapResponse::Bootstrapped | BootstrapResponse::Recovered(_)
            );
            let has_spoken = self.heard.has_spoken || !knows_better;
            self.heard = ResponseHistory { now: response, has_spoken };
            return;
        }
        self.heard.now = BootstrapResponse::Silent(silence);
    }
}
