//! The TLS state that the Juju leader publishes in the peer relation's application databag.
//!
//! All of it is derived from the unit databags, so a new leader can resume a transition. The only other state is the
//! key of the built-in CA, and the [keys of the clients](client_keys).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::client_keys::{self, ClientKeys};
use super::crypto::CertificateUsage;
use super::provider::Offer;
use super::unit_databag::UnitDatabag;
use crate::model::credentials::{ActiveCertificate, Credential, MEMBER};
use crate::model::databag::Entries;
use crate::model::pem::{blocks, fingerprint};
use crate::model::phase::{self, Phase, PhaseStep};

/// The client certificates with their private keys. Only an earlier charm, or a Juju without secrets, has this key.
const CLIENTS_WITH_KEYS: &str = "tls-clients";

/// The client certificates alone. They have another name, because an earlier charm would publish the empty keys.
const CLIENTS: &str = "tls-client-certificates";

/// The TLS part of the application databag.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AppDatabag {
    /// The phase that all units must move to.
    pub phase: Phase,
    /// When the scheme for the next phase was published to clients, in Unix seconds.
    pub announced_since_s: Option<u64>,
    /// CA certificates to trust, PEM.
    pub trust: Vec<String>,
    /// CAs that are still in their grace period, by fingerprint, with the Unix time since which all units publish them
    /// to clients. A unit that has a certificate does not switch to one of these CAs yet.
    pub new_since_s: BTreeMap<String, Option<u64>>,
    /// When each CA stopped being used, in Unix seconds, by fingerprint.
    pub unneeded_since_s: BTreeMap<String, u64>,
    /// Certificates issued by the built-in CA, by CSR fingerprint.
    pub issued: BTreeMap<String, IssuedCertificate>,
    /// The client certificate that every unit publishes on each relation, by purpose. `None` while TLS is off.
    pub clients: Option<BTreeMap<String, ActiveCertificate>>,
}

/// A certificate issued by the built-in CA.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssuedCertificate {
    /// The certificate, PEM.
    pub certificate: String,
    /// Fingerprint of the issuing CA.
    pub authority: String,
}

/// Inputs to the Juju leader's decision.
#[derive(Debug, Clone)]
pub struct LeaderView<'a> {
    /// The databags of the units that stay, the leader's included.
    pub databags: &'a [UnitDatabag],
    /// The last databags of dying units that may still be members. They hold the phase and keep a CA, but add none.
    pub dying: &'a [UnitDatabag],
    /// The final target phase.
    pub target: Phase,
    /// Certificate of the built-in CA, PEM, while that CA is the issuer.
    pub authority: Option<&'a str>,
    /// True before the cluster is bootstrapped: no member runs, so there is none to wait for.
    pub is_before_bootstrap: bool,
    /// True while an expected unit has published nothing. Its member may already be running without TLS.
    pub has_missing_unit: bool,
    /// Current time in Unix seconds.
    pub now_s: u64,
    /// Seconds that clients get to follow a change.
    pub grace_s: u64,
}

impl AppDatabag {
    /// Parses the application databag. Any key may be missing.
    pub fn read(bag: &BTreeMap<String, String>) -> Self {
        let text = |key: &str| bag.get(key).map(String::as_str).unwrap_or_default();
        Self {
            phase: Phase::from_name(text("tls-phase")).unwrap_or_default(),
            announced_since_s: text("tls-told-since").parse().ok(),
            // A damaged list is ignored entirely, so units keep their current CAs.
            trust: blocks(text("tls-trust")).unwrap_or_default(),
            new_since_s: serde_json::from_str(text("tls-new-since")).unwrap_or_default(),
            unneeded_since_s: serde_json::from_str(text("tls-unneeded-since")).unwrap_or_default(),
            issued: serde_json::from_str(text("tls-issued")).unwrap_or_default(),
            clients: [CLIENTS_WITH_KEYS, CLIENTS]
                .into_iter()
                .find_map(|key| serde_json::from_str(text(key)).ok()),
        }
    }

    /// Adds the clients' private keys. A certificate without its key counts as pending: the secret has changed since the
    /// databag was read, and another hook follows.
    pub(super) fn with_keys(mut self, keys: &ClientKeys) -> Self {
        let Some(clients) = &mut self.clients else { return self };
        for client in clients.values_mut() {
            if let Some(key) = keys.get(&client_keys::name(client)) {
                client.key = key.clone();
            }
        }
        clients.retain(|_, client| !client.key.0.is_empty());
        self
    }

