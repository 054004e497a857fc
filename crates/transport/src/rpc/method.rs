//! The calls this member serves: the table from path to method that the dispatch, the metrics and
//! the answers to unknown calls share.

use http::Request;
use http::header::CONTENT_TYPE;

/// Whether a request is a gRPC call, judging by its method and content type.
pub fn is_call<B>(request: &Request<B>) -> bool {
    request.method() == http::Method::POST
        && request
            .headers()
            .get_all(CONTENT_TYPE)
            .iter()
            .any(|kind| kind.as_bytes().starts_with(b"application/grpc"))
}

/// How messages flow in a call; the label `grpc_type` of the metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// One request, one response.
    Unary,
    /// One request, a stream of responses.
    ServerStream,
    /// Streams both ways.
    BidiStream,
}

impl Kind {
    /// The value of the `grpc_type` metric label.
    pub fn label(self) -> &'static str {
        match self {
            Self::Unary => "unary",
            Self::ServerStream => "server_stream",
            Self::BidiStream => "bidi_stream",
        }
    }
}

macro_rules! methods {
    ($($name:ident: $kind:ident $service:literal / $method:literal;)*) => {
        /// A gRPC method.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[repr(u8)]
        pub enum Method {
            $(#[doc = concat!("`", $service, "/", $method, "`")] $name,)*
        }

        /// Every method, in the order of the enum.
        pub const ALL: &[Method] = &[$(Method::$name,)*];

        impl Method {
            /// The method a request path names.
            pub fn from_path(path: &str) -> Option<Self> {
                match path {
                    $(concat!("/", $service, "/", $method) => Some(Self::$name),)*
                    _ => None,
                }
            }

            /// Fully qualified name of the service.
            pub fn service(self) -> &'static str {
                match self { $(Self::$name => $service,)* }
            }

            /// Name within the service.
            pub fn name(self) -> &'static str {
                match self { $(Self::$name => $method,)* }
            }

            /// Whether the method is unary or streaming, and in which direction.
            pub fn kind(self) -> Kind {
                match self { $(Self::$name => Kind::$kind,)* }
            }
        }
    };
}

methods! {
    Range: Unary "etcdserverpb.KV" / "Range";
    Put: Unary "etcdserverpb.KV" / "Put";
    Txn: Unary "etcdserverpb.KV" / "Txn";
    DeleteRange: Unary "etcdserverpb.KV" / "DeleteRange";
    Compact: Unary "etcdserverpb.KV" / "Compact";
    RangeStream: ServerStream "etcdserverpb.KV" / "RangeStream";
    Watch: BidiStream "etcdserverpb.Watch" / "Watch";
    LeaseGrant: Unary "etcdserverpb.Lease" / "LeaseGrant";
    LeaseRevoke: Unary "etcdserverpb.Lease" / "LeaseRevoke";
    LeaseKeepAlive: BidiStream "etcdserverpb.Lease" / "LeaseKeepAlive";
    LeaseTimeToLive: Unary "etcdserverpb.Lease" / "LeaseTimeToLive";
    LeaseLeases: Unary "etcdserverpb.Lease" / "LeaseLeases";
    MemberAdd: Unary "etcdserverpb.Cluster" / "MemberAdd";
    MemberRemove: Unary "etcdserverpb.Cluster" / "MemberRemove";
    MemberUpdate: Unary "etcdserverpb.Cluster" / "MemberUpdate";
    MemberList: Unary "etcdserverpb.Cluster" / "MemberList";
    MemberPromote: Unary "etcdserverpb.Cluster" / "MemberPromote";
    Alarm: Unary "etcdserverpb.Maintenance" / "Alarm";
    Status: Unary "etcdserverpb.Maintenance" / "Status";
    Defragment: Unary "etcdserverpb.Maintenance" / "Defragment";
    Hash: Unary "etcdserverpb.Maintenance" / "Hash";
    HashKv: Unary "etcdserverpb.Maintenance" / "HashKV";
    Snapshot: ServerStream "etcdserverpb.Maintenance" / "Snapshot";
    MoveLeader: Unary "etcdserverpb.Maintenance" / "MoveLeader";
    Downgrade: Unary "etcdserverpb.Maintenance" / "Downgrade";
    AuthEnable: Unary "etcdserverpb.Auth" / "AuthEnable";
    AuthDisable: Unary "etcdserverpb.Auth" / "AuthDisable";
    AuthStatus: Unary "etcdserverpb.Auth" / "AuthStatus";
    Authenticate: Unary "etcdserverpb.Auth" / "Authenticate";
    UserAdd: Unary "etcdserverpb.Auth" / "UserAdd";
    UserGet: Unary "etcdserverpb.Auth" / "UserGet";
    UserList: Unary "etcdserverpb.Auth" / "UserList";
    UserDelete: Unary "etcdserverpb.Auth" / "UserDelete";
    UserChangePassword: Unary "etcdserverpb.Auth" / "UserChangePassword";
    UserGrantRole: Unary "etcdserverpb.Auth" / "UserGrantRole";
    UserRevokeRole: Unary "etcdserverpb.Auth" / "UserRevokeRole";
    RoleAdd: Unary "etcdserverpb.Auth" / "RoleAdd";
    RoleGet: Unary "etcdserverpb.Auth" / "RoleGet";
    RoleList: Unary "etcdserverpb.Auth" / "RoleList";
    RoleDelete: Unary "etcdserverpb.Auth" / "RoleDelete";
    RoleGrantPermission: Unary "etcdserverpb.Auth" / "RoleGrantPermission";
    RoleRevokePermission: Unary "etcdserverpb.Auth" / "RoleRevokePermission";
    Lock: Unary "v3lockpb.Lock" / "Lock";
    Unlock: Unary "v3lockpb.Lock" / "Unlock";
    ElectionCampaign: Unary "v3electionpb.Election" / "Campaign";
    ElectionProclaim: Unary "v3electionpb.Election" / "Proclaim";
    ElectionLeader: Unary "v3electionpb.Election" / "Leader";
    ElectionResign: Unary "v3electionpb.Election" / "Resign";
    ElectionObserve: ServerStream "v3electionpb.Election" / "Observe";
    HealthCheck: Unary "grpc.health.v1.Health" / "Check";
    HealthWatch: ServerStream "grpc.health.v1.Health" / "Watch";
    HealthList: Unary "grpc.health.v1.Health" / "List";
    Usage: Unary "quoratepb.Diagnostics" / "Usage";
    UsageV2: Unary "quoratepb.Diagnostics" / "UsageV2";
    Top: Unary "quoratepb.Diagnostics" / "Top";
    LimitSet: Unary "quoratepb.Limits" / "LimitSet";
    LimitRemove: Unary "quoratepb.Limits" / "LimitRemove";
    LimitList: Unary "quoratepb.Limits" / "LimitList";
}

