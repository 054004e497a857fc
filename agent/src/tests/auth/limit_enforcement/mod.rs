//! Limits as clients see them: set through the Limits service, enforced by every API, and shown in lists and metrics.

mod callers;
mod prefixes;

use std::fmt::Debug;

use api::limits::{LimitTarget, LimitValues, REFUSAL_PREFIX};
use client::limits::{
    LimitListRequest, LimitListResponse, LimitRemoveRequest, LimitSetRequest, LimitUsage,
};
use tonic::Code;
use transport::rpc::method::Method;

use super::world::{AuthFixture, Client, Nothing};
use crate::tests::client::Refusal;

async fn set(root: &Client<'_>, target: &LimitTarget, values: LimitValues) {
    let request = LimitSetRequest { target: target.into(), values };
    let _: Nothing = root.call(Method::LimitSet, &request).await.expect("set");
}

async fn remove(root: &Client<'_>, target: &LimitTarget) {
    let request = LimitRemoveRequest { target: target.into() };
    let _: Nothing = root.call(Method::LimitRemove, &request).await.expect("removed");
}

/// The usage of the only limit.
async fn usage(root: &Client<'_>) -> LimitUsage {
    let list: LimitListResponse =
        root.call(Method::LimitList, &LimitListRequest::default()).await.expect("listed");
    assert_eq!(list.limits.len(), 1, "{list:?}");
    list.limits[0].usage
}

async fn metric(world: &AuthFixture, name: &str) -> u64 {
    let (_, _, page) = world.test.http(http::Method::GET, "/metrics").await;
    let value = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    value.expect("exported").parse::<f64>().expect("a number") as u64
}

#[track_caller]
fn assert_refused<T: Debug>(outcome: Result<T, Refusal>, expected: Code, limit: &str) {
    let (code, text) = outcome.expect_err("above the limit");
    assert_eq!(code, expected as i32, "{text}");
    assert!(text.starts_with(REFUSAL_PREFIX) && text.contains(limit), "{text}");
}
