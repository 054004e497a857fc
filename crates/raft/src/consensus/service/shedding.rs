//! Decides when a member sends its clients to the other members, and when it serves them again.

use std::time::Duration;

use tokio::time::Instant;
use transport::shedding::Shedding;

use super::peers::PeerState;
use crate::model::condition::Condition;

/// How long a member must be well before it serves again.
const HOLD_FIRST: Duration = Duration::from_secs(2);

/// A member that sheds again within [`RELAPSE_WITHIN`] holds this many times longer, up to [`HOLD_MAX`]. A disk that
/// stalls every few seconds then does not move the clients back and forth.
const HOLD_FACTOR: u32 = 4;
const HOLD_MAX: Duration = Duration::from_secs(60);
const RELAPSE_WITHIN: Duration = Duration::from_secs(120);

/// How long a sick member keeps shedding while no other member serves. Longer than an election among the others.
const WITHOUT_OTHERS_MAX: Duration = Duration::from_secs(3);

/// Whether clients would be better off at the other voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Others {
    /// At least one serves.
    Serve,
    /// The silent voters are enough to have a leader of their own.
    MayServe,
    CannotServe,
}

impl Others {
    /// `peers` are the other voters.
    pub(super) fn of(own: Condition, peers: &[PeerState]) -> Self {
        let voters = peers.len() + 1;
        let other_logs = peers.iter().filter(|peer| peer.stores_entries()).count();
        let is_stalled = own.is_log_stalled || own.is_database_stalled;
        let may_hold_up_the_quorum = is_stalled && other_logs <= voters / 2;
        let serves = |peer: &PeerState| match peer {
            // The peer may not know of the stall yet. Only a leader's prompt commits show that it is unaffected.
            PeerState::Reports(condition) if may_hold_up_the_quorum => condition.commits_promptly,
            PeerState::Reports(condition) => condition.serves,
            // A member of an earlier release is taken to serve while there is a leader.
            PeerState::Responds => own.has_write_quorum && !own.is_leaderless,
            PeerState::Down | PeerState::Silent => false,
        };
        if peers.iter().any(serves) {
            return Self::Serve;
        }
        let silent = peers.iter().filter(|peer| **peer == PeerState::Silent).count();
        if silent > voters / 2 {
            return Self::MayServe;
        }
        Self::CannotServe
    }
}

/// The history that keeps a member from flapping.
#[derive(Debug)]
pub(super) struct Shedder {
    state: Shedding,
    /// How long the member must be well before this episode ends.
    hold: Duration,
    /// When the member was last sick, and when the others last could have served.
    sick_at: Instant,
    others_served_at: Instant,
    /// When the previous episode ended.
    resumed_at: Option<Instant>,
}

impl Shedder {
    pub(super) fn new(now: Instant) -> Self {
        let (state, hold) = (Shedding::Off, HOLD_FIRST);
        Self { state, hold, sick_at: now, others_served_at: now, resumed_at: None }
    }

    /// The state from now on. `is_sick` if this member cannot serve; `probes_pass` if its own writes commit promptly.
    pub(super) fn next(
        &mut self,
        now: Instant,
        is_sick: bool,
        probes_pass: bool,
        others: Others,
    ) -> Shedding {
        if is_sick {
            self.sick_at = now;
        }
        if others != Others::CannotServe {
            self.others_served_at = now;
        }
        if self.state == Shedding::Off {
            if is_sick && others != Others::CannotServe {
                self.begin(now);
            }
        } else if self.may_resume(now, is_sick, probes_pass, others) {
            self.state = Shedding::Off;
            self.resumed_at = Some(now);
        }
        if self.state == Shedding::NewCalls && is_sick && others == Others::Serve {
            self.state = Shedding::AllCalls;
        }
        self.state
    }

    fn begin(&mut self, now: Instant) {
        let is_relapse = self.resumed_at.is_some_and(|resumed| now - resumed < RELAPSE_WITHIN);
        self.hold = if is_relapse { HOLD_MAX.min(self.hold * HOLD_FACTOR) } else { HOLD_FIRST };
        self.state = Shedding::NewCalls;
    }

