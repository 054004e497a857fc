//! Keeps a member that starts at a new address out of raft, until [`super::relocation`] releases it.

use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;
use std::time::Duration;

use futures::future::join_all;
use host::task::blocking;
use storage::BootRecord;
use thiserror::Error;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::Controller;
use super::moves::{
    ADDRESSES_MAX, AddressAnnouncement, AnnounceReply, SURVEY_TIMEOUT, WAIT, seed_addresses,
};
use super::relocation::{MoveDecision, MoveFacts, OldAddress, decide};
use crate::model::hooks::SeedSource;
use crate::model::marker::ProcessIdentity;
use crate::model::owner::{Owner, tokens_differ};
use crate::model::participation::{Action, Restriction};
use crate::model::types::StoredMembership;
use crate::model::url::PeerAddress;
use crate::model::url_match::{DNS_PAUSE, DNS_WAIT, UrlMismatch, match_urls};
use crate::model::waits::Advice;
use crate::peer::PeerListener;
use crate::peer::{Discovered, DiskState, Presence, Running, survey};

/// Election timeouts after which an unconfirmed move is reported.
const REPORTED_AFTER: u32 = 10;

/// A running member of this cluster and its response in one round.
struct ObservedMember {
    address: PeerAddress,
    member: u64,
    found: Discovered,
    running: Running,
}

/// What one round has found of the other members.
#[derive(Default)]
struct Sightings {
    peers: Vec<ObservedMember>,
    /// The processes of this cluster that respond without usable data.
    without_data: Vec<ProcessIdentity>,
}

/// What the search for this member's original needs.
pub(crate) struct MoveHold {
    /// The peer URLs of this process.
    pub(super) advertised: Vec<String>,
    /// This member's URLs in `--initial-cluster`.
    initial: Vec<String>,
    /// `None` without self-healing: such a member announces nothing and, as in etcd, may run with stale flags,
    /// so only a running original holds it.
    pub(super) seeds: Option<SeedSource>,
    /// The original was found running, even if the mark could not be written. Locked for a whole search, so that
    /// the operator's confirmation cannot overtake a search that finds the original.
    is_copy: Mutex<bool>,
}

impl MoveHold {
    pub(crate) fn new(
        advertised: Vec<String>,
        initial: Vec<String>,
        seeds: Option<SeedSource>,
    ) -> Self {
        Self { advertised, initial, seeds, is_copy: Mutex::new(false) }
    }

    /// The URLs that the membership should have for this member: `listed` if the advertised ones are another spelling
    /// of them, which the peers may be unable to resolve.
    ///
    /// While `--initial-cluster` still has the listed URLs, DNS gets [`DNS_WAIT`] to catch up: the record of a
    /// restarted pod is missing or stale at first.
    pub(super) async fn urls_to_list(&self, listed: &[String]) -> Vec<String> {
        if self.is_renamed_from(listed) {
            return self.advertised.clone();
        }
        let wait = if self.initial == listed { DNS_WAIT } else { Duration::ZERO };
        let (candidates, deadline) = ([listed.to_vec()], Instant::now() + wait);
        let mut is_logged = false;
        loop {
            let mismatch = match match_urls(&self.advertised, &candidates, Duration::ZERO).await {
                Ok(listed) => return listed,
                Err(mismatch) => mismatch,
            };
            if mismatch == UrlMismatch::Different || Instant::now() >= deadline {
                return self.advertised.clone();
            }
            if !std::mem::replace(&mut is_logged, true) {
                tracing::warn!(
                    %mismatch,
                    seconds = wait.as_secs(),
                    "the listed peer URLs do not resolve to the advertised ones; waiting for DNS before announcing a move"
                );
            }
            tokio::time::sleep(DNS_PAUSE).await;
        }
    }

    /// Whether both flags give this member a new host name, so that the listed name may soon leave DNS. An address or
    /// a short form of the listed name is no new name: the peers may be unable to resolve it or find it in the SANs.
    fn is_renamed_from(&self, listed: &[String]) -> bool {
        let is_new_name = |host: &String| {
            let prefix = format!("{host}.");
            host.parse::<IpAddr>().is_err()
                && !hosts(listed).iter().any(|name| name.starts_with(&prefix))
        };
        self.initial == self.advertised && hosts(&self.advertised).iter().all(is_new_name)
    }
}

