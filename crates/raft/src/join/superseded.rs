//! A member whose cluster was recovered without it, while no member of the recovered cluster answers.

use storage::{BootRecord, DataDir};

use super::facts::Facts;
use super::long_wait::STUCK_AFTER;
use super::{Joiner, Round};
use crate::machine::blocking;
use crate::recovery::Survivor;
use crate::start::StartError;

impl Joiner<'_> {
    /// Keeps the data and waits. After a delay, `quorate recover` is allowed to use this data. With `recovers`,
    /// this member then recovers automatically.
    pub(super) async fn outlive_heir(
        &mut self,
        directory: DataDir,
        facts: &Facts,
        recovers: bool,
    ) -> Result<Round, StartError> {
        let automatic = self.settings.boot.as_ref().and_then(|boot| boot.recovers_after);
        let automatic = automatic.filter(|_| recovers);
        let limit = self.config.upkeep.timers.scaled(automatic.unwrap_or(STUCK_AFTER));
        let found = if recovers { "recovered cluster is lost" } else { "recovered cluster is unreachable" };
        if self.debounce.has_lasted(found, limit) {
            note_heir(&directory, true)?;
            if let Some(marker) = facts.marker().filter(|_| automatic.is_some()) {
                drop(directory);
                // What cannot be recovered from, such as a directory without data, is left to an operator.
                if let Ok(survivor) = blocking(|| Survivor::open(self.config)) {
                    self.go_on_from(survivor, marker.revision, marker.members.len()).await?;
                    return Ok(Round::Done);
                }
            }
        }
        Ok(Round::after(
            "the cluster was recovered without this member, and no member of the recovered cluster answers; \
             this member keeps its data. Start that cluster; if it is permanently lost, stop this member and \
             run quorate recover"
                .to_owned(),
        ))
    }
}

/// Records whether the recovered cluster has been silent for long.
pub(super) fn note_heir(directory: &DataDir, is_silent: bool) -> Result<(), StartError> {
    let record = BootRecord::HeirSilent;
    if blocking(|| directory.boot_record(record))?.is_some() != is_silent {
        blocking(|| directory.set_boot_record(record, is_silent.then_some("silent")))?;
    }
    Ok(())
}
