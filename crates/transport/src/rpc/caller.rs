//! The identity that a caller presents through its connection and metadata. Authentication happens elsewhere.

use std::net::SocketAddr;
use std::sync::Arc;

use http::HeaderMap;

use crate::shedding::Steering;

/// What the connection reveals about the client.
#[derive(Clone, Debug, Default)]
pub struct Connection {
    /// The common name of the verified client certificate; empty if the certificate has none. `None` without a
    /// certificate that identifies a user.
    pub common_name: Option<Arc<str>>,
    /// The connection uses TLS.
    pub is_secure: bool,
    /// The client's address; `None` on a Unix socket.
    pub address: Option<SocketAddr>,
    /// Decides which requests a shedding server refuses.
    pub steering: Arc<Steering>,
}

/// The protocol over which a call arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry {
    /// The call arrived as gRPC.
    Grpc,
    /// As JSON over HTTP. A gateway that serves many clients must not let them authenticate with its certificate.
    Gateway,
}

/// The source of a call, for authentication.
#[derive(Clone, Copy, Debug)]
pub struct Caller<'a> {
    /// The connection on which the call arrived.
    pub connection: &'a Connection,
    /// The call's metadata.
    pub headers: &'a HeaderMap,
    /// Whether the call arrived as gRPC or through the JSON gateway.
    pub entry: Entry,
}

impl<'a> Caller<'a> {
    /// A caller that speaks gRPC.
    pub fn grpc(connection: &'a Connection, headers: &'a HeaderMap) -> Self {
        Self { connection, headers, entry: Entry::Grpc }
    }
}
