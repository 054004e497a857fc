//! UsageV2: the space that v2 keys take, by directory.
//!
//! As in a listing, a hidden name below the requested directory is never shown: clients use such names as secrets. Its
//! size counts towards the directory that holds it. Users and roles are left out.

use api::Error;
use bytes::Bytes;
use client::usage::{UsageRequest, UsageResponse, UsageV2Request};
use store::v2::{ErrorCode, Node, Path};
use store::{KeyUsage, Store};
use tonic::Code;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

use super::scan::{self, ROWS_PER_STEP};
use super::tally::UsageTally;
use crate::member::identify::auth::Credentials;
use crate::member::model::caller::CallerId;
use crate::member::record::request::RequestContext;
use crate::member::{Member, decode};
use crate::services::v2::auth::{self, BasicLogin};
use crate::services::v2::{Principal, ReadScope, before_hidden_name};

/// Answers a `UsageV2Request` from the keys that the caller may read through `/v2/keys`.
///
/// # Errors
/// `PermissionDenied`; `FailedPrecondition` if the v2 API is disabled; those of [`usage_v2_of_all`].
pub async fn usage_v2(
    member: &Member,
    context: &mut RequestContext<'_>,
    credentials: &Credentials,
    login: &BasicLogin,
    raw: Bytes,
) -> Result<Frame, Failure> {
    let principal =
        Principal::identify(member, context, credentials, login).await.map_err(failure)?;
    let scope = principal.read_scope(member).map_err(failure)?;
    if !member.web.v2 {
        let text = "this member does not serve the v2 API; ask a member that runs with --enable-v2";
        return Err(Failure::new(Code::FailedPrecondition, text));
    }
    let UsageV2Request { query } = decode(raw)?;
    let response = scan(member, CallerId::of(&context.client), &query, scope.clone()).await?;
    if principal.read_scope(member).map_err(failure)? != scope {
        return Err(Error::PermissionDenied.into());
    }
    Ok(Frame::encode(&response))
}

/// As [`usage_v2`] without a permission check, for the admin socket.
///
/// # Errors
/// `InvalidArgument` for an invalid path or a request beyond the limits; `Stopped`.
pub async fn usage_v2_of_all(
    member: &Member,
    request: &UsageRequest,
) -> Result<UsageResponse, Failure> {
    scan(member, CallerId::default(), request, ReadScope::Everything).await
}

async fn scan(
    member: &Member,
    caller: CallerId,
    request: &UsageRequest,
    scope: ReadScope,
) -> Result<UsageResponse, Failure> {
    let top = Path::parse(&String::from_utf8_lossy(&request.prefix)).map_err(failure)?;
    let prefix = format!("{}/", top.as_str()).into_bytes();
    let tally = UsageTally::new(&UsageRequest { prefix, ..*request })?;
    let is_partial = !scope.covers(&top, true);
    let mut next = Some(top.clone());
    let step = move |store: &Store, tally: &mut UsageTally| {
        let Some(from) = next.take() else { return false };
        let mut nodes = store.v2().usage(&top, from);
        for (path, node, usage) in nodes.by_ref().take(ROWS_PER_STEP) {
            if !auth::is_hidden(path) && scope.covers(path, false) {
                add(tally, &top, path, node, usage);
            }
        }
        next = nodes.next().map(|(path, ..)| path.clone());
        true
    };
    Ok(UsageResponse { is_partial, ..scan::run(member, caller, tally, step).await?.finish() })
}

fn add(tally: &mut UsageTally, top: &Path, path: &Path, node: &Node, usage: KeyUsage<'_>) {
    let below = top.as_str().len();
    match before_hidden_name(&path.as_str()[below..]) {
        Some(visible) => {
            tally.add_unnamed(&KeyUsage { key: &usage.key[..below + visible.len()], ..usage })
        }
        None if node.is_directory() => {
            tally.add_unnamed(&KeyUsage { key: format!("{path}/").as_bytes(), ..usage });
        }
        None => tally.add_key(&usage),
    }
}

fn failure(error: store::v2::Error) -> Failure {
    match error.code {
        ErrorCode::Unauthorized => Error::PermissionDenied.into(),
        ErrorCode::InvalidField => Failure::new(Code::InvalidArgument, error.to_string()),
        _ => Failure::new(Code::Unavailable, error.to_string()),
    }
}