    /// Like [`Self::entries`], but moves the clients' private keys to `keys`.
    pub(super) fn entries_without_keys(&self, keys: &mut ClientKeys) -> Entries {
        let mut clients = self.clients.clone();
        for client in clients.iter_mut().flat_map(BTreeMap::values_mut) {
            keys.insert(client_keys::name(client), std::mem::take(&mut client.key));
        }
        let mut entries = self.entries();
        entries.insert(CLIENTS_WITH_KEYS, String::new());
        entries.insert(CLIENTS, clients.as_ref().map(json).unwrap_or_default());
        entries
    }

    /// Serializes to databag entries. An empty value removes the key.
    pub fn entries(&self) -> Entries {
        let phase = if self.phase == Phase::Plain { "" } else { self.phase.as_str() };
        Entries::from([
            ("tls-phase", phase.to_owned()),
            ("tls-told-since", self.announced_since_s.map(|s| s.to_string()).unwrap_or_default()),
            ("tls-trust", self.trust.concat()),
            ("tls-new-since", some(&self.new_since_s)),
            ("tls-unneeded-since", some(&self.unneeded_since_s)),
            ("tls-issued", some(&self.issued)),
            (CLIENTS_WITH_KEYS, self.clients.as_ref().map(json).unwrap_or_default()),
            (CLIENTS, String::new()),
        ])
    }

    /// Computes what the leader publishes next, except for certificates that still need signing.
    pub fn next_state(&self, view: &LeaderView<'_>) -> Self {
        let step = if view.is_before_bootstrap {
            PhaseStep { phase: view.target, announced_since_s: None }
        } else if view.has_missing_unit {
            PhaseStep { phase: self.phase, announced_since_s: self.announced_since_s }
        } else {
            phase::next(
                self.phase,
                view.target,
                view.databags.iter().chain(view.dying).map(UnitDatabag::confirmed),
                self.announced_since_s,
                view.now_s,
                view.grace_s,
            )
        };
        let (trust, unneeded_since_s) = self.trust_for(view);
        let new_since_s = self.new_among(&trust, view);
        let asked: BTreeSet<String> = requests(view.databags).map(|(name, _)| name).collect();
        let issued = self.issued.iter().filter(|(request, _)| asked.contains(*request));
        Self {
            phase: step.phase,
            announced_since_s: step.announced_since_s,
            trust,
            new_since_s,
            unneeded_since_s,
            clients: self.clients.clone(),
            issued: issued.map(|(request, issued)| (request.clone(), issued.clone())).collect(),
        }
    }

    /// A CA is trusted from when any unit may use it, until no unit uses it and clients have had the grace period to
    /// learn of its successor.
    fn trust_for(&self, view: &LeaderView<'_>) -> (Vec<String>, BTreeMap<String, u64>) {
        let used =
            view.databags.iter().flat_map(|databag| databag.authorities.iter().map(String::as_str));
        let mut needed: BTreeMap<String, &str> =
            used.chain(view.authority).map(|pem| (fingerprint(pem), pem)).collect();
        let of_dying: BTreeSet<String> =
            view.dying.iter().flat_map(UnitDatabag::authority_names).collect();
        let mut trust = Vec::new();
        let mut unneeded = BTreeMap::new();
        for pem in &self.trust {
            let name = fingerprint(pem);
            // A unit that the Juju leader does not see yet may use any of them.
            if needed.remove(&name).is_some() || of_dying.contains(&name) || view.has_missing_unit {
                trust.push(pem.clone());
                continue;
            }
            let since_s = self.unneeded_since_s.get(&name).copied().unwrap_or(view.now_s);
            if view.now_s.saturating_sub(since_s) < view.grace_s {
                unneeded.insert(name, since_s);
                trust.push(pem.clone());
            }
        }
        trust.extend(needed.into_values().map(str::to_owned));
        (trust, unneeded)
    }

    /// Clients must get a CA before a server presents a certificate from it, or they would reject the server. The first
    /// CA needs no grace period, because no client uses TLS yet.
    fn new_among(&self, trust: &[String], view: &LeaderView<'_>) -> BTreeMap<String, Option<u64>> {
        let has_clients = self.phase.accepts_tls() && !self.trust.is_empty();
        let known: BTreeSet<String> = self.trust.iter().map(|pem| fingerprint(pem)).collect();
        let since = |name: String| {
            let since_s = match self.new_since_s.get(&name) {
                Some(since_s) => *since_s,
                None if has_clients && !known.contains(&name) => None,
                None => return None,
            };
            // A unit that trusts a CA also publishes it to clients.
            let is_told = || is_trusted_by_all(view.databags, &name).then_some(view.now_s);
            let since_s = since_s.or_else(is_told);
            let is_over = since_s.is_some_and(|s| view.now_s.saturating_sub(s) >= view.grace_s);
            (!is_over).then_some((name, since_s))
        };
        trust.iter().filter_map(|pem| since(fingerprint(pem))).collect()
    }

