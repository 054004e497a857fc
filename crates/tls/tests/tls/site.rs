//! Test fixture: a directory with a CA and its certificates, and in-memory handshakes.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use tempfile::TempDir;
use tls::make::{Authority, Pair, Request, Usage, Validity};
use tls::{
    Accepted, Client, ClientAuth, ClientFiles, ClientStream, HandshakeError, Policy, Server,
    ServerFiles,
};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, duplex};

/// Longer than any handshake's flight, so that neither side waits for the other to read.
const PIPE_BYTES: usize = 1 << 16;

pub(crate) fn now() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs().try_into().unwrap()
}

pub(crate) fn authority(name: &str) -> Authority {
    Authority::new(name, Validity::days(now(), 30)).unwrap()
}

/// Issues a certificate and key for `name` that are also valid for localhost.
pub(crate) fn pair(authority: &Authority, name: &str, usage: Usage) -> Pair {
    pair_valid(authority, name, usage, Validity::days(now(), 10))
}

pub(crate) fn pair_valid(
    authority: &Authority,
    name: &str,
    usage: Usage,
    validity: Validity,
) -> Pair {
    let sans = vec![format!("{name}.example"), "localhost".to_owned(), "127.0.0.1".to_owned()];
    authority.issue(&Request { common_name: name.to_owned(), sans, usage, validity }).unwrap()
}

pub(crate) struct Site {
    directory: TempDir,
    pub(crate) authority: Authority,
}

impl Site {
    /// With `ca.pem`, a server's pair `server` and a client's pair `client`.
    pub(crate) fn new() -> Self {
        let site = Self { directory: tempfile::tempdir().unwrap(), authority: authority("first") };
        site.write("ca.pem", site.authority.cert_pem());
        site.install("server", &pair(&site.authority, "server", Usage::Server));
        site.install("client", &pair(&site.authority, "client", Usage::Client));
        site
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.path(name);
        fs::write(&path, content).unwrap();
        path
    }

    /// Writes a pair as `<name>.pem` and `<name>.key`.
    pub(crate) fn install(&self, name: &str, pair: &Pair) -> (PathBuf, PathBuf) {
        let (cert, key) = (self.path(&format!("{name}.pem")), self.path(&format!("{name}.key")));
        pair.write(&cert, &key).unwrap();
        (cert, key)
    }

    /// Server files that require client certificates from the site's CA.
    pub(crate) fn server_files(&self) -> ServerFiles {
        ServerFiles {
            cert: self.path("server.pem"),
            key: self.path("server.key"),
            client_ca: Some(self.path("ca.pem")),
            crl: None,
            client_auth: ClientAuth::Required,
        }
    }

    /// Client files that present the client certificate and trust the site's CA.
    pub(crate) fn client_files(&self) -> ClientFiles {
        ClientFiles {
            ca: Some(self.path("ca.pem")),
            cert_and_key: Some((self.path("client.pem"), self.path("client.key"))),
            ..ClientFiles::default()
        }
    }

    pub(crate) fn server(&self) -> Server {
        Server::open(self.server_files(), Policy::default()).unwrap()
    }

    pub(crate) fn client(&self) -> Client {
        Client::open(self.client_files(), Policy::default()).unwrap()
    }
}

/// Both ends after a handshake in memory.
pub(crate) type Ends = (
    Result<Accepted<DuplexStream>, HandshakeError>,
    Result<ClientStream<DuplexStream>, HandshakeError>,
);

pub(crate) async fn shake(server: &Server, client: &Client) -> Ends {
    shake_as(server, client, "localhost").await
}

pub(crate) async fn shake_as(server: &Server, client: &Client, host: &str) -> Ends {
    let (near, far) = duplex(PIPE_BYTES);
    tokio::join!(server.accept(near), client.connect(host, far))
}

/// A handshake that must succeed.
pub(crate) async fn joined(
    server: &Server,
    client: &Client,
) -> (Accepted<DuplexStream>, ClientStream<DuplexStream>) {
    let (accepted, connected) = shake(server, client).await;
    (accepted.unwrap(), connected.unwrap())
}

/// Sends bytes in both directions.
pub(crate) async fn talk(
    accepted: &mut Accepted<DuplexStream>,
    connected: &mut (impl AsyncRead + AsyncWrite + Unpin),
) {
    let mut bytes = [0; 5];
    connected.write_all(b"there").await.unwrap();
    connected.flush().await.unwrap();
    accepted.stream.read_exact(&mut bytes).await.unwrap();
    assert_eq!(&bytes, b"there");
    accepted.stream.write_all(b"again").await.unwrap();
    accepted.stream.flush().await.unwrap();
    connected.read_exact(&mut bytes).await.unwrap();
    assert_eq!(&bytes, b"again");
}

/// Returns the reason why the server rejected the client.
pub(crate) async fn refusal(server: &Server, client: &Client) -> String {
    let before = server.refused();
    let why = shake(server, client).await.0.unwrap_err();
    assert_eq!(server.refused(), before + 1, "a refusal is counted");
    why.to_string()
}
