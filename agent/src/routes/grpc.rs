//! Serves a gRPC call directly over HTTP/2.
//!
//! A unary call is: read one length-prefixed message, handle it, send one length-prefixed message
//! and the trailers. The futures are static; only the rare methods are boxed, which also keeps the
//! future of the frequent ones small.

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use client::v2_root::V2_ROOT_NEEDED;
use http::{Request, Response};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use tonic::Code;

use crate::member::admit::admission;
use crate::member::admit::fairness::Turn;
use crate::member::identify::auth::{Access, Credentials};
use crate::member::model::identity::{Api, ClientIdentity};
use crate::member::model::result::RequestResult;
use crate::member::record::request::{RequestContext, StreamContext};
use crate::member::{Member, V3Call};
use crate::metrics::request_stages::{self, Stage};
use crate::routes::counted_stream::CountedStream;
use crate::routes::leader_loss::LeaderLoss;
use crate::routes::{older_clients, shedding, unary_call, v2};
use crate::services::reply::Reply;
use crate::services::v2::auth::BasicLogin;
use crate::services::v2::{controls_members, may_change_members, needs_v2_root};
use crate::services::{
    auth, cluster, diagnostics, election, health, kv, lease, limits, lock, maintenance, watch,
};
use transport::rpc::caller::{Caller, Connection, Entry};
use transport::rpc::frame::Frame;
use transport::rpc::method::{Kind, Method};
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::{Answer, Frames};
use transport::rpc::status::{self, Failure};
use transport::rpc::{metadata, read_message};

/// Answers a call of a method this member serves.
pub async fn serve(
    member: Arc<Member>,
    connection: &Connection,
    method: Method,
    request: Request<Incoming>,
) -> Response<Answer> {
    let (head, body) = request.into_parts();
    let caller = Caller::grpc(connection, &head.headers);
    if shedding::may_refuse(&member) {
        return Box::pin(serve_unless_refused(&member, method, &caller, body)).await;
    }
    match method.kind() {
        Kind::Unary => unary(&member, method, &caller, UnaryRequest::Unread(body)).await,
        Kind::ServerStream | Kind::BidiStream => {
            Box::pin(stream(&member, method, &caller, RequestBody::Network(body))).await
        }
    }
}

/// The message of a unary call.
enum UnaryRequest {
    Unread(Incoming),
    Read(Result<Bytes, Failure>),
}

async fn serve_unless_refused(
    member: &Arc<Member>,
    method: Method,
    caller: &Caller<'_>,
    mut body: Incoming,
) -> Response<Answer> {
    if method.kind() != Kind::Unary {
        let serve = stream(member, method, caller, RequestBody::Network(body));
        return shedding::steer(member, method, caller, &[], serve).await;
    }
    let client = ClientIdentity::of(Api::Grpc, caller.connection, caller.headers);
    let (read, _turn) = match receive(member, method, &client, &mut body).await {
        Ok((message, turn)) => (Ok(message), turn),
        Err(failure) => (Err(failure), None),
    };
    let serve = unary(member, method, caller, UnaryRequest::Read(read.clone()));
    match read {
        Ok(message) => shedding::steer(member, method, caller, &message, serve).await,
        Err(_) => serve.await,
    }
}

/// Reads the message of a unary call once there is memory for it. The caller keeps the turn until it has the response.
async fn receive(
    member: &Member,
    method: Method,
    client: &ClientIdentity,
    body: &mut Incoming,
) -> Result<(Bytes, Option<Turn>), Failure> {
    let beginning = read_message::begin(body, member.limits.message_bytes_max()).await?;
    let turn = member.fairness.request_turn(client, beginning.message_bytes()).await?;
    let mut upload = member.fairness.upload(turn.as_ref(), body);
    let message = beginning.finish(&mut upload).await.map_err(|it| upload.explain(it))?;
    // A call that waits for another client could keep its turn for ever.
    Ok((message, if method.waits_for_others() { None } else { turn }))
}

