//! The guide to two rooms and a distant replica, on hosts.

use quorate_tests::{Recipes, Suite, cases};

use crate::installed::guides::{assert_has, voters};
use crate::installed::hosts::{HOSTS, TOOLS};
use crate::installed::lab::{Lab, missing_hosts};

pub fn add(suite: &mut Suite) {
    cases!(suite.case(missing_hosts()), guide_for_sites_runs_as_printed_on_hosts);
}

async fn guide_for_sites_runs_as_printed_on_hosts() {
    let (mut guide, lab) = (Recipes::of("sites"), Lab::start(&HOSTS).await);
    lab.run(&format!("{TOOLS}; cp target/release-archive/*.deb ."));
    assert_has(&lab.run(&guide.take("Set up")), &["east", "office", "replica", "tiebreaker"]);
    lab.until("quoratectl cluster status | grep '10.0.0.1 .*leader'").await;
    assert!(!lab.run("cat tls/root.env; as_root member list").contains("10.0.0.3:2379"));
    assert_has(&lab.run("quoratectl cluster up"), &["Nothing to change"]);

    let drill = guide.take("Lose one site");
    for host in 1..=4 {
        lab.run(&format!("unplug {host}"));
        assert_has(&lab.until(&drill).await, &["drill\nok"]);
        lab.run(&format!("plug_in {host}; eventually cluster status"));
    }

    // The replica and the second room swap their roles, and swap them back.
    let (before, planned) = (voters(&lab).unwrap(), guide.take("Move to the replica"));
    lab.run("cp cluster.yaml first.yaml; sed -i 's/, replica: true//; s/west/west, replica: true/' cluster.yaml");
    lab.run(&format!("{planned}\nquoratectl cluster status | grep '10.0.0.2 .*replica'"));
    assert_ne!(voters(&lab).unwrap(), before);
    lab.run(&format!("cp first.yaml cluster.yaml\n{planned}"));
    assert_eq!(voters(&lab).unwrap(), before, "the members keep their IDs");

    lab.run_as_root(
        "ETCDCTL_ENDPOINTS=https://10.0.0.4:2379 quoratectl put last kept; unplug 1 2 3",
    );
    lab.run(&guide.take("Continue on the replica"));
    assert_eq!(voters(&lab).unwrap().len(), 3);
    assert_eq!(lab.run_as_root("quoratectl get last"), "last\nkept\n");
}
