//! What an audit line says about a request, apart from its caller and its result.

use std::collections::BTreeSet;
use std::fmt::{Display, Write};

use api::limits::LimitValues;
use bytes::Bytes;
use client::audit::KeyAction;
use client::limits::{LimitUsage, TargetName};
use client::redact::hide_passwords;
use store::AuthOp;
use store::v2::Path;
use transport::rpc::method::Method;

/// Longer keys are cut.
pub(crate) const KEY_BYTES_MAX: usize = 1024;

/// A target stops growing at this length. One admin request can hold hundreds of changes.
pub(crate) const TARGET_BYTES_MAX: usize = 2048;

/// Decides whether a request is logged. A refused request is logged whatever its class.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AuditClass {
    /// Health checks, status and lease renewals, which are never logged.
    #[default]
    Routine,
    /// Logged with `--audit-log-reads`, subject to the filters.
    Read,
    /// A change of keys or leases, which is logged subject to the filters.
    Write,
    /// A snapshot, or a change of users, roles, members or the cluster's state, which is always logged.
    Administration,
}

/// The subject of an audit line.
#[derive(Debug, Default)]
pub struct AuditEvent {
    /// Decides whether the event is logged.
    pub class: AuditClass,
    /// The users, roles, members or leases concerned. Not escaped yet.
    pub target: String,
    /// The keys and ranges concerned.
    pub keys: Vec<KeyOperation>,
    /// The keys of revoked leases, as the store returned them. They join `keys` only on the thread that encodes them.
    pub revoked_keys: Vec<BTreeSet<Box<[u8]>>>,
    /// More keys are concerned than `keys` names, so the prefix filter must keep the event.
    pub has_unnamed_keys: bool,
    /// The revision or v2 index after the write, if the write was applied.
    pub revision: Option<i64>,
}

/// An operation on one key or range.
#[derive(Debug)]
pub struct KeyOperation {
    /// What is done.
    pub action: KeyAction,
    /// The key, or the start of the range.
    pub key: Bytes,
    /// As in etcd's requests: empty for one key, and a zero byte for no end.
    pub range_end: Bytes,
    /// The number of keys that were deleted, if known.
    pub deleted: Option<i64>,
}

impl AuditClass {
    /// Every method is named, so that a new one cannot go unlogged by oversight.
    pub fn of(method: Method) -> Self {
        match method {
            Method::HealthCheck
            | Method::HealthList
            | Method::HealthWatch
            | Method::Status
            | Method::AuthStatus
            | Method::MemberList
            | Method::LeaseKeepAlive
            | Method::LimitList
            | Method::Top => Self::Routine,
            // Each watcher of the stream is logged as a read of its own.
            Method::Watch => Self::Routine,
            Method::Range
            | Method::RangeStream
            | Method::LeaseTimeToLive
            | Method::LeaseLeases
            | Method::Hash
            | Method::HashKv
            | Method::Authenticate
            | Method::UserGet
            | Method::UserList
            | Method::RoleGet
            | Method::RoleList
            | Method::ElectionLeader
            | Method::ElectionObserve
            | Method::Usage
            | Method::UsageV2 => Self::Read,
            Method::Put
            | Method::Txn
            | Method::DeleteRange
            | Method::LeaseGrant
            | Method::LeaseRevoke
            | Method::Lock
            | Method::Unlock
            | Method::ElectionCampaign
            | Method::ElectionProclaim
            | Method::ElectionResign => Self::Write,
            Method::Compact
            | Method::MemberAdd
            | Method::MemberRemove
            | Method::MemberUpdate
            | Method::MemberPromote
            | Method::Alarm
            | Method::Defragment
            | Method::Snapshot
            | Method::MoveLeader
            | Method::Downgrade
            | Method::LimitSet
            | Method::LimitRemove
            | Method::AuthEnable
            | Method::AuthDisable
            | Method::UserAdd
            | Method::UserDelete
            | Method::UserChangePassword
            | Method::UserGrantRole
            | Method::UserRevokeRole
            | Method::RoleAdd
            | Method::RoleDelete
            | Method::RoleGrantPermission
            | Method::RoleRevokePermission => Self::Administration,
        }
    }
}

