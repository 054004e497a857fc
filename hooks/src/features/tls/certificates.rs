//! Pure decisions about a unit's own certificates.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use juju::RelationId;

use super::crypto::{CertificateCheck, CertificateDetails, CertificateUsage, KeyAndRequest};
use super::provider::Offer;
use crate::model::credentials::{
    ActiveCertificate, Credential, CredentialStore, Issuer, MEMBER, OPERATOR, RedactedString,
    Request, SubjectNames, relation_purpose,
};
use crate::model::facts::Addresses;
use crate::model::pem::fingerprint;
use crate::model::status::TlsText;

/// Longest common name, in characters (RFC 5280, appendix A.1).
const COMMON_NAME_CHARS_MAX: usize = 64;

/// Maximum number of relations that get a client certificate.
pub const RELATIONS_MAX: usize = 64;

/// The common name of member certificates. It contains a dot, which no application name does, so a client cannot
/// impersonate a member.
pub fn member_name(app: &str) -> String {
    let ending = ".member";
    let app: String = app.chars().take(COMMON_NAME_CHARS_MAX - ending.len()).collect();
    app + ending
}

/// The certificates that this unit needs: their names by purpose.
pub fn needs(
    app: &str,
    unit: &str,
    addresses: &Addresses,
    relations: &BTreeMap<RelationId, String>,
) -> BTreeMap<String, SubjectNames> {
    let known = [
        &addresses.peer,
        &addresses.peer_bind,
        &addresses.client,
        &addresses.client_bind,
        &addresses.public,
    ];
    let spaces = addresses.spaces.values().flat_map(|space| [&space.address, &space.bind]);
    let known = known.into_iter().chain(spaces).flatten().filter(|name| is_nameable(name)).cloned();
    let local = ["127.0.0.1", "::1", "localhost", unit].map(str::to_owned);
    let sans: BTreeSet<String> = known.chain(local).collect();
    let plain = |name: &str| SubjectNames {
        common_name: name.chars().take(COMMON_NAME_CHARS_MAX).collect(),
        sans: Vec::new(),
    };
    let member = SubjectNames { common_name: member_name(app), sans: sans.into_iter().collect() };
    let relations = relations.iter().take(RELATIONS_MAX);
    let clients = relations.map(|(relation, app)| (relation_purpose(relation), plain(app)));
    [(MEMBER.to_owned(), member), (OPERATOR.to_owned(), plain(OPERATOR))]
        .into_iter()
        .chain(clients)
        .collect()
}

/// True for an IP address or host name. In some clouds Juju reports other values, and one invalid SAN must not fail the
/// whole CSR.
fn is_nameable(name: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    name.parse::<IpAddr>().is_ok() || name.split('.').all(is_label)
}

/// Purposes that need a new key and CSR: there is no CSR, the issuer or the names changed, a third of the certificate's
/// validity is left, or the operator asked for renewal.
pub fn due(
    store: &CredentialStore,
    needs: &BTreeMap<String, SubjectNames>,
    issuer: Issuer,
    now_s: i64,
) -> Vec<String> {
    let is_due = |purpose: &String, names: &SubjectNames| {
        let credential = store.credentials.get(purpose);
        let active = credential.and_then(|one| one.active.as_ref());
        let Some(request) = credential.and_then(|one| one.request.as_ref()) else {
            return active.is_none_or(|active| !is_good(store, active, names, issuer, now_s));
        };
        // A pending CSR is not replaced by an identical one.
        let is_answered = active.is_some_and(|active| request.is_answered_by(active));
        let is_renewal_due =
            is_answered && active.is_some_and(|active| now_s >= active.renew_at_s());
        let is_pending_with_other_key_kind = !is_answered && request.kind != issuer.key_kind();
        let is_other =
            request.issuer != issuer || request.names != *names || is_pending_with_other_key_kind;
        is_other || is_renewal_due || store.is_renewal_asked
    };
    chosen(needs, is_due)
}

