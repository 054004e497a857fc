//! Simulates the TLS decisions of an application's units, with hooks in random order and no machines.
//!
//! After every hook, all running members must be able to reach each other. A failed hook commits nothing to Juju but
//! keeps its changes on the machine. Juju leadership can move at any time.

use std::collections::BTreeMap;

use crate::features::tls::app_databag::{
    AppDatabag, IssuedCertificate, LeaderView, is_trusted_by_all,
};
use crate::features::tls::certificates::{self, OfferDecision};
use crate::features::tls::crypto::{CertificateDetails, KeyAndRequest};
use crate::features::tls::issuer::ProviderState;
use crate::features::tls::provider::Offer;
use crate::features::tls::unit_databag::UnitDatabag;
use crate::model::credentials::{CredentialStore, Issuer, MEMBER, RedactedString, SubjectNames};
use crate::model::facts::Addresses;
use crate::model::pem::fingerprint;
use crate::model::phase::Phase;

type Bag = BTreeMap<String, String>;

/// Grace period for clients in simulated seconds. Each hook takes one second.
const GRACE_S: u64 = 20;

/// Number of simulation runs. Each takes a tenth of a second.
const SEEDS: u64 = 20;

/// Number of hooks in a run, and again after the last change.
const HOOKS: u32 = 400;

/// The credential of the one relation with clients.
const CLIENT: &str = "relation-1";

/// A unit's local state and committed databag.
#[derive(Default)]
struct SimulatedUnit {
    store: CredentialStore,
    has_run: bool,
    phase: Phase,
    bag: Bag,
}

/// A simulated application.
struct Simulation {
    random: Random,
    units: BTreeMap<u32, SimulatedUnit>,
    app: Bag,
    leader: u32,
    next_unit: u32,
    now_s: u64,
    serial: u64,
    is_wanted: bool,
    authority: String,
    /// The provider's CA, and the certificates that it has issued, by CSR.
    provider: Option<String>,
    answers: BTreeMap<String, (String, String)>,
}

struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        // Knuth's multiplier; the upper bits are the good ones.
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }
}

fn pem(text: &str) -> String {
    ::tls::pem::encode("CERTIFICATE", text.as_bytes())
}

impl Simulation {
    fn new(seed: u64) -> Self {
        Self {
            random: Random(seed),
            units: (0..3).map(|number| (number, SimulatedUnit::default())).collect(),
            app: Bag::new(),
            leader: 0,
            next_unit: 3,
            now_s: 1000,
            serial: 0,
            is_wanted: false,
            authority: pem("OWN"),
            provider: None,
            answers: BTreeMap::new(),
        }
    }

    fn fresh(&mut self, what: &str) -> String {
        self.serial += 1;
        format!("{what}{}", self.serial)
    }

    fn any_unit(&mut self) -> u32 {
        let index = self.random.below(self.units.len() as u64) as usize;
        *self.units.keys().nth(index).unwrap()
    }

    /// Applies a random event from the operator, Juju or the provider.
    fn event(&mut self) {
        match self.random.below(8) {
            0 => self.is_wanted = !self.is_wanted,
            1 => self.authority = pem(&self.fresh("OWN")),
            2 => self.leader = self.any_unit(),
            3 if self.units.len() < 6 => {
                self.units.insert(self.next_unit, SimulatedUnit::default());
                self.next_unit += 1;
            }
            4 if self.units.len() > 2 => {
                let gone = self.any_unit();
                self.units.remove(&gone);
                self.leader = self.any_unit();
            }
            5 => {
                self.provider = if self.provider.is_some() { None } else { Some(pem("PROVIDER")) };
                self.answers.clear();
            }
            6 if self.provider.is_some() => {
                self.provider = Some(pem(&self.fresh("PROVIDER")));
                // The provider reissues everything, whether or not clients trust the new CA.
                self.answers.clear();
            }
            7 => {
                let unit = self.any_unit();
                self.units.get_mut(&unit).unwrap().store.is_renewal_asked = true;
            }
            _ => {}
        }
    }

    /// The provider's state as a unit sees it.
    fn provider_state(&self, store: &CredentialStore) -> ProviderState {
        match &self.provider {
            Some(_) if store.is_provided() || !self.answers.is_empty() => ProviderState::Issuing,
            Some(_) => ProviderState::Silent,
            None => ProviderState::None,
        }
    }

    /// The provider's certificates for a unit's CSRs. It signs some pending CSRs in each call.
    fn provided(&mut self, store: &CredentialStore) -> BTreeMap<String, Offer> {
        let Some(authority) = self.provider.clone() else { return BTreeMap::new() };
        let mut offers = BTreeMap::new();
        for (purpose, credential) in &store.credentials {
            let Some(request) = credential.to_provider() else { continue };
            if !self.answers.contains_key(&request.text) && self.random.below(2) == 0 {
                let certificate = pem(&self.fresh("LEAF"));
                self.answers.insert(request.text.clone(), (certificate, authority.clone()));
            }
            if let Some((certificate, authority)) = self.answers.get(&request.text).cloned() {
                let offer = Offer { certificate, intermediates: vec![], authority, key: None };
                offers.insert(purpose.clone(), offer);
            }
        }
        offers
    }

