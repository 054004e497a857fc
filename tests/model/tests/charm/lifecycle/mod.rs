//! The lifecycles that an operator drives with the `juju` client. They run on the stand-in, or with
//! `cargo xtask test --juju` on a real controller. Only [`cloud`] knows the difference.

mod closed;
mod cloud;
mod lost_unit;
mod refresh;
mod workstation;

pub use self::workstation::{CHARM, Workstation};
use quorate_tests::cases;

use crate::common::Suite;
use crate::{readme, sites};

pub fn add(suite: &mut Suite<'_>) {
    let etcdctl = quorate_tests::etcdctl().ok_or_else(|| "no etcdctl on this machine".to_owned());
    cases!(suite.case(), closed::readme_deploys_a_closed_application);
    cases!(suite.case_with(etcdctl), readme::guide_juju_commands_run_as_printed);
    cases!(
        suite.case(),
        readme::guide_for_recovery_runs_as_printed,
        lost_unit::a_dead_raft_leader_is_replaced_and_cleaned_up
    );
    let zones = if cloud::is_real() { Err("needs the guide's zones".to_owned()) } else { Ok(()) };
    cases!(suite.case_with(zones), sites::guide_for_sites_runs_as_printed_with_juju);
    for (name, juju, variable) in cloud::refreshes() {
        let charm = std::env::var(variable).map_err(|_| {
            format!("needs a released charm in {variable}: run `cargo xtask test --all`")
        });
        let earlier = charm.clone();
        suite.case_with(format!("refresh_without_options_from_{name}"), charm.clone(), move || {
            refresh::without_options(*juju, earlier.unwrap().as_ref());
        });
        suite.case_with(format!("refresh_from_{name}"), charm.clone(), move || {
            refresh::under_writes(*juju, charm.unwrap().as_ref());
        });
    }
}
