//! Faults of running members, and the lines with which a real member explains its state.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::member::{Member, State};

/// The faults in effect, by member name.
#[derive(Debug, Default)]
pub struct Conditions {
    /// These members exchange no messages with other members. Their hooks still reach Juju.
    pub cut_off: BTreeSet<String>,
    /// The data disk of these members is full.
    pub full_disks: BTreeSet<String>,
    /// These members report the version 0.5.0.
    pub outdated: BTreeSet<String>,
}

impl Conditions {
    pub(super) fn is_cut_off(&self, member: &Member) -> bool {
        self.cut_off.contains(member.variable("ETCD_NAME"))
    }

    /// Adds the reason, the impairments and outdated versions to the `status` of `member`.
    pub(super) fn amend(&self, member: &Member, mut status: Value) -> Value {
        if member.state == State::Joining && member.seeds.is_empty() {
            status["reason"] =
                json!("there are no seeds yet; name peer URLs of members with --join-seeds");
        } else if member.state == State::Joining {
            status["reason"] = json!(
                "no member of the cluster answers at the seeds yet; check that one is running and that \
                 --join-seeds has its peer URL"
            );
        }
        for entry in status["members"].as_array_mut().into_iter().flatten() {
            if entry["name"].as_str().is_some_and(|name| self.outdated.contains(name)) {
                entry["version"] = json!("0.5.0");
            }
            if entry["name"].as_str().is_some_and(|name| self.full_disks.contains(name)) {
                // The raft log waits for disk space, which also counts as a stall.
                entry["impairments"] = json!(["log_stalled", "disk_full", "lagging"]);
            }
        }
        if self.outdated.contains(member.variable("ETCD_NAME")) {
            status["version"] = json!("0.5.0");
        }
        if !self.full_disks.is_empty() && status["health"] == "healthy" {
            status["health"] = json!("degraded");
        }
        if self.full_disks.contains(member.variable("ETCD_NAME")) {
            status["is_ready"] = json!(false);
        }
        status
    }
}
