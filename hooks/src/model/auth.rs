//! What the Juju leader publishes about authentication in the peer relation. It holds no secret.

use std::collections::{BTreeMap, BTreeSet};

use juju::SecretId;
use serde::{Deserialize, Serialize};

use super::credentials::{OPERATOR, RedactedString};
use super::databag::COS_AGENT;
use super::pem::fingerprint;

/// Key in the peer relation's application databag. It exists from before authentication is enabled until after it is
/// disabled.
pub(crate) const AUTH_KEY: &str = "auth";

/// The user and the role that may do everything.
pub(crate) const ROOT: &str = "root";

/// The user that creates backups.
pub(crate) const BACKUP_USER: &str = "juju-backup";

/// The value of [`AUTH_KEY`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct AuthState {
    /// True once the users exist and authentication is enabled.
    pub(crate) is_enabled: bool,
    /// Common names that have the role `root`: the operator's, and those of applications on `db`, `client` and `proxy`.
    pub(crate) administrators: BTreeSet<String>,
    /// The accepted requests of `etcd-client`.
    pub(crate) grants: Vec<Grant>,
    /// The application that each common name belongs to.
    pub(crate) names: BTreeMap<String, NameOwner>,
    /// Every prefix that was granted in a relation that still exists.
    pub(crate) prefixes: BTreeSet<PrefixOwner>,
    /// The secrets that are shared with requirers.
    pub(crate) secrets: SharedSecrets,
}

/// An accepted request of `etcd-client`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Grant {
    /// Number of the relation.
    pub(crate) relation: u32,
    /// The request's ID; empty in version 0.
    pub(crate) request: String,
    /// The requirer.
    pub(crate) app: String,
    /// The certificate's common name, and so the name of the user and the role.
    pub(crate) user: String,
    /// Empty for all keys.
    pub(crate) prefix: String,
    /// The certificate, PEM.
    pub(crate) certificate: String,
    /// True once the members trust the certificate, so that the requirer may be answered.
    pub(crate) is_ready: bool,
}

/// Reserves a prefix for one application until its relation ends. The keys outlive a grant, which ends whenever the
/// request changes its ID or lacks a certificate, or TLS is off.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PrefixOwner {
    /// Number of the relation.
    pub(crate) relation: u32,
    pub(crate) app: String,
    pub(crate) prefix: String,
}

/// Reserves a common name for one application, also after its user is deleted. A certificate of the members' CA stays
/// valid until it expires, and a connection keeps its name until it closes. Either would have the rights of the next
/// user of that name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct NameOwner {
    pub(crate) app: String,
    /// True if a requirer chose the name.
    pub(crate) is_requested: bool,
    /// When the last certificate of the members' CA with this name expires, in Unix seconds.
    pub(crate) signed_until_s: i64,
    /// Since when the name has no user and no member trusts a requirer's certificate for it, in Unix seconds.
    pub(crate) unused_since_s: Option<u64>,
}

impl Grant {
    pub(crate) fn has_all_keys(&self) -> bool {
        self.prefix.is_empty()
    }
}

impl AuthState {
    /// Reads the state from the peer relation's application databag.
    pub(crate) fn read(bag: &BTreeMap<String, String>) -> Option<Self> {
        bag.get(AUTH_KEY).map(|text| serde_json::from_str(text).unwrap_or_default())
    }

    pub(crate) fn text(&self) -> String {
        serde_json::to_string(self).expect("the state always serializes to JSON")
    }

    /// The requirers' certificates, which members trust on the client port only.
    pub(crate) fn certificates(&self) -> Vec<String> {
        let unique: BTreeSet<_> = self.grants.iter().map(|grant| &grant.certificate).collect();
        unique.into_iter().cloned().collect()
    }

    /// Identifies [`Self::certificates`].
    pub(crate) fn trust_id(&self) -> String {
        fingerprint(&self.certificates().concat())
    }

    /// Ends all grants. Returns true if a member may still trust a requirer's certificate, which gives access to
    /// everything once authentication is off.
    pub(crate) fn revoke_grants(&mut self) -> bool {
        self.grants.clear();
        self.names.values().any(|owner| owner.is_requested)
    }

    /// Records that `app` uses `name`.
    pub(crate) fn claim(&mut self, name: &str, app: &str, is_requested: bool, signed_until_s: i64) {
        let new = || NameOwner { app: app.to_owned(), ..NameOwner::default() };
        let owner = self.names.entry(name.to_owned()).or_insert_with(new);
        owner.is_requested |= is_requested;
        owner.signed_until_s = owner.signed_until_s.max(signed_until_s);
        owner.unused_since_s = None;
    }

    /// Frees the unused names that no client can still hold. Call it only while every member runs with this state's
    /// certificates. `started_s` is the earliest start time among the members.
    pub(crate) fn release_names(&mut self, now_s: u64, started_s: u64) {
        let (administrators, grants) = (&self.administrators, &self.grants);
        self.names.retain(|name, owner| {
            if administrators.contains(name) || grants.iter().any(|grant| grant.user == *name) {
                return true;
            }
            let since_s = *owner.unused_since_s.get_or_insert(now_s);
            started_s <= since_s.max(owner.signed_until_s.unsigned_abs())
        });
    }
}

/// True for a common name that the charm uses itself, so that no related application may have it.
pub(crate) fn is_reserved(name: &str) -> bool {
    [ROOT, BACKUP_USER, OPERATOR, COS_AGENT].contains(&name)
        || name.starts_with(MARKER_PREFIX)
        || name.ends_with(".member")
}

/// How the names of the roles begin that record what the charm did.
pub(crate) const MARKER_PREFIX: &str = "juju:";

/// Passwords of the charm's users.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Passwords {
    /// `None` leaves root's password as it is.
    pub(crate) root: Option<RedactedString>,
    pub(crate) backup: RedactedString,
}

/// The secrets that are shared with requirers, by names that only this charm knows.
pub(crate) type SharedSecrets = BTreeMap<String, SharedSecret>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SharedSecret {
    pub(crate) id: SecretId,
    /// Fingerprint of the content.
    pub(crate) content: String,
}
