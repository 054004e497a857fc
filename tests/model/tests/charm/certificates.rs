//! TLS in the charm, with the application's own CA and with providers of both interface versions. TLS is enabled,
//! disabled and rotated while a client writes. Runs real hooks, members and etcdctl in the Juju simulator.

use crate::common::Suite;
use crate::tls;
use crate::tls::{credentials, own, provided, proxied, running_cluster, seeds};

pub fn add(suite: &mut Suite<'_>) {
    suite.case("own_ca_from_deployment", own::from_the_first_day);
    suite.case("own_ca_on_juju_2_9_without_secrets", own::without_secrets);
    suite.case("own_ca_scale_1_3_2", own::scale);
    suite.case("own_ca_is_rotated_while_the_juju_leader_moves_and_dies", own::replaced);
    suite.case(
        "running_cluster_turns_tls_on_and_off_and_refuses_no_write",
        running_cluster::on_and_off,
    );
    suite.case(
        "running_cluster_turns_tls_on_after_units_were_removed",
        running_cluster::after_removals,
    );
    suite.case("running_cluster_renews_certificates_without_a_restart", running_cluster::renewed);
    suite.case("provider_that_signs_is_related_rotates_and_is_removed", provided::version_1);
    suite.case("provider_change_is_published_to_clients_before_it_is_used", provided::told_first);
    suite.case("provider_that_signs_rsa_only_says_what_it_refuses", provided::vault);
    suite.case("provider_that_generates_keys_serves_from_deployment", provided::version_0);
    suite.case("provider_replaces_the_own_ca_until_it_is_removed", provided::takes_over);
    suite.case("provider_that_never_responds_is_awaited_until_it_is_removed", provided::silent);
    suite.case("client_ca_is_separate_from_the_peer_ca", tls::client_ca::under_writes);
    suite.fault("relations_removed_by_force_fail_no_hook", provided::removed_by_force);
    suite.fault("tls_stays_on_without_the_leader", |juju| provided::leader_removed(juju, "false"));
    suite.fault("dying_leader_creates_no_secret", |juju| provided::leader_removed(juju, "true"));
    suite.on_both_jujus("extra_sans_with_the_own_ca", |juju| {
        tls::extra_sans::for_a_load_balancer(juju, None);
    });
    suite.on_both_jujus("extra_sans_with_a_provider_that_signs", |juju| {
        tls::extra_sans::for_a_load_balancer(juju, Some(crate::common::Generation::One));
    });
    suite.extended("extra_sans_with_a_provider_that_generates_keys", || {
        tls::extra_sans::for_a_load_balancer(
            model::Version::V3_6,
            Some(crate::common::Generation::Zero),
        );
    });
    suite.case("credentials_of_each_relation_and_of_the_operator_work", credentials::work);
    suite.case("credentials_are_required_with_client_cert_auth", credentials::demanded);
    suite.case("credentials_without_tls_are_refused_with_what_to_do", credentials::without_tls);
    suite.case_with("proxy_of_real_etcd_serves", proxied::server(), proxied::serves);
    suite.case("seed_00", || seeds::life(0));
}