/// Whether a certificate inherited from another Juju leader is still usable. Every replacement disturbs its clients.
fn is_good(
    store: &CredentialStore,
    active: &ActiveCertificate,
    names: &SubjectNames,
    issuer: Issuer,
    now_s: i64,
) -> bool {
    let is_of_members = store.active(MEMBER).is_none_or(|own| own.authority == active.authority);
    let is_young = now_s < active.renew_at_s() && !store.is_renewal_asked;
    active.issuer == issuer && active.names == *names && is_of_members && is_young
}

/// Purposes that still need a CSR to a provider that has issued nothing yet.
pub fn not_requested(
    store: &CredentialStore,
    needs: &BTreeMap<String, SubjectNames>,
) -> Vec<String> {
    chosen(needs, |purpose, names| {
        let asked = store
            .credentials
            .get(purpose)
            .and_then(|credential| credential.provider_request.as_ref());
        asked.is_none_or(|asked| asked.names != *names)
    })
}

fn chosen(
    needs: &BTreeMap<String, SubjectNames>,
    is_chosen: impl Fn(&String, &SubjectNames) -> bool,
) -> Vec<String> {
    let chosen = needs.iter().filter(|(purpose, names)| is_chosen(purpose, names));
    chosen.map(|(purpose, _)| purpose.clone()).collect()
}

/// Stores new CSRs for the current issuer, and drops credentials that are no longer needed.
pub fn request(
    store: &mut CredentialStore,
    needs: &BTreeMap<String, SubjectNames>,
    issuer: Issuer,
    new: Vec<(String, KeyAndRequest)>,
) {
    store.credentials.retain(|purpose, _| needs.contains_key(purpose));
    for (purpose, mut request) in requests(needs, issuer, new) {
        let credential = store.credentials.entry(purpose).or_default();
        let active = credential.active.as_ref();
        // The operator's renewal also gets past an expired certificate that the provider has kept for this common name.
        let is_renewal =
            store.is_renewal_asked || active.is_some_and(|active| active.issuer == issuer);
        if issuer == Issuer::Provider && is_renewal {
            request.replaces =
                Some(active.map(|active| fingerprint(&active.certificate)).unwrap_or_default());
        }
        credential.request = Some(request);
    }
    store.is_renewal_asked = false;
}

/// Stores CSRs for a provider that has issued nothing yet.
pub fn ask(
    store: &mut CredentialStore,
    needs: &BTreeMap<String, SubjectNames>,
    new: Vec<(String, KeyAndRequest)>,
) {
    for (purpose, request) in requests(needs, Issuer::Provider, new) {
        store.credentials.entry(purpose).or_default().provider_request = Some(request);
    }
}

/// Makes the provider the issuer, once it has responded.
pub fn switch_to_provider(store: &mut CredentialStore) {
    for credential in store.credentials.values_mut() {
        if let Some(asked) = credential.provider_request.take() {
            credential.request = Some(asked);
        }
    }
}

fn requests<'a>(
    needs: &'a BTreeMap<String, SubjectNames>,
    issuer: Issuer,
    new: Vec<(String, KeyAndRequest)>,
) -> impl Iterator<Item = (String, Request)> + 'a {
    new.into_iter().filter_map(move |(purpose, requested)| {
        let (names, kind) = (needs.get(&purpose)?.clone(), issuer.key_kind());
        let KeyAndRequest { key, request: text } = requested;
        Some((purpose, Request { issuer, names, key, text, kind, replaces: None }))
    })
}

/// Adopts the previous Juju leader's client certificates, so that all units keep publishing the same ones.
pub fn adopt_client_certificates(
    store: &mut CredentialStore,
    clients: &BTreeMap<String, ActiveCertificate>,
) {
    for (purpose, active) in clients {
        store.credentials.entry(purpose.clone()).or_default().active = Some(active.clone());
    }
}

/// An offer to verify: its purpose, the offer, the CSR, and the private key that it must match.
pub type Candidate<'a> = (&'a String, &'a Offer, &'a Request, RedactedString);

