//! The steps that install this unit's trusted CAs and certificates.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use juju::{Level, RelationId};

use super::app_databag::{AppDatabag, is_trusted_by_all};
use super::context::Context;
use super::credentials::{ActiveCertificate, CredentialStore, MEMBER};
use super::crypto;
use super::pem::fingerprint;
use super::phase::Phase;
use super::provider::Offer;
use super::unit::{self, OfferDecision};
use crate::agent::{Agent, AgentError, State};
use crate::auth::AuthState;
use crate::clock::wait_for;
use crate::databag::Entries;
use crate::error::Error;
use crate::facts::Service;
use crate::files;
use crate::limits::Limits;
use crate::paths::Paths;

/// Mode of files that the member's account reads.
const MEMBER_MODE: u32 = 0o640;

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
/// to have read them after [`Limits::reload`].
fn wait_read(
    agent: &Agent,
    limits: &Limits,
    files: &[PathBuf],
    written_ms: u64,
) -> Result<ReloadResult, AgentError> {
    let mut last = Ok(None);
    wait_for(limits.reload, limits.poll, || {
        last = agent.status();
        let read_ms = last.as_ref().ok()?.as_ref()?.certificates_read_ms;
        (read_ms > Some(written_ms)).then_some(())
    });
    let Some(status) = last? else { return Ok(ReloadResult::Unknown) };
    let is_old = status.certificates_read_ms.is_some_and(|read_ms| read_ms <= written_ms);
    let has_problem = files.iter().any(|file| {
        status.certificate_problems.iter().any(|problem| problem.contains(&*file.to_string_lossy()))
    });
    Ok(if is_old || has_problem { ReloadResult::Failed } else { ReloadResult::Done })
}

/// Current time in Unix milliseconds; 0 if the clock is before 1970.
fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// Writes the TLS files that the member reads.
pub(super) fn write_files(paths: &Paths, store: &CredentialStore) -> Result<(), Error> {
    if store.credentials.is_empty() && store.phase == Phase::Plain {
        return Ok(files::remove(&paths.certificates())?);
    }
    let changed = [
        (paths.trust_pem(), store.trust.concat()),
        (paths.client_trust_pem(), store.trust.concat() + &store.client_trust.concat()),
        (
            paths.member_pem(),
            store.active(MEMBER).map(|active| active.chain() + &active.key.0).unwrap_or_default(),
        ),
    ];
    for (path, text) in changed.into_iter().filter(|(_, text)| !text.is_empty()) {
        files::write_for_group(&path, &text, MEMBER_MODE)?;
    }
    Ok(())
}