    /// Runs one hook on a unit, with the steps in the same order as the real hook.
    fn hook(&mut self, number: u32) {
        self.now_s += 1;
        let mut unit = self.units.remove(&number).unwrap();
        let others: Vec<UnitDatabag> =
            self.units.values().map(|unit| UnitDatabag::read(&unit.bag)).collect();
        let provider_state = self.provider_state(&unit.store);
        let issuer = provider_state.issuer(self.is_wanted);
        let mut app_databag = AppDatabag::read(&self.app);
        if number == self.leader {
            certificates::adopt_client_certificates(
                &mut unit.store,
                &app_databag.clients.clone().unwrap_or_default(),
            );
        }
        self.ask(number, &mut unit.store, issuer);
        let mut offers = self.provided(&unit.store);
        let databags = |store: &CredentialStore, offers: &_, has_run| -> Vec<UnitDatabag> {
            std::iter::once(UnitDatabag::own(store, offers, has_run))
                .chain(others.clone())
                .collect()
        };
        if number == self.leader {
            let databags = databags(&unit.store, &offers, unit.bag.contains_key("state"));
            let target = provider_state.target(self.is_wanted, false, app_databag.phase);
            app_databag = self.lead(app_databag, &databags, issuer, target);
        }
        if issuer == Some(Issuer::Own) {
            offers = app_databag.offers(&unit.store.credentials);
        }
        let is_lost = app_databag.trust.is_empty() && unit.store.phase.accepts_tls();
        if !is_lost {
            unit.store.trust.clone_from(&app_databag.trust);
            unit.store.is_trust_read = true;
        }
        take(&mut unit.store, &offers, &others, &app_databag, self.now_s);
        let has_certificate = unit.store.active(MEMBER).is_some();
        let is_off = issuer.is_none()
            && app_databag.phase == Phase::Plain
            && unit.store.phase == Phase::Plain;
        if is_off {
            unit.store.credentials.clear();
        }
        if has_certificate || app_databag.phase == Phase::Plain {
            (unit.has_run, unit.phase) = (true, app_databag.phase);
            unit.store.phase = app_databag.phase;
        }
        if number == self.leader {
            let client =
                unit.store.active(CLIENT).map(|active| (CLIENT.to_owned(), active.clone()));
            app_databag.clients = (!is_off).then(|| client.into_iter().collect());
        }
        // The hook may fail at the very end and commit nothing. Juju retries it soon.
        let is_committed = self.random.below(8) != 0;
        if is_committed {
            self.commit(number, &mut unit, &offers, &app_databag);
        }
        self.units.insert(number, unit);
        if !is_committed {
            let other = self.any_unit();
            self.hook(other);
            self.hook(number);
        }
    }

    fn ask(&mut self, number: u32, store: &mut CredentialStore, issuer: Option<Issuer>) {
        let Some(issuer) = issuer else { return };
        let addresses =
            Addresses { peer: Some(format!("10.0.0.{number}")), ..Addresses::default() };
        let is_mine = number == self.leader;
        let relation = is_mine.then(|| ("db:1".parse().unwrap(), "app".to_owned()));
        let relations = relation.into_iter().collect();
        let needs: BTreeMap<String, SubjectNames> =
            certificates::needs("etcd", &format!("etcd-{number}"), &addresses, &relations);
        if issuer == Issuer::Provider {
            certificates::switch_to_provider(store);
        }
        let new = self.requested(certificates::due(store, &needs, issuer, self.now_s as i64));
        certificates::request(store, &needs, issuer, new);
        match issuer {
            Issuer::Own if self.provider.is_some() => {
                let new = self.requested(certificates::not_requested(store, &needs));
                certificates::ask(store, &needs, new);
            }
            _ => store
                .credentials
                .values_mut()
                .for_each(|credential| credential.provider_request = None),
        }
    }

    fn requested(&mut self, purposes: Vec<String>) -> Vec<(String, KeyAndRequest)> {
        let request = |purpose| {
            let key = RedactedString(self.fresh("key"));
            (purpose, KeyAndRequest { key, request: self.fresh("csr") })
        };
        purposes.into_iter().map(request).collect()
    }

    fn lead(
        &mut self,
        app_databag: AppDatabag,
        databags: &[UnitDatabag],
        issuer: Option<Issuer>,
        target: Phase,
    ) -> AppDatabag {
        let is_own = issuer == Some(Issuer::Own);
        let authority = self.authority.clone();
        let view = LeaderView {
            databags,
            dying: &[],
            target,
            authority: is_own.then_some(authority.as_str()),
            is_before_bootstrap: false,
            has_missing_unit: false,
            now_s: self.now_s,
            grace_s: GRACE_S,
        };
        let mut app_databag = app_databag.next_state(&view);
        if is_own {
            for (request, _, _) in app_databag.unanswered(databags, &authority) {
                let issued = IssuedCertificate {
                    certificate: pem(&self.fresh("LEAF")),
                    authority: fingerprint(&authority),
                };
                app_databag.issued.insert(request, issued);
            }
        }
        app_databag
    }

