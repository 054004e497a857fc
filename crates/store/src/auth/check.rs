//! Who may do what to which keys.
//!
//! Asked twice for everything that changes something: when the request comes in, and again at its
//! place in the log, so that what was revoked before it counts. The rules are etcd's, with those of
//! its security fixes of 2026.

use api::Error;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
};

use super::origin::AuthInfo;
use super::rights::{Act, Rights};
use super::{Account, Auth};
use crate::command::Op;
use crate::ids::LeaseId;
use crate::store::Store;

/// The user behind a request, if it has said who it is.
type Who<'a> = Option<&'a AuthInfo>;

impl Auth {
    /// What the user may do to keys.
    fn rights(&self, who: Who<'_>) -> Result<&Rights, Error> {
        let info = who.ok_or(Error::UserEmpty)?;
        if info.revision < self.revision {
            return Err(Error::AuthOldRevision);
        }
        // A user that has been deleted since is told no more than that.
        let account = self.users.get(&*info.user).ok_or(Error::PermissionDenied)?;
        Ok(&account.rights)
    }

    fn check(&self, who: Who<'_>, act: Act, key: &[u8], range_end: &[u8]) -> Result<(), Error> {
        if !self.enabled || self.rights(who)?.allow(act, key, range_end) {
            return Ok(());
        }
        Err(Error::PermissionDenied)
    }

    /// Whether the user may read the range.
    ///
    /// # Errors
    /// While enabled: `UserEmpty` without a user, `AuthOldRevision`, `PermissionDenied`.
    pub fn check_read(&self, who: Who<'_>, key: &[u8], range_end: &[u8]) -> Result<(), Error> {
        self.check(who, Act::Read, key, range_end)
    }

    /// Whether the user may write the whole range.
    ///
    /// # Errors
    /// As [`Self::check_read`].
    pub fn check_write(&self, who: Who<'_>, key: &[u8], range_end: &[u8]) -> Result<(), Error> {
        self.check(who, Act::Write, key, range_end)
    }

    /// Whether the user may have the answer to a range.
    ///
    /// # Errors
    /// As [`Self::check_read`].
    pub fn check_range(&self, who: Who<'_>, request: &RangeRequest) -> Result<(), Error> {
        self.check_read(who, &request.key, &request.range_end)
    }

    /// Whether the user may delete the range, and see what it deletes if it asks to.
    ///
    /// # Errors
    /// As [`Self::check_read`].
    pub fn check_delete_range(
        &self,
        who: Who<'_>,
        request: &DeleteRangeRequest,
    ) -> Result<(), Error> {
        self.check_write(who, &request.key, &request.range_end)?;
        if request.prev_kv {
            self.check_read(who, &request.key, &request.range_end)?;
        }
        Ok(())
    }

    /// Whether the user may watch the range, as the request names it: an empty key is the first
    /// possible one.
    ///
    /// # Errors
    /// As [`Self::check_read`].
    pub fn may_watch(&self, who: Who<'_>, key: &[u8], range_end: &[u8]) -> Result<(), Error> {
        let key = if key.is_empty() { b"\0" } else { key };
        self.check_read(who, key, range_end)
    }

    /// Whether the user has the root role. Its auth revision does not matter: who has the role now
    /// could say so again (etcd's rule).
    ///
    /// # Errors
    /// While enabled: `UserEmpty` without a user, `UserNotFound`, `PermissionDenied`.
    pub fn check_admin(&self, who: Who<'_>) -> Result<(), Error> {
        if !self.enabled {
            return Ok(());
        }
        if self.account(who)?.rights.is_root() { Ok(()) } else { Err(Error::PermissionDenied) }
    }

    /// Whether there is a user that exists, for what any user may ask.
    ///
    /// # Errors
    /// While enabled: `UserEmpty` without a user, `UserNotFound`.
    pub fn check_any_user(&self, who: Who<'_>) -> Result<(), Error> {
        if self.enabled {
            self.account(who)?;
        }
        Ok(())
    }

    /// Whether the user may look at a user: itself, or any when it has the root role.
    ///
    /// # Errors
    /// As [`Self::check_admin`].
    pub fn check_user_get(&self, who: Who<'_>, name: &str) -> Result<(), Error> {
        match who {
            Some(info) if *info.user == *name => Ok(()),
            _ => self.check_admin(who),
        }
    }

    /// Whether the user may look at a role: one of its own, or any when it has the root role.
    ///
    /// # Errors
    /// As [`Self::check_admin`].
    pub fn check_role_get(&self, who: Who<'_>, role: &str) -> Result<(), Error> {
        let own =
            who.and_then(|info| self.user(&info.user)).is_some_and(|user| user.has_role(role));
        if own { Ok(()) } else { self.check_admin(who) }
    }

    fn account(&self, who: Who<'_>) -> Result<&Account, Error> {
        let info = who.filter(|info| !info.user.is_empty()).ok_or(Error::UserEmpty)?;
        self.users.get(&*info.user).ok_or(Error::UserNotFound)
    }
}

/// Checks that need to know which keys hang on which lease.
impl Store {
    /// Users and roles.
    pub fn auth(&self) -> &Auth {
        &self.auth
    }

