//! Who may use each route. A new route needs a row here and a line in SECURITY.md.

use std::fmt;

use self::Message::{Empty, Field, Leader, Lease, Lock, Range, Txn, Watch};
use self::Rule::{AdminSocket, AnyUser, Owner, Public, Root, V2Owner, V2Root};
use crate::access::inventory;
use crate::access::request::Message;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// No credentials needed.
    Public,
    /// Any v3 user.
    AnyUser,
    /// v3 root, and the v3 user who owns the key, lease, user or role in the request.
    Owner,
    /// v3 root.
    Root,
    /// v2 root, and the v2 user whose role covers the key.
    V2Owner,
    /// v2 root.
    V2Root,
    /// Not served on any TCP port.
    AdminSocket,
}

/// gRPC methods. Each row also covers the method's paths in the JSON gateway. The agent's tests cover the calls that need
/// v2 root while only v2 authentication is on.
pub const CALLS: &[(&str, Rule, Message)] = &[
    ("KV/Range", Owner, Range),
    ("KV/RangeStream", Owner, Range),
    ("KV/Put", Owner, Field("key", "k")),
    ("KV/Txn", Owner, Txn),
    ("KV/DeleteRange", Owner, Field("key", "k")),
    ("KV/Compact", Root, Empty),
    ("Watch/Watch", Owner, Watch),
    ("Lease/LeaseGrant", AnyUser, Lease),
    ("Lease/LeaseRevoke", Owner, Lease),
    ("Lease/LeaseKeepAlive", Owner, Lease),
    ("Lease/LeaseTimeToLive", Owner, Lease),
    ("Lease/LeaseLeases", Owner, Empty),
    ("Cluster/MemberAdd", Root, Empty),
    ("Cluster/MemberRemove", Root, Empty),
    ("Cluster/MemberUpdate", Root, Empty),
    ("Cluster/MemberPromote", Root, Empty),
    ("Cluster/MemberList", AnyUser, Empty),
    ("Maintenance/Alarm", AnyUser, Empty),
    ("Maintenance/Alarm", Root, Message::ClearAlarm),
    ("Maintenance/Status", AnyUser, Empty),
    ("Maintenance/Defragment", Root, Empty),
    ("Maintenance/Hash", Root, Empty),
    ("Maintenance/HashKV", Root, Empty),
    ("Maintenance/Snapshot", Root, Empty),
    ("Maintenance/MoveLeader", Root, Empty),
    ("Maintenance/Downgrade", Root, Empty),
    ("Auth/AuthEnable", Root, Empty),
    ("Auth/AuthDisable", Root, Empty),
    ("Auth/AuthStatus", Public, Empty),
    ("Auth/Authenticate", Public, Empty),
    ("Auth/UserAdd", Root, Field("name", "idle")),
    ("Auth/UserGet", Owner, Field("name", "app")),
    ("Auth/UserList", Root, Empty),
    ("Auth/UserDelete", Root, Field("name", "root")),
    ("Auth/UserChangePassword", Root, Field("name", "spare")),
    ("Auth/UserGrantRole", Root, Field("user", "idle")),
    ("Auth/UserRevokeRole", Root, Field("name", "idle")),
    ("Auth/RoleAdd", Root, Field("name", "app")),
    ("Auth/RoleGet", Owner, Field("role", "app")),
    ("Auth/RoleList", Root, Empty),
    ("Auth/RoleDelete", Root, Field("role", "none")),
    ("Auth/RoleGrantPermission", Root, Field("name", "none")),
    ("Auth/RoleRevokePermission", Root, Field("role", "none")),
    ("Lock/Lock", Owner, Lock),
    ("Lock/Unlock", Owner, Field("key", "k")),
    ("Election/Campaign", Owner, Lock),
    ("Election/Proclaim", Owner, Leader),
    ("Election/Resign", Owner, Leader),
    ("Election/Leader", Owner, Lock),
    ("Election/Observe", Owner, Lock),
    ("Health/Check", Public, Empty),
    ("Health/Watch", Public, Empty),
    ("Health/List", Public, Empty),
    ("Diagnostics/Usage", Owner, Empty),
    ("Diagnostics/UsageV2", V2Owner, Empty),
    ("Diagnostics/Top", Root, Empty),
    ("Limits/LimitSet", Root, Empty),
    ("Limits/LimitRemove", Root, Empty),
    ("Limits/LimitList", Root, Empty),
];

/// Where a plain HTTP route is served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The client port and `--listen-metrics-urls`.
    Monitoring,
    /// The client port.
    Clients,
    /// The client port of `quorate discovery`.
    Discovery,
    /// Answered by `--proxy on` itself.
    HttpProxy,
    /// Answered by `grpc-proxy` itself.
    GrpcProxy,
}

