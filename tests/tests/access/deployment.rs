//! One member with users in both APIs, and the role under test in front of it.

use std::collections::HashMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::Method;
use quorate_tests::{Certificates, Port, Process, Server, WebRequest, eventually, fetch};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpStream;

use crate::access::caller::Caller;
use crate::access::request::{Sender, Verdict};
use crate::access::table::{Protocol, Route, Rule, Scope};

const USERS: [&str; 3] = ["root", "app", "idle"];

/// What callers connect to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Member,
    MetricsPort,
    PeerPort,
    Boot,
    Discovery,
    Gateway,
    GrpcProxy,
    HttpProxy,
    ReadOnlyProxy,
}

impl Role {
    pub const ALL: [Self; 9] = [
        Self::Member,
        Self::MetricsPort,
        Self::PeerPort,
        Self::Boot,
        Self::Discovery,
        Self::Gateway,
        Self::GrpcProxy,
        Self::HttpProxy,
        Self::ReadOnlyProxy,
    ];

    /// The variant of the product's `Invocation` that starts this role.
    pub fn invocation(self) -> &'static str {
        match self {
            Self::Boot => "Boot",
            Self::Discovery => "Discovery",
            Self::Gateway => "Gateway",
            Self::GrpcProxy => "GrpcProxy",
            _ => "Start",
        }
    }

    /// Whether the member sees the proxy's certificate instead of the caller's.
    pub fn terminates_tls(self) -> bool {
        matches!(self, Self::GrpcProxy | Self::HttpProxy | Self::ReadOnlyProxy)
    }

    pub fn serves(self, route: &Route) -> bool {
        let is_write = route.protocol != Protocol::Grpc && route.method != "GET";
        if route.rule == Rule::AdminSocket || (self == Self::ReadOnlyProxy && is_write) {
            return false;
        }
        match route.scope {
            Scope::Monitoring => true,
            Scope::Clients => self != Self::MetricsPort,
            Scope::Discovery => self == Self::Discovery,
            Scope::GrpcProxy => self == Self::GrpcProxy,
            Scope::HttpProxy => matches!(self, Self::HttpProxy | Self::ReadOnlyProxy),
        }
    }
}

/// A plain and a TLS address for the same service.
struct Ports {
    plain: Port,
    tls: Port,
}

impl Ports {
    fn claim() -> Self {
        Self { plain: Port::claim(), tls: Port::claim() }
    }

    fn urls(&self) -> String {
        format!("{},{}", self.plain.url(), self.tls.tls_url())
    }
}

pub struct Deployment {
    processes: Vec<Process>,
    server: Server,
    role: Role,
    directory: TempDir,
    client_ca: Certificates,
    peer_ca: Certificates,
    member: Ports,
    /// The metrics port, or the proxy.
    front: Ports,
    peer: Port,
    tokens: HashMap<&'static str, String>,
    tls: Vec<(Caller, tls::Client)>,
}

impl Deployment {
    pub async fn start(server: Server, role: Role) -> Self {
        let mut this = Self {
            processes: Vec::new(),
            server,
            role,
            directory: tempfile::tempdir().unwrap(),
            client_ca: Certificates::new(),
            peer_ca: Certificates::new(),
            member: Ports::claim(),
            front: Ports::claim(),
            peer: Port::claim(),
            tokens: HashMap::new(),
            tls: Vec::new(),
        };
        this.tls = Caller::ALL.map(|caller| (caller, this.tls_client(caller))).into();
        this.spawn(&this.member_command());
        this.wait_until_healthy(this.member.plain.address()).await;
        this.add_users().await;
        this.restore_fixture().await;
        let proxies = this.proxy_commands();
        proxies.iter().for_each(|command| this.spawn(command));
        if !proxies.is_empty() {
            this.wait_until_healthy(this.front.plain.address()).await;
            let address = this.front.tls.address();
            eventually("the TLS proxy listens", async || TcpStream::connect(&address).await.ok())
                .await;
        }
        this
    }

