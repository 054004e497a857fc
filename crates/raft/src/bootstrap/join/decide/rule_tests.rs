//! The rules of docs/reference/self-healing.md, by number, for member `a` of the initial members `a`, `b` and `c`.
//! The first two are in `refusal`.

use super::tests::{INITIAL_MEMBER, answer};
use super::*;
use crate::bootstrap::join::space::SpaceNeeded;
use crate::model::lineage::Lineage;
use crate::model::marker::{HexId, InitialMember};
use crate::peer::{BootstrapStatus, DiskState, Presence, Responder, Running};
use DirectoryState::{Corrupt, Left, New, Removed, Valid};

pub(super) const CLUSTER: u64 = INITIAL_MEMBER.0;
const CLAIM: JoinAction = JoinAction::JoinRequest { cluster: CLUSTER };
pub(super) const ABSENT: ClusterRecord = ClusterRecord::Absent { is_durable: true };

pub(super) fn agent(name: &str) -> ProcessIdentity {
    ProcessIdentity { name: name.to_owned(), peer_urls: vec![format!("http://{name}:1")] }
}

pub(super) fn agents() -> Vec<ProcessIdentity> {
    ["a", "b", "c"].map(agent).to_vec()
}

pub(super) fn names(names: &str) -> Option<BTreeSet<String>> {
    Some(names.chars().map(String::from).collect())
}

pub(super) fn holder(name: &str, holding: DiskState) -> SeedResponse {
    SeedResponse {
        presence: Some(Presence {
            is_replica: false,
            agent: agent(name),
            token: None,
            holding,
            restores: None,
            lacks_log_disk: false,
        }),
        ..answer(0, &[])
    }
}

pub(super) fn empty(name: &str) -> SeedResponse {
    holder(name, DiskState::Empty { offer: Some([name.as_bytes()[0]; 16]) })
}

/// The response of member 2, `b`, which lists these members.
pub(super) fn running(members: &[u64], running: Running) -> SeedResponse {
    let members: Vec<_> = members.iter().map(|id| (*id, true)).collect();
    let mut found = answer(CLUSTER, &members).found;
    found.responder = Some(Responder { member: 2, bootstrap_status: BootstrapStatus::None });
    SeedResponse { found, ..holder("b", DiskState::Running(running)) }
}

fn quorum() -> Running {
    Running { has_quorum: true, ..Running::default() }
}

pub(super) fn quorate() -> SeedResponse {
    running(&[1, 2, 3], quorum())
}

pub(super) fn leaderless() -> SeedResponse {
    running(&[1, 2, 3], Running::default())
}

pub(super) fn marker() -> Marker {
    Marker { cluster: HexId(CLUSTER), members: agents(), ..Marker::default() }
}

pub(super) fn decided(
    state: DirectoryState,
    answers: &[SeedResponse],
    change: impl FnOnce(&mut BootInputs),
) -> JoinAction {
    evaluated(state, answers, change, decide)
}

