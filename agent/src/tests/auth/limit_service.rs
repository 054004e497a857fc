//! Setting, listing and removing limits, and what others learn about them.

use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmRequest, AlarmType};
use api::limits::{LIMITS_MAX, Limit, LimitTarget, LimitValues};
use api::v2_backup::V2Query;
use client::details::{FindingsRequest, FindingsResponse};
use client::limits::{
    LimitListRequest, LimitListResponse, LimitRemoveRequest, LimitRemoveResponse, LimitSetRequest,
    LimitSetResponse, TargetName,
};
use futures::future::join_all;
use store::{AuthOp, Op};
use transport::rpc::method::Method;

use super::v2::enable_v2;
use super::world::{AuthFixture, Client, Nothing};

fn target() -> LimitTarget {
    LimitTarget::Prefix(b"/secret/".to_vec())
}

fn keys(count: u64) -> Limit {
    Limit { target: target(), values: LimitValues { keys: Some(count), ..LimitValues::default() } }
}

/// Returns the number of keys that was allowed before.
async fn set(root: &Client<'_>, count: u64) -> Option<u64> {
    let request = LimitSetRequest::from(&keys(count));
    let response: LimitSetResponse = root.call(Method::LimitSet, &request).await.expect("set");
    response.previous?.keys
}

async fn remove(root: &Client<'_>) -> Option<u64> {
    let request = LimitRemoveRequest { target: TargetName::from(&target()) };
    let response: LimitRemoveResponse =
        root.call(Method::LimitRemove, &request).await.expect("removed");
    response.previous?.keys
}

async fn list(root: &Client<'_>, request: LimitListRequest) -> LimitListResponse {
    root.call(Method::LimitList, &request).await.expect("listed")
}

fn roles(world: &AuthFixture) -> Vec<(u64, String)> {
    world.member.store.read(|store| store.limits().roles(&target()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_leave_no_role_and_keep_the_auth_revision() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    root.add_role(&keys(5).role_name(1000)).await;
    let auth_revision = world.member.store.auth_revision();
    assert_eq!((set(&root, 1).await, roles(&world)), (Some(5), Vec::new()));
    assert_eq!((remove(&root).await, remove(&root).await), (Some(1), None));
    join_all([2, 3, 3, 4].map(|count| set(&root, count))).await;
    assert_eq!(world.member.store.auth_revision(), auth_revision);
    root.put("/secret/a").await.expect("within the limit");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limit_on_a_user_says_if_it_can_match_nobody() {
    let without_auth = AuthFixture::start(&[]).await;
    let with_auth = AuthFixture::with_users(&[]).await;
    for (client, name, expected) in [
        (without_auth.nobody(), "alice", "authentication is disabled"),
        (with_auth.user("root").await, "typo", "no user has this name"),
        (with_auth.user("root").await, "alice", ""),
    ] {
        let limit = Limit::from_text(&format!("leases=1/user={name}")).expect("a limit");
        let request = LimitSetRequest::from(&limit);
        let set: LimitSetResponse = client.call(Method::LimitSet, &request).await.expect("set");
        assert_eq!(set.no_effect.split([',', ';']).next(), Some(expected));
    }
    without_auth.stop().await;
    with_auth.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limit_that_is_stored_as_roles_can_always_be_removed() {
    let world = AuthFixture::start(&[]).await;
    let root = world.nobody();
    for age in 0..16 {
        root.add_role(&keys(0).role_name(u64::MAX - age)).await;
    }
    assert_eq!(remove(&root).await, Some(0));
    root.put("/secret/a").await.expect("no limit");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_table_refuses_a_new_limit_until_one_is_removed() {
    let world = AuthFixture::start(&[]).await;
    let root = world.nobody();
    let numbered = |number: usize| Limit {
        target: LimitTarget::Prefix(format!("/{number}/").into_bytes()),
        ..keys(1)
    };
    set(&root, 1).await;
    let others: Vec<Limit> = (1..LIMITS_MAX).map(numbered).collect();
    for limits in others.chunks(500) {
        let additions = limits.iter().map(|limit| {
            world.member.node.propose_op(Op::Auth(AuthOp::RoleAdd { name: limit.role_name(1) }))
        });
        assert!(join_all(additions).await.iter().all(Result::is_ok));
    }
    let one_more = LimitSetRequest::from(&numbered(0));
    let text = root.refused(Method::LimitSet, &one_more).await;
    assert!(text.contains("the maximum of 10000 limits"), "{text}");
    assert_eq!(set(&root, 2).await, Some(1), "an existing limit can change");
    assert_eq!(remove(&root).await, Some(2));
    let _: LimitSetResponse = root.call(Method::LimitSet, &one_more).await.expect("set");
    root.put("/0/a").await.expect("within the limit");
    root.put("/0/b").await.expect_err("the prefix is full");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limits_change_during_a_nospace_alarm() {
    let world = AuthFixture::start(&[]).await;
    let root = world.nobody();
    let alarm = async |action: AlarmAction| {
        let request = AlarmRequest {
            action: action.into(),
            member_id: world.member.id(),
            alarm: AlarmType::Nospace.into(),
        };
        root.call::<_, Nothing>(Method::Alarm, &request).await.expect("root");
    };
    alarm(AlarmAction::Activate).await;
    assert_eq!((set(&root, 0).await, remove(&root).await), (None, Some(0)));
    alarm(AlarmAction::Deactivate).await;
    root.put("/secret/a").await.expect("no limit");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_is_for_root_and_the_finding_names_no_target() {
    let world = AuthFixture::with_users(&[]).await;
    let token = world.login("root", "root").await.expect("a token");
    let (root, idle) = (world.with_token(&token), world.user("idle").await);
    set(&root, 1).await;
    root.put("/secret/a").await.expect("within the limit");
    root.put("/secret/b").await.expect_err("the prefix is full");
    let usage = list(&root, LimitListRequest::default()).await.limits[0].usage;
    assert_eq!((usage.keys, usage.refused_recently, usage.is_near), (1, 1, true));
    let after = Some(TargetName::from(&target()));
    let next_page = list(&root, LimitListRequest { after, ..Default::default() }).await;
    assert!(next_page.limits.is_empty() && !next_page.has_more);

    let request = FindingsRequest { wants_findings: true };
    let status: FindingsResponse = idle.call(Method::Status, &request).await.expect("any user");
    let finding = status.findings.iter().find(|finding| finding.kind == "limit").expect("found");
    assert!(!finding.message.contains("secret"), "{finding:?}");
    assert_eq!(crate::member::status::limit_report::counts(&world.member).exceeded, 1);

    enable_v2(&world, &token).await;
    for (password, expected) in [("root", (true, 0)), ("v2", (false, 1))] {
        let v2_login = V2Query::with_login(Some(&("root".into(), password.into())));
        let page = list(&root, LimitListRequest { v2_login, ..Default::default() }).await;
        assert_eq!((page.is_v2_withheld, page.limits[0].usage.keys), expected);
    }
    root.put("/other").await.expect("another prefix");
    world.stop().await;
}
