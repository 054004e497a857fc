//! The inputs to a hook's TLS decisions, and the decisions that create and sign CSRs.

use std::collections::BTreeMap;

use juju::{Level, RelationId, UnitName};

use super::app_databag::{AppDatabag, IssuedCertificate};
use super::auth_conflict::AuthConflict;
use super::authority::{BuiltInCa, CERTIFICATE_DAYS};
use super::certificates;
use super::client_keys::ClientKeys;
use super::crypto::{self, KeyAndRequest};
use super::issuer::ProviderState;
use super::provider::{Offer, Provider, Responses};
use super::unit_databag::UnitDatabag;
use crate::model::auth::AuthState;
use crate::model::credentials::{Credential, CredentialStore, Issuer, MEMBER, SubjectNames};
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::options::{Options, extra_sans};
use crate::model::pem::fingerprint;
use crate::model::phase::Phase;

/// Inputs to a hook's TLS decisions.
pub(super) struct Context<'a> {
    pub(super) facts: &'a Facts,
    pub(super) peer: &'a PeerRelation,
    /// With invalid options, the last good ones.
    pub(super) options: Option<&'a Options>,
    pub(super) provider: Option<Provider>,
    pub(super) provider_state: ProviderState,
    /// True while `client-certificates` is related, which keeps TLS on.
    pub(super) has_client_provider: bool,
    /// Whether option `tls` asks for the built-in CA.
    pub(super) is_own_wanted: bool,
    pub(super) issuer: Option<Issuer>,
    /// The built-in CA. Read only by the Juju leader and beside a dying member.
    pub(super) built_in: Option<BuiltInCa>,
    /// The credentials in the unit's secret. Read only while the unit has none on its disk.
    pub(super) saved: BTreeMap<String, Credential>,
    /// The private keys of the related applications, from their secret.
    pub(super) client_keys: ClientKeys,
    /// The last databags of dying units that may still be members.
    pub(super) dying: Vec<UnitDatabag>,
    pub(super) relations: BTreeMap<RelationId, String>,
    pub(super) auth: Option<AuthState>,
    pub(super) now_s: i64,
}

