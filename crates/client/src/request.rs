//! Maps each request message to its method and response type.

use api::etcdserverpb::*;
use api::v2_backup::{V2Request, V2Response};
use api::{v3electionpb, v3lockpb};
use bytes::Bytes;
use prost::Message;

use crate::Method;

/// The request message of a unary call.
pub trait Request: Message {
    /// The response message.
    type Response: Message + Default;
    /// The gRPC method that takes this request.
    const METHOD: Method;
    /// Whether the request is read-only, so that it is safe to retry after an unknown outcome.
    const READS: bool;
}

/// The response of a unary call.
#[derive(Clone, Debug)]
pub struct Answer<T> {
    /// The method that was called.
    pub method: Method,
    /// The encoded response.
    pub bytes: Bytes,
    /// The decoded response.
    pub message: T,
}

macro_rules! requests {
    ($reads:literal: $($request:ty => $method:ident, $response:ty;)*) => {
        $(impl Request for $request {
            type Response = $response;
            const METHOD: Method = Method::$method;
            const READS: bool = $reads;
        })*
    };
}

requests! { true:
    RangeRequest => Range, RangeResponse;
    LeaseTimeToLiveRequest => LeaseTimeToLive, LeaseTimeToLiveResponse;
    LeaseLeasesRequest => LeaseLeases, LeaseLeasesResponse;
    MemberListRequest => MemberList, MemberListResponse;
    StatusRequest => Status, StatusResponse;
    V2Request => Status, V2Response;
    HashKvRequest => HashKv, HashKvResponse;
    AuthStatusRequest => AuthStatus, AuthStatusResponse;
    AuthenticateRequest => Authenticate, AuthenticateResponse;
    AuthUserGetRequest => UserGet, AuthUserGetResponse;
    AuthUserListRequest => UserList, AuthUserListResponse;
    AuthRoleGetRequest => RoleGet, AuthRoleGetResponse;
    AuthRoleListRequest => RoleList, AuthRoleListResponse;
}

requests! { false:
    PutRequest => Put, PutResponse;
    DeleteRangeRequest => DeleteRange, DeleteRangeResponse;
    TxnRequest => Txn, TxnResponse;
    CompactionRequest => Compact, CompactionResponse;
    LeaseGrantRequest => LeaseGrant, LeaseGrantResponse;
    LeaseRevokeRequest => LeaseRevoke, LeaseRevokeResponse;
    MemberAddRequest => MemberAdd, MemberAddResponse;
    MemberRemoveRequest => MemberRemove, MemberRemoveResponse;
    MemberUpdateRequest => MemberUpdate, MemberUpdateResponse;
    MemberPromoteRequest => MemberPromote, MemberPromoteResponse;
    AlarmRequest => Alarm, AlarmResponse;
    DefragmentRequest => Defragment, DefragmentResponse;
    MoveLeaderRequest => MoveLeader, MoveLeaderResponse;
    DowngradeRequest => Downgrade, DowngradeResponse;
    AuthEnableRequest => AuthEnable, AuthEnableResponse;
    AuthDisableRequest => AuthDisable, AuthDisableResponse;
    AuthUserAddRequest => UserAdd, AuthUserAddResponse;
    AuthUserDeleteRequest => UserDelete, AuthUserDeleteResponse;
    AuthUserChangePasswordRequest => UserChangePassword, AuthUserChangePasswordResponse;
    AuthUserGrantRoleRequest => UserGrantRole, AuthUserGrantRoleResponse;
    AuthUserRevokeRoleRequest => UserRevokeRole, AuthUserRevokeRoleResponse;
    AuthRoleAddRequest => RoleAdd, AuthRoleAddResponse;
    AuthRoleDeleteRequest => RoleDelete, AuthRoleDeleteResponse;
    AuthRoleGrantPermissionRequest => RoleGrantPermission, AuthRoleGrantPermissionResponse;
    AuthRoleRevokePermissionRequest => RoleRevokePermission, AuthRoleRevokePermissionResponse;
    v3lockpb::LockRequest => Lock, v3lockpb::LockResponse;
    v3lockpb::UnlockRequest => Unlock, v3lockpb::UnlockResponse;
    v3electionpb::CampaignRequest => Campaign, v3electionpb::CampaignResponse;
    v3electionpb::ResignRequest => Resign, v3electionpb::ResignResponse;
}
