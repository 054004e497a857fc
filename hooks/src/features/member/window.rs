//! Keeps the charm from upgrading or starting a member that is older than the previous release. The members of this
//! release would reject such a member as a peer.

use release::{ReleaseId, Releases};

use super::execute::Executor;
use crate::model::agent::unit_text;
use crate::model::error::Error;
use crate::model::status::MemberText;
use crate::model::stored_state::Generation;

impl Executor<'_> {
    /// The status message if a member of the cluster, or the release of `wanted`, is too old.
    pub(super) fn outdated_release(&self, wanted: &Generation) -> Result<Option<String>, Error> {
        let own = self.facts.unit.to_string();
        let must_upgrade = |unit: &str, version: &str| {
            Ok(Some(MemberText::MemberOutdated { unit, version }.to_string()))
        };
        if let Some(agent) = &self.facts.agent {
            if health::is_outdated(&agent.version) {
                return must_upgrade(&own, &agent.version);
            }
            for member in &agent.members {
                if let Some(version) = &member.version
                    && health::is_outdated(version)
                {
                    return must_upgrade(&unit_text(&member.name, &member.id), version);
                }
            }
        }
        let running = self.stored.running.as_ref().map(|running| running.release.as_str());
        if running == Some(wanted.release.as_str()) {
            return Ok(None);
        }
        // A member that is down reports no version.
        if let Some(running) = running
            && let Some(version) = self.outdated_version(running)?
        {
            return must_upgrade(&own, &version);
        }
        let Some(version) = self.outdated_version(&wanted.release)? else { return Ok(None) };
        let text = MemberText::ReleaseOutdated { version: &version, remedy: self.release.remedy };
        Ok(Some(text.to_string()))
    }

    fn outdated_version(&self, id: &str) -> Result<Option<String>, Error> {
        let release = Releases::new(self.facts.paths.software()).get(&ReleaseId::new(id)?)?;
        Ok(release.and_then(|release| self.unit.outdated_version(&release)))
    }
}