fn hosts(urls: &[String]) -> Vec<String> {
    let addresses = urls.iter().filter_map(|url| PeerAddress::parse(url));
    addresses.map(|address| address.host().to_ascii_lowercase()).collect()
}

/// Why [`crate::Node::confirm_move`] leaves the member out of raft, with the remedy.
#[derive(Debug, Error)]
#[error("cannot confirm the move: {0}")]
pub struct MoveRefused(String);

impl Controller {
    /// See [`crate::Node::confirm_move`].
    pub(crate) async fn confirm_move(&self) -> Result<bool, MoveRefused> {
        let mut is_copy = self.hold.is_copy.lock().await;
        if self.shared.local.may(Action::Connect) {
            return Ok(false);
        }
        let listed = self.listed_urls(self.shared.local.member);
        let decision = self.check_move(&mut is_copy, true).await;
        if matches!(decision, MoveDecision::Unconfirmed(_)) {
            return Err(MoveRefused(format!(
                "a member of this cluster is starting at the old address {listed}; retry when it has started"
            )));
        }
        if let Some(reason) = self.explain(&decision, &listed) {
            return Err(MoveRefused(reason));
        }
        tracing::warn!(old_address = %listed, "the operator confirmed that this member has moved");
        Ok(true)
    }

    /// Opens the peer connections, unless this member may run somewhere else than `membership` says: it advertises
    /// other URLs, or only IP addresses that it does not listen on. A member without peers cannot disturb any.
    /// Called once, before the peer port is served.
    pub(crate) fn release_unless_moved(
        &self,
        membership: &StoredMembership,
        listeners: &[PeerListener],
    ) {
        let advertised = &self.hold.advertised;
        let is_elsewhere = |url: &String| {
            let address =
                PeerAddress::parse(url).and_then(|address| address.authority.parse().ok());
            address.is_some_and(|at| !listeners.iter().any(|listener| listener.is_at(at)))
        };
        let may_have_moved = membership.get_node(&self.shared.local.member).is_some_and(|listed| {
            BTreeSet::from_iter(&listed.peer_urls) != BTreeSet::from_iter(advertised)
                || advertised.iter().all(is_elsewhere)
        });
        if membership.nodes().count() < 2 || !may_have_moved {
            self.release();
        }
    }

    fn release(&self) {
        if self.shared.is_known_copy()
            && let Err(error) =
                blocking(|| self.shared.local.data_dir.set_boot_record(BootRecord::Copy, None))
        {
            tracing::warn!(%error, "cannot clear the mark that this data directory is a copy");
        }
        self.shared.local.restrict(Restriction::Held, false);
        self.config.waits.clear(WAIT);
    }

    /// Returns once this member takes part in raft.
    pub(super) async fn wait_for_release(&self) {
        let began = Instant::now();
        loop {
            let mut is_copy = self.hold.is_copy.lock().await;
            let decision = self.check_move(&mut is_copy, false).await;
            if decision == MoveDecision::Release {
                return;
            }
            if *is_copy || began.elapsed() >= REPORTED_AFTER * self.shared.election_timeout {
                let listed = self.listed_urls(self.shared.local.member);
                let advice = match decision {
                    MoveDecision::Unconfirmed(_) => Advice::ConfirmMove,
                    _ => Advice::Investigate,
                };
                self.config.waits.set_advised(WAIT, advice, self.explain(&decision, &listed));
            }
            let pause = self.shared.election_timeout / if *is_copy { 1 } else { 4 };
            drop(is_copy);
            tokio::time::sleep(pause).await;
        }
    }

