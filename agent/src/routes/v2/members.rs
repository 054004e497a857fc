//! `/v2/members`: lists and changes the membership.

use std::sync::Arc;

use api::Error;
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use raft::MemberInfo;
use serde::{Deserialize, Serialize};
use store::MemberId;

use super::{answer, login};
use crate::config::Url;
use crate::member::Member;
use crate::member::admit::admission;
use crate::member::identify::auth::{self, Access, Credentials};
use crate::member::record::request::RequestContext;
use crate::routes::http::{drain_body, reply};
use crate::services::{cluster, v2};
use transport::rpc::caller::{Caller, Connection, Entry};
use transport::rpc::response_body::Answer;

const ALLOWED: &str = "GET,POST,DELETE,PUT";

const JSON: &str = "application/json";

/// Maximum request body size; a body holds a few URLs.
const BODY_BYTES_MAX: usize = 64 * 1024;

/// A member with etcd's names.
#[derive(Serialize)]
struct ListedMember {
    id: String,
    name: String,
    #[serde(rename = "peerURLs")]
    peer_urls: Vec<String>,
    #[serde(rename = "clientURLs")]
    client_urls: Vec<String>,
}

impl From<MemberInfo> for ListedMember {
    fn from(info: MemberInfo) -> Self {
        let MemberInfo { id, name, peer_urls, client_urls, .. } = info;
        Self { id: format!("{:x}", id.0), name, peer_urls, client_urls }
    }
}

#[derive(Serialize)]
struct List {
    members: Vec<ListedMember>,
}

/// What POST and PUT send; other fields are passed over.
#[derive(Deserialize)]
struct MemberRequest {
    #[serde(rename = "peerURLs")]
    peer_urls: Option<Vec<String>>,
}

/// The status and text of an error response.
type Refusal = (StatusCode, String);