/// Offers of certificates that this unit does not use yet.
pub fn candidates<'a>(
    store: &'a CredentialStore,
    offers: &'a BTreeMap<String, Offer>,
) -> Vec<Candidate<'a>> {
    let candidate = |(purpose, offer): (&'a String, &'a Offer)| {
        let credential = store.credentials.get(purpose)?;
        let request = credential.request.as_ref()?;
        let key = offer.key.clone().unwrap_or_else(|| request.key.clone());
        let is_active = |active: &ActiveCertificate| {
            active.certificate == offer.certificate
                && active.authority == offer.authority
                && active.key == key
        };
        let is_new = !credential.active.as_ref().is_some_and(is_active);
        is_new.then_some((purpose, offer, request, key))
    };
    offers.iter().filter_map(candidate).collect()
}

/// Builds the verification input for a candidate.
pub fn certificate_check(candidate: &Candidate<'_>, now_s: i64) -> CertificateCheck {
    let (purpose, offer, _, key) = candidate;
    CertificateCheck {
        chain: offer.certificate.clone() + &offer.intermediates.concat(),
        key: key.clone(),
        authority: offer.authority.clone(),
        usage: if *purpose == MEMBER { CertificateUsage::Member } else { CertificateUsage::Client },
        now_s,
    }
}

/// The decision about an offer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OfferDecision {
    /// Use the certificate from now on.
    Take(Box<ActiveCertificate>),
    /// Keep the active certificate: the CA is not trusted everywhere yet, or a newer offer is on its way.
    Later,
    /// The certificate is unusable, for the given reason.
    Refuse(String),
}

/// Decides whether to use a candidate. `is_trusted` says whether all members, and all clients that already use TLS,
/// trust a CA. An expired certificate is replaced without waiting.
pub fn judge(
    candidate: &Candidate<'_>,
    active: Option<&ActiveCertificate>,
    details: &CertificateDetails,
    is_trusted: impl Fn(&str) -> bool,
    now_s: i64,
) -> OfferDecision {
    let (_, offer, request, key) = candidate;
    if let Some(problem) = &details.problem {
        return OfferDecision::Refuse(problem.clone());
    }
    // A provider that makes the keys keeps its last response to each unit, and has revoked those of earlier Juju leaders.
    let is_superseded = |active: &ActiveCertificate| {
        active.authority == offer.authority && active.not_before_s > details.not_before_s
    };
    if offer.key.is_some() && active.is_some_and(is_superseded) {
        return OfferDecision::Later;
    }
    let is_expired = active.is_some_and(|active| active.not_after_s <= now_s);
    if !is_expired && !is_trusted(&fingerprint(&offer.authority)) {
        return OfferDecision::Later;
    }
    OfferDecision::Take(Box::new(ActiveCertificate {
        issuer: request.issuer,
        names: request.names.clone(),
        certificate: offer.certificate.clone(),
        intermediates: offer.intermediates.clone(),
        authority: offer.authority.clone(),
        key: key.clone(),
        has_asked_name: details.common_name.as_ref() == Some(&request.names.common_name),
        not_before_s: details.not_before_s,
        not_after_s: details.not_after_s,
    }))
}

