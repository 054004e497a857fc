# The suites that start processes, and their tiers. In-process tests always run and are not listed.
#
# quick: the cases that `cargo xtask test` runs. A name may end in `*`. They may need only etcd, etcdctl and iproute2.
# needs: what the whole suite needs besides, installed or built when it runs (`Need` in xtask/src/test/plan.rs).
# paths: `.ci/run` runs the whole suite if a file below one of these has changed.

access:
  quick: [every_*, ours::member_admits_only_permitted_callers]
  paths: [tests/tests/access, agent/src/member/identify/auth, agent/src/routes, agent/src/roles, crates/store/src/model/auth, crates/store/src/state/auth]
admin:
  quick: [ours::a_lone_member_is_ready_and_leads, ours::three_members_report_live_and_unreachable_peers]
  paths: [tests/tests/admin, agent/src/admin, agent/src/process, crates/health, crates/json-types]
backup:
  quick: [ours::users_and_passwords_are_in_incremental_backups]
  needs: [age, minio, strace]
  paths: [ctl/tests/backup, ctl/src/data/backup, crates/backup]
bootstrap:
  quick: [ours::a_member_that_never_caught_up_serves_nothing, ours::data_dir_of_another_member_is_rejected_naming_both]
  paths: [tests/tests/bootstrap, agent/src/roles/member, crates/raft/src/bootstrap]
command_line:
  quick: [ours::config_file_has_the_same_effect_as_in_etcd]
  paths: [tests/tests/command_line, agent/src/main.rs, agent/src/cli, agent/src/config]
differential:
  quick: [ours::seed_001]
  paths: [tests/tests/differential, agent/src/services, crates/store]
discovery:
  quick: [ours::members_bootstrap_through_our_discovery_service]
  paths: [tests/tests/discovery, agent/src/roles/discovery, agent/src/roles/discovery_token.rs]
docker:
  needs: [image]
  paths: [tests/tests/docker, deploy/Dockerfile, deploy/compose.yaml, deploy/image, crates/json-types, xtask/src/image, docs/guide/docker.md]
etcdctl:
  quick: [keys_are_printed_alike]
  paths: [ctl/tests/etcdctl, ctl/src, crates/client]
faults:
  quick: [ours::a_killed_leader_is_replaced, ours::all_members_killed_at_once_come_back]
  paths: [tests/tests/faults, tests/src, crates/raft, crates/storage, crates/host]
gateway:
  quick: [ours::as_etcd::keys]
  paths: [tests/tests/gateway, agent/src/routes/json]
installed:
  needs: [package, systemd, minio, age, shellcheck, newest-release]
  paths: [tests/tests/installed, ctl/src/deploy/hosts, ctl/src/deploy/tls, xtask/src/release, deploy/debian, deploy/quorate.service, deploy/quorate-backup.service, deploy/quorate.yaml, README.md, docs/guide, tests/guide.txt]
lint:
  quick: [a_linter_that_cannot_be_installed_is_an_error]
  needs: [linters]
  paths: [xtask/tests/lint, xtask/src/lint, xtask/src/reference.rs, xtask/python]
manifests:
  needs: [helm, kubectl, schemas]
  paths: [tests/tests/manifests, deploy/helm, deploy/kubernetes]
migrate:
  quick: [ours::v2_keys_and_users_move_to_ours]
  needs: [etcd-3.5]
  paths: [tests/tests/migrate, ctl/src/data/migrate]
observing:
  quick: [ours::every_log_line_is_json_with_zaps_keys]
  needs: [browser]
  paths: [tests/tests/observing, agent/src/logging, agent/src/metrics, agent/src/routes/http]
operations:
  quick: [ours::a_restored_revision_can_be_raised, ours::a_corrupt_member_does_not_start_with_the_initial_check]
  paths: [tests/tests/operations, agent/src/background, agent/src/services/maintenance, crates/backup, crates/bolt, crates/storage]
programs:
  needs: [programs]
  paths: [tests/tests/programs, docs/guide/programs.md, agent/src/roles/member/importing.rs, agent/src/routes/json, crates/transport]
proxies:
  quick: [ours::grpc_proxy_forwards_calls]
  paths: [tests/tests/proxies, agent/src/roles/proxy]
recover:
  quick: [ours::force_new_cluster_is_refused_while_other_members_run]
  paths: [tests/tests/recover, agent/src/roles/recover, crates/raft/src/bootstrap, crates/raft/src/membership]
releases:
  quick: [ours::data_of_release_*, ours::backups_of_release_*, ours::released_*, released_*]
  needs: [newest-release]
  paths: [tests/tests/releases, tests/stored, agent/src/member, agent/src/routes/peer.rs, crates/raft, crates/storage, crates/store, Cargo.lock]
scenarios:
  quick: [every_row_has_a_test_or_a_reason, history_check_detects_violations, row_13::a_wrong_disk_is_refused_untouched]
  needs: [faketime, helm, kubectl, strace]
  paths: [tests/tests/scenarios, agent/src/roles/boot, crates/raft/src/bootstrap, crates/raft/src/membership, deploy/helm, deploy/kubernetes]
scripts:
  quick: [ours::put, ours::get, ours::txn, ours::watch, ours::lease, ours::members_three]
  paths: [tests/tests/scripts, tests/src, tests/scripts, agent/src/member, agent/src/services]
simulator:
  quick: [script::row_*, script::random_meeting, seed_2, seed_4, rows_marked_as_simulated_have_a_script]
  paths: [tests/sim, agent/src/background, agent/src/member, crates/host, crates/raft, crates/storage]
tls:
  quick: [ours::etcdctl_uses_members_with_tls]
  paths: [tests/tests/tls, crates/tls, crates/transport]
v2:
  quick: [ours::etcdctl_v2_output_matches_etcd]
  paths: [tests/tests/v2, agent/src/routes/v2, agent/src/services/v2, crates/store/src/model/v2, crates/store/src/state/v2, crates/store/src/v2]
web:
  quick: [ours::health_is_true_and_get_only, ours::metrics_have_etcds_names]
  paths: [tests/tests/web, agent/src/routes/http]
wire:
  quick: ["ours::kv::*", "ours::txn::*"]
  paths: [tests/tests/wire, tests/src, agent/src/member, agent/src/routes, agent/src/services, crates/api, crates/store, crates/transport]

charm_auth:
  quick: [without_tls_backups_and_actions_work]
  needs: [requirer-library]
  paths: &charm [tests/model, agent/src/admin, deploy/quorate.service.in, xtask/src/charm, hooks, actions, crates/json-types, crates/juju, crates/release, metadata.yaml, config.yaml, actions.yaml]
charm_certificates:
  quick: [own_ca_from_deployment]
  paths: *charm
charm_cluster:
  quick: [the_juju_leader_is_removed]
  paths: *charm
charm_lifecycle:
  quick: [readme_deploys_a_closed_application]
  needs: [newest-release]
  paths: *charm
charm_operator:
  quick: [actions_reject_undeclared_parameters]
  needs: [minio, packed-charm]
  paths: *charm
charm_safety:
  quick: [fault_db_follows_its_space_binding_juju_3_order_00]
  paths: *charm
charm_simulated:
  quick: ["*"]
  paths: *charm
