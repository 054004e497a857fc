//! TLS states in which the peer port would bypass option `auth`. Users and roles do not apply on that port.

use crate::model::phase::Phase;
use crate::model::status::TlsText;

/// A TLS problem of an application with authentication.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AuthConflict {
    /// TLS has no issuer any more. It stays on, with the current certificates.
    TlsOff,
    /// The provider changed the member's common name, so members cannot be told from its other clients.
    CommonName,
}

impl AuthConflict {
    /// `target` is the phase that the options and relations ask for. Phases before [`Phase::Tls`] accept plain
    /// connections, so leaving them opens nothing.
    pub(super) fn find(current: Phase, target: Phase, has_asked_name: bool) -> Option<Self> {
        match (current, target) {
            (Phase::Tls, Phase::Plain) => Some(Self::TlsOff),
            _ => (!has_asked_name).then_some(Self::CommonName),
        }
    }

    /// The message of status `blocked`.
    pub(super) fn text(self) -> TlsText<'static> {
        match self {
            Self::TlsOff => TlsText::KeptOnForAuth,
            Self::CommonName => TlsText::CommonNameChanged,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tls_is_kept_only_once_it_is_fully_on() {
        for phase in Phase::ALL {
            let expected = (phase == Phase::Tls).then_some(AuthConflict::TlsOff);
            assert_eq!(AuthConflict::find(phase, Phase::Plain, true), expected);
            assert_eq!(AuthConflict::find(phase, Phase::Tls, true), None);
        }
    }

    #[test]
    fn changed_common_name_is_reported() {
        let find = |target| AuthConflict::find(Phase::Tls, target, false);
        assert_eq!(find(Phase::Tls), Some(AuthConflict::CommonName));
        assert_eq!(find(Phase::Plain), Some(AuthConflict::TlsOff));
    }
}
