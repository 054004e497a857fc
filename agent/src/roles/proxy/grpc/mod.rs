//! `quorate grpc-proxy start`: forwards calls to members, and shares identical watches and reads.

mod auto_sync;
mod command;
mod credentials;
mod flags;
mod limits;
mod messages;
mod metrics;
mod namespace;
mod ordering;
mod pages;
mod proxies;
mod reads;
mod reply;
mod watch;

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures::future::OptionFuture;
use http::header::USER_AGENT;
use http::{Request, Response};
use hyper::body::Incoming;
use tls::{AcceptPolicy, RELOAD_INTERVAL, Reloader, Server, ServerFiles};
use transport::listener::{Acceptor, Listener, Port, Service};
use transport::rpc::caller::Connection;
use transport::rpc::method::{Kind, Method, is_call};
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::Answer;
use transport::rpc::status;
use transport::socket::Listening;
use transport::threads::{self, ConnectionThreads};

use self::command::ListenerTls;
#[cfg(test)]
pub(crate) use self::command::definition;
pub use self::command::{Options, parse};
use self::credentials::Credentials;
use self::metrics::Metrics;
use self::namespace::Namespace;
use self::ordering::RevisionFloor;
use self::proxies::Proxies;
use self::reads::Reads;
use self::watch::Watches;
use super::members::Members;
use super::upstream::{Security, Upstream};
use super::{forward, process, socket};
use crate::member::identify::certificates;

/// How long a member that has failed is skipped.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Threads in addition to the main one.
const THREADS_MORE: usize = 1;

const RANGE: &str = "/etcdserverpb.KV/Range";
const MEMBER_LIST: &str = "/etcdserverpb.Cluster/MemberList";
const WATCH: &str = "/etcdserverpb.Watch/Watch";

/// Runs a proxy until it is told to stop.
pub fn run(options: Options) -> ExitCode {
    let log = process::log(options.log_level);
    process::run(&log, threads::runtime, async || start(options).await)
}

async fn start(options: Options) -> anyhow::Result<impl Future<Output = ()>> {
    options.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    let server = options.tls.as_ref().map(open_server).transpose()?;
    let watched = server.clone().map(|server| vec![tls::Side::Server(server)]);
    let reloader = watched.map(|sides| Reloader::start(sides, RELOAD_INTERVAL)).transpose()?;
    let clients = listen(&options.listen, server.clone()).await?;
    let scrapers = match &options.metrics {
        Some(at) => Some(listen(&at.address, if at.uses_tls { server } else { None }).await?),
        None => None,
    };
    let security = Security::new(options.outgoing.clone());
    let security = security.context("certificates for the members (--cert, --key, --cacert)")?;
    let (speaks_tls, keepalive) = (options.speaks_tls, options.dial_keepalive);
    let upstream = move |url: &str| {
        Upstream::new(url, &security, speaks_tls).map(|upstream| upstream.pinged(keepalive))
    };
    let endpoints = options.discovery.members(options.endpoints.clone()).await?;
    let upstreams = endpoints.iter().map(|url| upstream(url)).collect::<Result<Vec<_>, _>>()?;
    // Auto-sync must not move a proxy from TLS to plain text.
    let needs_tls = upstreams.iter().all(Upstream::uses_tls);
    let synced = move |url: &str| upstream(url).ok().filter(|new| new.uses_tls() || !needs_tls);
    // etcd's exact log text, which other tools wait for.
    tracing::info!(?endpoints, "ready to proxy client requests");
    let proxy = Arc::new(Proxy::new(&options, Members::new(upstreams, RETRY_DELAY)));
    let threads = Arc::new(ConnectionThreads::start(THREADS_MORE)?);
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let acceptor =
        Acceptor::new(ProxyService(proxy.clone()), options.http2.into(), stopped, threads);
    Ok(async move {
        let scraping = scrapers.map(|listener| acceptor.clone().run(listener, Port::Metrics));
        let syncing = options.auto_sync.map(|every| auto_sync::run(&proxy.members, every, synced));
        tokio::join!(
            acceptor.run(clients, Port::Clients),
            OptionFuture::from(scraping),
            OptionFuture::from(syncing),
            proxy.proxies.stay_registered(),
        );
        drop((stop, reloader));
    })
}

fn open_server(options: &ListenerTls) -> anyhow::Result<Server> {
    let pair = certificates::key_pair(&options.shown)?;
    let files = ServerFiles {
        cert: pair.cert,
        key: pair.key,
        client_auth: tls::ClientAuth::from_options(false, options.client_ca.is_some()),
        client_ca: options.client_ca.clone(),
        crl: options.crl.clone(),
    };
    Server::open(files, options.policy.clone()).context("certificates (--cert-file, --key-file)")
}

