//! What a unit does about its own certificates: pure decisions.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use juju::RelationId;

use super::credentials::{
    ActiveCertificate, Credential, CredentialStore, Issuer, MEMBER, Names, OPERATOR, Private,
    Request,
};
use super::crypto::{CertificateCheck, CertificateDetails, KeyAndRequest, Use};
use super::pem::fingerprint;
use super::provider::Offer;
use crate::facts::Addresses;

/// Longest common name, in characters (RFC 5280, appendix A.1).
const COMMON_NAME_CHARS_MAX: usize = 64;

/// Relations that get a credential of their own; those beyond it get none.
pub const RELATIONS_MAX: usize = 64;

/// A person is told of a certificate when it has less than this left, in seconds, or less
/// than a tenth of its life.
const EXPIRY_NOTICE_S: i64 = 7 * DAY_S;

const DAY_S: i64 = 24 * 3600;

/// The common name of members' certificates. No application has a dot in its name, so that a client cannot
/// pass for a member.
pub fn member_name(app: &str) -> String {
    let ending = ".member";
    let app: String = app.chars().take(COMMON_NAME_CHARS_MAX - ending.len()).collect();
    app + ending
}

/// The purpose of a relation's credential.
pub fn relation_purpose(relation: &RelationId) -> String {
    format!("relation-{}", relation.number())
}

/// Everything this unit needs a certificate for, and under which names.
pub fn needs(
    app: &str,
    unit: &str,
    addresses: &Addresses,
    relations: &BTreeMap<RelationId, String>,
) -> BTreeMap<String, Names> {
    let known = [
        &addresses.peer,
        &addresses.peer_bind,
        &addresses.client,
        &addresses.client_bind,
        &addresses.db,
        &addresses.db_bind,
        &addresses.public,
    ];
    let known = known.into_iter().flatten().filter(|name| is_nameable(name)).cloned();
    let local = ["127.0.0.1", "::1", "localhost", unit].map(str::to_owned);
    let sans: BTreeSet<String> = known.chain(local).collect();
    let plain = |name: &str| Names {
        common_name: name.chars().take(COMMON_NAME_CHARS_MAX).collect(),
        sans: Vec::new(),
    };
    let member = Names { common_name: member_name(app), sans: sans.into_iter().collect() };
    let relations = relations.iter().take(RELATIONS_MAX);
    let clients = relations.map(|(relation, app)| (relation_purpose(relation), plain(app)));
    [(MEMBER.to_owned(), member), (OPERATOR.to_owned(), plain(OPERATOR))]
        .into_iter()
        .chain(clients)
        .collect()
}

/// True for an address or a host name; Juju has neither in some clouds, and one name that no
/// certificate can have must not cost the others.
fn is_nameable(name: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    name.parse::<IpAddr>().is_ok() || name.split('.').all(is_label)
}

/// Purposes that need a new key and request: there is none, it is to somebody else or for other
/// names, its certificate has a third of its life left, or a person asked.
pub fn due(
    store: &CredentialStore,
    needs: &BTreeMap<String, Names>,
    issuer: Issuer,
    now_s: i64,
) -> Vec<String> {
    let is_due = |purpose: &String, names: &Names| {
        let credential = store.credentials.get(purpose);
        let active = credential.and_then(|one| one.active.as_ref());
        let Some(request) = credential.and_then(|one| one.request.as_ref()) else {
            return active.is_none_or(|active| !is_good(store, active, names, issuer, now_s));
        };
        // One that has not been answered is not asked again for the same.
        let is_answered = active.is_some_and(|active| active.key == request.key);
        let is_spent = is_answered && active.is_some_and(|active| now_s >= active.renew_at_s())
            || store.is_renewal_asked;
        let is_other = request.issuer != issuer
            || request.names != *names
            || !is_answered && request.kind != issuer.key_kind();
        is_other || is_spent
    };
    chosen(needs, is_due)
}

