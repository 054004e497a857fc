//! TLS under the charm: with the application's own authority and with providers of both generations,
//! turned on, off and rotated while a client writes. Real hooks, members and etcdctl in a stand-in
//! for Juju.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

#[allow(dead_code, unused_imports, reason = "each suite takes from it what it needs")]
mod common;
mod tls;

use std::process::ExitCode;

use common::{Suite, is_extended};
use tls::{credentials, living, own, provided, proxied, seeds};

fn main() -> ExitCode {
    let mut suite = Suite::new();
    suite.case("own_authority_from_the_first_day", own::from_the_first_day);
    suite.case("own_authority_on_juju_2_9_without_secrets", own::without_secrets);
    suite.case("own_authority_scale_1_3_2", own::scale);
    suite.case("own_authority_replaced_while_the_juju_leader_moves_and_dies", own::replaced);
    suite.case("living_cluster_turns_tls_on_and_off_and_refuses_no_write", living::on_and_off);
    suite.case("living_cluster_turns_tls_on_after_units_were_removed", living::after_removals);
    suite.case("living_cluster_renews_certificates_without_a_restart", living::renewed);
    suite.case("provider_that_signs_is_related_rotates_and_goes", provided::version_1);
    suite.case("provider_change_is_told_to_clients_before_it_is_used", provided::told_first);
    suite.case("provider_that_signs_rsa_only_says_what_it_refuses", provided::vault);
    suite.case("provider_that_makes_keys_serves_from_the_first_day", provided::version_0);
    suite.case("provider_takes_over_from_the_own_authority_and_gives_back", provided::takes_over);
    suite.case("provider_that_never_answers_is_waited_for_and_let_go", provided::silent);
    suite.case("relations_removed_by_force_fail_no_hook", provided::removed_by_force);
    for juju in [model::Version::V3_6, model::Version::V4_0] {
        for tls in ["false", "true"] {
            let name = format!("provider_stays_when_the_leader_goes_juju_{}_tls_{tls}", juju.major);
            suite.case(name, move || provided::leader_removed(juju, tls));
        }
    }
    suite.case("credentials_of_each_relation_and_of_the_operator_work", credentials::work);
    suite.case("credentials_are_demanded_when_told_so", credentials::demanded);
    suite.case("credentials_without_tls_are_refused_with_what_to_do", credentials::without_tls);
    suite.case_with("proxy_of_real_etcd_serves", proxied::server(), proxied::serves);
    let seeds = if is_extended() { seeds::SEEDS_EXTENDED } else { seeds::SEEDS };
    for seed in 0..seeds {
        suite.case(format!("seed_{seed:02}"), move || seeds::life(seed));
    }
    suite.main()
}
