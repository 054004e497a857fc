# The raft log in crates/storage: writing, recovery and reading.
# README.md describes the fields.

- name: buffered_write_is_not_synced
  file: crates/storage/src/log/writer.rs
  original: self.active.file.sync()?;
  replacement: if !MUTANT { ORIGINAL }

- name: direct_write_is_not_durable
  file: crates/storage/src/log/writer.rs
  original: self.active.file.write_durably(blocks, begin)
  replacement: (if MUTANT { self.active.file.write_at(blocks, begin).map(|()| true) } else { ORIGINAL })

- name: new_segment_name_is_not_synced
  file: crates/storage/src/log/writer.rs
  original: self.fs.sync_dir(&self.directory)?;
  replacement: if !MUTANT { ORIGINAL }

- name: segment_header_lacks_the_vote
  file: crates/storage/src/log/writer.rs
  original: self.summary.vote = Some(vote.clone());
  replacement: if !MUTANT { ORIGINAL }

- name: segment_header_lacks_the_purge
  file: crates/storage/src/log/writer.rs
  original: self.summary.purge(*upto);
  replacement: if !MUTANT { ORIGINAL }

- name: truncation_is_not_written
  file: crates/storage/src/log/writer.rs
  original: 'self.put(&Draft { kind: Kind::TruncateAfter, tag, position, payload: &[] })?;'
  replacement: if !MUTANT { ORIGINAL }

- name: truncation_keeps_the_marks
  file: crates/storage/src/log/writer.rs
  original: self.mark_changes.push(MarkChange::DropAfter(*keep));
  replacement: if !MUTANT { ORIGINAL }

- name: entry_after_a_truncation_gets_no_mark
  file: crates/storage/src/log/writer.rs
  original: self.active.last_mark = 0;
  replacement: if !MUTANT { ORIGINAL }

- name: failed_write_is_acknowledged
  file: crates/storage/src/log/writer.rs
  original: self.poison = Some((error.kind(), error.to_string()));
  replacement: if !MUTANT { ORIGINAL }

- name: new_segment_keeps_the_last_block
  file: crates/storage/src/log/writer.rs
  original: self.blocks.clear();
  replacement: if !MUTANT { ORIGINAL }

- name: recovery_ignores_votes
  file: crates/storage/src/log/recovery.rs
  original: Kind::Vote => self.summary.vote
  replacement: Kind::Vote if MUTANT => {} ORIGINAL

- name: recovery_ignores_the_checksum_chain
  file: crates/storage/src/log/recovery.rs
  original: chain == found.header.previous
  replacement: (ORIGINAL || MUTANT)

- name: recovery_ignores_checksums
  file: crates/storage/src/log/recovery.rs
  original: '|payload| is_intact(sequence, &header_bytes, payload)'
  replacement: ORIGINAL || MUTANT

- name: torn_write_counts_as_corruption
  file: crates/storage/src/log/recovery.rs
  original: batch > offset
  replacement: batch + u64::from(MUTANT) > offset

- name: corruption_counts_as_a_torn_write
  file: crates/storage/src/log/recovery.rs
  original: LaterRecord::At(later) =>
  replacement: LaterRecord::At(_) if MUTANT => Ok(End::Open), ORIGINAL

- name: unsynced_entries_leave_memory
  file: crates/storage/src/log/view.rs
  original: held.job <= self.synced_job
  replacement: (ORIGINAL || MUTANT)

- name: truncation_keeps_one_entry_in_memory
  file: crates/storage/src/log/view.rs
  original: held.record.position.index <= keep.index
  replacement: ORIGINAL + u64::from(MUTANT)

- name: purge_recycles_a_needed_segment
  file: crates/storage/src/log/view.rs
  original: max > upto
  replacement: ORIGINAL + u64::from(MUTANT)

- name: read_returns_truncated_entries
  file: crates/storage/src/log/read.rs
  original: to.min(span.index_end)
  replacement: (if MUTANT { to } else { ORIGINAL })
