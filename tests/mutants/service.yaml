# Partial failures: health checks, the status verdict, shedding clients, and dead connections.
# README.md describes the fields.

- name: readiness_commits_nothing
  file: crates/raft/src/consensus/service/checks.rs
  original: if self.service.verdict.lock().do_stalled_logs_block_commits {
  replacement: if MUTANT { return Ok(()); } ORIGINAL

- name: readiness_ignores_the_disks
  file: agent/src/member/admit/readiness.rs
  original: if condition.is_log_stalled {
  replacement: if MUTANT { return None; } ORIGINAL

- name: stalled_disk_is_not_noticed
  file: crates/raft/src/model/condition/judge.rs
  original: self.log.time() >= self.limits.stalled_after
  replacement: (ORIGINAL && !MUTANT)

- name: impaired_voter_is_no_finding
  file: agent/src/member/status/health/survey.rs
  original: impaired.extend(
  replacement: if MUTANT { return; } ORIGINAL

- name: impaired_voter_counts_for_a_removal
  file: crates/raft/src/membership/members.rs
  original: "&& is_sound(**id)"
  replacement: "&& (MUTANT || is_sound(**id))"

- name: shedding_voter_counts_for_a_removal
  file: crates/raft/src/consensus/service/checks.rs
  original: condition.is_lagging = true;
  replacement: condition.is_lagging = !MUTANT;

- name: sick_member_keeps_its_clients
  file: crates/raft/src/model/condition/judge.rs
  original: if !self.may_shed {
  replacement: if MUTANT || !self.may_shed {

- name: member_sheds_although_no_other_serves
  file: crates/raft/src/model/condition/judge.rs
  original: if sample.peers.iter().any(serves) {
  replacement: if MUTANT || sample.peers.iter().any(serves) {

- name: leader_ignores_its_commits
  file: crates/raft/src/model/condition/judge.rs
  original: blocks_entries || blocks_writes
  replacement: (ORIGINAL) && !MUTANT

- name: quiet_connection_is_trusted
  file: crates/raft/src/peer/path.rs
  original: state.is_dead(peer_alive_at, patience)
  replacement: (!MUTANT && ORIGINAL)
