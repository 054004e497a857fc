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