async fn unary(
    member: &Member,
    method: Method,
    caller: &Caller<'_>,
    mut request: UnaryRequest,
) -> Response<Answer> {
    let mut context = member.begin_call(method, caller);
    let (outcome, trace) = {
        let clock = context.stage_clock();
        // Passed by reference: a future moved into another takes its size twice there, and is copied on every
        // call.
        let answer = pin!(answer_in_time(member, method, caller, &mut context, &mut request));
        request_stages::timed(clock, answer).await
    };
    let outcome = outcome.map_err(|failure| older_clients::adapt(failure, caller.headers));
    unary_call::finish(member, &mut context, &outcome, trace);
    match outcome {
        Ok(reply) => status::with_body(reply.into()),
        Err(failure) if failure.is_unprocessed && admission::is_one_step(method) => {
            status::unprocessed(&failure)
        }
        Err(failure) => status::failure(failure.code, &failure.text),
    }
}

async fn answer_in_time(
    member: &Member,
    method: Method,
    caller: &Caller<'_>,
    context: &mut RequestContext<'_>,
    request: &mut UnaryRequest,
) -> Result<Reply, Failure> {
    let answer = pin!(answer(member, method, caller, context, request));
    match metadata::timeout(caller.headers) {
        None => answer.await,
        Some(timeout) => tokio::time::timeout(timeout, answer)
            .await
            .unwrap_or_else(|_| Err(api::Error::DeadlineExceeded.into())),
    }
}

async fn answer(
    member: &Member,
    method: Method,
    caller: &Caller<'_>,
    context: &mut RequestContext<'_>,
    request: &mut UnaryRequest,
) -> Result<Reply, Failure> {
    let (raw, _turn) = match request {
        UnaryRequest::Unread(body) => receive(member, method, &context.client, body).await?,
        UnaryRequest::Read(read) => (read.clone()?, None),
    };
    request_stages::passed(Stage::Message);
    let access = admit(member, method, caller, context, &raw).await?;
    match method {
        Method::Range => kv::range(member, &access, raw).await,
        _ => respond_admitted(member, method, caller, context, &access, raw).await,
    }
}

async fn admit(
    member: &Member,
    method: Method,
    caller: &Caller<'_>,
    context: &mut RequestContext<'_>,
    raw: &Bytes,
) -> Result<Access, Failure> {
    context.received(raw);
    if controls_members(method) {
        member.learn_access_rules().await?;
    }
    let access = member.admit(&V3Call { method, caller, message: raw }, context).await?;
    if needs_v2_root(member, method) {
        Box::pin(admit_v2_root(member, caller, context)).await?;
    }
    Ok(context.audited(access))
}

async fn admit_v2_root(
    member: &Member,
    caller: &Caller<'_>,
    context: &mut RequestContext<'_>,
) -> Result<(), Failure> {
    let login = match v2::login::of(caller.connection, caller.headers) {
        // A gateway connection may carry requests of many users.
        BasicLogin::Certificate(_) if caller.entry == Entry::Gateway => BasicLogin::Nobody,
        login => login,
    };
    if may_change_members(member, context, &Credentials::of(caller), &login).await {
        return Ok(());
    }
    Err(Failure::new(Code::PermissionDenied, V2_ROOT_NEEDED))
}

/// Handles the message of a unary call, from gRPC or from the JSON gateway.
///
/// # Errors
/// The status to return to the client.
pub async fn respond(
    member: &Member,
    method: Method,
    caller: &Caller<'_>,
    context: &mut RequestContext<'_>,
    raw: Bytes,
) -> Result<Frame, Failure> {
    let access = admit(member, method, caller, context, &raw).await?;
    match method {
        Method::Range => kv::range_whole(member, &access, raw).await,
        _ => respond_admitted(member, method, caller, context, &access, raw).await?.whole().await,
    }
}

