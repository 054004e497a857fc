//! Restores, as member `a` of the initial members `a`, `b` and `c` decides them.

use super::rule_tests::{
    ABSENT, agent, decided, empty, holder, leaderless, marker, quorate, waits,
};
use super::*;
use crate::model::marker::HexId;
use crate::peer::{RestoreOffer, Running};
use DirectoryState::New;

const DATA: u32 = 0xda7a;
const FILE: RestoreOffer = RestoreOffer { fingerprint: Some(DATA), is_requested: true };
const INITIAL: RestoreOffer = RestoreOffer { is_requested: false, ..FILE };

fn restorer(name: &str, offer: RestoreOffer) -> SeedResponse {
    let mut answer = holder(name, DiskState::Empty { offer: None });
    answer.presence.as_mut().expect("it has one").restores = Some(offer);
    answer
}

fn told(offer: RestoreOffer, memory: ClusterRecord, answers: &[SeedResponse]) -> JoinAction {
    decided(New, answers, |boot| tell(boot, offer, memory))
}

fn tell(boot: &mut BootInputs, offer: RestoreOffer, memory: ClusterRecord) {
    let restore = RestoreInputs { offer, ..RestoreInputs::default() };
    boot.restore = Some(RestoreInputs { is_due: restore.applies_to(&memory), ..restore });
    (boot.offer, boot.memory) = (None, memory);
}

fn restored(is_quarantined: bool) -> ClusterRecord {
    let cluster = HexId(restored_cluster_id(7, DATA));
    ClusterRecord::Formed(Marker { cluster, is_quarantined, ..marker() })
}

fn lost() -> ClusterRecord {
    ClusterRecord::Formed(marker())
}

#[test]
fn restore_needs_the_witness_record_or_a_majority() {
    assert_eq!(told(FILE, lost(), &[]), JoinAction::Restore);
    for memory in [ClusterRecord::None, ABSENT] {
        waits(&told(FILE, memory.clone(), &[]), "only 1 of 3 members respond");
        assert_eq!(told(FILE, memory, &[empty("c")]), JoinAction::Restore);
    }
    waits(&told(FILE, ClusterRecord::Unknown("down".to_owned()), &[empty("b")]), "down");
}

#[test]
fn peer_that_joins_the_restored_cluster_prevents_a_second_restore() {
    let mut joining = holder("b", DiskState::Running(Running::default()));
    joining.found.cluster = restored_cluster_id(7, DATA);
    let answers = [joining, empty("c")];
    waits(&told(FILE, ClusterRecord::None, &answers[..1]), "restored from this data already");
    assert_eq!(told(FILE, ClusterRecord::None, &answers), JoinAction::Restore);
}

#[test]
fn sole_initial_member_waits_for_the_members_that_have_joined_since() {
    let with_silent_seed = |size| {
        decided(New, &[], |boot| {
            tell(boot, FILE, ClusterRecord::None);
            (boot.initial_members, boot.platform.desired_size) = (vec![agent("a")], size);
            boot.silent_seed = PeerAddress::parse("http://b:1");
        })
    };
    waits(&with_silent_seed(Some(3)), "only 1 of 3 members respond");
    waits(&with_silent_seed(None), "the seed http://b:1");
}

#[test]
fn of_several_members_with_the_same_data_one_restores() {
    assert_eq!(told(FILE, lost(), &[restorer("b", FILE)]), JoinAction::Restore);
    waits(&told(FILE, lost(), &[restorer("0", FILE)]), "waiting for 0 to restore");
    waits(&told(FILE, lost(), &[holder("b", DiskState::Starting)]), "has data");
    let unreadable = RestoreOffer { fingerprint: None, ..INITIAL };
    waits(&told(unreadable, ABSENT, &[restorer("b", INITIAL)]), "waiting for b to restore");
}

#[test]
fn members_with_different_data_name_the_difference() {
    let other = [restorer("b", RestoreOffer { fingerprint: Some(1), ..FILE })];
    waits(&told(FILE, lost(), &other), "b was told to restore other data (fingerprint 00000001");
    waits(&told(INITIAL, ABSENT, &other), "waiting for b to restore");
}

#[test]
fn peer_of_a_restoring_member_begins_no_cluster() {
    let answers = [empty("b"), restorer("c", FILE)];
    for memory in [ClusterRecord::None, ABSENT, lost()] {
        let action = decided(New, &answers, |it| (it.memory, it.recovers) = (memory, true));
        waits(&action, "waiting for c to restore");
    }
}