    fn commit(
        &mut self,
        number: u32,
        unit: &mut SimulatedUnit,
        offers: &BTreeMap<String, Offer>,
        app_databag: &AppDatabag,
    ) {
        let write = |bag: &mut Bag, entries: crate::model::databag::Entries| {
            for (key, text) in entries {
                bag.insert(key.to_owned(), text);
            }
        };
        write(&mut unit.bag, UnitDatabag::own(&unit.store, offers, true).entries());
        if unit.has_run {
            unit.bag.insert("state".to_owned(), "member".to_owned());
        }
        if number == self.leader {
            write(&mut self.app, app_databag.entries());
        }
    }

    /// Asserts that all running members can reach each other.
    fn check(&self, seed: u64) {
        let running = || self.units.iter().filter(|(_, unit)| unit.has_run);
        for (from_number, from) in running() {
            for (to_number, to) in running() {
                let who = format!(
                    "seed {seed}, at {}: {from_number} ({:?}) -> {to_number} ({:?})",
                    self.now_s, from.phase, to.phase
                );
                if to.phase.scheme() == "http" {
                    assert!(to.phase.accepts_plain(), "{who}");
                    continue;
                }
                assert!(to.phase.accepts_tls() && from.phase.accepts_tls(), "{who}");
                for (one, other) in [(from, to), (to, from)] {
                    let active = one.store.active(MEMBER).expect(&who);
                    assert!(
                        other.store.trust.contains(&active.authority),
                        "{who}: {}",
                        active.authority
                    );
                }
                // All units publish the same client certificate, and each unit accepts it.
                let clients = AppDatabag::read(&self.app).clients.unwrap_or_default();
                for active in clients.values() {
                    assert!(
                        to.store.trust.contains(&active.authority),
                        "{who}: {}",
                        active.authority
                    );
                }
            }
        }
    }

    fn summary(&self) -> String {
        let unit = |(number, unit): (&u32, &SimulatedUnit)| {
            let active = unit.store.active(MEMBER).map(|active| active.authority.clone());
            format!("{number}: {:?} {active:?} {:?}\n", unit.phase, unit.store.trust)
        };
        let units: String = self.units.iter().map(unit).collect();
        format!("{} {:?} {:?}\n{units}", self.is_wanted, self.provider, AppDatabag::read(&self.app))
    }

    /// True once the application has reached the target state.
    fn has_settled(&self) -> bool {
        let own = self.is_wanted.then(|| self.authority.clone());
        let authority = self.provider.clone().or(own);
        let target = if authority.is_some() { Phase::Tls } else { Phase::Plain };
        let is_settled = |unit: &SimulatedUnit| {
            unit.phase == target
                && unit.store.active(MEMBER).map(|active| &active.authority) == authority.as_ref()
                && unit.store.trust.iter().eq(authority.iter())
        };
        self.units.values().all(is_settled)
    }
}

fn take(
    store: &mut CredentialStore,
    offers: &BTreeMap<String, Offer>,
    others: &[UnitDatabag],
    app_databag: &AppDatabag,
    now_s: u64,
) {
    let trusts = store.trusts();
    let is_trusted = |authority: &str| {
        let is_known = app_databag.trust.iter().any(|pem| fingerprint(pem) == authority);
        is_known
            && trusts.iter().any(|name| name == authority)
            && is_trusted_by_all(others, authority)
    };
    let mut taken = Vec::new();
    for candidate in certificates::candidates(store, offers) {
        let details = CertificateDetails {
            common_name: Some("etcd.member".to_owned()),
            not_before_s: 0,
            not_after_s: 1_000_000,
            problem: None,
        };
        let active = store.active(candidate.0);
        let is_known = |authority: &str| {
            is_trusted(authority) && (active.is_none() || !app_databag.is_new(authority))
        };
        if let OfferDecision::Take(active) =
            certificates::judge(&candidate, active, &details, is_known, now_s as i64)
        {
            taken.push((candidate.0.clone(), *active));
        }
    }
    for (purpose, active) in taken {
        store.credentials.entry(purpose).or_default().active = Some(active);
    }
}

#[test]
fn running_members_reach_each_other_in_every_order_of_hooks() {
    for seed in 0..SEEDS {
        let mut simulation = Simulation::new(seed);
        for _ in 0..HOOKS {
            if simulation.random.below(12) == 0 {
                simulation.event();
            }
            let unit = simulation.any_unit();
            simulation.hook(unit);
            simulation.check(seed);
        }
        for round in 0.. {
            assert!(
                round < HOOKS,
                "seed {seed}: the application does not converge: {}",
                simulation.summary()
            );
            let numbers: Vec<u32> = simulation.units.keys().copied().collect();
            for unit in numbers {
                simulation.hook(unit);
                simulation.check(seed);
            }
            if simulation.has_settled() {
                break;
            }
        }
    }
}
