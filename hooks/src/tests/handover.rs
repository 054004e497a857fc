//! TLS while a dying unit still has to hand over its data. This unit is `etcd/0`, and Juju no longer lists `etcd/1` in
//! the peer relation.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use juju::Version;

use super::machine::{MEMBER, Machine};
use crate::certificates::authority::{BAG_KEY, BuiltInCa};
use crate::certificates::credentials::{self, ActiveCertificate, CredentialStore};
use crate::certificates::pem::fingerprint;
use crate::certificates::secret_values;
use crate::run::reconcile;

const OTHER_IS_DYING: &str =
    r#"{"units":{"etcd/0":{"status":"active"},"etcd/1":{"status":"dying"}}}"#;
const THIS_IS_DYING: &str =
    r#"{"units":{"etcd/0":{"status":"dying"},"etcd/1":{"status":"active"}}}"#;
const TLS_ON: &str = r#"{"tls":true,"tls-grace":0}"#;
const TLS_OFF: &str = r#"{"tls-grace":0}"#;

/// Runs a hook on Juju 2.9, where the built-in CA is in the application databag. Returns whether the hook succeeded.
fn hook(machine: &Machine, name: &str) -> bool {
    let mut unit = machine.unit(name);
    unit.environment.juju_version = Version::new(2, 9, 50);
    let is_ok = reconcile(&unit).is_ok();
    if is_ok {
        machine.flush();
    }
    is_ok
}

fn new_ca() -> BuiltInCa {
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    BuiltInCa::new("other", now_s.try_into().unwrap()).unwrap()
}

fn set(machine: &Machine, bag: &str, entries: &[(&str, &str)]) {
    let mut all: BTreeMap<String, String> = machine.bag(bag);
    all.extend(entries.iter().map(|(key, text)| ((*key).to_owned(), (*text).to_owned())));
    machine.write(&format!("bag-{bag}"), &serde_json::to_string(&all).unwrap());
}

fn trusts(machine: &Machine, ca: &BuiltInCa) -> bool {
    machine.read("etc/quorate/etcd-0/tls/trust.pem").contains(&ca.pair.certificate)
}

fn has_certificate(machine: &Machine) -> bool {
    machine.path("etc/quorate/etcd-0/tls/member.pem").exists()
}

