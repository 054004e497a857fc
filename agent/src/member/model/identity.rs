//! Who sent a request.

use std::net::SocketAddr;
use std::sync::Arc;

use api::limits::LimitTarget;
use http::header::USER_AGENT;
use http::{HeaderMap, HeaderValue};
use transport::rpc::caller::Connection;

/// User names, certificate names and user agents are cut to this length wherever they are kept or logged.
const NAME_BYTES_MAX: usize = 256;

/// The way in which a request arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Api {
    /// The v3 API over gRPC.
    Grpc,
    /// The v3 API through the JSON gateway.
    Json,
    /// The v2 API.
    V2,
    /// The admin socket.
    Admin,
    /// No request: the cluster acted by itself.
    Cluster,
}

impl Api {
    /// The value of the `api` field in logs and responses.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Grpc => "grpc",
            Self::Json => "json",
            Self::V2 => "v2",
            Self::Admin => "admin",
            Self::Cluster => "cluster",
        }
    }
}

/// The sender of a request. It holds no credentials.
#[derive(Clone, Debug)]
pub struct ClientIdentity {
    /// The way in which the request arrived.
    pub api: Api,
    /// Set only once authentication has verified the name.
    pub user: Option<Arc<str>>,
    /// The remote address of the connection; `None` on a Unix socket.
    pub address: Option<SocketAddr>,
    certificate: Option<Arc<str>>,
    user_agent: Option<HeaderValue>,
}

impl ClientIdentity {
    /// A sender that is not authenticated yet.
    pub fn of(api: Api, connection: &Connection, headers: &HeaderMap) -> Self {
        Self {
            api,
            user: None,
            address: connection.address,
            certificate: connection.common_name.clone(),
            user_agent: headers.get(USER_AGENT).cloned(),
        }
    }

    /// The sender of changes that no client requested.
    pub fn cluster() -> Self {
        Self { api: Api::Cluster, user: None, address: None, certificate: None, user_agent: None }
    }

    /// A copy for the lifetime of a stream. A plain clone would keep the connection's read buffer alive.
    pub fn detached(&self) -> Self {
        Self { user_agent: HeaderValue::from_bytes(self.user_agent()).ok(), ..self.clone() }
    }

    /// The targets whose limits apply to this sender: its user, then its address.
    pub fn limit_targets(&self) -> impl Iterator<Item = LimitTarget> {
        let user = self.user.as_deref().map(|name| LimitTarget::User(name.to_owned()));
        user.into_iter().chain(self.address.map(|address| LimitTarget::address(address.ip())))
    }

    /// The user's name; empty if there is none.
    pub fn user_name(&self) -> &[u8] {
        cut(self.user.as_deref().map(str::as_bytes))
    }

    /// The common name of the client certificate; empty if there is none.
    pub fn certificate(&self) -> &[u8] {
        cut(self.certificate.as_deref().map(str::as_bytes))
    }

    /// The user agent, which the client chooses freely; empty if there is none.
    pub fn user_agent(&self) -> &[u8] {
        cut(self.user_agent.as_ref().map(HeaderValue::as_bytes))
    }
}

fn cut(name: Option<&[u8]>) -> &[u8] {
    name.map_or(&[], |name| &name[..name.len().min(NAME_BYTES_MAX)])
}