    /// Whether the CA is still in its grace period, so that clients may not trust it yet.
    pub fn is_new(&self, authority: &str) -> bool {
        self.new_since_s.contains_key(authority)
    }

    /// CSRs that `authority` has not signed, as fingerprint, PEM text and usage.
    pub fn unanswered(
        &self,
        databags: &[UnitDatabag],
        authority: &str,
    ) -> Vec<(String, String, CertificateUsage)> {
        let by = fingerprint(authority);
        let is_answered =
            |name: &String| self.issued.get(name).is_some_and(|issued| issued.authority == by);
        let open = requests(databags).filter(|(name, _)| !is_answered(name));
        open.map(|(name, (text, usage))| (name, text, usage)).collect()
    }

    /// The built-in CA's certificates for this unit's CSRs, by purpose.
    pub fn offers(&self, credentials: &BTreeMap<String, Credential>) -> BTreeMap<String, Offer> {
        let offer = |credential: &Credential| {
            let issued = self.issued.get(&fingerprint(&credential.request.as_ref()?.text))?;
            let authority = self.trust.iter().find(|pem| fingerprint(pem) == issued.authority)?;
            Some(Offer {
                certificate: issued.certificate.clone(),
                intermediates: Vec::new(),
                authority: authority.clone(),
                key: None,
            })
        };
        credentials
            .iter()
            .filter_map(|(purpose, credential)| Some((purpose.clone(), offer(credential)?)))
            .collect()
    }
}

fn json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("strings always serialize to JSON")
}

/// Serializes to JSON, or to an empty string (which removes the key) for an empty map.
fn some<T: Serialize>(entries: &BTreeMap<String, T>) -> String {
    if entries.is_empty() { String::new() } else { json(entries) }
}

/// The CSRs of all units, by fingerprint.
fn requests(
    databags: &[UnitDatabag],
) -> impl Iterator<Item = (String, (String, CertificateUsage))> {
    let usage = |purpose: &str| {
        if purpose == MEMBER { CertificateUsage::Member } else { CertificateUsage::Client }
    };
    databags.iter().flat_map(move |databag| {
        let requests = databag.requests.iter();
        requests.map(move |(purpose, text)| (fingerprint(text), (text.clone(), usage(purpose))))
    })
}

