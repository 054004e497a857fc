//! What must hold whatever the random operator does: no acknowledged write is lost, a secured cluster answers no plain
//! or anonymous request, and hooks fail only for known reasons.

use std::collections::BTreeSet;

use model::End;

use crate::common::{APP, Etcd};
use crate::safety::gateway::Gateway;

/// The prefix of the keys that are written.
const FOLDER: &str = "acknowledged";

/// Texts of hook failures that Juju resolves by running the hook again.
const RETRIED: [&str; 6] = [
    "killed by a",
    "connection is shut down",
    "the machine lost power",
    "cannot write relation settings",
    "not the leader",
    "cannot leave without losing quorum",
];

/// The acknowledged writes.
#[derive(Default)]
pub struct History {
    keys: BTreeSet<String>,
}

impl History {
    /// Tries one write on each published endpoint until one succeeds, and checks the earlier writes there.
    pub fn extend(&mut self, etcd: &Etcd) -> Result<(), String> {
        let key = format!("{FOLDER}/{}", self.keys.len());
        let mut errors = Vec::new();
        for gateway in published(etcd) {
            let written = gateway.put(etcd, &key).map(|()| self.keys.insert(key.clone()));
            match written.and_then(|_| self.check(etcd, &gateway)) {
                Ok(()) => return Ok(()),
                Err(error) => errors.push(error),
            }
        }
        Err(format!("no published endpoint accepts a write: {errors:#?}"))
    }

    /// Checks the writes on every member that a unit publishes.
    pub fn check_everywhere(&self, etcd: &Etcd) -> Result<(), String> {
        published(etcd).iter().try_for_each(|gateway| self.check(etcd, gateway))
    }

    /// Panics if the member lacks an acknowledged write. An error means that it did not answer.
    fn check(&self, etcd: &Etcd, gateway: &Gateway) -> Result<(), String> {
        let lost = &self.keys - &gateway.keys(etcd, FOLDER)?;
        assert!(lost.is_empty(), "{} has lost acknowledged writes: {lost:?}", gateway.url);
        Ok(())
    }
}

fn published(etcd: &Etcd) -> BTreeSet<Gateway> {
    etcd.model.observer().unit_databags(APP, "db").iter().flat_map(Gateway::all_of).collect()
}

/// The protection that the cluster has reached, and must keep while the operator still asks for it.
pub struct Protection {
    has_tls: bool,
    demands_certificate: bool,
    /// Every client and peer port that was ever configured.
    ports: BTreeSet<u16>,
}

impl Protection {
    /// A new application has what its options ask for from its first hook on.
    pub fn at_deployment(etcd: &Etcd) -> Self {
        let mut protection =
            Self { has_tls: true, demands_certificate: true, ports: BTreeSet::new() };
        protection.follow_operator(etcd, false);
        protection
    }

    /// Gives up what the operator no longer asks for. Call this after every command.
    pub fn follow_operator(&mut self, etcd: &Etcd, has_provider: bool) {
        let ports = ["port", "management-port"].map(|name| option(etcd, name).parse::<u16>());
        self.ports.extend(ports.into_iter().flatten());
        self.has_tls &= has_provider || option(etcd, "tls") != "false";
        self.demands_certificate &= self.has_tls && option(etcd, "client-cert-auth") != "false";
    }

    /// Records what all units have reached. Call this only while no hook is pending.
    pub fn follow_cluster(&mut self, etcd: &Etcd, has_provider: bool) {
        let is_tls =
            |of: &str| etcd.peer_bag(of).get("tls-phase").is_some_and(|phase| phase == "tls");
        let status = etcd.model.status();
        let is_applied = |unit: &String| {
            let shown = &status.units[unit];
            is_tls(unit) && shown.is_up && shown.status.status == "active"
        };
        if is_tls(APP) && etcd.units().iter().all(is_applied) {
            (self.has_tls, self.demands_certificate) = (true, true);
            self.follow_operator(etcd, has_provider);
        }
    }

    /// Panics if any machine answers a request that the cluster must refuse.
    pub fn check(&self, etcd: &Etcd) {
        let schemes = [("http", self.has_tls), ("https", self.demands_certificate)];
        for (scheme, _) in schemes.into_iter().filter(|(_, is_refused)| *is_refused) {
            for machine in etcd.model.machines().iter().filter(|machine| machine.is_up) {
                for port in &self.ports {
                    let gateway =
                        Gateway::anonymous(format!("{scheme}://{}:{port}", machine.address));
                    assert!(
                        !gateway.answers(etcd),
                        "{:?} answered an anonymous request at {}",
                        machine.units,
                        gateway.url
                    );
                }
            }
        }
    }
}

fn option(etcd: &Etcd, name: &str) -> String {
    etcd.model.config(APP).unwrap().into_iter().find(|one| one.name == name).unwrap().value
}

/// Panics if a hook has failed for another reason than an injected fault, a change of the Juju leader or a needed vote, or
/// if an action has crashed.
pub fn check_hooks(etcd: &Etcd) {
    for entry in etcd.model.journal().iter().filter(|entry| matches!(entry.end, End::Failed(_))) {
        let text = format!("{entry}\n{}", entry.output);
        assert!(RETRIED.iter().any(|why| text.contains(why)), "a hook failed: {text}");
    }
}
