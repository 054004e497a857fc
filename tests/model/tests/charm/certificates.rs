//! TLS in the charm, with the application's own CA and with providers of both interface versions. TLS is enabled,
//! disabled and rotated while a client writes. Runs real hooks, members and etcdctl in the Juju simulator.

use quorate_tests::cases;

use crate::common::Suite;
use crate::tls;
use crate::tls::{credentials, own, provided, proxied, running_cluster, seeds};

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.case(),
        own::own_ca_from_deployment,
        own::own_ca_on_juju_2_9_without_secrets,
        own::own_ca_scale_1_3_2,
        own::own_ca_is_rotated_while_the_juju_leader_moves_and_dies,
        running_cluster::running_cluster_turns_tls_on_and_off_and_refuses_no_write,
        running_cluster::running_cluster_turns_tls_on_after_units_were_removed,
        running_cluster::running_cluster_renews_certificates_without_a_restart,
        provided::provider_that_signs_is_related_rotates_and_is_removed,
        provided::provider_change_is_published_to_clients_before_it_is_used,
        provided::provider_that_signs_rsa_only_says_what_it_refuses,
        provided::provider_that_generates_keys_serves_from_deployment,
        provided::provider_replaces_the_own_ca_until_it_is_removed,
        provided::provider_that_never_responds_is_awaited_until_it_is_removed,
        tls::client_ca::client_ca_is_separate_from_the_peer_ca
    );
    cases!(suite.fault(), provided::relations_removed_by_force_fail_no_hook);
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
    cases!(
        suite.case(),
        credentials::credentials_of_each_relation_and_of_the_operator_work,
        credentials::credentials_are_required_with_client_cert_auth,
        credentials::credentials_without_tls_are_refused_with_what_to_do
    );
    cases!(suite.on_both_jujus(), tls::closed::access_ends_with_the_relation);
    cases!(suite.case_with(proxied::server()), proxied::proxy_of_real_etcd_serves);
    crate::clock::add_real(suite);
    suite.case("seed_00", || seeds::life(0));
}
