//! Quorate's extension of the UserChangePassword RPC (docs/design/formats/status.md).
//!
//! As in etcd, the call succeeds without effect for a user that was added with `--no-password`. A member tells a client
//! that asks; etcd ignores the request's extra field.

use api::etcdserverpb::ResponseHeader;
use prost::Message;

use crate::{Method, Request};

/// etcd's error (gRPC code `Unknown`) for a login of a user without a password.
pub const NO_PASSWORD_USER: &str =
    "auth: authentication failed, password was given for no password user";

/// An `AuthUserChangePasswordRequest` with Quorate's field. Its `Debug` output contains the password.
#[derive(Clone, PartialEq, Message)]
pub struct PasswordChangeRequest {
    /// The user.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The new password in clear text.
    #[prost(string, tag = "2")]
    pub password: String,
    /// Asks for [`PasswordChangeResponse::has_effect`].
    #[prost(bool, tag = "1100")]
    pub wants_effect: bool,
}

/// An `AuthUserChangePasswordResponse` with Quorate's field.
#[derive(Clone, PartialEq, Message)]
pub struct PasswordChangeResponse {
    /// etcd's only field.
    #[prost(message, optional, tag = "1")]
    pub header: Option<ResponseHeader>,
    /// False for a user without a password. `None` unless requested, and from etcd.
    #[prost(bool, optional, tag = "1100")]
    pub has_effect: Option<bool>,
}

impl Request for PasswordChangeRequest {
    type Response = PasswordChangeResponse;
    const METHOD: Method = Method::UserChangePassword;
    const READS: bool = false;
}
