//! `--discovery`: a token of a service with the v2 API.

use std::fs;
use std::time::Duration;

use http::{Method, StatusCode};
use quorate_tests::{
    Cluster, ClusterConfig, Server, Suite, WebRequest, cases, eventually, fetch, pb,
};

use crate::discovery::service::{ask, ours, start, strangers, token};

const EXIT_TIMEOUT: Duration = Duration::from_secs(30);

pub fn add(suite: &mut Suite) {
    cases!(suite.on_each(), members_bootstrap_through_our_discovery_service);
    let with_v2 = Server::references().into_iter().find(|server| !server.at_least(3, 6));
    let skip = with_v2.is_none().then(|| "no etcd with a v2 API installed".to_owned());
    cases!(suite.on_ours(skip), members_bootstrap_through_v2_keys_of_real_etcd);
    cases!(
        suite.on_ours(None),
        a_token_is_for_one_cluster,
        registrations_survive_a_service_restart,
        marker_swap_works_for_an_unknown_token,
        unknown_token_is_reported_at_once,
        creating_a_token_requires_write_permission
    );
    suite.on_ours("a_v2_api_is_a_witness_once_it_has_the_token", None, |ours| {
        as_witness(with_v2.unwrap_or(ours))
    });
}

async fn marker_swap_works_for_an_unknown_token(_: Server) {
    let service = ours().await;
    let config = format!("/{:032x}/_config", 1);
    for (query, status) in [
        ("value=a&prevExist=false", StatusCode::CREATED),
        ("value=b&prevExist=false", StatusCode::PRECONDITION_FAILED),
        ("value=b&prevValue=a", StatusCode::OK),
        ("value=c&prevValue=a", StatusCode::PRECONDITION_FAILED),
    ] {
        let page = ask(&service, Method::PUT, &format!("{config}/formed?{query}")).await;
        assert_eq!(page.status, status, "{query}");
    }
    let size = ask(&service, Method::GET, &format!("{config}/size")).await;
    assert_eq!(size.status, StatusCode::NOT_FOUND, "the token must be unknown");
}

async fn as_witness(server: Server) {
    let service = Cluster::start(&server, ClusterConfig::of(1).flag("--enable-v2")).await;
    let token = "/v2/keys/tokens/t";
    let witness = format!("--witness=http://{}{token}", service.members[0].client_address());
    let mut cluster =
        Cluster::prepare(&Server::ours().unwrap(), ClusterConfig::of(1).flag(&witness));
    cluster.members[0].start_as("boot");
    start(&mut cluster);
    let says_why =
        async || cluster.members[0].log().contains("unknown discovery token").then_some(());
    eventually("the member waits for its token", says_why).await;
    ask(&service, Method::PUT, &format!("{token}/_config/size?value=1")).await;
    cluster.all_ready().await;
    let id = cluster.client().status(pb::Empty {}).await.unwrap().header.unwrap().cluster_id;
    let marker = ask(&service, Method::GET, &format!("{token}/_config/formed")).await.body;
    assert!(marker.contains(&format!("{id:x}")), "{marker}");
}

