//! Calls every method anonymously, as a user without permissions and as root, so that none is left open by
//! mistake.

use std::collections::BTreeSet;

use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{
    AlarmRequest, AlarmResponse, AlarmType, AuthRoleAddRequest, AuthUserAddRequest,
    CompactionRequest, MemberListRequest, MemberListResponse, StatusRequest, StatusResponse,
};

use super::world::{AuthFixture, Client, DENIED, Nothing, USER_EMPTY};
use client::details::{BackupReport, DetailsRequest, DetailsResponse};
use transport::rpc::method::{ALL, Kind, Method};

/// Methods that need no credentials.
const OPEN: &[Method] =
    &[Method::Authenticate, Method::AuthStatus, Method::HealthCheck, Method::HealthList];

/// Methods that any user may call, or whose permissions depend on the request. All others require root.
const FOR_USERS: &[Method] = &[
    Method::Usage,
    Method::Range,
    Method::Put,
    Method::Txn,
    Method::DeleteRange,
    Method::LeaseGrant,
    Method::LeaseRevoke,
    Method::LeaseTimeToLive,
    Method::LeaseLeases,
    Method::MemberList,
    Method::Status,
    Method::Alarm,
    Method::UserGet,
    Method::RoleGet,
    Method::Lock,
    Method::Unlock,
    Method::ElectionCampaign,
    Method::ElectionProclaim,
    Method::ElectionLeader,
    Method::ElectionResign,
];

/// Errors that an empty request gets before its permissions are checked.
const EMPTY: &[&str] = &["etcdserver: key is not provided", "\"leader\" field must be provided"];

async fn answer(client: &Client<'_>, method: Method) -> Result<(), String> {
    let outcome = client.call::<_, Nothing>(method, &Nothing {}).await;
    outcome.map(|_| ()).map_err(|(_, text)| text)
}