impl Context<'_> {
    /// What the Juju leader has published.
    pub(super) fn app_databag(&self) -> AppDatabag {
        AppDatabag::read(&self.peer.app).with_keys(&self.client_keys)
    }

    /// The final target phase.
    pub(super) fn target(&self, current: Phase) -> Phase {
        let is_kept_for_clients = self.has_client_provider && current == Phase::Tls;
        if is_kept_for_clients || self.auth_conflict(current, true) == Some(AuthConflict::TlsOff) {
            return current;
        }
        self.configured_target(current)
    }

    /// What option `auth` objects to. `has_asked_name` is that of the member's certificate.
    pub(super) fn auth_conflict(
        &self,
        current: Phase,
        has_asked_name: bool,
    ) -> Option<AuthConflict> {
        self.auth.as_ref()?;
        AuthConflict::find(current, self.configured_target(current), has_asked_name)
    }

    fn configured_target(&self, current: Phase) -> Phase {
        self.provider_state.target(self.is_own_wanted, self.is_before_bootstrap(), current)
    }

    /// True before the cluster is bootstrapped.
    pub(super) fn is_before_bootstrap(&self) -> bool {
        self.peer.bootstrap_unit().is_none() && self.peer.cluster_id().is_none()
    }

    /// The certificates that this unit needs, by purpose. The Juju leader also requests the client certificates.
    pub(super) fn needs(&self, store: &CredentialStore) -> BTreeMap<String, SubjectNames> {
        let unit = &self.facts.unit;
        let nothing = BTreeMap::new();
        let relations = if self.facts.is_juju_leader { &self.relations } else { &nothing };
        let mut needs =
            certificates::needs(unit.app(), &unit.member_name(), &self.facts.addresses, relations);
        if let Some(member) = needs.get_mut(MEMBER) {
            extra_sans::add(member, &self.facts.extra_sans, store);
        }
        needs
    }

    /// True if the member's pending CSR has this unit's peer address, and its certificate does not.
    pub(super) fn lacks_peer_address(&self, store: &CredentialStore) -> bool {
        let Some(address) = &self.facts.addresses.peer else { return false };
        let Some(credential) = store.credentials.get(MEMBER) else { return false };
        let (Some(active), Some(request)) = (&credential.active, &credential.request) else {
            return false;
        };
        request.names.sans.contains(address) && !active.names.sans.contains(address)
    }

    /// Creates the CSRs that are due.
    pub(super) fn ask(
        &self,
        store: &mut CredentialStore,
        needs: &BTreeMap<String, SubjectNames>,
    ) -> Result<(), Error> {
        let Some(issuer) = self.issuer else { return Ok(()) };
        // Until Juju reports an address, the certificate would have no usable SAN.
        if self.facts.addresses.peer.is_none() {
            return Ok(());
        }
        if issuer == Issuer::Provider {
            certificates::switch_to_provider(store);
        }
        let new =
            self.requested(certificates::due(store, needs, issuer, self.now_s), needs, issuer)?;
        certificates::request(store, needs, issuer, new);
        match issuer {
            Issuer::Own if self.provider.is_some() => {
                let new = self.requested(
                    certificates::not_requested(store, needs),
                    needs,
                    Issuer::Provider,
                )?;
                certificates::ask(store, needs, new);
            }
            _ => store
                .credentials
                .values_mut()
                .for_each(|credential| credential.provider_request = None),
        }
        Ok(())
    }

    /// Generates new keys and CSRs, by purpose.
    fn requested(
        &self,
        purposes: Vec<String>,
        needs: &BTreeMap<String, SubjectNames>,
        issuer: Issuer,
    ) -> Result<Vec<(String, KeyAndRequest)>, Error> {
        let names: Vec<SubjectNames> =
            purposes.iter().filter_map(|one| needs.get(one).cloned()).collect();
        let made = crypto::request(&names, issuer.key_kind())?;
        Ok(purposes.into_iter().zip(made).collect())
    }

    /// The provider's responses to this unit's CSRs.
    pub(super) fn answered(
        &self,
        store: &CredentialStore,
        needs: &BTreeMap<String, SubjectNames>,
    ) -> Responses {
        let answers =
            |provider: &Provider| provider.answers(&self.facts.unit, &store.credentials, needs);
        self.provider.as_ref().map(answers).unwrap_or_default()
    }

    /// The databags of the units that stay, starting with this unit's.
    pub(super) fn databags(
        &self,
        store: &CredentialStore,
        offers: &BTreeMap<String, Offer>,
    ) -> Vec<UnitDatabag> {
        let has_run = self.peer.own.contains_key("state");
        let own = UnitDatabag::own(store, offers, has_run);
        std::iter::once(own).chain(staying_units(self.facts, self.peer)).collect()
    }

    /// Units that Juju expects but that have published nothing in the peer relation.
    pub(super) fn missing(&self) -> Vec<UnitName> {
        let is_missing =
            |unit: &UnitName| *unit != self.facts.unit && !self.peer.units.contains_key(unit);
        self.facts.expected_units().into_iter().flatten().filter(is_missing).collect()
    }

    pub(super) fn sign(
        &self,
        authority: &BuiltInCa,
        databags: &[UnitDatabag],
        app_databag: &mut AppDatabag,
        log: &mut Vec<(Level, String)>,
    ) -> Result<(), Error> {
        let open = app_databag.unanswered(databags, &authority.pair.certificate);
        if open.is_empty() {
            return Ok(());
        }
        let requests: Vec<_> = open.iter().map(|(_, text, usage)| (text.clone(), *usage)).collect();
        let signed = crypto::sign(&authority.pair, &requests, CERTIFICATE_DAYS, self.now_s)?;
        let by = fingerprint(&authority.pair.certificate);
        for ((request, _, _), signed) in open.into_iter().zip(signed) {
            match signed {
                Ok(certificate) => {
                    let issued = IssuedCertificate { certificate, authority: by.clone() };
                    app_databag.issued.insert(request, issued);
                }
                Err(line) => log.push((Level::Warning, format!("cannot sign a CSR: {line}"))),
            }
        }
        Ok(())
    }

    /// The current issuer's name, for status messages.
    pub(super) fn issuer_name(&self) -> String {
        match self.issuer {
            Some(Issuer::Provider) => self.provider_name(),
            Some(Issuer::Own) | None => "the Juju leader".to_owned(),
        }
    }

    pub(super) fn provider_name(&self) -> String {
        let app = self.provider.as_ref().map(|provider| provider.app.as_str());
        format!("application {}", app.unwrap_or("at endpoint certificates"))
    }
}

/// The databags of the other units that are not being removed.
pub(super) fn staying_units(
    facts: &Facts,
    peer: &PeerRelation,
) -> impl Iterator<Item = UnitDatabag> {
    let staying = peer.units.iter().filter(|(unit, _)| facts.stays(unit));
    staying.filter_map(|(_, bag)| UnitDatabag::of_member(bag))
}
