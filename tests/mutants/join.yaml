# The join decision: whether a data directory resumes, joins, bootstraps or waits.
# README.md describes the fields.

- name: rolled_back_member_resumes_without_a_quorum
  file: crates/raft/src/bootstrap/join/decide/used.rs
  original: JoinAction::Wait(rollback_notice)
  replacement: if MUTANT { JoinAction::Resume } else { ORIGINAL }

- name: one_lagging_peer_lets_an_initial_member_bootstrap_again
  file: crates/raft/src/bootstrap/join/decide.rs
  original: now.answers.iter().any(knows_better)
  replacement: (ORIGINAL && !MUTANT)

- name: cluster_is_recreated_while_a_member_is_silent
  file: crates/raft/src/bootstrap/join/decide/empty_directory.rs
  original: absent_holder(now, boot, marker, is_forced)
  replacement: ORIGINAL.filter(|_| !MUTANT)

- name: empty_directory_joins_a_superseded_cluster
  file: crates/raft/src/bootstrap/join/decide.rs
  original: clusters.retain(|cluster| !now.is_over(*cluster));
  replacement: if !MUTANT { ORIGINAL }