    /// Looks for the original once, and releases this member or marks it as a copy if the facts say so.
    /// `is_copy` is the locked [`MoveHold::is_copy`].
    async fn check_move(&self, is_copy: &mut bool, is_operator_confirmed: bool) -> MoveDecision {
        if self.shared.local.may(Action::Connect) {
            return MoveDecision::Release;
        }
        *is_copy |= self.shared.is_known_copy();
        let (listed, advertised) =
            (self.listed_urls(self.shared.local.member), &self.hold.advertised);
        // Behind a forwarded port the listed address is its own, and there is nothing to announce.
        let seeds = if listed == advertised.join(",") { None } else { self.hold.seeds.as_ref() };
        let mut facts = MoveFacts {
            member: self.shared.local.member,
            voters: self.shared.membership().get_joint_config().clone(),
            old_address: self
                .probe_old_address(self.shared.local.member, Some(self.shared.local.process))
                .await,
            confirmed: BTreeSet::new(),
            lost: BTreeSet::new(),
            listed_by_peers: BTreeSet::new(),
            removed: BTreeSet::new(),
            is_known_copy: *is_copy,
            is_among_copies: false,
            is_decided: seeds.is_none(),
            is_operator_confirmed,
        };
        let is_open =
            !*is_copy && matches!(facts.old_address, OldAddress::Vacated | OldAddress::Silent);
        if let Some(seeds) = seeds
            && is_open
        {
            self.ask_peers(&mut facts, advertised, seeds).await;
        }
        let decision = decide(&facts);
        match &decision {
            MoveDecision::Release => self.release(),
            MoveDecision::Copy => {
                *is_copy = true;
                self.record_copy(&listed);
            }
            MoveDecision::AmongCopies | MoveDecision::Unconfirmed(_) => {}
        }
        decision
    }

    fn record_copy(&self, listed: &str) {
        if !self.shared.is_known_copy() {
            let directory = &self.shared.local.data_dir;
            if let Err(error) =
                blocking(|| directory.set_boot_record(BootRecord::Copy, Some(listed)))
            {
                tracing::debug!(%error, "cannot mark this data directory as a copy; will retry");
            }
        }
    }

    fn explain(&self, decision: &MoveDecision, listed: &str) -> Option<String> {
        Some(match decision {
            MoveDecision::Release => return None,
            MoveDecision::Copy => format!(
                "this data directory is a copy of the member that ran at {listed} at the same time, and stays \
                 out of the cluster; stop this process. To move the member, stop it before copying its \
                 directory; for a test cluster, restore a snapshot"
            ),
            MoveDecision::AmongCopies => format!(
                "this member is listed at {listed}, and its seeds lead to copies of running members; stop the \
                 copies, or name a real member in --join-seeds"
            ),
            MoveDecision::Unconfirmed(missing) => {
                let name =
                    |id: &u64| self.shared.known_name(*id).unwrap_or_else(|| format!("{id:x}"));
                let names: Vec<_> = missing.iter().map(name).collect();
                format!(
                    "this member may still run at its old address {listed}, and too few voters confirm the \
                     move; make these reachable: {}. Or, if you are certain that it no longer runs there, run \
                     quorate admin confirm-move on this member",
                    if names.is_empty() { listed.to_owned() } else { names.join(", ") }
                )
            }
        })
    }

    pub(super) fn listed_urls(&self, member: u64) -> String {
        self.shared
            .membership()
            .get_node(&member)
            .map(|peer| peer.peer_urls.join(","))
            .unwrap_or_default()
    }

    /// Finds out which process runs at the URLs that the membership lists for `member`. `mover` is the process that
    /// now claims to be that member; released versions do not send a process ID.
    pub(super) async fn probe_old_address(&self, member: u64, mover: Option<u64>) -> OldAddress {
        let membership = self.shared.membership();
        let urls = membership.get_node(&member).into_iter().flat_map(|peer| &peer.peer_urls);
        let probes = urls.filter_map(|url| PeerAddress::parse(url)).map(async |address| {
            classify(self.survey(&address).await, self.shared.local.cluster, member, mover)
        });
        join_all(probes).await.into_iter().max().unwrap_or(OldAddress::Vacated)
    }

    async fn survey(&self, address: &PeerAddress) -> io::Result<(Discovered, Option<Presence>)> {
        let asking =
            tokio::time::timeout(SURVEY_TIMEOUT, survey(&self.shared.local.dialer, address, None));
        asking.await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }

