//! Which path is which call; the paths are etcd's.

use std::collections::HashMap;
use std::sync::LazyLock;

use api::schema::{self, Call};

use transport::rpc::method::Method;

/// Where a path leads: a call, and what it takes and answers.
type Route = (Method, &'static Call);

/// Path under `/v3/`, service and method.
const PATHS: &[(&str, &str, &str)] = &[
    ("kv/range", "etcdserverpb.KV", "Range"),
    ("kv/put", "etcdserverpb.KV", "Put"),
    ("kv/deleterange", "etcdserverpb.KV", "DeleteRange"),
    ("kv/txn", "etcdserverpb.KV", "Txn"),
    ("kv/compaction", "etcdserverpb.KV", "Compact"),
    ("watch", "etcdserverpb.Watch", "Watch"),
    ("lease/grant", "etcdserverpb.Lease", "LeaseGrant"),
    ("lease/revoke", "etcdserverpb.Lease", "LeaseRevoke"),
    ("lease/keepalive", "etcdserverpb.Lease", "LeaseKeepAlive"),
    ("lease/timetolive", "etcdserverpb.Lease", "LeaseTimeToLive"),
    ("lease/leases", "etcdserverpb.Lease", "LeaseLeases"),
    // The paths that etcd 3.3 used for the lease calls.
    ("kv/lease/revoke", "etcdserverpb.Lease", "LeaseRevoke"),
    ("kv/lease/timetolive", "etcdserverpb.Lease", "LeaseTimeToLive"),
    ("kv/lease/leases", "etcdserverpb.Lease", "LeaseLeases"),
    ("cluster/member/add", "etcdserverpb.Cluster", "MemberAdd"),
    ("cluster/member/remove", "etcdserverpb.Cluster", "MemberRemove"),
    ("cluster/member/update", "etcdserverpb.Cluster", "MemberUpdate"),
    ("cluster/member/list", "etcdserverpb.Cluster", "MemberList"),
    ("cluster/member/promote", "etcdserverpb.Cluster", "MemberPromote"),
    ("maintenance/alarm", "etcdserverpb.Maintenance", "Alarm"),
    ("maintenance/status", "etcdserverpb.Maintenance", "Status"),
    ("maintenance/defragment", "etcdserverpb.Maintenance", "Defragment"),
    ("maintenance/hash", "etcdserverpb.Maintenance", "Hash"),
    ("maintenance/hashkv", "etcdserverpb.Maintenance", "HashKV"),
    ("maintenance/snapshot", "etcdserverpb.Maintenance", "Snapshot"),
    ("maintenance/transfer-leadership", "etcdserverpb.Maintenance", "MoveLeader"),
    ("maintenance/downgrade", "etcdserverpb.Maintenance", "Downgrade"),
    ("auth/enable", "etcdserverpb.Auth", "AuthEnable"),
    ("auth/disable", "etcdserverpb.Auth", "AuthDisable"),
    ("auth/status", "etcdserverpb.Auth", "AuthStatus"),
    ("auth/authenticate", "etcdserverpb.Auth", "Authenticate"),
    ("auth/user/add", "etcdserverpb.Auth", "UserAdd"),
    ("auth/user/get", "etcdserverpb.Auth", "UserGet"),
    ("auth/user/list", "etcdserverpb.Auth", "UserList"),
    ("auth/user/delete", "etcdserverpb.Auth", "UserDelete"),
    ("auth/user/changepw", "etcdserverpb.Auth", "UserChangePassword"),
    ("auth/user/grant", "etcdserverpb.Auth", "UserGrantRole"),
    ("auth/user/revoke", "etcdserverpb.Auth", "UserRevokeRole"),
    ("auth/role/add", "etcdserverpb.Auth", "RoleAdd"),
    ("auth/role/get", "etcdserverpb.Auth", "RoleGet"),
    ("auth/role/list", "etcdserverpb.Auth", "RoleList"),
    ("auth/role/delete", "etcdserverpb.Auth", "RoleDelete"),
    ("auth/role/grant", "etcdserverpb.Auth", "RoleGrantPermission"),
    ("auth/role/revoke", "etcdserverpb.Auth", "RoleRevokePermission"),
    ("lock/lock", "v3lockpb.Lock", "Lock"),
    ("lock/unlock", "v3lockpb.Lock", "Unlock"),
    ("election/campaign", "v3electionpb.Election", "Campaign"),
    ("election/proclaim", "v3electionpb.Election", "Proclaim"),
    ("election/leader", "v3electionpb.Election", "Leader"),
    ("election/observe", "v3electionpb.Election", "Observe"),
    ("election/resign", "v3electionpb.Election", "Resign"),
];

static ROUTES: LazyLock<HashMap<&'static str, Route>> = LazyLock::new(|| {
    PATHS.iter().map(|(path, service, name)| (*path, route(service, name))).collect()
});

/// Where a request path leads, if the gateway has it.
pub fn find(path: &str) -> Option<Route> {
    ROUTES.get(super::asked(path)?).copied()
}

fn route(service: &str, name: &str) -> Route {
    let path = format!("/{service}/{name}");
    let method = Method::from_path(&path).expect("every routed method is implemented");
    (method, schema::call(service, name).expect("every implemented method has a schema"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use transport::rpc::method::ALL;

    /// Calls without a path in etcd either, and those that etcd does not have.
    const GRPC_ONLY: &[Method] = &[
        Method::RangeStream,
        Method::HealthCheck,
        Method::HealthWatch,
        Method::HealthList,
        Method::Usage,
        Method::UsageV2,
        Method::Top,
        Method::LimitSet,
        Method::LimitRemove,
        Method::LimitList,
    ];

    #[test]
    fn every_method_has_a_path() {
        for method in ALL.iter().filter(|method| !GRPC_ONLY.contains(method)) {
            let found = PATHS.iter().any(|(path, ..)| {
                find(&format!("/v3/{path}")).is_some_and(|(it, _)| it == *method)
            });
            assert!(found, "{}/{} has no path", method.service(), method.name());
        }
    }

    #[test]
    fn every_path_maps_to_a_method() {
        for (path, service, name) in PATHS {
            let (method, call) =
                find(&format!("/v3/{path}")).expect("the path is in the route table");
            assert_eq!((method.service(), method.name()), (*service, *name));
            assert_eq!((call.service, call.method), (*service, *name));
        }
        assert_eq!(ROUTES.len(), PATHS.len(), "duplicate path");
    }

    #[test]
    fn legacy_prefixes_map_to_the_same_methods() {
        let method = |path| find(path).map(|(method, _)| method);
        assert_eq!(method("/v3beta/kv/range"), Some(Method::Range));
        assert_eq!(method("/v3beta/watch"), method("/v3/watch"));
    }

    #[test]
    fn unknown_paths_have_no_route() {
        for path in ["/v3/", "/v3/kv/range/", "/v3/kv", "/v3", "/v3alpha/kv/range", "/V3/kv/range"]
        {
            assert!(find(path).is_none(), "{path}");
        }
        assert!(find("/v3beta/v3/kv/range").is_none() && find("/v3beta").is_none());
    }
}
