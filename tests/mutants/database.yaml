# The database: the SQLite backend in crates/storage, and applying and loading in crates/store.
# README.md describes the fields.

- name: database_flush_is_not_synced
  file: crates/storage/src/backend/writer.rs
  original: fn sync(&mut self) -> Result<(), BackendError> {
  replacement: |-
    ORIGINAL
    if MUTANT {
        self.shared.progress.step();
        self.shared.state.lock().durable = self.committed;
        return Ok(());
    }

- name: compacted_revision_is_not_stored
  file: crates/storage/src/backend/transaction.rs
  original: Change::Compacted(revision) => {
  replacement: Change::Compacted(_) if MUTANT => Ok(()), ORIGINAL

- name: revoked_lease_stays_in_the_database
  file: crates/storage/src/backend/transaction.rs
  original: Change::LeaseRemoved(id) =>
  replacement: Change::LeaseRemoved(_) if MUTANT => Ok(()), ORIGINAL

- name: loaded_keys_are_not_attached_to_their_leases
  file: crates/store/src/state/loader.rs
  original: self.store.attach_leases();
  replacement: if !MUTANT { ORIGINAL }

- name: compaction_ignores_running_reads
  file: crates/store/src/state/compact.rs
  original: upto.min(self.compacted)
  replacement: (if MUTANT { self.compacted } else { ORIGINAL })

- name: loaded_compact_revision_is_one_too_low
  file: crates/store/src/state/loader.rs
  original: |-
    self.store.compacted = revision;
  replacement: |-
    if MUTANT && revision > 1 { self.store.compacted = revision - 1; } else { ORIGINAL }
