//! Sends the join request and handles the leader's response.

use std::time::Duration;

use host::task::blocking;
use storage::{BootRecord, DataDir, Incarnation, KnownCluster};
use store::MemberId;

use super::probe::{SeedResponse, request_join_at};
use super::space::SpaceNeeded;
use super::{JoinProcedure, JoinProgress, PAUSE_MAX, RoundOutcome};
use crate::bootstrap::error::{StartError, StartFault};
use crate::model::fail_point::fail_point;
use crate::model::join_request::{
    JoinRequest, JoinRequestKind, JoinResponse, KnownMember, NAME_REMOVED,
};
use crate::model::marker::ProcessIdentity;
use crate::model::milestone::Milestone;
use crate::model::placement::WantedRole;
use crate::model::url_match::{DNS_WAIT, match_urls};
use crate::model::waits::Advice;
use crate::peer::is_refusal;

/// Election timeouts after which a rejection is final. A member that has just died counts as alive
/// for two.
const REFUSED_FOR: u32 = 5;

/// A granted join request.
struct Grant {
    cluster: u64,
    member: MemberId,
    members: Vec<KnownMember>,
    /// The cluster is in quarantine until this many members vote. A new member would otherwise accept writes.
    voters_needed: Option<usize>,
}

impl JoinProcedure<'_> {
    /// Sends the join request to each responding member in turn, until the leader's response arrives.
    pub(super) async fn join_request(
        &mut self,
        directory: DataDir,
        cluster: u64,
        answers: &[SeedResponse],
    ) -> Result<RoundOutcome, StartError> {
        // A member that sends a join request no longer offers to bootstrap.
        self.discovery_server.present(None);
        let peer_urls = self.peer_urls(answers).await;
        let disk = blocking(|| directory.disk_space(cluster))?;
        let own = ProcessIdentity { name: self.settings.name.clone(), peer_urls };
        let space = SpaceNeeded::of(cluster, &own, answers, disk.former_bytes);
        if space.missing_bytes(disk.free_bytes, disk.redundant_bytes) > 0 {
            self.advice = Advice::FreeDiskSpace;
            return Ok(RoundOutcome::after(format!(
                "not enough disk space in {} for the data of cluster {cluster:x}; enlarge the disk, or \
                 move old data (member, member.old-*) elsewhere; with a mount or link at or in member, see \
                 \"Separate disks\" in docs/reference/storage.md first",
                directory.path().display()
            )));
        }
        let join_request = JoinRequest {
            name: self.settings.name.clone(),
            peer_urls: own.peer_urls.clone(),
            client_urls: self.settings.client_urls.clone(),
            incarnation: self.incarnation(&directory)?,
            kind: if self.config.placement.role == WantedRole::Replica {
                JoinRequestKind::Replica
            } else if is_listed(&own.peer_urls, answers) {
                JoinRequestKind::ReplaceSelf
            } else {
                JoinRequestKind::Join
            },
        };
        let mut last = "no member responded to the join request".to_owned();
        let mut refusal = None;
        let mut members: Vec<_> =
            answers.iter().filter(|peer| peer.found.cluster == cluster).collect();
        members.sort_by_key(|member| !member.has_quorum());
        let voters_needed = members.iter().filter_map(|peer| peer.running()?.voters_needed).max();
        for answer in members {
            let reason = format!("requesting to join cluster {cluster:x} at {}", answer.address);
            self.tell(JoinProgress::Requesting { reason });
            match request_join_at(&self.dialer, &answer.address, &join_request).await {
                Ok(JoinResponse::Granted { cluster: granted, member, members }) => {
                    // A leader of a released version grants by incarnation alone.
                    let listed = members.iter().find(|listed| listed.id == member);
                    if listed.is_some_and(|listed| !join_request.is_at(&listed.peer_urls)) {
                        return self.renew_incarnation(&directory);
                    }
                    if granted == cluster {
                        tracing::info!(members = members.len(), "join request accepted");
                        Milestone::Admitted.announce();
                        let grant =
                            Grant { cluster, member: MemberId(member), members, voters_needed };
                        return self.granted(directory, &join_request, grant, space).await;
                    }
                    last = format!("the join request was accepted by another cluster, {granted:x}");
                }
                Ok(JoinResponse::Wait { reason, after_ms }) => {
                    let pause = Duration::from_millis(after_ms);
                    return Ok(if answer.has_quorum() {
                        RoundOutcome::Deferred { reason, pause }
                    } else {
                        let reason = format!("{reason}; start the cluster's other members");
                        RoundOutcome::After { reason, hint: Some(pause) }
                    });
                }
                Ok(JoinResponse::Standby { reason, after_ms }) => {
                    let pause = Duration::from_millis(after_ms);
                    return Ok(RoundOutcome::Standby {
                        reason: format!("standby: {reason}"),
                        pause,
                    });
                }
                Ok(JoinResponse::IncarnationTaken) => return self.renew_incarnation(&directory),
                Ok(JoinResponse::NameRemoved)
                    if !self.config.controller_config.may_want_members() =>
                {
                    tracing::warn!("join request rejected: {NAME_REMOVED}");
                    return self.stay_out();
                }
                // The name may be taken off the leader's list.
                Ok(JoinResponse::NameRemoved) => {
                    let reason = format!("standby: {NAME_REMOVED}");
                    return Ok(RoundOutcome::Standby { reason, pause: PAUSE_MAX });
                }
                Ok(JoinResponse::Refuse { reason }) => return self.refused(&reason),
                Ok(JoinResponse::Unproven) => last = format!("{} demands a proof", answer.address),
                Err(error) if is_refusal(&error) => {
                    refusal = Some(format!("{} refused the join request: {error}", answer.address));
                }
                Err(error) => {
                    last =
                        format!("{} did not respond to the join request: {error}", answer.address)
                }
            }
        }
        Ok(RoundOutcome::after(refusal.unwrap_or(last)))
    }

    /// This member's peer URLs as the cluster spells them, or else as `--initial-cluster` does. The leader compares
    /// text, and would add a second member for another spelling.
    async fn peer_urls(&self, answers: &[SeedResponse]) -> Vec<String> {
        let advertised = &self.config.advertise_peer_urls;
        if is_listed(advertised, answers) {
            return advertised.clone();
        }
        let candidates = possibly_own_urls(&self.settings.name, answers);
        let listed = match_urls(advertised, &candidates, self.dns_wait_left()).await;
        if let Ok(listed) = listed {
            return listed;
        }
        self.initial_spelling().await
    }

    /// All join requests of one start share [`DNS_WAIT`].
    fn dns_wait_left(&self) -> Duration {
        DNS_WAIT.saturating_sub(self.started.elapsed())
    }

    /// This member's URLs in `--initial-cluster` if they are another spelling of the advertised ones, else the latter.
    pub(super) async fn initial_spelling(&self) -> Vec<String> {
        let advertised = &self.config.advertise_peer_urls;
        let initial = [self.config.initial_peer_urls().to_vec()];
        let initial = match_urls(advertised, &initial, Duration::ZERO).await;
        initial.unwrap_or_else(|_| advertised.clone())
    }

    /// The incarnation for the join request. Damaged data stays in place until the request is granted, so in that
    /// case the incarnation is not on disk. After a crash the cluster sees a joining member that never started.
    fn incarnation(&mut self, directory: &DataDir) -> Result<Incarnation, StartError> {
        if directory.identity().is_none() {
            return Ok(blocking(|| directory.claimant())?);
        }
        Ok(*self.successor.get_or_insert(Incarnation::random()?))
    }

    async fn granted(
        &self,
        mut directory: DataDir,
        join_request: &JoinRequest,
        Grant { cluster, member, members, voters_needed }: Grant,
        space: SpaceNeeded,
    ) -> Result<RoundOutcome, StartError> {
        if let Some(former) = directory.identity() {
            // The archive has to name the cluster that replaces it, which may have been recovered once more.
            if let Some(successor_cluster) = blocking(|| directory.successor_cluster())?
                && former.cluster_id != cluster
            {
                blocking(|| {
                    directory.record_successor(&KnownCluster { cluster, ..successor_cluster })
                })?;
            }
            self.archive(directory)?;
            self.free_space(cluster, space)?;
            directory = self.open().await?;
            blocking(|| directory.adopt_claim(join_request.incarnation))?;
        } else {
            self.free_space(cluster, space)?;
        }
        fail_point("claimant:granted");
        if let Some(voters) = voters_needed.map(|voters| voters.to_string()) {
            blocking(|| directory.set_boot_record(BootRecord::Quarantine, Some(&voters)))?;
        }
        blocking(|| pin_peers(&directory, member, &members))?;
        self.identify(&directory, cluster, member)?;
        fail_point("claimant:identified");
        Ok(RoundOutcome::Done)
    }

    fn free_space(&self, cluster: u64, space: SpaceNeeded) -> Result<(), StartError> {
        if space.may_empty_archives {
            let path = &self.config.data_dir;
            let bytes = blocking(|| DataDir::empty_archives(path, cluster, space.wanted_bytes))?;
            if bytes > 0 {
                tracing::warn!(
                    bytes,
                    "deleted archived data to free disk space; a quorum holds the cluster's data"
                );
            }
        }
        Ok(())
    }

    /// Generates a new incarnation, because the current one has already joined: from the directory that this one
    /// was copied from, or from this one at an earlier address. No member has run here, so it can join as a new
    /// one.
    fn renew_incarnation(&mut self, directory: &DataDir) -> Result<RoundOutcome, StartError> {
        self.successor = None;
        if directory.identity().is_none() {
            let incarnation = Incarnation::random()?;
            blocking(|| directory.adopt_claim(incarnation))?;
        }
        let reason = "this data directory's incarnation has already joined from another address; retrying with a new \
         incarnation";
        Ok(RoundOutcome::after(reason.to_owned()))
    }

    /// Handles a rejection. It may be temporary: the member with the same name may stop, or a member may be
    /// removed. A lasting rejection terminates a self-healing process, but only once, to avoid a restart loop.
    fn refused(&mut self, reason: &str) -> Result<RoundOutcome, StartError> {
        let reason = format!("join request rejected: {reason}");
        let is_final =
            self.debounce.has_lasted("refused", REFUSED_FOR * self.config.election_timeout);
        if is_final
            && self.config.join.is_some()
            && !blocking(|| DataDir::note_refusal(&self.config.data_dir))
        {
            return Err(StartError::Refused { fault: StartFault::Settings, reason });
        }
        Ok(RoundOutcome::after(reason))
    }
}

