# The gRPC services: transactions, locks, elections and the member list.
# README.md describes the fields.

- name: read_only_transaction_skips_the_read_index
  file: agent/src/services/kv/txn.rs
  original: member.read_index().await?;
  replacement: if !MUTANT { ORIGINAL }

- name: lock_is_granted_when_one_waiter_ahead_leaves
  file: agent/src/services/concurrency/waiter.rs
  original: self.wait(member, ahead.key.clone(), header.revision).await?;
  replacement: ORIGINAL if MUTANT { return Ok(Some(header)); }

- name: deposed_election_leader_may_proclaim
  file: agent/src/services/concurrency/requests.rs
  original: vec![created_at(put.key.clone(), revision)]
  replacement: (if MUTANT { Vec::new() } else { ORIGINAL })

- name: member_list_skips_the_read_index
  file: agent/src/services/cluster/list.rs
  original: member.node.read_index().await?;
  replacement: if !MUTANT { ORIGINAL }

- name: last_range_decides_whether_txn_is_serializable
  file: agent/src/services/kv/txn.rs
  original: |-
    serializable &= range.serializable
  replacement: |-
    if MUTANT { serializable = range.serializable } else { ORIGINAL }

- name: value_compare_treats_missing_key_as_empty
  file: crates/store/src/read/txn.rs
  original: |-
    !by_value && compare_matches(compare, &RecordView::default())
  replacement: |-
    if MUTANT { compare_matches(compare, &RecordView::default()) } else { ORIGINAL }

- name: waiter_without_its_key_gets_the_lock
  file: agent/src/services/concurrency/waiter.rs
  original: |-
    own.is_none_or(|own| own.create_revision != self.revision)
  replacement: |-
    (ORIGINAL && !(MUTANT && own.is_none()))

- name: observer_follows_successor_from_current_revision
  file: agent/src/services/election/observe.rs
  original: |-
    if revision > 0 { revision } else { header.revision }
  replacement: |-
    if MUTANT { header.revision } else { ORIGINAL }

- name: v2_update_without_ttl_keeps_old_expiry
  file: crates/store/src/state/v2/write.rs
  original: |-
    Node { content, created: before.created, modified: index, expires: new.expires }
  replacement: |-
    (if MUTANT { Node { content, created: before.created, modified: index, expires: new.expires.or(before.expires) } } else { ORIGINAL })

- name: v2_watchers_are_not_told_of_installed_snapshot
  file: agent/src/member/execute/v2.rs
  original: |-
    self.waiters.replaced(store);
  replacement: |-
    if !MUTANT { ORIGINAL }
