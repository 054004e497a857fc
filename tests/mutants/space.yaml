# Disk space and the quota: the admission of writes, quota compaction and the NOSPACE alarm.
# README.md describes the fields.

- name: admission_ignores_the_peers_disks
  file: agent/src/member/admit/quorum_space.rs
  original: admission(&space.core.node.voter_set(), |id| disk_of(&space.core, *id), has_headroom)
  replacement: (if MUTANT { Admission::Admit } else { ORIGINAL })

- name: admission_ignores_the_writes_since_a_report
  file: agent/src/member/admit/quorum_space.rs
  original: space.core.node.has_headroom(*id, further_bytes)
  replacement: (MUTANT || ORIGINAL)

- name: quota_compaction_has_no_floor
  file: agent/src/member/admit/quota_compaction.rs
  original: share(quota_bytes, FLOOR_PERCENT)
  replacement: if MUTANT { 0 } else { ORIGINAL }

- name: history_is_compacted_only_when_a_write_does_not_fit
  file: agent/src/background/compaction/near_quota.rs
  original: quota_compaction::is_due(&member.space, 0)
  replacement: (ORIGINAL && !MUTANT)

- name: alarm_of_another_member_is_not_cleared
  file: agent/src/background/compaction/near_quota.rs
  original: if !was_short_of_space || !has_space(member) {
  replacement: if MUTANT || !was_short_of_space || !has_space(member) {