#[test]
fn running_cluster_is_joined_only_if_it_has_the_requested_data() {
    assert!(matches!(told(FILE, lost(), &[quorate()]), JoinAction::RefuseRestore(_)));
    waits(&told(FILE, lost(), &[leaderless()]), "has other data");
    let (mut answer, cluster) = (quorate(), restored_cluster_id(7, DATA));
    answer.found.cluster = cluster;
    let answers = [leaderless(), answer];
    assert_eq!(told(FILE, ClusterRecord::None, &answers), JoinAction::JoinRequest { cluster });
    assert!(matches!(told(INITIAL, lost(), &[quorate()]), JoinAction::JoinRequest { .. }));
}

#[test]
fn silent_cluster_is_spared_if_it_has_the_same_data_or_other_addresses() {
    let elsewhere = ClusterRecord::Formed(Marker { members: vec![agent("x")], ..marker() });
    waits(&told(FILE, elsewhere, &[empty("b"), empty("c")]), "has other addresses");
    for is_quarantined in [false, true] {
        waits(
            &told(FILE, restored(is_quarantined), &[empty("b")]),
            "c at http://c:1 does not answer",
        );
        let all = [empty("b"), empty("c")];
        assert_eq!(told(FILE, restored(is_quarantined), &all), JoinAction::Restore);
    }
}

#[test]
fn silent_cluster_is_spared_if_it_was_recovered_since_the_restore() {
    let superseded = vec![HexId(restored_cluster_id(7, DATA))];
    let recovered = ClusterRecord::Formed(Marker { superseded, ..marker() });
    waits(&told(FILE, recovered, &[]), "was restored already");
}

#[test]
fn only_a_request_replaces_damaged_data() {
    let answers = [holder("b", DiskState::Corrupt), empty("c")];
    assert_eq!(told(FILE, ABSENT, &answers), JoinAction::Restore);
    waits(&told(INITIAL, ABSENT, &answers), "has data");
}

#[test]
fn initial_data_replaces_neither_a_cluster_that_has_served_nor_newer_backups() {
    let all = [empty("b"), empty("c")];
    assert_eq!(told(INITIAL, restored(true), &all), JoinAction::Restore);
    waits(&told(INITIAL, restored(false), &all), "the token was used");
    let under_auto = |has_backup| {
        decided(New, &all, |boot| {
            tell(boot, INITIAL, restored(false));
            (boot.recovers, boot.has_backup) = (true, has_backup);
        })
    };
    waits(&under_auto(false), "there is no backup of that cluster");
    assert_eq!(under_auto(true), JoinAction::Recreate);
    let beside_backups = decided(New, &all, |boot| {
        tell(boot, INITIAL, ABSENT);
        (boot.memory, boot.is_backup_only) = (lost(), true);
        boot.platform.desired_size = Some(3);
    });
    waits(&beside_backups, "backups that may be newer");
}

/// `a` has restored the cluster, admitted `b` and lost its disk. `b` has received nothing, so it has published no name
/// and reports no peer URLs.
#[test]
fn learner_without_data_does_not_prevent_a_repeated_restore() {
    let cluster = restored_cluster_id(7, DATA);
    let members = vec![agent("a"), ProcessIdentity { name: String::new(), ..agent("b") }];
    let record = Marker { cluster: HexId(cluster), members, is_quarantined: true, ..marker() };
    let beside_learner = |offer, address, running| {
        let mut learner = holder("b", DiskState::Running(running));
        learner.address = PeerAddress::parse(address).expect("a URL");
        learner.found.cluster = cluster;
        learner.presence.as_mut().expect("it has one").agent.peer_urls.clear();
        told(offer, ClusterRecord::Formed(record.clone()), &[learner, empty("c")])
    };
    for offer in [INITIAL, FILE] {
        assert_eq!(beside_learner(offer, "http://b:1", Running::default()), JoinAction::Restore);
        let elsewhere = beside_learner(offer, "http://x:1", Running::default());
        waits(&elsewhere, "the member at http://b:1 does not answer");
        let with_archive = Running { keeps_predecessor: true, ..Running::default() };
        waits(&beside_learner(offer, "http://b:1", with_archive), "has data");
    }
}
