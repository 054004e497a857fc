//! One member with a feature on.

use std::fs::File;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, Result, bail};
use api::etcdserverpb::{AuthEnableRequest, AuthUserAddRequest, AuthUserGrantRoleRequest};
use tls::make::{Authority, Request, Usage, Validity};

use crate::compare::Processes;
use crate::load::requests;
use client::{CallError, Channel, Credentials, Keep, Method, block_on, encode};

/// The time allowed from start until the member serves requests.
const SERVING_MAX: Duration = Duration::from_secs(30);
/// The interval between polls of a member that is not serving yet.
const POLL: Duration = Duration::from_millis(5);

/// The user name and password for the member with authentication enabled.
const USER: (&str, &str) = ("root", "secret");

/// Which feature is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Neither TLS nor authentication.
    Plain,
    /// Clients speak TLS.
    Tls,
    /// Calls carry a token.
    Auth,
}

impl Kind {
    /// In the order of the table; the first one is what the others are measured against.
    pub const ALL: [Self; 3] = [Self::Plain, Self::Tls, Self::Auth];

    /// The label in the table.
    pub fn label(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Tls => "with TLS",
            Self::Auth => "with tokens",
        }
    }
}

/// A running member. It is killed together with the benchmark's other processes.
pub struct Member {
    /// Which feature is on.
    pub kind: Kind,
    /// The member's process ID.
    pub pid: u32,
    /// The member's client endpoint.
    pub endpoint: String,
    /// The TLS settings and token that clients use.
    pub credentials: Credentials,
}

impl Member {
    /// Starts an empty member and turns its feature on.
    ///
    /// # Errors
    /// When it does not start, or refuses the feature.
    pub fn start(
        program: &Path,
        directory: &Path,
        kind: Kind,
        processes: &Processes,
    ) -> Result<Self> {
        let name = format!("{kind:?}").to_lowercase();
        let [client, peer] = free_ports()?;
        let scheme = if kind == Kind::Tls { "https" } else { "http" };
        let (endpoint, peer) =
            (format!("{scheme}://127.0.0.1:{client}"), format!("http://127.0.0.1:{peer}"));
        let log = File::create(directory.join(format!("{name}.log")))?;
        let mut command = Command::new(program);
        command.args([
            "--name",
            &name,
            "--log-level",
            "error",
            "--quota-backend-bytes",
            "8589934592",
        ]);
        command.arg("--data-dir").arg(directory.join(&name));
        command.args(["--listen-client-urls", &endpoint, "--advertise-client-urls", &endpoint]);
        command.args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer]);
        command.args(["--initial-cluster", &format!("{name}={peer}")]);
        let mut credentials = Credentials::default();
        if kind == Kind::Tls {
            let files = certificates(directory)?;
            command.arg("--cert-file").arg(&files.cert).arg("--key-file").arg(&files.key);
            credentials = Credentials::with_tls(files.ca, None)?;
        }
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let pid = processes.spawn(&mut command)?;
        let mut member = Self { kind, pid, endpoint, credentials };
        member.wait_until_it_serves(processes)?;
        if kind == Kind::Auth {
            member.credentials = block_on(enable_authentication(&member.endpoint))??;
        }
        Ok(member)
    }

    /// Waits until a linearizable read is answered.
    ///
    /// # Errors
    /// When the member ends or takes too long.
    pub fn wait_until_it_serves(&self, processes: &Processes) -> Result<()> {
        let deadline = Instant::now() + SERVING_MAX;
        block_on(async {
            let channel = Channel::new(&self.endpoint, &self.credentials)?;
            loop {
                let read = requests::get("health".into(), false);
                let Err(error) = channel.call(Method::Range, read, Keep::Head).await else {
                    return Ok(());
                };
                if !processes.alive(self.pid) || Instant::now() > deadline {
                    bail!("the member {} did not become ready: {error}", self.kind.label());
                }
                tokio::time::sleep(POLL).await;
            }
        })?
    }
}

async fn enable_authentication(endpoint: &str) -> Result<Credentials> {
    let channel = Channel::new(endpoint, &Credentials::default())?;
    let (name, password) = (USER.0.to_owned(), USER.1.to_owned());
    let user = AuthUserAddRequest { name: name.clone(), password, ..Default::default() };
    let grant = AuthUserGrantRoleRequest { user: name.clone(), role: name };
    let calls = [
        (Method::UserAdd, encode(&user)),
        (Method::UserGrantRole, encode(&grant)),
        (Method::AuthEnable, encode(&AuthEnableRequest {})),
    ];
    for (method, frame) in calls {
        let called: Result<_, CallError> = channel.call(method, frame, Keep::Head).await;
        called.with_context(|| format!("{method:?}"))?;
    }
    let user = format!("{}:{}", USER.0, USER.1);
    Ok(Credentials::default().authenticated(endpoint, &user).await?)
}

struct Files {
    ca: PathBuf,
    cert: PathBuf,
    key: PathBuf,
}

fn certificates(directory: &Path) -> Result<Files> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs().cast_signed();
    let authority = Authority::new("costs", Validity::days(now, 1))?;
    let pair = authority.issue(&Request {
        common_name: "member".to_owned(),
        sans: vec!["127.0.0.1".to_owned()],
        usage: Usage::Server,
        validity: Validity::days(now, 1),
    })?;
    let file = |name: &str| directory.join(name);
    let files = Files { ca: file("ca.pem"), cert: file("cert.pem"), key: file("key.pem") };
    std::fs::write(&files.ca, authority.cert_pem())?;
    pair.write(&files.cert, &files.key)?;
    Ok(files)
}

/// Two ports that were free a moment ago.
fn free_ports() -> Result<[u16; 2]> {
    let held = [TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?];
    Ok([held[0].local_addr()?.port(), held[1].local_addr()?.port()])
}
