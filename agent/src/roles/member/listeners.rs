//! Opens all of a member's listeners with their accept policies.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::sync::Arc;

use anyhow::Context;
use raft::PeerListener;

use crate::config::{Config, Url};
use crate::member::identify::certificates::Certificates;
use crate::roles::bind::{self, BoundSocket, CLIENTS, PEERS};
use transport::listener::{Listener, Port};

/// The mode of a new data directory, the same as when the member creates it.
const PRIVATE: u32 = 0o700;

/// Creates the data directory if a unix socket is to be in it, because sockets are opened before storage.
///
/// # Errors
/// One line that names the directory.
pub fn create_socket_directory(config: &Config) -> anyhow::Result<()> {
    let urls = &config.urls;
    let listening = urls.listen_client.iter().chain(&urls.listen_client_http);
    let listening = listening.chain(&urls.listen_peer);
    let mut paths = listening.filter_map(Url::socket_path).chain(config.admin_socket.as_deref());
    if !paths.any(|path| path.parent() == Some(config.data_dir.as_path())) {
        return Ok(());
    }
    let made = DirBuilder::new().recursive(true).mode(PRIVATE).create(&config.data_dir);
    made.with_context(|| format!("cannot create the data directory {}", config.data_dir.display()))
}

/// The open sockets of a member.
#[derive(Debug)]
pub struct Sockets {
    /// Client listeners with their port kinds, in configuration order.
    pub clients: Vec<(Port, Listener)>,
    /// The listeners for peer connections.
    pub peers: Vec<PeerListener>,
    /// The TLS certificates and trusted CAs of these listeners.
    pub certificates: Arc<Certificates>,
}

impl Sockets {
    /// Binds all sockets and then loads the certificates, so that nothing is written until every bind
    /// succeeded.
    ///
    /// # Errors
    /// One line that names the URL, or the flag and its file.
    pub async fn open(config: &Config) -> anyhow::Result<Self> {
        let urls = &config.urls;
        let clients = bind::open(CLIENTS, &urls.listen_client, urls).await?;
        let http = bind::open(CLIENTS, &urls.listen_client_http, urls).await?;
        let metrics = bind::open(CLIENTS, &urls.listen_metrics, urls).await?;
        let peers = bind::open(PEERS, &urls.listen_peer, urls).await?;

        let certificates = Certificates::open(&config.certificates)?;
        let names_users = config.certificates.client.as_ref().is_some_and(|side| side.names_users);
        let checks_origin =
            config.certificates.peer.as_ref().is_some_and(|side| side.checks_origin);
        let names_of: raft::ReverseLookup = |address| Box::pin(client::dns::names_of(address));
        let origin_check = checks_origin.then_some(names_of);

        let listener = |port: Port, bound: BoundSocket<'_>| -> anyhow::Result<_> {
            let door = bound.door(&certificates, port.as_str())?;
            Ok((port, Listener { socket: bound.socket, door, names_users }))
        };
        let serves_http = if http.is_empty() { Port::Clients } else { Port::Grpc };
        let clients = clients.into_iter().map(|bound| listener(serves_http, bound));
        let http = http.into_iter().map(|bound| listener(Port::Http, bound));
        let metrics = metrics.into_iter().map(|bound| listener(Port::Metrics, bound));
        let clients = clients.chain(http).chain(metrics).collect::<anyhow::Result<_>>()?;
        let peers = peers.into_iter().map(|bound| {
            let door = bound.door(&certificates, "peers")?;
            Ok(PeerListener { socket: bound.socket, door, origin_check })
        });
        let peers = peers.collect::<anyhow::Result<_>>()?;
        Ok(Self { clients, peers, certificates })
    }
}
