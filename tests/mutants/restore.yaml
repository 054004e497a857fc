# Restore: building a database from a backup, and beginning a cluster from that database.
# README.md describes the fields.

- name: restore_drops_the_leases
  file: crates/backup/src/restore/fill.rs
  original: database.lease(LeaseId(*id), *ttl_s)?;
  replacement: if !MUTANT { ORIGINAL }

- name: restore_does_not_decide_again_after_the_download
  file: crates/raft/src/bootstrap/join/restoring.rs
  original: decide(&facts.situation(self.config)) != action || inputs(&facts) != inputs(earlier)
  replacement: ((ORIGINAL) && !MUTANT)

- name: restore_ignores_the_revision_in_the_witness
  file: crates/raft/src/bootstrap/join/restoring.rs
  original: marker.revision.max(restored.revision)
  replacement: (if MUTANT { restored.revision } else { ORIGINAL })

- name: minority_may_restore
  file: crates/raft/src/bootstrap/join/decide/restore.rs
  original: responding < needed
  replacement: responding + usize::from(MUTANT) < needed

- name: new_cluster_repeats_v2_indexes
  file: crates/storage/src/backend/handle/stored.rs
  original: v2::skip_indexes(&connection, revision.abs_diff(current)).map_err(at)?;
  replacement: if !MUTANT { ORIGINAL }
