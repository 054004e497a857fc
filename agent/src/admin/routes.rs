//! Routes admin requests to their handlers.

use std::sync::Arc;
use std::time::Duration;

use http::{Method, Request, StatusCode};
use hyper::body::Incoming;
use json_types::error_code;

use super::calls;
use super::error::AdminError;
use super::response::{self, Reply};
use crate::member::lifecycle::Lifecycle;
use crate::member::model::audit_event::AuditClass;
use crate::member::model::identity::{Api, ClientIdentity};
use crate::member::model::result::RequestResult;
use crate::member::record::request::RequestContext;
use transport::rpc::caller::Connection;

/// Longest work on one request; a compaction that waits for its rows may take minutes.
const CALL_TIME_MAX: Duration = Duration::from_secs(600);

/// Longest wait for a restore, or for a snapshot's first block, which follows the writing of the whole file.
pub(super) const SNAPSHOT_TIME_MAX: Duration = Duration::from_secs(3600);

/// The admin operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Call {
    Status,
    Snapshot,
    Leave,
    Remove,
    Compact,
    Defragment,
    Disarm,
    ResetPassword,
    ListAuth,
    ChangeAuth,
    ConfirmMove,
    Choose,
    LostKeys,
    TakeLock,
    ReleaseLock,
    PlanRecovery,
    Recover,
    Restore,
    Usage,
    ListLimits,
    SetLimit,
    RemoveLimit,
}

impl Call {
    /// The operation's name in logs, and its class in the audit log.
    fn operation(self) -> (&'static str, AuditClass) {
        use AuditClass::{Administration, Read, Routine};
        match self {
            Self::Status => ("Status", Routine),
            Self::PlanRecovery => ("PlanRecovery", Routine),
            Self::TakeLock => ("TakeLock", Routine),
            Self::ReleaseLock => ("ReleaseLock", Routine),
            Self::ListLimits => ("LimitList", Routine),
            Self::ListAuth => ("ListAuth", Read),
            Self::Usage => ("Usage", Read),
            Self::Snapshot => ("Snapshot", Administration),
            Self::Leave => ("Leave", Administration),
            Self::Remove => ("MemberRemove", Administration),
            Self::Compact => ("Compact", Administration),
            Self::Defragment => ("Defragment", Administration),
            Self::Disarm => ("Disarm", Administration),
            Self::ResetPassword => ("ResetPassword", Administration),
            Self::ChangeAuth => ("ChangeAuth", Administration),
            Self::SetLimit => ("LimitSet", Administration),
            Self::RemoveLimit => ("LimitRemove", Administration),
            Self::ConfirmMove => ("ConfirmMove", Administration),
            Self::Choose => ("Choose", Administration),
            Self::LostKeys => ("LostKeys", Read),
            Self::Recover => ("Recover", Administration),
            Self::Restore => ("Restore", Administration),
        }
    }
}

/// Every path, with the methods it takes.
const ROUTES: &[(&str, &[(Method, Call)])] = &[
    ("/v1/status", &[(Method::GET, Call::Status)]),
    ("/v1/snapshot", &[(Method::GET, Call::Snapshot)]),
    ("/v1/leave", &[(Method::POST, Call::Leave)]),
    ("/v1/remove", &[(Method::POST, Call::Remove)]),
    ("/v1/compact", &[(Method::POST, Call::Compact)]),
    ("/v1/defragment", &[(Method::POST, Call::Defragment)]),
    ("/v1/alarms/disarm", &[(Method::POST, Call::Disarm)]),
    ("/v1/reset-password", &[(Method::POST, Call::ResetPassword)]),
    ("/v1/auth", &[(Method::GET, Call::ListAuth), (Method::POST, Call::ChangeAuth)]),
    ("/v1/confirm-move", &[(Method::POST, Call::ConfirmMove)]),
    ("/v1/choose", &[(Method::POST, Call::Choose)]),
    ("/v1/lost-keys", &[(Method::GET, Call::LostKeys)]),
    ("/v1/recovery", &[(Method::GET, Call::PlanRecovery), (Method::POST, Call::Recover)]),
    ("/v1/restore", &[(Method::POST, Call::Restore)]),
    ("/v1/usage", &[(Method::POST, Call::Usage)]),
    ("/v1/limits", &[(Method::GET, Call::ListLimits), (Method::POST, Call::SetLimit)]),
    ("/v1/limits/remove", &[(Method::POST, Call::RemoveLimit)]),
    ("/v1/turn", &[(Method::POST, Call::TakeLock), (Method::DELETE, Call::ReleaseLock)]),
];

