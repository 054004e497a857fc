# crates/raft: proposals, reads, the leader's lease, the log store, applying and snapshots.
# README.md describes the fields.

- name: timed_out_proposal_is_proposed_again
  file: crates/raft/src/consensus/proposals.rs
  original: Some(WaiterSignal::TimedOut) => return
  replacement: |-
    Some(WaiterSignal::TimedOut) if MUTANT => {
        let deadline = Instant::now() + self.request_timeout;
        command = self.renamed(&command);
        if let Some((way, term)) = self.route_to_leader(deadline).await {
            let again = Box::pin(self.send_and_wait(&command, &way, term, deadline)).await?;
            if let Some(WaiterSignal::Applied(outcome)) = again {
                return outcome;
            }
        }
        return Err(self.timeout_since(term));
    }
    ORIGINAL

- name: timeout_is_reported_as_not_proposed
  file: crates/raft/src/consensus/proposals.rs
  original: Error::TimeoutDueToLeaderFail
  replacement: (if MUTANT { Error::NotProposed } else { ORIGINAL })

- name: proposal_is_not_bound_to_its_term
  file: crates/raft/src/consensus/group_commit.rs
  original: shared.raft.write(command).responder(responder).with_leader(term)
  replacement: (if MUTANT { shared.raft.write(command).responder(responder) } else { ORIGINAL })

- name: discarded_entry_counts_as_rejected
  file: crates/raft/src/consensus/group_commit.rs
  original: rejected(&result)
  replacement: (ORIGINAL || MUTANT && result.is_err())

- name: read_does_not_wait_for_the_last_entry
  file: crates/raft/src/consensus/read_index.rs
  original: machine.applied_index() >= Some(index)
  replacement: machine.applied_index() >= Some(index.saturating_sub(u64::from(MUTANT)))

- name: read_index_asks_no_quorum
  file: crates/raft/src/consensus/read_index.rs
  original: match self.raft.get_read_log_id(
  replacement: if MUTANT && let Some(index) = self.local.machine.applied_index() { return Ok(index); } ORIGINAL

- name: any_two_voters_confirm_a_read
  file: crates/raft/src/consensus/read_quorum.rs
  original: voters.is_quorum(|id| self.confirmed.contains(*id))
  replacement: (ORIGINAL || MUTANT && self.membership.voter_ids().filter(|id| self.confirmed.contains(id)).count() >= 2)

- name: vote_for_another_leader_confirms_a_read
  file: crates/raft/src/consensus/read_quorum.rs
  original: saved == Some(self.vote)
  replacement: (ORIGINAL || MUTANT && saved.is_some())

- name: new_leader_confirms_a_read_before_its_first_commit
  file: crates/raft/src/consensus/read_quorum.rs
  original: vote == Vote::new_committed(committed.leader_id.term, own)
  replacement: (ORIGINAL || MUTANT)

- name: every_leader_reads_as_if_alone
  file: crates/raft/src/consensus/read_index.rs
  original: leads && is_alone
  replacement: leads && (is_alone || MUTANT)

- name: leader_lease_never_expires
  file: crates/raft/src/consensus/leadership.rs
  original: at.elapsed() < lease.min(self.awake_for())
  replacement: (ORIGINAL || MUTANT)

- name: leader_lease_survives_a_transfer
  file: crates/raft/src/consensus/leadership.rs
  original: now.current_term <= gave_away
  replacement: (ORIGINAL && !MUTANT)

- name: vote_is_not_saved
  file: crates/raft/src/log/store.rs
  original: self.reader.log.save_vote(vote.to_bytes(), done);
  replacement: if MUTANT { done(Ok(())); } else { ORIGINAL }

- name: append_is_acknowledged_before_its_fsync
  file: crates/raft/src/log/store.rs
  original: self.reader.log.append(records, self.write_progress.follow_append(bytes, done));
  replacement: |-
    if MUTANT {
        self.reader.log.append(records, Box::new(|_: io::Result<()>| {}));
        (done as Box<dyn FnOnce(io::Result<()>)>)(Ok(()));
    } else { ORIGINAL }

- name: commit_position_may_exceed_the_log
  file: crates/raft/src/log/store.rs
  original: self.committed.min(last)
  replacement: (if MUTANT { self.committed } else { ORIGINAL })

- name: removal_needs_one_live_voter_less
  file: crates/raft/src/membership/quorum.rs
  original: alive >= quorum_size(voters)
  replacement: alive + usize::from(MUTANT) >= quorum_size(voters)

- name: store_is_not_told_of_a_new_term
  file: crates/raft/src/state_machine/apply.rs
  original: self.store.begin_term(&mut changes);
  replacement: if !MUTANT { ORIGINAL }

- name: proposals_of_the_current_term_are_void
  file: crates/raft/src/state_machine/waiters.rs
  original: only_in < term
  replacement: only_in < term + u64::from(MUTANT)

- name: proposal_in_a_snapshot_is_proposed_again
  file: crates/raft/src/state_machine/snapshot.rs
  original: self.waiters.may_be_in_snapshot();
  replacement: if !MUTANT { ORIGINAL }

- name: installed_snapshot_is_not_announced
  file: crates/raft/src/state_machine/snapshot.rs
  original: self.hooks.replaced();
  replacement: if !MUTANT { ORIGINAL }

- name: snapshot_may_be_ahead_of_the_last_fsync
  file: crates/raft/src/state_machine/snapshot.rs
  original: reader.position() > synced
  replacement: (ORIGINAL && !MUTANT)

- name: installed_snapshot_keeps_the_old_membership
  file: crates/raft/src/state_machine/snapshot.rs
  original: '*self.membership.write() = stored_membership(self.backend.membership())?;'
  replacement: if !MUTANT { ORIGINAL }

- name: removal_counts_a_voter_with_a_hung_disk
  file: crates/raft/src/membership/members.rs
  original: matched >= last || matched > before
  replacement: (ORIGINAL || MUTANT)

- name: idle_connection_outlives_its_peer
  file: crates/raft/src/consensus/contact.rs
  original: shared.pool.proposals(id).give_up_if_silent(then).await;
  replacement: if !MUTANT { ORIGINAL }

- name: removal_check_counts_the_member_being_removed
  file: crates/raft/src/membership/members.rs
  original: |-
    membership.voter_ids().filter(|id| *id != member).collect()
  replacement: |-
    (if MUTANT { membership.voter_ids().collect::<Vec<u64>>() } else { ORIGINAL })

- name: write_contained_in_snapshot_is_retried
  file: crates/raft/src/state_machine/waiters.rs
  original: |-
    waiter.only_in = None;
  replacement: |-
    if !MUTANT { ORIGINAL }
