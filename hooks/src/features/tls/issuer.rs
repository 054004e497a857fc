//! Pure functions that choose the certificate issuer and decide whether TLS is on.

use crate::model::credentials::Issuer;
use crate::model::phase::Phase;

/// State of the provider at relation `certificates`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProviderState {
    /// No provider is related.
    None,
    /// The provider has issued no certificate yet, and may never do so.
    Silent,
    /// The provider issues certificates.
    Issuing,
}

impl ProviderState {
    /// Returns the current issuer. A provider replaces the built-in CA when it first issues a certificate, not when it
    /// is related.
    pub fn issuer(self, is_own_wanted: bool) -> Option<Issuer> {
        if self == Self::Issuing {
            return Some(Issuer::Provider);
        }
        if is_own_wanted {
            return Some(Issuer::Own);
        }
        if self == Self::Silent {
            return Some(Issuer::Provider);
        }
        None
    }

    /// Returns the target phase, given `current`. Before bootstrap no member runs, so members wait for a provider that
    /// has not responded instead of starting without TLS.
    pub fn target(self, is_own_wanted: bool, is_before_bootstrap: bool, current: Phase) -> Phase {
        match self {
            _ if is_own_wanted => Phase::Tls,
            Self::Issuing => Phase::Tls,
            Self::Silent if is_before_bootstrap => Phase::Tls,
            Self::Silent => current,
            Self::None => Phase::Plain,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn provider_that_has_not_responded_changes_nothing() {
        for phase in Phase::ALL {
            assert_eq!(ProviderState::Silent.target(false, false, phase), phase);
        }
        assert_eq!(ProviderState::Silent.issuer(true), Some(Issuer::Own));
        assert_eq!(ProviderState::Silent.target(true, false, Phase::Tls), Phase::Tls);
    }

    #[test]
    fn responding_provider_takes_precedence_over_the_built_in_ca() {
        for is_own_wanted in [false, true] {
            assert_eq!(ProviderState::Issuing.issuer(is_own_wanted), Some(Issuer::Provider));
            assert_eq!(
                ProviderState::Issuing.target(is_own_wanted, false, Phase::Plain),
                Phase::Tls
            );
        }
    }

    #[test]
    fn a_new_application_waits_for_its_provider() {
        assert_eq!(ProviderState::Silent.issuer(false), Some(Issuer::Provider));
        assert_eq!(ProviderState::Silent.target(false, true, Phase::Plain), Phase::Tls);
    }

    #[test]
    fn tls_is_off_without_provider_or_built_in_ca() {
        assert_eq!(ProviderState::None.issuer(false), None);
        assert_eq!(ProviderState::None.target(false, false, Phase::Tls), Phase::Plain);
        assert_eq!(ProviderState::None.issuer(true), Some(Issuer::Own));
    }
}