impl AuditEvent {
    /// Adds to the target, for example the `kind` "user" with its `name`. Hides the password of a URL.
    pub fn add_target(&mut self, kind: &str, name: impl Display) {
        if self.target.len() < TARGET_BYTES_MAX {
            let separator = if self.target.is_empty() { "" } else { ", " };
            write!(self.target, "{separator}{kind} {}", hide_passwords(&name.to_string()))
                .expect("writing to a string cannot fail");
        }
    }

    /// Adds the key or range of a permission to the target.
    pub fn add_target_range(&mut self, key: &[u8], range_end: &[u8]) {
        self.add_target("key", String::from_utf8_lossy(key));
        if !range_end.is_empty() {
            self.add_target("range end", String::from_utf8_lossy(range_end));
        }
    }

    /// Adds a change of users or roles to the target, without its password hash.
    pub fn add_auth_change(&mut self, change: &AuthOp) {
        match change {
            AuthOp::Enable => self.add_target("enable", "authentication"),
            AuthOp::Disable => self.add_target("disable", "authentication"),
            AuthOp::UserAdd { name, .. } => self.add_target("add user", name),
            AuthOp::UserDelete { name } => self.add_target("delete user", name),
            AuthOp::UserChangePassword { name, .. } => self.add_target("change password of", name),
            AuthOp::UserGrantRole { user, role } => {
                self.add_target("grant role", format_args!("{role} to {user}"))
            }
            AuthOp::UserRevokeRole { user, role } => {
                self.add_target("revoke role", format_args!("{role} from {user}"))
            }
            AuthOp::RoleAdd { name } => self.add_target("add role", name),
            AuthOp::RoleDelete { name } => self.add_target("delete role", name),
            AuthOp::RoleGrantPermission { role, permission } => {
                self.add_target("grant permission to", role);
                permission.iter().for_each(|it| self.add_target_range(&it.key, &it.range_end));
            }
            AuthOp::RoleRevokePermission { role, key, range_end } => {
                self.add_target("revoke permission from", role);
                self.add_target_range(key, range_end);
            }
            AuthOp::Authenticate { name, .. } => self.add_target("user", name),
        }
    }

    /// Adds a limit and those of its `values` that are set to the target.
    pub fn add_limit(&mut self, target: &TargetName, values: LimitValues) {
        self.add_target(&target.kind, String::from_utf8_lossy(&target.name));
        for (name, allowed, _) in LimitUsage::default().against(values) {
            self.add_target(name, allowed);
        }
        if values.report_only {
            self.add_target("mode", "report-only");
        }
    }

    /// Adds an operation on a key or range.
    pub fn add_keys(&mut self, action: KeyAction, key: Bytes, range_end: Bytes) {
        self.keys.push(KeyOperation { action, key, range_end, deleted: None });
    }

    pub(crate) fn concerns_keys(&self) -> bool {
        !self.keys.is_empty() || self.revoked_key_count() > 0
    }

    pub(crate) fn revoked_key_count(&self) -> usize {
        self.revoked_keys.iter().map(BTreeSet::len).sum()
    }

    /// Turns `revoked_keys` into deletions in `keys`.
    pub(crate) fn expand_revoked_keys(&mut self) {
        self.keys.extend(self.revoked_keys.drain(..).flatten().map(|key| KeyOperation {
            action: KeyAction::Delete,
            key: key.into(),
            range_end: Bytes::new(),
            deleted: Some(1),
        }));
    }

    /// Adds an operation on a v2 node, and with `is_recursive` on the range of paths below the node.
    pub fn add_path(&mut self, action: KeyAction, path: &Path, is_recursive: bool) {
        self.add_keys(action, path.to_string().into(), Bytes::new());
        if is_recursive {
            let below = |end: char| Bytes::from(format!("{}{end}", path.as_str()));
            self.add_keys(action, below('/'), below('0'));
        }
    }
}
