//! Runs the Docker image with the commands that people use for etcd's images. Only container names, tags and host ports
//! differ, so that the user's own containers and images are never touched.

mod clusters;
mod guide;
mod host;
mod image;
mod kubeadm;
mod single;

use quorate_tests::{Suite, cases};

pub fn add(suite: &mut Suite) {
    let skip = host::cannot_run();
    let no_compose = || host::compose().is_none().then(|| "no Docker Compose".to_owned());
    cases!(
        suite.case(skip.clone()),
        single::one_member_is_saved_destroyed_and_restored,
        kubeadm::kubeadms_static_pod_runs_unchanged,
        image::a_member_runs_as_the_owner_of_its_data,
        image::every_program_name_works_and_health_needs_a_quorum,
        image::a_replica_is_healthy_while_its_cluster_has_a_quorum,
        image::dockerfile_and_image_archive_have_the_same_settings,
        clusters::three_members_rejoin_with_the_same_command
    );
    let skip = skip.or_else(no_compose);
    cases!(suite.case(skip.clone()), clusters::three_members_of_compose_replace_one);
    cases!(suite.case(skip), guide::guide_runs_as_printed);
}