/// Answers a request for members; `place` is what follows `/v2/members`.
pub async fn serve(
    member: &Arc<Member>,
    connection: &Connection,
    context: &mut RequestContext<'_>,
    place: &str,
    mut request: Request<Incoming>,
) -> Response<Answer> {
    let name = place.strip_prefix('/').unwrap_or_default();
    let method = request.method().clone();
    if ![Method::GET, Method::POST, Method::DELETE, Method::PUT].contains(&method) {
        drain_body::arrive(&mut request).await;
        return answer::method_not_allowed(ALLOWED);
    }
    if name.is_empty() && [Method::DELETE, Method::PUT].contains(&method) {
        drain_body::arrive(&mut request).await;
        return reply::error(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed");
    }
    if method != Method::GET
        && let Err(error) = member.learn_access_rules().await
    {
        drain_body::arrive(&mut request).await;
        let (status, text) = refusal(member, name, &error);
        return answer::with_json(member, status, answer::message(&text));
    }
    if method != Method::GET && !may_change(member, connection, context, request.headers()).await {
        drain_body::arrive(&mut request).await;
        return super::auth::unauthorized();
    }
    let outcome = match method {
        Method::GET => {
            drain_body::arrive(&mut request).await;
            show(member, name)
        }
        _ => change(member, connection, context, name, request).await,
    };
    match outcome {
        Ok((status, body)) => answer::with_json(member, status, body),
        Err((status, text)) => answer::with_json(member, status, answer::message(&text)),
    }
}

async fn may_change(
    member: &Member,
    connection: &Connection,
    context: &mut RequestContext<'_>,
    headers: &HeaderMap,
) -> bool {
    let caller = Caller { connection, headers, entry: Entry::Gateway };
    v2::may_change_members(
        member,
        context,
        &Credentials::of(&caller),
        &login::of(connection, headers),
    )
    .await
}

fn show(member: &Member, name: &str) -> Result<(StatusCode, Answer), Refusal> {
    let mut members = member.node.members();
    match name {
        "" => {
            // etcd's order.
            members.sort_by(|one, other| one.peer_urls.cmp(&other.peer_urls));
            let members = members.into_iter().map(ListedMember::from).collect();
            Ok((StatusCode::OK, json(&List { members })))
        }
        "leader" => {
            let leader = member.node.status().leader;
            let leader = members.into_iter().find(|member| Some(member.id) == leader);
            let during_election =
                || (StatusCode::SERVICE_UNAVAILABLE, "During election".to_owned());
            let leader = leader.ok_or_else(during_election)?;
            Ok((StatusCode::OK, json(&ListedMember::from(leader))))
        }
        _ => Err((StatusCode::NOT_FOUND, "Not found".to_owned())),
    }
}

async fn change(
    member: &Arc<Member>,
    connection: &Connection,
    context: &mut RequestContext<'_>,
    name: &str,
    mut request: Request<Incoming>,
) -> Result<(StatusCode, Answer), Refusal> {
    let id = match *request.method() {
        Method::POST => None,
        _ => Some(u64::from_str_radix(name, 16).map_err(|_| unknown(name))?),
    };
    let urls = match *request.method() {
        Method::DELETE => {
            drain_body::arrive(&mut request).await;
            Vec::new()
        }
        _ => peer_urls(&mut request).await?,
    };
    context.describe(|event| urls.iter().for_each(|url| event.add_target("peer URL", url)));
    let caller = Caller { connection, headers: request.headers(), entry: Entry::Gateway };
    let credentials = Credentials::of(&caller);
    let told = |error| refusal(member, name, &error);
    admission::admit_voter(member).map_err(told)?;
    let access = if member.store.auth_is_enabled() {
        Box::pin(auth::identify(member, &credentials)).await.map_err(told)?
    } else {
        Access::open()
    };
    let Some(id) = id.map(MemberId) else {
        let added = cluster::add_member(member, &access, &urls, false).await.map_err(told)?;
        return Ok((StatusCode::CREATED, json(&ListedMember::from(added))));
    };
    if request.method() == Method::DELETE {
        cluster::remove_member(member, &access, id).await.map_err(told)?;
    } else {
        cluster::update_member(member, &access, id, &urls).await.map_err(told)?;
    }
    Ok((StatusCode::NO_CONTENT, Answer::Empty))
}

async fn peer_urls(request: &mut Request<Incoming>) -> Result<Vec<String>, Refusal> {
    let kind = request.headers().get(CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    let kind = kind.unwrap_or_default().split(';').next().unwrap_or_default().trim().to_owned();
    if kind != JSON {
        drain_body::arrive(request).await;
        let text = format!("Bad Content-Type {kind}, accept {JSON}");
        return Err((StatusCode::UNSUPPORTED_MEDIA_TYPE, text));
    }
    let bad = |text: String| (StatusCode::BAD_REQUEST, text);
    let body = Limited::new(request.body_mut(), BODY_BYTES_MAX).collect().await;
    let body: Bytes = body.map_err(|error| bad(error.to_string()))?.to_bytes();
    let asked: MemberRequest =
        serde_json::from_slice(&body).map_err(|error| bad(error.to_string()))?;
    let urls = asked.peer_urls.unwrap_or_default();
    if urls.is_empty() {
        return Err(bad("no valid URLs given".to_owned()));
    }
    urls.iter()
        .try_for_each(|url| Url::parse(url).map(drop))
        .map_err(|error| bad(error.to_string()))?;
    Ok(urls)
}

fn unknown(name: &str) -> Refusal {
    (StatusCode::NOT_FOUND, format!("No such member: {name}"))
}

fn refusal(member: &Member, name: &str, error: &Error) -> Refusal {
    match error {
        Error::PeerUrlExist => (StatusCode::CONFLICT, "membership: peerURL exists".to_owned()),
        Error::MemberNotFound => {
            let id = u64::from_str_radix(name, 16).unwrap_or_default();
            if member.node.was_removed(MemberId(id)) {
                (StatusCode::GONE, format!("Member permanently removed: {name}"))
            } else {
                unknown(name)
            }
        }
        Error::UserEmpty | Error::PermissionDenied | Error::InvalidAuthToken => {
            (StatusCode::UNAUTHORIZED, "Insufficient credentials".to_owned())
        }
        other => (StatusCode::INTERNAL_SERVER_ERROR, other.text().to_string()),
    }
}

fn json(told: &impl Serialize) -> Answer {
    let text = serde_json::to_string(told).expect("numbers and text are JSON");
    Answer::Full((text + "\n").into())
}
