//! A unit whose machine never returns.

use model::Version;

use super::{CHARM, Workstation};

/// The raft leader's machine loses power. Another member takes over, and the dead one stays a member until the
/// operator removes its unit. A new unit then gets all data.
pub fn a_dead_raft_leader_is_replaced_and_cleaned_up() {
    let juju = Workstation::new(Version::V3_6, 31);
    juju.run(&format!("juju deploy {CHARM} etcd -n 3\njuju status"));
    let store = juju.store();
    store.put("before", "kept");
    let (mut units, mut leader) = (Vec::from_iter(juju.units().into_keys()), None);
    juju.settle("a member is the raft leader", || {
        leader = units.iter().position(|unit| juju.admin(unit, "status")["is_leader"] == true);
        leader.is_some()
    });
    let dead = units.remove(leader.unwrap());
    juju.power_off(&dead);
    store.put("during", "taken");
    juju.settle("the others are active, and report the loss", || {
        let status = juju.units();
        let shown = || units.iter().map(|unit| &status[unit]["workload-status"]);
        shown().all(|shown| shown["current"] == "active")
            && shown().any(|shown| shown["message"].to_string().contains(&dead))
    });
    assert_eq!(juju.admin(&units[0], "status")["members"].as_array().unwrap().len(), 3);

    juju.run(&format!(
        "juju remove-unit {dead} --force\njuju status\njuju add-unit etcd\njuju status"
    ));
    assert_eq!(juju.store().get_everywhere("before"), vec![Some("kept".to_owned()); 3]);
    assert_eq!(juju.store().get_everywhere("during"), vec![Some("taken".to_owned()); 3]);
}
