//! Founding a cluster: an empty directory does it only when every other founder has answered that it
//! has nothing either. A disk that was lost looks like a first day, and two of them would make a
//! second cluster beside the member that still has the data.
//!
//! - [`mod@testimony`]: what the answers say, and what follows.
//! - here: asking, saying who is missing, and making the directory a founder's.
//!
//! Each founder has drawn its incarnation, durably, before it answers. Whoever begins pins those of the
//! others first: so the cluster knows a founder that is late, and tells it from one whose disk was
//! wiped in between.

mod testimony;
#[cfg(test)]
mod tests;

use std::time::Duration;

use futures::future::join_all;
use storage::{DataDir, Incarnation};
use store::MemberId;
use tokio::time::Instant;

use self::testimony::{Heard, Judgement, Testimony, judge, weigh};
use crate::config::Config;
use crate::machine::blocking;
use crate::peer::{Dialer, Founder, Reception, discover_as};
use crate::start::{StartError, founder_identity, founders_of};
use crate::url::PeerAddress;

/// The shortest pause between two rounds of questions; it doubles up to [`PAUSE_MAX`]. A founder that
/// comes ends it early, by asking this one.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Founders that start together are not complained about.
const SILENT_FOR: Duration = Duration::from_secs(2);

/// The time between two lines about founders that are missing.
const TELL_EVERY: Duration = Duration::from_secs(10);

/// Who has to be heard before an empty directory founds a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BootstrapPolicy {
    /// Every founder.
    #[default]
    Unanimous,
    /// Whoever answers at the first question, as in etcd; a majority elects a leader then. When a
    /// majority of the disks is lost at once it makes a second, empty cluster.
    Majority,
    /// A majority of the founders, and a witness that knows of no cluster.
    Witness,
    /// As [`Self::Witness`]; and once, when all are empty, in the place of the cluster that it knows.
    Force,
    /// It founds none.
    Never,
}

/// What asking came to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Agreement {
    /// The directory is a founder's now.
    Reached,
    /// Not everybody has been heard; who is missing, in one line.
    Missing(String),
    /// This member has been in the cluster before: the one at this address knows it.
    Bootstrapped(PeerAddress),
    /// The cluster was recovered without this member, and the one at this address has a place for it.
    Recovered { cluster: u64, at: PeerAddress },
}

/// A founder and the others, for as long as this process is without a cluster.
pub(crate) struct Founding<'a> {
    config: &'a Config,
    dialer: Dialer,
    others: Vec<Other>,
    /// When founders that are missing are told about next.
    told_next: Instant,
}

struct Other {
    member: MemberId,
    name: String,
    addresses: Vec<PeerAddress>,
    heard: Heard,
    /// Its directory, as it said last.
    incarnation: Option<Incarnation>,
    /// Where the last answer came from.
    at: Option<PeerAddress>,
}

impl<'a> Founding<'a> {
    /// Nobody has been asked yet.
    pub(crate) fn new(config: &'a Config) -> Self {
        let (_, own) = founder_identity(config);
        let others = founders_of(config).filter(|(member, ..)| *member != own);
        let others = others.map(|(member, name, urls)| Other {
            member,
            name: name.to_owned(),
            addresses: urls.iter().filter_map(|url| PeerAddress::parse(url)).collect(),
            heard: Heard { now: Testimony::Silent(String::new()), has_spoken: false },
            incarnation: None,
            at: None,
        });
        let (dialer, others) = (config.dialer(), others.collect());
        Self { config, dialer, others, told_next: Instant::now() + SILENT_FOR }
    }

    /// Asks until everybody has been heard, somebody knows better, or `limit` is over; the others are
    /// answered at `reception` from then on. `tell` learns who is missing whenever the log does.
    ///
    /// # Errors
    /// When the directory cannot be written.
    pub(crate) async fn agree(
        &mut self,
        directory: &DataDir,
        reception: &Reception,
        limit: Duration,
        tell: impl Fn(String),
    ) -> Result<Agreement, StartError> {
        let (cluster, member) = founder_identity(self.config);
        if !self.others.is_empty() {
            let incarnation = blocking(|| directory.founder())?;
            let own = Founder { cluster, member: member.0, incarnation };
            reception.present(Some(own));
            let agreement = self.ask_until(&own, reception, limit, tell).await;
            if agreement != Agreement::Reached {
                return Ok(agreement);
            }
        }
        blocking(|| self.begin(directory, cluster, member))?;
        Ok(Agreement::Reached)
    }

