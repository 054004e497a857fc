//! `--backup-cert-cn`: a client certificate that can take backups and change nothing.
//!
//! etcd's roles cannot express that, because a snapshot needs the root role. The setting is local to the member, so it
//! also holds after the restore of a snapshot with other users.

use store::ROOT;
use transport::rpc::method::Method;

use super::AuthSource;
use super::Credentials;

/// The methods that a backup calls. None of them changes the store, or reveals more than a snapshot does.
const METHODS: [Method; 12] = [
    Method::Snapshot,
    Method::Status,
    Method::MemberList,
    Method::Range,
    Method::Watch,
    Method::LeaseLeases,
    Method::LeaseTimeToLive,
    Method::UserList,
    Method::UserGet,
    Method::RoleList,
    Method::RoleGet,
    Method::LimitList,
];

/// Root's credentials, if `shown` is the backup certificate and `method` is part of a backup.
pub fn backup_credentials(
    source: &impl AuthSource,
    method: Method,
    shown: &Credentials,
) -> Option<Credentials> {
    let Credentials::Certificate(name) = shown else { return None };
    let is_backup = source.authenticator().is_backup_certificate(name) && METHODS.contains(&method);
    is_backup.then(|| Credentials::Certificate(ROOT.into()))
}
