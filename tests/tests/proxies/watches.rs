//! `grpc-proxy start` coalesces its clients' watches into one upstream watch.

use quorate_tests::{
    Client, Cluster, ClusterConfig, Duplex, Server, Suite, WebRequest, cases, eventually, fetch, pb,
};
use tonic::transport::Endpoint;

use crate::proxies::proxy::{Proxy, endpoints};

/// Clients that watch the same key.
const CLIENTS: usize = 50;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        watchers_of_one_key_share_one_upstream_watch,
        watchers_behind_a_proxy_miss_nothing_when_a_member_dies,
        proxied_watch_behaves_like_a_direct_watch,
        slow_watchers_block_no_client_and_miss_no_event,
        pipelined_watches_are_created_in_order,
        a_proxy_fragments_large_watch_responses
    );
}

type Watch = Duplex<pb::WatchRequest, pb::WatchResponse>;

fn create(key: &str, start_revision: i64) -> pb::WatchRequest {
    let create =
        pb::WatchCreateRequest { key: key.to_owned().into(), start_revision, ..Default::default() };
    pb::WatchRequest { ask: Some(pb::WatchAsk::Create(create)) }
}

fn put(key: &str, value: usize) -> pb::PutRequest {
    let value = value.to_string().into_bytes().into();
    pb::PutRequest { key: key.to_owned().into(), value, ..Default::default() }
}

async fn open(client: &Client, request: pb::WatchRequest) -> (Watch, pb::WatchResponse) {
    let mut watch = client.watch().await.unwrap();
    watch.send(request).await;
    let created = watch.expect().await;
    assert!(created.created && !created.canceled, "{created:?}");
    (watch, created)
}

/// The values of the next events, as many as are asked for.
async fn values(watch: &mut Watch, count: usize) -> Vec<String> {
    let mut values = Vec::new();
    while values.len() < count {
        let response = watch.expect().await;
        assert!(!response.canceled, "{response:?}");
        let kvs = response.events.into_iter().filter_map(|event| event.kv);
        values.extend(kvs.map(|kv| String::from_utf8_lossy(&kv.value).into_owned()));
    }
    values
}

async fn watchers(cluster: &Cluster) -> String {
    let page = fetch(WebRequest::get(&cluster.members[0].client_address(), "/metrics")).await;
    let page = page.unwrap().body;
    let line = page.lines().find(|line| line.starts_with("etcd_debugging_mvcc_watcher_total"));
    line.and_then(|line| line.split(' ').nth(1)).unwrap_or_default().to_owned()
}

async fn watchers_of_one_key_share_one_upstream_watch(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let mut watches = Vec::new();
    for _ in 0..CLIENTS {
        watches.push(open(&proxy.client(), create("a", 0)).await.0);
    }
    assert_eq!(watchers(&cluster).await, "1");
    proxy.client().put(put("a", 7)).await.unwrap();
    for watch in &mut watches {
        assert_eq!(values(watch, 1).await, ["7"]);
    }
    drop(watches);
    eventually("the upstream watch is cancelled with its last client", async || {
        (watchers(&cluster).await == "0").then_some(())
    })
    .await;
}

