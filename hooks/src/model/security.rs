//! What the other features need to know about TLS.

use std::collections::BTreeMap;

use juju::RelationId;

use super::credentials::{ActiveCertificate, CredentialStore};
use super::databag::Entries;
use super::phase::Phase;

/// TLS inputs to the member's settings and the unit's status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Security {
    /// The phase to run in; `None` while there is no certificate to run with.
    pub phase: Option<Phase>,
    /// The common name shared by all member certificates; `None` if any of them may differ.
    pub member_name: Option<String>,
    /// True while the member's certificate lacks this unit's peer address, which has changed.
    pub lacks_peer_address: bool,
    /// True if client certificates identify users, as option `auth` needs.
    pub identifies_users: bool,
    /// True if the client port has other TLS files than the peer port.
    pub has_client_ca: bool,
    /// What this unit waits for.
    pub waiting: Option<String>,
    /// A problem that the operator must fix.
    pub problem: Option<String>,
    /// Progress of turning TLS on or off, shown by the Juju leader.
    pub progress: Option<String>,
    /// True while a CA of the client port is in its grace period, as a new or as a retiring CA.
    pub is_rotating_ca: bool,
    /// True if action `package-client-credentials` has run on this unit.
    pub has_packaged_credentials: bool,
    /// True if the credentials that were last packaged on this unit are no longer trusted.
    pub is_packaged_ca_retired: bool,
    /// The URL scheme published to clients and proxies.
    pub scheme: &'static str,
}

impl Default for Security {
    fn default() -> Self {
        Self {
            phase: Some(Phase::Plain),
            member_name: None,
            lacks_peer_address: false,
            identifies_users: false,
            has_client_ca: false,
            waiting: None,
            problem: None,
            progress: None,
            is_rotating_ca: false,
            has_packaged_credentials: false,
            is_packaged_ca_retired: false,
            scheme: Phase::Plain.scheme(),
        }
    }
}

/// The certificates after this round's TLS steps.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsState {
    /// This unit's stored TLS state.
    pub store: CredentialStore,
    /// The phase that the Juju leader publishes.
    pub phase: Phase,
    /// The client certificates that the Juju leader publishes, by purpose.
    pub clients: BTreeMap<String, ActiveCertificate>,
    /// Entries for this unit's databag in each client relation.
    pub client_entries: BTreeMap<RelationId, Entries>,
}