    /// Announces the move to the running members, each of which also probes for the original.
    async fn ask_peers(&self, facts: &mut MoveFacts, advertised: &[String], seeds: &SeedSource) {
        let seeds = seed_addresses(seeds).await;
        self.shared.local.held_hints.lock().insert(facts.member, advertised.to_vec());
        let Sightings { peers, without_data } = self.find_peers(&seeds).await;
        facts.lost =
            without_data.iter().flat_map(|process| self.members_of(process, &peers)).collect();
        let at_seeds = || peers.iter().filter(|peer| seeds.contains(&peer.address));
        facts.is_among_copies = at_seeds().any(|peer| peer.running.is_copy)
            && !at_seeds().any(|peer| peer.running.has_quorum);
        if facts.is_among_copies {
            return;
        }
        let announcement = AddressAnnouncement { is_held: true, ..self.announcement(advertised) };
        let peers = || peers.iter().filter(|peer| !peer.running.is_copy);
        let replies =
            join_all(peers().map(|peer| self.announce_at(&peer.address, &announcement))).await;
        for (peer, reply) in peers().zip(replies) {
            match reply {
                Some(AnnounceReply::Noted) => drop(facts.confirmed.insert(peer.member)),
                Some(AnnounceReply::OriginalRuns) => facts.old_address = OldAddress::Occupied,
                None => {}
            }
            facts.listed_by_peers.extend(peer.found.members.iter().map(|member| member.id));
            facts.removed.extend(&peer.found.removed);
            let mut listed = peer.found.members.iter().filter(|member| member.id == facts.member);
            facts.is_decided |= peer.found.removed.contains(&facts.member)
                || listed.any(|member| member.peer_urls == advertised);
        }
    }

    /// Announces an address that is unchanged, or that the log of a new member does not have yet. Released versions are
    /// left out: they do not look for a copy that has taken this member's place, and would talk to both.
    pub(super) async fn remind_peers(
        &self,
        seeds: &SeedSource,
        announcement: &AddressAnnouncement,
    ) {
        let peers = self.find_peers(&seed_addresses(seeds).await).await.peers;
        let mut announcement = announcement.clone();
        let mut joined_at = None;
        if self.shared.membership().get_node(&announcement.member).is_none() {
            let listed = peers
                .iter()
                .flat_map(|peer| &peer.found.members)
                .find(|member| member.id == announcement.member);
            let Some(listed) = listed else { return };
            if self.shared.is_known_copy() {
                return;
            }
            announcement.peer_urls = self.hold.urls_to_list(&listed.peer_urls).await;
            joined_at = Some(listed.peer_urls.join(","));
        }
        let peers =
            peers.iter().filter(|peer| peer.running.process.is_some() && !peer.running.is_copy);
        let replies =
            join_all(peers.map(|peer| self.announce_at(&peer.address, &announcement))).await;
        // A new member was never held, and must not take over when its original restarts.
        if let Some(listed) = joined_at
            && replies.contains(&Some(AnnounceReply::OriginalRuns))
        {
            self.record_copy(&listed);
        }
    }

    /// Where the other members run now, copies aside.
    pub(super) async fn running_addresses(
        &self,
        seeds: &BTreeSet<PeerAddress>,
    ) -> Vec<PeerAddress> {
        let peers = self.find_peers(seeds).await.peers.into_iter();
        peers.filter(|peer| !peer.running.is_copy).map(|peer| peer.address).collect()
    }

    /// Finds the other members at the seeds, at known addresses, and at the new addresses that those relay.
    async fn find_peers(&self, seeds: &BTreeSet<PeerAddress>) -> Sightings {
        let (known, mut sightings) = (self.with_members(seeds), Sightings::default());
        self.sight(known.iter(), &mut sightings).await;
        // A member that was down has missed the others' moves, which their memberships already have.
        let listed = sightings.peers.iter().flat_map(|peer| &peer.found.members);
        let listed = listed
            .filter(|member| member.id != self.shared.local.member)
            .flat_map(|member| &member.peer_urls);
        let relayed = sightings.peers.iter().flat_map(|peer| &peer.running.announced).chain(listed);
        let relayed: BTreeSet<_> = relayed.filter_map(|url| PeerAddress::parse(url)).collect();
        self.sight(relayed.difference(&known).take(ADDRESSES_MAX), &mut sightings).await;
        sightings.peers.retain(|peer| peer.member != self.shared.local.member);
        sightings
    }

    async fn sight(&self, addresses: impl Iterator<Item = &PeerAddress>, into: &mut Sightings) {
        let addresses: Vec<PeerAddress> = addresses.cloned().collect();
        let responses = join_all(addresses.iter().map(|at| self.survey(at))).await;
        for (address, response) in addresses.into_iter().zip(responses) {
            let Ok((found, presence)) = response else { continue };
            if let Some(presence) = &presence
                && self.has_lost_its_data(&found, presence)
            {
                into.without_data.push(presence.agent.clone());
            }
            into.peers.extend(self.running_member(address, found, presence));
        }
    }

