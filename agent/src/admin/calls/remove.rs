//! `POST /v1/remove`: removes another member from the cluster.

use std::sync::Arc;

use http::{Request, StatusCode};
use hyper::body::Incoming;
use json_types::error_code;
use json_types::operations::RemoveResponse;
use json_types::requests::RemoveRequest;
use raft::{MemberInfo, RemovalReason};
use store::MemberId;

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;
use crate::member::record::request::RequestContext;

/// Removes a member if the cluster can safely do without it.
///
/// # Errors
/// `not-found`, `unsafe`, `last-voter`, `no-quorum`, `no-member`, `bad-request`.
pub async fn remove(
    lifecycle: &Arc<Lifecycle>,
    context: &mut RequestContext<'_>,
    request: Request<Incoming>,
) -> Result<RemoveResponse, AdminError> {
    let RemoveRequest { member: whom, reason } = request::json(request).await?;
    context.describe(|event| event.add_target("member", &whom));
    let reason = match reason.parse() {
        Ok(reason @ (RemovalReason::ScaleIn | RemovalReason::Operator)) => reason,
        _ => {
            let error = format!("invalid reason {reason:?}: expected scale-in or operator");
            return Err(AdminError::bad_request(error));
        }
    };
    let member = member(lifecycle)?;
    let id = find(&member.node.members(), &whom)?;
    member.node.remove_member(id, reason).await?;
    tracing::info!(%id, reason = reason.as_str(), "removed a member");
    Ok(RemoveResponse { removed: format!("{:016x}", id.0) })
}

/// Matches IDs first, so that a name that looks like an ID cannot shadow another member.
fn find(members: &[MemberInfo], whom: &str) -> Result<MemberId, AdminError> {
    let id = u64::from_str_radix(whom, 16).ok();
    if let Some(found) = members.iter().find(|member| Some(member.id.0) == id) {
        return Ok(found.id);
    }
    let mut named = members.iter().filter(|member| !whom.is_empty() && member.name == whom);
    match (named.next(), named.next()) {
        (Some(found), None) => Ok(found.id),
        (Some(_), Some(_)) => Err(AdminError::bad_request(format!(
            "several members are named {whom:?}: use the member ID from quorate admin status"
        ))),
        (None, _) => Err(AdminError::new(
            StatusCode::NOT_FOUND,
            error_code::NOT_FOUND,
            format!("no member has the id or name {whom:?}; quorate admin status lists them"),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn info(id: u64, name: &str) -> MemberInfo {
        MemberInfo { id: MemberId(id), name: name.to_owned(), ..MemberInfo::default() }
    }

    #[test]
    fn member_is_found_by_id_or_unique_name() {
        let members = [info(0xa, "etcd-0"), info(0xb, "a"), info(0xc, "twin"), info(0xd, "twin")];
        for (whom, id) in [("000000000000000a", 0xa), ("etcd-0", 0xa), ("a", 0xa), ("b", 0xb)] {
            assert_eq!(find(&members, whom), Ok(MemberId(id)), "{whom}");
        }
        let code = |whom| find(&members, whom).unwrap_err().body.code;
        assert_eq!(code("twin"), "bad-request");
        assert_eq!(code("etcd-9"), "not-found");
        assert_eq!(find(&[info(1, "")], "").unwrap_err().body.code, "not-found");
    }

    #[test]
    fn reason_defaults_to_operator() {
        let request: RemoveRequest = serde_json::from_str(r#"{"member":"a"}"#).unwrap();
        assert_eq!(request.reason, RemovalReason::Operator.as_str());
    }
}
