# Recovery from quorum loss: choosing the survivor, and building the new cluster from its data.
# README.md describes the fields.

- name: recovery_drops_entries_not_known_to_be_committed
  file: crates/raft/src/bootstrap/recovery/rebuild.rs
  original: let records = log.read(next, end, READ_BYTES_MAX)?;
  replacement: |-
    ORIGINAL
    let mut records = records;
    if MUTANT {
        let committed = log.state().committed.map_or(0, |position| position.index);
        records.retain(|record| record.position.index <= committed);
    }

- name: recovery_does_not_bump_the_revision
  file: crates/raft/src/bootstrap/recovery/rebuild.rs
  original: complete(&made, last, raised, self.quarantine)?;
  replacement: complete(&made, last, raised.filter(|_| !MUTANT), self.quarantine)?;

- name: recovery_does_not_supersede_the_old_cluster
  file: crates/raft/src/bootstrap/recovery/rebuild.rs
  original: known.lineage = known.lineage.after(self.identity.cluster_id, lost);
  replacement: if !MUTANT { ORIGINAL }

- name: recovered_cluster_is_not_quarantined
  file: crates/raft/src/bootstrap/recovery/rebuild.rs
  original: made.set_boot_record(BootRecord::Quarantine, &voters.to_string())?;
  replacement: if !MUTANT { ORIGINAL }

- name: recovery_plan_prefers_the_oldest_log
  file: crates/raft/src/bootstrap/recovery/plan.rs
  original: match ranks.max() {
  replacement: |-
    let chosen = if MUTANT { ranks.min() } else { ranks.max() };
    match chosen {

- name: recovery_disables_authentication
  file: crates/raft/src/bootstrap/recovery/rebuild.rs
  original: "self.supersede(&machine, End { last: machine.mark(), committed })?;"
  replacement: |-
    if MUTANT {
        let id = store::CommandId { member: MemberId(own), sequence: 0 };
        let disable = store::Command::new(id, store::Op::Auth(store::AuthOp::Disable));
        let log_id = log_id(self.last().term, self.last().index);
        let entry = Entry { log_id, payload: EntryPayload::Normal(disable) };
        machine.apply_all(stream::iter([Ok((entry, None))])).await?;
    }
    ORIGINAL

- name: revision_jump_does_not_mark_history_compacted
  file: crates/storage/src/backend/handle/stored.rs
  original: |-
    schema::set_meta(&connection, schema::META_COMPACTED, revision).map_err(at)?;
  replacement: |-
    if !MUTANT { ORIGINAL }