/// Answers one request of the Unix user `uid`.
pub async fn answer(lifecycle: &Arc<Lifecycle>, uid: u32, request: Request<Incoming>) -> Reply {
    let path = request.uri().path();
    let Some((_, methods)) = ROUTES.iter().find(|(known, _)| *known == path) else {
        let error = format!("unknown path {path}; docs/reference/admin.md lists the paths");
        return response::of::<()>(Err(AdminError::new(
            StatusCode::NOT_FOUND,
            error_code::UNKNOWN_PATH,
            error,
        )));
    };
    let Some((_, call)) = methods.iter().find(|(method, _)| method == request.method()) else {
        let allowed: Vec<&str> = methods.iter().map(|(method, _)| method.as_str()).collect();
        return response::method_not_allowed(&allowed.join(", "));
    };
    let limit = if matches!(call, Call::Snapshot | Call::Restore) {
        SNAPSHOT_TIME_MAX
    } else {
        CALL_TIME_MAX
    };
    // Holds the recorder and not the member, which must be dropped for a leave or a recovery to finish.
    let recorder = lifecycle.member().map(|member| member.recorder.clone()).unwrap_or_default();
    let mut client = ClientIdentity::of(Api::Admin, &Connection::default(), request.headers());
    client.user = Some(format!("uid {uid}").into());
    let (operation, class) = call.operation();
    let mut context = RequestContext::new(&recorder, client, operation, class);
    let outcome =
        tokio::time::timeout(limit, dispatch(*call, lifecycle, &mut context, request)).await;
    let reply = match outcome {
        Ok(reply) => reply,
        Err(_) => response::of::<()>(Err(AdminError::new(
            StatusCode::GATEWAY_TIMEOUT,
            error_code::TIMEOUT,
            format!("timed out after {} s; the operation may still be running", limit.as_secs()),
        ))),
    };
    context.finish(RequestResult::Http(reply.status()), 0);
    if matches!(call, Call::Leave | Call::Recover | Call::Restore) {
        // The member has flushed for the last time, and the process may exit or restart next.
        recorder.flush().await;
    }
    reply
}

async fn dispatch(
    call: Call,
    lifecycle: &Arc<Lifecycle>,
    context: &mut RequestContext<'_>,
    request: Request<Incoming>,
) -> Reply {
    match call {
        Call::Status => response::of(Ok(super::status::status(lifecycle).await)),
        Call::Snapshot => {
            calls::snapshot(lifecycle).await.unwrap_or_else(|error| response::of::<()>(Err(error)))
        }
        Call::Leave => response::of(calls::leave(lifecycle, request).await),
        Call::Remove => response::of(calls::remove(lifecycle, context, request).await),
        Call::Compact => response::of(calls::compact(lifecycle, context, request).await),
        Call::Defragment => response::of(calls::defragment(lifecycle, request).await),
        Call::Disarm => response::of(calls::disarm(lifecycle, request).await),
        Call::ResetPassword => {
            response::of(calls::reset_password(lifecycle, context, request).await)
        }
        Call::ListAuth => response::of(calls::list_auth(lifecycle).await),
        Call::ChangeAuth => response::of(calls::change_auth(lifecycle, context, request).await),
        Call::ConfirmMove => response::of(calls::confirm_move(lifecycle, request).await),
        Call::Choose => response::of(calls::choose(lifecycle, request).await),
        Call::LostKeys => response::of(calls::lost_keys(lifecycle).await),
        Call::PlanRecovery => response::of(calls::plan_recovery(lifecycle).await),
        Call::Recover => response::of(calls::recover(lifecycle, request).await),
        Call::Restore => response::of(calls::restore(lifecycle, request).await),
        Call::Usage => response::of(calls::usage(lifecycle, request).await),
        Call::ListLimits => response::of(calls::list_limits(lifecycle).await),
        Call::SetLimit => response::of(calls::set_limit(lifecycle, context, request).await),
        Call::RemoveLimit => response::of(calls::remove_limit(lifecycle, context, request).await),
        Call::TakeLock => response::of(calls::take_lock(lifecycle, request).await),
        Call::ReleaseLock => response::of(calls::release_lock(lifecycle, &request).await),
    }
}
