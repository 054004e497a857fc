use futures::FutureExt;
use proptest::prelude::*;

use super::*;

fn caller(name_hash: u32) -> CallerId {
    CallerId { name_hash, connection_hash: 0 }
}

fn has_begun(turn: &mut Turn) -> bool {
    turn.begin().now_or_never().is_some()
}

fn flood(queue: &FairQueue, caller: CallerId, count: usize, cost: usize) -> Vec<Turn> {
    (0..count).map(|_| queue.join(caller, Size::Large, cost)).collect()
}

/// Ends the turns that are in progress, and returns their indices.
fn finish_round(turns: &mut [Option<Turn>]) -> Vec<usize> {
    let begun: Vec<usize> =
        (0..turns.len()).filter(|at| turns[*at].as_mut().is_some_and(has_begun)).collect();
    for at in &begun {
        turns[*at] = None;
    }
    begun
}

#[test]
fn idle_queue_delays_no_turn_of_any_cost() {
    let queue = FairQueue::new(10);
    assert!(!queue.join(caller(1), Size::Large, 1_000).must_wait());
    assert!(!flood(&queue, caller(1), 10, 1).iter().any(Turn::must_wait));
}

#[test]
fn another_caller_and_the_callers_own_small_request_overtake_a_flood() {
    let queue = FairQueue::new(10);
    let _flood = flood(&queue, caller(1), 60, 20);
    assert_eq!(queue.waiting(), 59);
    assert!(!queue.join(caller(2), Size::Large, 1).must_wait());
    assert!(!queue.join(caller(1), Size::Small, 1).must_wait());
    assert!(queue.join(caller(1), Size::Large, 1).must_wait());
}

#[test]
fn two_floods_get_equal_cost_and_not_equal_turns() {
    let queue = FairQueue::new(100);
    let floods = [flood(&queue, caller(1), 500, 10), flood(&queue, caller(2), 1_500, 1)];
    let mut turns: Vec<_> = floods.into_iter().flatten().map(Some).collect();
    finish_round(&mut turns);
    for _ in 0..10 {
        let round = finish_round(&mut turns);
        let costly = round.iter().filter(|at| **at < 500).count();
        assert_eq!((costly, round.len() - costly), (5, 50));
    }
}

#[test]
fn connections_of_one_caller_take_turns() {
    let queue = FairQueue::new(1);
    let other_connection = CallerId { connection_hash: 1, ..caller(1) };
    let floods = [flood(&queue, caller(1), 100, 1), flood(&queue, other_connection, 2, 1)];
    let mut turns: Vec<_> = floods.into_iter().flatten().map(Some).collect();
    let order: Vec<_> = (0..7).flat_map(|_| finish_round(&mut turns)).collect();
    assert_eq!(order, [0, 1, 2, 100, 3, 101, 4]);
}

#[test]
fn full_queue_overflows_for_the_caller_that_filled_it() {
    for bound in [Backlog { turns: 10, cost: 1_000 }, Backlog { turns: 1_000, cost: 50 }] {
        let queue = FairQueue::new(1);
        let turns = flood(&queue, caller(1), 11, 5);
        assert!(!turns[10].overflows(bound));
        assert!(queue.join(caller(1), Size::Large, 5).overflows(bound));
        assert!(!queue.join(caller(2), Size::Large, 5).overflows(bound));
    }
}

#[test]
fn a_million_callers_leave_nothing_behind() {
    let queue = FairQueue::new(1);
    for name in 0..1_000_000 {
        drop(queue.join(caller(name), Size::Small, 1));
    }
    assert!(queue.0.lock().flows.capacity() < 16);
}

proptest! {
    #[test]
    fn no_capacity_is_lost_or_left_unused_whatever_is_canceled(
        steps in prop::collection::vec((0..5_u8, 0..4_u32, 1..20_usize), 0..200),
    ) {
        let queue = FairQueue::new(10);
        let mut turns = Vec::new();
        for (action, name_hash, number) in steps {
            let caller = CallerId { name_hash, connection_hash: action.into() };
            match action {
                0 => queue.set_capacity(number),
                1 if !turns.is_empty() => drop(turns.remove(number % turns.len())),
                _ => turns.push(Some(queue.join(caller, Size::Small, number))),
            }
            let state = queue.0.lock();
            prop_assert!(state.backlog.turns == 0 || state.held >= state.capacity);
        }
        while !finish_round(&mut turns).is_empty() {}
        prop_assert!(turns.iter().all(Option::is_none));
        let state = queue.0.lock();
        prop_assert_eq!((state.held, state.backlog.turns, state.backlog.cost), (0, 0, 0));
        prop_assert!(state.flows.is_empty() && state.ranking.is_empty());
    }
}
