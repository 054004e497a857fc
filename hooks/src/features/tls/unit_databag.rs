//! The TLS state that a unit publishes in its peer databag.

use std::collections::{BTreeMap, BTreeSet};

use super::provider::Offer;
use crate::model::credentials::{CredentialStore, Issuer, MEMBER};
use crate::model::databag::Entries;
use crate::model::pem::{blocks, fingerprint};
use crate::model::phase::{ConfirmedPhase, Phase};

/// Published in place of a phase by a unit that has left the cluster.
const GONE: &str = "gone";

/// The TLS part of one unit's databag.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UnitDatabag {
    /// CSRs for the Juju leader, PEM, by purpose.
    pub requests: BTreeMap<String, String>,
    /// CAs whose certificates the unit uses, or will use once all units trust them, PEM.
    pub authorities: Vec<String>,
    /// Fingerprints of the CAs that the unit's member trusts.
    pub trusts: BTreeSet<String>,
    /// The phase of the unit's member.
    pub phase: Phase,
    /// True if the unit has no member certificate.
    pub has_no_certificate: bool,
    /// True for a unit whose member has run.
    pub has_run: bool,
}

impl UnitDatabag {
    /// Entries for a unit that has left the cluster, so that no unit waits for it.
    pub fn gone() -> Entries {
        let mut entries = Self::default().entries();
        entries.insert("tls-phase", GONE.to_owned());
        entries
    }

    /// Parses a unit's databag. Any key may be missing. `None` for a unit that has left the cluster.
    pub fn of_member(bag: &BTreeMap<String, String>) -> Option<Self> {
        let is_gone = bag.get("tls-phase").is_some_and(|phase| phase == GONE);
        (!is_gone).then(|| Self::read(bag))
    }

    /// Parses a unit's databag. Any key may be missing.
    pub fn read(bag: &BTreeMap<String, String>) -> Self {
        let text = |key: &str| bag.get(key).map(String::as_str).unwrap_or_default();
        let trusts = text("tls-trusts").split(',').filter(|name| !name.is_empty());
        Self {
            requests: serde_json::from_str(text("tls-requests")).unwrap_or_default(),
            // Units write only complete certificates, so a damaged list is ignored.
            authorities: blocks(text("tls-authorities")).unwrap_or_default(),
            trusts: trusts.map(str::to_owned).collect(),
            phase: Phase::from_name(text("tls-phase")).unwrap_or_default(),
            has_no_certificate: text("tls-without") == "true",
            has_run: bag.contains_key("state"),
        }
    }

    /// Builds this unit's databag from its stored state.
    pub fn own(store: &CredentialStore, offers: &BTreeMap<String, Offer>, has_run: bool) -> Self {
        let requests = store.credentials.iter().filter_map(|(purpose, credential)| {
            let request = credential.request.as_ref().filter(|one| one.issuer == Issuer::Own)?;
            Some((purpose.clone(), request.text.clone()))
        });
        let active = store.credentials.values().filter_map(|credential| credential.active.as_ref());
        let used = active.map(|active| active.authority.clone());
        let offered = offers.values().map(|offer| offer.authority.clone());
        let authorities: BTreeSet<String> = used.chain(offered).collect();
        Self {
            requests: requests.collect(),
            authorities: authorities.into_iter().collect(),
            trusts: store.trusts().into_iter().collect(),
            phase: store.phase,
            has_no_certificate: store.active(MEMBER).is_none(),
            has_run,
        }
    }

    /// This unit's input to the choice of the next phase.
    pub fn confirmed(&self) -> ConfirmedPhase {
        ConfirmedPhase { phase: self.phase, has_no_certificate: self.has_no_certificate }
    }

    /// Fingerprints of [`UnitDatabag::authorities`].
    pub fn authority_names(&self) -> BTreeSet<String> {
        self.authorities.iter().map(|pem| fingerprint(pem)).collect()
    }

    /// Serializes to databag entries. An empty value removes the key.
    pub fn entries(&self) -> Entries {
        let requests = if self.requests.is_empty() {
            String::new()
        } else {
            serde_json::to_string(&self.requests).expect("strings always serialize to JSON")
        };
        let phase = if self.phase == Phase::Plain { "" } else { self.phase.as_str() };
        Entries::from([
            ("tls-requests", requests),
            ("tls-authorities", self.authorities.concat()),
            ("tls-trusts", self.trusts.iter().cloned().collect::<Vec<_>>().join(",")),
            ("tls-phase", phase.to_owned()),
            (
                "tls-without",
                if self.has_no_certificate { "true".to_owned() } else { String::new() },
            ),
        ])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_databag_round_trips() {
        let pem = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n".to_owned();
        let databag = UnitDatabag {
            requests: [("member".to_owned(), "csr\nof member".to_owned())].into(),
            trusts: [fingerprint(&pem), "00".to_owned()].into(),
            authorities: vec![pem],
            phase: Phase::Moved,
            has_no_certificate: true,
            has_run: true,
        };
        let mut bag: BTreeMap<String, String> =
            databag.entries().into_iter().map(|(key, text)| (key.to_owned(), text)).collect();
        bag.insert("state".to_owned(), "member".to_owned());
        assert_eq!(UnitDatabag::read(&bag), databag);
    }

    #[test]
    fn unit_without_tls_has_an_empty_databag() {
        assert!(UnitDatabag::default().entries().values().all(String::is_empty));
        assert_eq!(UnitDatabag::read(&BTreeMap::new()), UnitDatabag::default());
    }

    #[test]
    fn nobody_waits_for_a_unit_that_has_left() {
        let gone =
            UnitDatabag::gone().into_iter().map(|(key, text)| (key.to_owned(), text)).collect();
        assert_eq!(UnitDatabag::of_member(&gone), None);
        assert_eq!(UnitDatabag::of_member(&BTreeMap::new()), Some(UnitDatabag::default()));
    }
}
