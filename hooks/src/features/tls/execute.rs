//! Writes the TLS state to the disk and to secrets, and makes the member reload its CAs.

use std::collections::BTreeMap;
use std::path::PathBuf;

use juju::{Scope, SecretContent};

use super::authority::CaStore;
use super::client_keys::ClientKeyStore;
use super::decide::Decision;
use super::{TlsOutcome, secret_values};
use crate::machine::files::{self, MEMBER_MODE};
use crate::machine::secrets::OwnedSecret;
use crate::machine::unit::Unit;
use crate::model::agent::State;
use crate::model::credentials::{Credential, CredentialStore, MEMBER};
use crate::model::error::{AgentError, Error};
use crate::model::facts::{Facts, ServiceState};
use crate::model::paths::Paths;
use crate::model::phase::Phase;

/// Whether the member reloaded a TLS file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ReloadResult {
    /// The file is in use.
    Done,
    /// The file is unusable, or was not read in time.
    Failed,
    /// The member does not respond.
    Unknown,
}

/// Waits until the member has read `files` as they were at the given time. An agent that does not report reloads is assumed
/// to have read them after `Limits::reload`.
fn wait_read(unit: &Unit, files: &[PathBuf], written_ms: u64) -> Result<ReloadResult, AgentError> {
    let mut last = Ok(None);
    unit.wait_for(unit.limits.reload, || {
        last = unit.agent().status();
        let read_ms = last.as_ref().ok()?.as_ref()?.certificates_read_ms;
        (read_ms > Some(written_ms)).then_some(())
    });
    let Some(status) = last? else { return Ok(ReloadResult::Unknown) };
    let is_old = status.certificates_read_ms.is_some_and(|read_ms| read_ms <= written_ms);
    // The member reports each problem as a message that contains the path. Only the path is matched.
    let has_problem = files.iter().any(|file| {
        status.certificate_problems.iter().any(|problem| problem.contains(&*file.to_string_lossy()))
    });
    Ok(if is_old || has_problem { ReloadResult::Failed } else { ReloadResult::Done })
}

/// Writes the credentials, and then the TLS files that the member reads.
pub(super) fn write_files(paths: &Paths, store: &CredentialStore) -> Result<(), Error> {
    store.write(&paths.credential_store())?;
    if store.credentials.is_empty() && store.phase == Phase::Plain {
        return Ok(files::remove(&paths.certificates())?);
    }
    let pem =
        |store: &CredentialStore| store.active(MEMBER).map(|active| active.chain() + &active.key.0);
    let for_clients = store.for_clients();
    let changed = [
        (paths.trust_pem(), store.trust.concat()),
        (paths.client_trust_pem(), for_clients.trust.concat() + &store.client_trust.concat()),
        (paths.member_pem(), pem(store).unwrap_or_default()),
        // A new member starts and replicates even if the clients' provider is down.
        (paths.server_pem(), pem(for_clients).or_else(|| pem(store)).unwrap_or_default()),
    ];
    for (path, text) in changed.into_iter().filter(|(_, text)| !text.is_empty()) {
        files::write_for_group(&path, &text, MEMBER_MODE)?;
    }
    Ok(())
}

/// Labels of the unit's secret.
const LABELS: [&str; 2] = ["quorate-certificates", "quorate-certificates-next"];

/// The secrets of TLS, cached for all rounds of one hook.
#[derive(Debug)]
pub(crate) struct TlsSecrets {
    pub(super) authority: CaStore,
    pub(super) client_keys: ClientKeyStore,
    /// A copy of this unit's credentials.
    own: OwnedSecret,
}

impl Default for TlsSecrets {
    fn default() -> Self {
        Self {
            authority: CaStore::default(),
            client_keys: ClientKeyStore::default(),
            own: OwnedSecret::new(LABELS, Scope::Unit),
        }
    }
}

impl TlsSecrets {
    /// The credentials that Juju last committed.
    pub(super) fn saved(&mut self, unit: &Unit) -> Result<BTreeMap<String, Credential>, Error> {
        let content = if unit.has_secrets() { self.own.read(&unit.tools)? } else { None };
        Ok(content.map(secret_values::credentials).unwrap_or_default())
    }