/// Returns a message if the member's certificate has expired or soon will. `issuer` names who should have renewed it.
pub fn expiry(credential: Option<&Credential>, issuer: &str, now_s: i64) -> Option<String> {
    let active = credential?.active.as_ref()?;
    let validity = health::Validity {
        not_before_s: Some(active.not_before_s),
        not_after_s: active.not_after_s,
    };
    let expiry = validity.warning(now_s)?;
    Some(TlsText::NotRenewed { issuer, expiry }.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::credentials::KeyKind;

    const NOW_S: i64 = 1_000_000;
    const DAY_S: i64 = 24 * 3600;

    fn addresses(peer: &str) -> Addresses {
        Addresses { peer: Some(peer.to_owned()), ..Addresses::default() }
    }

    fn needed(peer: &str) -> BTreeMap<String, SubjectNames> {
        let relations = [("db:4".parse().unwrap(), "app".to_owned())].into();
        needs("etcd", "etcd-1", &addresses(peer), &relations)
    }

    fn requested(store: &mut CredentialStore, needs: &BTreeMap<String, SubjectNames>) {
        let new = due(store, needs, Issuer::Own, NOW_S).into_iter().map(|purpose| {
            let key = RedactedString(format!("key of {purpose} {}", store.is_renewal_asked));
            let request = format!("csr of {purpose}");
            (purpose, KeyAndRequest { key, request })
        });
        let new = new.collect();
        request(store, needs, Issuer::Own, new);
    }

    fn offers(store: &CredentialStore, authority: &str) -> BTreeMap<String, Offer> {
        let offer = |purpose: &String| Offer {
            certificate: format!("certificate of {purpose} by {authority}"),
            intermediates: vec!["between".to_owned()],
            authority: authority.to_owned(),
            key: None,
        };
        store.credentials.keys().map(|purpose| (purpose.clone(), offer(purpose))).collect()
    }

    fn details(name: &str) -> CertificateDetails {
        CertificateDetails {
            common_name: Some(name.to_owned()),
            not_before_s: NOW_S,
            not_after_s: NOW_S + 900,
            problem: None,
        }
    }

    fn take_all(store: &mut CredentialStore, authority: &str) {
        let offers = offers(store, authority);
        let taken: Vec<(String, ActiveCertificate)> = candidates(store, &offers)
            .iter()
            .map(|candidate| match judge(candidate, None, &details("x"), |_| true, NOW_S) {
                OfferDecision::Take(active) => (candidate.0.clone(), *active),
                other => panic!("{other:?}"),
            })
            .collect();
        for (purpose, active) in taken {
            store.credentials.get_mut(&purpose).unwrap().active = Some(active);
        }
    }

    #[test]
    fn member_sans_cover_every_address_and_client_is_named_after_its_application() {
        let needs = needed("10.0.0.1");
        assert_eq!(needs[MEMBER].common_name, "etcd.member");
        for san in ["10.0.0.1", "127.0.0.1", "localhost", "etcd-1"] {
            assert!(needs[MEMBER].sans.contains(&san.to_owned()), "{san}");
        }
        for san in needed("not a name")[MEMBER].sans.iter().chain(&needed("")[MEMBER].sans) {
            assert!(!san.contains(' ') && !san.is_empty(), "{san:?}");
        }
        assert_eq!(needs["relation-4"].common_name, "app");
        assert_eq!(needs[OPERATOR].common_name, OPERATOR);
        let long = "a".repeat(80);
        assert_eq!(member_name(&long).len(), COMMON_NAME_CHARS_MAX);
    }

    #[test]
    fn a_request_is_made_once_and_again_when_something_has_changed() {
        let mut store = CredentialStore::default();
        let needs = needed("10.0.0.1");
        assert_eq!(due(&store, &needs, Issuer::Own, NOW_S).len(), 3);
        requested(&mut store, &needs);
        assert!(
            due(&store, &needs, Issuer::Own, NOW_S).is_empty(),
            "the CSR is not recreated in every hook"
        );
        assert_eq!(due(&store, &needs, Issuer::Provider, NOW_S).len(), 3);
        assert_eq!(due(&store, &needed("10.0.0.2"), Issuer::Own, NOW_S), [MEMBER]);
        store.is_renewal_asked = true;
        assert_eq!(due(&store, &needs, Issuer::Own, NOW_S).len(), 3);
        requested(&mut store, &needs);
        assert!(!store.is_renewal_asked && due(&store, &needs, Issuer::Own, NOW_S).is_empty());
    }

    #[test]
    fn a_certificate_is_renewed_with_a_third_of_its_life_left_and_only_once() {
        let mut store = CredentialStore::default();
        let needs = needed("10.0.0.1");
        requested(&mut store, &needs);
        take_all(&mut store, "A");
        assert!(due(&store, &needs, Issuer::Own, NOW_S + 599).is_empty());
        assert_eq!(due(&store, &needs, Issuer::Own, NOW_S + 600).len(), 3);
        let key = RedactedString("new".to_owned());
        let new = KeyAndRequest { key, request: "new csr".to_owned() };
        request(&mut store, &needs, Issuer::Own, vec![(MEMBER.to_owned(), new)]);
        let still = due(&store, &needs, Issuer::Own, NOW_S + 899);
        assert!(!still.contains(&MEMBER.to_owned()), "the renewal was already requested");
        assert!(
            store.active(MEMBER).is_some(),
            "the old certificate stays in use until the new one arrives"
        );
    }

    /// Calico restarts its pods when the credential differs from the one before.
    #[test]
    fn next_juju_leader_keeps_the_client_certificates() {
        let (needs, mut old) = (needed("10.0.0.1"), CredentialStore::default());
        requested(&mut old, &needs);
        take_all(&mut old, "A");
        let clients: BTreeMap<String, ActiveCertificate> =
            [("relation-4".to_owned(), old.active("relation-4").unwrap().clone())].into();

        let mut new = CredentialStore::default();
        let own: BTreeMap<String, SubjectNames> =
            needs.clone().into_iter().filter(|(purpose, _)| purpose != "relation-4").collect();
        requested(&mut new, &own);
        take_all(&mut new, "A");
        adopt_client_certificates(&mut new, &clients);
        assert!(due(&new, &needs, Issuer::Own, NOW_S).is_empty());
        assert_eq!(
            due(&new, &needs, Issuer::Own, NOW_S + 600).len(),
            3,
            "the certificate is kept while it is valid"
        );
        assert!(due(&new, &needs, Issuer::Provider, NOW_S).contains(&"relation-4".to_owned()));
        new.credentials.get_mut(MEMBER).unwrap().active.as_mut().unwrap().authority =
            "B".to_owned();
        assert_eq!(due(&new, &needs, Issuer::Own, NOW_S), ["relation-4"], "the CA is new");
    }

    #[test]
    fn unresponsive_provider_gets_csrs_while_the_built_in_ca_issues() {
        let (needs, mut store) = (needed("10.0.0.1"), CredentialStore::default());
        requested(&mut store, &needs);
        take_all(&mut store, "A");
        let asked = |purpose: String| {
            let key = RedactedString(format!("rsa key of {purpose}"));
            let request = format!("rsa csr of {purpose}");
            (purpose, KeyAndRequest { key, request })
        };
        let new = not_requested(&store, &needs).into_iter().map(asked).collect();
        ask(&mut store, &needs, new);
        assert!(not_requested(&store, &needs).is_empty(), "the CSR is not recreated in every hook");
        assert!(
            due(&store, &needs, Issuer::Own, NOW_S).is_empty(),
            "the built-in CA still issues the certificates"
        );
        assert_eq!(store.credentials[MEMBER].to_provider().unwrap().text, "rsa csr of member");
        switch_to_provider(&mut store);
        assert!(
            due(&store, &needs, Issuer::Provider, NOW_S).is_empty(),
            "the CSR was already sent"
        );
        assert_eq!(store.credentials[MEMBER].to_provider().unwrap().text, "rsa csr of member");
    }

    /// For example a CSR with an ECDSA key, which Vault does not sign by default.
    #[test]
    fn a_request_that_the_provider_may_not_sign_is_replaced() {
        let (needs, mut store) = (needed("10.0.0.1"), CredentialStore::default());
        let new = |purpose: &String| {
            let requested =
                KeyAndRequest { key: RedactedString("k".into()), request: "csr".into() };
            (purpose.clone(), requested)
        };
        request(&mut store, &needs, Issuer::Provider, needs.keys().map(new).collect());
        assert!(due(&store, &needs, Issuer::Provider, NOW_S).is_empty());
        for credential in store.credentials.values_mut() {
            credential.request.as_mut().unwrap().kind = KeyKind::Ecdsa;
        }
        assert_eq!(due(&store, &needs, Issuer::Provider, NOW_S).len(), 3);
        take_all(&mut store, "A");
        assert!(
            due(&store, &needs, Issuer::Provider, NOW_S).is_empty(),
            "a signed certificate stays in use"
        );
    }

    #[test]
    fn credentials_no_longer_needed_are_dropped() {
        let mut store = CredentialStore::default();
        requested(&mut store, &needed("10.0.0.1"));
        let without = needs("etcd", "etcd-1", &addresses("10.0.0.1"), &BTreeMap::new());
        request(&mut store, &without, Issuer::Own, vec![]);
        assert!(!store.credentials.contains_key("relation-4"));
    }

    #[test]
    fn only_new_offers_are_checked() {
        let mut store = CredentialStore::default();
        requested(&mut store, &needed("10.0.0.1"));
        take_all(&mut store, "A");
        assert!(candidates(&store, &offers(&store, "A")).is_empty());
        assert_eq!(candidates(&store, &offers(&store, "B")).len(), 3);
        let not_requested = [("relation-9".to_owned(), offers(&store, "A")[MEMBER].clone())].into();
        assert!(candidates(&store, &not_requested).is_empty());
    }

    #[test]
    fn new_ca_waits_for_all_units_unless_the_old_certificate_has_expired() {
        let mut store = CredentialStore::default();
        requested(&mut store, &needed("10.0.0.1"));
        take_all(&mut store, "A");
        let offers = offers(&store, "B");
        let all = candidates(&store, &offers);
        let candidate = all.iter().find(|one| *one.0 == MEMBER).unwrap();
        let active = store.active(MEMBER);
        let judged = |is_trusted: bool, now_s| {
            judge(candidate, active, &details("etcd.member"), |_| is_trusted, now_s)
        };
        assert_eq!(judged(false, NOW_S), OfferDecision::Later);
        assert!(
            matches!(judged(true, NOW_S), OfferDecision::Take(active) if active.has_asked_name)
        );
        assert!(matches!(judged(false, NOW_S + 900), OfferDecision::Take(_)));
        let bad = CertificateDetails { problem: Some("why".to_owned()), ..details("x") };
        let refused = judge(candidate, active, &bad, |_| true, NOW_S);
        assert_eq!(refused, OfferDecision::Refuse("why".to_owned()));
    }

    #[test]
    fn earlier_response_of_a_provider_that_makes_keys_is_not_taken_again() {
        let mut store = CredentialStore::default();
        requested(&mut store, &needed("10.0.0.1"));
        take_all(&mut store, "A");
        let key = store.active(OPERATOR).map(|active| active.key.clone());
        let other = Offer {
            certificate: "another".to_owned(),
            key,
            ..offers(&store, "A")[OPERATOR].clone()
        };
        let offers = [(OPERATOR.to_owned(), other)].into();
        let candidate = &candidates(&store, &offers)[0];
        let judged = |not_before_s| {
            let details = CertificateDetails { not_before_s, ..details("x") };
            judge(candidate, store.active(OPERATOR), &details, |_| true, NOW_S)
        };
        assert_eq!(judged(NOW_S - 1), OfferDecision::Later);
        assert!(matches!(judged(NOW_S + 1), OfferDecision::Take(_)));
    }

    #[test]
    fn unrenewed_certificate_is_reported_before_it_expires() {
        let mut store = CredentialStore::default();
        requested(&mut store, &needed("10.0.0.1"));
        take_all(&mut store, "A");
        let credential = &mut store.credentials.get_mut(MEMBER).unwrap();
        credential.active.as_mut().unwrap().not_after_s = NOW_S + 100 * DAY_S;
        let line = |now_s| expiry(Some(credential), "ca", now_s);
        assert_eq!(line(NOW_S), None);
        assert!(line(NOW_S + 94 * DAY_S).unwrap().contains("expires in 6 d and ca"));
        assert!(line(NOW_S + 100 * DAY_S).unwrap().contains("has expired"));
    }
}