/// Whether a certificate that was taken over from another Juju leader still does: its clients are
/// disturbed by each new one.
fn is_good(
    store: &CredentialStore,
    active: &ActiveCertificate,
    names: &Names,
    issuer: Issuer,
    now_s: i64,
) -> bool {
    let is_of_members = store.active(MEMBER).is_none_or(|own| own.authority == active.authority);
    let is_young = now_s < active.renew_at_s() && !store.is_renewal_asked;
    active.issuer == issuer && active.names == *names && is_of_members && is_young
}

/// Purposes that a provider is still to be asked for, which has not answered anybody.
pub fn not_requested(store: &CredentialStore, needs: &BTreeMap<String, Names>) -> Vec<String> {
    chosen(needs, |purpose, names| {
        let asked = store
            .credentials
            .get(purpose)
            .and_then(|credential| credential.provider_request.as_ref());
        asked.is_none_or(|asked| asked.names != *names)
    })
}

fn chosen(
    needs: &BTreeMap<String, Names>,
    is_chosen: impl Fn(&String, &Names) -> bool,
) -> Vec<String> {
    let chosen = needs.iter().filter(|(purpose, names)| is_chosen(purpose, names));
    chosen.map(|(purpose, _)| purpose.clone()).collect()
}

/// Takes up new requests to whoever makes certificates, and lets go of what is not needed any more.
pub fn request(
    store: &mut CredentialStore,
    needs: &BTreeMap<String, Names>,
    issuer: Issuer,
    new: Vec<(String, KeyAndRequest)>,
) {
    store.credentials.retain(|purpose, _| needs.contains_key(purpose));
    for (purpose, request) in requests(needs, issuer, new) {
        store.credentials.entry(purpose).or_default().request = Some(request);
    }
    store.is_renewal_asked = false;
}

/// Takes up requests to a provider that has not answered anybody.
pub fn ask(
    store: &mut CredentialStore,
    needs: &BTreeMap<String, Names>,
    new: Vec<(String, KeyAndRequest)>,
) {
    for (purpose, request) in requests(needs, Issuer::Provider, new) {
        store.credentials.entry(purpose).or_default().provider_request = Some(request);
    }
}

/// The provider has answered: from now on it is the one that is asked.
pub fn switch_to_provider(store: &mut CredentialStore) {
    for credential in store.credentials.values_mut() {
        if let Some(asked) = credential.provider_request.take() {
            credential.request = Some(asked);
        }
    }
}

fn requests<'a>(
    needs: &'a BTreeMap<String, Names>,
    issuer: Issuer,
    new: Vec<(String, KeyAndRequest)>,
) -> impl Iterator<Item = (String, Request)> + 'a {
    new.into_iter().filter_map(move |(purpose, requested)| {
        let (names, kind) = (needs.get(&purpose)?.clone(), issuer.key_kind());
        let KeyAndRequest { key, request: text } = requested;
        Some((purpose, Request { issuer, names, key, text, kind }))
    })
}

/// Takes up what the Juju leader before this one has for clients: all units give the same.
pub fn adopt_client_certificates(
    store: &mut CredentialStore,
    clients: &BTreeMap<String, ActiveCertificate>,
) {
    for (purpose, active) in clients {
        store.credentials.entry(purpose.clone()).or_default().active = Some(active.clone());
    }
}

/// An offer that may be used: its purpose, itself, and the key it must be for.
pub type Candidate<'a> = (&'a String, &'a Offer, &'a Request, Private);

/// Offers of something this unit does not have yet.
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

/// The question whether a candidate can be used.
pub fn certificate_check(candidate: &Candidate<'_>, now_s: i64) -> CertificateCheck {
    let (purpose, offer, _, key) = candidate;
    CertificateCheck {
        chain: offer.certificate.clone() + &offer.intermediates.concat(),
        key: key.clone(),
        authority: offer.authority.clone(),
        usage: if *purpose == MEMBER { Use::Member } else { Use::Client },
        now_s,
    }
}

/// What comes of an offer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// It is used from now on.
    Take(Box<ActiveCertificate>),
    /// It will be, once everybody accepts its authority.
    Later,
    /// It cannot be used; the line says why.
    Refuse(String),
}

