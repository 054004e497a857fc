//! Connection settings for a cluster.

use std::path::PathBuf;
use std::time::Duration;

use client::{Channel, Client, Credentials, KeepAlive, dns};
use http::HeaderValue;
use tls::{Alpn, ClientFiles, Policy};

use crate::flags::Global;
use crate::model::failure::Failure;
use crate::process::password::{self, Login};
use crate::session::Session;

/// The default timeout of a request.
const CALL_MAX: Duration = Duration::from_secs(5);

/// The endpoints, TLS settings, credentials and timeouts for connecting to a cluster.
#[derive(Clone, Debug)]
pub struct Target {
    /// Addresses or URLs of the members.
    pub endpoints: Vec<String>,
    /// The client certificate and trusted CAs.
    pub files: ClientFiles,
    /// Whether an endpoint without a scheme speaks TLS.
    pub secure: bool,
    /// The user name and password, if any.
    pub login: Option<Login>,
    /// The name and password of a v2 user, if they differ from `login`.
    pub v2_login: Option<Login>,
    /// An auth token obtained elsewhere (`--auth-jwt-token`).
    pub token: Option<String>,
    /// Timeout for connecting and authenticating.
    pub dial_max: Duration,
    /// Timeout for one call.
    pub call_max: Duration,
    /// The keepalive ping settings.
    pub keepalive: KeepAlive,
    /// Longest request that is sent.
    pub request_bytes_max: usize,
}

impl Target {
    /// Builds the settings from the global flags.
    ///
    /// # Errors
    /// When flags conflict, or SRV discovery finds no endpoints.
    pub async fn of(global: &Global) -> Result<Self, Failure> {
        let mut files = files("", &global.cert, &global.key, &global.cacert)?;
        files.skip_verify = global.insecure_skip_tls_verify;
        // etcdctl reads the list as CSV, and trims each entry.
        let listed =
            global.endpoints.iter().map(|it| it.trim().trim_matches('"').trim().to_owned());
        let mut endpoints = without_brackets(&listed.collect::<Vec<_>>());
        if !global.discovery_srv.is_empty() {
            let (domain, name) = (&global.discovery_srv, &global.discovery_srv_name);
            let found = dns::client_urls(domain, name, global.insecure_discovery).await;
            endpoints = found.map_err(|error| Failure::Other(error.to_string()))?;
            if !global.insecure_discovery {
                files.server_name = Some(domain.clone());
            }
        }
        endpoints.retain(|endpoint| !endpoint.is_empty());
        let named = files.ca.is_some() || files.cert_and_key.is_some();
        Ok(Self {
            endpoints,
            secure: named || !global.insecure_transport,
            files,
            login: password::login(&global.user, global.password.as_deref(), "Password: ")?,
            v2_login: password::login(&global.v2_user, None, "v2 Password: ")?,
            token: Some(global.auth_jwt_token.clone()).filter(|token| !token.is_empty()),
            dial_max: global.dial_timeout,
            call_max: global.command_timeout.unwrap_or(CALL_MAX),
            keepalive: KeepAlive {
                every: global.keepalive_time,
                answer_max: global.keepalive_timeout,
            },
            request_bytes_max: global.max_request_bytes,
        })
    }

    /// The same settings, restricted to one endpoint.
    #[must_use]
    pub fn at(&self, endpoint: &str) -> Self {
        Self { endpoints: vec![endpoint.to_owned()], ..self.clone() }
    }

    /// Opens a session. It connects on the first request, or immediately if it has to log in.
    ///
    /// # Errors
    /// When endpoints or certificates cannot be used, or the login fails.
    pub async fn open(&self) -> Result<Session, Failure> {
        if self.endpoints.is_empty() {
            let text = "etcdclient: no available endpoints (give --endpoints HOST:PORT)";
            return Err(Failure::Connection(text.to_owned()));
        }
        let channels = self.endpoints.iter().map(|endpoint| self.channel(endpoint));
        let client = Client::new(channels.collect::<Result<_, _>>()?);
        if let Some(token) = &self.token {
            let token = HeaderValue::from_str(token);
            let token = token.map_err(|_| {
                Failure::Arguments("--auth-jwt-token contains invalid characters".into())
            })?;
            client.add_metadata("token", &token);
        }
        let session = Session::new(client, self);
        if let Some(login) = &self.login {
            session.login(login, self.dial_max).await?;
        }
        Ok(session)
    }

