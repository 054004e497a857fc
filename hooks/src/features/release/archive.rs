//! Fetches a release that comes as an archive.

use std::process::Command;
use std::time::Duration;

use release::{ReleaseId, Releases};
use serde::Deserialize;

use super::decide::Archive;
use super::error::UnavailableRelease;
use crate::machine::host::CommandOutput;
use crate::machine::unit::Unit;
use crate::model::error::{CommandError, Error};
use crate::model::facts::Facts;
use crate::model::options::source::{SourceError, is_etcd_release};
use crate::model::status::ReleaseText;
use crate::model::stored_state::{FailedSource, Fetched, StoredState};

/// Timeout for fetching a release.
const FETCH_MAX: Duration = Duration::from_secs(20 * 60);

/// Time that the fetcher gets beyond its own timeout before it is killed.
const FETCH_SLACK: Duration = Duration::from_secs(30);

/// Exit code of the fetcher for an unreachable source, which is retried later.
const CANNOT_FETCH: i32 = 3;

/// Exit code of the fetcher when the release cannot be written to disk.
const DISK: i32 = 6;

/// Exit code of the fetcher when the archive is a release of etcd.
const ETCD: i32 = 7;

/// Seconds before an unreachable source is retried. An attempt takes half a minute, and hooks often run back to back.
const UNREACHABLE_RETRY_S: u64 = 60;

/// Seconds before a source with a rejected release is retried. The file may have been replaced by then.
const REJECTED_RETRY_S: u64 = 3600;

#[derive(Deserialize)]
struct FetchOutput {
    id: String,
}

/// Fetches and unpacks the archive and returns the release ID. The inner `Err` is a problem for the operator.
///
/// # Errors
///
/// On unexpected failures, such as a full disk or a missing program.
pub(super) fn provide(
    unit: &Unit,
    archive: &Archive,
    facts: &Facts,
    stored: &mut StoredState,
) -> Result<Result<String, UnavailableRelease>, Error> {
    let releases = Releases::new(facts.paths.software());
    if let Some(fetched) = stored.fetched.as_ref().filter(|fetched| fetched.source == archive.key)
        && releases.get(&ReleaseId::new(fetched.id.as_str())?)?.is_some()
    {
        return Ok(Ok(fetched.id.clone()));
    }
    if let Some(failed) = failed_lately(archive, facts.now_s, stored) {
        return Ok(Err(UnavailableRelease::FetchFailed(failed)));
    }
    (stored.refused_source, stored.unreachable) = (None, None);
    let finished = fetch(unit, archive)?;
    let surprise =
        |reason| CommandError::Failed { program: "quorate-charm release fetch".to_owned(), reason };
    let reason = finished.reason().trim_start_matches("quorate-charm release: ").to_owned();
    match finished.code {
        Some(0) => {
            let answer: FetchOutput = serde_json::from_str(&finished.stdout)
                .map_err(|error| surprise(format!("cannot parse its output: {error}")))?;
            stored.fetched = Some(Fetched { source: archive.key.clone(), id: answer.id.clone() });
            Ok(Ok(answer.id))
        }
        Some(DISK) => Err(surprise(reason).into()),
        code => {
            let message = refusal(archive, code, &reason);
            let source = archive.key.clone();
            let failed = FailedSource { source, message, at_s: facts.now_s };
            match code {
                Some(CANNOT_FETCH) => stored.unreachable = Some(failed.clone()),
                _ => stored.refused_source = Some(failed.clone()),
            }
            Ok(Err(UnavailableRelease::FetchFailed(failed)))
        }
    }
}

/// The error from a recent attempt to fetch this archive, if any.
fn failed_lately(archive: &Archive, now_s: u64, stored: &StoredState) -> Option<FailedSource> {
    let within = |pause_s| {
        move |failed: &&FailedSource| {
            failed.source == archive.key && now_s.abs_diff(failed.at_s) < pause_s
        }
    };
    let refused = stored.refused_source.as_ref().filter(within(REJECTED_RETRY_S));
    let failed =
        refused.or_else(|| stored.unreachable.as_ref().filter(within(UNREACHABLE_RETRY_S)))?;
    Some(failed.clone())
}

fn fetch(unit: &Unit, archive: &Archive) -> Result<CommandOutput, CommandError> {
    let proxies = &unit.environment.proxies;
    let mut command = Command::new(unit.paths.program());
    command.args(["release", "fetch", "--source", &archive.location, "--sum", &archive.sum]);
    command.arg("--into").arg(unit.paths.software());
    for (flag, proxy) in [
        ("--http-proxy", &proxies.http),
        ("--https-proxy", &proxies.https),
        ("--no-proxy", &proxies.no_proxy),
    ] {
        if let Some(proxy) = proxy {
            command.args([flag, proxy]);
        }
    }
    command.args(["--timeout-s", &FETCH_MAX.as_secs().to_string()]);
    unit.host.output(command, FETCH_MAX + FETCH_SLACK)
}

/// The status message for a rejected release. An archive named like an etcd release is treated as one even if it cannot
/// be inspected.
fn refusal(archive: &Archive, code: Option<i32>, reason: &str) -> String {
    let is_etcd_release = code == Some(ETCD) || is_etcd_release(&archive.location);
    if !is_etcd_release {
        return ReleaseText::CannotInstall { reason }.to_string();
    }
    if !archive.is_resource {
        return SourceError::EtcdRelease.to_string();
    }
    ReleaseText::ResourceIsEtcd.to_string()
}
