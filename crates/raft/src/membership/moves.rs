//! Address changes. A member announces its new peer URLs to seeds and peers. Each receiver probes the old address
//! and, unless the member still runs there, starts trying the new one. The leader commits the change.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use api::Error;
use bytes::{Bytes, BytesMut};
use futures::future::join_all;
use storage::Incarnation;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

use super::Controller;
use super::drive::new_operation;
use super::relocation::OldAddress;
use crate::model::codec::{DecodeError, Wire};
use crate::model::hooks::SeedSource;
use crate::model::join_request::{URL_BYTES_MAX, URLS_MAX};
use crate::model::operation::{OpenOperation, OperationKind};
use crate::model::url::{PeerAddress, each_address};
use crate::peer::{Kind, ask};

/// The kind of the operator wait that this module reports.
pub(super) const WAIT: &str = "address_change";

/// Pause between two rounds of announcements.
const ANNOUNCE_PAUSE: Duration = Duration::from_secs(1);

/// Pause between the announcements of a member that has not moved and finds no quorum.
const REMINDER_PAUSE: Duration = Duration::from_secs(15);

/// Rounds without a quorum after which an operator wait is reported.
const ROUNDS_UNREPORTED: u32 = 15;

/// Timeout for a process to identify itself.
pub(super) const SURVEY_TIMEOUT: Duration = Duration::from_millis(1500);

/// Timeout for one receiver of an announcement, including its probe of the old address.
const ANNOUNCE_TIMEOUT: Duration = Duration::from_secs(4);

/// Seed addresses used in one round: more than a cluster has.
pub(super) const ADDRESSES_MAX: usize = 64;

/// A member's announcement of its current peer URLs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AddressAnnouncement {
    pub(crate) cluster: u64,
    pub(crate) member: u64,
    pub(crate) incarnation: Incarnation,
    pub(crate) peer_urls: Vec<String>,
    /// The ID of the sending process. Released versions omit this field and the next.
    pub(crate) process: Option<u64>,
    /// The sender does not take part in raft yet, so any process that does under its member ID is a different one.
    pub(crate) is_held: bool,
}

/// The reply to an announcement. Released versions always send the empty one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AnnounceReply {
    /// The receiver has not found the member anywhere else.
    Noted,
    /// Another process runs as that member.
    OriginalRuns,
}