    /// Whether a client may have a command carried out, by the state at its place in the log.
    pub(crate) fn check_permitted(&self, who: Who<'_>, op: &Op) -> Result<(), Error> {
        if !self.auth.enabled {
            return Ok(());
        }
        match op {
            Op::Put(request) => self.check_put_permitted(who, request),
            Op::DeleteRange(request) => self.auth.check_delete_range(who, request),
            Op::Txn(request) => self.check_txn_permitted(who, request),
            Op::LeaseRevoke(leases) => {
                leases.iter().try_for_each(|lease| self.check_lease_revoke(who, *lease))
            }
            Op::LeaseGrant(_) => self.auth.check_any_user(who),
            Op::Alarm(request) if request.action() == AlarmAction::Get => {
                self.auth.check_any_user(who)
            }
            Op::Auth(op) => self.auth.check_op(who, op),
            Op::Compact(_)
            | Op::Alarm(_)
            | Op::MemberAttributes(_)
            | Op::ClusterVersion(_)
            | Op::MembershipRecord(_)
            | Op::Downgrade(_)
            | Op::LeaseCheckpoint(_)
            // Roles grant v3 keys; until they grant others, these are for who may do everything.
            | Op::V2(_) => self.auth.check_admin(who),
        }
    }

    /// Whether the user may put: the key; every key on the lease it names, because whoever may
    /// attach could take part in deleting them; and what it asks to see of before.
    ///
    /// # Errors
    /// As [`Auth::check_read`].
    pub fn check_put_permitted(&self, who: Who<'_>, request: &PutRequest) -> Result<(), Error> {
        if !self.auth.enabled {
            return Ok(());
        }
        self.auth.check_write(who, &request.key, b"")?;
        self.check_lease_keys(who, Act::Write, LeaseId(request.lease))?;
        if request.prev_kv {
            self.auth.check_read(who, &request.key, b"")?;
        }
        Ok(())
    }

    /// Whether the user may run a transaction, whichever branches it takes, however deep they are
    /// nested (GHSA-rfx7-8w68-q57q).
    ///
    /// # Errors
    /// As [`Auth::check_read`].
    pub fn check_txn_permitted(&self, who: Who<'_>, request: &TxnRequest) -> Result<(), Error> {
        if !self.auth.enabled {
            return Ok(());
        }
        // One with nothing in it still needs a user.
        self.auth.rights(who)?;
        request.compare.iter().try_for_each(|compare| self.check_compare(who, compare))?;
        let mut ops = request.success.iter().chain(&request.failure);
        ops.try_for_each(|op| self.check_op(who, op))
    }

    fn check_compare(&self, who: Who<'_>, compare: &Compare) -> Result<(), Error> {
        self.auth.check_read(who, &compare.key, &compare.range_end)
    }

    fn check_op(&self, who: Who<'_>, op: &RequestOp) -> Result<(), Error> {
        match &op.request {
            Some(Request::RequestRange(range)) => self.auth.check_range(who, range),
            Some(Request::RequestPut(put)) => self.check_put_permitted(who, put),
            Some(Request::RequestDeleteRange(delete)) => self.auth.check_delete_range(who, delete),
            Some(Request::RequestTxn(nested)) => self.check_txn_permitted(who, nested),
            None => Ok(()),
        }
    }

    /// Whether the user may revoke a lease: it must be allowed to delete what hangs on it.
    ///
    /// # Errors
    /// As [`Auth::check_read`].
    pub fn check_lease_revoke(&self, who: Who<'_>, lease: LeaseId) -> Result<(), Error> {
        self.check_lease(who, Act::Write, lease)
    }

    /// Whether the user may prolong a lease: it keeps keys alive that it must be allowed to write.
    ///
    /// # Errors
    /// As [`Auth::check_read`].
    pub fn check_lease_keep_alive(&self, who: Who<'_>, lease: LeaseId) -> Result<(), Error> {
        self.check_lease(who, Act::Write, lease)
    }

    /// Whether the user may learn what is known of a lease: with it go the names of its keys.
    ///
    /// # Errors
    /// As [`Auth::check_read`].
    pub fn check_lease_time_to_live(&self, who: Who<'_>, lease: LeaseId) -> Result<(), Error> {
        self.check_lease(who, Act::Read, lease)
    }

    /// Whether the user may list the leases: it must be allowed to read what hangs on any.
    ///
    /// # Errors
    /// As [`Auth::check_read`].
    pub fn check_leases(&self, who: Who<'_>) -> Result<(), Error> {
        if !self.auth.enabled || self.auth.rights(who)?.is_root() {
            return Ok(());
        }
        let mut leases = self.leases.all().into_iter();
        leases.try_for_each(|(lease, _)| self.check_lease_keys(who, Act::Read, lease))
    }

    /// A lease without keys, or that does not exist, takes a user that exists.
    fn check_lease(&self, who: Who<'_>, act: Act, lease: LeaseId) -> Result<(), Error> {
        if !self.auth.enabled {
            return Ok(());
        }
        self.auth.rights(who)?;
        self.check_lease_keys(who, act, lease)
    }

    /// The user is looked up once for all keys: there may be very many on a lease, and this is asked
    /// wherever one more is put on it.
    fn check_lease_keys(&self, who: Who<'_>, act: Act, lease: LeaseId) -> Result<(), Error> {
        if !self.auth.enabled || lease == LeaseId::NONE {
            return Ok(());
        }
        let rights = self.auth.rights(who)?;
        let permitted =
            rights.is_root() || self.leases.keys(lease).all(|key| rights.allow(act, key, b""));
        if permitted { Ok(()) } else { Err(Error::PermissionDenied) }
    }
}