async fn watchers_behind_a_proxy_miss_nothing_when_a_member_dies(server: Server) {
    let mut cluster = Cluster::start_steady(&server, ClusterConfig::of(3)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let (mut shared, _) = open(&proxy.client(), create("a", 0)).await;
    let direct = cluster.client();
    let (mut past, _) = open(&proxy.client(), create("a", 1)).await;
    for number in 0..60 {
        if number % 20 == 10 {
            // The two followers in turn; the leader takes the writes.
            let member = &mut cluster.members[1 + number / 40];
            member.kill();
            member.start();
        }
        direct.put(put("a", number)).await.unwrap();
    }
    let expected: Vec<String> = (0..60).map(|number| number.to_string()).collect();
    assert_eq!(values(&mut shared, 60).await, expected);
    assert_eq!(values(&mut past, 60).await, expected);
}

async fn proxied_watch_behaves_like_a_direct_watch(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let client = proxy.client();
    for number in 0..5 {
        client.put(put("a", number)).await.unwrap();
    }
    // The key is already watched: a new watch must receive only later events.
    let (_first, _) = open(&client, create("a", 0)).await;
    client.put(put("a", 5)).await.unwrap();
    let (mut watch, created) = open(&client, create("a", 0)).await;
    let revision = created.header.unwrap().revision;
    assert_eq!(revision, 7);
    client.put(put("a", 6)).await.unwrap();
    assert_eq!(values(&mut watch, 1).await, ["6"]);
    // On the same stream, add one watch from a past revision and one from the next revision.
    watch.send(create("a", 3)).await;
    assert_eq!(watch.expect().await.watch_id, 1);
    assert_eq!(values(&mut watch, 6).await, ["1", "2", "3", "4", "5", "6"]);
    watch.send(create("a", 9)).await;
    assert_eq!(watch.expect().await.watch_id, 2);
    // Request a progress notification.
    watch.send(pb::WatchRequest { ask: Some(pb::WatchAsk::Progress(pb::Empty {})) }).await;
    let told = watch.expect().await;
    assert_eq!((told.watch_id, told.header.unwrap().revision), (-1, 8));
    let cancel = pb::WatchAsk::Cancel(pb::WatchCancelRequest { watch_id: 1 });
    watch.send(pb::WatchRequest { ask: Some(cancel) }).await;
    let canceled = watch.expect().await;
    assert!(canceled.canceled && canceled.watch_id == 1, "{canceled:?}");
    // A cancellation reports how far its own watcher has got, not another one of the stream.
    client.put(put("b", 0)).await.unwrap();
    watch.send(create("a", 8)).await;
    let watch_id = watch.expect().await.watch_id;
    assert_eq!(watch.expect().await.header.unwrap().revision, 9);
    client.put(put("b", 1)).await.unwrap();
    watch.send(create("b", 10)).await;
    assert!(watch.expect().await.created);
    assert_eq!(watch.expect().await.header.unwrap().revision, 10);
    let cancel = pb::WatchAsk::Cancel(pb::WatchCancelRequest { watch_id });
    watch.send(pb::WatchRequest { ask: Some(cancel) }).await;
    assert_eq!(watch.expect().await.header.unwrap().revision, 9);
    for negative in [-1, i64::MIN] {
        watch.send(create("a", negative)).await;
        let refused = watch.expect().await;
        assert!(refused.created && refused.canceled && refused.watch_id == -1, "{refused:?}");
    }
}

/// Regression: eight watchers that did not read used up the flow-control window of the proxy's upstream connection,
/// which blocked all other calls on it.
async fn slow_watchers_block_no_client_and_miss_no_event(server: Server) {
    /// More events than the proxy buffers for a shared watch's slowest client, plus the flow-control windows.
    const PUTS: usize = 500;
    const VALUE_BYTES: usize = 8 << 10;
    const FROM_THE_PAST: usize = 12;
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    // One connection, so that one thread of the proxy serves all.
    let narrow =
        Endpoint::from_shared(proxy.port.url()).unwrap().initial_stream_window_size(64 << 10);
    let client = Client::over(narrow.connect_lazy());
    let (mut quick, _) = open(&client, create("a", 0)).await;
    let mut slow = vec![open(&client, create("a", 0)).await.0];
    for _ in 0..FROM_THE_PAST {
        slow.push(open(&client, create("a", 1)).await.0);
    }
    let written: Vec<String> =
        (0..PUTS).map(|number| format!("{number:8}").repeat(VALUE_BYTES / 8)).collect();
    for value in &written {
        client.put(pb::PutRequest { value: value.clone().into(), ..put("a", 0) }).await.unwrap();
        assert!(values(&mut quick, 1).await[0] == *value);
    }
    slow.truncate(2);
    for watch in &mut slow {
        assert!(values(watch, PUTS).await == written);
    }
    eventually("the one that fell behind has a watch of its own", async || {
        (watchers(&cluster).await == "3").then_some(())
    })
    .await;
    client.put(put("a", 7)).await.unwrap();
    for watch in slow.iter_mut().chain([&mut quick]) {
        assert_eq!(values(watch, 1).await, ["7"]);
    }
}

/// Clients match `created` responses to their requests by order.
async fn pipelined_watches_are_created_in_order(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let (mut watch, _) = open(&proxy.client(), create("a", 0)).await;
    // The second needs no new upstream watch, so it would be ready first.
    watch.send(create("b", 1)).await;
    watch.send(create("a", 0)).await;
    assert_eq!([watch.expect().await.watch_id, watch.expect().await.watch_id], [1, 2]);
}

async fn a_proxy_fragments_large_watch_responses(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let client = proxy.client();
    for key in ["a", "b"] {
        client.put(pb::PutRequest { value: vec![7; 1 << 20].into(), ..put(key, 0) }).await.unwrap();
    }
    let (key, range_end) = ("a".into(), "c".into());
    let create = pb::WatchCreateRequest {
        key,
        range_end,
        prev_kv: true,
        fragment: true,
        ..Default::default()
    };
    let ask = Some(pb::WatchAsk::Create(create));
    let (mut watch, _) = open(&client, pb::WatchRequest { ask }).await;
    let both = pb::DeleteRangeRequest { key: "a".into(), range_end: "c".into(), prev_kv: false };
    client.delete_range(both).await.unwrap();
    for is_fragment in [true, false] {
        let part = watch.expect().await;
        assert_eq!((part.fragment, part.events.len()), (is_fragment, 1));
    }
}
