//! Permission checks for watch streams.

use api::Error;
use api::etcdserverpb::WatchCreateRequest;

/// The checks that a stream runs before creating a watcher, and again whenever users or roles change.
pub trait Permissions: Send {
    /// Whether the caller may watch the keys of a create request.
    ///
    /// # Errors
    /// The error to report to the client.
    fn may_watch(&mut self, request: &WatchCreateRequest) -> Result<(), Error>;

    /// The hub has created or rejected the watcher that [`Self::may_watch`] allowed.
    fn creation_ended(&mut self) {}

    /// Whether an existing watcher may continue. An expired token is accepted; a revoked one is not.
    ///
    /// # Errors
    /// The error to report to the client.
    fn may_still_watch(&self, key: &[u8], range_end: &[u8]) -> Result<(), Error>;

    /// A number that changes whenever the permissions may have changed. Must be cheap: it is read before
    /// every send.
    fn version(&self) -> u64;
}

/// The permissions of a stream, and the version at which they were last checked.
pub struct Guard {
    /// `None` lets everything pass.
    permissions: Option<Box<dyn Permissions>>,
    /// The permissions version at which all watchers were last checked.
    version: u64,
}

impl Guard {
    /// Lets everything pass.
    pub fn open() -> Self {
        Self { permissions: None, version: 0 }
    }

    /// Enforces `permissions`.
    pub fn new(permissions: Box<dyn Permissions>) -> Self {
        Self { version: permissions.version(), permissions: Some(permissions) }
    }

    /// Why the client may not watch these keys, formatted as a full gRPC status, which the Go client
    /// expects.
    pub(super) fn refusal(&mut self, request: &WatchCreateRequest) -> Option<String> {
        self.permissions.as_mut()?.may_watch(request).err().map(rendered)
    }

    /// Must follow every create request that [`Self::refusal`] let pass, outside the hub's lock.
    pub(super) fn creation_ended(&mut self) {
        if let Some(permissions) = &mut self.permissions {
            permissions.creation_ended();
        }
    }

    /// Why the caller may not go on watching these keys.
    pub(super) fn revocation(&self, key: &[u8], range_end: &[u8]) -> Option<String> {
        self.permissions.as_ref()?.may_still_watch(key, range_end).err().map(rendered)
    }

    /// Whether the watchers' permissions must be rechecked. Returns true once per change.
    pub(super) fn has_changed(&mut self) -> bool {
        let Some(permissions) = &self.permissions else { return false };
        let version = permissions.version();
        std::mem::replace(&mut self.version, version) != version
    }
}

fn rendered(error: Error) -> String {
    let error = match error {
        Error::InvalidAuthToken
        | Error::AuthOldRevision
        | Error::UserEmpty
        | Error::ResourceExhausted(_) => error,
        _ => Error::PermissionDenied,
    };
    format!("rpc error: code = {:?} desc = {}", error.code(), error.text())
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Always(Error);

    impl Permissions for Always {
        fn may_watch(&mut self, _: &WatchCreateRequest) -> Result<(), Error> {
            Err(self.0.clone())
        }

        fn may_still_watch(&self, _: &[u8], _: &[u8]) -> Result<(), Error> {
            Err(self.0.clone())
        }

        fn version(&self) -> u64 {
            0
        }
    }

    #[test]
    fn errors_are_formatted_as_the_go_client_expects() {
        for (error, rendered) in [
            (Error::PermissionDenied, "PermissionDenied desc = etcdserver: permission denied"),
            (Error::InvalidAuthToken, "Unauthenticated desc = etcdserver: invalid auth token"),
            (Error::UserEmpty, "InvalidArgument desc = etcdserver: user name is empty"),
            (
                Error::AuthOldRevision,
                "InvalidArgument desc = etcdserver: revision of auth store is old",
            ),
            (Error::UserNotFound, "PermissionDenied desc = etcdserver: permission denied"),
        ] {
            let refusal =
                Guard::new(Box::new(Always(error))).refusal(&WatchCreateRequest::default());
            assert_eq!(refusal, Some(format!("rpc error: code = {rendered}")));
        }
        assert_eq!(Guard::open().refusal(&WatchCreateRequest::default()), None);
    }
}
