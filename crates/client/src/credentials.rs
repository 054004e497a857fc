//! Client credentials: TLS certificates and an auth token.

use std::fmt;
use std::path::PathBuf;

use api::etcdserverpb::{AuthenticateRequest, AuthenticateResponse};
use http::header::HeaderValue;
use prost::Message as _;
use tls::{Alpn, Client, ClientFiles, Policy};

use crate::{Channel, Keep, Method, SetupError, encode};

/// The TLS settings for every connection and the token for every call.
#[derive(Clone, Debug, Default)]
pub struct Credentials {
    /// The TLS configuration, with an optional client certificate; `None` for plaintext.
    pub tls: Option<Client>,
    /// The metadata `token` of every call.
    pub token: Option<HeaderValue>,
}

impl Credentials {
    /// TLS credentials with the CA certificates in `ca` and an optional client certificate and key.
    ///
    /// # Errors
    /// When a file cannot be used.
    pub fn with_tls(
        ca: PathBuf,
        cert_and_key: Option<(PathBuf, PathBuf)>,
    ) -> Result<Self, SetupError> {
        let files = ClientFiles { ca: Some(ca), cert_and_key, ..ClientFiles::default() };
        let policy = Policy { alpn: vec![Alpn::H2], ..Policy::default() };
        Ok(Self { tls: Some(Client::open(files, policy)?), token: None })
    }

    /// Authenticates as `user` (`name:password`) and returns these credentials with the token added.
    ///
    /// # Errors
    /// When the server does not issue a token.
    pub async fn authenticated(mut self, endpoint: &str, user: &str) -> Result<Self, SetupError> {
        let (name, password) =
            user.split_once(':').ok_or_else(|| given("expected name:password"))?;
        let request = AuthenticateRequest { name: name.into(), password: password.into() };
        let channel = Channel::new(endpoint, &self)?;
        let reply = channel.call(Method::Authenticate, encode(&request), Keep::Whole).await?;
        let token = AuthenticateResponse::decode(reply.message).ok().map(|answer| answer.token);
        let token = token.filter(|token| !token.is_empty());
        let token = token.and_then(|token| HeaderValue::from_str(&token).ok());
        self.token =
            Some(token.ok_or_else(|| given(format!("{endpoint} returned no auth token")))?);
        Ok(self)
    }

    /// Parses an endpoint into its HTTP scheme and address.
    ///
    /// # Errors
    /// When the scheme is unknown, or does not match whether these credentials use TLS.
    pub(crate) fn address(&self, endpoint: &str) -> Result<(&'static str, Address), SetupError> {
        let plain = if self.tls.is_some() { "https" } else { "http" };
        let (scheme, rest) = endpoint.split_once("://").unwrap_or((plain, endpoint));
        let (scheme, address) = match scheme {
            "http" => ("http", Address::host(rest)),
            "https" => ("https", Address::host(rest)),
            "unix" => ("http", Address::Socket(rest.into())),
            "unixs" => ("https", Address::Socket(rest.into())),
            _ => {
                let schemes = "host:port, http://, https://, unix:// or unixs://";
                return Err(given(format!("endpoint {endpoint:?} is not {schemes}")));
            }
        };
        if (scheme == "https") != self.tls.is_some() {
            let text =
                format!("endpoint {endpoint}: https requires --cacert, and http does not allow it");
            return Err(given(text));
        }
        Ok((scheme, address))
    }
}

/// Where a member listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Address {
    /// `host:port`.
    Host(String),
    /// A unix socket.
    Socket(PathBuf),
}

impl Address {
    fn host(address: &str) -> Self {
        Self::Host(address.trim_end_matches('/').to_owned())
    }

    /// The request's `:authority`; `localhost` for a Unix socket.
    pub(crate) fn authority(&self) -> &str {
        match self {
            Self::Host(address) => address,
            Self::Socket(_) => "localhost",
        }
    }

    /// The name that the server certificate must match. For a Unix socket this is the file name, as in etcd.
    pub(crate) fn server_name(&self) -> &str {
        match self {
            Self::Host(address) => address
                .rsplit_once(':')
                .map_or(&**address, |(host, _)| host)
                .trim_matches(['[', ']']),
            Self::Socket(path) => {
                path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
            }
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Host(address) => f.write_str(address),
            Self::Socket(path) => write!(f, "{}", path.display()),
        }
    }
}

fn given(text: impl Into<String>) -> SetupError {
    SetupError::Given(text.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoint_without_a_scheme_follows_the_credentials() {
        let plain = Credentials::default();
        let host = ("http", Address::Host("a:1".to_owned()));
        assert_eq!(plain.address("a:1").unwrap(), host);
        assert_eq!(plain.address("http://a:1/").unwrap(), host);
        let (_, socket) = plain.address("unix:///run/a.sock").unwrap();
        assert_eq!((socket.authority(), socket.server_name()), ("localhost", "a.sock"));
        assert!(plain.address("https://a:1").is_err());
        assert!(plain.address("ftp://a:1").is_err());
    }
}