async fn respond_admitted(
    member: &Member,
    method: Method,
    caller: &Caller<'_>,
    context: &mut RequestContext<'_>,
    access: &Access,
    raw: Bytes,
) -> Result<Reply, Failure> {
    match method {
        // Boxed, because a write's future is ten times the size of a read's.
        Method::Put => Box::pin(kv::put(member, access, raw)).await,
        Method::Txn => Box::pin(kv::txn(member, access, raw)).await,
        Method::DeleteRange => Box::pin(kv::delete_range(member, access, raw)).await,
        rare => {
            let mut call = Box::pin(respond_rare(member, rare, caller, context, access, raw));
            let mut leader_loss = LeaderLoss::of(member, rare, caller.headers);
            leader_loss.ends_call(call.as_mut()).await.map(Reply::Whole)
        }
    }
}

async fn respond_rare(
    member: &Member,
    method: Method,
    caller: &Caller<'_>,
    context: &mut RequestContext<'_>,
    access: &Access,
    raw: Bytes,
) -> Result<Frame, Failure> {
    match method {
        Method::Compact => kv::compact(member, access, raw).await,
        Method::LeaseGrant | Method::Lock | Method::ElectionCampaign | Method::ElectionProclaim => {
            let call = pin!(respond_granting(member, method, access, raw));
            member.caller_limits.with_lease_owner(&context.client, call).await
        }
        Method::LeaseRevoke => lease::revoke(member, access, raw).await,
        Method::LeaseTimeToLive => lease::time_to_live(member, access, raw).await,
        Method::LeaseLeases => lease::leases(member, access),
        Method::MemberAdd => cluster::add(member, access, raw).await,
        Method::MemberRemove => cluster::remove(member, access, raw).await,
        Method::MemberUpdate => cluster::update(member, access, raw).await,
        Method::MemberList => cluster::list(member, raw).await,
        Method::MemberPromote => cluster::promote(member, access, raw).await,
        Method::Alarm => maintenance::alarm(member, access, raw).await,
        Method::Status => maintenance::status(member, caller, access, raw).await,
        Method::Defragment => maintenance::defragment(member).await,
        Method::Hash => maintenance::hash(member).await,
        Method::HashKv => maintenance::hash_kv(member, raw).await,
        Method::MoveLeader => maintenance::move_leader(member, access, raw).await,
        Method::Downgrade => maintenance::downgrade(member, access, raw).await,
        Method::Usage => diagnostics::usage(member, access, raw).await,
        Method::UsageV2 => {
            let login = v2::login::of(caller.connection, caller.headers);
            diagnostics::usage_v2(member, context, &Credentials::of(caller), &login, raw).await
        }
        Method::Top => diagnostics::top(member, caller, raw).await,
        Method::LimitSet => limits::set(member, caller, access, raw).await,
        Method::LimitRemove => limits::remove(member, caller, access, raw).await,
        Method::LimitList => limits::list(member, caller, access, raw).await,
        Method::HealthCheck => health::check(member, raw).await,
        Method::HealthList => Ok(health::list(member).await),
        Method::Unlock => lock::unlock(member, access, raw).await,
        Method::ElectionLeader => election::leader(member, access, raw).await,
        Method::ElectionResign => election::resign(member, access, raw).await,
        Method::AuthEnable => auth::switch::enable(member, access).await,
        Method::AuthDisable => auth::switch::disable(member, access).await,
        Method::AuthStatus => auth::switch::status(member).await,
        Method::Authenticate => auth::authenticate(member, raw).await,
        Method::UserAdd => auth::users::add(member, access, raw).await,
        Method::UserGet => auth::users::get(member, access, raw).await,
        Method::UserList => auth::users::list(member, access).await,
        Method::UserDelete => auth::users::delete(member, access, raw).await,
        Method::UserChangePassword => auth::users::change_password(member, access, raw).await,
        Method::UserGrantRole => auth::users::grant_role(member, access, raw).await,
        Method::UserRevokeRole => auth::users::revoke_role(member, access, raw).await,
        Method::RoleAdd => auth::roles::add(member, access, raw).await,
        Method::RoleGet => auth::roles::get(member, access, raw).await,
        Method::RoleList => auth::roles::list(member, access).await,
        Method::RoleDelete => auth::roles::delete(member, access, raw).await,
        Method::RoleGrantPermission => auth::roles::grant_permission(member, access, raw).await,
        Method::RoleRevokePermission => auth::roles::revoke_permission(member, access, raw).await,
        Method::Range | Method::Put | Method::Txn | Method::DeleteRange => {
            unreachable!("this method is handled on the unboxed fast path")
        }
        Method::RangeStream
        | Method::Snapshot
        | Method::Watch
        | Method::LeaseKeepAlive
        | Method::ElectionObserve
        | Method::HealthWatch => unreachable!("not a unary method"),
    }
}

