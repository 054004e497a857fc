//! Usage: the space that v3 keys take, by prefix.

use std::cell::Cell;

use bytes::Bytes;
use client::usage::{UsageRequest, UsageResponse};
use store::{AuthInfo, KeyRange, Store};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

use super::scan::{self, ROWS_PER_STEP};
use super::tally::UsageTally;
use crate::member::identify::auth::Access;
use crate::member::model::caller::CallerId;
use crate::member::{Member, decode};

/// Answers a `UsageRequest` from the keys that the caller may read. No other key is looked at.
///
/// # Errors
/// `PermissionDenied` if the caller may read no key with the prefix; those of [`usage_of_all`].
pub async fn usage(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: UsageRequest = decode(raw)?;
    let tally = UsageTally::new(&request)?;
    let asked = KeyRange::with_prefix(&request.prefix);
    let parts = readable(member, access, &asked)?;
    let right = access.permit(member, |store: &Store, who: Option<&AuthInfo>| {
        let is_unchanged = store.auth().readable(who, &asked)? == parts;
        if is_unchanged { Ok(()) } else { Err(api::Error::PermissionDenied) }
    })?;
    let response = scan(member, access.caller(), tally, parts.clone()).await?;
    right.confirm(member)?;
    // No key is empty, so a permission from the zero byte on covers the first key.
    let is_whole = |part: &KeyRange| {
        part.end == asked.end && (part.start == asked.start || part.start[..] == [0])
    };
    Ok(Frame::encode(&UsageResponse { is_partial: !parts.iter().any(is_whole), ..response }))
}

/// As [`usage`] without a permission check, for the admin socket.
///
/// # Errors
/// `InvalidArgument` for a request beyond the limits; `Stopped`.
pub async fn usage_of_all(
    member: &Member,
    request: &UsageRequest,
) -> Result<UsageResponse, Failure> {
    let parts = vec![KeyRange::with_prefix(&request.prefix)];
    scan(member, CallerId::default(), UsageTally::new(request)?, parts).await
}

fn readable(
    member: &Member,
    access: &Access,
    asked: &KeyRange,
) -> Result<Vec<KeyRange>, api::Error> {
    // Stays as it is while authentication is disabled.
    let parts = Cell::new(vec![asked.clone()]);
    access.ask(member, |store, who| {
        store.auth().readable(who, asked).map(|found| parts.set(found))
    })?;
    Ok(parts.into_inner())
}

async fn scan(
    member: &Member,
    caller: CallerId,
    tally: UsageTally,
    mut parts: Vec<KeyRange>,
) -> Result<UsageResponse, Failure> {
    parts.reverse();
    let step = move |store: &Store, tally: &mut UsageTally| {
        let Some(part) = parts.pop() else { return false };
        parts.extend(store.usage_step(&part, ROWS_PER_STEP, |key| tally.add_key(&key)));
        true
    };
    Ok(scan::run(member, caller, tally, step).await?.finish())
}
