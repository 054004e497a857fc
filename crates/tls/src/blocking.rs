//! A blocking TLS client for programs without an async runtime, such as the charm's hooks and actions.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use crate::Error;
use crate::material;
use crate::provider::provider;

/// A blocking client's trusted CAs and client certificate.
#[derive(Debug, Clone)]
pub struct BlockingClient(Arc<ClientConfig>);

impl BlockingClient {
    /// Builds a client from PEM text: the CA bundle, the client certificate with its chain, and the private key.
    ///
    /// # Errors
    /// When the CA bundle, the chain or the key is invalid.
    pub fn from_pem(trust: &str, chain: &str, key: &str) -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        for authority in material::certificates(trust.as_bytes()).map_err(Error::Material)? {
            roots.add(authority).map_err(unusable)?;
        }
        let chain = material::certificates(chain.as_bytes()).map_err(Error::Material)?;
        let key = material::private_key(key.as_bytes()).map_err(Error::Material)?;
        let config = ClientConfig::builder_with_provider(provider().clone())
            .with_safe_default_protocol_versions()
            .map_err(unusable)?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain, key)
            .map_err(unusable)?;
        Ok(Self(Arc::new(config)))
    }

    /// Wraps a connected socket in TLS; the socket's timeouts still apply. The server's certificate must be valid for
    /// `host`, an IP address or DNS name. The first write performs the handshake.
    ///
    /// # Errors
    /// When `host` is neither an IP address nor a DNS name.
    pub fn connect(&self, host: &str, socket: TcpStream) -> io::Result<impl Read + Write + use<>> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let session = ClientConnection::new(self.0.clone(), name).map_err(io::Error::other)?;
        Ok(StreamOwned::new(session, socket))
    }
}

fn unusable(error: rustls::Error) -> Error {
    Error::Material(format!("the certificates cannot be used: {error}"))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::time::Duration;

    use rustls::server::WebPkiClientVerifier;
    use rustls::{ServerConfig, ServerConnection};

    use super::*;
    use crate::make::{Authority, Usage, Validity, new_key, signing_request};

    const LIMIT: Duration = Duration::from_secs(20);

    struct Site {
        authority: Authority,
        validity: Validity,
    }

    impl Site {
        fn new() -> Self {
            let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
            let validity = Validity::days(now.unwrap().as_secs().cast_signed(), 2);
            Self { authority: Authority::new("site", validity).unwrap(), validity }
        }

        fn pair(&self, usage: Usage) -> (String, String) {
            let key = new_key().unwrap();
            let request = signing_request(&key, "one", &["127.0.0.1".to_owned()]).unwrap();
            (self.authority.sign(&request, usage, self.validity).unwrap(), key)
        }

        fn client(&self) -> BlockingClient {
            let (chain, key) = self.pair(Usage::Both);
            BlockingClient::from_pem(self.authority.cert_pem(), &chain, &key).unwrap()
        }

        /// A server that accepts any client certificate issued by this test CA.
        fn server(&self) -> Arc<ServerConfig> {
            let mut roots = RootCertStore::empty();
            let authority = material::certificates(self.authority.cert_pem().as_bytes()).unwrap();
            roots.add_parsable_certificates(authority);
            let (chain, key) = self.pair(Usage::Server);
            let verifier =
                WebPkiClientVerifier::builder_with_provider(roots.into(), provider().clone());
            let config = ServerConfig::builder_with_provider(provider().clone())
                .with_safe_default_protocol_versions()
                .unwrap()
                .with_client_cert_verifier(verifier.build().unwrap())
                .with_single_cert(
                    material::certificates(chain.as_bytes()).unwrap(),
                    material::private_key(key.as_bytes()).unwrap(),
                );
            Arc::new(config.unwrap())
        }
    }

    /// Sends four bytes to a server that gives them back.
    fn echo(client: &BlockingClient, server: Arc<ServerConfig>, host: &str) -> io::Result<Vec<u8>> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let address = listener.local_addr()?;
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let (socket, _) = listener.accept().unwrap();
                socket.set_read_timeout(Some(LIMIT)).unwrap();
                let session = ServerConnection::new(server).unwrap();
                let mut stream = StreamOwned::new(session, socket);
                let mut bytes = [0; 4];
                // A rejected client delivers no data.
                if stream.read_exact(&mut bytes).is_ok() {
                    stream.write_all(&bytes).unwrap();
                    stream.conn.send_close_notify();
                    stream.flush().unwrap();
                }
            });
            let socket = TcpStream::connect(address)?;
            socket.set_read_timeout(Some(LIMIT))?;
            let mut stream = client.connect(host, socket)?;
            stream.write_all(b"ping")?;
            let mut bytes = Vec::new();
            stream.read_to_end(&mut bytes)?;
            Ok(bytes)
        })
    }

    #[test]
    fn client_is_accepted_by_a_server_that_trusts_its_ca() {
        let (site, other) = (Site::new(), Site::new());
        assert_eq!(echo(&site.client(), site.server(), "127.0.0.1").unwrap(), b"ping");
        assert!(echo(&other.client(), site.server(), "127.0.0.1").is_err());
    }

    #[test]
    fn client_rejects_an_unexpected_server() {
        let site = Site::new();
        assert!(echo(&site.client(), site.server(), "127.0.0.2").is_err());
    }

    #[test]
    fn invalid_certificate_is_rejected() {
        let site = Site::new();
        let (chain, key) = site.pair(Usage::Client);
        let trust = site.authority.cert_pem();
        for (trust, chain, key) in
            [("", &chain[..], &key[..]), (trust, "x", &key), (trust, &chain, "x")]
        {
            assert!(BlockingClient::from_pem(trust, chain, key).is_err());
        }
    }
}