    pub async fn send(&self, caller: Caller, route: &Route) -> (Verdict, String) {
        let has_certificate = matches!(caller, Caller::Certificate(_) | Caller::PeerCertificate);
        let ports = match self.role {
            Role::Member | Role::Boot | Role::Discovery => &self.member,
            _ => &self.front,
        };
        let (port, is_tls) = match self.role {
            Role::PeerPort => (&self.peer, true),
            _ if has_certificate => (&ports.tls, true),
            _ => (&ports.plain, false),
        };
        let tls = self.tls.iter().find(|(of, _)| is_tls && *of == caller).map(|(_, tls)| tls);
        let authorization = self.authorization(caller);
        Sender { address: port.address(), tls, authorization }.send(route).await
    }

    /// Enables authentication, logs in, and attaches a key to lease 7.
    pub async fn restore_fixture(&mut self) {
        // Enabling and granting are rejected where they are already in effect.
        self.setup(Caller::Basic("root"), "POST /v3/auth/enable", json!({})).await;
        for name in USERS {
            let login = json!({ "name": name, "password": "v3" });
            let response = self.must(Caller::Anonymous, "POST /v3/auth/authenticate", login).await;
            self.tokens.insert(name, response["token"].as_str().unwrap().to_owned());
        }
        let root = Caller::Token("root");
        self.setup(root, "PUT /v2/auth/enable", json!({})).await;
        self.setup(root, "POST /v3/lease/grant", json!({ "ID": 7, "TTL": 3600 })).await;
        let put = json!({ "key": BASE64_STANDARD.encode("k/leased"), "lease": 7 });
        self.must(root, "POST /v3/kv/put", put).await;
    }

    async fn add_users(&self) {
        let must = async |request: &str, body| self.must(Caller::Anonymous, request, body).await;
        let keys = json!({ "permType": "READWRITE", "key": "aw==", "range_end": "bA==" });
        must("POST /v3/auth/role/add", json!({ "name": "app" })).await;
        must("POST /v3/auth/role/grant", json!({ "name": "app", "perm": keys })).await;
        for (role, keys) in [("app", json!(["/app/*"])), ("guest", json!([]))] {
            let body =
                json!({ "role": role, "permissions": { "kv": { "read": keys, "write": keys } } });
            must(&format!("PUT /v2/auth/roles/{role}"), body).await;
        }
        for name in USERS.into_iter().chain(["spare"]) {
            let roles = if matches!(name, "root" | "app") { vec![name] } else { Vec::new() };
            must("POST /v3/auth/user/add", json!({ "name": name, "password": "v3" })).await;
            for role in &roles {
                must("POST /v3/auth/user/grant", json!({ "user": name, "role": role })).await;
            }
            let user = json!({ "user": name, "password": "v2", "roles": roles });
            must(&format!("PUT /v2/auth/users/{name}"), user).await;
        }
        // An event for the v2 watch to find.
        must("POST /v2/keys/app/queue", json!({})).await;
    }

    fn authorization(&self, caller: Caller) -> Option<String> {
        let basic = |login: &str| Some(format!("Basic {}", BASE64_STANDARD.encode(login)));
        match caller {
            Caller::Token(name) => Some(self.tokens[name].clone()),
            Caller::InvalidToken => Some("abcdefghijklmnop.1".to_owned()),
            Caller::Basic(name) => basic(&format!("{name}:v2")),
            Caller::WrongPassword => basic("root:v3"),
            Caller::Anonymous | Caller::Certificate(_) | Caller::PeerCertificate => None,
        }
    }

    fn tls_client(&self, caller: Caller) -> tls::Client {
        let issue = |ca: &Certificates, name| {
            ca.issue_client(name);
            ca.client(name)
        };
        let cert_and_key = match caller {
            Caller::Certificate(name) => Some(issue(&self.client_ca, name)),
            Caller::PeerCertificate => Some(issue(&self.peer_ca, "root")),
            _ => None,
        };
        let ca = if self.role == Role::PeerPort { &self.peer_ca } else { &self.client_ca };
        let files =
            tls::ClientFiles { ca: Some(ca.authority()), cert_and_key, ..Default::default() };
        tls::Client::open(files, tls::Policy::default()).unwrap()
    }

