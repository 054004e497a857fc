//! What the manifests of deis/etcd expect of their image: variables, ports, labels and keys.

mod keys;
mod variables;

pub use self::keys::{make_token, write_status};
pub(super) use self::variables::{complete, service_url};

/// Selects the pods of the members.
pub const SELECTOR: &str = "name=deis-etcd-1";

/// Where the discovery service keeps tokens.
const REGISTRY: &str = "/v2/keys/deis/discovery/";

/// Whether the URL of a token has the layout of deis/etcd.
pub fn is_its_token(url: &str) -> bool {
    url.contains(REGISTRY)
}
