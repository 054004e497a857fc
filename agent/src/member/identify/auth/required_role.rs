//! The role that each method requires, regardless of the request message.

use transport::rpc::method::Method;

/// The role that a client must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequiredRole {
    /// No role and no valid token are required.
    Public,
    /// Depends on the keys, leases or names in the message; the handler checks.
    PerMessage,
    /// A user that exists.
    AnyUser,
    /// A user with the root role.
    Root,
}

impl RequiredRole {
    /// Every method is named, so that a new one cannot be open by oversight (CVE-2026-33413).
    pub(super) fn of(method: Method) -> Self {
        match method {
            Method::Authenticate
            | Method::AuthStatus
            | Method::HealthCheck
            | Method::HealthList
            | Method::HealthWatch => Self::Public,
            // A stream opens without a valid token; each create request is rejected separately.
            Method::Watch => Self::Public,
            // The handler checks v2 credentials.
            Method::UsageV2 => Self::Public,
            Method::Range
            | Method::Usage
            | Method::RangeStream
            | Method::Put
            | Method::DeleteRange
            | Method::Txn
            | Method::LeaseRevoke
            | Method::LeaseKeepAlive
            | Method::LeaseTimeToLive
            | Method::LeaseLeases
            | Method::UserGet
            | Method::RoleGet
            | Method::Lock
            | Method::Unlock
            | Method::ElectionCampaign
            | Method::ElectionProclaim
            | Method::ElectionLeader
            | Method::ElectionResign
            | Method::ElectionObserve => Self::PerMessage,
            Method::LeaseGrant | Method::MemberList | Method::Status | Method::Alarm => {
                Self::AnyUser
            }
            Method::Compact
            | Method::Top
            | Method::LimitSet
            | Method::LimitRemove
            | Method::LimitList
            | Method::MemberAdd
            | Method::MemberRemove
            | Method::MemberUpdate
            | Method::MemberPromote
            | Method::Defragment
            | Method::Hash
            | Method::HashKv
            | Method::Snapshot
            | Method::MoveLeader
            | Method::Downgrade
            | Method::AuthEnable
            | Method::AuthDisable
            | Method::UserAdd
            | Method::UserList
            | Method::UserDelete
            | Method::UserChangePassword
            | Method::UserGrantRole
            | Method::UserRevokeRole
            | Method::RoleAdd
            | Method::RoleList
            | Method::RoleDelete
            | Method::RoleGrantPermission
            | Method::RoleRevokePermission => Self::Root,
        }
    }
}
