//! The calls that can be made.

use http::uri::PathAndQuery;

macro_rules! methods {
    ($($name:ident => $path:literal;)*) => {
        /// A gRPC method of etcd's v3 API, or of Quorate's own services.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[allow(missing_docs)] // the names are etcd's
        pub enum Method {
            $($name,)*
        }

        impl Method {
            /// All methods, in the order of their discriminants.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Service and method as gRPC writes them.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$name => $path,)*
                }
            }
        }
    };
}

methods! {
    Range => "/etcdserverpb.KV/Range";
    RangeStream => "/etcdserverpb.KV/RangeStream";
    Put => "/etcdserverpb.KV/Put";
    DeleteRange => "/etcdserverpb.KV/DeleteRange";
    Txn => "/etcdserverpb.KV/Txn";
    Compact => "/etcdserverpb.KV/Compact";
    Watch => "/etcdserverpb.Watch/Watch";
    LeaseGrant => "/etcdserverpb.Lease/LeaseGrant";
    LeaseRevoke => "/etcdserverpb.Lease/LeaseRevoke";
    LeaseKeepAlive => "/etcdserverpb.Lease/LeaseKeepAlive";
    LeaseTimeToLive => "/etcdserverpb.Lease/LeaseTimeToLive";
    LeaseLeases => "/etcdserverpb.Lease/LeaseLeases";
    MemberAdd => "/etcdserverpb.Cluster/MemberAdd";
    MemberRemove => "/etcdserverpb.Cluster/MemberRemove";
    MemberUpdate => "/etcdserverpb.Cluster/MemberUpdate";
    MemberList => "/etcdserverpb.Cluster/MemberList";
    MemberPromote => "/etcdserverpb.Cluster/MemberPromote";
    Alarm => "/etcdserverpb.Maintenance/Alarm";
    Status => "/etcdserverpb.Maintenance/Status";
    Defragment => "/etcdserverpb.Maintenance/Defragment";
    HashKv => "/etcdserverpb.Maintenance/HashKV";
    Snapshot => "/etcdserverpb.Maintenance/Snapshot";
    MoveLeader => "/etcdserverpb.Maintenance/MoveLeader";
    Downgrade => "/etcdserverpb.Maintenance/Downgrade";
    AuthEnable => "/etcdserverpb.Auth/AuthEnable";
    AuthDisable => "/etcdserverpb.Auth/AuthDisable";
    AuthStatus => "/etcdserverpb.Auth/AuthStatus";
    Authenticate => "/etcdserverpb.Auth/Authenticate";
    UserAdd => "/etcdserverpb.Auth/UserAdd";
    UserGet => "/etcdserverpb.Auth/UserGet";
    UserList => "/etcdserverpb.Auth/UserList";
    UserDelete => "/etcdserverpb.Auth/UserDelete";
    UserChangePassword => "/etcdserverpb.Auth/UserChangePassword";
    UserGrantRole => "/etcdserverpb.Auth/UserGrantRole";
    UserRevokeRole => "/etcdserverpb.Auth/UserRevokeRole";
    RoleAdd => "/etcdserverpb.Auth/RoleAdd";
    RoleGet => "/etcdserverpb.Auth/RoleGet";
    RoleList => "/etcdserverpb.Auth/RoleList";
    RoleDelete => "/etcdserverpb.Auth/RoleDelete";
    RoleGrantPermission => "/etcdserverpb.Auth/RoleGrantPermission";
    RoleRevokePermission => "/etcdserverpb.Auth/RoleRevokePermission";
    Lock => "/v3lockpb.Lock/Lock";
    Unlock => "/v3lockpb.Lock/Unlock";
    Campaign => "/v3electionpb.Election/Campaign";
    Observe => "/v3electionpb.Election/Observe";
    Resign => "/v3electionpb.Election/Resign";
    Usage => "/quoratepb.Diagnostics/Usage";
    UsageV2 => "/quoratepb.Diagnostics/UsageV2";
    Top => "/quoratepb.Diagnostics/Top";
    LimitSet => "/quoratepb.Limits/LimitSet";
    LimitRemove => "/quoratepb.Limits/LimitRemove";
    LimitList => "/quoratepb.Limits/LimitList";
}

impl Method {
    /// The path of the HTTP/2 request.
    pub fn path(self) -> PathAndQuery {
        PathAndQuery::from_static(self.name())
    }

    /// Whether the method belongs to one of Quorate's own services, which etcd lacks.
    pub(crate) fn is_own(self) -> bool {
        self.name().starts_with("/quoratepb.")
    }

    /// The descriptors of the method's request and response messages. Panics for Quorate's own services.
    pub fn schema(self) -> &'static api::schema::Call {
        let (service, method) =
            self.name().trim_start_matches('/').split_once('/').expect("a service and a method");
        api::schema::call(service, method).expect("every method of etcd is in the API schema")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_is_in_the_order_of_discriminants_and_known_to_the_schema() {
        for (index, method) in Method::ALL.iter().enumerate() {
            assert_eq!(*method as usize, index);
            assert!(method.is_own() || !method.schema().response.name.is_empty());
        }
    }
}
