//! Third-party programs with the settings of `docs/guide/programs.md`. They all share one cluster, to keep the suite short.

mod coredns;
mod etcdctl;
mod events;
mod guide;
mod operation;
mod patroni;
mod tools;
mod traefik;
mod vault;
mod workload;

use quorate_tests::{Server, Suite, cases};

pub fn add(suite: &mut Suite) {
    let skip = tools::missing().or_else(patroni::lacks_namespaces);
    cases!(suite.on_ours(skip.clone()), events::programs_start_on_a_new_cluster);
    let no_etcd = Server::references().is_empty().then(|| "no real etcd installed".to_owned());
    cases!(
        suite.on_ours(skip.or(no_etcd)),
        events::programs_survive_migration_rolling_restart_and_killed_leaders
    );
    cases!(suite.blocking_case(None), guide::guide_names_the_tested_versions);
}