pub(super) fn evaluated<T>(
    state: DirectoryState,
    answers: &[SeedResponse],
    change: impl FnOnce(&mut BootInputs),
    evaluate: impl FnOnce(&JoinInputs<'_>) -> T,
) -> T {
    let mut boot = BootInputs {
        agent: agent("a"),
        offer: Some([1; 16]),
        initial_members: agents(),
        ..BootInputs::default()
    };
    change(&mut boot);
    evaluate(&JoinInputs {
        state,
        marks: DirectoryMarks::default(),
        may_bootstrap: boot.policy != BootstrapPolicy::Never,
        initial_member: INITIAL_MEMBER,
        is_lone: boot.initial_members.len() == 1,
        has_seeds: boot.initial_members.len() > 1,
        past: None,
        history: None,
        successor: None,
        own: (state != New).then_some(INITIAL_MEMBER),
        answers,
        boot: &boot,
    })
}

fn plainly(state: DirectoryState, answers: &[SeedResponse]) -> JoinAction {
    decided(state, answers, |_| {})
}

fn witnessed(memory: ClusterRecord, answers: &[SeedResponse]) -> JoinAction {
    decided(New, answers, |it| (it.policy, it.memory) = (BootstrapPolicy::Witness, memory))
}

#[track_caller]
pub(super) fn waits(action: &JoinAction, reason: &str) {
    assert!(matches!(action, JoinAction::Wait(said) if said.contains(reason)), "{action:?}");
}

#[test]
fn empty_peers_count_for_the_bootstrap_only_if_the_witness_records_no_cluster() {
    let used = holder("d", DiskState::Empty { offer: None });
    let answers = [leaderless(), empty("c"), used, holder("e", DiskState::Corrupt)];
    let counted = |memory| {
        evaluated(New, &answers, |it| it.memory = memory, |it| it.empty_peers().collect::<String>())
    };
    assert_eq!(counted(ClusterRecord::None), "c");
    assert_eq!(counted(ABSENT), "c");
    assert_eq!(counted(ClusterRecord::Formed(marker())), "");
}

#[test]
fn rule_2_a_disk_of_another_member_token_or_cluster_is_foreign() {
    let mut other = quorate();
    other.found.cluster = 9;
    assert_eq!(plainly(Valid, std::slice::from_ref(&other)), JoinAction::Resume, "one of three");
    other.found.members.truncate(1);
    for state in [Valid, Corrupt, Removed] {
        for action in [
            decided(state, &[], |it| it.owner.name = "b".into()),
            decided(state, &[], |it| {
                (it.token, it.owner.token) = (Some("x".into()), Some("y".into()))
            }),
            plainly(state, std::slice::from_ref(&other)),
        ] {
            assert!(matches!(action, JoinAction::Foreign(_)), "{state:?}: {action:?}");
        }
    }
    assert_eq!(decided(Valid, &[], |it| it.owner.name = "7f3d".into()), JoinAction::Resume);
    assert_eq!(plainly(Valid, &[other, leaderless()]), JoinAction::Resume);
}

/// The member's own cluster may have replaced the other, and be down for a moment.
#[test]
fn rule_2_a_member_that_awaits_its_first_data_is_not_foreign() {
    let mut other = quorate();
    other.found.cluster = 9;
    other.found.members.truncate(1);
    let marks = DirectoryMarks { awaits_data: true, ..DirectoryMarks::default() };
    let action = evaluated(Valid, &[other], |_| {}, |now| decide(&JoinInputs { marks, ..*now }));
    assert_eq!(action, JoinAction::Resume);
}

#[test]
fn rule_2_a_changed_token_is_accepted_only_for_the_witnessed_cluster() {
    let with = |memory, owner: &str| {
        decided(Valid, &[], |it| {
            (it.token, it.owner.token) = (Some("x".into()), Some("y".into()));
            (it.memory, it.owner.name) = (memory, owner.into());
        })
    };
    assert_eq!(with(ClusterRecord::Formed(marker()), "a"), JoinAction::Resume);
    waits(&with(ClusterRecord::Unknown("timeout".into()), "a"), "set the former token");
    let other = ClusterRecord::Formed(Marker { cluster: HexId(9), ..marker() });
    for action in [with(other, "a"), with(ABSENT, "a"), with(ClusterRecord::Formed(marker()), "b")]
    {
        assert!(matches!(action, JoinAction::Foreign(_)), "{action:?}");
    }
}

/// The other cluster may be the one that this member was just recovered from.
#[test]
fn rule_2_peers_that_cannot_vote_give_another_cluster_no_quorum() {
    let next_to = |holding| {
        let mut answers = [leaderless(), holder("c", holding)];
        answers.iter_mut().for_each(|it| it.found.cluster = 9);
        plainly(Valid, &answers)
    };
    for holding in [DiskState::RolledBack { last: (1, 1) }, DiskState::Corrupt, DiskState::Retired]
    {
        assert_eq!(next_to(holding), JoinAction::Resume);
    }
    assert!(matches!(next_to(DiskState::Starting), JoinAction::Foreign(_)));
}

#[test]
fn rule_3_member_that_left_rejoins_only_when_named() {
    assert_eq!(plainly(Left, &[quorate()]), JoinAction::StayOut);
    assert_eq!(
        decided(Left, &[quorate()], |it| it.platform.desired_names = names("ab")),
        JoinAction::Archive
    );
}

#[test]
fn rule_4_superseded_data_is_kept_until_the_recovered_cluster_admits_the_member() {
    let mut successor_cluster = quorate();
    (successor_cluster.found.cluster, successor_cluster.found.lineage) =
        (9, Lineage::default().after(CLUSTER, std::iter::empty()));
    let noted = plainly(Valid, &[quorate(), successor_cluster.clone()]);
    assert!(matches!(noted, JoinAction::Supersede(KnownCluster { cluster: 9, .. })), "{noted:?}");
    let fence = ClusterRecord::Formed(Marker { superseded: vec![HexId(CLUSTER)], ..marker() });
    waits(&decided(Valid, &[], |it| it.memory = fence), "keeps its data");
    let superseded = DirectoryState::Superseded { successor_cluster: 9 };
    assert_eq!(
        plainly(superseded, &[quorate(), successor_cluster]),
        JoinAction::JoinRequest { cluster: 9 }
    );
    assert_eq!(
        plainly(superseded, &[quorate()]),
        JoinAction::AwaitRecoveredCluster { recovers: false }
    );
}

#[test]
fn rule_4_auto_recovers_from_superseded_data_only_if_it_is_the_last_copy() {
    let recovers = |answers: &[SeedResponse], has_backup| {
        let action = decided(DirectoryState::Superseded { successor_cluster: 9 }, answers, |it| {
            it.memory = ClusterRecord::Formed(Marker { cluster: HexId(9), ..marker() });
            (it.recovers, it.has_backup) = (true, has_backup);
        });
        action == JoinAction::AwaitRecoveredCluster { recovers: true }
    };
    assert!(recovers(&[empty("b"), empty("c")], false));
    assert!(!recovers(&[empty("b"), empty("c")], true));
    assert!(!recovers(&[empty("b")], false));
    assert!(!recovers(&[empty("b"), holder("c", DiskState::Corrupt)], false));
}

#[test]
fn rule_9_archives_are_deleted_only_if_two_other_members_have_the_data() {
    let sized = Running { database_bytes: 120, in_use_bytes: 100, ..quorum() };
    let needed = |own: &ProcessIdentity, voters: &[&str]| {
        let voters = voters.iter().copied().map(agent).collect();
        let answer = running(&[1, 2, 3], Running { voters, ..sized.clone() });
        SpaceNeeded::of(CLUSTER, own, &[answer], 0)
    };
    let of_three = needed(&agent("a"), &["a", "b", "c"]);
    assert_eq!(of_three.wanted_bytes, 270);
    assert_eq!((of_three.missing_bytes(80, 110), of_three.missing_bytes(80, 0)), (0, 20));
    // The third member is a learner, and `a` is replaced by name or by address.
    for (name, at) in [("a", "a"), ("a", "x"), ("x", "a")] {
        let own = ProcessIdentity { name: name.to_owned(), ..agent(at) };
        assert_eq!(needed(&own, &["a", "b"]).missing_bytes(80, 110), 20);
    }
    let compressed = running(&[1, 2, 3], Running { database_bytes: 60, ..sized.clone() });
    assert_eq!(SpaceNeeded::of(CLUSTER, &agent("a"), &[compressed], 0).least_bytes, 60);
    let of_released = SpaceNeeded::of(CLUSTER, &agent("a"), &[quorate()], 100);
    assert!(!of_released.may_empty_archives);
    assert_eq!((of_released.least_bytes, of_released.wanted_bytes), (0, 225));
}

#[test]
fn rule_5_scaled_in_member_does_not_rejoin() {
    let mut told = [running(&[2, 3], Running { scaled_in: vec![1], ..quorum() })];
    told[0].found.removed.push(1);
    assert_eq!(plainly(Valid, &told), JoinAction::Retire);
    assert_eq!(plainly(Removed, &told), JoinAction::StayOut);
    assert_eq!(
        decided(Removed, &told, |it| it.platform.desired_names = names("a")),
        JoinAction::Archive
    );
}

#[test]
fn rule_5_scaled_in_member_with_damaged_data_rejoins_only_when_named() {
    let told = [running(&[2, 3], Running { scaled_in: vec![1], ..quorum() })];
    let rolled_back = DirectoryState::RolledBack { last: (1, 1) };
    assert_eq!(plainly(Corrupt, &told), JoinAction::Retire);
    assert_eq!(plainly(rolled_back, &told), JoinAction::StayOut);
    for state in [Corrupt, rolled_back] {
        assert_eq!(decided(state, &told, |it| it.platform.desired_names = names("a")), CLAIM);
    }
}

/// As when `quoratectl cluster up` adds a removed host again: it archives the data first.
#[test]
fn rule_5_does_not_apply_to_an_empty_directory() {
    let told = [running(&[2, 3], Running { scaled_in: vec![1], ..quorum() })];
    assert_eq!(plainly(New, &told), CLAIM);
}

#[test]
fn rule_5_waits_for_the_cluster_that_knows_the_reason() {
    let mut other = running(&[2, 3], Running { scaled_in: vec![1], ..quorum() });
    (other.found.cluster, other.presence) = (9, None);
    for answers in [&[][..], &[leaderless()], &[other]] {
        waits(&plainly(Removed, answers), "no longer belongs");
    }
}

#[test]
fn rule_6_removed_member_rejoins_when_desired() {
    let told = [running(&[2, 3], Running { dismissed: vec![1], ..quorum() })];
    assert_eq!(plainly(Removed, &told), JoinAction::Archive);
    assert_eq!(decided(Removed, &told, |it| it.initial_members.truncate(1)), JoinAction::StayOut);
    assert_eq!(
        decided(Removed, &told, |it| it.platform.desired_size = Some(2)),
        JoinAction::StayOut
    );
    assert_eq!(
        decided(Removed, &told, |it| it.platform.desired_size = Some(3)),
        JoinAction::Archive
    );
}

#[test]
fn rule_6_removed_member_replaces_only_its_own_successor() {
    let beside = |voter| {
        let told =
            [running(&[2, 3], Running { dismissed: vec![1], voters: vec![voter], ..quorum() })];
        decided(Removed, &told, |it| it.platform.desired_size = Some(2))
    };
    assert_eq!(beside(agent("a")), JoinAction::Archive);
    assert_eq!(beside(ProcessIdentity { name: String::new(), ..agent("a") }), JoinAction::Archive);
    assert_eq!(beside(ProcessIdentity { name: "c".into(), ..agent("a") }), JoinAction::StayOut);
    assert_eq!(beside(ProcessIdentity { name: "a".into(), ..agent("c") }), JoinAction::StayOut);
}

#[test]
fn rule_6_member_that_holds_writes_believes_no_peer_that_still_lists_it() {
    let marks = DirectoryMarks { holds_writes: true, ..DirectoryMarks::default() };
    let beside = |members: &[u64]| {
        let answers = [running(members, quorum())];
        evaluated(Removed, &answers, |_| {}, |now| decide(&JoinInputs { marks, ..*now }))
    };
    assert!(matches!(beside(&[1, 2, 3]), JoinAction::Wait(_)));
    assert_eq!(beside(&[2]), JoinAction::Archive);
}

#[test]
fn rule_6_evicted_joining_member_tries_again() {
    let told = [running(&[2, 3], Running { dismissed: vec![1], ..quorum() })];
    let is_new = |it: &mut BootInputs| {
        it.initial_members.clear();
        it.was_removed_without_data = true;
    };
    assert_eq!(decided(Removed, &told, is_new), JoinAction::Archive);
}

#[test]
fn rule_7_rolled_back_disk_is_kept_until_the_join_is_accepted() {
    let state = DirectoryState::RolledBack { last: (1, 1) };
    waits(&plainly(state, &[leaderless()]), "keeps its data");
    assert_eq!(plainly(state, &[quorate()]), CLAIM);
}

#[test]
fn rule_8_a_valid_disk_resumes_without_witness_or_peers() {
    let stranger = ClusterRecord::Formed(Marker { cluster: HexId(9), ..marker() });
    for memory in [ClusterRecord::Unknown(String::new()), ABSENT, stranger] {
        assert_eq!(decided(Valid, &[empty("b")], |it| it.memory = memory), JoinAction::Resume);
    }
}

#[test]
fn rule_9_corrupt_member_requests_to_join_before_archiving() {
    assert_eq!(plainly(Corrupt, &[quorate()]), CLAIM);
}

#[test]
fn rule_10_corrupt_data_is_kept_without_a_quorum() {
    waits(&plainly(Corrupt, &[leaderless()]), "keeping it");
    waits(&decided(Corrupt, &[], |it| (it.recovers, it.has_backup) = (true, true)), "keeping it");
}

#[test]
fn rule_11_only_member_needs_a_backup_and_permission_to_restore() {
    let alone = |recovers, has_backup| {
        decided(Corrupt, &[], |it| {
            (it.initial_members, it.recovers, it.has_backup) =
                (vec![agent("a")], recovers, has_backup)
        })
    };
    assert_eq!(
        [alone(true, false), alone(false, true)],
        [JoinAction::Unrecoverable, JoinAction::Unrecoverable]
    );
    assert_eq!(alone(true, true), JoinAction::Archive);
}

#[test]
fn rule_12_a_listed_member_starts_as_itself_only_on_the_disk_that_was_agreed() {
    let agreed = |incarnation| {
        let initial_members =
            vec![InitialMember { id: HexId(7), peer_urls: Vec::new(), incarnation }];
        witnessed(ClusterRecord::Formed(Marker { initial_members, ..marker() }), &[quorate()])
    };
    assert_eq!(agreed([1; 16]), JoinAction::Begin(MemberId(7)));
    assert_eq!(agreed([2; 16]), CLAIM);
}

#[test]
fn rule_13_new_member_requests_to_join_regardless_of_the_witness() {
    for memory in [ABSENT, ClusterRecord::Unknown(String::new())] {
        assert_eq!(witnessed(memory, &[running(&[2], quorum()), empty("c")]), CLAIM);
    }
}

#[test]
fn rule_13_of_two_clusters_only_one_may_have_a_quorum() {
    let other = answer(9, &[(4, true)]);
    assert_eq!(
        plainly(New, &[leaderless(), other.clone()]),
        JoinAction::JoinRequest { cluster: 9 }
    );
    waits(&plainly(New, &[quorate(), other]), "different clusters");
}

#[test]
fn rule_14_leader_decides_whether_a_full_cluster_has_a_vacancy() {
    let full = [running(&[2, 3, 4], quorum())];
    assert_eq!(decided(New, &full, |it| it.platform.desired_size = Some(3)), CLAIM);
}

#[test]
fn rule_15_an_election_is_no_reason_to_recover() {
    let mut other = running(&[2, 3], Running::default());
    other.found.responder = Some(Responder { member: 3, bootstrap_status: BootstrapStatus::None });
    let all = [running(&[2, 3], Running::default()), other];
    waits(&plainly(New, &all), "no leader although all its members are up");
}

#[test]
fn rule_15_no_bootstrap_while_any_peer_has_data() {
    waits(&plainly(New, &[leaderless(), empty("c")]), "1 of 3 members");
    let old = holder("b", DiskState::RolledBack { last: (1, 1) });
    for peer in
        [leaderless(), old, holder("b", DiskState::Corrupt), holder("b", DiskState::Starting)]
    {
        for memory in [ClusterRecord::None, ABSENT, ClusterRecord::Formed(marker())] {
            let eager = |it: &mut BootInputs| {
                (it.policy, it.recovers, it.memory) = (BootstrapPolicy::Force, true, memory)
            };
            waits(&decided(New, &[peer.clone(), empty("c")], eager), "no quorum");
        }
    }
}

#[test]
fn rule_16_existing_cluster_is_awaited() {
    waits(
        &witnessed(ClusterRecord::Formed(marker()), &[empty("b"), empty("c")]),
        "used by cluster c",
    );
    let of_others = ClusterRecord::Formed(Marker { members: vec![agent("x")], ..marker() });
    assert!(matches!(witnessed(of_others, &[]), JoinAction::UsedToken(_)));
}

#[test]
fn rule_16_auto_and_force_recreate_on_the_first_member_when_all_are_empty() {
    let all = [empty("b"), empty("c")];
    let auto = |name, answers: &[SeedResponse]| {
        decided(New, answers, |it| {
            (it.agent, it.recovers, it.memory) =
                (agent(name), true, ClusterRecord::Formed(marker()))
        })
    };
    assert_eq!(auto("a", &all), JoinAction::Recreate);
    waits(&auto("a", &all[..1]), "c at http://c:1 does not answer");
    waits(&auto("b", &[empty("a"), empty("c")]), "waiting for a to recreate");
    let forced = |is_forced| {
        let memory = ClusterRecord::Formed(Marker { is_forced, ..marker() });
        decided(New, &all, |it| (it.policy, it.memory) = (BootstrapPolicy::Force, memory))
    };
    assert_eq!(forced(false), JoinAction::Recreate);
    waits(&forced(true), "works once");
}

#[test]
fn rule_16_auto_waits_for_a_silent_seed_unless_the_size_is_known() {
    let auto = |size| {
        decided(New, &[empty("b"), empty("c")], |it| {
            (it.recovers, it.memory) = (true, ClusterRecord::Formed(marker()));
            it.silent_seed = crate::model::url::PeerAddress::parse("http://d:1");
            (it.platform.desired_size, it.platform.bootstrap_size) = (size, Some(3));
        })
    };
    waits(&auto(None), "the seed http://d:1");
    assert_eq!(auto(Some(3)), JoinAction::Recreate);
}

#[test]
fn rule_16_force_waits_for_all_members_of_the_marker() {
    for (fault, superseded) in
        [(None, vec![]), (Some(String::new()), vec![]), (None, vec![HexId(CLUSTER)])]
    {
        let action = decided(New, &[], |it| {
            (it.policy, it.initial_members, it.fault) =
                (BootstrapPolicy::Force, vec![agent("a")], fault);
            it.memory = ClusterRecord::Formed(Marker { superseded, ..marker() });
        });
        waits(&action, "b at http://b:1 does not answer");
    }
}

#[test]
fn rules_11_and_16_backup_is_restored_only_with_a_size_and_no_cluster_contact() {
    for (state, step) in [(New, JoinAction::Recreate), (Corrupt, JoinAction::Archive)] {
        let alone = |size, callers| {
            decided(state, &[], |it| {
                it.initial_members.truncate(1);
                it.memory = ClusterRecord::Formed(Marker {
                    members: it.initial_members.clone(),
                    ..marker()
                });
                (it.recovers, it.has_backup, it.is_backup_only) = (true, true, true);
                (it.platform.desired_size, it.callers) = (size, callers);
            })
        };
        waits(&alone(None, vec![]), "--cluster-size");
        waits(&alone(Some(1), vec![CLUSTER]), "expects a member");
        assert_eq!(alone(Some(1), vec![]), step);
    }
}

#[test]
fn rule_17_no_bootstrap_when_the_policy_forbids_it() {
    let action = decided(New, &[empty("b"), empty("c")], |it| {
        (it.policy, it.memory) = (BootstrapPolicy::Never, ABSENT)
    });
    waits(&action, "no member of the cluster answers");
}

#[test]
fn rule_18_bootstrap_needs_a_witness_and_a_majority_or_all_members() {
    let ready = vec![(agent("a"), [1; 16]), (agent("b"), [b'b'; 16])];
    assert_eq!(witnessed(ABSENT, &[empty("b")]), JoinAction::Propose(ready));
    assert_eq!(plainly(New, &[empty("b"), empty("c")]), JoinAction::Bootstrap);
}

#[test]
fn rule_19_unknown_state_permits_no_bootstrap() {
    waits(&witnessed(ClusterRecord::Unknown("away".into()), &[empty("b"), empty("c")]), "away");
    waits(&witnessed(ABSENT, &[empty("x")]), "initial members: b, c");
    waits(
        &witnessed(ClusterRecord::Absent { is_durable: false }, &[empty("b")]),
        "initial members: c",
    );
}

#[test]
fn rule_19_pod_that_may_have_data_must_answer_before_a_bootstrap() {
    let reinstalled = |answers: &[SeedResponse], witness_may_be_new, pods: Option<&str>| {
        decided(New, answers, |it| {
            (it.policy, it.memory) = (BootstrapPolicy::Witness, ABSENT);
            it.witness_may_be_new = witness_may_be_new;
            it.platform.desired_names = pods.and(names("abc"));
            it.platform.existing_names = pods.and_then(names);
        })
    };
    let all = [empty("b"), empty("c")];
    waits(&reinstalled(&all[..1], true, None), "no response from c,");
    waits(&reinstalled(&all[..1], false, Some("abc")), "no response from c,");
    waits(&reinstalled(&all, true, Some("abcd")), "no response from d,");
    assert!(matches!(reinstalled(&all, true, Some("abc")), JoinAction::Propose(_)));
}

#[test]
fn rule_20_unlisted_member_does_not_bootstrap() {
    waits(
        &decided(New, &[empty("b"), empty("c")], |it| it.fault = Some("unlisted".into())),
        "unlisted",
    );
}
