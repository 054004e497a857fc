//! Certificates, origins, tokens and passwords.

use super::Status::{Ignored, Works};
use super::{COUNT, Flag, Kind};

// etcd uses these flags to connect to itself for its JSON gateway.
const NO_CONNECTIONS: &str = "a member never connects to client URLs";

#[rustfmt::skip]
pub(super) const SECURITY: &[Flag] = &[
    Flag::new("cert-file", Kind::Text, "", Works,
        "TLS server certificate for client connections."),
    Flag::new("key-file", Kind::Text, "", Works,
        "Private key for --cert-file."),
    Flag::new("client-cert-auth", Kind::Bool, "false", Works,
        "Require a TLS client certificate from clients (mTLS)."),
    Flag::new("client-cert-file", Kind::Text, "", Ignored(NO_CONNECTIONS),
        "TLS client certificate for this member's connections to client URLs."),
    Flag::new("client-key-file", Kind::Text, "", Ignored(NO_CONNECTIONS),
        "Private key for --client-cert-file."),
    Flag::new("client-crl-file", Kind::Text, "", Works,
        "Certificate revocation list (CRL) for client certificates."),
    Flag::new("client-cert-allowed-hostname", Kind::List, "", Works,
        "Allowed host names: a client certificate must have one of them as a SAN."),
    Flag::new("trusted-ca-file", Kind::Text, "", Works,
        "CA certificates for verifying client certificates."),
    Flag::new("auto-tls", Kind::Bool, "false", Works,
        "Generate a self-signed certificate for client connections at startup."),
    Flag::new("peer-cert-file", Kind::Text, "", Works,
        "TLS certificate for peer connections."),
    Flag::new("peer-key-file", Kind::Text, "", Works,
        "Private key for --peer-cert-file."),
    Flag::new("peer-client-cert-auth", Kind::Bool, "false", Works,
        "Require a TLS client certificate from peers (mTLS)."),
    Flag::new("peer-client-cert-file", Kind::Text, "", Works,
        "TLS client certificate for outgoing peer connections."),
    Flag::new("peer-client-key-file", Kind::Text, "", Works,
        "Private key for --peer-client-cert-file."),
    Flag::new("peer-trusted-ca-file", Kind::Text, "", Works,
        "CA certificates for verifying peer certificates."),
    Flag::new("peer-cert-allowed-cn", Kind::List, "", Works,
        "Allowed common names (CN): a peer certificate must have one of them."),
    Flag::new("peer-cert-allowed-hostname", Kind::List, "", Works,
        "Allowed host names: a peer certificate must have one of them as a SAN."),
    Flag::new("peer-auto-tls", Kind::Bool, "false", Works,
        "Generate a self-signed certificate for peer connections at startup."),
    Flag::new("peer-crl-file", Kind::Text, "", Works,
        "Certificate revocation list (CRL) for peer certificates."),
    Flag::new("peer-skip-client-san-verification", Kind::Bool, "false", Works,
        "Do not check the SANs of a peer's client certificate against the peer's address."),
    Flag::new("self-signed-cert-validity", COUNT, "1", Works,
        "Validity of generated self-signed certificates, in years."),
    Flag::new("cipher-suites", Kind::List, "", Works,
        "Allowed TLS cipher suites; empty means the defaults."),
    Flag::new("tls-min-version", Kind::Choice(&["TLS1.2", "TLS1.3"]), "TLS1.2", Works,
        "Minimum TLS version."),
    Flag::new("tls-max-version", Kind::Choice(&["", "TLS1.2", "TLS1.3"]), "", Works,
        "Maximum TLS version; empty means the newest supported."),
    Flag::new("cors", Kind::List, "", Works,
        "Origins allowed to call the HTTP API (CORS); * allows all. By default all are allowed with \
         authentication, and none without."),
    Flag::new("host-whitelist", Kind::List, "*", Works,
        "Host names allowed in HTTP requests; * allows all."),
];

#[rustfmt::skip]
pub(super) const AUTH: &[Flag] = &[
    Flag::new("auth-token", Kind::Text, "simple", Works,
        "Type of auth token: simple, or \
         jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>."),
    Flag::new("bcrypt-cost", COUNT, "10", Works,
        "The bcrypt cost factor for hashing passwords."),
    Flag::new("auth-token-ttl", COUNT, "300", Works,
        "Seconds after which an unused simple token expires; 0 means 300."),
];
