//! `--proxy on` and `--proxy readonly`: listens on the client URLs and forwards v2, JSON gateway and gRPC
//! requests to the cluster's members.

mod listed;
mod metrics;
mod outgoing;

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::Context;
use host::Instant;
use host::task::SpawnBoxed;
use http::{Method, Request, Response, StatusCode};
use hyper::body::Incoming;
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::Code;
use transport::listener::{Acceptor, Listener, Port, Service};
use transport::rpc::caller::Connection;
use transport::rpc::method::is_call;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::Answer;
use transport::rpc::status;
use transport::threads::{self, ConnectionThreads};

use self::listed::MemberListFetcher;
use self::metrics::Metrics;
use super::members::Members;
use super::upstream::{Security, Upstream};
use super::{forward, process};
use crate::config::{Config, LISTEN_PEER_FLAG, ProxyMode, ProxySettings};
use crate::member::identify::certificates::Certificates;
use crate::metrics::MethodLabel;
use crate::roles::bind::{self, http2};
use crate::roles::discovery::find_members;
use crate::roles::logged;
use crate::routes::http::metrics::render_with_process;
use crate::routes::http::reply;

/// The proxy's own page, with the members that it knows.
const OWN_PAGE: &str = "/v2/config/local/proxy";

/// Calls that change nothing, for `--proxy readonly`.
const READS: [&str; 13] = [
    "/etcdserverpb.KV/Range",
    "/etcdserverpb.KV/RangeStream",
    "/etcdserverpb.Watch/Watch",
    "/etcdserverpb.Lease/LeaseTimeToLive",
    "/etcdserverpb.Lease/LeaseLeases",
    "/etcdserverpb.Cluster/MemberList",
    "/etcdserverpb.Maintenance/Status",
    "/etcdserverpb.Auth/Authenticate",
    "/grpc.health.v1.Health/Check",
    "/quoratepb.Diagnostics/Usage",
    "/quoratepb.Diagnostics/UsageV2",
    "/quoratepb.Diagnostics/Top",
    "/quoratepb.Limits/LimitList",
];

/// Threads beside the first one.
const THREADS_MORE: usize = 1;

/// Runs a proxy with the flags of a member until it is told to stop.
pub fn run(config: &Config) -> ExitCode {
    logged::run(&config.log, || run_logged(config, None))
}

/// As [`run`], with logging already set up. `members` gives the members' URLs if they are known.
///
/// # Errors
/// When it cannot start.
pub fn run_logged(config: &Config, members: Option<Vec<String>>) -> anyhow::Result<()> {
    process::run_logged(threads::runtime, async || start(config, members).await)
}

async fn start(
    config: &Config,
    members: Option<Vec<String>>,
) -> anyhow::Result<impl Future<Output = ()> + use<>> {
    // A proxy has no peer listener.
    let peer_flag = format!("--{LISTEN_PEER_FLAG}");
    let warnings = config.warnings.iter().filter(|text| !text.starts_with(&peer_flag));
    warnings.for_each(|warning| tracing::warn!("{warning}"));
    outgoing::check(config)?;
    let urls = &config.urls;
    let bound = bind::open(bind::CLIENTS, &urls.listen_client, urls).await?;
    let certificates = Certificates::open(&config.certificates)?;
    let listeners: Vec<Listener> = bound
        .into_iter()
        .map(|bound| {
            let door = bound.door(&certificates, "clients")?;
            Ok(Listener { socket: bound.socket, door, names_users: false })
        })
        .collect::<anyhow::Result<_>>()?;
    let security = Security::new(outgoing::for_requests(&config.certificates))
        .context("certificates for the members (--cert-file, --key-file, --trusted-ca-file)")?;
    let first = match members {
        Some(members) => members,
        None => find_members(config).await?,
    };
    tracing::info!(members = first.join(","), "ready to proxy client requests");
    let listed = MemberListFetcher::new(outgoing::for_member_list(&config.certificates), first)?;
    let proxy = Arc::new(Proxy {
        members: Mutex::new(Members::new([], config.proxy.failure_wait)),
        urls: Mutex::default(),
        settings: config.proxy,
        security,
        metrics: Arc::default(),
    });
    let threads = Arc::new(ConnectionThreads::start(THREADS_MORE)?);
    let (stop, stopped) = watch::channel(false);
    let acceptor = Acceptor::new(ProxyService(proxy.clone()), http2(config), stopped, threads);
    let mut serving = JoinSet::new();
    for listener in listeners {
        tracing::info!(at = listener.socket.place(), "listening");
        serving.spawn_boxed(acceptor.clone().run(listener, Port::Clients));
    }
    Ok(async move {
        // Keep both alive for as long as this future runs.
        let _kept = (stop, certificates);
        tokio::select! {
            () = listed.follow(&proxy) => {}
            _ = serving.join_next() => {}
        }
    })
}

/// State shared by all connections.
struct Proxy {
    members: Mutex<Arc<Members<Upstream>>>,
    /// The client URLs that the members advertise.
    urls: Mutex<Vec<String>>,
    settings: ProxySettings,
    security: Security,
    metrics: Arc<Metrics>,
}

impl Proxy {
    /// Replaces the members' client URLs. Requests in progress are not affected.
    fn replace(&self, urls: Vec<String>) {
        if *self.urls.lock() == urls {
            return;
        }
        let reached = urls.iter().filter_map(|url| {
            let upstream = Upstream::new(url, &self.security, false);
            upstream
                .inspect_err(|error| {
                    tracing::warn!(
                        url,
                        error = error.to_string(),
                        "ignoring an unusable member URL"
                    )
                })
                .ok()
        });
        let members = Members::new(reached.collect::<Vec<_>>(), self.settings.failure_wait);
        *self.members.lock() = members;
        tracing::info!(endpoints = urls.join(","), "updated the member list");
        *self.urls.lock() = urls;
    }
}

/// The service that handles client connections.
#[derive(Clone)]
struct ProxyService(Arc<Proxy>);

impl Service for ProxyService {
    async fn answer(
        self,
        _port: Port,
        _connection: Arc<Connection>,
        request: Request<Incoming>,
    ) -> Response<Answer> {
        let Self(proxy) = self;
        let members = proxy.members.lock().clone();
        let only_reads = proxy.settings.mode == ProxyMode::ReadOnly;
        if is_call(&request) {
            return if only_reads && !READS.contains(&request.uri().path()) {
                status::failure(Code::Unimplemented, "this proxy is read-only")
            } else {
                forward::call(&members, request.map(RequestBody::Network)).await
            };
        }
        if request.method() == Method::GET && request.uri().path() == OWN_PAGE {
            let body = json!({ "endpoints": *proxy.urls.lock() }).to_string();
            return Response::new(Answer::Full(body.into()));
        }
        if request.method() == Method::GET && request.uri().path() == "/metrics" {
            let page = render_with_process(Box::new(proxy.metrics.clone()));
            return reply::with(StatusCode::OK, "text/plain; version=0.0.4; charset=utf-8", page);
        }
        if only_reads && request.method() != Method::GET {
            return forward::refusal(StatusCode::NOT_IMPLEMENTED, "this proxy is read-only");
        }
        let (method, begin) = (MethodLabel::of(request.method()), Instant::now());
        proxy.metrics.received(method);
        let response = forward::fetch(&members, request).await;
        let knows_members = !proxy.urls.lock().is_empty();
        proxy.metrics.finished(method, &response, begin.elapsed(), knows_members);
        response
    }
}