    fn member_command(&self) -> String {
        let word = match self.role {
            Role::Boot => "boot",
            Role::Discovery => "discovery",
            _ => "",
        };
        let metrics = match self.role {
            Role::MetricsPort => format!("--listen-metrics-urls={}", self.front.urls()),
            _ => String::new(),
        };
        let (peer, peer_flags) = (self.peer.tls_url(), self.peer_ca.flags().join(" "));
        format!(
            "{word} --name=m --data-dir=data --bcrypt-cost=4 --initial-cluster=m={peer} {metrics} \
             --listen-client-urls={} --advertise-client-urls={} {} \
             --listen-peer-urls={peer} --initial-advertise-peer-urls={peer} {}",
            self.member.urls(),
            self.member.tls.tls_url(),
            self.client_ca.flags().join(" "),
            peer_flags.replace(" --", " --peer-").replacen("--", "--peer-", 1),
        )
    }

    /// Proxies get root's certificate: the worst case if they lent it to their callers.
    fn proxy_commands(&self) -> Vec<String> {
        let (member, Ports { plain, tls }) = (self.member.tls.tls_url(), &self.front);
        let (cert, key) = self.client_ca.client("root");
        let (cert, key, ca) = (cert.display(), key.display(), self.client_ca.authority());
        let ca = ca.display();
        match self.role {
            Role::Gateway => [(plain, &self.member.plain), (tls, &self.member.tls)]
                .map(|(at, to)| {
                    format!(
                        "gateway start --listen-addr={} --endpoints={}",
                        at.address(),
                        to.address()
                    )
                })
                .into(),
            Role::GrpcProxy => {
                let start = format!(
                    "grpc-proxy start --endpoints={member} --cacert={ca} --cert={cert} --key={key}"
                );
                vec![
                    format!("{start} --listen-addr={}", plain.address()),
                    format!(
                        "{start} --listen-addr={} --cert-file={cert} --key-file={key} \
                         --trusted-ca-file={ca}",
                        tls.address()
                    ),
                ]
            }
            Role::HttpProxy | Role::ReadOnlyProxy => vec![format!(
                "--proxy={} --data-dir=proxy --initial-cluster=m={member} \
                 --listen-client-urls={urls} --advertise-client-urls={urls} \
                 --cert-file={cert} --key-file={key} --trusted-ca-file={ca} \
                 --peer-cert-file={cert} --peer-key-file={key} --peer-trusted-ca-file={ca}",
                if self.role == Role::HttpProxy { "on" } else { "readonly" },
                urls = self.front.urls(),
            )],
            _ => Vec::new(),
        }
    }

    fn spawn(&mut self, line: &str) {
        let mut command = Process::command(&self.server.path);
        command.args(line.split_whitespace()).env_clear().current_dir(self.directory.path());
        let log = self.directory.path().join(format!("{}.log", self.processes.len()));
        self.processes.push(Process::start(&mut command, &log));
    }

    /// Waits for a v2 page that only a member with a leader can answer, also through a proxy.
    async fn wait_until_healthy(&mut self, address: String) {
        eventually("the process serves", async || {
            self.processes.iter_mut().for_each(Process::assert_running);
            let page = fetch(WebRequest::get(&address, "/v2/auth/enable")).await.ok()?;
            page.status.is_success().then_some(())
        })
        .await;
    }

    /// Sends `METHOD PATH` straight to the member. Returns whether it succeeded, and the body.
    async fn setup(&self, caller: Caller, request: &str, body: Value) -> (bool, String) {
        let (method, path) = request.split_once(' ').unwrap();
        let method: Method = method.parse().unwrap();
        let mut request = WebRequest::get(&self.member.plain.address(), path).method(method);
        request.body = body.to_string().into();
        request.headers.extend(self.authorization(caller).map(|value| ("authorization", value)));
        let page = fetch(request.header("content-type", "application/json")).await.unwrap();
        (page.status.is_success(), page.body)
    }

    async fn must(&self, caller: Caller, request: &str, body: Value) -> Value {
        let (is_success, body) = self.setup(caller, request, body).await;
        assert!(is_success, "{request}: {body}");
        serde_json::from_str(&body).unwrap()
    }
}
