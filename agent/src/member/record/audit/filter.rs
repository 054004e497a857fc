//! Which reads and writes are logged.

use client::audit::KeyAction;
use store::KeyRange;

use crate::config::AuditConfig;
use crate::member::model::audit_event::{AuditClass, AuditEvent, KeyOperation};
use crate::member::model::identity::{Api, ClientIdentity};

/// The flags `--audit-log-reads`, `--audit-log-prefixes` and `--audit-log-users`.
pub(super) struct Filter {
    includes_reads: bool,
    prefixes: Vec<KeyRange>,
    users: Vec<String>,
}

impl Filter {
    pub(super) fn of(config: &AuditConfig) -> Self {
        Self {
            includes_reads: config.includes_reads,
            prefixes: config
                .prefixes
                .iter()
                .map(|prefix| KeyRange::with_prefix(prefix.as_bytes()))
                .collect(),
            users: config.users.clone(),
        }
    }

    /// Whether an event of this class and client is logged, if its keys match.
    pub(super) fn includes(&self, class: AuditClass, client: &ClientIdentity) -> bool {
        let is_user_included = || {
            self.users.is_empty()
                || client.api == Api::Cluster
                || self.users.iter().any(|user| client.user.as_deref() == Some(user.as_str()))
        };
        match class {
            AuditClass::Routine => false,
            AuditClass::Read => self.includes_reads && is_user_included(),
            AuditClass::Write => is_user_included(),
            AuditClass::Administration => true,
        }
    }

    /// Removes the keys that are not logged, and returns whether the event is logged.
    pub(super) fn narrow(&self, event: &mut AuditEvent, client: &ClientIdentity) -> bool {
        if !self.includes(event.class, client) {
            return false;
        }
        event.keys.retain(|key| {
            (self.includes_reads || key.action != KeyAction::Get) && self.has_prefix(key)
        });
        event.class == AuditClass::Administration
            || self.prefixes.is_empty()
            || event.has_unnamed_keys
            || !event.keys.is_empty()
    }

    fn has_prefix(&self, operation: &KeyOperation) -> bool {
        let KeyOperation { key, range_end, .. } = operation;
        let overlaps = |prefix: &KeyRange| {
            if range_end.is_empty() {
                return key.starts_with(&prefix.start);
            }
            let end = (range_end[..] != [0]).then(|| range_end.clone());
            prefix.intersection(&KeyRange { start: key.clone(), end }).is_some()
        };
        self.prefixes.is_empty() || self.prefixes.iter().any(overlaps)
    }
}