async fn creating_a_token_requires_write_permission(_: Server) {
    let service = ours().await;
    let address = service.members[0].client_address();
    // The password is that of root.
    let request = |method: Method, path: &str, body: &str| {
        let request = WebRequest::get(&address, path).method(method);
        let request = request.header("authorization", "Basic cm9vdDpy");
        WebRequest { body: body.to_owned().into(), ..request }
    };
    let no_guests = r#"{"role":"guest","revoke":{"kv":{"read":["/*"],"write":["/*"]}}}"#;
    for (path, body) in [
        ("/v2/auth/users/root", r#"{"user":"root","password":"r"}"#),
        ("/v2/auth/enable", ""),
        ("/v2/auth/roles/guest", no_guests),
    ] {
        let page = fetch(request(Method::PUT, path, body)).await.unwrap();
        assert!(page.status.is_success(), "{path}: {}", page.body);
    }
    assert_eq!(ask(&service, Method::GET, "/new").await.status, StatusCode::UNAUTHORIZED);
    let page = fetch(request(Method::GET, "/new", "")).await.unwrap();
    assert_eq!(page.status, StatusCode::OK, "{}", page.body);
}

async fn members(cluster: &Cluster) -> usize {
    let list = cluster.client().member_list(pb::MemberListRequest { linearizable: true }).await;
    list.unwrap().members.len()
}

async fn members_bootstrap_through_our_discovery_service(server: Server) {
    let service = ours().await;
    let url = token(&service, 3).await;
    let mut cluster = strangers(&server, 3, &[format!("--discovery={url}")]);
    start(&mut cluster);
    cluster.all_ready().await;
    assert_eq!(members(&cluster).await, 3);
}

async fn members_bootstrap_through_v2_keys_of_real_etcd(server: Server) {
    let reference = Server::references().into_iter().find(|server| !server.at_least(3, 6)).unwrap();
    let service = Cluster::start(&reference, ClusterConfig::of(1).flag("--enable-v2=true")).await;
    let address = service.members[0].client_address();
    let size = WebRequest::get(&address, "/v2/keys/any/path/t/_config/size?value=3");
    let page = fetch(size.method(Method::PUT)).await.unwrap();
    assert_eq!(page.status, StatusCode::CREATED, "{}", page.body);
    let url = format!("http://{address}/v2/keys/any/path/t");
    let mut cluster = strangers(&server, 3, &[format!("--discovery={url}")]);
    start(&mut cluster);
    cluster.all_ready().await;
    assert_eq!(members(&cluster).await, 3);
}

/// Covers a member that registers too late and a member that has lost its disk.
async fn a_token_is_for_one_cluster(server: Server) {
    let service = ours().await;
    let url = token(&service, 1).await;
    let mut cluster = strangers(&server, 2, &[format!("--discovery={url}")]);
    cluster.members[0].start();
    cluster.members[0].ready().await;
    let put = pb::PutRequest { key: "a".into(), value: "1".into(), ..Default::default() };
    cluster.client().put(put).await.unwrap();

    let late = &mut cluster.members[1];
    late.start();
    assert!(!late.exits_within(EXIT_TIMEOUT).await.success());
    let log = late.log();
    assert!(log.contains("initial members (m1=") && log.contains("--join-seeds="), "{log}");
    // Fall back to proxy mode, as etcd 2 did.
    late.flags_mut().extra.push("--discovery-fallback=proxy".to_owned());
    late.start();
    let through = late.client();
    eventually("the proxy serves", async || {
        let range = pb::RangeRequest { key: "a".into(), ..Default::default() };
        through.range(range).await.ok().filter(|answer| answer.count == 1)
    })
    .await;

    // A member that has data does not contact the discovery service.
    cluster.members[0].kill();
    drop(service);
    cluster.members[0].start();
    cluster.members[0].ready().await;
}

async fn registrations_survive_a_service_restart(server: Server) {
    let mut service = ours().await;
    let url = token(&service, 2).await;
    let path = url.rsplit_once('/').map(|(_, token)| format!("/{token}")).unwrap();
    let mut cluster = strangers(&server, 2, &[format!("--discovery={url}")]);
    cluster.members[0].start();
    eventually("the first one has registered", async || {
        ask(&service, Method::GET, &path).await.body.contains("m1=").then_some(())
    })
    .await;
    let removed = ask(&service, Method::DELETE, &format!("{path}?recursive=true")).await;
    assert_eq!(removed.status, StatusCode::METHOD_NOT_ALLOWED);
    // Restart the service, and restart the first member with an empty data directory.
    service.members[0].kill();
    service.members[0].start();
    service.all_ready().await;
    cluster.members[0].kill();
    // The member may not have created its directory yet.
    let _ = fs::remove_dir_all(cluster.members[0].data_dir());
    start(&mut cluster);
    cluster.all_ready().await;
    assert_eq!(members(&cluster).await, 2);
}

async fn unknown_token_is_reported_at_once(server: Server) {
    let service = ours().await;
    let address = service.members[0].client_address();
    let url = format!("http://{address}/0123456789abcdef0123456789abcdef");
    let mut cluster = strangers(&server, 1, &[format!("--discovery={url}")]);
    cluster.members[0].start();
    assert!(!cluster.members[0].exits_within(EXIT_TIMEOUT).await.success());
    let log = cluster.members[0].log();
    assert!(log.contains("unknown discovery token") && log.contains("/new?size=N"), "{log}");
    let wrong = ask(&service, Method::GET, "/new?size=none").await;
    assert_eq!(wrong.status, StatusCode::BAD_REQUEST);
}
