//! The four phases of turning TLS on or off. Adjacent phases are compatible.
//!
//! Members in adjacent phases can reach each other, and a client that uses the published URLs can reach both. Units can
//! therefore change phase one by one, in either direction, as long as no two are more than one phase apart. The Juju
//! leader publishes the next phase when every unit has confirmed the current one.

use serde::{Deserialize, Serialize};

/// A TLS phase, serialized as in the peer databag.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// No TLS: plaintext is accepted, http is published.
    #[default]
    Plain,
    /// Plaintext and TLS are accepted, http is published.
    Both,
    /// Plaintext and TLS are accepted, https is published.
    Moved,
    /// TLS only.
    Tls,
}

impl Phase {
    /// All phases, in order.
    pub const ALL: [Self; 4] = [Self::Plain, Self::Both, Self::Moved, Self::Tls];

    /// The phase's name in the databag.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Both => "both",
            Self::Moved => "moved",
            Self::Tls => "tls",
        }
    }

    /// Parses a phase name; `None` for a name that this release does not know.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|phase| phase.as_str() == name)
    }

    /// True when a connection without TLS is accepted.
    pub fn accepts_plain(self) -> bool {
        self != Self::Tls
    }

    /// True when a connection with TLS is accepted; that needs a certificate.
    pub fn accepts_tls(self) -> bool {
        self != Self::Plain
    }

    /// The URL scheme published to members and clients.
    pub fn scheme(self) -> &'static str {
        if self >= Self::Moved { "https" } else { "http" }
    }

    /// The adjacent phase in the direction of `target`.
    pub fn toward(self, target: Self) -> Self {
        let step = match self.cmp(&target) {
            std::cmp::Ordering::Less => 1,
            std::cmp::Ordering::Equal => 0,
            std::cmp::Ordering::Greater => -1,
        };
        let index = self as isize + step;
        Self::ALL.into_iter().find(|phase| *phase as isize == index).unwrap_or(self)
    }

    /// True if the next step rejects the scheme that was published until recently, so clients need a grace period
    /// first.
    pub fn is_announced_first(self, target: Self) -> bool {
        matches!((self, self.toward(target)), (Self::Moved, Self::Tls) | (Self::Both, Self::Plain))
    }
}

/// The Juju leader's decision about the phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PhaseStep {
    /// The phase from now on.
    pub phase: Phase,
    /// When the scheme for the next phase was published to clients, in Unix seconds.
    pub announced_since_s: Option<u64>,
}

/// The phase that a unit confirms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConfirmedPhase {
    /// The phase of the unit's member.
    pub phase: Phase,
    /// True if the unit has no certificate, so its member runs in plaintext or not at all.
    pub has_no_certificate: bool,
}

/// Returns the next phase. Moves one step from `current` toward `target` once every unit has confirmed `current` and,
/// if the step affects clients, `grace_s` has passed. When turning TLS off, units without a certificate are not waited
/// for.
pub fn next(
    current: Phase,
    target: Phase,
    mut confirmed: impl Iterator<Item = ConfirmedPhase>,
    announced_since_s: Option<u64>,
    now_s: u64,
    grace_s: u64,
) -> PhaseStep {
    let stay = |announced_since_s| PhaseStep { phase: current, announced_since_s };
    let is_down = target < current;
    let is_ready =
        |unit: ConfirmedPhase| unit.phase == current || (is_down && unit.has_no_certificate);
    if current == target || !confirmed.all(is_ready) {
        return stay(None);
    }
    let since_s = announced_since_s.unwrap_or(now_s);
    if current.is_announced_first(target) && now_s.saturating_sub(since_s) < grace_s {
        return stay(Some(since_s));
    }
    PhaseStep { phase: current.toward(target), announced_since_s: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phase_names_round_trip() {
        for phase in Phase::ALL {
            assert_eq!(Phase::from_name(phase.as_str()), Some(phase));
            assert_eq!(serde_json::to_value(phase).unwrap(), phase.as_str());
        }
        assert_eq!(Phase::from_name("quantum"), None);
    }

    fn at(phase: Phase) -> ConfirmedPhase {
        ConfirmedPhase { phase, has_no_certificate: false }
    }

    #[test]
    fn units_without_a_certificate_block_enabling_tls_but_not_disabling_it() {
        let units =
            [at(Phase::Both), ConfirmedPhase { phase: Phase::Plain, has_no_certificate: true }];
        let step = |target| next(Phase::Both, target, units.into_iter(), None, 7, 0).phase;
        assert_eq!(step(Phase::Tls), Phase::Both);
        assert_eq!(step(Phase::Plain), Phase::Plain);
    }

    #[test]
    fn neighbours_reach_each_other_and_clients_reach_both() {
        let is_reached = |from: Phase, to: Phase| match from.scheme() {
            "https" => to.accepts_tls(),
            _ => to.accepts_plain(),
        };
        for (one, other) in Phase::ALL.into_iter().zip(Phase::ALL.into_iter().skip(1)) {
            // Each member must be reachable by the scheme that it publishes and by the scheme of the adjacent phase.
            for (told, reached) in [(one, other), (other, one), (one, one), (other, other)] {
                assert!(is_reached(told, reached), "{told:?} -> {reached:?}");
            }
        }
    }

    #[test]
    fn a_phase_ends_when_the_last_unit_has_confirmed_it() {
        let step = |confirmed: &[Phase]| {
            next(Phase::Both, Phase::Tls, confirmed.iter().copied().map(at), None, 7, 60).phase
        };
        assert_eq!(step(&[Phase::Both, Phase::Plain]), Phase::Both);
        assert_eq!(step(&[Phase::Both, Phase::Both]), Phase::Moved);
        assert_eq!(
            step(&[Phase::Both, Phase::Moved]),
            Phase::Both,
            "a unit that is ahead steps back"
        );
    }

    #[test]
    fn clients_get_a_grace_period_before_their_scheme_is_rejected() {
        for (from, target, to) in
            [(Phase::Moved, Phase::Tls, Phase::Tls), (Phase::Both, Phase::Plain, Phase::Plain)]
        {
            let all = || std::iter::once(at(from));
            let first = next(from, target, all(), None, 100, 60);
            assert_eq!(first, PhaseStep { phase: from, announced_since_s: Some(100) });
            let early = next(from, target, all(), first.announced_since_s, 159, 60);
            assert_eq!(early, PhaseStep { phase: from, announced_since_s: Some(100) });
            let due = next(from, target, all(), first.announced_since_s, 160, 60);
            assert_eq!(due, PhaseStep { phase: to, announced_since_s: None });
        }
    }

    #[test]
    fn disabling_tls_takes_the_same_steps_in_reverse() {
        let mut phase = Phase::Tls;
        let mut seen = vec![phase];
        while phase != Phase::Plain {
            phase = next(phase, Phase::Plain, std::iter::once(at(phase)), None, 0, 0).phase;
            seen.push(phase);
        }
        assert_eq!(seen, [Phase::Tls, Phase::Moved, Phase::Both, Phase::Plain]);
    }

    #[test]
    fn transition_reverses_when_the_target_changes_midway() {
        let step =
            next(Phase::Moved, Phase::Plain, std::iter::once(at(Phase::Moved)), Some(3), 9, 60);
        assert_eq!(step, PhaseStep { phase: Phase::Both, announced_since_s: None });
    }
}
