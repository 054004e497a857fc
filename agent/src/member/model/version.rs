//! The member version and the cluster version.

use api::ETCD_VERSION;
pub use api::Version;
use bytes::Bytes;

use crate::member::model::core::Core;

/// The response to [`PeerRequest::Version`](super::peer_request::PeerRequest::Version): the version as
/// text.
pub fn answer() -> Bytes {
    Bytes::from_static(ETCD_VERSION.as_bytes())
}

/// The cluster version and the target of a downgrade.
pub fn agreed(core: &Core) -> (Option<Version>, Option<Version>) {
    core.store.read(|store| {
        (
            store.cluster_version().and_then(Version::parse),
            store.downgrade_target().and_then(Version::parse),
        )
    })
}
