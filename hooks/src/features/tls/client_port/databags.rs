//! Nests the client port's TLS keys in one key of each peer databag.

use std::collections::BTreeMap;

use crate::model::databag::Entries;
use crate::model::facts::PeerRelation;

/// A JSON object with the same `tls-*` keys as the databag itself.
pub(crate) const KEY: &str = "tls-client-port";

/// The keys that both ports share.
const SHARED: [&str; 2] = ["state", "tls-phase"];

/// The value of [`KEY`].
pub(super) fn nested(mut entries: Entries) -> String {
    entries.retain(|key, value| !value.is_empty() && !SHARED.contains(key));
    serde_json::json!(entries).to_string()
}

/// The peer relation with the client port's keys in place of those of the peer port.
pub(super) fn unnested(peer: &PeerRelation) -> PeerRelation {
    let mut peer = peer.clone();
    let others = peer.units.values_mut().chain(peer.departed.values_mut());
    for bag in others.chain([&mut peer.app, &mut peer.own]) {
        let nested: Option<BTreeMap<String, String>> =
            bag.get(KEY).and_then(|text| serde_json::from_str(text).ok());
        bag.retain(|key, _| !key.starts_with("tls-") || SHARED.contains(&key.as_str()));
        bag.extend(nested.unwrap_or_default());
    }
    peer
}