fn unary() -> impl Iterator<Item = Method> {
    ALL.iter().copied().filter(|method| method.kind() == Kind::Unary)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cve_2026_33413_anonymous_requests_are_rejected() {
    let world = AuthFixture::with_users(&[]).await;
    let nobody = world.nobody();
    let mut answered = BTreeSet::new();
    for method in unary() {
        match answer(&nobody, method).await {
            Err(text) if text == USER_EMPTY => {}
            Err(text) if text == DENIED && method == Method::UsageV2 => {}
            Err(text) if EMPTY.contains(&&*text) => {}
            _ => {
                answered.insert(method.name());
            }
        }
    }
    let open: BTreeSet<_> = OPEN.iter().map(|method| method.name()).collect();
    assert_eq!(answered, open);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cve_2026_33413_root_only_methods_are_denied_to_other_users() {
    let world = AuthFixture::with_users(&[]).await;
    let idle = world.user("idle").await;
    for method in unary().filter(|method| !OPEN.contains(method) && !FOR_USERS.contains(method)) {
        assert_eq!(answer(&idle, method).await, Err(DENIED.to_owned()), "{method:?}");
    }
    for method in [Method::Range, Method::Put, Method::DeleteRange] {
        let text = answer(&idle, method).await.unwrap_err();
        assert_eq!(text, "etcdserver: key is not provided", "{method:?}");
    }
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_user_can_read_status_but_only_root_clears_alarms() {
    let world = AuthFixture::with_users(&[]).await;
    let idle = world.user("idle").await;
    let _: StatusResponse = idle.call(Method::Status, &StatusRequest {}).await.expect("any user");
    for linearizable in [false, true] {
        let list = MemberListRequest { linearizable };
        let members: MemberListResponse =
            idle.call(Method::MemberList, &list).await.expect("any user");
        assert_eq!(members.members.len(), 1);
    }
    let alarm = |action: AlarmAction| AlarmRequest {
        action: action.into(),
        member_id: world.member.id(),
        alarm: AlarmType::Nospace.into(),
    };
    let _: AlarmResponse =
        idle.call(Method::Alarm, &alarm(AlarmAction::Get)).await.expect("any user");
    let root = world.user("root").await;
    for action in [AlarmAction::Activate, AlarmAction::Deactivate] {
        assert_eq!(idle.refused(Method::Alarm, &alarm(action)).await, DENIED);
        assert_eq!(world.nobody().refused(Method::Alarm, &alarm(action)).await, USER_EMPTY);
        let _: AlarmResponse = root.call(Method::Alarm, &alarm(action)).await.expect("root");
    }
    world.stop().await;
}

/// Internal operations and the admin socket bypass authentication.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn internal_requests_bypass_authentication() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    root.put("z").await.expect("put");
    let request = CompactionRequest { revision: 2, physical: false };
    crate::services::kv::compact_to(&world.member, request).await.expect("an internal request");
    root.lease(9).await.expect("granted");
    let revoked =
        world.member.node.propose_op(store::Op::LeaseRevoke(vec![store::LeaseId(9)])).await;
    assert!(revoked.is_ok(), "{revoked:?}");
    let raised = world
        .member
        .node
        .propose_op(store::Op::Alarm(AlarmRequest {
            action: AlarmAction::Activate.into(),
            member_id: 1,
            alarm: AlarmType::Nospace.into(),
        }))
        .await;
    assert!(raised.is_ok(), "{raised:?}");
    world.stop().await;
}

/// Regression: a 40,000-byte role name was accepted and then broke all backups, where names are keys.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn name_too_long_for_a_backup_is_rejected() {
    let world = AuthFixture::with_users(&[]).await;
    let root = world.user("root").await;
    let role = |bytes: usize| AuthRoleAddRequest { name: "r".repeat(bytes) };
    let user = |bytes: usize| AuthUserAddRequest {
        name: "u".repeat(bytes),
        password: "p".to_owned(),
        ..Default::default()
    };
    let too_large = "etcdserver: request is too large";
    assert_eq!(root.refused(Method::RoleAdd, &role(32_769)).await, too_large);
    assert_eq!(root.refused(Method::UserAdd, &user(32_769)).await, too_large);
    root.call::<_, Nothing>(Method::RoleAdd, &role(32_768)).await.expect("fits");
    root.call::<_, Nothing>(Method::UserAdd, &user(32_768)).await.expect("fits");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_root_reports_a_backup_or_learns_about_the_token() {
    let world = AuthFixture::with_users(&["--initial-cluster-token=prod"]).await;
    let (idle, root) = (world.user("idle").await, world.user("root").await);
    let status = async |client: &Client<'_>, backup| {
        let request = DetailsRequest { backup, ..DetailsRequest::ASK };
        let response: Result<DetailsResponse, _> = client.call(Method::Status, &request).await;
        response.map(|response| response.details.expect("they were asked for"))
    };
    let cluster = world.member.node.cluster_id();
    let report = BackupReport { cluster, revision: 7, ..BackupReport::default() };
    assert_eq!(status(&idle, Some(report)).await.unwrap_err().1, DENIED);
    assert!(status(&root, Some(BackupReport { cluster: 1, ..report })).await.is_err());
    assert_eq!(status(&idle, None).await.unwrap().last_backup, None);
    let about_space =
        DetailsRequest { backup_space: Some(Default::default()), ..DetailsRequest::ASK };
    let refused: Result<DetailsResponse, _> = idle.call(Method::Status, &about_space).await;
    assert_eq!(refused.unwrap_err().1, DENIED);
    assert_eq!(status(&idle, None).await.unwrap().version, env!("CARGO_PKG_VERSION"));

    assert_eq!(status(&root, Some(report)).await.unwrap().token_sha256.len(), 32);
    let seen = status(&idle, None).await.unwrap();
    assert_eq!((seen.last_backup.unwrap().revision, seen.token_sha256.len()), (7, 0));
    world.stop().await;
}