impl Wire for AnnounceReply {
    fn put(&self, buffer: &mut BytesMut) {
        if *self == Self::OriginalRuns {
            true.put(buffer);
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let is_running = !bytes.is_empty() && bool::parse(bytes)?;
        Ok(if is_running { Self::OriginalRuns } else { Self::Noted })
    }
}

impl AddressAnnouncement {
    /// Applies the size limits of a join request, because the URLs become part of the membership.
    fn is_sound(&self) -> bool {
        let is_short = |url: &String| url.len() <= URL_BYTES_MAX;
        let count = self.peer_urls.len();
        (1..=URLS_MAX).contains(&count) && self.peer_urls.iter().all(is_short)
    }
}

impl Wire for AddressAnnouncement {
    fn put(&self, buffer: &mut BytesMut) {
        self.cluster.put(buffer);
        self.member.put(buffer);
        self.incarnation.0.put(buffer);
        self.peer_urls.put(buffer);
        self.process.put(buffer);
        self.is_held.put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        Ok(Self {
            cluster: u64::parse(bytes)?,
            member: u64::parse(bytes)?,
            incarnation: Incarnation(Wire::parse(bytes)?),
            peer_urls: Vec::parse(bytes)?,
            process: if bytes.is_empty() { None } else { Option::parse(bytes)? },
            is_held: !bytes.is_empty() && bool::parse(bytes)?,
        })
    }
}

/// Waits until this member may take part from its advertised URLs. A member with seeds then announces them
/// for as long as the membership lists others, and now and then while it finds no quorum.
pub(crate) async fn announce_addresses(controller: Arc<Controller>) {
    controller.wait_for_release().await;
    let Some(seeds) = &controller.hold.seeds else { return };
    let mut metrics = controller.shared.role.clone();
    let mut announcement = controller.announcement(&controller.hold.advertised);
    // The listed URLs that were last compared with the advertised ones.
    let mut compared: Vec<String> = Vec::new();
    let mut rounds_alone = 0u32;
    let mut reminders = interval_at(Instant::now() + REMINDER_PAUSE, REMINDER_PAUSE);
    reminders.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let known = metrics.borrow().membership_config.clone();
        let own = known.get_node(&controller.shared.local.member).map(|peer| &peer.peer_urls);
        if let Some(listed) = own
            && *listed != compared
        {
            compared.clone_from(listed);
            announcement.peer_urls = controller.hold.urls_to_list(listed).await;
            // The membership may have changed during the lookups.
            continue;
        }
        // Until the log lists this member there is nothing to compare with.
        if own.is_none_or(|urls| *urls == announcement.peer_urls) {
            controller.config.waits.clear(WAIT);
            tokio::select! {
                changed = metrics.changed() => if changed.is_err() { return },
                // The others may list an address that this member's log has lost or not reached.
                _ = reminders.tick() => if !controller.shared.sees_quorum() {
                    controller.remind_peers(seeds, &announcement).await;
                },
            }
            continue;
        }
        let seeds = seed_addresses(seeds).await;
        let mut addresses = controller.with_members(&seeds);
        if rounds_alone > 0 {
            // The leader may have moved too, while this member was down.
            addresses.extend(controller.running_addresses(&seeds).await);
        }
        let told = join_all(addresses.iter().map(|at| controller.announce_at(at, &announcement)));
        // Also handle the announcement locally: if this member is the leader, it has to commit the move.
        let (own, replies) = tokio::join!(controller.handle_announcement(&announcement), told);
        let is_duplicate = replies
            .into_iter()
            .flatten()
            .chain([own])
            .any(|reply| reply == AnnounceReply::OriginalRuns);
        let listed = controller.listed_urls(controller.shared.local.member);
        rounds_alone =
            if controller.shared.sees_quorum() { 0 } else { rounds_alone.saturating_add(1) };
        let message = if is_duplicate {
            Some(format!(
                "another process runs as this member at its listed address {listed}; stop this process"
            ))
        } else if rounds_alone >= ROUNDS_UNREPORTED {
            Some(format!(
                "this member has moved from {listed} and finds no quorum; start the other members, or name \
                 their current peer URLs in --join-seeds"
            ))
        } else {
            None
        };
        controller.config.waits.set(WAIT, message);
        tokio::time::sleep(ANNOUNCE_PAUSE).await;
    }
}

/// Every address of the seeds.
pub(super) async fn seed_addresses(seeds: &SeedSource) -> BTreeSet<PeerAddress> {
    let seeds = host::task::blocking(|| seeds());
    let seeds = join_all(seeds.iter().map(|url| each_address(url))).await;
    seeds.iter().flatten().filter_map(|url| PeerAddress::parse(url)).take(ADDRESSES_MAX).collect()
}

impl Controller {
    /// The `seeds`, plus the listed and announced addresses of all other members.
    pub(super) fn with_members(&self, seeds: &BTreeSet<PeerAddress>) -> BTreeSet<PeerAddress> {
        let membership = self.shared.membership();
        let others = membership.nodes().filter(|(id, _)| **id != self.shared.local.member);
        let held = self.shared.local.held_hints.lock().clone();
        let of = |(id, _): (&u64, _)| {
            let held = held.get(id).into_iter().flatten().filter_map(|url| PeerAddress::parse(url));
            self.shared.local.addresses(*id).into_iter().chain(held)
        };
        others.flat_map(of).chain(seeds.iter().cloned()).collect()
    }

    pub(super) fn announcement(&self, advertised: &[String]) -> AddressAnnouncement {
        AddressAnnouncement {
            cluster: self.shared.local.cluster,
            member: self.shared.local.member,
            incarnation: self.shared.local.incarnation,
            peer_urls: advertised.to_vec(),
            process: Some(self.shared.local.process),
            is_held: false,
        }
    }

    /// `None` without a reply; the announcement is repeated in the next round.
    pub(super) async fn announce_at(
        &self,
        address: &PeerAddress,
        announcement: &AddressAnnouncement,
    ) -> Option<AnnounceReply> {
        let (dialer, payload) = (&self.shared.local.dialer, announcement.to_bytes());
        let mut reply =
            ask(dialer, address, Kind::Announce, payload, ANNOUNCE_TIMEOUT).await.ok()?;
        AnnounceReply::parse(&mut reply).ok()
    }

