//! Lets a new unit replicate the data of a dying member, when no unit that stays has it.
//!
//! A dying unit waits in its `stop` hook. Juju commits nothing from a hook that fails, and may have dropped the peer relation
//! by then, so the unit neither reads nor confirms a CA or a phase. If it is still the Juju leader, it signs no CSR either.
//! The other units therefore adapt to what it last published: they keep its CA, use no CA that it does not trust, and stay
//! within one phase of it.
//!
//! A new unit may be unable to get such a certificate. For that case the built-in CA exists whenever TLS is on, in a secret
//! that all units can read. The new unit issues its own certificate from it, and the dying unit trusts it.

use std::collections::BTreeMap;

use juju::{Level, UnitName};

use super::app_databag::AppDatabag;
use super::authority::{BuiltInCa, CERTIFICATE_DAYS};
use super::context::Context;
use super::crypto::{self, CertificateCheck, CertificateUsage, KeyAndRequest};
use super::decide::Decision;
use super::provider::Offer;
use super::unit_databag::UnitDatabag;
use crate::model::agent::Member;
use crate::model::credentials::{ActiveCertificate, CredentialStore, Issuer, MEMBER, SubjectNames};
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::pem::fingerprint;

/// The last databags of dying units whose member has run, unless the member is known to have been removed.
pub(super) fn dying_members<'a>(
    facts: &'a Facts,
    peer: &'a PeerRelation,
) -> impl Iterator<Item = (&'a UnitName, &'a BTreeMap<String, String>)> {
    let ready = facts.agent.as_ref().filter(|agent| agent.is_ready);
    let is_member = move |name: String| {
        ready.is_none_or(|agent| agent.members.iter().any(|member| member.name == name))
    };
    peer.bags_of_dying(facts.goal.as_ref())
        .filter(move |(unit, _)| is_member(unit.member_name()))
        .filter(|(_, bag)| UnitDatabag::of_member(bag).is_some_and(|databag| databag.has_run))
}

/// True if this unit leaves, and no voter stays that could give the data to the other units.
pub(super) fn is_handing_over(facts: &Facts) -> bool {
    let stays = |member: &Member| {
        let unit = UnitName::from_member_name(&member.name);
        !member.is_learner && unit.is_some_and(|unit| unit != facts.unit && facts.stays(&unit))
    };
    facts.stored.leaving.is_none()
        && facts.others_stay()
        && !facts.agent.iter().flat_map(|agent| &agent.members).any(stays)
}

/// Makes the dying member reachable for a new unit. `saved` is the certificate in the unit's secret, which Juju commits
/// together with the unit's databag. The member has another if its machine lost power in the hook that installed it.
pub(super) fn prepare(
    facts: &Facts,
    store: &mut CredentialStore,
    built_in: Option<&BuiltInCa>,
    saved: Option<ActiveCertificate>,
) -> Result<(), Error> {
    let Some(active) = store.active(MEMBER).cloned() else { return Ok(()) };
    let now_s = facts.now_s.cast_signed();
    let published = facts.peer.iter().flat_map(|peer| UnitDatabag::read(&peer.own).authorities);
    let known = union(&[], published.chain(saved.iter().map(|saved| saved.authority.clone())));
    if !contains(&known, &active.authority) {
        let replacement = match (saved.filter(|saved| saved.not_after_s > now_s), built_in) {
            (None, Some(built_in)) if contains(&known, &built_in.pair.certificate) => {
                issue(built_in, &active.names, now_s)?
            }
            (saved, _) => saved,
        };
        store.credentials.entry(MEMBER.to_owned()).or_default().active =
            replacement.or(Some(active));
    }
    store.trust = union(
        &store.trust,
        known.into_iter().chain(built_in.map(|ca| ca.pair.certificate.clone())),
    );
    Ok(())
}

