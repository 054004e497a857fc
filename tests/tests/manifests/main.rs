//! deploy/kubernetes as kustomize renders it: against the schemas of Kubernetes, and by our own rules.

mod rendered;
mod rules;
mod schemas;

use std::process::ExitCode;

use quorate_tests::Suite;

use crate::rendered::{CLUSTERS, DISCOVERY, Rendered, kubectl};

fn main() -> ExitCode {
    let mut suite = Suite::new();
    let missing = |name| format!("no {name}; run `cargo xtask test`");
    let skip = kubectl().is_none().then(|| missing("kubectl"));
    for directory in CLUSTERS {
        suite.case(format!("{directory}::keeps_the_rules"), skip.clone(), async || {
            rules::of_cluster(&Rendered::new(directory));
        });
    }
    suite.case("discovery::keeps_the_rules", skip.clone(), async || {
        rules::of_discovery(&Rendered::new(DISCOVERY));
    });
    let skip =
        skip.or_else(|| schemas::validator().is_none().then(|| missing("kubernetes-validate")));
    suite.case("every_object_fits_kubernetes_1_28_to_1_37", skip, async || schemas::validate());
    suite.main()
}
