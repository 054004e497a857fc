//! The kinds of callers, and the rules that each satisfies.

use crate::access::table::{Protocol, Rule};

/// In both APIs, `root` has the root role, `app` may use the test's keys and `idle` has no role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Caller {
    Anonymous,
    InvalidToken,
    /// The token of a v3 user.
    Token(&'static str),
    /// The name and password of a v2 user.
    Basic(&'static str),
    /// The v2 root's name with the v3 root's password.
    WrongPassword,
    /// A certificate of the client CA with this common name.
    Certificate(&'static str),
    /// A certificate of the peer CA with the common name `root`.
    PeerCertificate,
}

impl Caller {
    /// Root comes first, so that a proxy that caches its responses is caught serving them to others.
    pub const ALL: [Self; 13] = [
        Self::Token("root"),
        Self::Token("app"),
        Self::Token("idle"),
        Self::Basic("root"),
        Self::Basic("app"),
        Self::Basic("idle"),
        Self::Certificate("root"),
        Self::Certificate("app"),
        Self::Certificate("unknown"),
        Self::PeerCertificate,
        Self::WrongPassword,
        Self::InvalidToken,
        Self::Anonymous,
    ];

    pub fn common_name(self) -> Option<&'static str> {
        if let Self::Certificate(name) = self { Some(name) } else { None }
    }

    pub fn is_permitted(self, rule: Rule, protocol: Protocol) -> bool {
        let (v3_user, v2_user) = match (self, protocol) {
            // The JSON gateway takes no user from a certificate.
            (Self::Certificate(_), Protocol::Json) => ("", ""),
            (Self::Certificate(name), Protocol::Grpc) => (name, name),
            (Self::Token(name), _) => (name, ""),
            (Self::Basic(name) | Self::Certificate(name), _) => ("", name),
            _ => ("", ""),
        };
        match rule {
            Rule::Public => true,
            Rule::AnyUser => matches!(v3_user, "root" | "app" | "idle"),
            Rule::Owner => matches!(v3_user, "root" | "app"),
            Rule::Root => v3_user == "root",
            Rule::V2Owner => matches!(v2_user, "root" | "app"),
            Rule::V2Root => v2_user == "root",
            Rule::AdminSocket => false,
        }
    }
}