/// Handles the calls that can grant a lease.
async fn respond_granting(
    member: &Member,
    method: Method,
    access: &Access,
    raw: Bytes,
) -> Result<Frame, Failure> {
    match method {
        Method::LeaseGrant => lease::grant(member, access, raw).await,
        Method::Lock => lock::lock(member, access, raw).await,
        Method::ElectionCampaign => election::campaign(member, access, raw).await,
        Method::ElectionProclaim => election::proclaim(member, access, raw).await,
        _ => unreachable!("this method grants no lease"),
    }
}

async fn stream(
    member: &Arc<Member>,
    method: Method,
    caller: &Caller<'_>,
    body: RequestBody,
) -> Response<Answer> {
    match open(member, method, caller, body).await {
        Ok(frames) => status::with_body(Answer::Frames(frames)),
        Err(failure) => status::failure(failure.code, &failure.text),
    }
}

/// Opens a response stream, for gRPC or for the JSON gateway.
///
/// # Errors
/// The status to return to the client.
pub async fn open(
    member: &Arc<Member>,
    method: Method,
    caller: &Caller<'_>,
    body: RequestBody,
) -> Result<Frames, Failure> {
    let mut context = member.begin_call(method, caller);
    let mut leader_loss = LeaderLoss::of(member, method, caller.headers);
    let (opened, trace) = {
        let clock = context.stage_clock();
        let opening = pin!(open_admitted(member, method, caller, &mut context, body));
        request_stages::timed(clock, leader_loss.ends_call(opening)).await
    };
    context.was_slowed |= trace.was_queued;
    let opened = opened.map_err(|failure| older_clients::adapt(failure, caller.headers));
    context.finish(RequestResult::of(&opened), 0);
    let mut frames = leader_loss.ends_stream(opened?);
    if let Some(token_in_use) = member.authenticator.hold(&Credentials::of(caller)) {
        frames = Box::pin(frames.map_frame(move |frame| {
            // The closure owns it, so that the token lasts as long as the stream.
            let _ = &token_in_use;
            frame
        }));
    }
    Ok(Box::pin(CountedStream::new(StreamContext::of(&mut context), frames)))
}

async fn open_admitted(
    member: &Arc<Member>,
    method: Method,
    caller: &Caller<'_>,
    context: &mut RequestContext<'_>,
    mut body: RequestBody,
) -> Result<Frames, Failure> {
    let mut message = Bytes::new();
    if method.kind() == Kind::ServerStream {
        // The context needs the size and the keys, and the handler reads the message again.
        message = read_message::read(&mut body, member.limits.message_bytes_max()).await?;
        context.received(&message);
        body = RequestBody::Whole(Frame::message(message.clone()).into_bytes());
    }
    let access = member.admit(&V3Call { method, caller, message: &message }, context).await?;
    match method {
        Method::RangeStream => kv::range_stream(member, &access, body).await,
        Method::Snapshot => maintenance::snapshot(member, caller, &access, body).await,
        Method::HealthWatch => health::watch(member, body).await,
        Method::ElectionObserve => election::observe(member, &context.client, &access, body).await,
        Method::LeaseKeepAlive => Ok(lease::keep_alive(member, access, body)),
        _ => Ok(watch::open(member, caller, &mut context.client, body).await),
    }
}
