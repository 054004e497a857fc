//! The values of `code` in the admin API's errors. A later release may add more.

/// The body or the query is invalid.
pub const BAD_REQUEST: &str = "bad-request";
/// The store has rejected an argument.
pub const INVALID_ARGUMENT: &str = "invalid-argument";
/// The revision is compacted or does not exist yet.
pub const OUT_OF_RANGE: &str = "out-of-range";
/// The member's release does not have this call.
pub const UNKNOWN_PATH: &str = "unknown-path";
/// There is no such member or user.
pub const NOT_FOUND: &str = "not-found";
/// The path does not accept the HTTP method.
pub const METHOD_NOT_ALLOWED: &str = "method-not-allowed";
/// The request did not arrive or complete in time.
pub const TIMEOUT: &str = "timeout";
/// The body exceeds the size limit.
pub const TOO_LARGE: &str = "too-large";
/// The only voter cannot leave or be removed.
pub const LAST_VOTER: &str = "last-voter";
/// The removal would cost the quorum.
pub const UNSAFE: &str = "unsafe";
/// Another member holds the lock.
pub const TAKEN: &str = "taken";
/// The state of the member or the store does not allow the request.
pub const FAILED_PRECONDITION: &str = "failed-precondition";
/// The quota is exceeded or the disk is full.
pub const NO_SPACE: &str = "no-space";
/// The alarm CORRUPT is active.
pub const CORRUPT: &str = "corrupt";
/// The member may not take part in raft from its new address.
pub const MOVE_REFUSED: &str = "move-refused";
/// There is no conflict between two clusters here, or the named cluster is not part of it.
pub const NO_CONFLICT: &str = "no-conflict";
/// The confirmation token has expired, or does not match the current plan.
pub const PLAN_CHANGED: &str = "plan-changed";
/// The request needs a quorum, and there is none.
pub const NO_QUORUM: &str = "no-quorum";
/// No member runs in the process.
pub const NO_MEMBER: &str = "no-member";
/// An internal error of the member.
pub const FAILED: &str = "failed";