async fn listen(address: &str, server: Option<Server>) -> anyhow::Result<Listener> {
    let socket = Listening::Tcp(socket::listen(address).await?);
    let door = server.map_or_else(AcceptPolicy::plain, |server| AcceptPolicy::tls(server, false));
    Ok(Listener { socket, door, names_users: false })
}

/// State shared by all connections.
struct Proxy {
    members: Arc<Members<Upstream>>,
    metrics: Arc<Metrics>,
    namespace: Option<Namespace>,
    proxies: Proxies,
    reads: Arc<Reads>,
    watches: Arc<Watches>,
    floor: Option<RevisionFloor>,
    send_bytes_max: Option<usize>,
    receive_bytes_max: Option<usize>,
}

#[derive(Clone)]
struct ProxyService(Arc<Proxy>);

impl Service for ProxyService {
    async fn answer(
        self,
        port: Port,
        _connection: Arc<Connection>,
        request: Request<Incoming>,
    ) -> Response<Answer> {
        let Self(proxy) = self;
        if port == Port::Metrics || !is_call(&request) {
            return Box::pin(pages::answer(&proxy, port, request)).await;
        }
        let method = Method::from_path(request.uri().path());
        let counted = method.map(|method| proxy.metrics.start(method));
        let response = match &proxy.namespace {
            None => proxy.limited(method, request.map(RequestBody::Network)).await,
            Some(namespace) => {
                Box::pin(namespace.call(request, |request| proxy.limited(method, request))).await
            }
        };
        match counted {
            Some(call) => call.until_sent(response),
            None => response,
        }
    }
}

impl Proxy {
    fn new(options: &Options, members: Arc<Members<Upstream>>) -> Self {
        let (metrics, namespace) =
            (Metrics::new(options.logs_calls), Namespace::new(&options.namespace));
        let (advertised, directory) = (options.advertised.clone(), options.directory.clone());
        Self {
            reads: Reads::new(members.clone(), metrics.clone()),
            watches: Watches::new(members.clone(), metrics.clone(), options.send_bytes_max),
            proxies: Proxies::new(members.clone(), namespace.clone(), advertised, directory),
            floor: options.orders_reads.then(RevisionFloor::default),
            send_bytes_max: options.send_bytes_max,
            receive_bytes_max: options.receive_bytes_max,
            namespace,
            metrics,
            members,
        }
    }

    /// Makes a call within the limits on message size.
    async fn limited(
        &self,
        method: Option<Method>,
        mut request: Request<RequestBody>,
    ) -> Response<Answer> {
        // Watches check their own requests, and a lease renewal has a fixed size.
        let has_one_request = method.is_some_and(|method| method.kind() != Kind::BidiStream);
        if let Some(bytes_max) = self.send_bytes_max
            && has_one_request
        {
            request = match Box::pin(limits::request(request, bytes_max)).await {
                Ok(request) => request,
                Err(failure) => return status::failure(failure.code, &failure.text),
            };
        }
        let response = match (&self.floor, method) {
            (Some(floor), Some(read @ (Method::Range | Method::Txn))) => {
                Box::pin(floor.call(read, request, |request| self.call(method, request))).await
            }
            _ => self.call(method, request).await,
        };
        match self.receive_bytes_max {
            Some(bytes_max) => limits::response(response, bytes_max),
            None => response,
        }
    }

    async fn call(
        &self,
        method: Option<Method>,
        request: Request<RequestBody>,
    ) -> Response<Answer> {
        match method {
            Some(Method::Watch) => self.watches.open(request),
            Some(Method::Range) => self.reads.range(request).await,
            Some(Method::MemberList)
                if self.proxies.is_advertised() && !is_quoratectl(&request) =>
            {
                Box::pin(self.proxies.list(Credentials::of(request.headers()).headers())).await
            }
            _ => {
                let answer = forward::call(&self.members, request).await;
                self.reads.written();
                answer
            }
        }
    }
}

/// etcd's clients take their endpoints from the member list, so they are given the proxies. `quoratectl`
/// uses the list to administer the cluster and needs the members.
fn is_quoratectl(request: &Request<RequestBody>) -> bool {
    request.headers().get(USER_AGENT).is_some_and(|name| name.as_bytes().starts_with(b"quoratectl"))
}
