//! When time alone changes a TLS decision.

use super::app_databag::AppDatabag;
use super::context::Context;
use crate::model::credentials::CredentialStore;

impl Context<'_> {
    /// The next Unix time at which a certificate is due for renewal or expires, or a grace period ends.
    pub(super) fn due_s(&self, store: &CredentialStore, app_databag: &AppDatabag) -> Option<u64> {
        let mut times_s = Vec::new();
        for active in store.credentials.values().filter_map(|one| one.active.as_ref()) {
            let of_certificate = [active.renew_at_s(), active.not_after_s];
            times_s.extend(of_certificate.into_iter().filter_map(|at_s| u64::try_from(at_s).ok()));
        }
        if self.facts.is_juju_leader
            && let Some(options) = self.options
        {
            let new = app_databag.new_since_s.values().flatten();
            let unneeded = app_databag.unneeded_since_s.values();
            let periods = new.chain(unneeded).chain(&app_databag.announced_since_s);
            times_s.extend(periods.map(|since_s| since_s.saturating_add(options.tls_grace_s)));
        }
        times_s.into_iter().filter(|at_s| *at_s > self.facts.now_s).min()
    }
}