    /// Whether any endpoint accepts a connection, with one attempt each.
    ///
    /// # Errors
    /// When endpoints or certificates cannot be used.
    pub async fn is_reachable(&self) -> Result<bool, Failure> {
        for endpoint in &self.endpoints {
            if self.channel(endpoint)?.connect().await.is_ok() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the connection to an endpoint uses TLS.
    pub fn is_tls(&self, endpoint: &str) -> bool {
        match canonical(endpoint).split_once("://") {
            Some((scheme, _)) => ["https", "unixs"].contains(&scheme),
            None => self.secure,
        }
    }

    fn channel(&self, endpoint: &str) -> Result<Channel, Failure> {
        let mut credentials = Credentials::default();
        if self.is_tls(endpoint) {
            let policy = Policy { alpn: vec![Alpn::H2], ..Policy::default() };
            credentials.tls =
                Some(tls::Client::open(self.files.clone(), policy).map_err(|error| {
                    Failure::Arguments(format!("{error} (see --cacert, --cert and --key)"))
                })?);
        }
        let channel = Channel::new(&canonical(endpoint), &credentials)?;
        // The gRPC proxy recognizes this user agent and lists the real members instead of itself.
        channel.add_metadata("user-agent", "quoratectl".parse().expect("a header value"));
        Ok(channel.with_connect_timeout(self.dial_max).with_keepalive(self.keepalive))
    }
}

/// The TLS files from a certificate, a key and a CA flag, whose names begin with `prefix`.
///
/// # Errors
/// When a certificate comes without its key, or a key without its certificate.
pub fn files(
    prefix: &str,
    cert: &Option<PathBuf>,
    key: &Option<PathBuf>,
    ca: &Option<PathBuf>,
) -> Result<ClientFiles, Failure> {
    for (flag, file) in [("cert", cert), ("key", key), ("cacert", ca)] {
        if file.as_ref().is_some_and(|file| file.as_os_str().is_empty()) {
            let text = format!("empty string is passed to --{prefix}{flag} option");
            return Err(Failure::Arguments(text));
        }
    }
    let shown = |file: &Option<PathBuf>| {
        file.as_ref().map(|file| file.display().to_string()).unwrap_or_default()
    };
    if cert.is_some() != key.is_some() {
        let text = "KeyFile and CertFile must both be present";
        let text = format!("{text}[key: {}, cert: {}]", shown(key), shown(cert));
        return Err(Failure::Arguments(text));
    }
    let cert_and_key = cert.clone().zip(key.clone());
    Ok(ClientFiles { ca: ca.clone(), cert_and_key, ..ClientFiles::default() })
}

/// The endpoint as etcd's client reads it: the scheme in any case, a URL without its path, `unix:PATH`, and a missing
/// host as this host.
fn canonical(endpoint: &str) -> String {
    let local = |address: &str| match address.strip_prefix(':').map(str::parse::<u16>) {
        Some(Ok(port)) => format!("127.0.0.1:{port}"),
        _ => address.to_owned(),
    };
    let (scheme, rest) = endpoint.split_once(':').unwrap_or_default();
    let scheme = scheme.to_ascii_lowercase();
    match (scheme.as_str(), rest.strip_prefix("//")) {
        ("http" | "https", Some(rest)) => {
            format!("{scheme}://{}", local(rest.split(['/', '?', '#']).next().unwrap_or(rest)))
        }
        ("unix" | "unixs", path) => format!("{scheme}://{}", path.unwrap_or(rest)),
        _ => local(endpoint),
    }
}

/// Accepts `[a,b]` as `a,b`: etcdctl's help prints its default that way, and guides use it.
fn without_brackets(endpoints: &[String]) -> Vec<String> {
    let list = endpoints.join(",");
    let is_address = |inner: &str| {
        inner.split(']').next().is_some_and(|first| first.parse::<std::net::Ipv6Addr>().is_ok())
    };
    match list.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        Some(inner) if !is_address(inner) => inner.split(',').map(str::to_owned).collect(),
        _ => endpoints.to_vec(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_are_read_as_etcds_client_reads_them() {
        for (typed, expected) in [
            ("HTTPS://a:1/v3", "https://a:1"),
            ("http://:1", "http://127.0.0.1:1"),
            (":1", "127.0.0.1:1"),
            ("unix:/run/a.sock", "unix:///run/a.sock"),
            ("unixs://a:1", "unixs://a:1"),
            ("[::1]:1", "[::1]:1"),
            ("http:1", "http:1"),
            ("a", "a"),
        ] {
            assert_eq!(canonical(typed), expected);
        }
    }

    #[test]
    fn list_brackets_are_stripped_and_ipv6_brackets_kept() {
        let plain = |list: &str| {
            without_brackets(&Vec::from_iter(list.split(',').map(str::to_owned))).join(",")
        };
        assert_eq!(plain("[http://a:1,b:2]"), "http://a:1,b:2");
        assert_eq!(plain("[[::1]:1]"), "[::1]:1");
        for list in ["[::1]:1", "[::1]", "[::1]:1,[::2]", "a:1"] {
            assert_eq!(plain(list), list);
        }
    }
}