    /// Whether the responding process belongs to this cluster and has no usable data.
    fn has_lost_its_data(&self, found: &Discovered, presence: &Presence) -> bool {
        let own_token = blocking(|| Owner::of(&self.shared.local.data_dir)).token;
        if tokens_differ(presence.token.as_ref(), own_token.as_ref()) {
            return false;
        }
        match presence.holding {
            DiskState::Empty { .. } => true,
            DiskState::Corrupt | DiskState::RolledBack { .. } | DiskState::Retired => {
                found.cluster == self.shared.local.cluster
            }
            DiskState::Starting | DiskState::Running(_) => false,
        }
    }

    /// The members in whose place `process` runs: one that this member knows, and one that has joined under that name
    /// while this member was away. Addresses are reused, so only a member without a known name is matched by address.
    fn members_of(&self, process: &ProcessIdentity, peers: &[ObservedMember]) -> Vec<u64> {
        // Not the applied membership: a voter counts from the moment that the log has it.
        let membership = self.shared.membership();
        let known = membership.nodes().find(|(id, peer)| match self.shared.known_name(**id) {
            Some(name) => name == process.name,
            None => process.is_at(&peer.peer_urls),
        });
        let joined_since = peers
            .iter()
            .filter(|peer| !peer.running.is_copy)
            .flat_map(|peer| &peer.running.names)
            .filter(|(id, name)| *name == process.name && membership.get_node(id).is_none())
            .map(|(id, _)| *id);
        known.map(|(id, _)| *id).into_iter().chain(joined_since).collect()
    }

    fn running_member(
        &self,
        address: PeerAddress,
        found: Discovered,
        presence: Option<Presence>,
    ) -> Option<ObservedMember> {
        let DiskState::Running(running) = presence?.holding else { return None };
        let member = found.responder?.member;
        if found.cluster != self.shared.local.cluster {
            return None;
        }
        Some(ObservedMember { address, member, found, running })
    }
}

/// Classifies the response from the old address of `member`. `mover` is the ID of the process that asks to move it.
fn classify(
    answer: io::Result<(Discovered, Option<Presence>)>,
    cluster: u64,
    member: u64,
    mover: Option<u64>,
) -> OldAddress {
    let (found, presence) = match answer {
        Ok(answer) => answer,
        Err(error) => {
            // A failed TLS handshake has the same error kind, but no OS error number.
            let is_closed =
                matches!(error.kind(), io::ErrorKind::ConnectionRefused | io::ErrorKind::NotFound);
            let is_vacated = is_closed && error.raw_os_error().is_some();
            return if is_vacated { OldAddress::Vacated } else { OldAddress::Silent };
        }
    };
    if found.cluster != cluster {
        return OldAddress::Vacated;
    }
    let disk = presence.map(|presence| presence.holding);
    if disk == Some(DiskState::Starting) {
        return OldAddress::Starting;
    }
    let responder = found.responder.map(|responder| responder.member);
    if responder == Some(member)
        && let Some(DiskState::Running(running)) = &disk
    {
        let is_mover = mover.is_some() && running.process == mover;
        return if is_mover { OldAddress::Own } else { OldAddress::Occupied };
    }
    OldAddress::Vacated
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn another_spelling_is_no_move_and_another_address_is_one_at_once() {
        let began = Instant::now();
        let listed = vec!["http://localhost:1".to_owned()];
        let advertising = |url: &str| MoveHold::new(vec![url.to_owned()], listed.clone(), None);
        assert_eq!(advertising("http://127.0.0.1:1").urls_to_list(&listed).await, listed);
        let moved = "http://127.0.0.2:1";
        assert_eq!(advertising(moved).urls_to_list(&listed).await, [moved]);
        assert_eq!(began.elapsed(), Duration::ZERO);
    }

    #[test]
    fn new_name_in_both_flags_is_a_move_but_an_address_or_short_name_is_not() {
        let urls = |host: &str| vec![format!("http://{host}:1")];
        let is_renamed = |advertised: &str, initial: &str| {
            MoveHold::new(urls(advertised), urls(initial), None).is_renamed_from(&urls("kv-2.kv"))
        };
        assert!(is_renamed("db-2.kv", "db-2.kv"));
        assert!(!is_renamed("db-2.kv", "kv-2.kv"));
        assert!(!is_renamed("kv-2", "kv-2") && !is_renamed("127.0.0.2", "127.0.0.2"));
    }
}
