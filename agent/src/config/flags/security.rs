//! Certificates, origins, tokens and passwords.

use super::Status::{Ignored, Works};
use super::{COUNT, Flag, Kind};

// etcd uses these flags to connect to itself for its JSON gateway.
const NO_CONNECTIONS: &str = "a member here makes no connections to client addresses";

#[rustfmt::skip]
pub(super) const SECURITY: &[Flag] = &[
    Flag::new("cert-file", Kind::Text, "", Works,
        "Certificate shown to clients."),
    Flag::new("key-file", Kind::Text, "", Works,
        "Key of the certificate shown to clients."),
    Flag::new("client-cert-auth", Kind::Bool, "false", Works,
        "Require a certificate from clients."),
    Flag::new("client-cert-file", Kind::Text, "", Ignored(NO_CONNECTIONS),
        "Certificate this member shows as a client of client addresses."),
    Flag::new("client-key-file", Kind::Text, "", Ignored(NO_CONNECTIONS),
        "Key of --client-cert-file."),
    Flag::new("client-crl-file", Kind::Text, "", Works,
        "Client certificates that were revoked."),
    Flag::new("client-cert-allowed-hostname", Kind::List, "", Works,
        "Names a client certificate must carry one of."),
    Flag::new("trusted-ca-file", Kind::Text, "", Works,
        "Authorities that may vouch for clients."),
    Flag::new("auto-tls", Kind::Bool, "false", Works,
        "Make a certificate for clients at the start."),
    Flag::new("peer-cert-file", Kind::Text, "", Works,
        "Certificate shown to other members."),
    Flag::new("peer-key-file", Kind::Text, "", Works,
        "Key of the certificate shown to other members."),
    Flag::new("peer-client-cert-auth", Kind::Bool, "false", Works,
        "Require a certificate from other members."),
    Flag::new("peer-client-cert-file", Kind::Text, "", Works,
        "Certificate shown when connecting to other members."),
    Flag::new("peer-client-key-file", Kind::Text, "", Works,
        "Key of --peer-client-cert-file."),
    Flag::new("peer-trusted-ca-file", Kind::Text, "", Works,
        "Authorities that may vouch for other members."),
    Flag::new("peer-cert-allowed-cn", Kind::List, "", Works,
        "Common names a peer certificate must carry one of."),
    Flag::new("peer-cert-allowed-hostname", Kind::List, "", Works,
        "Host names a peer certificate must carry one of."),
    Flag::new("peer-auto-tls", Kind::Bool, "false", Works,
        "Make a certificate for peers at the start."),
    Flag::new("peer-crl-file", Kind::Text, "", Works,
        "Peer certificates that were revoked."),
    Flag::new("peer-skip-client-san-verification", Kind::Bool, "false", Works,
        "Do not compare the names in a peer certificate with its address."),
    Flag::new("self-signed-cert-validity", COUNT, "1", Works,
        "Years a certificate made at the start is valid."),
    Flag::new("cipher-suites", Kind::List, "", Works,
        "Cipher suites to allow; empty means the usual ones."),
    Flag::new("tls-min-version", Kind::Choice(&["TLS1.2", "TLS1.3"]), "TLS1.2", Works,
        "Oldest TLS version to speak."),
    Flag::new("tls-max-version", Kind::Choice(&["", "TLS1.2", "TLS1.3"]), "", Works,
        "Newest TLS version to speak; empty means the newest there is."),
    Flag::new("cors", Kind::List, "*", Works,
        "Web origins that may call the HTTP API; * means all."),
    Flag::new("host-whitelist", Kind::List, "*", Works,
        "Host names HTTP requests may be addressed to; * means all."),
];

#[rustfmt::skip]
pub(super) const AUTH: &[Flag] = &[
    Flag::new("auth-token", Kind::Text, "simple", Works,
        "Tokens handed out at login: simple, or jwt,sign-method=<method>,priv-key=<file>,\
         pub-key=<file>,ttl=<duration>."),
    Flag::new("bcrypt-cost", COUNT, "10", Works,
        "How expensive it is to check a password."),
    Flag::new("auth-token-ttl", COUNT, "300", Works,
        "Seconds an unused simple token lives; 0 means 300."),
];