/// Plain HTTP routes: methods, path, rule, scope.
pub const PAGES: &[(&str, &str, Rule, Scope)] = &[
    ("GET", "/health", Public, Scope::Monitoring),
    ("GET", "/livez", Public, Scope::Monitoring),
    ("GET", "/readyz", Public, Scope::Monitoring),
    ("GET", "/metrics", Public, Scope::Monitoring),
    ("GET", "/version", Public, Scope::Monitoring),
    ("GET", "/members", Public, Scope::Monitoring),
    ("GET", "/status", Public, Scope::Monitoring),
    ("GET", "/status/", Public, Scope::Monitoring),
    ("GET", "/debug/vars", Public, Scope::Clients),
    ("PUT GET HEAD DELETE", "/v2/keys/app/a?value=1", V2Owner, Scope::Clients),
    ("POST", "/v2/keys/app/queue", V2Owner, Scope::Clients),
    ("GET", "/v2/keys/app/queue?wait=true&recursive=true&waitIndex=1", V2Owner, Scope::Clients),
    ("GET", "/v2/keys/?recursive=true", V2Root, Scope::Clients),
    ("GET", "/v2/members", Public, Scope::Clients),
    ("GET", "/v2/members/leader", Public, Scope::Clients),
    ("POST", "/v2/members", Root, Scope::Clients),
    ("PUT DELETE", "/v2/members/1", Root, Scope::Clients),
    ("GET", "/v2/machines", Public, Scope::Clients),
    ("GET", "/v2/stats/self", Public, Scope::Clients),
    ("GET", "/v2/stats/store", Public, Scope::Clients),
    ("GET", "/v2/stats/leader", Public, Scope::Clients),
    ("GET", "/v2/auth/enable", Public, Scope::Clients),
    ("PUT DELETE", "/v2/auth/enable", V2Root, Scope::Clients),
    ("GET", "/v2/auth/users", V2Root, Scope::Clients),
    ("GET", "/v2/auth/roles", V2Root, Scope::Clients),
    ("GET PUT DELETE", "/v2/auth/users/none", V2Root, Scope::Clients),
    ("GET PUT DELETE", "/v2/auth/roles/none", V2Root, Scope::Clients),
    ("GET", "/new", V2Root, Scope::Discovery),
    ("GET PUT", "/0123456789abcdef0123456789abcdef/_config/formed", V2Root, Scope::Discovery),
    ("GET", "/v2/config/local/proxy", Public, Scope::HttpProxy),
    ("GET", "/proxy/health", Public, Scope::GrpcProxy),
    ("GET", "/proxy/metrics", Public, Scope::GrpcProxy),
    ("GET", "/v1/status", AdminSocket, Scope::Clients),
    ("GET", "/v1/snapshot", AdminSocket, Scope::Clients),
    ("POST", "/v1/leave", AdminSocket, Scope::Clients),
    ("POST", "/v1/remove", AdminSocket, Scope::Clients),
    ("POST", "/v1/compact", AdminSocket, Scope::Clients),
    ("POST", "/v1/defragment", AdminSocket, Scope::Clients),
    ("POST", "/v1/alarms/disarm", AdminSocket, Scope::Clients),
    ("POST", "/v1/reset-password", AdminSocket, Scope::Clients),
    ("GET POST", "/v1/auth", AdminSocket, Scope::Clients),
    ("POST", "/v1/confirm-move", AdminSocket, Scope::Clients),
    ("POST", "/v1/choose", AdminSocket, Scope::Clients),
    ("GET", "/v1/lost-keys", AdminSocket, Scope::Clients),
    ("GET POST", "/v1/recovery", AdminSocket, Scope::Clients),
    ("POST", "/v1/restore", AdminSocket, Scope::Clients),
    ("POST", "/v1/usage", AdminSocket, Scope::Clients),
    ("GET POST", "/v1/limits", AdminSocket, Scope::Clients),
    ("POST", "/v1/limits/remove", AdminSocket, Scope::Clients),
    ("POST DELETE", "/v1/turn", AdminSocket, Scope::Clients),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    Grpc,
    Json,
    Http,
}

/// One request of the matrix.
pub struct Route {
    pub protocol: Protocol,
    pub method: &'static str,
    pub path: String,
    pub body: Vec<u8>,
    pub rule: Rule,
    pub scope: Scope,
}

impl Route {
    /// Whether a successful request disables authentication or revokes the test's lease.
    pub fn breaks_fixture(&self) -> bool {
        let ends = ["AuthDisable", "auth/disable", "LeaseRevoke", "lease/revoke"];
        ends.iter().any(|end| self.path.ends_with(end))
            || (self.method, &*self.path) == ("DELETE", "/v2/auth/enable")
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method, self.path)
    }
}

/// Expands the rows into requests.
pub fn routes() -> Vec<Route> {
    let mut routes = Vec::new();
    for call in inventory::calls() {
        for &(_, rule, message) in CALLS.iter().filter(|(name, ..)| *name == call.name) {
            let route = |protocol, path: &String, body| Route {
                protocol,
                method: "POST",
                path: path.clone(),
                body,
                rule,
                scope: Scope::Clients,
            };
            routes.push(route(Protocol::Grpc, &call.grpc_path, message.grpc()));
            let json = call.json_paths.iter();
            routes.extend(json.map(|path| route(Protocol::Json, path, message.json().into())));
        }
    }
    for &(methods, path, rule, scope) in PAGES {
        routes.extend(methods.split(' ').map(|method| Route {
            protocol: Protocol::Http,
            method,
            path: path.to_owned(),
            body: Vec::new(),
            rule,
            scope,
        }));
    }
    routes
}