impl Context<'_> {
    /// Installs the CAs to trust. The member reloads the file by itself, and the reload is confirmed later.
    pub(super) fn install_trust(
        &self,
        store: &mut CredentialStore,
        offers: &BTreeMap<String, Offer>,
        app_databag: &AppDatabag,
    ) -> Result<(), Error> {
        let trust = self.wanted_trust(store, offers, app_databag);
        // An empty list while TLS is on means that the databag was lost. Installing it would break the cluster.
        let is_lost = app_databag.trust.is_empty() && store.phase.accepts_tls();
        if store.trust != trust && !is_lost {
            store.trust = trust;
            store.is_trust_read = false;
            store.write(&self.unit.paths.credential_store())?;
        }
        let client_trust = self.auth.as_ref().map(AuthState::certificates).unwrap_or_default();
        if store.client_trust != client_trust {
            store.client_trust = client_trust;
            store.is_trust_read = false;
            store.write(&self.unit.paths.credential_store())?;
        }
        if store.is_trust_read {
            return Ok(());
        }
        write_files(&self.unit.paths, store)?;
        store.is_trust_read = match store.phase.accepts_tls() && self.facts.service == Service::Up {
            true => self.is_trust_read()?,
            false => true,
        };
        Ok(())
    }

    /// Makes the member reload the CA file, and returns whether the reload succeeded.
    pub(super) fn is_trust_read(&self) -> Result<bool, Error> {
        let (unit, written_ms) = (self.unit, now_ms());
        let is_serving =
            self.facts.agent.as_ref().is_some_and(|agent| agent.state == State::Member);
        // SIGHUP would terminate a member that is still starting.
        if is_serving {
            unit.service.send_sighup()?;
        }
        let files = [unit.paths.trust_pem(), unit.paths.client_trust_pem()];
        let reading = wait_read(&Agent::new(&unit.paths), &unit.limits, &files, written_ms)?;
        Ok(match reading {
            ReloadResult::Done => true,
            ReloadResult::Failed => false,
            // A member that is down reads the file at startup. A member that was just serving may only be busy.
            ReloadResult::Unknown => !is_serving,
        })
    }

    /// Installs the usable offers. Returns the reason if the member's certificate is unusable.
    pub(super) fn install_certificates(
        &self,
        store: &mut CredentialStore,
        offers: &BTreeMap<String, Offer>,
        app_databag: &AppDatabag,
    ) -> Result<Option<String>, Error> {
        let databags = self.databags(store, offers);
        let is_trusted = |authority: &str| {
            databags[0].trusts.contains(authority) && is_trusted_by_all(&databags[1..], authority)
        };
        let is_known_to_clients = |authority: &str| {
            app_databag.trust.iter().any(|pem| fingerprint(pem) == authority)
                && !app_databag.is_new(authority)
        };
        let mut taken = Vec::new();
        let mut refused = None;
        let candidates = unit::candidates(store, offers);
        for candidate in &candidates {
            let details =
                crypto::check_certificate(&unit::certificate_check(candidate, self.now_s));
            let purpose = candidate.0;
            let active = store.active(purpose);
            // A unit keeps its current certificate until clients know the CA of the new one.
            let is_known = |authority: &str| {
                is_trusted(authority) && (active.is_none() || is_known_to_clients(authority))
            };
            match unit::judge(candidate, active, &details, is_known, self.now_s) {
                OfferDecision::Take(active) => taken.push((purpose.clone(), *active)),
                OfferDecision::Later => {}
                OfferDecision::Refuse(line) if purpose == MEMBER => refused = Some(line),
                OfferDecision::Refuse(line) => {
                    self.log(Level::Warning, &format!("certificate for {purpose}: {line}"));
                }
            }
        }
        for (purpose, active) in taken {
            self.log(Level::Info, &format!("installed a new certificate for {purpose}"));
            store.credentials.entry(purpose).or_default().active = Some(active);
        }
        Ok(refused)
    }

    /// Removes all TLS state once TLS is off.
    pub(super) fn clear_when_off(&self, store: &mut CredentialStore, app_databag: &AppDatabag) {
        let is_off = app_databag.phase == Phase::Plain && store.phase == Phase::Plain;
        if self.issuer.is_none() && is_off {
            store.credentials.clear();
            if store.trust.is_empty() {
                *store = CredentialStore::default();
            }
        }
    }

    /// The Juju leader's client certificates for all relations. Every unit publishes the same ones.
    pub(super) fn clients(&self, store: &CredentialStore) -> BTreeMap<String, ActiveCertificate> {
        let purposes = self.relations.keys().map(unit::relation_purpose);
        purposes
            .filter_map(|purpose| Some((purpose.clone(), store.active(&purpose)?.clone())))
            .collect()
    }

    /// Databag entries that publish or clear the client credentials of each relation.
    pub(super) fn client_entries(
        &self,
        store: &CredentialStore,
        app_databag: &AppDatabag,
    ) -> BTreeMap<RelationId, Entries> {
        let entries = |relation: &RelationId| {
            let purpose = unit::relation_purpose(relation);
            let active = match &app_databag.clients {
                Some(clients) => clients.get(&purpose),
                None => store.active(&purpose),
            };
            match active.filter(|_| app_databag.phase.accepts_tls()) {
                Some(active) => Entries::from([
                    ("client_ca", store.trust.concat()),
                    ("client_cert", active.chain()),
                    ("client_key", active.key.0.clone()),
                ]),
                // While a requested certificate is pending, leave the published credentials unchanged.
                None if app_databag.phase.accepts_tls() => Entries::new(),
                None => ["client_ca", "client_cert", "client_key"]
                    .map(|key| (key, String::new()))
                    .into(),
            }
        };
        self.relations.keys().map(|relation| (relation.clone(), entries(relation))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::time::Duration;

    /// Waits for a scripted agent to read a file written at 1000 ms. Returns the result and the number of requests.
    fn reading(reload: Duration, script: &str) -> (ReloadResult, usize) {
        let dir = tempfile::tempdir().unwrap();
        let paths = Paths::new(dir.path(), dir.path().join("charm"), "etcd-0");
        let program = paths.bundled_agent();
        fs::create_dir_all(program.parent().unwrap()).unwrap();
        let text = format!("#!/bin/sh\ncd '{}'\necho >> asked\n{script}\n", dir.path().display());
        fs::write(&program, text).unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
        let limits = Limits { reload, poll: Duration::from_millis(10), ..Limits::default() };
        let agent = Agent::new(&paths);
        let reading = wait_read(&agent, &limits, &["/x/trust.pem".into()], 1000).unwrap();
        (reading, fs::read_to_string(dir.path().join("asked")).unwrap().lines().count())
    }

    const LONG: Duration = Duration::from_secs(60);
    const SHORT: Duration = Duration::from_millis(200);

    /// Until the member has read the file, it rejects certificates from a new CA.
    #[test]
    fn a_member_that_is_slow_to_read_is_waited_for() {
        let slow = r#"read=1000; [ "$(wc -l < asked)" -gt 3 ] && read=1001
            echo "{\"certificates_read_ms\":$read}""#;
        assert_eq!(reading(LONG, slow), (ReloadResult::Done, 4));
        let never = r#"echo '{"certificates_read_ms":1000}'"#;
        assert_eq!(reading(SHORT, never).0, ReloadResult::Failed);
    }

    #[test]
    fn unusable_file_is_distinguished_from_unread_file() {
        let bad =
            r#"echo '{"certificates_read_ms":1001,"certificate_problems":["/x/trust.pem: no"]}'"#;
        assert_eq!(reading(LONG, bad), (ReloadResult::Failed, 1));
        let other = r#"echo '{"certificates_read_ms":1001,"certificate_problems":["/y.pem: no"]}'"#;
        assert_eq!(reading(LONG, other), (ReloadResult::Done, 1));
    }

    #[test]
    fn agent_without_reload_timestamp_is_assumed_to_reload_after_a_delay() {
        let (of_older_release, asked) = reading(SHORT, r#"echo '{"state":"member"}'"#);
        assert_eq!(of_older_release, ReloadResult::Done);
        assert!(asked > 1, "the hook did not wait for the agent");
        assert_eq!(reading(SHORT, "exit 3").0, ReloadResult::Unknown);
    }
}
