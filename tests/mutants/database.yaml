# The database: the SQLite backend in crates/storage, and applying and loading in crates/store.
# README.md describes the fields.

- name: database_flush_is_not_synced
  file: crates/storage/src/backend/writer.rs
  original: fn sync(&mut self) -> Result<(), BackendError> {
  replacement: |-
    ORIGINAL
    if MUTANT {
        self.shared.progress.step();
        self.shared.state.lock().durable = self.database.position;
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

- name: history_is_not_synced_before_its_catalogue
  file: crates/storage/src/history/file_writer.rs
  original: if !self.is_synced {
  replacement: if !self.is_synced && !MUTANT {

- name: dropped_history_file_is_removed_before_its_commit_is_durable
  file: crates/storage/src/history/directory.rs
  original: dropped.sequence <= self.durable_sequence
  replacement: (ORIGINAL || MUTANT)

- name: rows_marked_during_a_copy_come_back
  file: crates/storage/src/history/rewrite.rs
  original: copy.mark(revision);
  replacement: if !MUTANT { ORIGINAL }

- name: snapshot_reads_the_newest_history_in_place_of_its_commit
  file: crates/storage/src/backend/read/generation.rs
  original: self.history.reader_of(sequence)
  replacement: (if MUTANT { Some(self.history.reader()) } else { ORIGINAL })

- name: retried_commit_appends_its_rows_again
  file: crates/storage/src/backend/writer.rs
  original: appended = self.database.history.last_revision();
  replacement: if !MUTANT { ORIGINAL }

- name: history_accepts_a_revision_twice
  file: crates/storage/src/history/encoded.rs
  original: if revision <= last {
  replacement: if revision < last || (revision == last && !MUTANT) {

- name: history_file_names_are_not_synced
  file: crates/storage/src/history/directory.rs
  original: if self.has_unsynced_names {
  replacement: if self.has_unsynced_names && !MUTANT {

- name: history_is_written_after_a_failed_fsync
  file: crates/storage/src/history/writer/mod.rs
  original: self.failure = Some(error.to_string());
  replacement: if !MUTANT { ORIGINAL }

- name: dropped_history_file_is_removed_under_its_reader
  file: crates/storage/src/history/directory.rs
  original: Arc::strong_count(file) == 1
  replacement: (ORIGINAL || MUTANT)

- name: reader_is_ended_although_the_disk_has_space
  file: crates/storage/src/history/writer/cleaner.rs
  original: if mode == CleanerMode::LowSpace && self.end_slowest_reader() {
  replacement: if (mode == CleanerMode::LowSpace || MUTANT) && self.end_slowest_reader() {

- name: history_block_is_valid_at_any_offset
  file: crates/storage/src/history/block.rs
  original: "&offset.to_le_bytes()"
  replacement: "&(if MUTANT { 0 } else { offset }).to_le_bytes()"

- name: history_block_is_not_verified
  file: crates/storage/src/history/block.rs
  original: block[..LENGTH_AT] != checksum_at(block, number, offset).to_le_bytes()
  replacement: (ORIGINAL && !MUTANT)

- name: cleaner_waits_until_half_is_dead
  file: crates/storage/src/history/selection.rs
  original: dead_bytes * policy.dead_divisor
  replacement: (if MUTANT { dead_bytes * 2 } else { ORIGINAL })