    async fn ask_until(
        &mut self,
        own: &Founder,
        reception: &Reception,
        limit: Duration,
        tell: impl Fn(String),
    ) -> Agreement {
        let deadline = Instant::now() + limit;
        let is_majority_enough = self.config.bootstrap_policy == BootstrapPolicy::Majority;
        let mut pause = PAUSE_MIN;
        loop {
            let (dialer, urls) = (&self.dialer, &self.config.advertise_peer_urls);
            join_all(self.others.iter_mut().map(|other| other.ask(dialer, own, urls))).await;
            let heard: Vec<Heard> = self.others.iter().map(|other| other.heard.clone()).collect();
            match judge(&heard, is_majority_enough) {
                Judgement::Begin => return Agreement::Reached,
                Judgement::Bootstrapped(founder) => {
                    let at = self.others[founder].at.clone();
                    return Agreement::Bootstrapped(at.expect("it has answered"));
                }
                Judgement::Recovered(founder, cluster) => {
                    let at = self.others[founder].at.clone().expect("it has answered");
                    return Agreement::Recovered { cluster, at };
                }
                Judgement::Wait => {}
            }
            let now = Instant::now();
            if now >= self.told_next {
                self.told_next = now + TELL_EVERY;
                let missing = self.missing();
                tracing::warn!(missing, "waits for all founders before it begins a new cluster");
                tell(format!("waits for founders: {missing}"));
            }
            if now >= deadline {
                return Agreement::Missing(format!(
                    "waits for founders: {}; start them, or correct --initial-cluster",
                    self.missing()
                ));
            }
            tokio::time::sleep(PAUSE_MIN).await;
            match tokio::time::timeout(pause, reception.newcomer()).await {
                Ok(()) => pause = PAUSE_MIN,
                Err(_) => pause = (2 * pause).min(PAUSE_MAX),
            }
        }
    }

    /// Who has not spoken for founding, by name and address, and why.
    fn missing(&self) -> String {
        let missing = self.others.iter().filter_map(|other| {
            let Testimony::Silent(reason) = &other.heard.now else { return None };
            let at: Vec<String> = other.addresses.iter().map(ToString::to_string).collect();
            Some(format!("{} at {} {reason}", other.name, at.join(" or ")))
        });
        missing.collect::<Vec<_>>().join("; ")
    }

    /// The others' directories first: the identity says that the cluster has begun.
    fn begin(&self, directory: &DataDir, cluster: u64, member: MemberId) -> Result<(), StartError> {
        for other in &self.others {
            let Some(incarnation) = other.incarnation else { continue };
            if directory.pinned(other.member).is_some_and(|pinned| pinned != incarnation) {
                // By an attempt that ended before the identity was written: nobody has heard of it.
                directory.unpin(other.member)?;
            }
            directory.pin(other.member, incarnation).map_err(std::io::Error::other)?;
        }
        directory.create_identity(cluster, member)?;
        Ok(())
    }
}

impl Other {
    /// Asks at its addresses in turn, until an answer counts.
    async fn ask(&mut self, dialer: &Dialer, own: &Founder, own_urls: &[String]) {
        let mut silence = "has no address that can be reached".to_owned();
        for at in &self.addresses {
            let testimony = match discover_as(dialer, at, Some(own)).await {
                Ok(found) => weigh(own, own_urls, self.member, &found),
                Err(error) => Testimony::Silent(format!("does not answer ({error})")),
            };
            if let Testimony::Silent(reason) = testimony {
                silence = reason;
                continue;
            }
            if let Testimony::Nothing(incarnation) = testimony {
                self.incarnation = Some(incarnation);
            }
            self.at = Some(at.clone());
            let knows_better =
                matches!(testimony, Testimony::Bootstrapped | Testimony::Recovered(_));
            let has_spoken = self.heard.has_spoken || !knows_better;
            self.heard = Heard { now: testimony, has_spoken };
            return;
        }
        self.heard.now = Testimony::Silent(silence);
    }
}