/// Pins the other members, so that this member can tell them from a stranger before it has received the membership.
fn pin_peers(
    directory: &DataDir,
    own: MemberId,
    members: &[KnownMember],
) -> Result<(), StartError> {
    for peer in members.iter().filter(|member| member.id != own.0) {
        let Some(incarnation) = peer.incarnation else { continue };
        // An attempt to bootstrap may have left another pin. No peer depends on it.
        directory.unpin(MemberId(peer.id))?;
        directory
            .pin(MemberId(peer.id), Incarnation(incarnation))
            .map_err(std::io::Error::other)?;
    }
    Ok(())
}

/// Whether a responding member lists one of `peer_urls`.
fn is_listed(peer_urls: &[String], answers: &[SeedResponse]) -> bool {
    let members = answers.iter().flat_map(|answer| &answer.found.members);
    members.flat_map(|member| &member.peer_urls).any(|url| peer_urls.contains(url))
}

/// The peer URLs of the members that are known to have this `name` or have never started. The DNS record of any other
/// member that is down may still hold an address that has been reassigned to this member.
fn possibly_own_urls(name: &str, answers: &[SeedResponse]) -> Vec<Vec<String>> {
    let members = || answers.iter().flat_map(|answer| &answer.found.members);
    let unstarted =
        members().filter(|member| !members().any(|seen| seen.id == member.id && seen.is_pinned));
    let voters = answers.iter().filter_map(SeedResponse::running).flat_map(|report| &report.voters);
    let named = voters.filter(|voter| voter.name == name).map(|voter| voter.peer_urls.clone());
    unstarted.map(|member| member.peer_urls.clone()).chain(named).collect()
}

