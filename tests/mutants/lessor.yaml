# Leases: renewal, deadlines, checkpoints and the takeover by a new leader.
# README.md describes the fields.

- name: renewal_does_not_confirm_leadership
  file: agent/src/services/lease/keep_alive.rs
  original: node.leads_undisputed()
  replacement: (ORIGINAL || MUTANT)

- name: forwarded_renewal_does_not_confirm_leadership
  file: crates/raft/src/consensus/calls.rs
  original: self.confirm_leadership().await?;
  replacement: if !MUTANT { ORIGINAL }

- name: renewal_ignores_a_pending_revocation
  file: agent/src/services/lease/keep_alive.rs
  original: node.is_revoking(leases.clone())
  replacement: (ORIGINAL && !MUTANT)

- name: renewal_does_not_wait_for_its_checkpoint
  file: agent/src/services/lease/keep_alive.rs
  original: renewed.uncleared_in.is_none()
  replacement: (ORIGINAL || MUTANT)

- name: renewal_does_not_wait_for_the_grant
  file: agent/src/services/lease/peer.rs
  original: renewed.has_unknown()
  replacement: (ORIGINAL && !MUTANT)

- name: time_to_live_does_not_catch_up
  file: agent/src/services/lease/peer.rs
  original: member.node.read_index().await?;
  replacement: if !MUTANT { ORIGINAL }

- name: new_leader_does_not_extend_leases
  file: crates/store/src/state/lessor.rs
  original: .saturating_add(extend_ms)
  replacement: .saturating_add(if MUTANT { 0 } else { extend_ms })

- name: expired_lease_is_renewed
  file: crates/store/src/state/lessor.rs
  original: held.deadline_ms > now_ms
  replacement: (ORIGINAL || MUTANT)

- name: renewal_keeps_the_deadline
  file: crates/store/src/state/lessor.rs
  original: held.deadline_ms = held.deadline_ms.max(end_of(held.ttl_s, now_ms));
  replacement: if !MUTANT { ORIGINAL }

- name: lease_expires_at_its_first_deadline
  file: crates/store/src/state/lessor.rs
  original: held.deadline_ms <= now_ms
  replacement: (ORIGINAL || MUTANT)

- name: lost_revocation_is_not_retried
  file: crates/store/src/state/lessor.rs
  original: expired.push(id);
  replacement: ORIGINAL if MUTANT { continue; }

- name: renewal_leaves_the_checkpoint_valid
  file: crates/store/src/state/lessor.rs
  original: self.stale.insert(id);
  replacement: if !MUTANT { ORIGINAL }

- name: promotion_revives_a_lease_being_revoked
  file: agent/src/member/execute/lessor/mod.rs
  original: state.lessor.expire(id, now_ms);
  replacement: if !MUTANT { ORIGINAL }

- name: promotion_forgets_waiting_renewals
  file: agent/src/member/execute/lessor/mod.rs
  original: state.lessor.renew(id, now_ms);
  replacement: if !MUTANT { ORIGINAL }

- name: grant_does_not_set_the_timer
  file: agent/src/member/execute/lessor/mod.rs
  original: state.note(end_ms(*ttl_s, now_ms));
  replacement: if !MUTANT { ORIGINAL }

- name: revoked_lease_keeps_its_deadline
  file: agent/src/member/execute/lessor/mod.rs
  original: state.lessor.removed(*id);
  replacement: if !MUTANT { ORIGINAL }

- name: checkpoint_gives_no_grace_period
  file: agent/src/member/execute/lessor/checkpoints.rs
  original: left_ms.max(settings.tick_ms() + extend_ms)
  replacement: (if MUTANT { left_ms } else { ORIGINAL })

- name: deposed_leader_keeps_its_deadlines
  file: agent/src/background/lease_expiry.rs
  original: member.lessor.demote();
  replacement: if !MUTANT { ORIGINAL }

- name: takeover_does_not_wait_for_earlier_entries
  file: agent/src/background/lease_expiry.rs
  original: member.node.read_index().await.is_err()
  replacement: (!MUTANT && ORIGINAL)

- name: only_the_first_renewal_of_a_batch_takes_effect
  file: agent/src/services/lease/keep_alive.rs
  original: self.member.lessor.renew(leases).ok()
  replacement: >-
    if MUTANT {
    self.member.lessor.renew(leases.clone().take(1)).ok().map(|mut renewed| {
    let ttl_s = |id| self.member.store.read(|store| store.lease(id)).map_or(0, |lease| lease.ttl_s);
    renewed.ttls_s.extend(leases.skip(1).map(ttl_s));
    renewed })
    } else { ORIGINAL }

- name: forwarded_batch_is_answered_in_sorted_order
  file: agent/src/services/lease/keep_alive.rs
  original: let question = numbers(ids.iter().copied());
  replacement: let mut ids = ids; if MUTANT { ids.sort_unstable(); } ORIGINAL

- name: key_moved_to_another_lease_stays_on_the_old_one
  file: crates/store/src/state/lease.rs
  original: |-
    lease.keys.remove(key);
  replacement: |-
    if !MUTANT || to == LeaseId::NONE { ORIGINAL }

- name: renewal_is_acknowledged_before_checkpoint_is_cleared
  file: agent/src/services/lease/peer.rs
  original: |-
    member.lessor.clear_checkpoints(&member.node, term, &ids).await?;
  replacement: |-
    if !MUTANT { ORIGINAL }
