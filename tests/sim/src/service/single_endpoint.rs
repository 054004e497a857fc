//! Checks that a client which knows only one member, as each kube-apiserver of kubeadm does, is served as well as by etcd.

use std::time::Duration;

use super::{
    DETECTION_MAX, KEPT_LEASE_RULE, SINGLE_ENDPOINT_RULE, describe, was_delayed_by_auth_changes,
};
use crate::clients::{FailedWrite, GoClient};
use crate::faults::Fault;
use crate::faults::lasting::LastingFault;
use crate::machine::network::MachineId;
use crate::trace;

/// Checks the client of each member at the end of a lasting fault. `leader` has led when the fault began.
pub fn check(
    lasting: &LastingFault,
    fault_began_at: Duration,
    leader: MachineId,
    clients: &[(MachineId, GoClient)],
) -> Result<(), String> {
    let voters = clients.len();
    let has_quorum = lasting.spares_quorum(voters);
    for (server, client) in clients {
        let can_serve = has_quorum && lasting.is_well(*server);
        let may_fail = |write: &FailedWrite| {
            let awaits_new_leader =
                !lasting.is_well(leader) && write.failed_at <= fault_began_at + DETECTION_MAX;
            !can_serve || awaits_new_leader || was_delayed_by_auth_changes(lasting, voters, write)
        };
        check_writes(client, fault_began_at, may_fail)?;
        if can_serve || has_quorum && etcd_forwards_renewals(lasting, leader) {
            check_lease(*server, client)?;
        }
    }
    Ok(())
}

/// A follower of etcd forwards a renewal in small packets and without its disk. It exits if that disk is full.
fn etcd_forwards_renewals(lasting: &LastingFault, leader: MachineId) -> bool {
    use Fault::*;
    lasting.is_well(leader)
        && matches!(lasting.fault, HungDisk(..) | SlowDisk(..) | MtuBlackHole(_))
}

/// No write fails unless it `may_fail`, and none is failed by a refusal: etcd would let it wait.
pub(super) fn check_writes(
    client: &GoClient,
    fault_began_at: Duration,
    may_fail: impl Fn(&FailedWrite) -> bool,
) -> Result<(), String> {
    trace::count(format!("rule {SINGLE_ENDPOINT_RULE}"));
    for write in client.failed_writes() {
        if write.was_refused || !may_fail(&write) {
            return Err(describe("a client with one endpoint", &write, fault_began_at));
        }
    }
    Ok(())
}

pub(super) fn check_lease(server: MachineId, client: &GoClient) -> Result<(), String> {
    trace::count(format!("rule {KEPT_LEASE_RULE}"));
    if let Some(loss) = client.lease_loss() {
        return Err(format!("the client of server {server} has lost its lease: {loss}"));
    }
    Ok(())
}
