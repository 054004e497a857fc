//! Revokes the certificates of a relation when the relation ends.
//!
//! The Juju leader lists every client certificate that it publishes until that certificate expires, because a renewal
//! leaves the earlier one valid. Every unit writes the revoked ones to the member's CRL, which needs no restart.
//!
//! A member rejects a listed serial number whoever has signed the CRL. So the list also covers a provider's certificates,
//! and a unit signs the CRL with a key that it discards. It therefore has a CRL before the Juju leader has run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use juju::Level;
use serde::{Deserialize, Serialize};
use tls::make::{Authority, Validity, inspect};

use super::TlsOutcome;
use super::authority::CERTIFICATE_DAYS;
use super::context::Context;
use crate::machine::files::{self, MEMBER_MODE};
use crate::machine::unit::Unit;
use crate::model::credentials::{ActiveCertificate, OPERATOR, relation_purpose};
use crate::model::error::Error;
use crate::model::pem::fingerprint;

/// Key in the application databag: the [`Ledger`] as JSON.
const KEY: &str = "client-serials";

/// The most certificates that are listed. Beyond it, those that expire first are forgotten, and valid until then.
const CERTIFICATES_MAX: usize = 2048;

/// The unexpired certificates of relations, by serial number.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Ledger(BTreeMap<String, LedgerEntry>);

#[derive(Debug, Serialize, Deserialize)]
struct LedgerEntry {
    /// `relation-N`.
    purpose: String,
    /// Expiry time, in Unix seconds.
    not_after_s: i64,
    is_revoked: bool,
}

/// Updates the ledger on the Juju leader, and this unit's CRL.
pub(super) fn reconcile(
    unit: &Unit,
    context: &Context<'_>,
    outcome: &mut TlsOutcome,
) -> Result<(), Error> {
    let mut ledger: Ledger =
        serde_json::from_str(context.peer.app(KEY).unwrap_or_default()).unwrap_or_default();
    let store = &outcome.state.store;
    if context.facts.is_juju_leader {
        let related = context.relations.keys().map(relation_purpose).collect();
        // The certificates from before this round include that of a relation which has just ended.
        for clients in context.app_databag().clients.iter().chain([&outcome.state.clients]) {
            ledger.record(clients);
        }
        // A reactive provider may give all clients one certificate.
        if let Some(serial) = store.for_clients().active(OPERATOR).and_then(serial) {
            ledger.0.remove(&serial);
        }
        ledger.revoke_all_except(&related);
        for entry in ledger.prune(context.now_s) {
            let line = format!(
                "more than {CERTIFICATES_MAX} client certificates: one of {} is valid until it expires; replace the CA",
                entry.purpose
            );
            unit.log(Level::Warning, &line);
        }
        outcome.app_entries.insert(KEY, ledger.text());
    }
    if store.credentials.is_empty() {
        return Ok(());
    }
    write_crl(&unit.paths.client_crl(), &ledger.revoked(), context.now_s)
}

/// No two signatures are equal, so the first line tells whether the file has these serial numbers already.
fn write_crl(path: &Path, serials: &[&str], now_s: i64) -> Result<(), Error> {
    let header =
        format!("Written by the charm. Serial numbers {}.\n", fingerprint(&serials.join(",")));
    if files::starts_with(path, &header) {
        return Ok(());
    }
    let validity = Validity::days(now_s, CERTIFICATE_DAYS);
    let crl = Authority::new("ended relations", validity)?.revocation_list(serials, validity)?;
    files::write_for_group(path, &(header + &crl), MEMBER_MODE)?;
    Ok(())
}

impl Ledger {
    fn record(&mut self, clients: &BTreeMap<String, ActiveCertificate>) {
        for (purpose, client) in clients {
            let Some(serial) = serial(client) else { continue };
            let (purpose, not_after_s) = (purpose.clone(), client.not_after_s);
            self.0.insert(serial, LedgerEntry { purpose, not_after_s, is_revoked: false });
        }
    }

    /// Also lifts revocations, because a new Juju leader may learn of a relation late. Juju never reuses a relation's number.
    fn revoke_all_except(&mut self, related: &BTreeSet<String>) {
        for entry in self.0.values_mut() {
            entry.is_revoked = !related.contains(&entry.purpose);
        }
    }

    /// Removes the expired certificates. Returns those that had to go as well, to stay within [`CERTIFICATES_MAX`].
    fn prune(&mut self, now_s: i64) -> Vec<LedgerEntry> {
        self.0.retain(|_, entry| entry.not_after_s >= now_s);
        let mut entries = Vec::from_iter(std::mem::take(&mut self.0));
        entries.sort_by_key(|(_, entry)| entry.not_after_s);
        self.0.extend(entries.split_off(entries.len().saturating_sub(CERTIFICATES_MAX)));
        entries.into_iter().map(|(_, entry)| entry).collect()
    }

    fn text(&self) -> String {
        if self.0.is_empty() {
            return String::new();
        }
        serde_json::to_string(self).expect("the ledger always serializes to JSON")
    }

    fn revoked(&self) -> Vec<&str> {
        let revoked = self.0.iter().filter(|(_, entry)| entry.is_revoked);
        revoked.map(|(serial, _)| serial.as_str()).collect()
    }
}

fn serial(client: &ActiveCertificate) -> Option<String> {
    Some(inspect(&client.certificate).ok()?.serial)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ledger_forgets_expired_certificates_and_then_those_that_expire_first() {
        let entry = |not_after_s: i64| {
            let purpose = "relation-1".to_owned();
            (format!("{not_after_s:04x}"), LedgerEntry { purpose, not_after_s, is_revoked: true })
        };
        let mut ledger = Ledger((1..).take(CERTIFICATES_MAX + 3).map(entry).collect());
        let forgotten = ledger.prune(2);
        assert_eq!(Vec::from_iter(forgotten.iter().map(|entry| entry.not_after_s)), [2, 3]);
        assert_eq!(ledger.0.len(), CERTIFICATES_MAX);
    }
}