/// Whether a candidate is taken. `is_trusted` tells whether everybody accepts an authority: members,
/// and clients as far as they use one now. What has expired is not worth waiting with.
pub fn judge(
    candidate: &Candidate<'_>,
    active: Option<&ActiveCertificate>,
    details: &CertificateDetails,
    is_trusted: impl Fn(&str) -> bool,
    now_s: i64,
) -> Verdict {
    let (_, offer, request, key) = candidate;
    if let Some(problem) = &details.problem {
        return Verdict::Refuse(problem.clone());
    }
    let is_expired = active.is_some_and(|active| active.not_after_s <= now_s);
    if !is_expired && !is_trusted(&fingerprint(&offer.authority)) {
        return Verdict::Later;
    }
    Verdict::Take(Box::new(ActiveCertificate {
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

/// A line when the member's certificate has expired or soon will; `issuer` is who should have
/// renewed it.
pub fn expiry(credential: Option<&Credential>, issuer: &str, now_s: i64) -> Option<String> {
    let active = credential?.active.as_ref()?;
    let left_s = active.not_after_s.saturating_sub(now_s);
    let life_s = active.not_after_s.saturating_sub(active.not_before_s);
    if left_s <= 0 {
        return Some(format!(
            "the certificate of this unit has expired and {issuer} has not renewed it: see its \
             status"
        ));
    }
    (left_s < EXPIRY_NOTICE_S.min(life_s / 10)).then(|| {
        let (days, hours) = (left_s / DAY_S, left_s / 3600);
        let left = if days > 0 { format!("{days} d") } else { format!("{hours} h") };
        format!(
            "the certificate of this unit expires in {left} and {issuer} has not renewed it: see \
             its status"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::super::credentials::KeyKind;
    use super::*;

    const NOW_S: i64 = 1_000_000;

    fn addresses(peer: &str) -> Addresses {
        Addresses { peer: Some(peer.to_owned()), ..Addresses::default() }
    }

    fn needed(peer: &str) -> BTreeMap<String, Names> {
        let relations = [("db:4".parse().unwrap(), "app".to_owned())].into();
        needs("etcd", "etcd-1", &addresses(peer), &relations)
    }

    fn requested(store: &mut CredentialStore, needs: &BTreeMap<String, Names>) {
        let new = due(store, needs, Issuer::Own, NOW_S).into_iter().map(|purpose| {
            let key = Private(format!("key of {purpose} {}", store.is_renewal_asked));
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
                Verdict::Take(active) => (candidate.0.clone(), *active),
                other => panic!("{other:?}"),
            })
            .collect();
        for (purpose, active) in taken {
            store.credentials.get_mut(&purpose).unwrap().active = Some(active);
        }
    }

    #[test]
    fn a_member_is_named_by_every_address_and_a_client_by_its_application() {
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
        assert!(due(&store, &needs, Issuer::Own, NOW_S).is_empty(), "not in every hook");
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
        let key = Private("new".to_owned());
        let new = KeyAndRequest { key, request: "new csr".to_owned() };
        request(&mut store, &needs, Issuer::Own, vec![(MEMBER.to_owned(), new)]);
        let still = due(&store, &needs, Issuer::Own, NOW_S + 899);
        assert!(!still.contains(&MEMBER.to_owned()), "it was asked for already");
        assert!(store.active(MEMBER).is_some(), "the old one serves until the new one is there");
    }

    /// Calico restarts its pods when the credential differs from the one before.
    #[test]
    fn the_next_juju_leader_goes_on_with_the_clients_certificates() {
        let (needs, mut old) = (needed("10.0.0.1"), CredentialStore::default());
        requested(&mut old, &needs);
        take_all(&mut old, "A");
        let clients: BTreeMap<String, ActiveCertificate> =
            [("relation-4".to_owned(), old.active("relation-4").unwrap().clone())].into();

        let mut new = CredentialStore::default();
        let own: BTreeMap<String, Names> =
            needs.clone().into_iter().filter(|(purpose, _)| purpose != "relation-4").collect();
        requested(&mut new, &own);
        take_all(&mut new, "A");
        adopt_client_certificates(&mut new, &clients);
        assert!(due(&new, &needs, Issuer::Own, NOW_S).is_empty());
        assert_eq!(due(&new, &needs, Issuer::Own, NOW_S + 600).len(), 3, "as long as it lasts");
        assert!(due(&new, &needs, Issuer::Provider, NOW_S).contains(&"relation-4".to_owned()));
        new.credentials.get_mut(MEMBER).unwrap().active.as_mut().unwrap().authority =
            "B".to_owned();
        assert_eq!(due(&new, &needs, Issuer::Own, NOW_S), ["relation-4"], "the authority is new");
    }

    #[test]
    fn a_silent_provider_is_asked_beside_the_own_authority() {
        let (needs, mut store) = (needed("10.0.0.1"), CredentialStore::default());
        requested(&mut store, &needs);
        take_all(&mut store, "A");
        let asked = |purpose: String| {
            let key = Private(format!("rsa key of {purpose}"));
            let request = format!("rsa csr of {purpose}");
            (purpose, KeyAndRequest { key, request })
        };
        let new = not_requested(&store, &needs).into_iter().map(asked).collect();
        ask(&mut store, &needs, new);
        assert!(not_requested(&store, &needs).is_empty(), "not in every hook");
        assert!(due(&store, &needs, Issuer::Own, NOW_S).is_empty(), "the own authority serves");
        assert_eq!(store.credentials[MEMBER].to_provider().unwrap().text, "rsa csr of member");
        switch_to_provider(&mut store);
        assert!(due(&store, &needs, Issuer::Provider, NOW_S).is_empty(), "it was asked already");
        assert_eq!(store.credentials[MEMBER].to_provider().unwrap().text, "rsa csr of member");
    }

    /// Such as one with an ECDSA key: Vault signs none unless it is told to.
    #[test]
    fn a_request_that_the_provider_may_not_sign_is_replaced() {
        let (needs, mut store) = (needed("10.0.0.1"), CredentialStore::default());
        let new = |purpose: &String| {
            let requested = KeyAndRequest { key: Private("k".into()), request: "csr".into() };
            (purpose.clone(), requested)
        };
        request(&mut store, &needs, Issuer::Provider, needs.keys().map(new).collect());
        assert!(due(&store, &needs, Issuer::Provider, NOW_S).is_empty());
        for credential in store.credentials.values_mut() {
            credential.request.as_mut().unwrap().kind = KeyKind::Ecdsa;
        }
        assert_eq!(due(&store, &needs, Issuer::Provider, NOW_S).len(), 3);
        take_all(&mut store, "A");
        assert!(due(&store, &needs, Issuer::Provider, NOW_S).is_empty(), "what was signed serves");
    }

    #[test]
    fn what_ended_is_let_go() {
        let mut store = CredentialStore::default();
        requested(&mut store, &needed("10.0.0.1"));
        let without = needs("etcd", "etcd-1", &addresses("10.0.0.1"), &BTreeMap::new());
        request(&mut store, &without, Issuer::Own, vec![]);
        assert!(!store.credentials.contains_key("relation-4"));
    }

    #[test]
    fn only_what_is_new_is_looked_at() {
        let mut store = CredentialStore::default();
        requested(&mut store, &needed("10.0.0.1"));
        take_all(&mut store, "A");
        assert!(candidates(&store, &offers(&store, "A")).is_empty());
        assert_eq!(candidates(&store, &offers(&store, "B")).len(), 3);
        let not_requested = [("relation-9".to_owned(), offers(&store, "A")[MEMBER].clone())].into();
        assert!(candidates(&store, &not_requested).is_empty());
    }

    #[test]
    fn a_new_authority_waits_for_everybody_unless_the_old_certificate_is_spent() {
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
        assert_eq!(judged(false, NOW_S), Verdict::Later);
        assert!(matches!(judged(true, NOW_S), Verdict::Take(active) if active.has_asked_name));
        assert!(matches!(judged(false, NOW_S + 900), Verdict::Take(_)));
        let bad = CertificateDetails { problem: Some("why".to_owned()), ..details("x") };
        let refused = judge(candidate, active, &bad, |_| true, NOW_S);
        assert_eq!(refused, Verdict::Refuse("why".to_owned()));
    }

    #[test]
    fn a_person_hears_of_a_certificate_that_nobody_renews() {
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
