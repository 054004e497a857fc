//! Errors of SRV lookups. Each message is one line and includes its cause.

use std::net::SocketAddr;
use std::{fmt, io};

use simple_dns::{RCODE, SimpleDnsError};

/// Why a domain's SRV records yield no client URL.
#[derive(Debug)]
pub struct NoClientUrls {
    /// The failed lookups, that of the TLS service first.
    pub lookups: Vec<LookupError>,
    /// Whether the service without TLS was looked up too.
    pub accepts_plain: bool,
}

impl fmt::Display for NoClientUrls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut reasons: Vec<String> = self.lookups.iter().map(ToString::to_string).collect();
        if !self.accepts_plain {
            reasons.push("endpoints without TLS require --insecure-discovery".to_owned());
        }
        f.write_str(&reasons.join("; "))
    }
}

impl std::error::Error for NoClientUrls {}

/// Why the lookup of one service found no SRV records.
#[derive(Debug, thiserror::Error)]
pub enum LookupError {
    /// The domain states that it does not offer the service (RFC 2782).
    #[error("{name}: the service is declared unavailable (target \".\")")]
    Unavailable {
        /// The name whose records all have the target `.`.
        name: String,
    },
    /// No name from the search list has records.
    #[error("{}: {cause}", .candidates.join(", "))]
    NotFound {
        /// The queried names, in order.
        candidates: Vec<String>,
        /// The first name server failure or, without one, the last negative response.
        cause: ResolveError,
    },
}

/// Why one fully qualified name was not resolved.
#[derive(Debug, thiserror::Error)]
pub enum ResolveError {
    /// The response code is NXDOMAIN.
    #[error("no such name")]
    NoSuchName,
    /// The name exists but has no records of the queried type.
    #[error("no SRV records")]
    NoRecords,
    /// No query was sent.
    #[error("no name server is configured")]
    NoServer,
    /// Every attempt failed, the last one by timeout.
    #[error("name server {server} does not respond")]
    TimedOut {
        /// The server of the last attempt.
        server: SocketAddr,
    },
    /// Every attempt failed, the last one before its timeout.
    #[error("name server {server}: {cause}")]
    Query {
        /// The server of the last attempt.
        server: SocketAddr,
        /// The failure of the last attempt.
        cause: QueryError,
    },
}

/// Why one query to one name server got no definite response.
#[derive(Debug, thiserror::Error)]
pub enum QueryError {
    /// The query cannot be encoded, for example because the name is invalid.
    #[error("{0}")]
    Encode(SimpleDnsError),
    /// The UDP or TCP socket failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The response has the query's ID but cannot be parsed.
    #[error("malformed response: {0}")]
    Malformed(SimpleDnsError),
    /// The response code is neither NOERROR nor NXDOMAIN.
    #[error("response code {0:?}")]
    ResponseCode(RCODE),
    /// The response over TCP is truncated or belongs to another query.
    #[error("the response does not match the query")]
    Mismatch,
}
