# Two clusters from one history: how the second begins, and whose writes are kept when they meet.
# README.md describes the fields.

- name: old_member_archives_without_comparing
  file: crates/raft/src/bootstrap/join/decide/used.rs
  original: if meeting.outcome == Outcome::Join {
  replacement: if meeting.outcome == Outcome::Join || MUTANT {

- name: one_unshared_write_needs_no_choice
  file: crates/lineage/src/history.rs
  original: successor.discarded_writes_of(self)
  replacement: ORIGINAL + u64::from(MUTANT)

- name: unused_cluster_gives_way_by_itself
  file: crates/raft/src/membership/succession.rs
  original: watch_chosen_member(&shared, &mut conceding);
  replacement: |-
    ORIGINAL
    let own = shared.local.history();
    if MUTANT && !own.has_own_writes() && own.concession.is_none() {
        for (rival, _) in open_conflicts(&shared, &own) {
            let _ = choose_cluster(&shared, rival.history.ancestry.cluster_id.0).await;
        }
    }

- name: choice_of_the_older_cluster_keeps_the_newer
  file: crates/raft/src/membership/succession.rs
  original: if chosen == cluster {
  replacement: if chosen == cluster || MUTANT {

- name: chosen_cluster_ignores_the_revision_of_the_other
  file: crates/raft/src/bootstrap/join/diverged.rs
  original: self.recover_from(survivor, revision, 1)
  replacement: self.recover_from(survivor, if MUTANT { 0 } else { revision }, 1)

- name: drill_replaces_its_source
  file: crates/lineage/src/history.rs
  original: "fn has_replaced(&self, name: Name) -> bool {"
  replacement: |-
    ORIGINAL
    if MUTANT { return self.ancestry.ancestor(name).is_some_and(|it| it.role != AncestorRole::Original); }

- name: restore_covers_the_writes_of_a_later_term
  file: crates/lineage/src/history.rs
  original: other.last_write_term() > discard.term
  replacement: ORIGINAL && !MUTANT

- name: restore_covers_the_writes_of_an_unreached_quorum
  file: crates/raft/src/bootstrap/recovery/in_place.rs
  original: lineage.record.discard(old, writes, self.has_ended);
  replacement: lineage.record.discard(old, writes, self.has_ended || MUTANT);

- name: restore_stops_no_other_member
  file: crates/raft/src/consensus/restore_stop.rs
  original: .filter(|id| *id != own);
  replacement: .filter(|id| *id != own && !MUTANT);

- name: restore_in_place_does_not_raise_the_revision
  file: crates/raft/src/bootstrap/recovery/in_place.rs
  original: if revisions_skipped == 0 {
  replacement: if revisions_skipped == 0 || MUTANT {

- name: members_stay_stopped_after_an_interrupted_restore
  file: crates/raft/src/bootstrap/join/decide/used.rs
  original: now.answers.iter().any(has_resumed)
  replacement: ORIGINAL && !MUTANT

- name: forced_member_does_not_raise_the_revision
  file: crates/raft/src/bootstrap/recovery/forced_jump.rs
  original: if revision - self.forced_revision < REVISIONS_SKIPPED {
  replacement: if revision - self.forced_revision < REVISIONS_SKIPPED && !MUTANT {

- name: interrupted_jump_of_revisions_is_forgotten
  file: crates/raft/src/bootstrap/recovery/forced_jump.rs
  original: let membership_index = stored.state().last.unwrap_or_default().index;
  replacement: |-
    ORIGINAL
    if MUTANT { directory.set_boot_record(BootRecord::Forced, None)?; }

- name: forced_member_records_no_fork
  file: crates/raft/src/bootstrap/recovery/forced.rs
  original: applied.lineage.record.fork(cluster, End { last, committed });
  replacement: if !MUTANT { ORIGINAL }