#[cfg(test)]
mod tests {
    use tokio::sync::watch;
    use tokio::time::Instant;

    use super::*;
    use crate::bootstrap::config::JoinSettings;
    use crate::bootstrap::join::debounce::Debounce;
    use crate::bootstrap::join::decide::PlainAction;
    use crate::harness::{self, Plan};
    use crate::model::lineage::Lineage;
    use crate::model::url::PeerAddress;
    use crate::peer::{
        Discovered, DiscoveredMember, DiscoveryServer, DiskState, Presence, Running,
    };

    /// A member in plain mode may wait long for its peers before it learns that the cluster was recovered. If that
    /// time counted against the wait for DNS, the member could join under a second spelling of its peer URL.
    #[tokio::test(start_paused = true)]
    async fn time_in_plain_mode_does_not_shorten_the_wait_for_dns() {
        let (listener, url) = harness::listeners(1).await.pop().unwrap();
        let volume = tempfile::tempdir().unwrap();
        let plan = Plan { initial_members: Vec::new(), join: false, snapshot_count: 1, catchup: 1 };
        let config = harness::config(&plan, volume.path(), listener, &url);
        let directory = DataDir::open(&config.data_dir).unwrap();
        let (progress, _) = watch::channel(JoinProgress::Inspecting);
        let mut procedure = JoinProcedure {
            config: &config,
            settings: &JoinSettings::from_initial_cluster(&config),
            is_plain: true,
            progress: &progress,
            dialer: config.dialer(),
            discovery_server: &DiscoveryServer::new(),
            debounce: Debounce::default(),
            successor: None,
            started: Instant::now(),
            advice: Advice::Investigate,
        };

        tokio::time::advance(2 * DNS_WAIT).await;
        procedure.execute_plain(PlainAction::JoinSuccessor, &directory).await.unwrap();
        assert_eq!(procedure.dns_wait_left(), DNS_WAIT);

        tokio::time::advance(DNS_WAIT).await;
        assert_eq!(procedure.dns_wait_left(), Duration::ZERO);
    }

    #[test]
    fn started_member_with_an_unknown_or_other_name_is_not_matched_by_dns() {
        let urls = |host: &str| vec![format!("http://{host}:1")];
        let identity =
            |name: &str| ProcessIdentity { name: name.to_owned(), peer_urls: urls(name) };
        let members =
            [(1, "own", true), (2, "voter", true), (3, "learner", true), (4, "added", false)].map(
                |(id, host, is_pinned)| DiscoveredMember { id, peer_urls: urls(host), is_pinned },
            );
        let (members, lineage) = (members.to_vec(), Lineage::default());
        let running =
            Running { voters: vec![identity("own"), identity("voter")], ..Running::default() };
        let holding = DiskState::Running(running);
        let answer = SeedResponse {
            address: PeerAddress::parse("http://voter:1").expect("a URL"),
            found: Discovered {
                cluster: 7,
                members,
                removed: vec![],
                responder: None,
                lineage,
                history: None,
            },
            presence: Some(Presence {
                is_replica: false,
                agent: identity("voter"),
                token: None,
                holding,
                restores: None,
                lacks_log_disk: false,
            }),
        };
        assert_eq!(possibly_own_urls("own", &[answer]), [urls("added"), urls("own")]);
    }
}