    /// Copies the clients' keys and this unit's credentials into their secrets. Called once at the end of a hook.
    pub(crate) fn save(&mut self, unit: &Unit, tls: &TlsOutcome) -> Result<(), Error> {
        self.client_keys.save(unit)?;
        if !unit.has_secrets() || tls.offers.is_none() {
            return Ok(());
        }
        match secret_values::values(&tls.state.store.credentials) {
            values if values.is_empty() => self.own.empty(&unit.tools),
            // Juju 3 refuses the commit of a dying unit that creates a secret, at every retry.
            values if tls.may_be_dying => self.own.update(&unit.tools, SecretContent::new(values)?),
            values => self.own.write(&unit.tools, SecretContent::new(values)?),
        }
    }
}

/// Writes the files and the log lines of `decision`.
pub(super) fn execute(unit: &Unit, decision: &mut Decision) -> Result<(), Error> {
    for (level, line) in decision.log.drain(..) {
        unit.log(level, &line);
    }
    write_files(&unit.paths, &decision.store)
}

/// Makes a serving member load its new certificate now. By itself it would do so within five seconds, in which the unit
/// may already have published an address that only the new certificate names.
pub(super) fn reload_certificate(unit: &Unit, facts: &Facts, store: &CredentialStore) {
    let is_serving = facts.agent.as_ref().is_some_and(|agent| agent.state == State::Member);
    if is_serving && store.phase.accepts_tls() {
        unit.tolerate(unit.service().send_sighup());
    }
}

/// Makes the member reload the CA files unless it has, and records whether it did.
pub(super) fn reload_trust(
    unit: &Unit,
    facts: &Facts,
    store: &mut CredentialStore,
) -> Result<(), Error> {
    if store.is_trust_read || !store.phase.accepts_tls() || facts.service != ServiceState::Up {
        store.is_trust_read = true;
        return Ok(());
    }
    let written_ms = u64::try_from(unit.host.now().as_millis()).unwrap_or(u64::MAX);
    let is_serving = facts.agent.as_ref().is_some_and(|agent| agent.state == State::Member);
    // SIGHUP would terminate a member that is still starting.
    if is_serving {
        unit.service().send_sighup()?;
    }
    let files = [unit.paths.trust_pem(), unit.paths.client_trust_pem()];
    store.is_trust_read = match wait_read(unit, &files, written_ms)? {
        ReloadResult::Done => true,
        ReloadResult::Failed => false,
        // A member that is down reads the file at startup. A member that was just serving may only be busy.
        ReloadResult::Unknown => !is_serving,
    };
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fixture::scripted;

    /// Waits for an agent to read a file written at 1000 ms. `status` gets the number of the request.
    fn reading(status: fn(usize) -> (i32, &'static str)) -> (ReloadResult, std::time::Duration) {
        let unit = scripted(move |number| (status(number).0, status(number).1.to_owned()));
        (wait_read(&unit, &["/x/trust.pem".into()], 1000).unwrap(), unit.host.elapsed())
    }

    /// Until the member has read the file, it rejects certificates from a new CA.
    #[test]
    fn a_member_that_is_slow_to_read_is_waited_for() {
        const OLD: &str = r#"{"certificates_read_ms":1000}"#;
        let (result, waited) = reading(|number| {
            (0, if number < 3 { OLD } else { r#"{"certificates_read_ms":1001}"# })
        });
        assert_eq!((result, waited.as_millis()), (ReloadResult::Done, 600));
        assert_eq!(reading(|_| (0, OLD)).0, ReloadResult::Failed);
    }

    #[test]
    fn unusable_file_is_distinguished_from_unread_file() {
        const BAD: &str =
            r#"{"certificates_read_ms":1001,"certificate_problems":["/x/trust.pem: no"]}"#;
        const OTHER: &str =
            r#"{"certificates_read_ms":1001,"certificate_problems":["/y.pem: no"]}"#;
        assert_eq!(reading(|_| (0, BAD)).0, ReloadResult::Failed);
        assert_eq!(reading(|_| (0, OTHER)).0, ReloadResult::Done);
    }

    #[test]
    fn agent_without_reload_timestamp_is_assumed_to_reload_after_a_delay() {
        let (result, waited) = reading(|_| (0, r#"{"state":"member"}"#));
        assert_eq!((result, waited.as_secs()), (ReloadResult::Done, 7));
        assert_eq!(reading(|_| (3, "")).0, ReloadResult::Unknown);
    }
}
