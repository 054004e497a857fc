//! The refusal of a v3 call that needs the v2 root role. The client repeats the call with v2's `authorization` header.

/// The message of that refusal, whose code is `PermissionDenied`.
pub const V2_ROOT_NEEDED: &str = "v2 authentication is on, so this call needs the v2 root role; use quoratectl \
    --v2-user, a client certificate of that user, or /v2/members";
