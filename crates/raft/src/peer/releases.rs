//! Which peers ran release 0.1 or lacked the limit command at their last handshake, so that the answer outlasts a peer's outage.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use storage::Note;
use tokio::sync::Notify;

use super::forks::HistoryReport;
use super::high_water::HighWaterMark;
use super::message::Hello;
use super::notes::{keep, read};
use super::pool::LocalMember;
use crate::model::codec::Wire;

/// Peers remembered: far more than a cluster has members.
const PEERS_MAX: usize = 64;

/// What a handshake shows of the sender's release. The numbers are sent to peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Release {
    /// Release 0.2 or later, which applies v2 commands.
    Later = 1,
    /// Release 0.1.
    First = 2,
}

impl Release {
    pub(crate) fn from_byte(byte: u8) -> Option<Self> {
        [Self::Later, Self::First].into_iter().find(|release| *release as u8 == byte)
    }
}

/// The release of each peer, by member ID. IDs are never reused.
#[derive(Default)]
pub(crate) struct PeerReleases {
    releases: Mutex<BTreeMap<u64, Release>>,
    /// Saved in lines of their own, which earlier releases skip.
    limit_support: Mutex<BTreeMap<u64, bool>>,
    changed: Notify,
}

impl PeerReleases {
    /// The release at the last handshake; `None` for a member that this one has never met.
    pub(crate) fn of(&self, member: u64) -> Option<Release> {
        self.releases.lock().get(&member).copied()
    }

    pub(crate) fn record(&self, member: u64, release: Release) {
        let mut releases = self.releases.lock();
        let fits = releases.len() < PEERS_MAX || releases.contains_key(&member);
        if fits && releases.insert(member, release) != Some(release) {
            self.changed.notify_one();
        }
    }

    /// Whether the member knew the limit command at its last handshake; `None` if that is not known.
    pub(crate) fn supports_limits(&self, member: u64) -> Option<bool> {
        self.limit_support.lock().get(&member).copied()
    }

    pub(crate) fn record_limit_support(&self, member: u64, is_supported: bool) {
        let mut support = self.limit_support.lock();
        let fits = support.len() < PEERS_MAX || support.contains_key(&member);
        if fits && support.insert(member, is_supported) != Some(is_supported) {
            self.changed.notify_one();
        }
    }

    fn lines(&self) -> String {
        let line =
            |(member, release): (&u64, &Release)| format!("{member:016x} {}\n", *release as u8);
        let mut lines: String = self.releases.lock().iter().map(line).collect();
        for (member, is_supported) in self.limit_support.lock().iter() {
            lines += &format!("{member:016x} limit-command={is_supported}\n");
        }
        lines
    }

    fn load(&self, lines: &str) {
        let parse = |line: &str| {
            let (member, release) = line.split_once(' ')?;
            Some((
                u64::from_str_radix(member, 16).ok()?,
                Release::from_byte(release.parse().ok()?)?,
            ))
        };
        self.releases.lock().extend(lines.lines().filter_map(parse).take(PEERS_MAX));
        let parse = |line: &str| {
            let (member, is_supported) = line.split_once(" limit-command=")?;
            Some((u64::from_str_radix(member, 16).ok()?, is_supported.parse::<bool>().ok()?))
        };
        self.limit_support.lock().extend(lines.lines().filter_map(parse).take(PEERS_MAX));
    }
}

impl LocalMember {
    /// Records the release of a peer whose handshake was accepted, and forgets removed members.
    /// `rest` is the payload after `hello`.
    pub(crate) fn record_release(&self, hello: &Hello, rest: Bytes) {
        self.releases.releases.lock().retain(|member, _| !self.machine.is_removed(*member));
        let release = if hello.answers_echo { Release::Later } else { Release::First };
        self.releases.record(hello.from, release);
        self.releases.limit_support.lock().retain(|member, _| !self.machine.is_removed(*member));
        self.releases.record_limit_support(hello.from, announces_limits(rest));
    }
}

/// Reads the second flag after the log summary of a handshake. Releases before 0.6 end before it.
fn announces_limits(mut rest: Bytes) -> bool {
    Vec::<HighWaterMark>::parse(&mut rest).is_ok()
        && HistoryReport::parse(&mut rest).is_ok()
        && bool::parse(&mut rest).is_ok()
        && bool::parse(&mut rest).unwrap_or(false)
}

/// Loads the saved releases immediately. The returned future saves them when they change, at most once per `pause`,
/// until it is dropped.
pub(crate) fn keep_releases(
    local: Arc<LocalMember>,
    pause: Duration,
) -> impl Future<Output = ()> + use<> {
    local.releases.load(&read(&local, Note::Releases));
    async move {
        let releases = &local.releases;
        keep(&local, Note::Releases, &releases.changed, || releases.lines(), pause).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_are_bounded_follow_a_rollback_and_round_trip() {
        let (saved, loaded) = (PeerReleases::default(), PeerReleases::default());
        (0..1000).for_each(|member| saved.record(member, Release::Later));
        saved.record(17, Release::First);
        saved.record_limit_support(16, true);
        saved.record_limit_support(17, false);
        loaded.load(&(saved.lines() + "damaged\n"));
        let found = [16, 17, 999].map(|member| loaded.of(member));
        assert_eq!(found, [Some(Release::Later), Some(Release::First), None]);
        let support = [16, 17, 18].map(|member| loaded.supports_limits(member));
        assert_eq!(support, [Some(true), Some(false), None]);
    }
}