/// True when every unit trusts the CA. Before any member has run there is no unit to wait for. After that, units whose
/// member has not run yet also count, because they may be starting with an older CA list.
pub fn is_trusted_by_all(databags: &[UnitDatabag], authority: &str) -> bool {
    !databags.iter().any(|databag| databag.has_run)
        || databags.iter().all(|databag| databag.trusts.contains(authority))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::credentials::{Issuer, KeyKind, RedactedString, Request, SubjectNames};

    fn pem(text: &str) -> String {
        ::tls::pem::encode("CERTIFICATE", text.as_bytes())
    }

    fn databag(phase: Phase, authorities: &[&str], trusts: &[&str]) -> UnitDatabag {
        UnitDatabag {
            phase,
            authorities: authorities.iter().map(|text| pem(text)).collect(),
            trusts: trusts.iter().map(|text| fingerprint(&pem(text))).collect(),
            has_run: true,
            ..UnitDatabag::default()
        }
    }

    fn view<'a>(databags: &'a [UnitDatabag], target: Phase, now_s: u64) -> LeaderView<'a> {
        LeaderView {
            databags,
            dying: &[],
            target,
            authority: None,
            is_before_bootstrap: false,
            has_missing_unit: false,
            now_s,
            grace_s: 60,
        }
    }

    #[test]
    fn app_databag_round_trips() {
        let issued = IssuedCertificate { certificate: pem("M"), authority: "aa".to_owned() };
        let app_databag = AppDatabag {
            phase: Phase::Both,
            announced_since_s: Some(17),
            trust: vec![pem("A"), pem("B")],
            new_since_s: [("ab".to_owned(), None), ("ac".to_owned(), Some(5))].into(),
            unneeded_since_s: [("aa".to_owned(), 4)].into(),
            issued: [("bb".to_owned(), issued)].into(),
            clients: Some(BTreeMap::new()),
        };
        let bag =
            app_databag.entries().into_iter().map(|(key, text)| (key.to_owned(), text)).collect();
        assert_eq!(AppDatabag::read(&bag), app_databag);
        assert!(AppDatabag::default().entries().values().all(String::is_empty));
    }

    #[test]
    fn new_application_starts_in_the_target_phase() {
        let databags = [databag(Phase::Plain, &[], &[])];
        let view = LeaderView { is_before_bootstrap: true, ..view(&databags, Phase::Tls, 0) };
        assert_eq!(AppDatabag::default().next_state(&view).phase, Phase::Tls);
    }

    #[test]
    fn running_application_changes_phase_step_by_step() {
        let mut app_databag = AppDatabag::default();
        let mut seen = Vec::new();
        for now_s in (0..1000).step_by(30) {
            let databags =
                [databag(app_databag.phase, &[], &[]), databag(app_databag.phase, &[], &[])];
            app_databag = app_databag.next_state(&view(&databags, Phase::Tls, now_s));
            if seen.last() != Some(&app_databag.phase) {
                seen.push(app_databag.phase);
            }
        }
        assert_eq!(seen, [Phase::Both, Phase::Moved, Phase::Tls]);
        let databags = [databag(Phase::Both, &[], &[]), databag(Phase::Plain, &[], &[])];
        let stuck = AppDatabag { phase: Phase::Both, ..AppDatabag::default() };
        assert_eq!(stuck.next_state(&view(&databags, Phase::Tls, 0)).phase, Phase::Both);
    }

    /// Members without certificates could not follow the leader to the next phase.
    #[test]
    fn phase_waits_for_units_that_have_not_published_yet() {
        let app_databag = AppDatabag { phase: Phase::Both, ..AppDatabag::default() };
        let databags = [databag(Phase::Both, &[], &[])];
        let alone = LeaderView { has_missing_unit: true, ..view(&databags, Phase::Tls, 0) };
        assert_eq!(app_databag.next_state(&alone).phase, Phase::Both);
        assert_eq!(app_databag.next_state(&view(&databags, Phase::Tls, 0)).phase, Phase::Moved);
    }

    /// A complete CA rotation: old, both, new.
    #[test]
    fn ca_is_trusted_before_first_use_and_for_a_grace_period_after_last_use() {
        let trusted = |app_databag: &AppDatabag| -> Vec<String> {
            app_databag.trust.iter().map(|pem| fingerprint(pem)).collect()
        };
        let (a, b) = (fingerprint(&pem("A")), fingerprint(&pem("B")));
        let old = [databag(Phase::Tls, &["A"], &["A"]), databag(Phase::Tls, &["A"], &["A"])];
        let app_databag = AppDatabag { phase: Phase::Tls, ..AppDatabag::default() };
        let app_databag = app_databag.next_state(&view(&old, Phase::Tls, 0));
        assert_eq!(trusted(&app_databag), std::slice::from_ref(&a));

        let new_authority = pem("B");
        let with_new = LeaderView { authority: Some(&new_authority), ..view(&old, Phase::Tls, 10) };
        let app_databag = app_databag.next_state(&with_new);
        assert_eq!(trusted(&app_databag), [a.clone(), b.clone()]);
        assert!(!is_trusted_by_all(&old, &b), "no unit has confirmed the new CA yet");

        let half =
            [databag(Phase::Tls, &["B"], &["A", "B"]), databag(Phase::Tls, &["A"], &["A", "B"])];
        assert!(is_trusted_by_all(&half, &b));
        let app_databag = app_databag.next_state(&view(&half, Phase::Tls, 20));
        assert_eq!(trusted(&app_databag), [a.clone(), b.clone()], "a unit still uses the old CA");

        let moved =
            [databag(Phase::Tls, &["B"], &["A", "B"]), databag(Phase::Tls, &["B"], &["A", "B"])];
        let app_databag = app_databag.next_state(&view(&moved, Phase::Tls, 30));
        assert_eq!(trusted(&app_databag), [a.clone(), b.clone()], "clients need the grace period");
        let app_databag = app_databag.next_state(&view(&moved, Phase::Tls, 89));
        assert_eq!(trusted(&app_databag), [a, b.clone()]);
        let app_databag = app_databag.next_state(&view(&moved, Phase::Tls, 90));
        assert_eq!(trusted(&app_databag), [b]);
        assert!(app_databag.unneeded_since_s.is_empty());
    }

    /// Clients with an older CA list would be cut off.
    #[test]
    fn clients_get_a_new_ca_before_it_is_used() {
        let (a, b) = (fingerprint(&pem("A")), fingerprint(&pem("B")));
        let first = [databag(Phase::Tls, &["A"], &["A"])];
        let app_databag = AppDatabag { phase: Phase::Tls, ..AppDatabag::default() };
        let app_databag = app_databag.next_state(&view(&first, Phase::Tls, 0));
        assert!(!app_databag.is_new(&a), "the first CA needs no grace period");

        let offered =
            [databag(Phase::Tls, &["A", "B"], &["A"]), databag(Phase::Tls, &["A"], &["A"])];
        let app_databag = app_databag.next_state(&view(&offered, Phase::Tls, 100));
        assert!(app_databag.is_new(&b) && !app_databag.is_new(&a));
        let half =
            [databag(Phase::Tls, &["A", "B"], &["A", "B"]), databag(Phase::Tls, &["A"], &["A"])];
        let app_databag = app_databag.next_state(&view(&half, Phase::Tls, 1000));
        assert_eq!(app_databag.new_since_s[&b], None, "one unit does not publish the CA yet");

        let all = [
            databag(Phase::Tls, &["A", "B"], &["A", "B"]),
            databag(Phase::Tls, &["A"], &["A", "B"]),
        ];
        let app_databag = app_databag.next_state(&view(&all, Phase::Tls, 2000));
        let app_databag = app_databag.next_state(&view(&all, Phase::Tls, 2059));
        assert!(app_databag.is_new(&b));
        let app_databag = app_databag.next_state(&view(&all, Phase::Tls, 2060));
        assert!(!app_databag.is_new(&b));
        assert!(
            !app_databag.next_state(&view(&all, Phase::Tls, 2061)).is_new(&b),
            "the grace period applies only once"
        );
    }

    #[test]
    fn a_new_unit_is_waited_for_once_there_is_a_cluster() {
        let new = UnitDatabag::default;
        let old = databag(Phase::Tls, &["A"], &["A"]);
        let a = fingerprint(&pem("A"));
        assert!(is_trusted_by_all(&[new(), new()], &a));
        assert!(is_trusted_by_all(std::slice::from_ref(&old), &a));
        assert!(!is_trusted_by_all(&[old, new()], &a));
    }

    #[test]
    fn csrs_are_signed_once_per_ca_and_dropped_with_their_unit() {
        let mut asking = databag(Phase::Tls, &[], &[]);
        asking.requests = [
            (MEMBER.to_owned(), "csr m".to_owned()),
            ("relation-1".to_owned(), "csr c".to_owned()),
        ]
        .into();
        let databags = [asking, databag(Phase::Tls, &[], &[])];
        let mut app_databag = AppDatabag { trust: vec![pem("A")], ..AppDatabag::default() };
        let open = app_databag.unanswered(&databags, &pem("A"));
        let uses: BTreeMap<_, _> =
            open.iter().map(|(_, text, usage)| (text.as_str(), *usage)).collect();
        assert_eq!(
            uses,
            [("csr c", CertificateUsage::Client), ("csr m", CertificateUsage::Member)].into()
        );
        for (request, _, _) in open {
            let authority = fingerprint(&pem("A"));
            app_databag
                .issued
                .insert(request, IssuedCertificate { certificate: pem("X"), authority });
        }
        assert!(app_databag.unanswered(&databags, &pem("A")).is_empty());
        assert_eq!(
            app_databag.unanswered(&databags, &pem("B")).len(),
            2,
            "a new CA signs the requests again"
        );

        let names = SubjectNames { common_name: "etcd".to_owned(), sans: vec![] };
        let key = RedactedString("key".to_owned());
        let (issuer, kind) = (Issuer::Own, KeyKind::Ecdsa);
        let request =
            Request { issuer, names, key, text: "csr m".to_owned(), kind, replaces: None };
        let credential = Credential { request: Some(request), ..Credential::default() };
        let offers = app_databag.offers(&[(MEMBER.to_owned(), credential)].into());
        assert_eq!(offers[MEMBER].authority, pem("A"));

        let gone = app_databag.next_state(&view(&databags[1..], Phase::Tls, 0));
        assert!(gone.issued.is_empty());
    }
}