/// A new key and a member certificate for it. `None` if the result is unusable.
fn issue(
    authority: &BuiltInCa,
    names: &SubjectNames,
    now_s: i64,
) -> Result<Option<ActiveCertificate>, Error> {
    let mut made = crypto::request(std::slice::from_ref(names), Issuer::Own.key_kind())?;
    let Some(KeyAndRequest { key, request }) = made.pop() else { return Ok(None) };
    let usage = CertificateUsage::Member;
    let mut signed = crypto::sign(&authority.pair, &[(request, usage)], CERTIFICATE_DAYS, now_s)?;
    let Some(certificate) = signed.pop().transpose()? else { return Ok(None) };
    let authority = authority.pair.certificate.clone();
    let check = CertificateCheck { chain: certificate, key, authority, usage, now_s };
    let details = crypto::check_certificate(&check);
    Ok(details.problem.is_none().then(|| ActiveCertificate {
        issuer: Issuer::Own,
        names: names.clone(),
        certificate: check.chain,
        intermediates: Vec::new(),
        authority: check.authority,
        key: check.key,
        has_asked_name: true,
        not_before_s: details.not_before_s,
        not_after_s: details.not_after_s,
    }))
}

impl Context<'_> {
    /// True if the data can come only from a dying member.
    fn is_taking_over(&self) -> bool {
        let is_member = |(unit, bag): (_, &BTreeMap<String, String>)| {
            self.facts.stays(unit) && bag.get("state").is_some_and(|state| state == "member")
        };
        !self.dying.is_empty() && !self.peer.units.iter().any(is_member)
    }

    /// False if a certificate from `authority` would cut this unit off from a dying member that it needs.
    pub(super) fn is_trusted_by_dying(&self, store: &CredentialStore, authority: &str) -> bool {
        let is_needed = store.active(MEMBER).is_some() || self.is_taking_over();
        !is_needed
            || self.dying.iter().all(|one| one.trusts.is_empty() || one.trusts.contains(authority))
    }

    /// Gives a new unit a certificate from the built-in CA if the dying member would accept no other. The issuer's own
    /// certificate replaces it afterwards.
    pub(super) fn take_over(
        &self,
        decision: &mut Decision,
        needs: &BTreeMap<String, SubjectNames>,
    ) -> Result<(), Error> {
        let store = &mut decision.store;
        let Some(built_in) = decision.built_in.as_ref().or(self.built_in.as_ref()) else {
            return Ok(());
        };
        let is_accepted =
            |authority: &str| self.is_trusted_by_dying(store, &fingerprint(authority));
        let has_joined = self.facts.agent.as_ref().is_some_and(|agent| agent.cluster_id.is_some());
        let has_prospect = match (store.active(MEMBER), decision.offers.get(MEMBER)) {
            (Some(active), _) => {
                has_joined
                    || is_accepted(&active.authority)
                    || active.authority == built_in.pair.certificate
            }
            (None, Some(offer)) => is_accepted(&offer.authority),
            (None, None) => self.issuer == Some(Issuer::Provider),
        };
        let is_needed =
            decision.app_databag.phase.accepts_tls() && self.facts.addresses.peer.is_some();
        if is_needed && !has_prospect && self.is_taking_over() {
            let line =
                "using the built-in CA to replicate the data of a unit that is being removed";
            decision.log.push((Level::Info, line.to_owned()));
            store.credentials.entry(MEMBER.to_owned()).or_default().active =
                issue(built_in, &needs[MEMBER], self.now_s)?;
        }
        Ok(())
    }
    /// The CAs to trust: the Juju leader's list, and CAs that units announce but a dying leader does not publish. Such
    /// a CA is added only beside a dying member, and kept while a unit announces it.
    pub(super) fn wanted_trust(
        &self,
        store: &CredentialStore,
        offers: &BTreeMap<String, Offer>,
        app_databag: &AppDatabag,
    ) -> Vec<String> {
        let announced = self.databags(store, offers).into_iter().flat_map(|one| one.authorities);
        let is_wanted = |pem: &String| !self.dying.is_empty() || contains(&store.trust, pem);
        union(&app_databag.trust, announced.filter(is_wanted))
    }
}

/// `trust`, followed by the CAs of `more` that `trust` lacks.
fn union(trust: &[String], more: impl Iterator<Item = String>) -> Vec<String> {
    let mut all = trust.to_vec();
    for pem in more {
        if !contains(&all, &pem) {
            all.push(pem);
        }
    }
    all
}

/// Whether the CA `pem` is in `trust`.
pub(super) fn contains(trust: &[String], pem: &str) -> bool {
    let name = fingerprint(pem);
    trust.iter().any(|one| fingerprint(one) == name)
}
