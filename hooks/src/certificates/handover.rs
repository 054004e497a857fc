//! Keeps TLS working between a dying unit and the units that must replicate its data.
//!
//! Juju removes a dying unit from the peer relation at once, even while its machine is off. The unit then waits in its
//! `stop` hook, and Juju commits nothing from a hook that fails. So the unit can neither confirm a CA or a phase nor,
//! if it is still the Juju leader, sign a CSR. Until its member has been removed:
//!
//! - The Juju leader keeps the dying unit's CA, and stays within one phase of that unit.
//! - The dying unit adds the CAs of the other units to its own.
//! - The dying unit replaces a certificate whose CA the other units do not know. It has such a certificate if its
//!   machine lost power in the hook that installed the certificate, before Juju committed the new CA.
//! - A unit without a certificate signs its own CSRs with the built-in CA, and the other units trust its CA without
//!   waiting for the Juju leader.

use std::collections::BTreeMap;

use juju::UnitName;

use super::app_databag::AppDatabag;
use super::authority::{BuiltInCa, CERTIFICATE_DAYS};
use super::context::Context;
use super::credentials::{ActiveCertificate, CredentialStore, Issuer, MEMBER};
use super::crypto::{self, CertificateCheck, CertificateUsage, KeyAndRequest};
use super::pem::fingerprint;
use super::provider::Offer;
use super::unit_databag::UnitDatabag;
use crate::error::Error;
use crate::facts::{Facts, PeerRelation};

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

/// On a leaving unit, adds the CAs that the Juju leader publishes or a staying unit uses.
pub(super) fn trust_staying_units(facts: &Facts, peer: &PeerRelation, store: &mut CredentialStore) {
    let staying = peer.units.iter().chain(&peer.departed).filter(|(unit, _)| facts.stays(unit));
    let used = staying.flat_map(|(_, bag)| UnitDatabag::read(bag).authorities);
    let trust = union(&store.trust, AppDatabag::read(&peer.app).trust.into_iter().chain(used));
    if trust != store.trust {
        (store.trust, store.is_trust_read) = (trust, false);
    }
}

/// A new key and certificate for the names of `old`. `None` if the result is unusable.
pub(super) fn reissue(
    authority: &BuiltInCa,
    old: &ActiveCertificate,
    now_s: i64,
) -> Result<Option<ActiveCertificate>, Error> {
    let mut made = crypto::request(std::slice::from_ref(&old.names), Issuer::Own.key_kind())?;
    let Some(KeyAndRequest { key, request }) = made.pop() else { return Ok(None) };
    let usage = CertificateUsage::Member;
    let mut signed = crypto::sign(&authority.pair, &[(request, usage)], CERTIFICATE_DAYS, now_s)?;
    let Some(certificate) = signed.pop().transpose()? else { return Ok(None) };
    let authority = authority.pair.certificate.clone();
    let check = CertificateCheck { chain: certificate, key, authority, usage, now_s };
    let details = crypto::check_certificate(&check);
    Ok(details.problem.is_none().then(|| ActiveCertificate {
        issuer: Issuer::Own,
        names: old.names.clone(),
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

    /// True if this unit cannot join without a certificate, and the Juju leader may be dying. Juju does not tell the
    /// other units which unit leads.
    pub(super) fn may_lack_a_signer(
        &self,
        store: &CredentialStore,
        app_databag: &AppDatabag,
    ) -> bool {
        !self.facts.is_juju_leader
            && !self.dying.is_empty()
            && app_databag.phase.accepts_tls()
            && store.active(MEMBER).is_none()
    }

    /// Signs this unit's CSRs, and publishes nothing.
    pub(super) fn sign_locally(
        &self,
        authority: &BuiltInCa,
        store: &CredentialStore,
    ) -> Result<BTreeMap<String, Offer>, Error> {
        let trust = vec![authority.pair.certificate.clone()];
        let mut local = AppDatabag { trust, ..AppDatabag::default() };
        self.sign(authority, &[UnitDatabag::own(store, &BTreeMap::new(), false)], &mut local)?;
        Ok(local.offers(&store.credentials))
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
