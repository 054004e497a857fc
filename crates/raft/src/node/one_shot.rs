//! Requests of callers that need no identity: discovery, joining, address announcements and rival reports.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;

use super::discovery;
use crate::membership::{AddressAnnouncement, Controller};
use crate::model::codec::Wire;
use crate::model::join_request::{ForwardedJoinRequest, JoinRequest, JoinResponse};
use crate::peer::message::HandshakeRejection;
use crate::peer::proof::{self, Proof};
use crate::peer::{Frame, Kind, Method, PeerTrust, Rival, Stream};

/// The retry delay for a join request that reaches a member without a leader.
const NO_LEADER_PAUSE_MS: u64 = 1_000;

/// The shortest time between two log lines about a missing proof. Any caller can cause one.
const REFUSAL_LOG_PAUSE: Duration = Duration::from_secs(30);

/// Characters of a refused caller's name and peer URLs that are logged.
const LOGGED_CHARS_MAX: usize = 200;

const REMEDY: &str = "give the joining member root's password (ETCD_ROOT_PASSWORD or --join-password-file) or a \
    peer certificate, or add it with etcdctl member add";

/// Obtains the proof for `request`, if this member demands one. The caller bounds the time.
pub(super) async fn obtain_proof(
    controller: &Controller,
    stream: &mut Stream,
    request: &Frame,
    trust: PeerTrust,
) -> io::Result<Proof> {
    if trust == PeerTrust::Trusted {
        return Ok(Proof::Valid);
    }
    if request.kind.needs_proof()
        && let Some(guard) = controller.demanding_guard()
    {
        return proof::demand(guard, &controller.shared.local.machine.store, stream, request).await;
    }
    Ok(Proof::NotDemanded)
}

/// Returns the response. A join request is forwarded to the leader and may take as long as a client request.
pub(super) async fn answer(
    controller: &Controller,
    request: Frame,
    proof: Proof,
) -> io::Result<Frame> {
    let mut payload = request.payload;
    let reply = match request.kind {
        Kind::JoinRequest => {
            let request = JoinRequest::parse(&mut payload).map_err(io::Error::other)?;
            let forwarded = ForwardedJoinRequest { request, is_proven: proof == Proof::Valid };
            let response = forward(controller, &forwarded).await;
            if response == JoinResponse::Unproven {
                let JoinRequest { name, peer_urls, .. } = &forwarded.request;
                return Ok(refuse(controller, "a join request", name, peer_urls, proof));
            }
            response.to_bytes()
        }
        Kind::Announce => {
            let announced = AddressAnnouncement::parse(&mut payload).map_err(io::Error::other)?;
            controller.handle_announcement(&announced).await.to_bytes()
        }
        Kind::Rival => {
            let rival = Rival::parse(&mut payload).map_err(io::Error::other)?;
            // An operator may choose the reporting member's data over this cluster's.
            if matches!(proof, Proof::Missing | Proof::Wrong) {
                let what = "a report of an older cluster's writes";
                return Ok(refuse(
                    controller,
                    what,
                    &rival.agent.name,
                    &rival.agent.peer_urls,
                    proof,
                ));
            }
            controller.shared.local.hear_rival(rival);
            Bytes::new()
        }
        _ => discovery::answer(&controller.shared, payload),
    };
    Ok(Frame::new(Kind::Reply, request.number, reply))
}

/// Forwards a join request to the leader. A leader of release 0.6 demands no proof, so this member checks first.
async fn forward(controller: &Controller, forwarded: &ForwardedJoinRequest) -> JoinResponse {
    if controller.lacks_proof(forwarded) {
        return JoinResponse::Unproven;
    }
    let answer = controller.request_change(Method::JoinRequest, forwarded.to_bytes()).await;
    match answer.map(|mut answer| JoinResponse::parse(&mut answer)) {
        Ok(Ok(answer)) => answer,
        Ok(Err(error)) => {
            JoinResponse::Refuse { reason: format!("invalid response from the leader: {error}") }
        }
        Err(error) => JoinResponse::Wait {
            reason: format!("the cluster has no reachable leader: {error}"),
            after_ms: NO_LEADER_PAUSE_MS,
        },
    }
}

/// Logs the refusal and returns its frame. After that frame a joining member, also one of release 0.6, asks the next
/// member, which may accept other passwords.
fn refuse(
    controller: &Controller,
    what: &str,
    name: &str,
    peer_urls: &[String],
    proof: Proof,
) -> Frame {
    let cause = match proof {
        Proof::Wrong => "its password is wrong",
        Proof::Missing => "it has proved no password",
        Proof::Valid | Proof::NotDemanded => {
            "this member has asked for no password, unlike the leader"
        }
    };
    let reason =
        format!("clients need credentials, so a joining member does too, and {cause}; {REMEDY}");
    let mut logged = controller.refusal_logged.lock();
    if logged.is_none_or(|at| at.elapsed() >= REFUSAL_LOG_PAUSE) {
        *logged = Some(Instant::now());
        let caller = format!("{name} at {}", peer_urls.join(","));
        let caller: String = caller.chars().take(LOGGED_CHARS_MAX).collect();
        tracing::warn!(caller, reason, "refused {what}");
    }
    Frame::new(Kind::Refused, 0, HandshakeRejection::new(reason).to_bytes())
}