/// A new unit beside a dying unit that has the only copy of the data and a certificate from `ca`.
fn joining(config: &str, ca: &BuiltInCa) -> Machine {
    let (machine, pem) = (Machine::new(), ca.pair.certificate.as_str());
    machine.write("config", config);
    machine.write("goal", OTHER_IS_DYING);
    machine.write("agent", r#"{"state":"joining"}"#);
    let cluster = [("cluster-id", "aa"), ("tls-phase", "tls")];
    set(&machine, "app", &cluster);
    set(&machine, "app", &[("token", "T"), ("founder", "etcd/1"), ("tls-trust", pem)]);
    set(&machine, "other", &cluster);
    let trusted = fingerprint(pem);
    let member = [("state", "member"), ("tls-authorities", pem), ("tls-trusts", &trusted)];
    set(&machine, "other", &member);
    machine
}

/// The only voter, with TLS on, after its removal was requested.
fn dying_last_voter() -> Machine {
    let machine = Machine::new();
    machine.write("config", TLS_ON);
    assert!(hook(&machine, "cluster-relation-created") && hook(&machine, "leader-elected"));
    machine.write("goal", THIS_IS_DYING);
    machine.write("leave", r#"{"error":"only voter","code":"last-voter"}"#);
    machine.write("leave-code", "1");
    machine
}

#[test]
fn ca_of_a_dying_unit_is_trusted_until_its_member_is_removed() {
    for listed in ["[]", r#"["etcd/1"]"#] {
        let old = new_ca();
        let machine = joining(TLS_ON, &old);
        machine.write("listed", listed);
        assert!(hook(&machine, "leader-elected") && hook(&machine, "update-status"));
        assert!(trusts(&machine, &old) && has_certificate(&machine), "{listed}");
        assert!(machine.status().starts_with("waiting -- joining"), "{}", machine.status());
        machine.write("agent", MEMBER);
        assert!(hook(&machine, "update-status"));
        assert!(!trusts(&machine, &old), "{listed}");
    }
}

#[test]
fn dropped_ca_is_not_trusted_again_for_a_dying_unit() {
    let old = new_ca();
    let machine = joining(TLS_ON, &old);
    set(&machine, "app", &[("tls-trust", &new_ca().pair.certificate)]);
    assert!(hook(&machine, "leader-elected"));
    assert!(has_certificate(&machine) && !trusts(&machine, &old));
}

/// The dying unit cannot change its phase, and accepts only peers with a certificate.
#[test]
fn turning_tls_off_waits_for_a_dying_member() {
    let machine = joining(TLS_OFF, &new_ca());
    for _ in 0..4 {
        assert!(hook(&machine, "update-status"));
    }
    let phase = machine.bag("app").remove("tls-phase");
    assert!(matches!(phase.as_deref(), Some("tls" | "moved")), "{phase:?}");
    assert!(has_certificate(&machine));
}

#[test]
fn new_unit_gets_a_certificate_although_the_juju_leader_is_dying() {
    let (ca, old) = (new_ca(), new_ca());
    let machine = joining(TLS_ON, &old);
    machine.write("follower", "");
    assert!(hook(&machine, "config-changed"));
    assert!(machine.status().ends_with("integrate a certificate provider"), "{}", machine.status());
    set(&machine, "app", &[(BAG_KEY, &serde_json::to_string(&ca).unwrap())]);
    let app = machine.bag("app");
    assert!(hook(&machine, "update-status"));
    assert!(has_certificate(&machine) && trusts(&machine, &ca) && trusts(&machine, &old));
    assert_eq!(machine.bag("cluster")["tls-authorities"], ca.pair.certificate);
    machine.write("goal", r#"{"units":{"etcd/0":{"status":"active"}}}"#);
    assert!(hook(&machine, "update-status"));
    assert!(trusts(&machine, &ca), "the next leader has not published the CA yet");
    assert_eq!(machine.bag("app"), app);
}

#[test]
fn dying_unit_trusts_the_cas_of_the_units_that_stay() {
    let (machine, published, announced) = (dying_last_voter(), new_ca(), new_ca());
    let own = machine.read("etc/quorate/etcd-0/tls/trust.pem");
    set(&machine, "app", &[("tls-trust", &published.pair.certificate)]);
    set(&machine, "other", &[("tls-authorities", &announced.pair.certificate)]);
    assert!(!hook(&machine, "stop"));
    assert!(trusts(&machine, &published) && trusts(&machine, &announced));
    assert!(machine.read("etc/quorate/etcd-0/tls/trust.pem").starts_with(&own));
}

fn store(machine: &Machine) -> CredentialStore {
    CredentialStore::read(&machine.unit("stop").paths.credential_store()).unwrap()
}

/// The member's certificate, which must also be the one in its file.
fn certificate(machine: &Machine) -> ActiveCertificate {
    let active = store(machine).active(credentials::MEMBER).unwrap().clone();
    assert!(machine.read("etc/quorate/etcd-0/tls/member.pem").contains(&active.certificate));
    active
}

/// The machine lost power in the hook that switched to a new CA, so no other unit has heard of that CA.
#[test]
fn dying_unit_replaces_a_certificate_from_an_unknown_ca_with_one_from_the_built_in_ca() {
    let (machine, ca) = (dying_last_voter(), new_ca());
    let before = certificate(&machine);
    set(&machine, "app", &[(BAG_KEY, &serde_json::to_string(&ca).unwrap())]);
    assert!(!hook(&machine, "stop"));
    assert_eq!(certificate(&machine), before, "its CA is still trusted");
    set(&machine, "app", &[("tls-trust", &ca.pair.certificate)]);
    assert!(!hook(&machine, "stop"));
    let after = certificate(&machine);
    assert_eq!((after.authority, after.names), (ca.pair.certificate, before.names));
}

#[test]
fn dying_unit_replaces_a_certificate_from_an_unknown_ca_with_the_one_in_its_secret() {
    let (machine, earlier) = (dying_last_voter(), dying_last_voter());
    let values = secret_values::values(&store(&earlier).credentials);
    machine.write("secret", &serde_json::to_string(&values).unwrap());
    let committed = certificate(&earlier);
    set(&machine, "app", &[("tls-trust", &committed.authority)]);
    reconcile(&machine.unit("stop")).unwrap_err();
    assert_eq!(certificate(&machine), committed);
}

#[test]
fn dying_unit_publishes_its_tls_state_until_it_has_left() {
    let machine = dying_last_voter();
    let before = machine.bag("cluster");
    assert!(hook(&machine, "cluster-relation-departed"));
    for key in ["tls-phase", "tls-authorities"] {
        assert_eq!(machine.bag("cluster").get(key), Some(&before[key]));
    }
    machine.write("leave-after", "0");
    assert!(hook(&machine, "cluster-relation-departed"));
    assert_eq!(machine.bag("cluster")["tls-phase"], "gone");
}
