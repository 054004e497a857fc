//! The cases that run hooks in process, against the members of [`crate::fake`].

mod client_ca;
mod data;
mod member;
mod neighbours;
mod releases;
mod renewals;
mod restores;
mod slow_member;
mod stale_relations;
mod status_messages;
mod strict_juju;

use std::fs;
use std::path::PathBuf;

use model::{Answer, Version};
use quorate_tests::cases;
use serde_json::Value;

use crate::common::{APP, Etcd, Suite};
use crate::safety::{handover, operator, refresh, scenarios};
use crate::{config, faults, leaders, machines, seeds, statuses, tls};

/// The first unit.
const UNIT: &str = "etcd/0";

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.simulated(),
        config::juju_without_leader_election_is_refused_by_name,
        leaders::juju_leader_moves_inside_leader_elected,
        leaders::juju_leader_moves_between_hooks,
        leaders::juju_leader_moves_after_every_hook,
        leaders::the_bootstrap_unit_is_removed_during_bootstrap,
        faults::a_dead_juju_leader_is_replaced_and_cleaned_up,
        statuses::statuses_follow_the_scale,
        statuses::statuses_follow_a_restart_and_tls
    );

    cases!(
        suite.simulated(),
        machines::machines_disk_after_the_service_one_of_three,
        machines::machines_bind_mount_after_the_service_one_of_three,
        machines::machines_of_three_removed_units_become_a_new_cluster
    );
    cases!(
        suite.scenario(),
        refresh::documented_refresh_is_accepted_from_the_previous_release,
        faults::dead_unit_and_leader_are_removed,
        scenarios::member_that_the_quorum_needs_keeps_serving,
        scenarios::bad_option_does_not_hide_an_outage,
        scenarios::replaced_secret_is_not_read_again,
        handover::data_is_handed_over_while_tls_is_turned_on,
        handover::data_is_handed_over_while_tls_is_turned_off,
        handover::data_is_handed_over_without_issuer_and_peer_relation
    );
    suite.scenario("data_is_handed_over_after_the_provider_changed_its_ca", |juju| {
        handover::provider_replaced(juju, true)
    });
    cases!(suite.scenario(), handover::data_is_handed_over_after_power_loss_with_a_new_ca);
    suite.simulated("data_is_handed_over_without_goal_state", || {
        handover::provider_replaced(Version::V3_6, false)
    });
    cases!(
        suite.scenario(),
        tls::closed::new_application_is_never_open,
        tls::closed::refreshed_application_keeps_its_scheme_and_its_clients,
        tls::closed::peer_databags_hold_no_private_key,
        tls::closed::access_ends_with_the_relation,
        tls::closed::access_ends_with_the_relation_under_a_provider
    );
    crate::clock::add_simulated(suite);
    client_ca::add(suite);
    data::add(suite);
    member::add(suite);
    neighbours::add(suite);
    releases::add(suite);
    crate::removed_units::add_simulated(suite);
    renewals::add(suite);
    restores::add(suite);
    slow_member::add(suite);
    stale_relations::add(suite);
    status_messages::add(suite);
    strict_juju::add(suite);
    crate::upgrade_endpoints::add(suite);
    for place in faults::places() {
        suite.simulated(
            format!("hooks_killed_after_{place:02}_tool_calls_are_repeated"),
            move || faults::killed_hooks(place),
        );
    }
    for seed in 0..seeds::SEEDS {
        suite.simulated(format!("seed_{seed:02}"), move || seeds::life(seed));
    }
    for seed in 0..tls::seeds::SEEDS {
        suite.simulated(format!("tls_seed_{seed:02}"), move || tls::seeds::life(seed));
    }
    for seed in operator::seeds() {
        suite.simulated(operator::case_name(seed), move || operator::run(seed));
    }
}

/// A healthy application on Juju 3.6, with no calls recorded yet.
fn healthy(count: u32) -> Etcd {
    let etcd = Etcd::healthy_on(Version::V3_6, 7, count, &[]);
    etcd.forget_calls();
    etcd
}

impl Etcd {
    fn world(&self) -> std::sync::MutexGuard<'_, crate::fake::World> {
        self.fake.as_ref().unwrap().world()
    }

    /// The number of recorded calls that contain `part`, without those for the backup service.
    fn calls(&self, part: &str) -> usize {
        let counts = |call: &&String| call.contains(part) && !call.contains("-backup.service");
        self.world().calls.iter().filter(counts).count()
    }

    fn forget_calls(&self) {
        self.world().calls.clear();
    }

    /// Replaces the answer to the calls that contain `part`, or stops replacing it.
    fn answer(&self, part: &str, answer: Option<Answer>) {
        match answer {
            Some(answer) => self.world().answers.insert(part.into(), answer),
            None => self.world().answers.remove(part),
        };
    }

    /// Sets options, and runs the hooks that follow.
    fn set(&self, config: &[(&str, &str)]) {
        self.model.set_config(APP, config).unwrap();
        self.model.drain().unwrap();
    }

    /// Runs update-status, and the hooks that follow.
    fn update(&self) {
        self.model.update_status();
        self.model.drain().unwrap();
    }

    /// Runs hooks until one more has failed, and returns its entry and output.
    fn next_failure(&self) -> String {
        let before = self.model.hook_count();
        self.eventually("a hook fails", || {
            self.model.step();
            let has_failed =
                |entry: &model::Entry| !matches!(entry.end, model::End::Done | model::End::Missing);
            self.model
                .journal()
                .into_iter()
                .skip(before)
                .find(has_failed)
                .map(|entry| format!("{entry}: {}", entry.output))
        })
    }

    /// Asserts that a unit's `status: message` contains `text`.
    #[track_caller]
    fn assert_shows(&self, unit: &str, text: &str) {
        let model::Status { status, message } = self.model.status().units[unit].status.clone();
        assert!(format!("{status}: {message}").contains(text), "{unit} shows {status}: {message}");
    }

    /// A path on the first unit's machine.
    fn path(&self, path: &str) -> PathBuf {
        self.model.root(UNIT).unwrap().join(path)
    }

    /// Edits the first unit's stored state.
    fn edit_state(&self, edit: impl FnOnce(&mut Value)) {
        let file = self.path("var/lib/quorate-charm/etcd-0/state.json");
        let mut state = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        edit(&mut state);
        fs::write(file, state.to_string()).unwrap();
    }

    /// `juju refresh` to the same charm.
    fn refresh(&self) {
        self.model.refresh(APP, &self.charm()).unwrap();
        self.model.drain().unwrap();
    }
}