impl Method {
    /// Whether a learner may serve the method; reads then check that they are serializable. etcd's learners reject
    /// `Defragment`, which fails `etcdctl defrag --cluster`, and `MemberList`, without which `quoratectl status` could
    /// not work through the last member.
    pub fn served_by_learner(self) -> bool {
        matches!(self, Self::Range | Self::RangeStream | Self::Status | Self::Snapshot)
            || matches!(self, Self::Usage | Self::UsageV2 | Self::Top | Self::LimitList)
            || matches!(self, Self::Defragment | Self::MemberList)
    }

    /// Whether a member may serve the method from local state, even while it is joining or leaving the cluster.
    pub fn is_local(self) -> bool {
        self.served_by_learner()
            || matches!(self, Self::Watch | Self::Alarm)
            || matches!(self, Self::Hash | Self::HashKv)
    }

    /// Whether the call blocks until another client releases something, for an unbounded time.
    pub fn waits_for_others(self) -> bool {
        matches!(self, Self::Lock | Self::ElectionCampaign)
    }
}

/// What grpc-go answers for a path that is no method of ours.
pub fn unknown_text(path: &str) -> String {
    match path.trim_start_matches('/').rsplit_once('/') {
        None => format!("malformed method name: {path:?}"),
        Some((service, method)) if ALL.iter().any(|known| known.service() == service) => {
            format!("unknown method {method} for service {service}")
        }
        Some((service, _)) => format!("unknown service {service}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_method_is_found_by_its_path() {
        for (index, method) in ALL.iter().enumerate() {
            let path = format!("/{}/{}", method.service(), method.name());
            assert_eq!(Method::from_path(&path), Some(*method));
            assert_eq!(*method as usize, index);
        }
    }

    #[test]
    fn unknown_method_errors_name_the_method_or_service() {
        assert_eq!(unknown_text("/a.B/C"), "unknown service a.B");
        assert_eq!(
            unknown_text("/etcdserverpb.Maintenance/Restore"),
            "unknown method Restore for service etcdserverpb.Maintenance"
        );
        assert_eq!(unknown_text("/x"), "malformed method name: \"/x\"");
    }
}