    /// Accepts an announcement if its incarnation matches the one pinned for the member, unless that member still
    /// runs elsewhere. The leader also commits the new URLs.
    pub(crate) async fn handle_announcement(
        &self,
        announced: &AddressAnnouncement,
    ) -> AnnounceReply {
        let membership = self.shared.membership();
        let Some(peer) = membership.get_node(&announced.member) else {
            return AnnounceReply::Noted;
        };
        let pinned = self.shared.local.incarnation_of(announced.member, peer);
        let is_genuine =
            announced.cluster == self.shared.local.cluster && pinned == Some(announced.incarnation);
        if !is_genuine || !announced.is_sound() || peer.peer_urls == announced.peer_urls {
            return AnnounceReply::Noted;
        }
        if membership.nodes().count() > 1 && self.finds_original(announced).await {
            self.shared.local.held_hints.lock().remove(&announced.member);
            return AnnounceReply::OriginalRuns;
        }
        // Until the sender is released, another voter may yet find the original.
        if announced.is_held {
            self.shared
                .local
                .held_hints
                .lock()
                .insert(announced.member, announced.peer_urls.clone());
        } else {
            self.shared.local.hint(announced.member, &announced.peer_urls);
            self.commit_move(announced).await;
        }
        AnnounceReply::Noted
    }

    /// Whether the member still runs elsewhere. The ping also finds an original whose port is unreachable from
    /// here, over a connection that the original opened.
    async fn finds_original(&self, announced: &AddressAnnouncement) -> bool {
        let pinged = async { announced.is_held && self.ping(announced.member).await };
        let probed = self.probe_old_address(announced.member, announced.process);
        let (answers_ping, old_address) = tokio::join!(pinged, probed);
        answers_ping || old_address == OldAddress::Occupied
    }

    async fn commit_move(&self, announced: &AddressAnnouncement) {
        if !self.shared.leads_for_certain() || self.config.is_paused {
            return;
        }
        // If the lock is busy or the change fails, the announcement is repeated in a second.
        let Ok(_one_at_a_time) = self.changing.try_lock() else { return };
        // Another announcement may have been committed while the old address was probed.
        if self.listed_urls(announced.member) == announced.peer_urls.join(",") {
            return;
        }
        let moving = tokio::time::timeout(self.shared.request_timeout, self.move_member(announced));
        if let Ok(Err(error)) = moving.await {
            tracing::info!(%error, "cannot record a member's new address yet");
        }
    }

    async fn move_member(&self, announced: &AddressAnnouncement) -> Result<(), Error> {
        if self.shared.open_operation().is_some() {
            return Ok(());
        }
        let operation = OpenOperation {
            peer_urls: announced.peer_urls.clone(),
            ..new_operation(OperationKind::Move, announced.member, &self.name_of(announced.member))
        };
        self.begin(operation).await?;
        self.drive().await.map(|_| ())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn announcement(peer_urls: Vec<String>) -> AddressAnnouncement {
        let (incarnation, process) = (Incarnation([3; 16]), Some(4));
        AddressAnnouncement {
            cluster: 1,
            member: 2,
            incarnation,
            peer_urls,
            process,
            is_held: true,
        }
    }

    #[test]
    fn announcement_size_is_bounded() {
        let url = "http://127.0.0.1:1".to_owned();
        assert!(announcement(vec![url.clone()]).is_sound());
        let long = "u".repeat(URL_BYTES_MAX + 1);
        for urls in [vec![], vec![url; URLS_MAX + 1], vec![long]] {
            assert!(!announcement(urls).is_sound());
        }
    }

    #[test]
    fn announcement_round_trips() {
        let announced = announcement(vec!["http://127.0.0.1:1".to_owned()]);
        let bytes = announced.to_bytes();
        assert_eq!(AddressAnnouncement::parse(&mut bytes.clone()), Ok(announced.clone()));
        let released = AddressAnnouncement { process: None, is_held: false, ..announced };
        assert_eq!(AddressAnnouncement::parse(&mut bytes.slice(..bytes.len() - 10)), Ok(released));
    }
}