    fn may_resume(&self, now: Instant, is_sick: bool, probes_pass: bool, others: Others) -> bool {
        if is_sick {
            return now - self.others_served_at >= WITHOUT_OTHERS_MAX;
        }
        if others == Others::CannotServe {
            return true;
        }
        probes_pass && now - self.sick_at >= self.hold
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The state in each second. `sick` has `x` for a second in which the member is sick, and `p` for one in which only
    /// its probes fail; `others` has `s` while they serve, `?` while they may, and `-` while they cannot. The result has
    /// `.`, `n` (new calls) and `A` (all calls).
    fn states(sick: &str, others: &str) -> String {
        let start = Instant::now();
        let mut shedder = Shedder::new(start);
        let seconds = (0..).zip(sick.chars().zip(others.chars().cycle()));
        let states = seconds.map(|(second, (sick, others))| {
            let others = match others {
                's' => Others::Serve,
                '?' => Others::MayServe,
                _ => Others::CannotServe,
            };
            match shedder.next(
                start + Duration::from_secs(second),
                sick == 'x',
                sick == '.',
                others,
            ) {
                Shedding::Off => '.',
                Shedding::NewCalls => 'n',
                Shedding::AllCalls => 'A',
            }
        });
        states.collect()
    }

    #[test]
    fn sick_member_sheds_only_while_the_others_can_serve() {
        assert_eq!(states("..xxx...", "s"), "..AAAA..");
        assert_eq!(states("..xxx...", "-"), "........");
        assert_eq!(states("xxxxxxxx", "ss------"), "AAAA....");
    }

    #[test]
    fn member_whose_writes_stay_slow_serves_again_only_if_no_other_does() {
        assert_eq!(states("xppppp..", "s"), "AAAAAA..");
        assert_eq!(states("xppppp", "ss??s-"), "AAAAA.");
    }

    #[test]
    fn election_among_the_others_does_not_bring_the_clients_back() {
        assert_eq!(states("xxxxxxxx", "ss--ss--"), "AAAAAAAA");
    }

    #[test]
    fn cut_off_member_keeps_its_calls_until_it_knows_that_another_member_serves() {
        assert_eq!(states("xxxx....", "????ssss"), "nnnnn...");
        assert_eq!(states("xxxx....", "??ssssss"), "nnAAA...");
    }

    #[test]
    fn member_that_is_well_serves_at_once_if_no_other_does() {
        assert_eq!(states("xx.", "??-"), "nn.");
    }

    #[test]
    fn disk_that_stalls_every_few_seconds_moves_the_clients_back_once() {
        let states = states(&"x....".repeat(60), "s");
        assert_eq!(states, format!("AA...{}", "A".repeat(295)));
    }

    #[test]
    fn hold_is_short_again_after_a_quiet_period() {
        let sick = format!("x....x{}x...", ".".repeat(130));
        assert!(states(&sick, "s").ends_with("..AA.."));
    }

    #[test]
    fn others_do_not_serve_while_their_commits_wait_for_this_members_disk() {
        use PeerState::{Down, Reports, Silent};
        let stalled = Condition { is_log_stalled: true, ..Condition::default() };
        let serving = Condition { serves: true, ..Condition::default() };
        let prompt = Condition { commits_promptly: true, ..serving };
        for (peers, expected) in [
            (&[Reports(serving)][..], Others::CannotServe),
            (&[Reports(serving), Down], Others::CannotServe),
            (&[Reports(serving), Silent], Others::CannotServe),
            (&[Reports(serving), Reports(stalled)], Others::CannotServe),
            (&[Reports(prompt), Silent], Others::Serve),
            (&[Reports(serving), Reports(serving)], Others::Serve),
        ] {
            assert_eq!(Others::of(stalled, peers), expected, "{peers:?}");
        }
    }

    #[test]
    fn silent_voters_may_serve_only_if_they_are_a_quorum() {
        use PeerState::{Down, Reports, Responds, Silent};
        let leaderless = Condition { is_leaderless: true, ..Condition::default() };
        let serving = Reports(Condition { serves: true, ..Condition::default() });
        for (peers, expected) in [
            (&[Silent, Silent][..], Others::MayServe),
            (&[Silent, Silent, Silent, Reports(leaderless)], Others::MayServe),
            (&[Silent, serving], Others::Serve),
            (&[Silent, Down], Others::CannotServe),
            (&[Silent, Responds], Others::CannotServe),
            (&[Silent, Reports(leaderless)], Others::CannotServe),
            (&[Silent], Others::CannotServe),
            (&[], Others::CannotServe),
        ] {
            assert_eq!(Others::of(leaderless, peers), expected, "{peers:?}");
        }
        let full = Condition { is_disk_full: true, has_write_quorum: true, ..Condition::default() };
        assert_eq!(Others::of(full, &[Silent, Silent]), Others::MayServe);
        assert_eq!(Others::of(full, &[Responds, Responds]), Others::Serve);
        assert_eq!(Others::of(full, &[Reports(full), Reports(full)]), Others::CannotServe);
    }
}
